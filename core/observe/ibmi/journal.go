package ibmi

import (
	"context"
	"fmt"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
)

// JournalFacts are what is known of the journal of one IBM i queue manager:
// the inventory that core/recovery decides from, and what a person should
// know beside it.
type JournalFacts struct {
	Inventory recovery.Inventory
	Journal   Journal
	Receivers []Receiver         // in chain order, without those that were never attached
	Breaks    []int              // Receivers[i-1] and Receivers[i] do not join, for each i
	Seen      []observe.Sighting // recovery points that earlier runs saw, oldest first
	PutBack   bool               // a point went back since an earlier run saw it, and no run that applies has stopped for it yet
	Messages  Notices
}

// Journal is the local journal of a queue manager (reference, IBM i 1.7).
type Journal struct {
	Library, Name  string
	Attached       recovery.SegmentID
	MessageQueue   recovery.SegmentID // library and name of the queue that gets its messages
	SystemDeletes  bool               // DLTRCV(*YES)
	SizeOption     string             // RCVSIZOPT, which bounds the sequence numbers
	Receivers      int                // how many the journal says it has; 0: not said
	RemoteJournals int                // how many are defined; -1: not said

	deletesSaid bool // the answer has DELETE_RECEIVER_OPTION
}

// Notices are messages that matter beside the recovery points. A zero time
// means none.
type Notices struct {
	Damaged    []string // AMQ7472 since the newest recovery points, as texts
	Clash      mq.Stamp // CPI70E3, newest
	ClashText  string
	ClashQueue string
}

// ReadJournal asks for the facts of one queue manager's journal.
//
// It reads the recovery points, then lists the receivers, then reads
// AMQJRNINF again: the first reading decides, the second must not be older.
// What can't be learned becomes a critical finding in Inventory.Open, which
// keeps everything; an error is returned only when ctx ends.
func ReadJournal(ctx context.Context, asker mq.Asker, target mq.Target) (JournalFacts, error) {
	g := &gatherer{Gathering: observe.NewGathering(ctx, asker, target)}
	g.facts.Inventory = recovery.Inventory{QueueManager: target.Name, Ordered: true}
	g.Inventory = &g.facts.Inventory
	g.SetZone()
	g.clock = wallClock{g.Zone}
	if g.findJournal() {
		g.readMarks()
		if g.listReceivers() {
			g.readMarksAgain()
			g.ReadAgentState(receiverCopies)
			g.facts.Seen = g.Seen
			g.buildLine()
			g.readOperator()
			g.pinForRemotes()
			g.noteUnchecked()
		} else {
			g.readOperator() // a damaged journal may be why the list failed
		}
	}
	g.facts.Inventory.Observed = g.Observed
	if err := ctx.Err(); err != nil {
		return g.facts, fmt.Errorf("reading the journal of %s: %w", target.Name, err)
	}
	return g.facts, nil
}

// gatherer collects the facts of one journal.
type gatherer struct {
	observe.Gathering
	clock     wallClock
	facts     JournalFacts
	marks     []mark
	first     mark     // AMQJRNINF before the listing
	published mq.Stamp // when the newest of AMQ7460 and AMQ7462 was sent; zero: not known
	chain     chainOf
	listed    map[recovery.SegmentID]Receiver
	shelf     *shelf // what of the copies may stand for a receiver

	stateless   bool // DISPLAY QMSTATUS was answered without a STATUS
	remotesSeen bool // REMOTE_JOURNAL_INFO was answered
}

// table asks an SQL question and reads the answer.
func (g *gatherer) table(text string, optional bool) (*mq.Table, bool) {
	ask := g.Require
	if optional {
		ask = g.Try
	}
	body, ok := ask(mq.SQL, text)
	if !ok {
		return nil, false
	}
	t, err := mq.ReadTable(body)
	if err != nil {
		g.AddError(mq.Question{Language: mq.SQL, QueueManager: g.Target.Name, Text: text}, err)
		return nil, false
	}
	return t, true
}
