package mqsc

import (
	"regexp"
	"strconv"
	"strings"
)

// Reply is the response of one queue manager. A command with CMDSCOPE can produce
// several.
type Reply struct {
	Response

	// QueueManager is the name in CSQN121I. If it is empty, the reply is from the queue
	// manager that received the command, unless Prefix indicates another.
	QueueManager string
	// Prefix is the command prefix in the messages, if any.
	Prefix string
	// Failed is set if the command ended abnormally on this queue manager (CSQ9023E) or
	// its reply set has failure codes.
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
	// Utility describes the CSQUTIL output around the replies.
	Utility Utility
	// More is set if the last reply set announces further sets, so the response is
	// incomplete.
	More bool
}

// ReplySet holds the values of CSQN205I, which starts every set of replies.
type ReplySet struct {
	Count          int // number of replies, including this one
	Return, Reason uint32
}

// Succeeded reports success as CSQUTIL defines it: return code 0, and reason 0 or "more
// sets follow".
func (s ReplySet) Succeeded() bool {
	return s.Return == 0 && (s.Reason == 0 || s.Reason == moreFollows)
}

// moreFollows is the reason code of a set that is not the last ("Interpreting the reply
// messages from the command server").
const moreFollows = 4

var (
	replySet = regexp.MustCompile(`COUNT= *([0-9]+), *RETURN=([0-9A-Fa-f]{8}), *REASON=([0-9A-Fa-f]{8})`)
	sentTo   = regexp.MustCompile(`(?i)SENT TO ([0-9]+)`)
	// responder matches the queue manager name at the end of CSQN121I, CSQN132E and
	// CSQN135E.
	responder = regexp.MustCompile(`(?i)(?:FROM|MANAGER|TO) +([A-Z][A-Z0-9]{0,3})\b`)
)

// ParseReplies parses a z/OS response and splits it by queue manager. It ignores console
// log prefixes, markers for operator action, and connect IDs (the numbers that link the
// lines of a multiline message). Errors are those of [ParseResponse], with line numbers
// relative to body.
func ParseReplies(body []byte) (ZOSResponse, error) {
	p := replySplitter{result: ZOSResponse{SentTo: -1}}
	body, p.result.Utility = stripUtilityOutput(body)
	lines := consoleReader{rest: validText(body)}
	for line := (ConsoleLine{}); lines.next(&line); {
		p.addLine(line.Text, line.Line)
	}
	err := p.finish()
	if n := len(p.result.Sets); n > 0 {
		p.result.More = p.result.Sets[n-1].Reason == moreFollows && p.result.Sets[n-1].Return == 0
	}
	return p.result, err
}

// replySplitter groups lines into replies.
type replySplitter struct {
	result      ZOSResponse
	manager     string // named by CSQN121I
	prefix      string
	lines       []string
	lineNumbers []int // position of each of lines in the input
	err         error
	failed      bool // the current reply failed
	setFailed   bool // the current reply set has failure codes

	attributes attributeStore
}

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
	case "CSQN205":
		s.switchTo("", "")
		s.startSet(text)
	case "CSQN121":
		s.switchTo(responderOf(text), prefix)
	case "CSQN122", "CSQN123":
		s.switchTo("", prefix)
		s.result.Failed = s.result.Failed || baseID(id) == "CSQN123"
	case "CSQN137", "CSQN138":
		if parts := sentTo.FindStringSubmatch(text); parts != nil {
			s.result.SentTo, _ = strconv.Atoi(parts[1])
		}
	case "CSQN132", "CSQN135":
		if name := responderOf(text); name != "" {
			s.result.Unresponsive = append(s.result.Unresponsive, name)
		}
	case "CSQ9023":
		s.result.Failed, s.failed = true, true
	}
}

func (s *replySplitter) appendLine(line string, number int) {
	s.lines, s.lineNumbers = append(s.lines, line), append(s.lineNumbers, number)
}

// startSet records the codes in CSQN205I.
func (s *replySplitter) startSet(text string) {
	parts := replySet.FindStringSubmatch(text)
	if parts == nil {
		return
	}
	count, _ := strconv.Atoi(parts[1])
	code, _ := strconv.ParseUint(parts[2], 16, 32)
	reason, _ := strconv.ParseUint(parts[3], 16, 32)
	found := ReplySet{count, uint32(code), uint32(reason)}
	s.result.Sets = append(s.result.Sets, found)
	s.setFailed = !found.Succeeded()
	s.failed = s.failed && len(s.lines) > 0 || s.setFailed
	s.result.Failed = s.result.Failed || s.setFailed
}

// switchTo ends the current reply if the next lines come from another queue manager.
func (s *replySplitter) switchTo(manager, prefix string) {
	if manager == s.manager && (prefix == s.prefix || s.prefix == "") {
		s.prefix = prefix
		return
	}
	if err := s.finish(); err != nil && s.err == nil {
		s.err = err
	}
	s.manager, s.prefix = manager, prefix
}

func (s *replySplitter) finish() error {
	if len(s.lines) == 0 {
		return s.err
	}
	response, err := parseLines(s.lines, &s.attributes)
	if syntaxErr, ok := err.(*Error); ok { //nolint:errorlint // parseLines does not wrap its errors
		err = &Error{s.lineNumbers[min(syntaxErr.Line, len(s.lineNumbers))-1], syntaxErr.Column, syntaxErr.Text}
	}
	s.add(Reply{Response: response, QueueManager: s.manager, Prefix: s.prefix, Failed: s.failed})
	s.failed = s.setFailed
	s.lines, s.lineNumbers = s.lines[:0], s.lineNumbers[:0]
	if s.err == nil {
		s.err = err
	}
	return s.err
}

// add appends a reply, merging it with the previous one if both are from the same queue
// manager.
func (s *replySplitter) add(reply Reply) {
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
