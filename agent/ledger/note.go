package ledger

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/agentstate"
)

// NoteKind is the kind of event that a note records.
type NoteKind string

// The kinds of note that can be recorded.
const (
	DataBackup    NoteKind = agentstate.DataBackup
	PageSetBackup NoteKind = agentstate.PageSetBackup
	Saved         NoteKind = agentstate.Saved
	Shipped       NoteKind = agentstate.Shipped
	Replayed      NoteKind = agentstate.Replayed
	GiveUp        NoteKind = agentstate.GiveUp     // only [Ledger.AddGiveUps] records it
	BackupDone    NoteKind = agentstate.BackupDone // only [Ledger.AddBackupDone] records it
)

// ParseNoteKind parses a note kind, ignoring case and surrounding space.
func ParseNoteKind(name string) (NoteKind, error) {
	switch kind := NoteKind(strings.ToLower(strings.TrimSpace(name))); kind {
	case DataBackup, PageSetBackup, Saved, Shipped, Replayed:
		return kind, nil
	default:
		return "", fmt.Errorf("unknown note kind %q; use %s, %s, %s, %s or %s", name, DataBackup, PageSetBackup, Saved, Shipped, Replayed)
	}
}

// ErrNoNote reports that the target has no active note with the given ID.
var ErrNoNote = errors.New("no such active note")

// Note records an event outside mqhk, such as a backup taken by the user's own job, and
// the log position at which it happened. A note is active until [Ledger.EndNote] ends it.
type Note struct {
	ID       int64     `json:"id,omitempty"`
	Target   string    `json:"target,omitempty"`
	Key      string    `json:"key"` // set by AddNote; see [Sidecar]
	At       time.Time `json:"at"`  // by the agent's clock
	Kind     NoteKind  `json:"kind"`
	Library  string    `json:"library,omitempty"`
	Segment  string    `json:"segment,omitempty"`
	Position string    `json:"position,omitempty"` // in the platform's format
	Text     string    `json:"text,omitempty"`
	By       string    `json:"by,omitempty"` // who added the note
	Ended    NoteEnd   `json:"-"`            // zero while the note is active
	// GiveUp is set for a note of that kind.
	GiveUp *GiveUpEntry `json:"give_up,omitempty"`
	// Backup is set for a backup-done note.
	Backup BackupEntry `json:"backup,omitzero"`
	// IsAdopted is set if the note was made in another ledger.
	IsAdopted bool `json:"-"`
	// GivenUpBefore is the time of a give-up that passes the backup; see [Note.IsGivenUpAt].
	GivenUpBefore time.Time `json:"-"`
}

// IsSame reports whether two entries of targets with the same log are one note; see [Ledger.SameLog].
func (n Note) IsSame(other Note) bool { return n.identity().isSame(other.identity()) }

func (n Note) identity() entryIdentity { return entryIdentity{n.ID, n.Key} }

// NoteEnd records that a note no longer applies, for example because the backup has
// expired.
type NoteEnd struct {
	At   time.Time // by the ledger's clock; zero while the note is active
	By   string
	Text string
}

// AddNote records a note and returns it with its ID. n.At defaults to the current time.
// n.Segment may have the form LIBRARY/SEGMENT. A Saved note requires a segment; other
// kinds require a segment or a position, since they would otherwise have no effect.
//
// If the note was recorded but the ledger's head file (see head.go) could not be updated,
// AddNote returns both the note and an error.
func (l *Ledger) AddNote(ctx context.Context, n Note) (Note, error) {
	op := "adding a " + string(n.Kind) + " note for " + n.Target
	if n.At.IsZero() {
		n.At = l.clock()
	}
	n.Key = newKey()
	n.At = normalizeTime(n.At)
	n.Library, n.Segment = splitSegmentName(n.Library, n.Segment)
	n.Position = strings.TrimSpace(n.Position)
	n.Text = strings.TrimSpace(n.Text)
	if err := validateField("target", n.Target, requiredField); err != nil {
		return Note{}, fmt.Errorf("%s: %w", op, InputError{err})
	}
	if err := n.validate(); err != nil {
		return Note{}, fmt.Errorf("%s: %w", op, InputError{err})
	}
	id, err := l.appendAndUpdateHead(ctx, op, row{Kind: kindNote, Target: n.Target}, n)
	if id == 0 {
		return Note{}, err
	}
	n.ID = id
	return n, err
}

func (n Note) validate() error {
	if _, err := ParseNoteKind(string(n.Kind)); err != nil && !n.isBackupDone() {
		return err
	}
	for name, value := range map[string]string{"position": n.Position, "text": n.Text, "by": n.By} {
		if err := validateField(name, value, optionalField); err != nil {
			return err
		}
	}
	switch {
	case n.isBackupDone() && (n.Backup.Started.IsZero() || n.Backup.Started.After(n.At) || n.Key == ""):
		return fmt.Errorf("a %s note requires a key, and a start that is not after its time", n.Kind)
	case n.isBackupDone():
	case n.Segment == "" && n.Kind == Saved:
		return fmt.Errorf("a %s note requires a segment", n.Kind)
	case n.Segment == "" && n.Position == "":
		return errors.New("a segment or a position is required")
	}
	return validateSegmentName(n.Library, n.Segment)
}

// EndNote ends a note, for example when a backup expires and no longer needs the log. by
// names the person who ends it, and text is their comment. It returns ErrNoNote if the
// target has no such active note. The note remains in the audit log. Its entries on the
// targets in sameLog end too.
func (l *Ledger) EndNote(ctx context.Context, target string, id int64, by, text string, sameLog ...string) error {
	op := fmt.Sprintf("ending note %d of %s", id, target)
	text = strings.TrimSpace(text)
	for name, value := range map[string]string{"by": by, "text": text} {
		if err := validateField(name, value, optionalField); err != nil {
			return fmt.Errorf("%s: %w", op, InputError{err})
		}
	}
	err := l.update(ctx, op, func(w *writeTx) error {
		notes, err := readEntries(w.ctx, w.tx, target, sameLog, activeNotes)
		if err != nil {
			return err
		}
		i := slices.IndexFunc(notes, func(n Note) bool { return n.ID == id })
		if i < 0 {
			return ErrNoNote
		}
		_, err = w.endNote(notes[i], append([]string{target}, sameLog...), liftBody{By: by, Text: text})
		return err
	})
	if err != nil {
		return err
	}
	return l.updateHead(ctx)
}

// endNote ends the entries of a note on the targets, and returns them. A give-up ends on all its targets.
func (w *writeTx) endNote(note Note, targets []string, end liftBody) ([]Note, error) {
	if note.GiveUp != nil {
		targets = note.GiveUp.Targets
	}
	entries, err := readEntries(w.ctx, w.tx, targets[0], targets[1:], activeNotes)
	if err != nil {
		return nil, err
	}
	entries = slices.DeleteFunc(entries, func(n Note) bool {
		isReplaced := n.isBackupDone() && note.isBackupDone() && note.replaces(n) // it must not count again
		return !n.IsSame(note) && !isReplaced
	})
	for _, n := range entries {
		if err := w.lift(n.Target, n.ID, end); err != nil {
			return nil, err
		}
	}
	return entries, nil
}

// activeNoteSQL selects the notes to which no lift row refers.
const activeNoteSQL = "kind = '" + kindNote + "' AND NOT EXISTS (SELECT 1 FROM audit_log o WHERE o.kind = '" + kindLift + "' AND o.ref_seq = audit_log.seq)"

// Notes returns the target's active notes, oldest first. It adds the notes that only the targets in
// sameLog have; see [Ledger.SameLog].
func (l *Ledger) Notes(ctx context.Context, target string, sameLog ...string) ([]Note, error) {
	notes, err := readEntries(ctx, l.db, target, sameLog, activeNotes)
	if err != nil {
		return nil, fmt.Errorf("reading the notes of %s: %w", target, err)
	}
	return distinct(notes), nil
}

// AllNotes returns the target's active and ended notes, oldest first.
func (l *Ledger) AllNotes(ctx context.Context, target string) ([]Note, error) {
	notes, err := readBodies(ctx, l.db, target, "kind = '"+kindNote+"'", copyNoteColumns)
	if err != nil {
		return nil, fmt.Errorf("reading the notes of %s: %w", target, err)
	}
	endRows, err := queryAll(ctx, l.db, scanRow, "SELECT "+rowColumns+" FROM audit_log WHERE target = ? AND kind = '"+kindLift+"'", target)
	if err != nil {
		return nil, fmt.Errorf("reading the ended notes of %s: %w", target, err)
	}
	ends := make(map[int64]NoteEnd, len(endRows))
	for _, r := range endRows {
		var body liftBody
		if err := json.Unmarshal(r.Body, &body); err != nil {
			return nil, fmt.Errorf("reading the ended notes of %s: audit log row %d: %w", target, r.Seq, err)
		}
		ends[r.RefSeq] = NoteEnd{At: r.timestamp(), By: body.By, Text: body.Text}
	}
	for i := range notes {
		notes[i].Ended = ends[notes[i].ID]
	}
	return notes, nil
}

func activeNotes(ctx context.Context, q querier, target string) ([]Note, error) {
	return readBodies(ctx, q, target, activeNoteSQL, copyNoteColumns)
}

func copyNoteColumns(n *Note, r row) {
	n.ID = r.Seq
	n.Target = r.Target
	n.IsAdopted = r.Task == adoptedTask
}

// NotesToEnd selects the note with the given ID from a list of active entries and, with older, the
// older notes of its kind and log. oneLog names targets that all have the same log. It returns one
// entry for each note, oldest first, or nil if the ID is not in the list.
func NotesToEnd(notes []Note, id int64, older bool, oneLog ...string) []Note {
	i := slices.IndexFunc(notes, func(n Note) bool { return n.ID == id })
	if i < 0 {
		return nil
	}
	last := notes[i]
	selected := []Note{last}
	for _, n := range notes {
		hasSameLog := n.Target == last.Target || slices.Contains(oneLog, n.Target) && slices.Contains(oneLog, last.Target)
		// After imports from several hosts, a newer note can have a lower ID.
		isOlder := n.ID < id && !n.At.After(last.At)
		if older && isOlder && hasSameLog && n.Kind == last.Kind {
			selected = append(selected, n)
		}
	}
	return distinct(selected)
}
