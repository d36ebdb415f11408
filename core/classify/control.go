package classify

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// classifyControl classifies a control command, that is, an MQ program such as dspmq that
// is run from the command line on Multiplatforms. The tables that it uses are in
// allowlist.go.
func classifyControl(text string) (classification, error) {
	words, err := ControlArgs(text)
	if err != nil {
		return classification{}, err
	}
	name := asciiUpper(controlName(words[0]))
	result := classification{verb: Verb(name)}
	// The command was given with a directory or an extension, as in /tmp/dspmq.
	isPath := name != asciiUpper(words[0])
	switch {
	case isPath && (slices.Contains(controlDisplays, name) || slices.Contains(controlChanges, name)):
		return result, fmt.Errorf("%s is a path to %s and could be a different program; use the bare command name", words[0], controlName(words[0]))
	case slices.Contains(controlDisplays, name):
		result.class = Display
	case slices.Contains(controlChanges, name):
		result.class = Change
	case slices.Contains(controlOperatorOnly, name):
		result.class = Never
	case slices.Contains(controlWrappers, name):
		return result, wrapperError(words[0], text)
	case slices.Contains(controlFileCommands, name):
		return result, fmt.Errorf("%s operates on files; log segments can be removed only by a delete action", words[0])
	default:
		return result, fmt.Errorf("control command %s is not on the allow-list", words[0])
	}
	if check, ok := controlArgChecks[name]; ok {
		if err := check(words); err != nil {
			return classification{verb: result.verb}, err
		}
	}
	return result, nil
}

// controlName strips the directory and any Windows executable extension from a
// command, so that forbidden commands are recognized under any path.
func controlName(word string) string {
	name := word[strings.LastIndexAny(word, `/\`)+1:]
	for _, ext := range []string{".EXE", ".CMD", ".BAT", ".COM"} {
		if cut, found := strings.CutSuffix(asciiUpper(name), ext); found {
			return controlName(name[:len(cut)])
		}
	}
	return name
}

// ControlArgs splits a control command into unquoted arguments, starting with the
// command name. An argument may contain letters, digits, any of . _ / % @ : + , = - *
// and, inside quotes, blanks. Any other character is an error, because a shell might
// interpret it. A connection that uses a shell must still quote each argument
// because of the asterisk.
func ControlArgs(text string) ([]string, error) {
	var words []string
	for rest := strings.Trim(text, " \t"); rest != ""; {
		word, after, err := cutControlArg(rest)
		if err != nil {
			return nil, err
		}
		words = append(words, word)
		rest = strings.TrimLeft(after, " \t")
	}
	if len(words) == 0 || words[0] == "" || strings.Contains(words[0], " ") {
		return nil, errors.New("there is no command")
	}
	return words, nil
}

// cutControlArg returns the first argument of text and the remainder.
func cutControlArg(text string) (word, after string, err error) {
	var quote rune
	for i, c := range text {
		switch {
		case quote == 0 && (c == ' ' || c == '\t'):
			return word, text[i:], nil
		case quote == 0 && (c == '\'' || c == '"'):
			quote = c
		case quote != 0 && c == quote:
			quote = 0
		case isSafeArgChar(c) || quote != 0 && c == ' ':
			word += string(c)
		default:
			return "", "", fmt.Errorf("%q in a control command could be interpreted by a shell", c)
		}
	}
	if quote != 0 {
		return "", "", errors.New("a quote is not closed in a control command")
	}
	return word, "", nil
}

func isSafeArgChar(c rune) bool {
	return 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9' || strings.ContainsRune("._/%@:+,=-*", c)
}

var (
	userName          = lazyregexp.New(`^[A-Za-z_][A-Za-z0-9_.-]*$`)
	queueManagerName  = lazyregexp.New(`^[A-Za-z0-9._/%]{1,48}$`)
	genericObjectName = lazyregexp.New(`^[A-Za-z0-9._/%]{0,48}\*?$`)
)

// checkIDArgs checks the arguments of the Unix command "id". It allows no flags and at
// most a user name. args[0] is the command name.
func checkIDArgs(args []string) error {
	if len(args) > 2 || len(args) == 2 && !userName.MatchString(args[1]) {
		return errors.New("id accepts only a user name")
	}
	return nil
}

// checkImageArgs allows only the documented arguments of rcdmqimg, which records media
// images: -m with a queue manager, the flags -z and -l, and finally -t with an object
// type and, for most types, a name. An example is "rcdmqimg -m QM1 -t all *". -m is
// required so that the default queue manager is never used.
func checkImageArgs(args []string) error {
	rest := args[1:]
	hasManager := false
	for len(rest) > 0 && rest[0] != "-t" {
		switch flag := rest[0]; {
		case flag == "-m" && !hasManager && len(rest) > 1 && queueManagerName.MatchString(rest[1]):
			hasManager = true
			rest = rest[2:]
		case flag == "-z", flag == "-l":
			rest = rest[1:]
		default:
			return fmt.Errorf("rcdmqimg with unexpected argument %q", flag)
		}
	}
	switch {
	case !hasManager:
		return errors.New("rcdmqimg without -m would use the default queue manager")
	case len(rest) < 2:
		return errors.New("rcdmqimg without -t and a type")
	}
	takesName, known := imageTypes[rest[1]]
	switch names := rest[2:]; {
	case !known:
		return fmt.Errorf("rcdmqimg -t %q: unknown object type", rest[1])
	case !takesName && len(names) > 0:
		return fmt.Errorf("rcdmqimg -t %s with a name", rest[1])
	case takesName && len(names) != 1, slices.Contains(names, ""), takesName && !genericObjectName.MatchString(names[0]):
		return fmt.Errorf("rcdmqimg -t %s requires exactly one name, with * only at its end", rest[1])
	}
	return nil
}
