package run

import (
	"cmp"
	"context"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
	"github.com/mqhk/mqhk/core/sim/ibmi/qmgr"
	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/wal"
	"github.com/mqhk/mqhk/internal/fsys"
)

// This file reads the ground truth for TestJournalSoak: the receivers and recovery
// points as the simulator knows them internally. The test compares the agent's
// observations and predictions with it. A receiver is one file of an IBM i journal, and a
// recovery point is the position in the journal from which a recovery starts reading.

// receiver is a current or deleted receiver of the journal.
type receiver struct {
	name   string
	attach time.Time // when the journal began writing to it; in the system's zone, to the second
	start  wal.LSN   // the log position (log sequence number) of its first entry
}

// groundTruth holds the recovery points as the simulator knows them. It is independent of
// what the agent observes.
type groundTruth struct {
	restart wal.LSN // where a restart starts reading
	media   wal.LSN // where media recovery of all objects starts
	queues  wal.LSN // where media recovery of all queues starts
	manager wal.LSN // where media recovery of the queue manager object starts
	// published holds the recovery points that the queue manager last published, that is,
	// reported in the messages AMQ7460 (restart) and AMQ7462 (media recovery). The real
	// points may have moved on since.
	published qmgr.Points
	// publishedPointsUpToDate is set if both published points equal the real ones.
	publishedPointsUpToDate bool
	// receivers is the number of the journal's receivers that exist and have entries.
	receivers int
}

// groundTruthOf reads the internal state of a running queue manager.
func groundTruthOf(e *sim.Estate) groundTruth {
	m := e.IBMiManager("ORDERS")
	points := m.Engine().Status().RecoveryPoints
	// queues and manager start at the last checkpoint. The loop moves each back to the
	// oldest media recovery point of the objects that it covers.
	truth := groundTruth{restart: points.Restart.LSN, media: points.Media.LSN, queues: points.Checkpoint.LSN, manager: points.Checkpoint.LSN}
	for _, o := range m.Engine().Objects() {
		if o.Ref.Kind == engine.Queue {
			truth.queues = min(truth.queues, o.Media.LSN)
		} else {
			truth.manager = min(truth.manager, o.Media.LSN)
		}
	}
	truth.published = m.Points()
	sameTime := func(p qmgr.Point, actual engine.LogPoint) bool {
		return p.Time.Equal(actual.Time.Truncate(time.Millisecond))
	}
	truth.publishedPointsUpToDate = sameTime(truth.published.Startup, points.Restart) && sameTime(truth.published.Media, points.Media)
	return truth
}

// receiverChain holds every receiver that the journal has ever had, oldest first, and
// which of them are readable on the system.
type receiverChain struct {
	all      []receiver
	readable map[wal.LSN]bool // by the receiver's start position
}

// scan reads the receivers from the simulated disk. The estate (the simulated systems in
// dir) must not be open for writing.
func (c *receiverChain) scan(ctx context.Context, dir string) error {
	e, err := sim.OpenReadOnly(ctx, dir)
	if err != nil {
		return err
	}
	system, journal, zone := e.Status().Managers[0].System, e.IBMiManager("ORDERS").Journal(), e.Now().Location()
	if err := e.Close(ctx); err != nil {
		return err
	}
	opened, err := os400.Open(os400.Options{Disk: fsys.ReadOnly(fsys.Dir(filepath.Join(dir, "systems", system))), Now: time.Now})
	if err != nil {
		return err
	}
	c.readable = map[wal.LSN]bool{}
	for _, r := range opened.Receivers(journal) {
		if r.Start == 0 {
			continue // nothing was written to it yet
		}
		isComplete := r.Status == os400.Attached || r.Status == os400.Online || r.Status == os400.Saved
		// A receiver is associated if it is linked into the journal's chain of receivers.
		c.readable[r.Start] = isComplete && r.Associated && !r.Damaged
		if !slices.ContainsFunc(c.all, func(l receiver) bool { return l.start == r.Start }) {
			c.all = append(c.all, receiver{name: r.Name, attach: r.Attach.In(zone), start: r.Start})
		}
	}
	slices.SortFunc(c.all, func(a, b receiver) int { return cmp.Compare(a.start, b.start) })
	return nil
}

// receiversFrom returns the receivers that a recovery starting at a position reads.
func (c *receiverChain) receiversFrom(position wal.LSN) []receiver {
	i := len(c.all) - 1
	for i > 0 && c.all[i].start > position {
		i--
	}
	return c.all[max(i, 0):]
}

// missingFrom returns the receivers from a position onwards that are not readable.
func (c *receiverChain) missingFrom(position wal.LSN) []receiver {
	var list []receiver
	for _, r := range c.receiversFrom(position) {
		if !c.readable[r.start] {
			list = append(list, r)
		}
	}
	return list
}

// isLagging reports whether a recovery point is old enough for the journal plugin to warn
// about it: at least 20 receivers or 7 days behind. unscanned is the number of newer
// receivers that c does not list.
func (c *receiverChain) isLagging(p qmgr.Point, now time.Time, unscanned int) bool {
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
