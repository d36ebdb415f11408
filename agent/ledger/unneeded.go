package ledger

import (
	"context"
	"database/sql"
	"encoding/json"
	"iter"
	"slices"

	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/recovery"
)

// unneededGroup stands for consecutive rows of the table unneeded_segment that differ only in the
// name of the segment. A long log has a row for each segment, but few groups.
type unneededGroup struct {
	unneededKey
	names []string
}

type unneededKey struct {
	library, opened string
	at              int64
}

func readUnneeded(ctx context.Context, q querier, target string) ([]unneededGroup, error) {
	var groups []unneededGroup
	var key unneededKey
	var name string
	err := forEachRow(ctx, q, func(rows *sql.Rows) error {
		if err := rows.Scan(&key.library, &key.opened, &key.at, &name); err != nil {
			return err
		}
		if len(groups) == 0 || groups[len(groups)-1].unneededKey != key {
			groups = append(groups, unneededGroup{unneededKey: key})
		}
		last := &groups[len(groups)-1]
		last.names = append(last.names, name)
		return nil
	}, "SELECT library, opened, at, segment FROM unneeded_segment WHERE target = ? ORDER BY library, segment", target)
	return groups, err
}

// unneededHistory yields a row of the history for each segment.
func unneededHistory(groups []unneededGroup) iter.Seq[agentstate.Observation] {
	return func(yield func(agentstate.Observation) bool) {
		for _, group := range groups {
			row := agentstate.Observation{At: fromNanos(group.at), Kind: agentstate.UnneededKind, Library: group.library}
			for _, name := range group.names {
				row.Segment = name
				if !yield(row) {
					return
				}
			}
		}
	}
}

// recordUnneeded makes the table unneeded_segment list the segments that no recovery needs. A
// segment that is already listed keeps its time.
func (w *writeTx) recordUnneeded(obs Observation) error {
	if !slices.ContainsFunc(obs.Segments, obs.isUnneeded) {
		_, err := w.exec("DELETE FROM unneeded_segment WHERE target = ?", obs.Target)
		return err
	}
	groups, err := readUnneeded(w.ctx, w.tx, obs.Target)
	if err != nil {
		return err
	}
	index := recovery.NewIndex([]recovery.Inventory{{Segments: obs.Segments}})
	isListed := make([]bool, len(obs.Segments))
	outdated := map[string][]string{} // names by library
	for _, group := range groups {
		for _, name := range group.names {
			found := index.Find(recovery.SegmentID{QueueManager: obs.Segments[0].ID.QueueManager, Library: group.library, Name: name})
			i := slices.IndexFunc(found, func(l recovery.Location) bool {
				return obs.isUnneeded(*index.At(l)) && index.At(l).Opened == group.opened
			})
			if i < 0 {
				outdated[group.library] = append(outdated[group.library], name)
				continue
			}
			isListed[found[i].Segment] = true
		}
	}
	if err := w.deleteUnneeded(obs.Target, outdated); err != nil {
		return err
	}

	var added [][]any
	for i, s := range obs.Segments {
		if obs.isUnneeded(s) && !isListed[i] {
			added = append(added, []any{obs.Target, s.ID.Library, s.ID.Name, s.Opened, toNanos(obs.At)})
		}
	}
	return w.insertAll("INSERT INTO unneeded_segment (target, library, segment, opened, at) VALUES %s ON CONFLICT DO NOTHING", added)
}

func (w *writeTx) deleteUnneeded(target string, namesByLibrary map[string][]string) error {
	for library, names := range namesByLibrary {
		list, err := json.Marshal(names)
		if err != nil {
			return err
		}
		_, err = w.exec("DELETE FROM unneeded_segment WHERE target = ? AND library = ? AND segment IN (SELECT value FROM "+w.ledger.arrayElements()+")",
			target, library, string(list))
		if err != nil {
			return err
		}
	}
	return nil
}
