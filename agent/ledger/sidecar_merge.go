package ledger

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"
)

// Merge returns s with the active holds and notes of both s and the ledger. Those that
// only s has have no ID. A give-up is not among them, because the file must not release log.
// It changes nothing, and l may be nil. For sameLog, see [Ledger.SameLog].
func (l *Ledger) Merge(ctx context.Context, target string, s Sidecar, sameLog ...string) (Sidecar, error) {
	if l == nil {
		return s, nil
	}
	m, err := merge(ctx, l.db, target, sameLog, s)
	if err != nil {
		return s, fmt.Errorf("reading the holds and notes of %s: %w", target, err)
	}
	return m.result, nil
}

// UnsharedEntry names a hold or note of the target that keeps log at now and that s lacks, as in
// "hold 7". It returns "" if there is none.
func (l *Ledger) UnsharedEntry(ctx context.Context, target string, s Sidecar, now time.Time) (string, error) {
	merged, err := l.Merge(ctx, target, s)
	if err != nil {
		return "", err
	}
	merged.dropIdleEntries(now)
	for _, h := range merged.Holds {
		if !slices.ContainsFunc(s.Holds, func(shared Hold) bool { return shared.Key == h.Key }) {
			return fmt.Sprintf("hold %d", h.ID), nil
		}
	}
	for _, n := range merged.Notes {
		if !slices.ContainsFunc(s.Notes, func(shared Note) bool { return shared.Key == n.Key }) {
			return fmt.Sprintf("note %d", n.ID), nil
		}
	}
	return "", nil
}

// Adopt adds the holds and notes that only s has to the ledger, so that they can be listed
// and ended here. It ends those that s has ended, and records each as an [EndedEntry],
// unless it was ended in this ledger. They end on the targets in sameLog too.
func (l *Ledger) Adopt(ctx context.Context, target string, s Sidecar, sameLog ...string) error {
	m, err := merge(ctx, l.db, target, sameLog, s)
	if err != nil || len(m.added)+len(m.ended)+len(m.replaced) == 0 {
		return err
	}
	err = l.update(ctx, "adopting the holds and notes of "+target, func(w *writeTx) error { return w.adopt(target, sameLog, s) })
	if err != nil {
		return err
	}
	return l.updateHead(ctx)
}

// adoptedTask is the task of the rows of holds and notes that came from a sidecar.
const adoptedTask = "(adopted)"

// maxAdoptedPerDay keeps one target from filling the ledger, in which holds and notes never
// expire. An entry that is not adopted is honoured all the same.
const maxAdoptedPerDay = 1000

func (w *writeTx) adopt(target string, sameLog []string, s Sidecar) error {
	m, err := merge(w.ctx, w.tx, target, sameLog, s)
	if err != nil {
		return err
	}
	unexplained, err := unexplainedEndings(w.ctx, w.tx, m.ended)
	if err != nil {
		return err
	}
	for _, e := range unexplained {
		if _, err := w.appendJSON(row{Kind: kindEnded, Target: target, RefSeq: e.ID}, e); err != nil {
			return err
		}
	}
	for _, e := range m.ended {
		if e.IsSuperseded { // it counts again if the later note ends
			continue
		}
		if err := w.lift(e.target, e.ID, liftBody{By: cmp.Or(e.By, "another ledger")}); err != nil {
			return err
		}
	}
	if err := w.liftReplaced(m.replaced, "another ledger"); err != nil {
		return err
	}
	var today int
	err = w.tx.QueryRowContext(w.ctx, "SELECT count(*) FROM audit_log WHERE "+entrySQL+" AND target = ? AND task = ? AND at LIKE ?",
		target, adoptedTask, w.now.UTC().Format(time.DateOnly)+"%").Scan(&today)
	if err != nil {
		return err
	}
	for i, entry := range m.added {
		if today+i >= maxAdoptedPerDay {
			break
		}
		r := row{Kind: entry.kind, Target: target, Task: adoptedTask}
		if n, isNote := entry.body.(Note); isNote && n.isBackupDone() {
			r.Run = routineRun
		}
		if _, err := w.appendJSON(r, entry.body); err != nil {
			return err
		}
	}
	return nil
}

// EndedEntry is a hold or note of this ledger that a sidecar has ended.
type EndedEntry struct {
	Ending
	ID    int64     `json:"id"`
	Kind  string    `json:"kind"`           // "hold" or "note"
	Text  string    `json:"text,omitempty"` // the reason of a hold, or the text of a note
	Until time.Time `json:"until,omitzero"` // when a hold would have expired
	// IsSuperseded is set for a replayed note that a later one has replaced.
	IsSuperseded bool `json:"is_superseded,omitempty"`

	seq    int64  // 0 until it is recorded
	key    string // empty once it is recorded
	target string // likewise
}

func (e EndedEntry) identity() entryIdentity { return entryIdentity{e.ID, e.key} }

// unexplainedEndings omits the entries that this ledger has ended itself, under another target. The
// instances of a queue manager adopt each other's entries. It returns one entry for each hold or note.
func unexplainedEndings(ctx context.Context, q querier, ended []EndedEntry) ([]EndedEntry, error) {
	if len(ended) == 0 {
		return nil, nil
	}
	ended = distinct(slices.Clone(ended))
	err := forEachRow(ctx, q, func(rows *sql.Rows) error {
		var body []byte
		if err := rows.Scan(&body); err != nil {
			return err
		}
		var lifted struct {
			Key string `json:"key"`
		}
		if json.Unmarshal(body, &lifted) == nil && lifted.Key != "" { // the ledger's verification reports damage
			ended = slices.DeleteFunc(ended, func(e EndedEntry) bool { return e.key == lifted.Key })
		}
		return nil
	}, "SELECT body FROM audit_log WHERE "+entrySQL+" AND seq IN (SELECT ref_seq FROM audit_log WHERE kind = '"+kindLift+"')")
	return ended, err
}

// UnreportedEndings returns the entries that a sidecar has ended, or that s would end, except
// those that were passed to [Ledger.MarkReported].
func (l *Ledger) UnreportedEndings(ctx context.Context, target string, s Sidecar, sameLog ...string) ([]EndedEntry, error) {
	recorded, err := readEntries(ctx, l.db, target, sameLog, func(ctx context.Context, q querier, name string) ([]EndedEntry, error) {
		return readBodies(ctx, q, name, "kind = '"+kindEnded+"' AND "+notClearedSQL, func(e *EndedEntry, r row) { e.seq = r.Seq })
	})
	if err != nil {
		return nil, err
	}
	m, err := merge(ctx, l.db, target, sameLog, s)
	if err != nil {
		return nil, err
	}
	pending, err := unexplainedEndings(ctx, l.db, m.ended)
	return append(recorded, pending...), err
}

// MarkReported records that a run has warned of the entries.
func (l *Ledger) MarkReported(ctx context.Context, entries []EndedEntry) error {
	if len(entries) == 0 {
		return nil
	}
	return l.update(ctx, "recording the warning about ended holds and notes", func(w *writeTx) error {
		for _, e := range entries {
			if _, err := w.appendRow(row{Kind: kindClear, RefSeq: e.seq}); err != nil {
				return err
			}
		}
		return nil
	})
}

// merger holds the result of [Ledger.Merge], and the changes that [Ledger.Adopt] makes.
type merger struct {
	result Sidecar
	added  []addedEntry
	ended  []EndedEntry
	known  map[string]*entryState // by key
	// replaced has the ledger's backup-done notes that a later one has replaced.
	replaced []Note
}

type addedEntry struct {
	kind string
	body any
}

func merge(ctx context.Context, q querier, target string, sameLog []string, s Sidecar) (*merger, error) {
	holds, err := readEntries(ctx, q, target, sameLog, activeHolds)
	if err != nil {
		return nil, err
	}
	notes, err := readEntries(ctx, q, target, sameLog, activeNotes)
	if err != nil {
		return nil, err
	}
	m := &merger{result: s}
	m.result.Ended = slices.Clone(s.Ended)
	m.result.Endings = make(map[string]Ending)
	maps.Copy(m.result.Endings, s.Endings)
	holds = slices.DeleteFunc(holds, func(h Hold) bool {
		return m.end(h.Key, EndedEntry{ID: h.ID, Kind: kindHold, Text: h.Reason, Until: h.Until, target: h.Target})
	})
	notes = slices.DeleteFunc(notes, func(n Note) bool {
		return n.IsGiveUp() || m.end(s.endingOfBackup(n), EndedEntry{ID: n.ID, Kind: kindNote, Text: n.Text, target: n.Target})
	})
	m.result.Holds = distinct(holds)
	m.result.Notes = distinct(slices.Clone(notes))
	if len(s.Holds)+len(s.Notes) == 0 {
		m.dropReplacedBackups(notes)
		return m, nil
	}

	m.known, err = readEntryStates(ctx, q, target, sameLog)
	if err != nil {
		return nil, err
	}
	before := lastReplays(m.result.Notes)
	for _, h := range s.Holds {
		if m.add(kindHold, h.Key, h) {
			m.result.Holds = append(m.result.Holds, h)
		}
	}
	for _, n := range s.Notes {
		if m.add(kindNote, n.Key, n) {
			m.result.Notes = append(m.result.Notes, n)
		}
	}
	m.findSuperseded(before)
	m.dropReplacedBackups(notes)
	return m, nil
}

// end reports whether the sidecar ends an active entry of the ledger.
func (m *merger) end(key string, entry EndedEntry) bool {
	if key == "" || !slices.Contains(m.result.Ended, key) {
		return false
	}
	entry.Ending = m.result.Endings[key]
	entry.key = key
	m.ended = append(m.ended, entry)
	return true
}

// add reports whether an entry of the sidecar is new to the ledger.
func (m *merger) add(kind, key string, body any) bool {
	state, isKnown := m.known[key]
	switch {
	case !isKnown, state.active > 0 && !state.isOnTarget && !slices.Contains(m.result.Ended, key):
		m.added = append(m.added, addedEntry{kind, body})
	case state.active == 0 && !state.isReplaced && !slices.Contains(m.result.Ended, key):
		m.result.Ended = append(m.result.Ended, key)
		m.result.Endings[key] = state.ending
	}
	return !isKnown
}

// findSuperseded finds the one way in which an added entry removes protection: only the last
// replayed note of a site counts. A partner that advances its own notes is routine, so only
// notes that were made in this ledger are reported. before is from [lastReplays].
func (m *merger) findSuperseded(before map[string]Note) {
	after := lastReplays(m.result.Notes)
	for _, site := range slices.Sorted(maps.Keys(before)) {
		old := before[site]
		last := after[site]
		state := m.known[old.Key]
		if last.Key != old.Key && state != nil && !state.isAdopted && !state.isSuperseded {
			m.ended = append(m.ended, EndedEntry{By: last.By, At: last.At, ID: old.ID, Kind: kindNote, Text: site, IsSuperseded: true})
		}
	}
}

const entrySQL = "kind IN ('" + kindHold + "', '" + kindNote + "')"

// entryState is what the ledger has recorded about a hold or note, on all targets with its log.
type entryState struct {
	isOnTarget    bool // not only on the other targets
	isAdopted     bool // it was made in another ledger
	isSuperseded  bool
	isReplaced    bool      // by a later backup, so that its end needs no entry in the sidecar
	backupNotedAt time.Time // see [Ending]
	active        int       // how many of its entries are active
	ending        Ending
}

// readEntryStates returns the state of every hold and note of a target's log, by key.
func readEntryStates(ctx context.Context, q querier, target string, sameLog []string) (map[string]*entryState, error) {
	rows, err := readEntries(ctx, q, target, sameLog, func(ctx context.Context, q querier, name string) ([]row, error) {
		return queryAll(ctx, q, scanRow, "SELECT "+rowColumns+" FROM audit_log WHERE target = ? AND kind IN (?, ?, ?, ?) ORDER BY seq",
			name, kindHold, kindNote, kindLift, kindEnded)
	})
	if err != nil {
		return nil, err
	}
	slices.SortFunc(rows, func(a, b row) int { return cmp.Compare(a.Seq, b.Seq) })
	byKey := make(map[string]*entryState)
	byID := make(map[int64]*entryState)
	for _, r := range rows {
		var body struct {
			Key          string    `json:"key"`
			By           string    `json:"by"`
			IsSuperseded bool      `json:"is_superseded"`
			IsReplaced   bool      `json:"replaced"`
			At           time.Time `json:"at"`
		}
		if err := json.Unmarshal(r.Body, &body); err != nil {
			return nil, fmt.Errorf("audit log row %d: %w", r.Seq, err)
		}
		state := byID[r.RefSeq]
		switch {
		case r.Kind == kindHold, r.Kind == kindNote:
			if byKey[body.Key] == nil {
				byKey[body.Key] = &entryState{isAdopted: r.Task == adoptedTask}
			}
			state = byKey[body.Key]
			state.isOnTarget = state.isOnTarget || r.Target == target
			state.active++
			byID[r.Seq] = state
			if r.Run == routineRun {
				state.backupNotedAt = body.At
			}
		case state == nil: // an expired note, or a damaged ledger, which its verification reports
		case r.Kind == kindLift:
			state.active--
			state.ending = Ending{By: body.By, At: r.timestamp()}
			state.isReplaced = r.Run == routineRun
			if !body.IsReplaced {
				state.ending.BackupNotedAt = state.backupNotedAt
			}
		default:
			state.isSuperseded = body.IsSuperseded
		}
	}
	return byKey, nil
}
