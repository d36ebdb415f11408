package ledger

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/mq"
)

// AddNote rejects invalid notes. A valid note of each kind is read back unchanged.
func TestNotes(t *testing.T) {
	ctx := context.Background()
	l := mustOpen(t, stateDir(t), Options{})
	for wantText, n := range map[string]Note{
		"unknown note kind":                         {Target: "ORDERS", Kind: "nap", Segment: "A"},
		"requires a segment":                        {Target: "ORDERS", Kind: Saved, Position: "4711"},
		"a segment or a position is required":       {Target: "ORDERS", Kind: Replayed, Text: "all"},
		"target is missing":                         {Kind: Saved, Segment: "A"},
		"position: \"a\\tb\" contains a line break": {Target: "ORDERS", Kind: DataBackup, Position: "a\tb"},
	} {
		if _, err := l.AddNote(ctx, n); err == nil || !strings.Contains(err.Error(), wantText) {
			t.Errorf("AddNote(%+v) returned %v, want an error containing %q", n, err, wantText)
		}
	}
	for _, kind := range []NoteKind{DataBackup, PageSetBackup, Saved, Shipped, Replayed} {
		parsed, err := ParseNoteKind(" " + strings.ToUpper(string(kind)))
		must(t, err)
		note, err := l.AddNote(ctx, Note{Target: "ORDERS", Kind: parsed, Segment: "QMORDERS/AMQA000001", Position: "2026-05-27 14.05.35", Text: "t"})
		must(t, err)
		all, err := l.Notes(ctx, "ORDERS")
		must(t, err)
		if got := all[len(all)-1]; got != note || got.Kind != kind || got.Library != "QMORDERS" || got.At.IsZero() {
			t.Errorf("newest note: %+v, want %+v", got, note)
		}
	}
}

// EndNote marks a note as no longer valid, for example because its backup tape was
// overwritten. Notes and queries then omit the note, but AllNotes still returns it. A
// hold ID is not accepted as a note ID, or the reverse.
func TestEndNote(t *testing.T) {
	ctx := context.Background()
	clock := newClock()
	l := mustOpen(t, stateDir(t), Options{Clock: clock.Now})
	add := func(target, text string) Note {
		t.Helper()
		note, err := l.AddNote(ctx, Note{Target: target, Kind: DataBackup, Segment: "S0000104.LOG", Text: text})
		must(t, err)
		return note
	}
	june, july, other := add("QM1", "june"), add("QM1", "july"), add("QM2", "june")
	hold, err := l.AddHold(ctx, Hold{Target: "QM1", Reason: "case 4711"})
	must(t, err)
	// These are a note of another target, a hold, the ledger's first row, a row that does
	// not exist, and a note with the wrong target.
	for _, invalid := range []struct {
		target string
		id     int64
	}{{"QM1", other.ID}, {"QM1", hold.ID}, {"QM1", 1}, {"QM1", 4711}, {"QM2", june.ID}} {
		if err := l.EndNote(ctx, invalid.target, invalid.id, "operator", ""); !errors.Is(err, ErrNoNote) {
			t.Errorf("ending note %d of %s: got %v, want ErrNoNote", invalid.id, invalid.target, err)
		}
	}
	if err := l.EndNote(ctx, "QM1", june.ID, "operator", "a\nb"); err == nil || !strings.Contains(err.Error(), "line break") {
		t.Errorf("ending a note with two lines of text: got %v, want an error about the line break", err)
	}
	if err := l.LiftHold(ctx, june.ID, "operator"); !errors.Is(err, ErrNoHold) {
		t.Errorf("lifting a note as a hold: got %v, want ErrNoHold", err)
	}
	must(t, l.EndNote(ctx, "QM1", june.ID, "operator", " tape overwritten "))
	if err := l.EndNote(ctx, "QM1", june.ID, "operator", ""); !errors.Is(err, ErrNoNote) {
		t.Errorf("ending a note twice: got %v, want ErrNoNote", err)
	}
	ended := june
	ended.Ended = NoteEnd{At: normalizeTime(clock.Now()), By: "operator", Text: "tape overwritten"}
	active, err := l.Notes(ctx, "QM1")
	must(t, err)
	if len(active) != 1 || active[0] != july {
		t.Errorf("active notes %+v, want %+v", active, july)
	}
	all, err := l.AllNotes(ctx, "QM1")
	must(t, err)
	if len(all) != 2 || all[0] != ended || all[1] != july {
		t.Errorf("AllNotes returned %+v, want %+v and %+v", all, ended, july)
	}
	response, err := l.Query(ctx, mq.Query{Language: mq.Note, QueueManager: "QM1", Text: agentstate.NotesQuery})
	must(t, err)
	if text := string(response.Body); strings.Contains(text, "june") || !strings.Contains(text, "july") {
		t.Errorf("got response %q, want only the note \"july\"", text)
	}
	if holds, err := l.Holds(ctx, "QM1"); err != nil || len(holds) != 1 {
		t.Errorf("holds after ending a note: %+v, %v", holds, err)
	}
	if _, err := l.Verify(ctx); err != nil {
		t.Error(err)
	}
}
