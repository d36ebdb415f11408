package plugin

import (
	"bytes"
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
	"golang.org/x/mod/semver"

	versions "github.com/mqhk/mqhk"
	"github.com/mqhk/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/internal/shell"
	"github.com/mqhk/mqhk/plugins"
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

// scaffold describes the plugin module that "mqhk plugin new" generates. The templates
// use its exported fields.
type scaffold struct {
	Name    string // of the plugin
	Module  string // Go module path
	dir     string // output directory
	replace string // checkout of mqhk to build against; empty to use a release
	build   cliutil.Build
}

func (a *app) pluginNewCommand() *cobra.Command {
	var opts scaffold
	cmd := &cobra.Command{
		Use:   "new NAME",
		Short: "Generate a Go module for a new plugin, with tests",
		Long: `Generate a Go module with a working example plugin that reports queues that
are filling up. It includes tests, a transcript, a policy and a README. See
docs/plugins.md for the next steps.

The directory must be new or empty; no file is overwritten.`,
		Example: `  mqhk plugin new depths
  mqhk plugin new depths --module git.example.com/mq/mqhk-plugin-depths --replace ~/src/mqhk`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			opts.Name, opts.build = args[0], a.Build
			return a.pluginNew(cmd.Context(), opts)
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&opts.dir, "dir", "", "output `DIR` (default mqhk-plugin-NAME)")
	flags.StringVar(&opts.Module, "module", "", "`PATH` of the module (default example.com/mqhk-plugin-NAME)")
	flags.StringVar(&opts.replace, "replace", "", "build against the mqhk checkout in `DIR` instead of a release")
	return cmd
}

func (a *app) pluginNew(ctx context.Context, opts scaffold) error {
	if err := opts.validateAndSetDefaults(); err != nil {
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
func (s *scaffold) validateAndSetDefaults() error {
	if problem := plugins.CheckName(s.Name); problem != "" {
		return cliutil.Usagef("%s", problem)
	}
	if slices.Contains(s.build.Builtins.Names(), s.Name) {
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
	if s.replace == "" {
		return nil
	}
	replace, err := filepath.Abs(s.replace)
	if err != nil {
		return cliutil.Usagef("--replace: %v", err)
	}
	s.replace = filepath.ToSlash(replace)
	if _, err := os.Stat(filepath.Join(replace, "go.mod")); err != nil {
		return cliutil.Usagef("--replace: not a checkout of mqhk: %v", err)
	}
	return nil
}

// files returns the contents of the new module, keyed by path.
func (s *scaffold) files() (map[string][]byte, error) {
	files := make(map[string][]byte, len(templatePaths)+2)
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
	return files, err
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
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return err
	}
	_, err = file.Write(content)
	return errors.Join(err, file.Close())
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
	if s.replace == "" {
		lines = slices.Insert(lines, 1, []string{"go", "mod", "tidy"})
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

// sdkModules lists the modules that plugins/serve and plugins/plugintest depend on. A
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

// placeholderVersion is the version of mqhk that the generated go.mod requires when a
// replace directive points to a checkout.
const placeholderVersion = "v0.0.0"

// releasedVersion returns the version of mqhk that a module can require. It returns "" if
// there is none, because mqhk is a development build or was built from a modified
// checkout (version suffix "+dirty").
func releasedVersion(release string) string {
	version := cliutil.ModuleVersion()
	if release != "" {
		version = "v" + release
	}
	if !semver.IsValid(version) || semver.Build(version) != "" {
		return ""
	}
	return version
}

// modFiles returns go.mod and go.sum for a new plugin, with the dependency versions that
// mqhk was built with.
func (s *scaffold) modFiles() (mod, sum []byte, err error) {
	mqhkMod, err := modfile.Parse("go.mod", versions.GoMod, nil)
	if err != nil {
		return nil, nil, fmt.Errorf("parsing the go.mod of mqhk: %w", err)
	}
	version := releasedVersion(s.build.Release)
	if s.replace == "" && version == "" {
		return nil, nil, cliutil.Usagef("this mqhk is a development build with no released module version; specify its checkout with --replace DIR")
	}
	if s.replace != "" {
		version = placeholderVersion
	}
	file := new(modfile.File)
	if err := file.AddModuleStmt(s.Module); err != nil {
		return nil, nil, fmt.Errorf("writing go.mod: %w", err)
	}
	if err := file.AddGoStmt(mqhkMod.Go.Version); err != nil {
		return nil, nil, fmt.Errorf("writing go.mod: %w", err)
	}
	requires := []*modfile.Require{{Mod: module.Version{Path: mqhkMod.Module.Mod.Path, Version: version}}}
	for _, r := range mqhkMod.Require {
		if slices.Contains(sdkModules, r.Mod.Path) {
			requires = append(requires, &modfile.Require{Mod: r.Mod, Indirect: true})
		}
	}
	file.SetRequireSeparateIndirect(requires)
	if s.replace != "" {
		if err := file.AddReplace(mqhkMod.Module.Mod.Path, "", s.replace, ""); err != nil {
			return nil, nil, fmt.Errorf("writing go.mod: %w", err)
		}
	}
	mod, err = file.Format()
	return mod, versions.GoSum, err
}
