package mqsc

import (
	"regexp"
	"strconv"
	"strings"
)

// Reply is what one queue manager of a group answered. A command that was sent
// on by CMDSCOPE has several.
type Reply struct {
	Answer

	// QueueManager is named by CSQN121I; empty: the one that was asked, unless
	// Prefix says otherwise.
	QueueManager string
	// Prefix is the command prefix in the messages; empty: they have none.
	Prefix string
	// Failed tells that the command ended abnormally there (CSQ9023E), or that the
	// codes of the set in which the reply came say so.
	Failed bool
}

// Answered is an answer of z/OS, taken apart.
type Answered struct {
	// Replies are by who gave them, in the order of the answer; no two next to
	// each other have the same queue manager and prefix.
	Replies []Reply
	// Sets are those of the command server; none in an answer of a console.
	Sets []ReplySet
	// SentTo is how many queue managers a command with CMDSCOPE went to
	// (CSQN137I, CSQN138I), as far as it was printed; -1: it was not.
	SentTo int
	// Silent are the queue managers that a command could not be sent to, or
	// that gave an error instead of an answer (CSQN132E, CSQN135E).
	Silent []string
	// Failed tells that a command ended abnormally on some queue manager
	// (CSQ9023E, CSQN123E) or that the command server's codes say so.
	Failed bool
	// Utility is what CSQUTIL printed around the replies.
	Utility Utility
	// More tells that the last set says that further ones follow, which are not
	// there: the answer is not whole.
	More bool
}

// ReplySet is CSQN205I, with which every set of replies begins.
type ReplySet struct {
	Count          int // of the replies, with this one
	Return, Reason uint32
}

// Good tells success as CSQUTIL does: nothing returned, and no reason but that
// more sets follow.
func (s ReplySet) Good() bool { return s.Return == 0 && (s.Reason == 0 || s.Reason == moreFollows) }

// moreFollows is the reason of a set behind which others come ("Interpreting
// the reply messages from the command server").
const moreFollows = 4

var (
	replySet = regexp.MustCompile(`COUNT= *([0-9]+), *RETURN=([0-9A-Fa-f]{8}), *REASON=([0-9A-Fa-f]{8})`)
	sentTo   = regexp.MustCompile(`(?i)SENT TO ([0-9]+)`)
	// responder is at the end of CSQN121I, and of those that name a queue
	// manager which did not answer.
	responder = regexp.MustCompile(`(?i)(?:FROM|MANAGER|TO) +([A-Z][A-Z0-9]{0,3})\b`)
)

// ParseReplies reads an answer of z/OS and parts it by who gave it. Connect ids,
// the marks of a console and what its log puts in front of lines are passed
// over. The error is that of [ParseAnswer], with the lines of the whole text.
func ParseReplies(body []byte) (Answered, error) {
	p := replyParter{answered: Answered{SentTo: -1}}
	body, p.answered.Utility = unframed(body)
	lines := consoleReader{rest: validText(body)}
	for line := (ConsoleLine{}); lines.next(&line); {
		p.line(line.Text, line.Line)
	}
	err := p.finish()
	if n := len(p.answered.Sets); n > 0 {
		p.answered.More = p.answered.Sets[n-1].Reason == moreFollows && p.answered.Sets[n-1].Return == 0
	}
	return p.answered, err
}

// replyParter collects the lines of one reply after the other.
type replyParter struct {
	answered Answered
	manager  string // named by CSQN121I
	prefix   string
	lines    []string
	first    []int // the numbers of the lines in the whole text
	err      error
	failed   bool // the reply that is being read
	bad      bool // the set says that its command failed

	attributes attributeStore
}

func (p *replyParter) line(line string, number int) {
	from, to, ok := findHeadline(line)
	if !ok {
		p.keep(line, number)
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
	prefix := prefixOf(text)
	if prefix != "" && prefix != p.prefix {
		p.part(p.manager, prefix)
	}
	p.message(id, text, prefix)
	p.keep(line, number)
}

// message takes what a message says of who answers, and how it ended.
func (p *replyParter) message(id, text, prefix string) {
	switch stem(id) {
	case "CSQN205":
		p.part("", "")
		p.set(text)
	case "CSQN121":
		p.part(responderOf(text), prefix)
	case "CSQN122", "CSQN123":
		p.part("", prefix)
		p.answered.Failed = p.answered.Failed || stem(id) == "CSQN123"
	case "CSQN137", "CSQN138":
		if parts := sentTo.FindStringSubmatch(text); parts != nil {
			p.answered.SentTo, _ = strconv.Atoi(parts[1])
		}
	case "CSQN132", "CSQN135":
		if name := responderOf(text); name != "" {
			p.answered.Silent = append(p.answered.Silent, name)
		}
	case "CSQ9023":
		p.answered.Failed, p.failed = true, true
	}
}

func (p *replyParter) keep(line string, number int) {
	p.lines, p.first = append(p.lines, line), append(p.first, number)
}

// set reads the codes of the command server.
func (p *replyParter) set(text string) {
	parts := replySet.FindStringSubmatch(text)
	if parts == nil {
		return
	}
	count, _ := strconv.Atoi(parts[1])
	code, _ := strconv.ParseUint(parts[2], 16, 32)
	reason, _ := strconv.ParseUint(parts[3], 16, 32)
	found := ReplySet{count, uint32(code), uint32(reason)}
	p.answered.Sets = append(p.answered.Sets, found)
	p.bad = !found.Good()
	p.failed = p.failed && len(p.lines) > 0 || p.bad
	p.answered.Failed = p.answered.Failed || p.bad
}

// part ends the reply that is being read, if the next is of another queue
// manager.
func (p *replyParter) part(manager, prefix string) {
	if manager == p.manager && (prefix == p.prefix || p.prefix == "") {
		p.prefix = prefix
		return
	}
	if err := p.finish(); err != nil && p.err == nil {
		p.err = err
	}
	p.manager, p.prefix = manager, prefix
}

func (p *replyParter) finish() error {
	if len(p.lines) == 0 {
		return p.err
	}
	answer, err := parseLines(p.lines, &p.attributes)
	if torn, ok := err.(*Error); ok { //nolint:errorlint // nothing else is given
		err = &Error{p.first[min(torn.Line, len(p.first))-1], torn.Column, torn.Text}
	}
	p.add(Reply{Answer: answer, QueueManager: p.manager, Prefix: p.prefix, Failed: p.failed})
	p.failed = p.bad
	p.lines, p.first = p.lines[:0], p.first[:0]
	if p.err == nil {
		p.err = err
	}
	return p.err
}

// add keeps a reply; one of the same queue manager as the last is part of it.
func (p *replyParter) add(reply Reply) {
	if n := len(p.answered.Replies); n > 0 {
		last := &p.answered.Replies[n-1]
		if last.QueueManager == reply.QueueManager && last.Prefix == reply.Prefix {
			last.Objects = append(last.Objects, reply.Objects...)
			last.Messages = append(last.Messages, reply.Messages...)
			last.Failed = last.Failed || reply.Failed
			return
		}
	}
	p.answered.Replies = append(p.answered.Replies, reply)
}

// responderOf gives the last queue manager that a CMDSCOPE message names.
func responderOf(text string) string {
	all := responder.FindAllStringSubmatch(withoutConnectID(text), -1)
	if len(all) == 0 {
		return ""
	}
	return strings.ToUpper(all[len(all)-1][1])
}
