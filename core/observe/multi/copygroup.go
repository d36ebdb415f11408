package multi

import (
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
)

// This file groups the archived copies of extents by their incarnation, the text that
// identifies the log that a copy came from (see [identity]). revert.go compares the
// groups to find out whether the log was returned to an older state.

// copyGroup holds the verified archived copies that have the same incarnation, together
// with the parsed form of that incarnation.
type copyGroup struct {
	identity
	// parsed from identity.logStart
	start  logStart
	copies []recovery.Copy
}

// groupCopies groups the verified copies by incarnation and drops all others.
func groupCopies(copies []recovery.Copy) []copyGroup {
	var groups []copyGroup
	index := make(map[string]int)
	for _, c := range copies {
		if !c.Verified {
			continue
		}
		i, ok := index[c.Incarnation]
		if !ok {
			i, index[c.Incarnation] = len(groups), len(groups)
			id := parseIdentity(c.Incarnation)
			groups = append(groups, copyGroup{identity: id, start: parseLogStart(id.logStart)})
		}
		groups[i].copies = append(groups[i].copies, c)
	}
	return groups
}

// newestQMID returns the ID (QMID) of the most recently created queue manager that any of the
// copies came from.
func newestQMID(groups []copyGroup) string {
	newest := ""
	for _, group := range groups {
		if newest == "" || observe.CreationTime(group.qmid).After(observe.CreationTime(newest).Time) {
			newest = group.qmid
		}
	}
	return newest
}
