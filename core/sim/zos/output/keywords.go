package output

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/format/mqsc"
)

// This file validates a command's keywords and formats the messages that reject them.

// CheckKeywords validates the keywords that follow the command's object, such as TYPE in
// DISPLAY CFSTATUS(*) TYPE(BACKUP). It returns nil if each is allowed and appears once.
// Otherwise it returns the whole error reply, ending in CSQ9023E.
func CheckKeywords(prefix string, cmd mqsc.Command, allowed ...string) []string {
	if err := checkKeywords(cmd, allowed...); err != nil {
		return err.reply(prefix, cmd)
	}
	return nil
}

func checkKeywords(cmd mqsc.Command, allowed ...string) *rejection {
	var seen []string
	for _, p := range cmd.Params[min(1, len(cmd.Params)):] {
		switch {
		case !slices.Contains(allowed, p.Keyword):
			return invalidKeyword(p.Keyword)
		case slices.Contains(seen, p.Keyword):
			return &rejection{"CSQ9000E", parserCsect, fmt.Sprintf("'%s' appears more than once", p.Keyword)}
		}
		seen = append(seen, p.Keyword)
	}
	return nil
}

// rejection is the message that explains why a command failed: its ID, the IBM MQ module
// (CSECT) that reports it, and its text.
type rejection struct{ id, csect, text string }

func (r *rejection) reply(prefix string, cmd mqsc.Command) []string {
	return []string{r.id + " " + prefix + " " + r.text, Completion(prefix, r.csect, cmd, false)}
}

func invalidKeyword(keyword string) *rejection {
	return &rejection{"CSQ9001E", parserCsect, fmt.Sprintf("'%s' is invalid", keyword)}
}

func unexpectedValue(keyword string) *rejection {
	return &rejection{"CSQ9011E", parserCsect, fmt.Sprintf("Parameter(s) not allowed for '%s'", keyword)}
}

func invalidValue(keyword, value string) *rejection {
	return &rejection{"CSQ9015E", parserCsect, fmt.Sprintf("Parameter '%s' is unacceptable for '%s'", value, keyword)}
}

// singleValue returns the value of a keyword that takes exactly one value. The value may
// contain an asterisk only as its last character.
func singleValue(keyword string, values []string) (string, *rejection) {
	switch {
	case len(values) == 0 || values[0] == "":
		return "", &rejection{"CSQ9010E", parserCsect, fmt.Sprintf("Required parameter for '%s' not specified", keyword)}
	case len(values) > 1:
		return "", &rejection{"CSQ9014E", parserCsect, fmt.Sprintf("More than 1 parameter(s) for '%s'", keyword)}
	case strings.Contains(strings.TrimSuffix(values[0], "*"), "*"):
		return "", &rejection{"CSQ9006E", parserCsect, fmt.Sprintf("'%s' parameter uses asterisk (*) incorrectly", keyword)}
	}
	return values[0], nil
}

// choice returns the value of a keyword, which must be one of choices. The first
// choice is the default.
func choice(cmd mqsc.Command, keyword string, choices ...string) (string, *rejection) {
	values, given := cmd.Get(keyword)
	if !given {
		return choices[0], nil
	}
	value, err := singleValue(keyword, values)
	if err == nil && !slices.Contains(choices, value) {
		err = invalidValue(keyword, value)
	}
	return value, err
}
