package smdsexpand

import (
	"time"

	"github.com/mqhk/mqhk/core/observe/zos"
)

// Console messages about data set growth.
const (
	msgExpanded         = "CSQE217I" // the owner added pages
	msgExpansionFailed  = "CSQE218E" // also sets DSEXPAND(NO)
	msgMaxExtents       = "CSQE215I" // no further expansion is possible
	msgExtentsRefreshed = "CSQE219I" // another member noticed an expansion; not counted as one
	msgFull             = "CSQE239I" // large messages can no longer be stored
)

// growthEvents holds the owner's messages about one data set.
type growthEvents struct {
	expansions []zos.Event
	failures   []zos.Event
	full       []zos.Event
}

// recentEvents returns the owners' recent messages by data set, and the CSQE219I messages
// that report no added pages.
func recentEvents(g *zos.Group, recent time.Duration) (map[string]*growthEvents, []zos.Event) {
	found := map[string]*growthEvents{}
	var emptyRefreshes []zos.Event
	for _, e := range g.Log {
		if isOlderThan(g, e, recent) {
			continue
		}
		if e.ID == msgExtentsRefreshed {
			if pages := e.Number("PAGES"); pages.Known && pages.Value <= 0 {
				emptyRefreshes = append(emptyRefreshes, e)
			}
			continue
		}
		if e.Structure == "" || e.Owner == "" || e.Member != e.Owner {
			continue
		}
		name := e.Structure + "/" + e.Owner
		if found[name] == nil {
			found[name] = &growthEvents{}
		}
		found[name].add(e)
	}
	return found, emptyRefreshes
}

func (m *growthEvents) add(e zos.Event) {
	switch e.ID {
	case msgExpanded:
		if pages := e.Number("PAGES"); !pages.Known || pages.Value > 0 {
			m.expansions = append(m.expansions, e)
		}
	case msgExpansionFailed, msgMaxExtents:
		m.failures = append(m.failures, e)
	case msgFull:
		m.full = append(m.full, e)
	}
}

// isOlderThan reports whether a message is older than recent. It is false if either time
// is unknown.
func isOlderThan(g *zos.Group, e zos.Event, recent time.Duration) bool {
	return !e.At.IsZero() && !g.Now.IsZero() && g.Now.Sub(e.At.Time) > recent
}

func formatEventTime(e zos.Event) string {
	if e.At.IsZero() {
		return "at an unknown time"
	}
	return "at " + e.At.String()
}
