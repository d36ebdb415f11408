// Package output formats the text that the z/OS simulator prints: replies to
// DISPLAY commands, command server framing, LISTCAT, the backup table and SYSLOG.
//
// The input uses the types of core/observe/zos, so reading the output with [zos.Read]
// returns the same data. docs/evidence.md says which layouts were compared with real
// output.
package output

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/format/mqsc"
)

// Reply is one member's reply to a command.
type Reply struct {
	Member, Prefix string // the member's name and its command prefix, such as +QM01
	Lines          []string
	OK             bool
}

// The command server starts each set of reply lines with message CSQN205I, which has
// these return and reason codes (IBM topic "Interpreting the reply messages from the
// command server").
const (
	codesOK          = "RETURN=00000000, REASON=00000000"
	codesMoreFollows = "RETURN=00000000, REASON=00000004"
	codesSyntaxError = "RETURN=00000008, REASON=FFFFFFFF"
	codesFailed      = "RETURN=0000000C, REASON=00000008"
)

// parserCsect is the name of the IBM MQ module (CSECT) that parses commands and reports
// syntax errors.
const parserCsect = "CSQ9SCND"

// Direct formats the reply to a command that ran on the member that received it. If
// console is true, the reply is formatted for the z/OS console, which shows no CSQN205I
// line.
func Direct(r Reply, console bool) []string {
	return replySet(r.Lines, r.codes(codesOK), console)
}

// Routed formats the replies to a command that CMDSCOPE(scope) sent to one or more
// members: first the sender's acceptance message, then one set of lines per member, then
// a summary. console is as for [Direct].
func Routed(senderPrefix string, cmd mqsc.Command, scope string, replies []Reply, console bool) []string {
	message := func(id, format string, args ...any) string {
		return fmt.Sprintf("%s %s '%s' command %s", id, senderPrefix, commandName(cmd), fmt.Sprintf(format, args...))
	}
	accepted := message("CSQN137I", "accepted for CMDSCOPE(%s), sent to %d", scope, len(replies))
	lines := replySet([]string{accepted}, codesMoreFollows, console)
	summary, codes := message("CSQN122I", "for CMDSCOPE(%s) normal completion", scope), codesOK
	for _, r := range replies {
		set := append([]string{message("CSQN121I", "responses from %s", r.Member)}, r.Lines...)
		lines = append(lines, replySet(set, r.codes(codesMoreFollows), console)...)
		if !r.OK {
			summary, codes = message("CSQN123E", "for CMDSCOPE(%s) abnormal completion", scope), codesFailed
		}
	}
	return append(lines, replySet([]string{summary}, codes, console)...)
}

// codes returns the CSQN205I codes for the reply. If the command succeeded, these are
// successCodes.
func (r Reply) codes(successCodes string) string {
	switch {
	case r.OK:
		return successCodes
	case len(r.Lines) > 0 && strings.Contains(r.Lines[len(r.Lines)-1], parserCsect):
		return codesSyntaxError
	}
	return codesFailed
}

func replySet(lines []string, codes string, console bool) []string {
	if console {
		return lines
	}
	return append([]string{fmt.Sprintf("CSQN205I   COUNT=%8d, %s", len(lines)+1, codes)}, lines...)
}

func commandName(cmd mqsc.Command) string { return strings.TrimSpace(cmd.Verb + " " + cmd.Object()) }

// Completion returns the last line of a reply: CSQ9022I if ok is true, and otherwise
// CSQ9023E. csect is the name of the IBM MQ module that handled the command.
func Completion(prefix, csect string, cmd mqsc.Command, ok bool) string {
	name := commandName(cmd)
	if csect != parserCsect {
		name = " " + name
	}
	if ok {
		return fmt.Sprintf("CSQ9022I %s %s '%s' NORMAL COMPLETION", prefix, csect, name)
	}
	return fmt.Sprintf("CSQ9023E %s %s '%s' ABNORMAL COMPLETION", prefix, csect, name)
}

// CheckKeywords returns nil if every keyword after the first is allowed and
// appears once. Otherwise it returns the whole error reply, ending in CSQ9023E.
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

// rejection is the message that explains why a command failed.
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
