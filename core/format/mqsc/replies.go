package mqsc

import (
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// Reply is the part of a z/OS response that comes from one queue manager. A command with
// the CMDSCOPE parameter runs on other members of a queue-sharing group, so its response
// can contain several replies.
type Reply struct {
	Response

	// QueueManager is the name in message CSQN121I ("command responses from ..."). If it
	// is empty, the reply is from the queue manager that received the command, unless
	// Prefix identifies a different queue manager.
	QueueManager string
	// Prefix is the command prefix in the messages, if any. A command prefix, such as
	// !QMA1, identifies a queue manager on the console.
	Prefix string
	// Failed is set if the command ended abnormally on this queue manager (CSQ9023E) or
	// the [ReplySet] that contains the reply has failure codes.
	Failed bool
}

// ZOSResponse is a z/OS response, split by queue manager.
type ZOSResponse struct {
	// Replies are in response order. Adjacent replies differ in queue manager or prefix.
	Replies []Reply
	// Sets are the command server's reply sets. Console output has none.
	Sets []ReplySet
	// SentTo is the number of queue managers that a CMDSCOPE command was sent to
	// (CSQN137I, CSQN138I), or -1 if it was not printed.
	SentTo int
	// Unresponsive lists the queue managers that could not be reached or returned an
	// error instead of a reply (CSQN132E, CSQN135E).
	Unresponsive []string
	// Failed is set if a command ended abnormally on any queue manager (CSQ9023E,
	// CSQN123E) or a reply set has failure codes.
	Failed bool
	// Utility describes the lines that IBM's batch utility CSQUTIL printed around the
	// replies.
	Utility Utility
	// More is set if the last reply set announces further sets, so the response is
	// incomplete.
	More bool
}

// Failure reports whether the command failed on any queue manager or did not reach one,
// and returns the message that gives the reason.
func (r ZOSResponse) Failure() (reason Message, failed bool) {
	if !r.Failed && len(r.Unresponsive) == 0 {
		return Message{}, false
	}
	for _, reply := range r.Replies {
		for _, m := range reply.Messages {
			// Skip the completion message, the command server's own messages unless they
			// are errors, and the output of members on which the command succeeded.
			isError := strings.HasSuffix(m.ID, "E")
			if isError || reply.Failed && !m.Is("CSQ9022") && !strings.HasPrefix(m.ID, "CSQN") {
				return m, true
			}
		}
	}
	return Message{ID: "CSQN205I", Text: "the command server reported an error"}, true
}

// ReplySet describes a reply set: a batch of messages from the command server. The values
// come from message CSQN205I, which starts every set.
type ReplySet struct {
	Count          int // number of messages in the set, including CSQN205I
	Return, Reason uint32
}

// Succeeded reports success as CSQUTIL defines it: return code 0, and reason 0 or "more
// sets follow".
func (s ReplySet) Succeeded() bool {
	return s.Return == 0 && (s.Reason == 0 || s.Reason == moreFollows)
}

// moreFollows is the reason code of a set that is not the last (IBM topic "Interpreting
// the reply messages from the command server").
const moreFollows = 4

var (
	// replySetHeader matches the text of CSQN205I, such as
	// "COUNT=       3, RETURN=00000000, REASON=00000004".
	replySetHeader = lazyregexp.New(`COUNT= *([0-9]+), *RETURN=([0-9A-Fa-f]{8}), *REASON=([0-9A-Fa-f]{8})`)
	// sentToCount matches the number of queue managers in CSQN137I and CSQN138I: "sent to 3".
	sentToCount = lazyregexp.New(`(?i)SENT TO ([0-9]+)`)
	// responder matches the queue manager name at the end of CSQN121I, CSQN132E and
	// CSQN135E, as in "command responses from QMA1".
	responder = lazyregexp.New(`(?i)(?:FROM|MANAGER|TO) +([A-Z][A-Z0-9]{0,3})\b`)
)

// ParseReplies parses a z/OS response and splits it by queue manager. It ignores console
// log prefixes, markers for operator action, and connect IDs (the numbers that link the
// lines of a multiline message). Errors are those of [ParseResponse], with line numbers
// relative to body.
func ParseReplies(body []byte) (ZOSResponse, error) {
	splitter := replySplitter{result: ZOSResponse{SentTo: -1}}
	body, splitter.result.Utility = stripUtilityOutput(body)
	lines := consoleReader{rest: validText(body)}
	for line := (ConsoleLine{}); lines.next(&line); {
		splitter.addLine(line.Text, line.Line)
	}
	err := splitter.finishReply()
	if n := len(splitter.result.Sets); n > 0 {
		splitter.result.More = splitter.result.Sets[n-1].Reason == moreFollows && splitter.result.Sets[n-1].Return == 0
	}
	return splitter.result, err
}

// replySplitter groups lines into replies.
type replySplitter struct {
	result ZOSResponse
	err    error // first parse error

	// The current reply.
	manager     string // its queue manager, as named by CSQN121I
	prefix      string // its command prefix
	lines       []string
	lineNumbers []int // line number in the input of each element of lines
	failed      bool

	setFailed bool // the current reply set has failure codes

	attributes attributeStore
}

// addLine adds a line to the current reply, or starts a new reply if the line comes from
// a different queue manager. number is the line number in the input.
func (s *replySplitter) addLine(line string, number int) {
	from, to, ok := findMessageID(line)
	if !ok {
		s.appendLine(line, number)
		return
	}
	id, text := line[from:to], line[to:]
	for text != "" && (text[0] == ':' || text[0] == ' ') {
		text = text[1:]
	}
	line = line[from:]
	// Remove the connect ID. In a message that displays an object, a trailing number can
	// be part of a value, so it is removed only if it follows the heading "... DETAILS".
	if !showsObject(id) || strings.HasSuffix(trimRight(withoutConnectID(text), ' '), "DETAILS") {
		line = withoutConnectID(line)
	}
	prefix := commandPrefix(text)
	if prefix != "" && prefix != s.prefix {
		s.switchTo(s.manager, prefix)
	}
	s.handleMessage(id, text, prefix)
	s.appendLine(line, number)
}

// handleMessage handles the messages that identify the responder or report the outcome.
func (s *replySplitter) handleMessage(id, text, prefix string) {
	switch baseID(id) {
	case "CSQN205": // start of a reply set
		s.switchTo("", "")
		s.startSet(text)
	case "CSQN121": // the following messages come from the named queue manager
		s.switchTo(responderOf(text), prefix)
	case "CSQN122", "CSQN123": // normal and abnormal end of a CMDSCOPE command
		s.switchTo("", prefix)
		s.result.Failed = s.result.Failed || baseID(id) == "CSQN123"
	case "CSQN137", "CSQN138": // the command was sent to a number of queue managers
		if parts := sentToCount.FindStringSubmatch(text); parts != nil {
			s.result.SentTo, _ = strconv.Atoi(parts[1])
		}
	case "CSQN132", "CSQN135": // a queue manager did not reply
		if name := responderOf(text); name != "" {
			s.result.Unresponsive = append(s.result.Unresponsive, name)
		}
	case "CSQ9023": // abnormal completion
		s.result.Failed = true
		s.failed = true
	}
}

func (s *replySplitter) appendLine(line string, number int) {
	s.lines = append(s.lines, line)
	s.lineNumbers = append(s.lineNumbers, number)
}

// startSet records the codes in CSQN205I.
func (s *replySplitter) startSet(text string) {
	parts := replySetHeader.FindStringSubmatch(text)
	if parts == nil {
		return
	}
	count, _ := strconv.Atoi(parts[1])
	code, _ := strconv.ParseUint(parts[2], 16, 32)
	reason, _ := strconv.ParseUint(parts[3], 16, 32)
	set := ReplySet{count, uint32(code), uint32(reason)}
	s.result.Sets = append(s.result.Sets, set)
	s.setFailed = !set.Succeeded()
	// An earlier failure still applies only if its reply has lines that are not yet
	// parsed.
	s.failed = s.failed && len(s.lines) > 0 || s.setFailed
	s.result.Failed = s.result.Failed || s.setFailed
}

// switchTo ends the current reply if the next lines come from another queue manager.
func (s *replySplitter) switchTo(manager, prefix string) {
	if manager == s.manager && (prefix == s.prefix || s.prefix == "") {
		s.prefix = prefix
		return
	}
	if err := s.finishReply(); err != nil && s.err == nil {
		s.err = err
	}
	s.manager = manager
	s.prefix = prefix
}

// finishReply parses the collected lines as one reply. It returns the first parse error
// so far.
func (s *replySplitter) finishReply() error {
	if len(s.lines) == 0 {
		return s.err
	}
	response, err := parseLines(s.lines, &s.attributes)
	if syntaxErr, ok := err.(*Error); ok { //nolint:errorlint // parseLines does not wrap its errors
		err = &Error{s.lineNumbers[min(syntaxErr.Line, len(s.lineNumbers))-1], syntaxErr.Column, syntaxErr.Text}
	}
	s.addReply(Reply{Response: response, QueueManager: s.manager, Prefix: s.prefix, Failed: s.failed})
	s.failed = s.setFailed
	s.lines = s.lines[:0]
	s.lineNumbers = s.lineNumbers[:0]
	if s.err == nil {
		s.err = err
	}
	return s.err
}

// addReply appends a reply, merging it with the previous one if both are from the same queue
// manager.
func (s *replySplitter) addReply(reply Reply) {
	if n := len(s.result.Replies); n > 0 {
		last := &s.result.Replies[n-1]
		if last.QueueManager == reply.QueueManager && last.Prefix == reply.Prefix {
			last.Objects = append(last.Objects, reply.Objects...)
			last.Messages = append(last.Messages, reply.Messages...)
			last.Failed = last.Failed || reply.Failed
			return
		}
	}
	s.result.Replies = append(s.result.Replies, reply)
}

// responderOf returns the last queue manager named in a CMDSCOPE message.
func responderOf(text string) string {
	all := responder.FindAllStringSubmatch(withoutConnectID(text), -1)
	if len(all) == 0 {
		return ""
	}
	return strings.ToUpper(all[len(all)-1][1])
}
