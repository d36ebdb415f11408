package service

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/policies"
)

// GiveUpRequest is the input of [Service.GiveUp].
type GiveUpRequest struct {
	Source
	Targets []string
	Before  string // "now", or a past time with an offset
}

// resolvedGiveUp is the give-up for one log.
type resolvedGiveUp struct {
	note         ledger.Note
	usableSince  time.Time
	passedBackup recovery.LastBackup // the zero value unless the give-up includes the last good backup
}

// GiveUp records that no backup from before a time will be rolled forward. It does so for all targets
// of the request, or for none.
func (s *Service) GiveUp(ctx context.Context, request GiveUpRequest) (Receipt, error) {
	before, err := parseBefore(request.Before)
	if err != nil {
		return Receipt{}, err
	}
	sessions, names, err := s.openForGiveUp(ctx, request)
	if err != nil {
		return Receipt{}, err
	}
	l, err := sessions[0].OpenLedger(ctx)
	if err != nil {
		return Receipt{}, err
	}
	defer s.CloseLedger(l)
	instances, err := checkAllInstancesNamed(ctx, l, names)
	if err != nil {
		return Receipt{}, err
	}

	receipt := Receipt{Ledger: l.Location(), UsableSince: map[string]time.Time{}}
	resolved := map[string]resolvedGiveUp{}
	failures := map[string]error{}
	for _, sess := range sessions {
		sess.state.Ledger = l
		name := sess.target.Name
		giveUp, err := sess.resolveGiveUp(ctx, before)
		if err != nil {
			failures[name] = fmt.Errorf("cannot give up the backups of %s: %w", name, err)
			continue
		}
		resolved[name] = giveUp
		if sess.target.LacksWindow {
			receipt.warnf("no policy sets recovery_window for %s, so mqhk deletes none of its log until one does", name)
		}
	}

	var notes []ledger.Note
	for _, name := range names {
		// A standby, or an instance that this host cannot read, takes the position of the active instance.
		candidates := append([]string{name}, instances[name]...)
		i := slices.IndexFunc(candidates, func(candidate string) bool { return resolved[candidate].note.IsGiveUp() })
		if i < 0 {
			return Receipt{}, failureOf(candidates, failures)
		}
		giveUp := resolved[candidates[i]]
		giveUp.note.GiveUp.Targets = append(giveUp.note.GiveUp.Targets, name)
		if !giveUp.usableSince.IsZero() {
			receipt.UsableSince[name] = giveUp.usableSince
		}
		if !giveUp.passedBackup.IsZero() {
			receipt.warnf("this gives up %s of %s", giveUp.passedBackup, name)
		}
		if i == 0 {
			notes = append(notes, giveUp.note)
		}
	}
	receipt.Notes, err = l.AddGiveUps(ctx, notes)
	if len(receipt.Notes) == 0 {
		return Receipt{}, ClassifyLedgerError(err)
	}
	if err != nil {
		receipt.warnf("%v", err)
	}
	return receipt, nil
}

// parseBefore returns the zero time for "now".
func parseBefore(text string) (time.Time, error) {
	if strings.EqualFold(text, "now") {
		return time.Time{}, nil
	}
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04Z07:00"} {
		if before, err := time.Parse(layout, text); err == nil && !before.IsZero() {
			return before.UTC(), nil
		}
	}
	return time.Time{}, InvalidErrorf("--before %q: write now, or a past time with its offset, such as 2026-06-04T12:00:00+02:00 or 2026-06-04T10:00:00Z", text)
}

// openForGiveUp returns the names of the targets, and a session for each that this host can read. Any other
// must be known to the ledger. The configuration must be valid, because a give-up depends on its windows.
func (s *Service) openForGiveUp(ctx context.Context, request GiveUpRequest) (sessions []*Session, names []string, err error) {
	var openErr error
	for _, name := range request.Targets {
		sess, err := s.open(ctx, request.selecting(name), oneTarget|deferRemoteErrors)
		switch {
		case err == nil:
			name = sess.target.Name
		case s.openFromLedger(ctx, request.Source, withoutPlatform(name)) == nil:
			return nil, nil, err
		default:
			name = withoutPlatform(name)
			openErr = err
		}
		if slices.Contains(names, name) {
			continue
		}
		names = append(names, name)
		if err == nil {
			sessions = append(sessions, sess)
		}
	}
	if len(sessions) == 0 {
		return nil, nil, openErr
	}
	return sessions, names, nil
}

// checkAllInstancesNamed returns the other instances of each target, or an error if names lacks one. An operator
// who gives up the backups of a test system must see that mqhk takes production for the same queue manager.
func checkAllInstancesNamed(ctx context.Context, l *ledger.Ledger, names []string) (map[string][]string, error) {
	instances := map[string][]string{}
	for _, name := range names {
		others, err := l.OtherInstances(ctx, name)
		if err != nil {
			return nil, ClassifyLedgerError(err)
		}
		instances[name] = others
		missing := slices.DeleteFunc(slices.Clone(others), func(other string) bool { return slices.Contains(names, other) })
		if len(missing) > 0 {
			return nil, InvalidErrorf("%s has the same log as %s, as far as mqhk knows; to give up their backups, name them all: mqhk note give-up %s --before TIME",
				name, humanize.List(missing), strings.Join(slices.Concat(names, missing), " "))
		}
	}
	return instances, nil
}

var errStandby = errors.New("it is a standby; run the command where the queue manager is active")

// failureOf returns why none of the instances of a queue manager has a position. That of the active one says most.
func failureOf(instances []string, failures map[string]error) error {
	result := InvalidErrorf("cannot give up the backups of %s: it is not in the configuration of this host", instances[0])
	for _, name := range instances {
		if err := failures[name]; err != nil && !errors.Is(err, errStandby) {
			return failedError(err)
		} else if err != nil {
			result = failedError(err)
		}
	}
	return result
}

// resolveGiveUp turns a time into a position in the log of the session's target. The zero time stands for now.
func (s *Session) resolveGiveUp(ctx context.Context, before time.Time) (resolvedGiveUp, error) {
	now, err := s.targets.now(ctx, s.target)
	if err != nil {
		return resolvedGiveUp{}, err
	}
	if before.After(now.Add(time.Second)) { // advice rounds its times up
		return resolvedGiveUp{}, InvalidErrorf("--before %s is after the current time, %s", before.Format(time.RFC3339), now.UTC().Format(time.RFC3339))
	}
	inventories, err := s.observeBackups(ctx)
	if err != nil {
		return resolvedGiveUp{}, err
	}
	window := s.statedWindow(s.target)
	giveUp, err := recovery.NewGiveUp(inventories, before, window)
	if err != nil {
		return resolvedGiveUp{}, err
	}

	note := ledger.Note{At: now, By: CurrentUser(), GiveUp: &ledger.GiveUpEntry{GiveUp: giveUp}}
	note.Text = "backups from before " + giveUp.Before.UTC().Format(time.RFC3339)
	for _, point := range giveUp.Points {
		switch {
		case s.target.Platform != mq.ZOS:
			note.Library = point.Library
			note.Segment = point.Segment
		case len(giveUp.Points) == 1:
			note.Position = point.Position
		}
	}
	if s.target.LacksWindow { // all later log stays
		window = recovery.AdvisedWindow
	}
	resolved := resolvedGiveUp{note: note, usableSince: usableAfter(giveUp.ApplyTo(inventories), window)}
	if backup := inventories[0].Backups.LastBackup; backup.IsPassedBy(giveUp) {
		resolved.passedBackup = backup
	}
	return resolved, nil
}

// usableAfter returns the time after which a backup must have been started to stay usable under the stated
// window. It returns the zero time if that window protects no backup, or if mqhk cannot tell.
func usableAfter(inventories []recovery.Inventory, window time.Duration) time.Time {
	if window == 0 {
		return time.Time{}
	}
	cutoff := recovery.CutoffOf(inventories, window)
	return recovery.WindowOf(inventories, recovery.RetentionRule{RecoveryWindow: cutoff.Window, HasStore: true}).UsableSince
}

// observeBackups returns the inventories of the session's target, with their backup points. It returns an
// error of the kind [Invalid] if mqhk keeps no log for the backups of that target.
func (s *Session) observeBackups(ctx context.Context) ([]recovery.Inventory, error) {
	env := s.RunOptions(connect.Plan).Env
	target, err := env.WithPromises(ctx, s.target)
	if err != nil {
		return nil, ClassifyLedgerError(err)
	}
	if target.RecoveryWindow == 0 && target.Platform == mq.ZOS {
		return nil, InvalidErrorf(`no recovery window keeps the log of %s; add and end the notes of its backups instead, with "mqhk note pageset-backup" and "mqhk note end"`, target.Name)
	}
	ctx, cancel := withRunTimeout(ctx, policies.DefaultTimeout)
	defer cancel()
	snap, err := env.Snapshot(ctx, target, platform.Retention{})
	switch {
	case err != nil:
		return nil, err
	case snap.IsStandby():
		return nil, errStandby
	case snap.Inventories[0].IsCircular():
		return nil, InvalidErrorf("the log of %s is circular, so mqhk keeps no log for backups", target.Name)
	case !snap.HasSegments():
		return nil, fmt.Errorf("its log cannot be read: %s", snap.IncompleteReason())
	case !slices.ContainsFunc(snap.Inventories, recovery.Inventory.NeedsWindow):
		return nil, InvalidErrorf("%s removes its extents itself, so mqhk keeps no log for backups", target.Name)
	}
	return snap.Inventories, nil
}
