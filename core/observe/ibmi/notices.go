package ibmi

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

// readOperator looks on the operator's message queue, and on the journal's,
// for what a person has to see to: that no new receiver could be attached, that
// journaling has stopped, that a job waits for a reply.
func (g *gatherer) readOperator() {
	var attached mq.Stamp
	for _, r := range g.chain.receivers {
		if r.State == recovery.Current {
			attached = r.Attach
		}
	}
	queues := []recovery.SegmentID{{Library: "QSYS", Name: "QSYSOPR"}}
	if q := g.facts.Journal.MessageQueue; q.Library != "" && q.Name != "" && q.Name != "QSYSOPR" {
		queues = append(queues, q)
	}
	var waiting []inquiry
	for _, q := range queues {
		t, ok := g.table(fmt.Sprintf("QSYS2.MESSAGE_QUEUE_INFO MESSAGE_QUEUE_LIBRARY='%s' MESSAGE_QUEUE_NAME='%s'", q.Library, q.Name), true)
		if !ok {
			continue
		}
		found, err := messages(t, q.Library, q.Name, clashMessage, stoppedMessage, writeFailedMessage, unsavedMessage, inactiveMessage,
			journalDamageMessage, receiverDamageMessage, partialDamageMessage)
		if err != nil {
			g.AddFinding(finding.NotChecked, "not checked: journal failure messages on %s: %v", q, err)
		}
		g.reportDamage(found, q)
		g.noteClash(found, attached, q)
		waiting = append(waiting, unanswered(t, found, q)...)
	}
	if m := g.facts.Messages; !m.Clash.IsZero() {
		g.AddFinding(finding.NameClash, "CPI70E3 on %s at %s: %s", m.ClashQueue, m.Clash, m.ClashText)
	}
	g.openStopped(waiting)
	g.openWaiting(waiting)
}

// noteClash notes the message that no new receiver could be attached: the
// attached one then grows without an end (reference, IBM i 1.1). One older
// than the attached receiver has been dealt with.
func (g *gatherer) noteClash(found []message, attached mq.Stamp, queue recovery.SegmentID) {
	for _, m := range found {
		if m.id == clashMessage && !attached.IsZero() && m.sent.After(attached.Time) && g.mentionsJournal(m) {
			g.facts.Messages.Clash, g.facts.Messages.ClashText, g.facts.Messages.ClashQueue = m.sent, m.row.Text("MESSAGE_TEXT"), queue.String()
		}
	}
}

// mentionsJournal tells whether a message may be about this journal. Its
// text is not documented: one that names no journal at all counts.
func (g *gatherer) mentionsJournal(m message) bool {
	text := m.row.Raw("MESSAGE_TEXT") + m.row.Raw("MESSAGE_TOKENS")
	// Every queue manager has an AMQAJRN, so the library decides where it is given.
	if qualifiedJournal.MatchString(m.row.Raw("MESSAGE_TEXT")) {
		return m.names(g.facts.Journal.Library, g.facts.Journal.Name)
	}
	return strings.Contains(text, g.facts.Journal.Name) || !strings.Contains(text, "JRN")
}

// qualifiedJournal matches the name of an MQ journal together with a library.
var qualifiedJournal = regexp.MustCompile(`/AMQ[A-Z]JRN|AMQ[A-Z]JRN in (?:library )?[A-Z$#@][A-Z0-9$#@_.]`)

// reportDamage reports the newest damage message that still applies.
func (g *gatherer) reportDamage(found []message, queue recovery.SegmentID) {
	for _, m := range slices.Backward(found) {
		if g.damageApplies(m) {
			g.AddFinding(finding.LogDamageReported, "%s on %s, sent %s: %s", m.id, queue, m.sent, m.row.Text("MESSAGE_TEXT"))
			return
		}
	}
}

// damageApplies reports whether m is about damage to this journal with no
// entry written since, or to a receiver that may still be in the chain.
func (g *gatherer) damageApplies(m message) bool {
	journal := g.facts.Journal
	switch m.id {
	case journalDamageMessage:
		return m.names(journal.Library, journal.Name) && g.clock.mayFollow(m.sent, g.lastWritten())
	case receiverDamageMessage, partialDamageMessage:
		if len(g.chain.receivers) == 0 {
			return m.names(journal.Library, journal.Library) // no list: any receiver in the library
		}
		return slices.ContainsFunc(g.chain.receivers, func(r Receiver) bool {
			return m.names(r.ID.Library, r.ID.Name) && g.clock.mayFollow(m.sent, r.Attach)
		})
	}
	return false
}
