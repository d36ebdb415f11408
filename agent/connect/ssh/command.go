package ssh

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/mq"
)

// marker is the line that precedes a program's standard output and standard error.
// Anything before it comes from a login script or from sudo. If it is missing, the program
// was not started.
const marker = "--mqhk-output--"

// quoteEscapes moves out of single quotes the characters that sh or csh interprets there.
var quoteEscapes = strings.NewReplacer(`'`, `'\''`, `!`, `'\!'`, `\`, `'\\'`)

// commandLine returns the line that makes a login shell (sh, ksh, bash or csh) run argv.
func commandLine(sudoUser string, argv []string) (string, error) {
	script := `exec "$@"`
	args := argv
	if strings.Contains(strings.Join(argv, ""), "\n") {
		// sh and csh have no common way to quote a newline. Each line is therefore passed
		// as an argument, and sh joins them with the last character of its default IFS.
		script = "n=${IFS#??} && exec"
		args = nil
		for _, arg := range argv {
			var parameters []string
			for line := range strings.SplitSeq(arg, "\n") {
				args = append(args, line)
				parameters = append(parameters, fmt.Sprintf("${%d}", len(args)))
			}
			script += ` "` + strings.Join(parameters, "$n") + `"`
		}
	}
	words := slices.Concat([]string{"/bin/sh", "-c", "echo " + marker + " && echo " + marker + " >&2 && " + script, "sh"}, args)
	if sudoUser != "" {
		words = slices.Concat([]string{"sudo", "-n", "-u", sudoUser, "--"}, words)
	}
	for i, word := range words {
		if strings.ContainsAny(word, "\x00\n") {
			return "", errors.New("a command cannot contain a NUL character, nor a user name a newline")
		}
		words[i] = "'" + quoteEscapes.Replace(word) + "'"
	}
	return "exec " + strings.Join(words, " "), nil
}

// afterMarker passes on what follows the first marker line.
type afterMarker struct {
	w         io.Writer
	isFound   bool
	skipped   []byte                // the last bytes before the marker
	discarded connect.LimitedBuffer // ends a login script that prints without end
}

func (a *afterMarker) Write(b []byte) (n int, err error) {
	rest := b
	if !a.isFound {
		_, _ = a.discarded.Write(b) // cannot fail
		a.skipped = append(a.skipped[max(0, len(a.skipped)-1024):], b...)
		_, rest, a.isFound = bytes.Cut(a.skipped, []byte(marker+"\n"))
	}
	if len(rest) > 0 {
		_, err = a.w.Write(rest)
	}
	return len(b), err
}

func lastLine(text []byte) string {
	text = bytes.TrimSpace(text)
	return mq.Shorten(text[bytes.LastIndexByte(text, '\n')+1:])
}
