package collector

import (
	_ "embed"
	"errors"
	"fmt"
	"path"
	"strings"
	"text/template"

	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/queries"
	"github.com/mqhk/mqhk/internal/shell"
)

// multiplatformsTemplate is the script for Linux and AIX. It needs only POSIX sh and
// utilities, except to read file times and owners.
//
//go:embed multiplatforms.sh.tmpl
var multiplatformsTemplate string

// defaultRoot is where MQ keeps its data on AIX and Linux.
const defaultRoot = "/var/mqm"

// maxPathLength is the longest path that both AIX and Linux accept.
const maxPathLength = 1023

// forMultiplatforms validates the options for Multiplatforms and fills in defaults.
func (o Options) forMultiplatforms() (Options, error) {
	if err := o.validateCommon(); err != nil {
		return o, err
	}
	if o.Library != "" {
		return o, errors.New("a library is only valid on IBM i")
	}
	if o.DataRoot == "" {
		o.DataRoot = defaultRoot
	}
	if o.Output == "" {
		o.Output = o.defaultFileName()
	} else if err := validatePath("output", o.Output); err != nil {
		return o, err
	}
	o.DataRoot = path.Clean(o.DataRoot)
	return o, validatePath("data root", o.DataRoot)
}

// validatePath requires an absolute path that fits on one script line. Blanks and quotes
// are allowed.
func validatePath(option, name string) error {
	if !path.IsAbs(name) || len(name) > maxPathLength || !shell.Printable(name) {
		return fmt.Errorf("%s %q is not an absolute path of at most %d printable characters", option, name, maxPathLength)
	}
	return nil
}

// multiplatformsScript returns the shell script, or only the MQSC commands.
func multiplatformsScript(o Options) (string, error) {
	if o.MQSC {
		return mqscScript(o), nil
	}
	t, err := template.New("multiplatforms").Funcs(template.FuncMap{
		"quote":   shellQuote,
		"comment": func(words ...string) string { return "# " + strings.Join(words, " ") },
	}).Parse(multiplatformsTemplate)
	if err != nil {
		return "", fmt.Errorf("collector for multiplatforms: %w", err)
	}
	var out strings.Builder
	// File is the transcript that the script writes, and Dir the name of the queue
	// manager's directory.
	err = t.Execute(&out, struct {
		Options
		Script, File, Dir string
		Displays          []string
	}{o, o.scriptName(), o.Output, mqini.MangledName(o.QueueManager), queries.Collected(mq.Multiplatforms)})
	if err != nil {
		return "", fmt.Errorf("collector for multiplatforms: %w", err)
	}
	return out.String(), nil
}

// scriptName returns the script's file name for its instructions, such as qm1.sh.
func (o Options) scriptName() string {
	return strings.ToLower(strings.NewReplacer("/", "-", "%", "-").Replace(o.QueueManager)) + ".sh"
}

// shellQuote quotes text as a single shell word.
func shellQuote(text string) (string, error) {
	word, ok := shell.Word(text)
	if !ok {
		return "", fmt.Errorf("%q contains unprintable characters", text)
	}
	return word, nil
}

// mqscScript returns the display commands as input for runmqsc, each preceded by its
// transcript header as a comment.
func mqscScript(o Options) string {
	var out strings.Builder
	line := func(format string, args ...any) { fmt.Fprintf(&out, format+"\n", args...) }
	line("* mqhk collector for Multiplatforms: queries for queue manager %s.", o.QueueManager)
	line("* All are DISPLAY commands. Run:  runmqsc %s < FILE", o.QueueManager)
	line("* In the transcript, put each response below its header, which is the")
	line("* comment above the command without its asterisk (docs/reference/transcript.md).")
	// The status is repeated, to detect whether RECLOG and MEDIALOG have changed meanwhile.
	for _, text := range append(queries.Collected(mq.Multiplatforms), queries.Status) {
		line("*\n* >>> MQSC %s: %s\n%s", o.QueueManager, text, text)
	}
	return out.String()
}
