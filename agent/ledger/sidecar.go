package ledger

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"
)

// Sidecar is the content of the file that mqhk keeps beside a queue manager's log. The
// file fails over with the log and outlives the ledger, so it tells every ledger what the
// others know. See docs/decisions/0018-sidecar.md.
//
// Holds and notes are merged by their keys. An entry is active if any side has it and no
// side has ended it, so the order of merges does not matter.
type Sidecar struct {
	// Lineage identifies a Multiplatforms log by its QMID and timelines.
	Lineage string `json:"lineage,omitempty"`
	// Points has the extent of each kind of recovery point, as last seen before a deletion,
	// and PointsAt when they last moved. A stopped queue manager does not report them, and
	// a standby's ledger has only old ones.
	Points   map[string]string `json:"points,omitempty"`
	PointsAt time.Time         `json:"points_at,omitzero"`
	// Runs lists the latest runs that archived from this log, oldest first. They tell a
	// failover partner's copies from a clone's.
	Runs  []string `json:"runs,omitempty"`
	Holds []Hold   `json:"holds,omitempty"`
	Notes []Note   `json:"notes,omitempty"`
	Ended []string `json:"ended,omitempty"` // keys of lifted holds and ended notes, oldest first
}

// maxEnded limits [Sidecar.Ended]. An entry whose key was dropped can become active again
// through a ledger that has not run since. That only keeps more log.
const maxEnded = 1000

// maxRuns limits [Sidecar.Runs].
const maxRuns = 50

// newKey returns the key of a hold or note. Unlike its ID, it is the same in every ledger.
func newKey() string { return rand.Text()[:16] }

// ParseSidecar parses a sidecar file. A nil content stands for a file that does not exist.
func ParseSidecar(content []byte) (Sidecar, error) {
	var s Sidecar
	if content == nil {
		return s, nil
	}
	err := json.Unmarshal(content, &s)
	return s, err
}

// Encode returns the content of the file. It leaves out the holds that have expired at
// now, and the notes that keep no log.
func (s Sidecar) Encode(now time.Time) ([]byte, error) {
	s.Holds = Unexpired(s.Holds, now)
	lastReplay := make(map[string]Note) // the text of a replayed note names the backup queue manager
	for _, n := range s.Notes {
		if n.Kind == Replayed && !n.At.Before(lastReplay[n.Text].At) {
			lastReplay[n.Text] = n
		}
	}
	s.Notes = slices.DeleteFunc(slices.Clone(s.Notes), func(n Note) bool { return n.Kind != DataBackup && n.Key != lastReplay[n.Text].Key })
	// IDs and labels differ between ledgers.
	for i := range s.Holds {
		s.Holds[i].ID, s.Holds[i].Target = 0, ""
	}
	for i := range s.Notes {
		s.Notes[i].ID, s.Notes[i].Target = 0, ""
	}
	s.Ended, s.Runs = s.Ended[max(0, len(s.Ended)-maxEnded):], s.Runs[max(0, len(s.Runs)-maxRuns):]
	content, err := json.MarshalIndent(s, "", " ")
	return append(content, '\n'), err
}

// Observe stores the lineage and the recovery points of an observation of a Multiplatforms log.
func (s *Sidecar) Observe(obs Observation) {
	points := make(map[string]string)
	for _, p := range obs.Points {
		points[p.Kind.String()] = p.Segment
	}
	if obs.Lineage != "" && (obs.Lineage != s.Lineage || len(points) > 0 && !maps.Equal(points, s.Points)) {
		s.Lineage, s.Points, s.PointsAt = obs.Lineage, points, normalizeTime(obs.At)
	}
}

// Merge returns s with the active holds and notes of both s and the ledger. Those that
// only s has have no ID. It changes nothing, and l may be nil.
func (l *Ledger) Merge(ctx context.Context, target string, s Sidecar) (Sidecar, error) {
	if l == nil {
		return s, nil
	}
	merged, _, err := merge(ctx, l.db, target, s)
	if err != nil {
		return s, fmt.Errorf("reading the holds and notes of %s: %w", target, err)
	}
	return merged, nil
}

// Adopt adds the holds and notes that only s has to the ledger, so that they can be listed
// and ended here, and ends those that another ledger has ended.
func (l *Ledger) Adopt(ctx context.Context, target string, s Sidecar) error {
	if _, changes, err := merge(ctx, l.db, target, s); err != nil || len(changes) == 0 {
		return err
	}
	err := l.update(ctx, "adopting the holds and notes of "+target, func(w *writeTx) error {
		_, changes, err := merge(w.ctx, w.tx, target, s)
		for _, c := range changes {
			if err == nil {
				_, err = w.appendJSON(c.row, c.body)
			}
		}
		return err
	})
	if err != nil {
		return err
	}
	return l.updateHead(ctx)
}

// change is a row that the audit log lacks.
type change struct {
	row  row
	body any
}

// merge returns the result of [Ledger.Merge], and the changes that [Ledger.Adopt] makes.
func merge(ctx context.Context, q querier, target string, s Sidecar) (merged Sidecar, changes []change, err error) {
	merged = s
	merged.Ended = slices.Clone(s.Ended)
	if merged.Holds, err = activeHolds(ctx, q, target); err != nil {
		return merged, nil, err
	}
	if merged.Notes, err = activeNotes(ctx, q, target); err != nil {
		return merged, nil, err
	}
	endedElsewhere := func(key string, id int64) bool {
		if key == "" || !slices.Contains(s.Ended, key) {
			return false
		}
		changes = append(changes, change{row{Kind: kindLift, Target: target, RefSeq: id}, liftBody{By: "another ledger"}})
		return true
	}
	merged.Holds = slices.DeleteFunc(merged.Holds, func(h Hold) bool { return endedElsewhere(h.Key, h.ID) })
	merged.Notes = slices.DeleteFunc(merged.Notes, func(n Note) bool { return endedElsewhere(n.Key, n.ID) })
	if len(s.Holds)+len(s.Notes) == 0 {
		return merged, changes, nil
	}

	isActive, err := entryKeys(ctx, q, target)
	isNew := func(kind, key string, body any) bool {
		active, known := isActive[key]
		if !known {
			changes = append(changes, change{row{Kind: kind, Target: target}, body})
		} else if !active {
			merged.Ended = append(merged.Ended, key)
		}
		return !known
	}
	for _, h := range s.Holds {
		if isNew(kindHold, h.Key, h) {
			merged.Holds = append(merged.Holds, h)
		}
	}
	for _, n := range s.Notes {
		if isNew(kindNote, n.Key, n) {
			merged.Notes = append(merged.Notes, n)
		}
	}
	return merged, changes, err
}

// entryKeys returns the key of every hold and note of a target, and whether it is active.
func entryKeys(ctx context.Context, q querier, target string) (map[string]bool, error) {
	type entry struct {
		Key string `json:"key"`
	}
	isActive := make(map[string]bool)
	for _, active := range []bool{false, true} {
		condition := "kind IN ('" + kindHold + "', '" + kindNote + "')"
		if active {
			condition = "((" + activeHoldSQL + ") OR (" + activeNoteSQL + "))"
		}
		entries, err := readBodies(ctx, q, target, condition, func(*entry, row) {})
		if err != nil {
			return nil, err
		}
		for _, e := range entries {
			isActive[e.Key] = active
		}
	}
	return isActive, nil
}
