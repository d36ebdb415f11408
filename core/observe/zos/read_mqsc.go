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

// This file sends MQSC commands to the group. A response contains one reply from each
// member that ran the command. queryAny is for commands whose result is the same on every
// member, and queryEach for those whose result differs.

// allMembersScope routes a command to all active members.
const allMembersScope = " CMDSCOPE(*)"

// runMQSC runs an MQSC command and parses the response. A transcript may return the same
// response to consecutive commands with the same verb and object, so the latest parsed
// response is cached.
func (r *reader) runMQSC(queueManager, text string) (*mqsc.ZOSResponse, error) {
	body, err := r.query(mq.MQSC, queueManager, text)
	if err != nil {
		return nil, err
	}
	if cached, ok := r.mqscCache[queueManager]; ok && bytes.Equal(cached.body, body) {
		return cached.replies, nil
	}
	replies, err := mqsc.ParseReplies(body)
	if fault := replies.Fault(); fault != "" {
		r.addFinding(finding.ResponseInvalid, "MQSC %s: %s: %s", queueManager, text, fault)
	}
	if err == nil && replies.Empty() { // a job step that did not run leaves empty output
		return nil, &mq.NoResponseError{Query: mq.Query{Language: mq.MQSC, QueueManager: queueManager, Text: text}}
	}
	if err != nil {
		r.addFinding(finding.ResponseInvalid, "MQSC %s: %s: %v; the rest of the response is ignored", queueManager, text, err)
	}
	if replies.More {
		r.addFinding(finding.ResponseInvalid, "MQSC %s: %s: the response is incomplete: its last reply set announces another", queueManager, text)
	}
	if reason := incompleteReason(&replies); reason != "" && mustBeComplete(text) {
		r.addFinding(finding.ResponseInvalid, "MQSC %s: %s: the response is incomplete: %s", queueManager, text, reason)
	}
	r.mqscCache[queueManager] = cachedResponse{body, &replies}
	return &replies, nil
}

// queryAny runs a command that has the same result on every member. It tries the group
// and then each member. If none responds, it adds a finding with the given code, in which
// subject describes the missing data, and returns false. The code finding.NoResponse
// marks the data as required.
func (r *reader) queryAny(subject, text string, code finding.Code) (mqsc.Response, bool) {
	var queries []mq.Query
	var firstErr error
	for _, name := range r.groupAndMembers(r.reachableMembers()) {
		replies, err := r.runMQSC(name, text)
		if err == nil {
			// Required data must be complete. A failed command may have returned only
			// some of the objects.
			response := mergeReplies(replies)
			if replies.Failed && (code == finding.NoResponse || !hasObjects(replies)) {
				r.addFinding(finding.ResponseInvalid, "MQSC %s: %s ended abnormally%s", name, text, failureReason(response))
			}
			if code == finding.NoResponse {
				r.checkDuplicateAttributes(text, response)
			}
			return response, true
		}
		if firstErr == nil {
			firstErr = err
		}
		queries = append(queries, mq.Query{Language: mq.MQSC, QueueManager: name, Text: text})
	}
	r.reportUnanswered(code, subject, queries[:1], firstErr)
	return mqsc.Response{}, false
}

// failureReason returns ": " followed by the message that explains why a command failed,
// or "" if there is no such message. The explanation precedes CSQ9023E (abnormal
// completion).
func failureReason(response mqsc.Response) string {
	i := slices.IndexFunc(response.Messages, func(m mqsc.Message) bool { return m.Is("CSQ9023") })
	if i < 1 || response.Messages[i-1].Is("CSQN205") {
		return ""
	}
	return ": " + response.Messages[i-1].ID + " " + response.Messages[i-1].Text
}

// mergeReplies combines the objects and messages of all replies.
func mergeReplies(replies *mqsc.ZOSResponse) mqsc.Response {
	if len(replies.Replies) == 1 {
		return replies.Replies[0].Response
	}
	var all mqsc.Response
	for _, reply := range replies.Replies {
		all.Objects = append(all.Objects, reply.Objects...)
		all.Messages = append(all.Messages, reply.Messages...)
	}
	return all
}

func hasObjects(replies *mqsc.ZOSResponse) bool {
	return slices.ContainsFunc(replies.Replies, func(reply mqsc.Reply) bool { return len(reply.Objects) > 0 })
}

// reachableMembers returns the members that are not known to be stopped.
func (r *reader) reachableMembers() []string {
	return slices.DeleteFunc(r.memberNames(), func(name string) bool { return r.members[name].Status.Down() })
}

// Down reports whether a member in this state is stopped and cannot run commands.
func (s MemberStatus) Down() bool {
	return s == MemberInactive || s == MemberFailed || s == MemberCreated
}

// queryEach runs a command whose result differs by member, and yields each member's name
// and reply. It routes the command to all members and then directly queries any member
// whose reply is missing. The replies are sorted by member name, so that findings have a
// stable order. subject describes the data in a finding about missing replies.
func (r *reader) queryEach(subject, text string) iter.Seq2[string, mqsc.Reply] {
	byMember := map[string]mqsc.Reply{}
	var replies *mqsc.ZOSResponse
	var err error
	if !r.group.Standalone {
		replies, err = r.runMQSC(r.target.Name, text+allMembersScope)
	}
	groupResponded := replies != nil
	if groupResponded {
		r.assignReplies(byMember, replies, "")
		for _, name := range replies.Unresponsive {
			r.setCommandServer(name, No)
		}
	}
	var missing []mq.Query
	for _, name := range r.reachableMembers() {
		if _, ok := byMember[name]; ok {
			r.setCommandServer(name, Yes)
			continue
		}
		if groupResponded && len(byMember) > 0 {
			r.setCommandServer(name, No)
		}
		direct, directErr := r.runMQSC(name, text)
		if directErr != nil {
			if err == nil {
				err = directErr
			}
			missing = append(missing, mq.Query{Language: mq.MQSC, QueueManager: name, Text: text})
			continue
		}
		r.assignReplies(byMember, direct, name)
	}
	r.reportUnanswered(finding.NotChecked, subject, missing, err)
	return func(yield func(string, mqsc.Reply) bool) {
		for _, name := range slices.Sorted(maps.Keys(byMember)) {
			r.checkReportsComplete(name, text, byMember[name].Response)
			if !yield(name, byMember[name]) {
				return
			}
		}
	}
}

// setCommandServer records whether a member's command server responds. Yes is never
// overwritten.
func (r *reader) setCommandServer(name string, flag Flag) {
	if m, ok := r.members[name]; ok && m.CommandServer != Yes {
		m.CommandServer = flag
	}
}

// assignReplies adds each reply to byMember. A reply belongs to the member that its
// routing message (CSQN121I) names, or else to the member whose command prefix it has, or
// else to the member that was queried directly; queried is empty if the group was
// queried. Other replies are dropped: data attributed to the wrong member would be worse
// than missing data.
func (r *reader) assignReplies(byMember map[string]mqsc.Reply, replies *mqsc.ZOSResponse, queried string) {
	for _, reply := range replies.Replies {
		name := reply.QueueManager
		if name == "" {
			name = r.prefixes[reply.Prefix]
		}
		if queried != "" && (name == "" || reply.QueueManager == "" && r.members[name] == nil) {
			name = queried
		}
		if reply.QueueManager != "" && r.members[name] == nil {
			r.addFinding(finding.ResponseInvalid, "%s responded for the group but is not one of its members", name)
		}
		if r.members[name] == nil || !hasData(reply) {
			continue
		}
		all, ok := byMember[name]
		if !ok {
			reply.Objects, reply.Messages = slices.Clip(reply.Objects), slices.Clip(reply.Messages)
			byMember[name] = reply
			continue
		}
		all.Objects = append(all.Objects, reply.Objects...)
		all.Messages = append(all.Messages, reply.Messages...)
		all.Failed = all.Failed || reply.Failed
		byMember[name] = all
	}
}

// hasData reports whether a reply has more than routing and completion messages.
func hasData(reply mqsc.Reply) bool {
	return len(reply.Objects) > 0 || slices.ContainsFunc(reply.Messages, func(m mqsc.Message) bool {
		return !strings.HasPrefix(m.ID, "CSQN") && !strings.HasPrefix(m.ID, "CSQ90")
	})
}
