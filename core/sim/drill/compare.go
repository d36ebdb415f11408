package drill

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/core/runbook"
	"github.com/mqhk/mqhk/core/sim/zossim"
	"github.com/mqhk/mqhk/internal/humanize"
)

// Queue counts the messages of one queue at either site. Each message is in one count.
type Queue struct {
	Name   string `json:"name"`
	Member string `json:"member,omitempty"` // the owner of a private queue

	// At the alternative site.
	Recovered   int `json:"recovered"`   // with the same body as at the primary site
	Redelivered int `json:"redelivered"` // got at the primary site after the recovery point
	InDoubt     int `json:"in_doubt"`    // put or got by a unit of work that is in doubt

	// Only at the primary site.
	LostAfterPoint    int `json:"lost_after_point"` // not committed by the recovery point
	LostNonPersistent int `json:"lost_non_persistent"`

	// Mismatched counts the messages that the recovery should have returned and did not, or
	// returned and should not have, or changed.
	Mismatched int `json:"mismatched"`
}

// primaryState holds the messages of the primary site at the time of its loss.
type primaryState struct {
	messages map[uint64]zossim.Message
	// putLater and gotLater hold the messages whose put or get was committed after the
	// recovery point.
	putLater, gotLater map[uint64]bool
}

func (d *drill) readPrimary() (p primaryState, err error) {
	g := d.primary.Group(d.Target)
	if !g.Created.Equal(d.shipment.Created) || d.primary.Now().Before(d.shipment.At) {
		return p, errors.New("the recovery set was shipped from another estate")
	}
	messages, err := g.Messages()
	if err != nil {
		return p, err
	}
	p.messages = map[uint64]zossim.Message{}
	for _, m := range messages {
		p.messages[m.ID] = m
	}
	lrsn := d.shipment.LRSN
	if d.report.Method == runbook.Logs {
		lrsn = d.report.RecoveryPoint.EndLRSN.Value()
	}
	p.putLater, p.gotLater, err = g.CommittedAfter(lrsn, d.report.RecoveryPoint.EndRBA.Value())
	return p, err
}

// compare reads the queues of both sites and fills in the report.
func (d *drill) compare() error {
	recovered, err := d.site.Group(d.Target).Messages()
	if err != nil {
		return fmt.Errorf("the recovery is incomplete: %w", err)
	}
	primary, err := d.readPrimary()
	if err != nil {
		d.report.NotCompared = err.Error()
		primary.messages = nil
	}
	units := map[uint64]bool{}
	wrong := 0
	for _, m := range recovered {
		original, remains := primary.messages[m.ID]
		delete(primary.messages, m.ID)
		switch q := d.report.queue(m); {
		case m.InDoubt != 0:
			q.InDoubt++
			units[m.InDoubt] = true
		case d.report.NotCompared != "", remains && original.Digest == m.Digest && !primary.putLater[m.ID]:
			q.Recovered++
		case primary.gotLater[m.ID] && !primary.putLater[m.ID]:
			q.Redelivered++
		default:
			q.Mismatched++
			wrong++
		}
	}
	for _, m := range primary.messages {
		switch q := d.report.queue(m); {
		case !m.Persistent:
			q.LostNonPersistent++
		case primary.putLater[m.ID] || !m.Committed:
			q.LostAfterPoint++
		default:
			q.Mismatched++
			wrong++
		}
	}
	d.report.UnitsInDoubt = len(units)
	if wrong > 0 {
		return fmt.Errorf("the recovered queues differ from those at the recovery point in %s", humanize.Count(wrong, "message"))
	}
	return nil
}

// queue returns the counts for the queue of m. It keeps r.Queues sorted.
func (r *Report) queue(m zossim.Message) *Queue {
	key := Queue{Name: m.Queue, Member: m.Member}
	i, found := slices.BinarySearchFunc(r.Queues, key, func(a, b Queue) int { return cmp.Or(cmp.Compare(a.Member, b.Member), cmp.Compare(a.Name, b.Name)) })
	if !found {
		r.Queues = slices.Insert(r.Queues, i, key)
	}
	return &r.Queues[i]
}
