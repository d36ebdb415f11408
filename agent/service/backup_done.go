package service

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// BackupDoneRequest is the input of [Service.NoteBackupDone].
type BackupDoneRequest struct {
	Source
	Target  string
	Started string // see [parseDate]
}

// NoteBackupDone records that a backup has succeeded, unless its log is gone. If a backup with no earlier
// start is noted already, the receipt has that note, and IsUnchanged is set.
func (s *Service) NoteBackupDone(ctx context.Context, request BackupDoneRequest) (Receipt, error) {
	started, ok := parseDate(request.Started, time.Local)
	if !ok {
		return Receipt{}, InvalidErrorf("--started %q: write a time with its offset, such as 2026-06-04T22:00:00+02:00; "+
			"on Linux and AIX, `date -u +%%Y-%%m-%%dT%%H:%%M:%%SZ` prints one", request.Started)
	}
	sess, now, err := s.openForEntry(ctx, request.Source, request.Target)
	if err != nil {
		return Receipt{}, err
	}
	if started.After(now) {
		return Receipt{}, InvalidErrorf("--started %s is after the current time, %s; check its time zone, and the clocks", monitor.FormatTime(started), monitor.FormatTime(now))
	}
	l, err := sess.OpenLedger(ctx)
	if err != nil {
		return Receipt{}, err
	}
	sess.state.Ledger = l
	defer sess.close()
	name := sess.target.Name

	sess.sidecarEnv(connect.Plan, l).FetchAndAdoptSidecar(ctx, sess.target) // another host may have noted the last backup
	sameLog, err := l.SameLog(ctx, name)
	if err != nil {
		return Receipt{}, ClassifyLedgerError(err)
	}
	previous, _, err := l.LastBackup(ctx, name, ledger.Sidecar{}, sameLog...)
	if err != nil {
		return Receipt{}, ClassifyLedgerError(err)
	}
	entry, doubt, err := sess.checkBackup(ctx, started, previous)
	if err != nil {
		return Receipt{}, fmt.Errorf("cannot note the backup of %s: %w", name, err)
	}

	note := ledger.Note{Target: name, At: now, By: CurrentUser(), Text: "started " + monitor.FormatTime(started), Backup: entry}
	last, isAdded, err := l.AddBackupDone(ctx, note, sameLog...)
	if errors.Is(err, ledger.ErrBackupGivenUp) {
		return Receipt{}, failedError(fmt.Errorf("%w; take a new backup", err))
	}
	if last.ID == 0 {
		return Receipt{}, ClassifyLedgerError(err)
	}
	receipt := sess.confirm(ctx, err)
	receipt.Notes = []ledger.Note{last}
	receipt.IsUnchanged = !isAdded
	if isAdded && doubt != "" {
		receipt.warnf("mqhk keeps the log, but cannot confirm that this backup has all of it: %s", doubt)
	}
	return receipt, nil
}

// checkBackup returns the content of the note for a backup, and why its log is in doubt, if it is. It fails if
// that log is gone. previous is the note before it, or the zero value.
func (s *Session) checkBackup(ctx context.Context, started time.Time, previous ledger.Note) (entry ledger.BackupEntry, doubt string, err error) {
	entry = ledger.BackupEntry{Started: started, KeepsMoreLog: true}
	inventories, err := s.observeBackups(ctx)
	refusal, isClassified := errors.AsType[*Error](err)
	switch {
	case errors.Is(err, errStandby):
		return entry, "", failedError(err)
	case ctx.Err() != nil:
		return entry, "", ctx.Err()
	case isClassified && refusal.Kind == Invalid:
		return entry, "", err
	case err != nil:
		return entry, err.Error(), nil //nolint:nilerr // the backup job must not fail for a lost connection
	}
	entry.KeepsMoreLog = entry.LastBackup().KeepsMoreLog(inventories, s.statedWindow(s.target))

	window := entry.LastBackup().WindowIn(inventories)
	since := window.UsableSince
	hasGap := slices.ContainsFunc(inventories, recovery.Inventory.HasGap)
	// After a failover, this ledger lacks the recovery points, but the other host has kept the log.
	followsOtherHost := previous.IsAdopted && !inventories[0].Backups.LastBackup.IsZero() && !previous.Backup.Started.After(started)
	switch {
	case since.IsZero():
		return entry, "`mqhk run` shows what is missing", nil
	case !since.After(started):
		entry.IsConfirmed = true
		return entry, "", nil
	case window.BreakAt.After(started):
		return entry, "", failedError(fmt.Errorf("it cannot be rolled forward, because %s after it was started; take a new backup", window.Break.Reason()))
	case !hasGap && (followsOtherHost || beginsWithFirstSegment(inventories)):
		return entry, "this ledger has no run from before the backup", nil
	}
	return entry, "", failedError(fmt.Errorf("its log is gone, or is older than the first run of mqhk: only backups started after %s are known to roll forward, "+
		"and this one was started at %s; take a new backup", recovery.FormatGiveUpTime(since), monitor.FormatTime(started)))
}

var firstSegmentName = lazyregexp.New(`^(S0000000\.LOG|AMQ[A-Z]000000)$`)

// beginsWithFirstSegment reports whether no log has been removed since the queue manager was created.
func beginsWithFirstSegment(inventories []recovery.Inventory) bool {
	segments := inventories[0].Segments
	return len(segments) > 0 && firstSegmentName.MatchString(segments[0].ID.Name)
}

// The forms in which date(1) prints a time.
var (
	layoutsWithOffset = []string{
		time.RFC3339, "2006-01-02T15:04Z07:00", "2006-01-02T15:04:05Z0700", // -Iseconds, -Iminutes, %z
		"2006-01-02 15:04:05Z07:00", "2006-01-02 15:04:05 Z0700", "2006-01-02 15:04:05Z0700", // --rfc-3339, %z
		"20060102T150405Z0700", time.RFC1123Z, // -R
	}
	layoutsWithZoneName = []string{
		time.UnixDate, "Mon Jan _2 03:04:05 PM MST 2006", "Mon _2 Jan 2006 03:04:05 PM MST", "Mon _2 Jan 15:04:05 MST 2006", // by locale
		"2006-01-02T15:04:05MST", "2006-01-02 15:04:05 MST", // on AIX, %z prints the name too
	}
	unixSeconds = lazyregexp.New(`^@?\d{10}$`)
)

// parseDate parses what date(1) prints on Linux and AIX, if it names one instant. A zone name such as CST has
// several meanings, so only UTC, GMT and the names of the local zone count.
func parseDate(text string, local *time.Location) (time.Time, bool) {
	text = strings.TrimSpace(text)
	if unixSeconds.MatchString(text) {
		seconds, err := strconv.ParseInt(strings.TrimPrefix(text, "@"), 10, 64)
		return time.Unix(seconds, 0).UTC(), err == nil
	}
	for _, layout := range layoutsWithOffset {
		if t, err := time.Parse(layout, text); err == nil {
			return t.UTC().Truncate(time.Second), t.Unix() > 0
		}
	}
	for _, layout := range layoutsWithZoneName {
		t, err := time.ParseInLocation(layout, text, local)
		if zone, _ := t.Zone(); err == nil && (t.Location() == local || zone == "UTC" || zone == "GMT") {
			return t.UTC(), t.Unix() > 0
		}
	}
	return time.Time{}, false
}
