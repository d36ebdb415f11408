package service

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/agent/internal/drivers"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

var segmentName = lazyregexp.New(`(?i)^(S\d{7}\.LOG|(\S+/)?AMQ[AB]\d{6})$`)

// AddNote records a note on the target that note.QueueManager selects. If the note has no
// log position, the platform's driver may read it from the target.
func (s *Service) AddNote(ctx context.Context, source Source, note platform.NoteRequest) (Receipt, error) {
	if note.Segment == "" && segmentName.MatchString(note.Text) { // the note would keep too little
		return Receipt{}, InvalidErrorf("%s would be only the note's text; to name the segment, add --segment %[1]s", note.Text)
	}
	sess, now, err := s.openForEntry(ctx, source, note.QueueManager)
	if err != nil {
		return Receipt{}, err
	}
	l, err := sess.OpenLedger(ctx)
	if err != nil {
		return Receipt{}, err
	}
	sess.state.Ledger = l
	defer sess.close()
	note.QueueManager = sess.target.Name
	note.At = now
	note.FromTranscript = source.Transcript != ""
	resolved, err := drivers.For(sess.target).ResolveNote(ctx, noteSource{sess}, sess.target, note)
	if errors.As(err, new(*platform.InvalidNoteError)) {
		return Receipt{}, InvalidError(err)
	} else if err != nil {
		return Receipt{}, ClassifyLedgerError(err)
	}
	kind := ledger.NoteKind(note.Kind)
	added := make([]ledger.Note, len(resolved.Notes))
	for i, n := range resolved.Notes {
		added[i], err = sess.state.Ledger.AddNote(ctx, ledger.Note{
			Target: n.QueueManager, At: n.At, Kind: kind, Segment: n.Segment, Position: n.Position, Text: n.Text, By: CurrentUser(),
		})
		if added[i].ID == 0 {
			return Receipt{}, ClassifyLedgerError(err)
		}
	}
	receipt := sess.confirm(ctx, err)
	receipt.Notes = added
	if !resolved.PerMember {
		advice := "is the name right?"
		if kind == ledger.DataBackup {
			advice += " If neither the disk nor a store has it, the backup cannot be rolled forward, and this note blocks deletion until you end it"
		}
		sess.checkLog(ctx, &receipt, resolved.Notes[0].Segment, advice, kind == ledger.DataBackup || kind == ledger.Replayed)
	}
	return receipt, nil
}

// noteSource implements [platform.NoteSource].
type noteSource struct{ *Session }

func (n noteSource) Inventory(ctx context.Context) (recovery.Inventory, error) {
	snapshot, err := n.observe(ctx)
	return mergeInventories(snapshot), err
}

// mergeInventories returns, for a queue-sharing group, only the segments of all members.
func mergeInventories(snapshot platform.Snapshot) (merged recovery.Inventory) {
	if len(snapshot.Inventories) == 1 {
		return snapshot.Inventories[0]
	}
	for _, inventory := range snapshot.Inventories {
		merged.Segments = append(merged.Segments, inventory.Segments...)
	}
	return merged
}

func (n noteSource) Notes(ctx context.Context, queueManager string) ([]platform.Note, error) {
	notes, err := n.state.Ledger.Notes(ctx, queueManager)
	return platformNotes(notes), err
}

func (n noteSource) Warn(message string, args ...any) {
	n.Log.Warn(message, args...) //nolint:sloglint // the drivers pass constants
}

func platformNotes(recorded []ledger.Note) (notes []platform.Note) {
	for _, n := range recorded {
		notes = append(notes, platform.Note{
			ID: n.ID, QueueManager: n.Target, Kind: string(n.Kind), At: n.At, Segment: n.Segment, Position: n.Position, Text: n.Text,
		})
	}
	return notes
}

// Notes returns the active notes on the logs of the matching targets and their members.
func (s *Service) Notes(ctx context.Context, source Source, patterns []string) ([]ledger.Note, error) {
	sess, err := s.open(ctx, source.selecting(patterns...), emergency|withLedger)
	if err != nil || sess.state.Ledger == nil {
		return []ledger.Note{}, err
	}
	defer sess.close()
	sess.warnIfLedgerBroken(ctx)
	all := []ledger.Note{}
	isListed := map[int64]bool{}
	for _, target := range sess.targets.list {
		for _, name := range append([]string{target.Name}, target.Members...) {
			notes, err := operation.Env{Ledger: sess.state.Ledger}.Notes(ctx, name)
			if err != nil {
				return nil, ClassifyLedgerError(err)
			}
			for _, n := range notes {
				if !isListed[n.ID] { // for another target with the same log
					all = append(all, n)
				}
				isListed[n.ID] = true
			}
		}
	}
	return all, nil
}

// EndNote ends a note on a target or one of its members, so that no log is kept for it. With
// older it also ends the older notes of the same kind. The notes end on all targets with the same
// log. It returns the entries that it ended.
func (s *Service) EndNote(ctx context.Context, source Source, target string, id int64, older bool, text string) (Receipt, error) {
	sess, _, err := s.openForEntry(ctx, source, target)
	if err != nil { // a note must be ended before its target is retired
		sess = s.openFromLedger(ctx, source, withoutPlatform(target))
		if sess == nil {
			return Receipt{}, err
		}
	}
	r := Receipt{Ledger: sess.LedgerLocation()}
	err = sess.updateLedger(ctx, func(l *ledger.Ledger) error {
		all, err := readInstances(ctx, l, sess.target.Name)
		if err != nil {
			return err
		}
		names := slices.Concat(all.names(), sess.target.Members)
		before, err := readEach(ctx, names, l.Notes)
		if err != nil {
			return err
		}
		onLog := slices.DeleteFunc(slices.Clone(before), func(n ledger.Note) bool { return slices.Contains(all.unproved, n.Target) })
		selected := ledger.NotesToEnd(onLog, id, older, all.withLog()...)
		if len(selected) == 0 {
			return fmt.Errorf("in the ledger in %s: ending note %d of %s: %w; it may have ended, as a give-up does when an apply acts on it", r.Ledger, id, target, ledger.ErrNoNote)
		}
		for _, n := range selected { // oldest first, so that the newer ones remain after an interruption
			sameLog, err := l.SameLog(ctx, n.Target)
			if err != nil {
				return err
			}
			if err := l.EndNote(ctx, n.Target, n.ID, CurrentUser(), text, sameLog...); err != nil {
				return err
			}
		}
		s.shareEnd(ctx, source, l, all)
		after, err := readEach(ctx, names, l.Notes)
		if err != nil {
			return err
		}
		for _, n := range before {
			switch {
			case !slices.ContainsFunc(selected, n.IsSame):
			case slices.ContainsFunc(after, func(active ledger.Note) bool { return active.ID == n.ID }):
				r.warnOfRemainder("note", n.ID, n.Target, all.target)
			default:
				r.Notes = append(r.Notes, n)
			}
		}
		return nil
	})
	return r, err
}
