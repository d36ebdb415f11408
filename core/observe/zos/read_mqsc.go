package zos

import (
	"bytes"
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
)

// everywhere sends a command to all members that are active.
const everywhere = " CMDSCOPE(*)"

// command puts an MQSC command and reads its answer. One answer may serve many
// questions, when a transcript has it under the command's verb and object: then
// they are put one behind the other, and it is read once.
func (r *reader) command(name, text string) (*mqsc.Answered, error) {
	body, err := r.ask(mq.MQSC, name, text)
	if err != nil {
		return nil, err
	}
	if known, ok := r.parsed[name]; ok && bytes.Equal(known.body, body) {
		return known.answered, nil
	}
	answered, err := mqsc.ParseReplies(body)
	if fault := answered.Fault(); fault != "" {
		r.open(finding.FactsUnreadable, "MQSC %s: %s: %s", name, text, fault)
	}
	if err == nil && answered.Empty() { // a step of a job that did not run leaves an empty answer
		return nil, &mq.NotAnswered{Question: mq.Question{Language: mq.MQSC, QueueManager: name, Text: text}}
	}
	if err != nil {
		r.open(finding.FactsUnreadable, "MQSC %s: %s: %v; what stands behind it is not known", name, text, err)
	}
	if answered.More {
		r.open(finding.FactsUnreadable, "MQSC %s: %s: the answer is not whole: its last set says that another follows", name, text)
	}
	if why := cut(&answered); why != "" && counted(text) {
		r.open(finding.FactsUnreadable, "MQSC %s: %s: the answer is not whole: %s", name, text, why)
	}
	r.parsed[name] = parsedAnswer{body, &answered}
	return &answered, nil
}

// grouped puts a command whose answer is the same on every member: to the group,
// else to one member after the other. False when nobody answered.
func (r *reader) grouped(what, text string, code finding.Code) (mqsc.Answer, bool) {
	var questions []mq.Question
	var first error
	for _, name := range r.everyone(r.askable()) {
		answered, err := r.command(name, text)
		if err == nil {
			// What decides must be told whole: objects in front of a failure are a part.
			answer := whole(answered)
			if answered.Failed && (code == finding.NotAnswered || !objectsIn(answered)) {
				r.open(finding.FactsUnreadable, "MQSC %s: %s ended abnormally%s", name, text, failureReason(answer))
			}
			if code == finding.NotAnswered {
				r.attributesOnce(text, answer)
			}
			return answer, true
		}
		if first == nil {
			first = err
		}
		questions = append(questions, mq.Question{Language: mq.MQSC, QueueManager: name, Text: text})
	}
	r.unheard(code, what, questions[:1], first)
	return mqsc.Answer{}, false
}

// failureReason returns ": " and the message before CSQ9023E, or "" if there is none.
func failureReason(answer mqsc.Answer) string {
	i := slices.IndexFunc(answer.Messages, func(m mqsc.Message) bool { return m.Is("CSQ9023") })
	if i < 1 || answer.Messages[i-1].Is("CSQN205") {
		return ""
	}
	return ": " + answer.Messages[i-1].ID + " " + answer.Messages[i-1].Text
}

// whole puts the replies of one answer together.
func whole(answered *mqsc.Answered) mqsc.Answer {
	if len(answered.Replies) == 1 {
		return answered.Replies[0].Answer
	}
	var all mqsc.Answer
	for _, reply := range answered.Replies {
		all.Objects = append(all.Objects, reply.Objects...)
		all.Messages = append(all.Messages, reply.Messages...)
	}
	return all
}

func objectsIn(answered *mqsc.Answered) bool {
	return slices.ContainsFunc(answered.Replies, func(reply mqsc.Reply) bool { return len(reply.Objects) > 0 })
}

// askable gives the members that may answer a command: all but those that are
// known not to run.
func (r *reader) askable() []string {
	return slices.DeleteFunc(r.names(), func(name string) bool { return r.members[name].Status.Down() })
}

// Down tells whether a member in the state runs no commands.
func (s MemberStatus) Down() bool {
	return s == MemberInactive || s == MemberFailed || s == MemberCreated
}

// each puts a command whose answer each member gives for itself: to all of them
// through the group, and to each member of which that answer lacks the reply.
// It gives the replies by member, in the order of their names, so that what is
// said of them has one order.
func (r *reader) each(what, text string) iter.Seq2[string, mqsc.Reply] {
	found := map[string]mqsc.Reply{}
	var answered *mqsc.Answered
	var err error
	if !r.group.Standalone {
		answered, err = r.command(r.target.Name, text+everywhere)
	}
	heard := answered != nil
	if heard {
		r.attribute(found, answered, "")
		for _, name := range answered.Silent {
			r.serves(name, No)
		}
	}
	var missing []mq.Question
	for _, name := range r.askable() {
		if _, ok := found[name]; ok {
			r.serves(name, Yes)
			continue
		}
		if heard && len(found) > 0 {
			r.serves(name, No)
		}
		own, ownErr := r.command(name, text)
		if ownErr != nil {
			if err == nil {
				err = ownErr
			}
			missing = append(missing, mq.Question{Language: mq.MQSC, QueueManager: name, Text: text})
			continue
		}
		r.attribute(found, own, name)
	}
	r.unheard(finding.NotChecked, what, missing, err)
	return func(yield func(string, mqsc.Reply) bool) {
		for _, name := range slices.Sorted(maps.Keys(found)) {
			r.checkReportsComplete(name, text, found[name].Answer)
			if !yield(name, found[name]) {
				return
			}
		}
	}
}

// serves notes whether a member's command server answers. One answer is proof;
// silence counts only while there is none.
func (r *reader) serves(name string, flag Flag) {
	if m, ok := r.members[name]; ok && m.CommandServer != Yes {
		m.CommandServer = flag
	}
}

// attribute gives every reply to the member whose it is: the one that CSQN121I
// names, else the one whose prefix the messages have, else the one that was
// asked. What belongs to nobody is left out: with the wrong member's name it
// would be worse than nothing (trap 28).
func (r *reader) attribute(found map[string]mqsc.Reply, answered *mqsc.Answered, own string) {
	for _, reply := range answered.Replies {
		name := reply.QueueManager
		if name == "" {
			name = r.prefixes[reply.Prefix]
		}
		if own != "" && (name == "" || reply.QueueManager == "" && r.members[name] == nil) {
			name = own
		}
		if reply.QueueManager != "" && r.members[name] == nil {
			r.open(finding.FactsUnreadable, "%s answers for the group, and is not among its members", name)
		}
		if r.members[name] == nil || !tells(reply) {
			continue
		}
		all, ok := found[name]
		if !ok {
			reply.Objects, reply.Messages = slices.Clip(reply.Objects), slices.Clip(reply.Messages)
			found[name] = reply
			continue
		}
		all.Objects = append(all.Objects, reply.Objects...)
		all.Messages = append(all.Messages, reply.Messages...)
		all.Failed = all.Failed || reply.Failed
		found[name] = all
	}
}

// tells tells whether a reply says more than that a command was sent on or ended.
func tells(reply mqsc.Reply) bool {
	return len(reply.Objects) > 0 || slices.ContainsFunc(reply.Messages, func(m mqsc.Message) bool {
		return !strings.HasPrefix(m.ID, "CSQN") && !strings.HasPrefix(m.ID, "CSQ90")
	})
}
