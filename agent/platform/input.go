package platform

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

// InputParser is the part of a [Driver] that validates an operator's input: segment names
// and notes (see [Note]).
type InputParser interface {
	// ParseSegment returns the canonical form of a non-empty segment name, which may be
	// in upper or lower case. An invalid name is an error, because a hold or note on it
	// would retain either nothing or everything.
	ParseSegment(name string) (string, error)

	// ParseRange returns the canonical form of an argument of "mqhk restore": a segment
	// name or a range A..B.
	ParseRange(text string) (string, error)

	// ResolveNote validates a request and returns the notes to record for it. If the
	// request gives no log position, ResolveNote reads the position from source. An
	// invalid request results in an [InvalidNoteError].
	ResolveNote(ctx context.Context, source NoteSource, target mq.Target, request NoteRequest) (NoteSet, error)
}

// Note records that a job outside mqhk, such as a backup, has run, and its position in
// the log.
type Note struct {
	ID           int64 // zero until the note is recorded
	QueueManager string
	Kind         string
	At           time.Time // on the agent's clock
	// name of the segment that the note refers to, if any
	Segment string
	// position in the log, if any, such as an RBA (byte address) on z/OS
	Position string
	Text     string
}

// NoteRequest is a note as the operator entered it. The field QueueManager of its Note
// holds the target's name, even if the target is a queue-sharing group.
type NoteRequest struct {
	Note
	Member         string // limits the note to one member of a queue-sharing group
	FromTranscript bool   // the operator named a transcript to read positions from
}

// NoteSet is the result of [InputParser.ResolveNote].
type NoteSet struct {
	Notes []Note

	// PerMember is set if Notes has a note for each member of a queue-sharing group.
	// Otherwise Notes has exactly one element.
	PerMember bool
}

// NoteSource provides the data from which a driver completes a note.
type NoteSource interface {
	// Query calls read with a read-only connection to the target.
	Query(ctx context.Context, read func(context.Context, mq.Querier) error) error

	// Inventory observes the target's log.
	Inventory(ctx context.Context) (recovery.Inventory, error)

	// Notes returns the active notes of a queue manager.
	Notes(ctx context.Context, queueManager string) ([]Note, error)

	// Warn logs a problem that does not prevent the note. args are as in log/slog.
	Warn(message string, args ...any)
}

// InvalidNoteError reports a mistake in a [NoteRequest].
type InvalidNoteError struct{ Reason string }

func (e *InvalidNoteError) Error() string { return e.Reason }

// InvalidNotef returns an [InvalidNoteError] with a formatted reason.
func InvalidNotef(format string, args ...any) error {
	return &InvalidNoteError{fmt.Sprintf(format, args...)}
}

// ResolveSegmentNote implements [InputParser.ResolveNote] for a platform whose notes name a
// segment, from which the log is kept. A position is free text there.
//
// A data backup with neither segment nor position is taken to start now. backupStart
// returns both for it, from the current recovery points.
func ResolveSegmentNote(ctx context.Context, parser InputParser, source NoteSource, target mq.Target, r NoteRequest,
	backupStart func(recovery.Inventory) (segment, position string, err error)) (NoteSet, error) {
	note, err := r.SingleNote(parser, target)
	noun := target.Platform.SegmentNoun()
	switch {
	case r.Kind == agentstate.PageSetBackup:
		return NoteSet{}, InvalidNotef("%s note for %s: only z/OS has page sets; note a backup of the data as %s", r.Kind, target, agentstate.DataBackup)
	case err != nil || note.Segment != "":
		return NoteSet{Notes: []Note{note}}, err
	case note.Kind != agentstate.DataBackup || note.Position != "":
		return NoteSet{}, InvalidNotef("%s note for %s names no %s: add --segment NAME", note.Kind, target, noun)
	}
	inventory, err := source.Inventory(ctx)
	if err == nil && inventory.IsCircular() {
		return NoteSet{}, fmt.Errorf("no note recorded for %s: a note protects nothing there, because the log is circular, "+
			"and no backup can be rolled forward", target.Name)
	}
	if err == nil {
		note.Segment, note.Position, err = backupStart(inventory)
	}
	if err != nil {
		return NoteSet{}, fmt.Errorf("no note recorded for %s: %w; name the oldest %s that the backup needs with --segment", target.Name, err, noun)
	}
	return NoteSet{Notes: []Note{note}}, nil
}

// SingleNote validates r as a note on a single queue manager (not a queue-sharing group),
// and returns the note with its segment name in canonical form.
func (r NoteRequest) SingleNote(parser InputParser, target mq.Target) (Note, error) {
	if r.FromTranscript || r.Member != "" {
		return Note{}, InvalidNotef("%s: --transcript and --member are for a sharing group", target)
	}
	segment, err := ParseOptionalSegment(parser, r.Note.Segment)
	if err != nil {
		return Note{}, InvalidNotef("%s note for %s: %v", r.Kind, target, err)
	}
	note := r.Note
	note.Segment = segment
	return note, nil
}

// ParseOptionalSegment is like [InputParser.ParseSegment], but ignores surrounding
// spaces and accepts an empty name.
func ParseOptionalSegment(parser InputParser, name string) (string, error) {
	name = strings.TrimSpace(name)
	if name == "" {
		return "", nil
	}
	return parser.ParseSegment(name)
}
