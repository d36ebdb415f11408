package ibmi

import (
	"context"
	"fmt"
	"strings"

	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
)

// This file implements the commands of CL, the control language of IBM i, for the
// operating system's message queues (which are not MQ queues) and its list of automatic
// replies. Words such as *SYSOPR are predefined parameter values. Package msgtable has
// the texts for message IDs such as CPC1231.

// operatorQueue is the system operator's message queue.
var operatorQueue = os400.ID{Library: systemLib, Name: "QSYSOPR"}

// messageCommands returns the commands that show, clear and answer messages, and that
// edit the system reply list. An inquiry is a message whose job waits for a reply; the
// reply list holds automatic replies to inquiries.
func messageCommands() []command {
	queueParam := parameter{keyword: "MSGQ", kind: kindObject, specials: []string{"*SYSOPR"}, defaultValue: "*SYSOPR"}
	sequenceParam := parameter{keyword: "SEQNBR", kind: kindNumber, minNumber: 1, maxNumber: 9999, required: true}
	replyParam := parameter{keyword: "RPY", kind: kindText, maxLength: 132, required: true}
	return []command{
		{name: "DSPMSG", maxPositional: 1, run: showMessages, params: []parameter{queueParam, outputParam}},
		{
			name: "CLRMSGQ", maxPositional: 1, run: clearMessages,
			params: []parameter{{keyword: "MSGQ", kind: kindObject, required: true}},
		},
		// MSGKEY identifies the message to answer. IBM i requires it; the simulator
		// defaults to the newest unanswered inquiry.
		{name: "SNDRPY", maxPositional: 3, run: sendReply, params: []parameter{
			{keyword: "MSGKEY", kind: kindMessageKey, specials: []string{"*NEWEST"}, defaultValue: "*NEWEST"}, queueParam, replyParam,
		}},
		{name: "ADDRPYLE", maxPositional: 2, run: addReplyEntry, params: append([]parameter{
			sequenceParam, {keyword: "MSGID", kind: kindText, maxLength: 7, specials: []string{"*ANY"}, required: true}, replyParam,
		}, ignoredParams("CMPDTA", "DUMP")...)},
		{name: "RMVRPYLE", maxPositional: 1, run: removeReplyEntry, params: []parameter{sequenceParam}},
		{name: "WRKRPYLE", maxPositional: 0, run: listReplyEntries, params: []parameter{outputParam}},
	}
}

// selectedMessageQueue returns the message queue named by MSGQ.
func (c *call) selectedMessageQueue() os400.ID {
	if c.args.has("MSGQ", "*SYSOPR") {
		return operatorQueue
	}
	id := c.args.object("MSGQ", defaultLib)
	if id.Library == defaultLib && id.Name == operatorQueue.Name {
		return operatorQueue // every job searches the library QSYS for names without a library
	}
	return id
}

// showMessages implements DSPMSG, oldest message first.
func showMessages(_ context.Context, c *call) error {
	queue := c.selectedMessageQueue()
	messages, err := c.sys.Messages(queue)
	if err != nil {
		return err
	}
	c.result.Output += center("Messages in "+queue.String()) + "\n"
	if len(messages) == 0 {
		c.result.Output += "(no messages)\n"
	}
	for _, m := range messages {
		state := ""
		if m.Kind == os400.Inquiry {
			state = ifElse(m.Answered, "  answered", fmt.Sprintf("  waits for a reply, key X'%08X'", m.Key))
		}
		c.result.Output += fmt.Sprintf("%s  %s  %-13s  %02d%s\n    %s\n", formatDateTime(m.Sent), m.ID, m.Kind, m.Severity, state, m.Text)
	}
	return nil
}

func clearMessages(_ context.Context, c *call) error {
	queue := c.selectedMessageQueue()
	if err := c.sys.ClearQueue(queue); err != nil {
		return err
	}
	c.complete("CPC1231", queue)
	return nil
}

// sendReply implements SNDRPY, which resumes the waiting job.
func sendReply(ctx context.Context, c *call) error {
	msgKey, err := c.inquiryKey()
	if err != nil {
		return err
	}
	if err := c.sys.Reply(ctx, msgKey, strings.ToUpper(c.args.text("RPY"))); err != nil {
		return err
	}
	c.complete("CPC2437")
	return nil
}

// inquiryKey returns the key of the inquiry message that SNDRPY answers.
func (c *call) inquiryKey() (uint64, error) {
	if !c.args.has("MSGKEY", "*NEWEST") {
		msgKey, _ := parseMessageKey(c.args["MSGKEY"][0])
		return msgKey, nil
	}
	queue := c.selectedMessageQueue()
	messages, err := c.sys.Messages(queue)
	if err != nil {
		return 0, err
	}
	for i := len(messages) - 1; i >= 0; i-- {
		if m := messages[i]; m.Kind == os400.Inquiry && !m.Answered {
			return m.Key, nil
		}
	}
	return 0, newCommandError("CPF2557", queue, queue) // no unanswered inquiry
}

func addReplyEntry(_ context.Context, c *call) error {
	entry := os400.ReplyEntry{
		Sequence: int(c.args.number("SEQNBR")), Message: strings.ToUpper(c.args.text("MSGID")), Reply: strings.ToUpper(c.args.text("RPY")),
	}
	if err := c.sys.AddReplyEntry(entry); err != nil {
		return err
	}
	c.complete("CPC2435", entry.Sequence)
	return nil
}

func removeReplyEntry(_ context.Context, c *call) error {
	n := int(c.args.number("SEQNBR"))
	if err := c.sys.RemoveReplyEntry(n); err != nil {
		return err
	}
	c.complete("CPC2436", n)
	return nil
}

func listReplyEntries(_ context.Context, c *call) error {
	rows := [][]string{{"Sequence", "Message", "Reply"}}
	for _, e := range c.sys.ReplyEntries() {
		rows = append(rows, []string{fmt.Sprintf("%04d", e.Sequence), e.Message, e.Reply})
	}
	c.printTable("Work with System Reply List Entries", "entries", rows)
	return nil
}
