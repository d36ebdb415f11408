package classify

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/format/cl"
)

// classifyCL classifies a command in the control language (CL) of IBM i. The tables that
// it uses are in allowlist.go.
func classifyCL(text string) (classification, error) {
	command, err := cl.Parse(text)
	if err != nil {
		return classification{}, err
	}
	res := classification{verb: Verb(command.Name)}
	res.class, err = clClass(command, text)
	return res, err
}

// clClass returns the class of a parsed CL command. The classes [Release] (deletes
// journal receivers) and [Never] (only for an operator) are checked first, even if the
// command name is qualified with a library that is not allowed, as in MYLIB/DLTJRNRCV.
// Next, it rejects wrappers, which are commands that run another command.
func clClass(command cl.Command, text string) (Class, error) {
	name := command.Name
	switch {
	case slices.Contains(clRelease, name) || clReleasesByOption(command):
		return Release, nil
	case slices.Contains(clOperatorOnly, name):
		return Never, nil
	case slices.Contains(clWrappers, name):
		return Unknown, wrapperError(name, text)
	case !slices.Contains(clLibraries, command.Library):
		return Unknown, fmt.Errorf("%s in library %s: only system commands are allowed", name, command.Library)
	}
	if why, ok := clRefused[name]; ok {
		return Unknown, fmt.Errorf("%s: %s", name, why)
	}
	if err := checkLiteralValues(command); err != nil {
		return Unknown, err
	}
	if keywords, ok := clChanges[name]; ok {
		if err := checkKeywords(command, keywords); err != nil {
			return Unknown, err
		}
		return Change, nil
	}
	return classifyCLDisplay(command)
}

// classifyCLDisplay accepts read-only commands if they print their output. It rejects
// OUTPUT(*OUTFILE), which writes a file, and interactive screens (panels), which need a
// terminal.
func classifyCLDisplay(command cl.Command) (Class, error) {
	output, hasOutput := command.Get("OUTPUT")
	switch {
	case slices.Contains(clDisplays, command.Name):
		if hasOutput && !output.Is("*") && !output.Is("*PRINT") {
			return Unknown, fmt.Errorf("%s with OUTPUT(%s): only * and *PRINT are read-only", command.Name, output)
		}
	case slices.Contains(clPanels, command.Name):
		if !output.Is("*PRINT") {
			return Unknown, fmt.Errorf("%s without OUTPUT(*PRINT) needs a terminal", command.Name)
		}
	default:
		return Unknown, fmt.Errorf("%s is not on the allow-list", command.Name)
	}
	if err := checkNoOutputObject(command); err != nil {
		return Unknown, err
	}
	return Display, nil
}

// checkNoOutputObject rejects values that make a display write to an object.
// OBJTYPE(*USRSPC) is allowed because it only selects the object to display.
func checkNoOutputObject(command cl.Command) error {
	var err error
	for _, param := range command.Params {
		for _, value := range param.Values {
			if param.Keyword == "OBJTYPE" && value.Is("*USRSPC") {
				continue
			}
			value.Walk(func(value cl.Value) {
				for _, word := range []string{"*OUTFILE", "*STMF", "*USRSPC"} {
					if valueIs(value, word) {
						err = fmt.Errorf("%s with %s writes its output to an object", command.Name, word)
					}
				}
			})
		}
	}
	return err
}

// clReleasesByOption reports whether a command's options delete receivers or free their
// storage: DLTOBJ of receivers, a save with STG(*FREE), or DLTRCV(*YES), with which the
// system deletes receivers regardless of MQ's recovery points.
func clReleasesByOption(command cl.Command) bool {
	words := clReleaseOptions[command.Name]
	releases := false
	walkValues(command, func(value cl.Value) {
		releases = releases || slices.ContainsFunc(words, func(word string) bool { return valueIs(value, word) })
	})
	if value, ok := command.Get("DLTRCV"); ok {
		releases = releases || !value.Is("*NO") && !value.Is("*SAME")
	}
	return releases
}

// valueIs reports whether value is word, quoted or not: STG('*FREE') means STG(*FREE).
func valueIs(value cl.Value, word string) bool {
	return value.Is(word) || value.Kind == cl.Text && strings.EqualFold(strings.TrimSpace(value.Text), word)
}

// checkLiteralValues rejects values whose meaning cannot be checked: hexadecimal values
// such as X'C1C2', variables such as &NAME, and built-in functions such as %SST(...),
// which have the kind cl.Keyed.
func checkLiteralValues(command cl.Command) error {
	var err error
	walkValues(command, func(value cl.Value) {
		if value.Kind == cl.Hex || value.Kind == cl.Keyed || value.Kind == cl.Word && strings.ContainsAny(value.Text, "&%") {
			err = fmt.Errorf("%s with %s, which is not a literal value", command.Name, value)
		}
	})
	return err
}

// checkKeywords rejects positional parameters, and parameters whose keyword is not in
// keywords.
func checkKeywords(command cl.Command, keywords []string) error {
	for _, param := range command.Params {
		if !slices.Contains(keywords, param.Keyword) {
			if param.Keyword == "" {
				return fmt.Errorf("%s has a value without a keyword, which cannot be checked", command.Name)
			}
			return fmt.Errorf("%s with %s is not on the allow-list", command.Name, param.Keyword)
		}
	}
	return nil
}

func walkValues(command cl.Command, visit func(cl.Value)) {
	for _, param := range command.Params {
		for _, value := range param.Values {
			value.Walk(visit)
		}
	}
}
