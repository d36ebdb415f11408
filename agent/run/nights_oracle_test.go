package run

import (
	"cmp"
	"context"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
	"github.com/mqhk/mqhk/core/sim/ibmi/qmgr"
	"github.com/mqhk/mqhk/core/wal"
	"github.com/mqhk/mqhk/internal/fsys"
)

// receiver is a current or deleted receiver of the journal.
type receiver struct {
	name   string
	attach time.Time // in the system's zone, to the second
	start  wal.LSN
}

// groundTruth holds the simulator's internal recovery positions. It is independent of
// what the agent observes.
type groundTruth struct {
	restart wal.LSN // where a restart starts reading
	media   wal.LSN // where media recovery of all objects starts
	queues  wal.LSN // likewise for all queues
	manager wal.LSN // likewise for the queue manager object
	// shown holds the points that were last published, which may be out of date.
	// published is set if they are current.
	shown     qmgr.Points
	published bool
}

// groundTruthOf reads the internal state of a running queue manager.
func groundTruthOf(e *sim.Estate) groundTruth {
	m := e.Manager("ORDERS")
	marks := m.Engine().Status().Marks
	t := groundTruth{restart: marks.Restart.LSN, media: marks.Media.LSN, queues: marks.Checkpoint.LSN, manager: marks.Checkpoint.LSN}
	for _, o := range m.Engine().Objects() {
		if o.Ref.Kind == engine.Queue {
			t.queues = min(t.queues, o.Media.LSN)
		} else {
			t.manager = min(t.manager, o.Media.LSN)
		}
	}
	t.shown = m.Points()
	same := func(p qmgr.Point, mark engine.Mark) bool { return p.Time.Equal(mark.Time.Truncate(time.Millisecond)) }
	t.published = same(t.shown.Startup, marks.Restart) && same(t.shown.Media, marks.Media)
	return t
}

// chain holds every receiver that the journal has ever had, oldest first, and which of
// them are readable on the system.
type chain struct {
	all      []receiver
	readable map[wal.LSN]bool
}

// scan reads the receivers from the simulated disk. The estate must not be open for
// writing.
func (c *chain) scan(ctx context.Context, dir string) error {
	e, err := sim.Look(ctx, dir)
	if err != nil {
		return err
	}
	system, journal, zone := e.Status().Managers[0].System, e.Manager("ORDERS").Journal(), e.Now().Location()
	if err := e.Close(ctx); err != nil {
		return err
	}
	opened, err := os400.Open(os400.Options{Disk: fsys.ReadOnly(fsys.At(filepath.Join(dir, "systems", system))), Now: time.Now})
	if err != nil {
		return err
	}
	c.readable = map[wal.LSN]bool{}
	for _, r := range opened.Receivers(journal) {
		if r.Start == 0 {
			continue // nothing was written to it yet
		}
		isComplete := r.Status == os400.Attached || r.Status == os400.Online || r.Status == os400.Saved
		c.readable[r.Start] = isComplete && r.Associated && !r.Damaged
		if !slices.ContainsFunc(c.all, func(l receiver) bool { return l.start == r.Start }) {
			c.all = append(c.all, receiver{r.Name, r.Attach.In(zone), r.Start})
		}
	}
	slices.SortFunc(c.all, func(a, b receiver) int { return cmp.Compare(a.start, b.start) })
	return nil
}

// from returns the receivers that a recovery starting at a position reads.
func (c *chain) from(at wal.LSN) []receiver {
	i := len(c.all) - 1
	for i > 0 && c.all[i].start > at {
		i--
	}
	return c.all[max(i, 0):]
}

// missing returns those of them that are not readable.
func (c *chain) missing(at wal.LSN) []receiver {
	var list []receiver
	for _, l := range c.from(at) {
		if !c.readable[l.start] {
			list = append(list, l)
		}
	}
	return list
}

// isLagging reports whether a point is old enough for the journal plugin to warn about
// it.
func (c *chain) isLagging(p qmgr.Point, now time.Time) bool {
	later := 0
	for _, l := range c.all {
		if !l.attach.Before(p.Time.Truncate(time.Second)) {
			later++
		}
	}
	return later >= 20 || now.Sub(p.Time) >= 7*24*time.Hour
}

func receiverNames(list []receiver) string {
	var names []string
	for _, l := range list {
		names = append(names, l.name)
	}
	return strings.Join(names, " ")
}

// withoutCopy returns the receivers in list that have no intact copy. Each copy is
// verified only once.
func (n *soakSite) withoutCopy(list []receiver) []receiver {
	lost := slices.DeleteFunc(slices.Clone(list), func(l receiver) bool { return n.verified[l.start] })
	if len(lost) == 0 {
		return nil
	}
	for c, err := range n.store.List(n.t.Context(), "ORDERS") {
		n.must(err)
		at := slices.IndexFunc(lost, func(l receiver) bool {
			return c.Verified && c.Segment.Name == l.name && strings.HasPrefix(c.Opened, l.attach.Format(time.DateTime))
		})
		if at < 0 {
			continue
		}
		n.must(n.store.Verify(n.t.Context(), c))
		n.verified[lost[at].start] = true
		lost = slices.Delete(lost, at, at+1)
	}
	return lost
}
