package script

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/internal/lazyregexp"
)

var (
	comment = lazyregexp.New(`(?m)^\s*#.*|\s#\s.*`)
	word    = lazyregexp.New(`[\w./+-]+`)
	// otherCode matches a reference to the script's own location, the commands that run another
	// file, and a command that is taken from a variable.
	otherCode = lazyregexp.New(`(?m)\$\{?0|BASH_SOURCE|__file__|FindBin|%~dp0|(^|[;&|\x60]|\$\(|\b(then|else|do))\s*((\.|source|require)\s|(exec\s+)?"?\$[{\w])`)
	// hiddenErrors matches the ways in which a shell, Perl or Python script keeps an error from mqhk.
	hiddenErrors = lazyregexp.New(`2>|&>|\|&|\b(except|eval|capture_output|get(status)?output)\b|stderr\s*=`)
	// missingProgram matches the complaint of a shell or of ssh about a program that it could not run.
	missingProgram = lazyregexp.New(`: (command )?not found|\bssh: `)

	systemDirs = []string{"/bin", "/sbin", "/usr/bin", "/usr/sbin"}
)

// mustReachMQ reports whether a script that has given its runmqsc no command has to be doubted.
//
// A check that has yet to be ported calls "su - mqm" or /opt/mqm/bin/runmqsc, hides the error, and
// takes the empty reply for an answer. That call may be in any file that the script uses. So the
// answer is yes, unless the script is one text file that plainly does something else, and that
// would have shown the error.
func mustReachMQ(path string, source []byte, args []string, stderr string, hasRunDspmq bool) bool {
	if bytes.IndexByte(source, 0) >= 0 || missingProgram.MatchString(stderr) {
		return true
	}
	code := comment.ReplaceAllString(string(source), "") + "\n" + strings.Join(args, " ")
	lower := strings.ToLower(code)
	if strings.Contains(lower, "runmqsc") || strings.Contains(lower, "dspmq") && !hasRunDspmq {
		return true
	}
	if otherCode.MatchString(code) || hiddenErrors.MatchString(code) {
		return true
	}
	words := word.FindAllString(code, -1)
	slices.Sort(words)
	return slices.ContainsFunc(slices.Compact(words), func(w string) bool { return isSiteProgram(w, filepath.Dir(path)) })
}

// isSiteProgram reports whether a word names a program that is not the system's, or a module in dir.
func isSiteProgram(word, dir string) bool {
	module, _, _ := strings.Cut(word, ".")
	for _, suffix := range []string{".py", ".pm", "/__init__.py"} {
		if _, err := os.Stat(filepath.Join(dir, module+suffix)); err == nil {
			return true
		}
	}
	program, err := exec.LookPath(word)
	if err != nil { // it need not be executable after "sh" or "perl"
		return filepath.IsAbs(word) && slices.Contains([]string{".sh", ".ksh", ".pl", ".py"}, filepath.Ext(word))
	}
	return word != "dspmq" && !slices.Contains(systemDirs, filepath.Dir(program))
}
