package plugin

import (
	"bytes"
	"cmp"
	"context"
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"text/template"

	"github.com/spf13/cobra"
	"golang.org/x/mod/modfile"
	"golang.org/x/mod/module"

	"github.com/mqhk/mqhk"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/internal/shell"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// templates holds the files of a new plugin.
//
//go:embed template
var templates embed.FS

// templatePaths maps each template to its path in the new module.
var templatePaths = map[string]string{
	"main.go":        "main.go",
	"plugin.go":      "plugin.go",
	"queues.go":      "queues.go",
	"plugin_test.go": "plugin_test.go",
	"queues.mqt":     "testdata/queues.mqt",
	"policy.hcl":     "mqhk.d/[[.Name]].hcl",
	"README.md":      "README.md",
	"gitignore":      ".gitignore",
}

// sdkDir is the directory of a new module that holds its copy of the SDK.
const sdkDir = "third_party/mqhk"

// scaffold describes the plugin module that "mqhk plugin new" generates. The templates
// use its exported fields.
type scaffold struct {
	Name     string // of the plugin
	Module   string // Go module path
	Checkout string // checkout of mqhk to build against; empty to copy the embedded SDK
	dir      string // output directory
}

func (a *app) pluginNewCommand() *cobra.Command {
	var opts scaffold
	cmd := &cobra.Command{
		Use:   "new NAME",
		Short: "Generate a Go module for a new plugin, with tests",
		Long: `Generate a Go module with a working example plugin that reports queues that
are filling up. It includes tests, a transcript, a policy and a README. See
docs/plugins.md for the next steps.

The module gets a copy of the plugin SDK in ` + sdkDir + `, so you need only Go
to build it. Go downloads the SDK's dependencies as usual.

The directory must be new or empty; no file is overwritten.`,
		Example: `  mqhk plugin new depths
  mqhk plugin new depths --module git.example.com/mq/mqhk-plugin-depths
  mqhk plugin new depths --replace ~/src/mqhk`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			opts.Name = args[0]
			return a.pluginNew(cmd.Context(), opts)
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&opts.dir, "dir", "", "output `DIR` (default mqhk-plugin-NAME)")
	flags.StringVar(&opts.Module, "module", "", "`PATH` of the module (default example.com/mqhk-plugin-NAME)")
	flags.StringVar(&opts.Checkout, "replace", "", "build against the mqhk checkout in `DIR` instead of a copy of the SDK")
	return cmd
}

func (a *app) pluginNew(ctx context.Context, opts scaffold) error {
	if err := opts.validateAndSetDefaults(a.Builtins.Names()); err != nil {
		return err
	}
	files, err := opts.files()
	if err != nil {
		return err
	}
	if err := writeFiles(ctx, opts.dir, files); err != nil {
		return err
	}
	return a.Print(opts.nextSteps())
}

// validateAndSetDefaults checks the arguments and fills in those that were omitted.
func (s *scaffold) validateAndSetDefaults(builtins []string) error {
	if problem := sdk.CheckName(s.Name); problem != "" {
		return cliutil.Usagef("%s", problem)
	}
	if slices.Contains(builtins, s.Name) {
		return cliutil.Usagef("%s is the name of a built-in plugin; choose another name", s.Name)
	}
	if s.dir == "" {
		s.dir = "mqhk-plugin-" + s.Name
	}
	if s.Module == "" {
		s.Module = "example.com/mqhk-plugin-" + s.Name
	}
	if err := module.CheckPath(s.Module); err != nil {
		return cliutil.Usagef("--module: %v", err)
	}
	if s.Checkout == "" {
		return nil
	}
	checkout, err := filepath.Abs(s.Checkout)
	if err != nil {
		return cliutil.Usagef("--replace: %v", err)
	}
	s.Checkout = filepath.ToSlash(checkout)
	if _, err := os.Stat(filepath.Join(checkout, "go.mod")); err != nil {
		return cliutil.Usagef("--replace: not a checkout of mqhk: %v", err)
	}
	return nil
}

// files returns the contents of the new module, keyed by path.
func (s *scaffold) files() (map[string][]byte, error) {
	files := make(map[string][]byte)
	for name, path := range templatePaths {
		text, err := templates.ReadFile("template/" + name + ".tmpl")
		if err != nil {
			return nil, fmt.Errorf("reading the plugin template: %w", err)
		}
		path, err := s.render(path)
		if err != nil {
			return nil, err
		}
		content, err := s.render(string(text))
		if err != nil {
			return nil, err
		}
		files[string(path)] = content
	}
	var err error
	files["go.mod"], files["go.sum"], err = s.modFiles()
	if err == nil && s.Checkout == "" {
		err = addSDK(files)
	}
	return files, err
}

// addSDK adds the files of the embedded SDK to files, under sdkDir.
func addSDK(files map[string][]byte) error {
	return fs.WalkDir(mqhk.SDK, ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		files[sdkDir+"/"+path], err = mqhk.SDK.ReadFile(path)
		return err
	})
}

// render executes a template. The delimiters are [[ and ]], because Go source contains {{
// and }}.
func (s *scaffold) render(text string) ([]byte, error) {
	tmpl, err := template.New("").Delims("[[", "]]").Parse(text)
	if err != nil {
		return nil, fmt.Errorf("parsing the plugin template: %w", err)
	}
	var b bytes.Buffer
	err = tmpl.Execute(&b, s)
	return b.Bytes(), err
}

// writeFiles writes files into a directory that must be new or empty.
func writeFiles(ctx context.Context, dir string, files map[string][]byte) error {
	switch entries, err := os.ReadDir(dir); {
	case err == nil && len(entries) > 0:
		return cliutil.Usagef("%s is not empty (it contains %s); choose another directory with --dir", dir, entries[0].Name())
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return cliutil.Usagef("%v", err)
	}
	for name, content := range files {
		if err := ctx.Err(); err != nil {
			return err
		}
		path := filepath.Join(dir, filepath.FromSlash(name))
		if err := createFile(path, content); err != nil {
			return cliutil.Failed(fmt.Errorf("writing the plugin: %w", err))
		}
	}
	return nil
}

// createFile creates a file and its parent directories. It fails if the file exists.
func createFile(path string, content []byte) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return cliutil.CreateFile(path, 0o644, bytes.NewReader(content))
}

// nextSteps returns the commands that build and try the new plugin.
func (s *scaffold) nextSteps() string {
	binary := "bin/mqhk-plugin-" + s.Name
	lines := [][]string{
		{"cd", s.dir},
		{"go", "test", "./..."},
		{"go", "build", "-o", binary, "."},
		{"mqhk", "plugin", "check", binary, "--transcript", "testdata/queues.mqt"},
		{"mqhk", "plugin", "lock", s.Name},
		{"mqhk", "plan", "--policy", s.Name, "--transcript", "testdata/queues.mqt"},
	}
	var b strings.Builder
	fmt.Fprintf(&b, "Created plugin %s in %s. Next steps:\n\n", s.Name, s.dir)
	for _, args := range lines {
		if line, ok := shell.Line(args...); ok {
			fmt.Fprintf(&b, "  %s\n", line)
		}
	}
	return b.String()
}

// sdkModules lists the modules that plugins/sdk/serve and plugins/sdk/plugintest depend on. A
// test compares it with the import graph.
var sdkModules = []string{
	"github.com/dustin/go-humanize",
	"github.com/fatih/color",
	"github.com/golang/protobuf",
	"github.com/hashicorp/go-hclog",
	"github.com/hashicorp/go-plugin",
	"github.com/hashicorp/yamux",
	"github.com/mattn/go-colorable",
	"github.com/mattn/go-isatty",
	"github.com/oklog/run",
	"golang.org/x/net",
	"golang.org/x/sys",
	"golang.org/x/text",
	"google.golang.org/genproto/googleapis/rpc",
	"google.golang.org/grpc",
	"google.golang.org/protobuf",
}

// placeholderVersion is the version of mqhk that the generated go.mod requires. Go never
// looks it up, because a replace directive points to a directory.
const placeholderVersion = "v0.0.0"

// modFiles returns go.mod and go.sum for a new plugin, with the dependency versions that
// mqhk was built with.
func (s *scaffold) modFiles() (mod, sum []byte, err error) {
	mod, modErr := mqhk.SDK.ReadFile("go.mod")
	sum, sumErr := mqhk.SDK.ReadFile("go.sum")
	if err := errors.Join(modErr, sumErr); err != nil {
		return nil, nil, fmt.Errorf("reading the embedded SDK: %w", err)
	}
	mqhkMod, err := modfile.Parse("go.mod", mod, nil)
	if err != nil {
		return nil, nil, fmt.Errorf("parsing the go.mod of mqhk: %w", err)
	}
	file := new(modfile.File)
	if err := file.AddModuleStmt(s.Module); err != nil {
		return nil, nil, fmt.Errorf("writing go.mod: %w", err)
	}
	if err := file.AddGoStmt(mqhkMod.Go.Version); err != nil {
		return nil, nil, fmt.Errorf("writing go.mod: %w", err)
	}
	requires := []*modfile.Require{{Mod: module.Version{Path: mqhkMod.Module.Mod.Path, Version: placeholderVersion}}}
	for _, r := range mqhkMod.Require {
		if slices.Contains(sdkModules, r.Mod.Path) {
			requires = append(requires, &modfile.Require{Mod: r.Mod, Indirect: true})
		}
	}
	file.SetRequireSeparateIndirect(requires)
	if err := file.AddReplace(mqhkMod.Module.Mod.Path, "", cmp.Or(s.Checkout, "./"+sdkDir), ""); err != nil {
		return nil, nil, fmt.Errorf("writing go.mod: %w", err)
	}
	file.Cleanup()
	mod, err = file.Format()
	return mod, sum, err
}
