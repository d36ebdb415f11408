// Package zosoutput formats the text that the z/OS simulator prints: replies to
// DISPLAY commands, command server framing, LISTCAT, the backup table and SYSLOG.
//
// The input uses the types of core/observe/zos, so reading the output with [zos.Read]
// returns the same data. docs/development/evidence.md says which layouts were compared with real
// output.
package zosoutput

import (
	"errors"
	"fmt"
	"strings"

	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/sim/internal/mqscsim"
)

// Reply is the reply of one member (a queue manager of a queue-sharing group) to a
// command.
type Reply struct {
	Member, Prefix string // the member's name and its command prefix, such as +QM01
	Lines          []string
	OK             bool // the command succeeded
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

// ParserModule is the IBM MQ module (CSECT) that parses commands and reports syntax errors.
const ParserModule = "CSQ9SCND"

// ErrNotInGroup rejects a command on a stand-alone queue manager.
var ErrNotInGroup = mqscsim.Errorf("CSQN136E", "Not in queue sharing group")

// Run runs a command from a table on target, which stands for the named member, and returns
// the reply. A rejected command is not an error.
func Run[T any](table mqscsim.Table[T], target T, c *mqscsim.Call, member, prefix string, inGroup bool) (Reply, error) {
	handler := table[c.Key()]
	if handler.GroupOnly && !inGroup {
		return Rejected(member, prefix, handler.Module, c.Command, ErrNotInGroup), nil
	}
	err := table.Run(target, c)
	if rejected := new(mqscsim.Error); errors.As(err, &rejected) {
		return Rejected(member, prefix, handler.Module, c.Command, rejected), nil
	}
	return Reply{Member: member, Prefix: prefix, Lines: append(c.Lines, Completion(prefix, handler.Module, c.Command, true)), OK: err == nil}, err
}

// Rejected returns a member's reply to a command that module, or the parser, rejected.
func Rejected(member, prefix, module string, cmd mqsc.Command, err *mqscsim.Error) Reply {
	if err.IsSyntax() {
		module = ParserModule
	}
	return Reply{Member: member, Prefix: prefix, Lines: []string{err.ID + " " + prefix + " " + err.Text, Completion(prefix, module, cmd, false)}}
}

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
	message := func(id, text string, args ...any) string {
		return fmt.Sprintf("%s %s '%s' command %s", id, senderPrefix, commandName(cmd), fmt.Sprintf(text, args...))
	}
	accepted := message("CSQN137I", "accepted for CMDSCOPE(%s), sent to %d", scope, len(replies))
	lines := replySet([]string{accepted}, codesMoreFollows, console)
	summary := message("CSQN122I", "for CMDSCOPE(%s) normal completion", scope)
	codes := codesOK
	for _, r := range replies {
		set := append([]string{message("CSQN121I", "responses from %s", r.Member)}, r.Lines...)
		lines = append(lines, replySet(set, r.codes(codesMoreFollows), console)...)
		if !r.OK {
			summary = message("CSQN123E", "for CMDSCOPE(%s) abnormal completion", scope)
			codes = codesFailed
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
	case len(r.Lines) > 0 && strings.Contains(r.Lines[len(r.Lines)-1], ParserModule):
		return codesSyntaxError
	}
	return codesFailed
}

// replySet returns one set of reply lines, preceded by the CSQN205I line with the given
// codes unless the reply is for the console.
func replySet(lines []string, codes string, console bool) []string {
	if console {
		return lines
	}
	return append([]string{fmt.Sprintf("CSQN205I   COUNT=%8d, %s", len(lines)+1, codes)}, lines...)
}

func commandName(cmd mqsc.Command) string { return strings.TrimSpace(cmd.Verb + " " + cmd.Object()) }

// Completion returns the last line of a reply: CSQ9022I if ok is true, and otherwise
// CSQ9023E. module is the name of the IBM MQ module that handled the command.
func Completion(prefix, module string, cmd mqsc.Command, ok bool) string {
	name := commandName(cmd)
	// Modules other than the parser print a blank after the opening quote.
	if module != ParserModule {
		name = " " + name
	}
	if ok {
		return fmt.Sprintf("CSQ9022I %s %s '%s' NORMAL COMPLETION", prefix, module, name)
	}
	return fmt.Sprintf("CSQ9023E %s %s '%s' ABNORMAL COMPLETION", prefix, module, name)
}
