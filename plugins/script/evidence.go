package script

import (
	"bytes"
	"fmt"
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
	// otherRunmqsc matches a call of runmqsc with a directory, or as another user.
	otherRunmqsc = lazyregexp.New(`(?m)(^|[;&|(\x60])[ \t]*("?[\w$/{}.-]*/|(su|sudo)\s[^;|\n]*)runmqsc\b`)
	// otherCode matches a reference to the script's own location, the commands that run another
	// file, and a command that is taken from a variable.
	otherCode = lazyregexp.New(`(?m)\$\{?0|BASH_SOURCE|__file__|FindBin|%~dp0|(^|[;&|\x60]|\$\(|\b(then|else|do))\s*((\.|source|require)\s|(exec\s+)?"?\$[{\w])`)
	// hiddenErrors matches the ways in which a shell, Perl or Python script keeps an error from mqhk.
	hiddenErrors = lazyregexp.New(`2>|&>|\|&|\b(except|eval|capture_output|get(status)?output)\b|stderr\s*=`)
	// missingProgram matches the complaint of a shell or of ssh about a program that it could not run.
	missingProgram = lazyregexp.New(`: (command )?not found|\bssh: `)

	systemDirs = []string{"/bin", "/sbin", "/usr/bin", "/usr/sbin"}
)

// findUnreached returns why a script may have checked nothing, or "".
//
// A check that has yet to be ported calls "su - mqm" or /opt/mqm/bin/runmqsc, hides the error, and
// takes the empty reply for an answer. That call may be in any file that the script uses. So every
// script must give our runmqsc a command, unless it is simple, and would have shown such an error.
func findUnreached(path string, source []byte, args []string, stderr string, s *session) string {
	isBinary := bytes.IndexByte(source, 0) >= 0
	code := comment.ReplaceAllString(string(source), "")
	if call := otherRunmqsc.FindString(code); call != "" && !isBinary { // even if its other calls are ported
		return fmt.Sprintf("it contains %.80q, which is not mqhk's runmqsc; call runmqsc without su and without a directory", printable(call))
	}
	if s.hasCommands.Load() {
		return ""
	}
	code += "\n" + strings.Join(args, " ")
	if !isBinary && !missingProgram.MatchString(stderr) && isSimple(code, filepath.Dir(path), s.hasRunDspmq.Load()) {
		return ""
	}
	return "it has given runmqsc no command, so it may have checked nothing; call runmqsc without su and without a directory, " +
		"and keep PATH; if it needs no runmqsc, see docs/plugins.md#a-script-that-needs-no-runmqsc"
}

// isSimple reports whether the code of a script in dir needs no runmqsc, uses no other code of the
// site, and hides no errors. In doubt, the answer is no.
func isSimple(code, dir string, hasRunDspmq bool) bool {
	lower := strings.ToLower(code)
	if strings.Contains(lower, "runmqsc") || strings.Contains(lower, "dspmq") && !hasRunDspmq {
		return false
	}
	if otherCode.MatchString(code) || hiddenErrors.MatchString(code) {
		return false
	}
	words := word.FindAllString(code, -1)
	slices.Sort(words)
	return !slices.ContainsFunc(slices.Compact(words), func(w string) bool { return isSiteProgram(w, dir) })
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
