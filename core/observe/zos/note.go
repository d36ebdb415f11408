package zos

import (
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/agentstate"
)

// noteClockSkew is how far a note's time may be ahead of the group's clock.
const noteClockSkew = 10 * time.Minute

// IsFutureNote reports whether a note is dated after the observation of the group.
func (g *Group) IsFutureNote(n agentstate.Note) bool {
	return !g.Observed.IsZero() && n.At.After(g.Observed.Add(noteClockSkew))
}

// rerunWindow distinguishes a rerun of a backup job from a new backup of an idle member.
// Notes with the same RBA count as one backup if they are less than rerunWindow apart.
const rerunWindow = 12 * time.Hour

// PageSetNotes returns a member's page set backup notes, newest first, and the number of
// backups they represent. Several notes can represent one backup (see rerunWindow). Notes
// dated in the future are returned but not counted. If limit is positive, the notes end
// before the first one that would exceed limit distinct RBAs.
func (g *Group) PageSetNotes(member string, limit int) (notes []agentstate.Note, backups int) {
	for _, n := range g.Notes {
		if n.On == member && n.Kind == agentstate.PageSetBackup {
			notes = append(notes, n)
		}
	}
	slices.SortStableFunc(notes, func(a, b agentstate.Note) int { return b.At.Compare(a.At) })
	countedAt := map[string]time.Time{} // by RBA: the time of the last note that was counted as a backup
	for i, n := range notes {
		if g.IsFutureNote(n) {
			continue
		}
		rba := strings.TrimLeft(n.Position, "0") // 6-byte and 8-byte forms are equal
		if counted, ok := countedAt[rba]; !ok || counted.Sub(n.At) >= rerunWindow {
			countedAt[rba] = n.At
			backups++
		}
		if limit > 0 && len(countedAt) > limit {
			return notes[:i], limit
		}
	}
	return notes, backups
}
