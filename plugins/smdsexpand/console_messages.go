package smdsexpand

import (
	"time"

	"github.com/mqhk/mqhk/core/observe/zos"
)

// Console messages about data set growth.
const (
	msgExpanded         = "CSQE217I" // the owner added pages
	msgExpansionFailed  = "CSQE218E" // an expansion failed; MQ then sets DSEXPAND(NO)
	msgMaxExtents       = "CSQE215I" // no further expansion is possible
	msgExtentsRefreshed = "CSQE219I" // another member noticed an expansion; not counted as one
	msgFull             = "CSQE239I" // large messages can no longer be stored
)

// growthEvents holds the console messages that a data set's owner has issued about it.
type growthEvents struct {
	expansions []zos.Event
	failures   []zos.Event
	full       []zos.Event
}

// recentEvents returns the console messages that owners have issued about their data
// sets, by STRUCTURE/OWNER. It also returns the msgExtentsRefreshed messages, from any
// member, that report no added pages. Messages older than maxAge are ignored.
func recentEvents(g *zos.Group, maxAge time.Duration) (map[string]*growthEvents, []zos.Event) {
	found := map[string]*growthEvents{}
	var emptyRefreshes []zos.Event
	for _, e := range g.Events {
		if isOlderThan(g, e, maxAge) {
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

func (g *growthEvents) add(e zos.Event) {
	switch e.ID {
	case msgExpanded:
		if pages := e.Number("PAGES"); !pages.Known || pages.Value > 0 {
			g.expansions = append(g.expansions, e)
		}
	case msgExpansionFailed, msgMaxExtents:
		g.failures = append(g.failures, e)
	case msgFull:
		g.full = append(g.full, e)
	}
}

// isOlderThan reports whether a message is older than maxAge. It is false if the time of
// the message or the group's current time is unknown.
func isOlderThan(g *zos.Group, e zos.Event, maxAge time.Duration) bool {
	return !e.At.IsZero() && !g.Now.IsZero() && g.Now.Sub(e.At.Time) > maxAge
}

func formatEventTime(e zos.Event) string {
	if e.At.IsZero() {
		return "at an unknown time"
	}
	return "at " + e.At.String()
}
