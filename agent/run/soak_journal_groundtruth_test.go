package run

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/ibmi"
)

// This file reads the ground truth for TestJournalSoak: the receivers and recovery
// points as the simulator knows them internally. The test compares the agent's
// observations and predictions with it. A receiver is one file of an IBM i journal, and a
// recovery point is the position in the journal from which a recovery starts reading.

// receiver is a current or deleted receiver of the journal.
type receiver struct {
	name    string
	attach  time.Time // when the journal began writing to it; in the system's zone, to the second
	segment uint64    // its number in the log
}

// groundTruth holds the segments of the recovery points as the simulator knows them. It is
// independent of what the agent observes.
type groundTruth struct {
	restart uint64 // where a restart starts reading
	media   uint64 // where media recovery of all objects starts
	queues  uint64 // where media recovery of all queues starts
	manager uint64 // where media recovery of the queue manager object starts
	// These are the recovery points that the queue manager last published, that is,
	// reported in the messages AMQ7460 (restart) and AMQ7462 (media recovery). The real
	// points may have moved on since.
	publishedStartup, publishedMedia ibmi.Point
	// publishedPointsUpToDate is set if both published points equal the real ones.
	publishedPointsUpToDate bool
	// receivers is the number of the journal's receivers that exist and have entries.
	receivers int
}

// groundTruthOf reads the internal state of a running queue manager.
func groundTruthOf(e *sim.Estate) groundTruth {
	m := ibmiManager(e, "ORDERS")
	points := m.Engine().Status().RecoveryPoints
	points.Media = m.Engine().MediaPoint()
	// queues and manager start at the last checkpoint. The loop moves each back to the
	// oldest media recovery point of the objects that it covers.
	truth := groundTruth{restart: points.Restart.Segment, media: points.Media.Segment, queues: points.Checkpoint.Segment, manager: points.Checkpoint.Segment}
	for _, o := range m.Engine().Objects() {
		if o.Ref.Kind == engine.Queue {
			truth.queues = min(truth.queues, o.Image.Segment)
		} else {
			truth.manager = min(truth.manager, o.Image.Segment)
		}
	}
	truth.publishedStartup, truth.publishedMedia = m.Startup, m.Media
	truth.publishedPointsUpToDate = m.Startup.LSN == points.Restart.LSN && m.Media.LSN == points.Media.LSN
	return truth
}

// receiverChain holds every receiver that the journal has ever had, oldest first, and
// which of them are readable on the system.
type receiverChain struct {
	all      []receiver
	readable map[uint64]bool // by segment number
}

// scan reads the receivers from the simulated disk. The estate (the simulated systems in
// dir) must not be open for writing.
func (c *receiverChain) scan(ctx context.Context, dir string) error {
	e, err := sim.OpenReadOnly(ctx, dir)
	if err != nil {
		return err
	}
	defer e.Close(ctx)
	c.readable = map[uint64]bool{}
	for _, r := range ibmiManager(e, "ORDERS").Receivers {
		c.readable[r.Segment] = r.Readable()
		if !slices.ContainsFunc(c.all, func(l receiver) bool { return l.segment == r.Segment }) {
			c.all = append(c.all, receiver{name: r.Name, attach: r.Attach.In(e.Now().Location()), segment: r.Segment})
		}
	}
	slices.SortFunc(c.all, func(a, b receiver) int { return cmp.Compare(a.segment, b.segment) })
	return nil
}

// receiversFrom returns the receivers that a recovery starting in a segment reads.
func (c *receiverChain) receiversFrom(segment uint64) []receiver {
	i := len(c.all) - 1
	for i > 0 && c.all[i].segment > segment {
		i--
	}
	return c.all[max(i, 0):]
}

// missingFrom returns the receivers from a segment onwards that are not readable.
func (c *receiverChain) missingFrom(segment uint64) []receiver {
	var list []receiver
	for _, r := range c.receiversFrom(segment) {
		if !c.readable[r.segment] {
			list = append(list, r)
		}
	}
	return list
}

// isLagging reports whether a recovery point is old enough for the journal plugin to warn
// about it: at least 20 receivers or 7 days behind. unscanned is the number of newer
// receivers that c does not list.
func (c *receiverChain) isLagging(p ibmi.Point, now time.Time, unscanned int) bool {
	attachedSince := unscanned
	for _, r := range c.all {
		if !r.attach.Before(p.Time.Truncate(time.Second)) {
			attachedSince++
		}
	}
	return attachedSince >= 20 || now.Sub(p.Time) >= 7*24*time.Hour
}

func receiverNames(list []receiver) string {
	var names []string
	for _, r := range list {
		names = append(names, r.name)
	}
	return strings.Join(names, " ")
}
