package service

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/internal/drivers"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/policies"
)

// Receipt tells the operator what was recorded in which ledger, and warns if it may not have
// the intended effect.
type Receipt struct {
	Hold     Hold          `json:"hold,omitzero"`
	Lifted   []ledger.Hold `json:"lifted,omitempty"`
	Notes    []ledger.Note `json:"notes,omitempty"`
	Ledger   string        `json:"ledger"` // directory or database
	Warnings []string      `json:"warnings,omitempty"`
	// UsableSince has, for each target of a give-up, the time after which a backup must have been started
	// to stay usable. It lacks a target whose recovery window is "0s", or for which mqhk cannot tell.
	UsableSince map[string]time.Time `json:"usable_since,omitempty"`
	// IsUnchanged is set if a backup was not noted, because the note in Notes has no earlier start.
	IsUnchanged bool `json:"unchanged,omitempty"`
	// Unprotected says why the log that the entry needs can be lost although it was recorded.
	Unprotected string `json:"unprotected,omitempty"`
	// Unreached says why no run on the target may ever see the entry.
	Unreached string `json:"unreached,omitempty"`
}

// Hold is a hold that has not been lifted, in the time zone of the agent's clock.
type Hold struct {
	ledger.Hold
	Active bool `json:"active"` // it has not expired
}

func newHold(h ledger.Hold, now time.Time) Hold {
	h.Since = h.Since.In(now.Location())
	h.Until = h.Until.In(now.Location())
	return Hold{h, !h.Expired(now)}
}

// AddHold places a hold with the target, segment and reason of h; see [parseUntil] for its
// end. It works even if the configuration is invalid or the target is unreachable.
func (s *Service) AddHold(ctx context.Context, source Source, h ledger.Hold, until string) (Receipt, error) {
	sess, now, err := s.openForEntry(ctx, source, h.Target)
	if err != nil {
		sess = s.openFromLedger(ctx, source, withoutPlatform(h.Target))
		if sess == nil {
			return Receipt{}, err
		}
		s.Log.Warn("cannot resolve the target; using its name from the ledger", "target", sess.target.Name, "err", err)
		now = time.Now()
		h.Segment = strings.ToUpper(strings.TrimSpace(h.Segment))
	} else {
		segment, err := platform.ParseOptionalSegment(drivers.For(sess.target), h.Segment)
		if err != nil {
			return Receipt{}, InvalidErrorf("--segment of a hold on %s: %v", sess.target, err)
		}
		h.Segment = segment
	}
	h.Target = sess.target.Name
	h.Since = now
	h.By = CurrentUser()
	end, err := parseUntil(until, now)
	if err != nil {
		return Receipt{}, err
	}
	h.Until = end
	l, err := sess.OpenLedger(ctx)
	if err != nil {
		return Receipt{}, err
	}
	sess.state.Ledger = l
	defer sess.close()
	added, err := sess.state.Ledger.AddHold(ctx, h)
	if added.ID == 0 {
		return Receipt{}, ClassifyLedgerError(err)
	}
	receipt := sess.confirm(ctx, err)
	receipt.Hold = newHold(added, now)
	sess.checkLog(ctx, &receipt, h.Segment, "until it is, all segments of the target are held", true /* retainsLog */)
	if receipt.Unprotected != "" { // the hold still stops mqhk, which is its main purpose
		receipt.warnf("%s", receipt.Unprotected)
	}
	return receipt, nil
}

// openForEntry opens the target of a hold or note, and returns the agent's time for it.
func (s *Service) openForEntry(ctx context.Context, source Source, name string) (*Session, time.Time, error) {
	sess, err := s.open(ctx, source.selecting(name), emergency|oneTarget)
	if err != nil {
		return nil, time.Time{}, err
	}
	now, err := sess.targets.now(ctx, sess.target)
	return sess, now, err
}

// openFromLedger returns a session without a connection, or nil unless an earlier run has
// observed the target.
func (s *Service) openFromLedger(ctx context.Context, source Source, name string) *Session {
	if s.CheckConfigUser() != nil { // the caller has the same error
		return nil
	}
	scoped := *s
	scoped.ignoreSimulatorState = source.Transcript != ""
	if l := scoped.openOptionalLedger(ctx); l != nil {
		defer s.CloseLedger(l)
		if known, _ := l.HasObserved(ctx, name); known {
			return &Session{Service: &scoped, target: mq.Target{Name: name}}
		}
	}
	return nil
}

// parseUntil parses the end of a hold: a duration from now, or an RFC 3339 time after
// now. It returns the zero time for an empty text.
func parseUntil(text string, now time.Time) (time.Time, error) {
	if text == "" {
		return time.Time{}, nil
	}
	if err := policies.CheckNotMonths(text); err != nil {
		return time.Time{}, InvalidErrorf("--until %w", err)
	}
	if d, err := policies.ParseDuration(text); err == nil {
		return now.Add(d), nil
	}
	until, err := time.Parse(time.RFC3339, text)
	if err != nil {
		return until, InvalidErrorf("--until %q: write it as 7d, 36h or 2026-06-04T12:00:00+02:00", text)
	}
	if !until.After(now) {
		return until, InvalidErrorf("--until %s is not after the current time, %s", text, now.Format(time.RFC3339))
	}
	return until, nil
}

// Holds returns the holds on the matching targets, including expired ones.
func (s *Service) Holds(ctx context.Context, source Source, patterns []string) ([]Hold, error) {
	sess, err := s.open(ctx, source.selecting(patterns...), emergency|withLedger)
	if err != nil || sess.state.Ledger == nil {
		return []Hold{}, err
	}
	defer sess.close()
	sess.warnIfLedgerBroken(ctx)
	return sess.readHolds(ctx, sess.targets.list)
}

// warnIfLedgerBroken warns that a list of holds or notes may lack some.
func (s *Session) warnIfLedgerBroken(ctx context.Context) {
	if err := s.state.Ledger.VerifyIncrementally(ctx); err != nil {
		s.Log.Warn("this list may be incomplete", "err", err)
	}
}

// readHolds returns the holds on the logs of the targets that have not been lifted.
func (s *Session) readHolds(ctx context.Context, targets []mq.Target) ([]Hold, error) {
	holds := []Hold{}
	isListed := map[int64]bool{}
	for _, target := range targets {
		recorded, err := operation.Env{Ledger: s.state.Ledger}.Holds(ctx, target.Name)
		if err != nil {
			return nil, ClassifyLedgerError(err)
		}
		for _, h := range recorded {
			if isListed[h.ID] { // for another target with the same log
				continue
			}
			isListed[h.ID] = true
			now, err := s.targets.now(ctx, target)
			if err != nil {
				return nil, err
			}
			holds = append(holds, newHold(h, now))
		}
	}
	return holds, nil
}

// ActiveHolds returns the holds that have not expired or been lifted.
func (s *Session) ActiveHolds(ctx context.Context, targets ...mq.Target) ([]Hold, error) {
	holds, err := s.readHolds(ctx, targets)
	return slices.DeleteFunc(holds, func(h Hold) bool { return !h.Active }), err
}

// LiftHold ends a hold on all targets with its log. It returns the entries that it lifted.
func (s *Service) LiftHold(ctx context.Context, id int64) (Receipt, error) {
	var r Receipt
	err := s.updateLedger(ctx, func(l *ledger.Ledger) error {
		r.Ledger = l.Location()
		target, err := l.HoldTarget(ctx, id)
		if err != nil {
			return fmt.Errorf("in the ledger in %s: lifting hold %d: %w", r.Ledger, id, err)
		}
		all, err := readInstances(ctx, l, target)
		if err != nil {
			return err
		}
		before, err := readEach(ctx, all.names(), l.Holds)
		if err != nil {
			return err
		}
		if err := l.LiftHold(ctx, id, CurrentUser(), all.sameLog...); err != nil {
			return fmt.Errorf("in the ledger in %s: %w", r.Ledger, err)
		}
		s.shareEnd(ctx, Source{}, l, all)
		after, err := readEach(ctx, all.names(), l.Holds)
		if err != nil {
			return err
		}
		isLifted := func(h ledger.Hold) bool {
			return slices.ContainsFunc(before, func(named ledger.Hold) bool { return named.ID == id && named.IsSame(h) })
		}
		for _, h := range before {
			switch {
			case !isLifted(h):
			case slices.Contains(after, h):
				r.warnOfRemainder("hold", h.ID, h.Target, target)
			default:
				r.Lifted = append(r.Lifted, h)
			}
		}
		return nil
	})
	return r, err
}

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

// instances are the targets that may have entries of the holds and notes of one target.
type instances struct {
	target  string
	sameLog []string
	// unproved are the other instances. A standby adopts holds and notes from the first day, but is
	// known to have the same log only after a failover.
	unproved []string
}

func readInstances(ctx context.Context, l *ledger.Ledger, target string) (instances, error) {
	watch, err := l.Watch(ctx, target)
	if err != nil {
		return instances{}, err
	}
	sameLog, err := l.SameLog(ctx, target)
	if err != nil {
		return instances{}, err
	}
	unproved := slices.DeleteFunc(watch.OtherInstances(), func(name string) bool { return slices.Contains(sameLog, name) })
	return instances{target, sameLog, unproved}, nil
}

func (i instances) withLog() []string { return append([]string{i.target}, i.sameLog...) }

func (i instances) names() []string { return append(i.withLog(), i.unproved...) }

// readEach returns the holds or notes that are recorded under each of the names. It calls read for
// one target at a time, so that the entries of different targets are not merged.
func readEach[E any](ctx context.Context, names []string, read func(context.Context, string, ...string) ([]E, error)) ([]E, error) {
	var all []E
	for _, name := range names {
		entries, err := read(ctx, name)
		if err != nil {
			return nil, err
		}
		all = append(all, entries...)
	}
	return all, nil
}

// share writes the ledger's holds and notes to the file beside the target's log, where
// other ledgers find them.
func (s *Session) share(ctx context.Context, l *ledger.Ledger) (isShared bool, _ error) {
	if len(s.targets.list) == 0 {
		return false, errors.New("the target is not configured")
	}
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	return s.sidecarEnv(connect.Apply, l).ShareEntries(ctx, s.target)
}

func (s *Session) sidecarEnv(mode connect.Mode, l *ledger.Ledger) operation.Env {
	return operation.Env{Gate: s.gate(mode, s.state), Ledger: l, Log: slog.New(slog.DiscardHandler), Clock: s.targets.now}
}

// shareEnd writes the file beside the log after a hold or note has ended, through any configured
// target with that log. A failure only keeps more log.
//
// An unproved instance that has the same file obeys the end from then on. So it adopts its file at
// once, and its entry is no longer listed. A clone has a file of its own, and keeps its entry.
func (s *Service) shareEnd(ctx context.Context, source Source, l *ledger.Ledger, all instances) {
	var shareErr error
	for _, name := range all.withLog() {
		sess, _, err := s.openForEntry(ctx, source, name)
		if err != nil {
			continue
		}
		_, shareErr = sess.share(ctx, l)
		if shareErr == nil {
			break
		}
	}
	if shareErr != nil {
		s.Log.Warn("hosts with another ledger keep honouring the entry until the next apply here", "target", all.target, "err", shareErr)
		return
	}
	for _, name := range all.unproved {
		sess, _, err := s.openForEntry(ctx, source, name)
		if err != nil {
			continue
		}
		ctx, cancel := context.WithTimeout(ctx, queryTimeout)
		sess.sidecarEnv(connect.Plan, l).FetchAndAdoptSidecar(ctx, sess.target)
		cancel()
	}
}

// warnOfRemainder warns that instance still has a hold or note that has just been ended on target.
// That happens if the two targets are not yet known to have the same log.
func (r *Receipt) warnOfRemainder(kind string, id int64, instance, target string) {
	r.warnf("%s still has this %s, with the ID %d, because mqhk does not know whether %[1]s has the same log as %[4]s; if it has, end that %[2]s too",
		instance, kind, id, target)
}

func (r *Receipt) warnf(format string, args ...any) {
	r.Warnings = append(r.Warnings, fmt.Sprintf(format, args...))
}

// confirm shares a hold or note that is already recorded, so an unreachable target cannot
// delay or undo it. headErr is the error, if any, from updating the head file.
func (s *Session) confirm(ctx context.Context, headErr error) Receipt {
	r := Receipt{Ledger: s.LedgerLocation()}
	if errors.As(headErr, new(*ledger.IntegrityError)) {
		r.warnf("deletion is blocked until you have added all missing holds and notes and run mqhk history accept: %v", errors.Unwrap(headErr))
	} else if headErr != nil {
		r.warnf("%v", headErr)
	}
	isShared, err := s.share(ctx, s.state.Ledger)
	if err != nil {
		r.warnf("%s", operation.NotShared(err))
	}
	switch hasRun, err := s.state.Ledger.HasObserved(ctx, s.target.Name); {
	case hasRun:
	case err != nil:
		r.warnf("%v", err)
	case isShared || s.selection.Transcript != "":
		r.warnf("this ledger has no run on %s: %s", s.target.Name, s.wrongLedgerHint())
	default:
		r.Unreached = s.explainUnreached()
	}
	return r
}

func (s *Session) explainUnreached() string {
	noFile := connect.SidecarName + " beside the log does not have it"
	if s.target.Platform == mq.ZOS {
		noFile = "z/OS has no " + connect.SidecarName + " to pass it on"
	}
	return fmt.Sprintf("the ledger in %s has no run on %s, and %s, so the runs that use another ledger ignore it; %s "+
		"If so, `mqhk run --target %[2]s` makes the first run. If not, repeat this command with the agent's ledger",
		s.LedgerLocation(), s.target.Name, noFile, s.wrongLedgerHint())
}

// checkLog warns, with advice, if the optional segment of a hold or note does not exist. With
// retainsLog it also checks that the queue manager will not remove the segments itself.
func (s *Session) checkLog(ctx context.Context, r *Receipt, segment, advice string, retainsLog bool) {
	var checker platform.ProtectionChecker
	if retainsLog && s.target.Platform != "" { // it is empty if only the ledger knows the target
		checker, _ = drivers.For(s.target).(platform.ProtectionChecker)
	}
	checksProtection := checker != nil
	// Held log may be lost before the next run, so the ledger learns now what there is. It must not
	// learn what a running apply is just deleting. On z/OS, the list is not worth jobs of its own.
	recordsHeldLog := r.Hold.ID != 0 && s.target.Platform != "" && s.state.Ledger.CheckUnclaimed(ctx, s.target.Name, operation.ApplyTask) == nil
	if segment == "" && !checksProtection && (!recordsHeldLog || drivers.TraitsOf(s.target.Platform).ReadsLogOnDemand) {
		return
	}
	name := s.target.Name
	snapshot, err := s.observe(ctx)
	inventory := mergeInventories(snapshot)
	if err == nil && inventory.IsCircular() {
		r.warnf("this protects nothing in the log of %s, because that log is circular: MQ overwrites its files", name)
		if r.Hold.ID != 0 {
			r.warnf("the hold keeps only the FDC and trace files of the host")
		}
		return
	}
	if err == nil && len(inventory.Segments) == 0 {
		err = errors.New("it listed no segments")
	}
	switch {
	case segment == "":
	case err != nil:
		r.warnf("cannot check whether %s lists %s: %v", name, segment, err)
	case !hasSegment(inventory, segment):
		r.warnf("%s is not listed by %s: %s", segment, name, advice)
	}
	if err == nil && recordsHeldLog {
		for _, inv := range snapshot.Inventories {
			_ = s.state.Ledger.RecordKnownSegments(ctx, name, inv) // otherwise the next run does
		}
	}
	if checksProtection && err == nil {
		protection := checker.CheckProtection(ctx, protectionSource{s, snapshot.Directory}, s.target, inventory)
		r.Warnings = append(r.Warnings, protection.Warnings...)
		r.Unprotected = protection.Unprotected
	}
}

// protectionSource implements [platform.ProtectionSource].
type protectionSource struct {
	*Session
	logDirectory string
}

func (s protectionSource) CopyingRule() (recovery.RetentionRule, error) {
	task, ok := s.copyingTask()
	if !ok {
		return recovery.RetentionRule{}, platform.ErrNoCopyingTask
	}
	if local, ok := s.state.Stores[task.Store].(store.Local); ok {
		logPath := s.gate(connect.Plan, s.state).LocalLogPath(s.target, s.logDirectory)
		if err := local.CheckLog(logPath); err != nil {
			return recovery.RetentionRule{}, fmt.Errorf("store %s is unusable: %w", task.Store, err)
		}
	}
	return task.RetentionRule(), nil
}

// copyingTask returns a task in mode apply that can copy the log of the session's target.
func (s *Session) copyingTask() (policies.Task, bool) {
	for _, policy := range SitePolicies(s.Config) {
		for _, task := range tasksOn(s.target, policy) {
			info, hasStore := s.storeInfos[task.Store]
			mayArchive := task.Allow.Has(policies.Capability{Kind: policies.AllowArchive})
			if policy.ModeOf(task) == policies.Apply && mayArchive && hasStore && info.Kind != externalKind {
				return task, true
			}
		}
	}
	return policies.Task{}, false
}

// hasSegment reports whether NAME or LIBRARY/NAME is on the target or in a store.
func hasSegment(inventory recovery.Inventory, name string) bool {
	return slices.ContainsFunc(inventory.Segments, func(s recovery.Segment) bool {
		isCopy := func(c recovery.Copy) bool { return c.Segment == s.ID }
		return (name == s.ID.Name || name == s.ID.String()) && (s.State != recovery.Absent || slices.ContainsFunc(inventory.Copies, isCopy))
	})
}
