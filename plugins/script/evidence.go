package script

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/internal/plugindir"
)

var (
	comment = lazyregexp.New(`(?m)^\s*#.*|\s#\s.*`)
	word    = lazyregexp.New(`[\w./+-]+`)
	// otherRunmqsc matches runmqsc with a directory or as another user, and a PATH that lacks ours.
	otherRunmqsc = lazyregexp.New(`(?m)[\w$/{}.-]*/runmqsc\b|\b(su|sudo)\s[^;|\n]*runmqsc\b|\bPATH=["']?/[^$\s;]*(\s|;|$)`)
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
	code := codeOf(source) + "\n" + strings.Join(args, " ")
	if !isBinary(source) && !missingProgram.MatchString(stderr) && isSimple(code, filepath.Dir(path), s.hasRunDspmq.Load()) {
		return ""
	}
	if file, call := findOtherRunmqsc(path, code); call != "" { // even if its other calls are ported
		return fmt.Sprintf("%s contains %.80q, which bypasses mqhk's runmqsc; call runmqsc without su and without a directory, and keep PATH",
			printable(filepath.Base(file)), printable(call))
	}
	if s.hasCommands.Load() {
		return ""
	}
	return "it has given runmqsc no command, so it may have checked nothing; call runmqsc without su and without a directory, " +
		"and keep PATH; if it needs no runmqsc, see docs/plugins.md#a-script-that-needs-no-runmqsc"
}

// findOtherRunmqsc returns a call that would miss our runmqsc, and its file. It searches the script
// and the files in its directory that it names, directly or through each other.
func findOtherRunmqsc(path, code string) (file, call string) {
	others, _ := plugindir.List(filepath.Dir(path)) // the script cannot use what cannot be listed
	others = slices.DeleteFunc(others, func(other string) bool { return other == path })
	for pending := []string{path}; len(pending) > 0; pending = pending[1:] {
		file := pending[0]
		if file != path {
			code = readCode(file)
		}
		if call := otherRunmqsc.FindString(code); call != "" {
			return file, strings.TrimSpace(call)
		}
		var unnamed []string
		for _, other := range others {
			if namesFile(code, filepath.Base(other)) {
				pending = append(pending, other)
			} else {
				unnamed = append(unnamed, other)
			}
		}
		others = unnamed
	}
	return "", ""
}

// namesFile reports whether code has name at the end of a path, or imports it as a module.
func namesFile(code, name string) bool {
	pattern := `/` + regexp.QuoteMeta(name) + `([^\w.-]|$)`
	module := name
	if extension := filepath.Ext(name); extension == ".py" || extension == ".pm" {
		module = strings.TrimSuffix(name, extension)
		pattern += `|\b(import|from|use|require)\s.*\b` + regexp.QuoteMeta(module) + `\b`
	}
	if !strings.Contains(code, module) { // as for most files
		return false
	}
	isNamed, _ := regexp.MatchString(pattern, code) // an error means that the name is not UTF-8
	return isNamed
}

// readCode is [codeOf] for the start of a file, or "" if the file cannot be read.
func readCode(path string) string {
	file, err := os.Open(path)
	if err != nil {
		return ""
	}
	defer file.Close()
	source, _ := io.ReadAll(io.LimitReader(file, maxStdout))
	return codeOf(source)
}

// codeOf returns the text of a script without its comments, or "" for a binary file.
func codeOf(source []byte) string {
	if isBinary(source) {
		return ""
	}
	return comment.ReplaceAllString(string(source), "")
}

func isBinary(source []byte) bool { return bytes.IndexByte(source, 0) >= 0 }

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
