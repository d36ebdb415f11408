package service

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

// NoteRequest is the input of [Service.AddNote].
type NoteRequest struct {
	Source
	Target   string
	Kind     ledger.NoteKind
	Member   string // limits the note to one member of a queue-sharing group
	Segment  string // name of the receiver or extent that the note refers to
	Position string // log position that the note refers to, such as an RBA on z/OS
	Text     string // the operator's comment
}

// Note describes a note: an operator's entry in the ledger about an event outside mqhk,
// such as a backup, together with its position in the log. A note is active until an
// operator ends it.
type Note struct {
	ID       int64     `json:"id"`
	Target   string    `json:"target"`
	Kind     string    `json:"kind"`
	Library  string    `json:"library,omitempty"`
	Segment  string    `json:"segment,omitempty"`
	Position string    `json:"position,omitempty"`
	Text     string    `json:"text,omitempty"`
	By       string    `json:"by"`
	At       time.Time `json:"at"`
	Ended    *NoteEnd  `json:"ended,omitempty"` // nil while the note is active
}

// NoteEnd says when and by whom a note was ended.
type NoteEnd struct {
	At   time.Time `json:"at"` // on this machine's clock
	By   string    `json:"by"`
	Text string    `json:"text,omitempty"`
}

func newNote(n ledger.Note, zone *time.Location) Note {
	note := Note{
		ID: n.ID, Target: n.Target, Kind: string(n.Kind), Library: n.Library, Segment: n.Segment,
		Position: n.Position, Text: n.Text, By: n.By, At: n.At.In(zone),
	}
	if !n.Ended.At.IsZero() {
		note.Ended = &NoteEnd{At: n.Ended.At, By: n.Ended.By, Text: n.Ended.Text}
	}
	return note
}

// AddedNotes is the result of [Service.AddNote].
type AddedNotes struct {
	Notes []Note `json:"notes"`
	Receipt

	// PerMember is set if Notes has one note for each member of a queue-sharing group.
	// Otherwise Notes has exactly one element.
	PerMember bool `json:"-"`
}

// AddNote records a note. If the request has no log position, the platform's driver may
// read the position from the target.
func (s *Service) AddNote(ctx context.Context, request NoteRequest) (AddedNotes, error) {
	s = s.forSource(request.Source)
	target, err := s.resolveEntryTarget(ctx, request.Source, request.Target)
	if err != nil {
		return AddedNotes{}, err
	}
	source := &noteSource{service: s, target: target}
	defer func() { s.CloseLedger(source.ledger) }()
	resolved, err := target.driver.ResolveNote(ctx, source, target.Target, platform.NoteRequest{
		Note: platform.Note{
			QueueManager: target.Name, Kind: string(request.Kind), At: target.now,
			Segment: request.Segment, Position: request.Position, Text: request.Text,
		},
		Member: request.Member, FromTranscript: request.Transcript != "",
	})
	switch {
	case source.openErr != nil:
		return AddedNotes{}, source.openErr
	case errors.As(err, new(*platform.InvalidNoteError)):
		return AddedNotes{}, InvalidError(err)
	case err != nil:
		return AddedNotes{}, ClassifyLedgerError(err)
	}

	l, err := source.OpenLedger(ctx)
	if err != nil {
		return AddedNotes{}, err
	}
	result := AddedNotes{PerMember: resolved.PerMember}
	var headErr error
	for _, n := range resolved.Notes {
		note, err := l.AddNote(ctx, ledger.Note{
			Target: n.QueueManager, At: n.At, Kind: request.Kind, Segment: n.Segment, Position: n.Position, Text: n.Text, By: CurrentUser(),
		})
		if note.ID == 0 {
			return AddedNotes{}, classifyEntryError(err)
		}
		headErr = err
		result.Notes = append(result.Notes, newNote(note, n.At.Location()))
	}
	// Warn the operator if the note may not have the intended effect, for example because
	// it names a segment that the target does not have.
	var check entryCheck
	if !resolved.PerMember {
		retainsLog := request.Kind == ledger.DataBackup || request.Kind == ledger.Replayed
		check = entryCheck{segment: resolved.Notes[0].Segment, adviceIfMissing: "is the name right?", retainsLog: retainsLog}
	}
	result.Receipt = target.checkEntry(ctx, l, l.Location(), headErr, check)
	return result, nil
}

// noteSource implements [platform.NoteSource], which gives a platform's driver the data
// that it needs to complete a note. It opens the ledger on first use, so that an invalid
// request does not create a ledger.
type noteSource struct {
	service *Service
	target  entryTarget
	ledger  *ledger.Ledger
	openErr error
}

func (n *noteSource) OpenLedger(ctx context.Context) (*ledger.Ledger, error) {
	if n.ledger == nil && n.openErr == nil {
		n.ledger, n.openErr = n.service.OpenLedger(ctx)
	}
	return n.ledger, n.openErr
}

// Query implements [platform.NoteSource].
func (n *noteSource) Query(ctx context.Context, read func(context.Context, mq.Querier) error) error {
	return queryTarget(ctx, n.target.targets, n.target.Target, read)
}

// Inventory implements [platform.NoteSource].
func (n *noteSource) Inventory(ctx context.Context) (recovery.Inventory, error) {
	l, err := n.OpenLedger(ctx)
	if err != nil {
		return recovery.Inventory{}, err
	}
	return n.target.readInventory(ctx, l)
}

// Notes implements [platform.NoteSource].
func (n *noteSource) Notes(ctx context.Context, queueManager string) ([]platform.Note, error) {
	l, err := n.OpenLedger(ctx)
	if err != nil {
		return nil, err
	}
	recorded, err := l.Notes(ctx, queueManager)
	var notes []platform.Note
	for _, r := range recorded {
		notes = append(notes, platform.Note{
			ID: r.ID, QueueManager: r.Target, Kind: string(r.Kind), At: r.At, Segment: r.Segment, Position: r.Position, Text: r.Text,
		})
	}
	return notes, err
}

// Warn implements [platform.NoteSource].
func (n *noteSource) Warn(message string, args ...any) {
	n.service.Log.Warn(message, args...) //nolint:sloglint // the drivers pass constants
}

// Notes returns the notes on the matching targets and their members.
func (s *Service) Notes(ctx context.Context, source Source, patterns []string, includeEnded bool) ([]Note, error) {
	s = s.forSource(source)
	targets, err := s.resolveTargets(ctx, s.loadEmergencyConfig(), source, patterns)
	if err != nil {
		return nil, err
	}
	notes := []Note{}
	err = s.readLedger(ctx, func(l *ledger.Ledger, _ string) error {
		if l == nil {
			return nil
		}
		for _, target := range targets.list {
			recorded, err := readNotes(ctx, l, target, includeEnded)
			if err != nil {
				return err
			}
			if len(recorded) == 0 {
				continue // skip reading the target's clock, which may have to open an estate
			}
			now, err := targets.now(ctx, target)
			if err != nil {
				return err
			}
			for _, n := range recorded {
				notes = append(notes, newNote(n, now.Location()))
			}
		}
		return nil
	})
	return notes, err
}

func readNotes(ctx context.Context, l *ledger.Ledger, target mq.Target, includeEnded bool) ([]ledger.Note, error) {
	read := l.Notes
	if includeEnded {
		read = l.AllNotes
	}
	var all []ledger.Note
	for _, name := range append([]string{target.Name}, target.Members...) {
		notes, err := read(ctx, name)
		if err != nil {
			return nil, err
		}
		all = append(all, notes...)
	}
	return all, nil
}

// EndNoteRequest is the input of [Service.EndNote].
type EndNoteRequest struct {
	Source
	Target string
	ID     int64
	Older  bool // also end all older notes of the same kind
	Text   string
}

// EndedNotes is the result of [Service.EndNote].
type EndedNotes struct {
	IDs    []int64 `json:"ended"`
	Ledger string  `json:"ledger"` // directory
	Target string  `json:"target"` // for a group, the member that owns the notes
}

// EndNote marks a note as no longer applicable, for example because its backup has
// expired. Log segments are then no longer kept for it.
func (s *Service) EndNote(ctx context.Context, request EndNoteRequest) (result EndedNotes, err error) {
	target, err := s.resolveEntryTarget(ctx, request.Source, request.Target)
	if err != nil {
		return result, err
	}
	err = s.updateLedger(ctx, func(l *ledger.Ledger, dir string) (err error) {
		result.Ledger = dir
		if result.Target, err = noteOwner(ctx, l, target.Target, request.ID); err != nil {
			return err
		}
		if request.Older {
			if result.IDs, err = olderNotes(ctx, l, result.Target, request.ID); err != nil {
				return err
			}
		}
		// End the oldest note first. If this is interrupted, the notes that remain active
		// are the newer ones, and their part of the log is still retained.
		result.IDs = append(result.IDs, request.ID)
		for _, id := range result.IDs {
			switch err := l.EndNote(ctx, result.Target, id, CurrentUser(), request.Text); {
			case errors.Is(err, ledger.ErrNoNote):
				return fmt.Errorf("in the ledger in %s: %w", dir, err)
			case err != nil:
				return classifyEntryError(err)
			}
		}
		s.shareEnd(ctx, l, target)
		return nil
	})
	return result, err
}

// noteOwner returns the name under which note id is recorded: that of a member of target,
// or else that of target itself.
func noteOwner(ctx context.Context, l *ledger.Ledger, target mq.Target, id int64) (string, error) {
	for _, member := range target.Members {
		notes, err := l.Notes(ctx, member)
		if err != nil {
			return "", err
		}
		if slices.ContainsFunc(notes, func(n ledger.Note) bool { return n.ID == id }) {
			return member, nil
		}
	}
	return target.Name, nil
}

// olderNotes returns the IDs of the active notes that are older than note id and of the
// same kind.
func olderNotes(ctx context.Context, l *ledger.Ledger, target string, id int64) ([]int64, error) {
	notes, err := l.Notes(ctx, target)
	i := slices.IndexFunc(notes, func(n ledger.Note) bool { return n.ID == id })
	if err != nil || i < 0 {
		return nil, err
	}
	var ids []int64
	for _, n := range notes {
		// After imports from several hosts, a newer note can have a lower ID.
		if n.Kind == notes[i].Kind && n.ID < id && !n.At.After(notes[i].At) {
			ids = append(ids, n.ID)
		}
	}
	return ids, nil
}
