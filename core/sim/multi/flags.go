package multi

import (
	"fmt"
	"slices"
	"strings"
)

// flags maps each flag on a command line to its values, one for each time the flag
// occurs. The value of a flag that takes no value is the empty string.
type flags map[string][]string

func (f flags) has(name string) bool { return len(f[name]) > 0 }

// value returns the last value of a flag, or "" if the flag is absent.
func (f flags) value(name string) string {
	if all := f[name]; len(all) > 0 {
		return all[len(all)-1]
	}
	return ""
}

// present returns those of the given flag names that are on the command line.
func (f flags) present(names ...string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(n string) bool { return !f.has(n) })
}

// parseArguments splits args into flags and operands, which may be mixed. known lists the
// valid flags in the notation of command.supported. Flag names can have several letters
// and cannot be combined: -ll is one flag. A value is either attached to its flag or is
// the next argument.
func parseArguments(args, known []string) (flags, []string, error) {
	parsed := flags{}
	var operands []string
	for i := 0; i < len(args); i++ {
		arg := args[i]
		if len(arg) < 2 || arg[0] != '-' {
			operands = append(operands, arg)
			continue
		}
		name, attached, err := matchFlag(arg[1:], known)
		switch {
		case err != nil:
			return nil, nil, err
		case attached != "" || slices.Contains(known, name): // the value is attached, or the flag takes none
			parsed[name] = append(parsed[name], attached)
		case i+1 == len(args):
			return nil, nil, fmt.Errorf("-%s requires a value", name)
		default:
			i++
			parsed[name] = append(parsed[name], args[i])
		}
	}
	return parsed, operands, nil
}

// matchFlag returns the longest known flag that word starts with, and the value attached
// to it. For example, if "m=" is known, the word "mQM1" gives "m" and "QM1".
func matchFlag(word string, known []string) (name, attached string, err error) {
	if slices.Contains(known, word) || slices.Contains(known, word+"=") {
		return word, "", nil
	}
	for _, flag := range known {
		stem, takesValue := strings.CutSuffix(flag, "=")
		if takesValue && strings.HasPrefix(word, stem) && len(stem) > len(name) {
			name, attached = stem, word[len(stem):]
		}
	}
	if name == "" {
		return "", "", fmt.Errorf("unknown flag -%s", word)
	}
	return name, attached, nil
}
