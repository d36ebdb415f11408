package plugincmd

import (
	"bytes"
	"context"
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"text/template"

	"github.com/spf13/cobra"
	"golang.org/x/mod/modfile"
	"golang.org/x/mod/module"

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
	"plugin_test.go": "plugin_test.go",
	"queues.mqt":     "testdata/queues.mqt",
	"policy.hcl":     "mqhk.d/[[.Name]].hcl",
	"README.md":      "README.md",
	"gitignore":      ".gitignore",
}

// scriptTemplatePaths returns the like of templatePaths for a script.
func scriptTemplatePaths(language string) map[string]string {
	return map[string]string{
		"script." + language: "plugins/[[.Name]]",
		"script.mqt":         "testdata/queues.mqt",
		"script.hcl":         "mqhk.d/[[.Name]].hcl",
	}
}

// sdkModule is the module that holds the plugin SDK.
const sdkModule = "github.com/mqhk/mqhk"

// sdkRequirements are the modules that the SDK's packages import. The other requirements of
// sdkModule serve the agent and its tests, and a plugin does not need them.
var sdkRequirements = []string{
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

// scaffold describes the plugin module that "mqhk plugin new" generates. The templates
// use its exported fields.
type scaffold struct {
	Name     string // of the plugin
	Module   string // Go module path
	Checkout string // checkout of mqhk to build against; empty to download the module
	dir      string // output directory
	language string
}

func (s *scaffold) isScript() bool { return s.language != "go" }

func (a *app) pluginNewCommand() *cobra.Command {
	var opts scaffold
	cmd := &cobra.Command{
		Use:   "new NAME",
		Short: "Generate a new script, or a plugin in Go",
		Long: `Generate a working example that reports queues that are filling up, with a
policy and a transcript. See docs/plugins.md for the next steps.

With --language sh or python, it is a script. Otherwise it is a Go module, with
tests and a README.

The module requires the version of mqhk that generated it. If mqhk was built from
a checkout that still exists, a replace directive points to that checkout.

The directory mqhk-plugin-NAME must be new or empty; no file is overwritten.`,
		Example: `  mqhk plugin new depths --language sh
  mqhk plugin new depths
  mqhk plugin new depths --replace ~/src/mqhk`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			opts.Name = args[0]
			return a.pluginNew(cmd.Context(), opts)
		},
	}
	cmd.Flags().StringVar(&opts.language, "language", "go", "`LANGUAGE` of the example: sh, python or go")
	cmd.Flags().StringVar(&opts.Checkout, "replace", "", "build against the mqhk checkout in `DIR`")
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
	s.dir = "mqhk-plugin-" + s.Name
	switch {
	case !slices.Contains([]string{"sh", "python", "go"}, s.language):
		return cliutil.Usagef("--language must be sh, python or go, not %q", s.language)
	case s.isScript() && s.Checkout != "":
		return cliutil.Usagef("--replace is only for a plugin in Go")
	}
	s.Module = "example.com/mqhk-plugin-" + s.Name
	if s.Checkout == "" {
		s.Checkout = buildCheckout()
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
	paths := templatePaths
	if s.isScript() {
		paths = scriptTemplatePaths(s.language)
	}
	for name, path := range paths {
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
	if s.isScript() {
		return files, nil
	}
	return files, s.addModFiles(files)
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
		return cliutil.Usagef("%s is not empty (it contains %s); move it or choose another name", dir, entries[0].Name())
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
	mode := fs.FileMode(0o644)
	if bytes.HasPrefix(content, []byte("#!")) {
		mode = 0o755
	}
	return cliutil.CreateFile(path, mode, bytes.NewReader(content))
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
	if s.Checkout == "" {
		lines = slices.Insert(lines, 1, []string{"go", "mod", "tidy"})
	}
	created := "plugin " + s.Name
	if s.isScript() {
		created = "the script plugins/" + s.Name + " and its task"
		lines = [][]string{
			{"cd", s.dir},
			{"mqhk", "plugin", "check", "plugins/" + s.Name, "--transcript", "testdata/queues.mqt"},
			{"mqhk", "plan", "--policy", s.Name, "--transcript", "testdata/queues.mqt"},
		}
	}
	var b strings.Builder
	fmt.Fprintf(&b, "Created %s in %s. Next steps:\n\n", created, s.dir)
	for _, args := range lines {
		if line, ok := shell.Line(args...); ok {
			fmt.Fprintf(&b, "  %s\n", line)
		}
	}
	return b.String()
}

// buildCheckout returns the checkout that this program was built from, or "" if it is not
// on this machine. A module that "go install" downloaded is not a checkout.
func buildCheckout() string {
	_, file, _, _ := runtime.Caller(0)
	root, found := strings.CutSuffix(file, "/cmd/mqhk/internal/cli/plugincmd/new.go")
	if !found || !filepath.IsAbs(root) || strings.Contains(filepath.Base(root), "@") {
		return ""
	}
	if _, err := os.Stat(filepath.Join(root, "go.mod")); err != nil {
		return ""
	}
	return root
}

// addModFiles adds go.mod to files. With a checkout, it copies the versions and checksums of
// the SDK's requirements, so that the plugin builds from the modules that are already downloaded.
func (s *scaffold) addModFiles(files map[string][]byte) error {
	if s.Checkout == "" {
		version := "latest" // "go mod tidy" resolves it
		if info, ok := debug.ReadBuildInfo(); ok && module.CanonicalVersion(info.Main.Version) == info.Main.Version && info.Main.Version != "" {
			version = info.Main.Version
		}
		files["go.mod"] = fmt.Appendf(nil, "module %s\n\ngo 1.27\n\nrequire %s %s\n", s.Module, sdkModule, version)
		return nil
	}
	checkout, sums, err := readModFiles(s.Checkout)
	if err != nil {
		return cliutil.Usagef("%s is not a checkout of mqhk: %v", s.Checkout, err)
	}
	mod := fmt.Appendf(nil, "module %s\n\ngo %s\n\nrequire %s v0.0.0\n\nrequire (\n", s.Module, checkout.Go.Version, sdkModule)
	for _, r := range checkout.Require {
		if slices.Contains(sdkRequirements, r.Mod.Path) {
			mod = fmt.Appendf(mod, "\t%s %s // indirect\n", r.Mod.Path, r.Mod.Version)
		}
	}
	files["go.mod"] = fmt.Appendf(mod, ")\n\nreplace %s => %s\n", sdkModule, modfile.AutoQuote(s.Checkout))
	var sum []byte
	for line := range strings.Lines(sums) {
		path, _, _ := strings.Cut(line, " ")
		// "go doc" reads the go.mod of every module that a requirement names, even if no package is used.
		if slices.Contains(sdkRequirements, path) || strings.Contains(line, "/go.mod ") {
			sum = append(sum, line...)
		}
	}
	files["go.sum"] = sum
	return nil
}

// readModFiles returns the go.mod and go.sum of a checkout of mqhk.
func readModFiles(dir string) (*modfile.File, string, error) {
	text, err := os.ReadFile(filepath.Join(dir, "go.mod"))
	if err != nil {
		return nil, "", err
	}
	mod, err := modfile.Parse("go.mod", text, nil)
	if err != nil {
		return nil, "", err
	}
	if mod.Go == nil || modfile.ModulePath(text) != sdkModule {
		return nil, "", errors.New("its go.mod is for another module")
	}
	sums, err := os.ReadFile(filepath.Join(dir, "go.sum"))
	return mod, string(sums), err
}
