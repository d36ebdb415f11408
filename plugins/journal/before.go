package journal

import (
	"errors"
	"fmt"
	"strings"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/ibmi"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/internal/recoverypoint"
)

// imageBaseline records the attached receiver at the time media images were planned. It
// is stored in the action's Items, so that Confirm can tell what has changed since.
type imageBaseline struct {
	journal    recovery.SegmentID // library and name
	receiver   recovery.SegmentID // the attached receiver
	attachedAt string             // its attach time, as in [recovery.Segment].Opened
	zone       string             // time zone of the target; empty if unknown
}

func newBaseline(facts ibmi.JournalFacts, target mq.Target) imageBaseline {
	b := imageBaseline{journal: recovery.SegmentID{Library: facts.Journal.Library, Name: facts.Journal.Name}, zone: target.Zone}
	for _, s := range facts.Inventory.Segments {
		if s.State == recovery.Current {
			b.receiver, b.attachedAt = s.ID, s.Opened
		}
	}
	return b
}

// Keys of the action's items.
const (
	itemJournal  = "journal"
	itemAttached = "attached"
	itemSince    = "since"
	itemZone     = "zone"
)

func (b imageBaseline) items() []string {
	return recoverypoint.EncodeItems(itemJournal, b.journal.String(), itemAttached, b.receiver.String(), itemSince, b.attachedAt, itemZone, b.zone)
}

// parseBaseline is the inverse of [imageBaseline.items]. Unknown keys are ignored; a
// missing key is an error.
func parseBaseline(items []string) (imageBaseline, error) {
	values := recoverypoint.DecodeItems(items)
	b := imageBaseline{attachedAt: values[itemSince], zone: values[itemZone]}
	var errJournal, errReceiver error
	b.journal, errJournal = parseSegmentID(values[itemJournal])
	b.receiver, errReceiver = parseSegmentID(values[itemAttached])
	since, errSince := mq.ParseStamp(b.attachedAt)
	if errSince == nil && since.IsZero() {
		errSince = errors.New("the receiver's attach time is missing")
	}
	if err := errors.Join(errJournal, errReceiver, errSince); err != nil {
		return imageBaseline{}, fmt.Errorf("parsing the journal state recorded in the action: %w", err)
	}
	return b, nil
}

func parseSegmentID(text string) (recovery.SegmentID, error) {
	library, name, ok := strings.Cut(text, "/")
	if !ok || library == "" || name == "" {
		return recovery.SegmentID{}, fmt.Errorf("%q is not LIBRARY/NAME", text)
	}
	return recovery.SegmentID{Library: library, Name: name}, nil
}

func (b imageBaseline) target(queueManager string) mq.Target {
	return mq.Target{Name: queueManager, Platform: mq.IBMi, Library: b.journal.Library, Zone: b.zone}
}

// precedes reports whether the baseline receiver precedes a position in the chain. If
// that receiver has been deleted since, attach times are compared instead.
func (b imageBaseline) precedes(inventory recovery.Inventory, at recovery.Position) bool {
	attachedAt, _ := mq.ParseStamp(b.attachedAt)
	later := false
	for _, s := range inventory.Segments {
		if s.ID.Library == b.receiver.Library && s.ID.Name == b.receiver.Name && s.Opened == b.attachedAt {
			return at > s.From
		}
		if opened, err := mq.ParseStamp(s.Opened); s.From == at && err == nil && s.State != recovery.Absent {
			later = opened.Second().After(attachedAt.Second().Time)
		}
	}
	return later
}
