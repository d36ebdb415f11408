package ledger

import (
	"bytes"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/ledger/internal/sqlite"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// convertRecord returns the record of a run as this mqhk would have written it. No migration
// rewrites the audit log, so every reader of a record, except the verification, goes through here.
func (l *Ledger) convertRecord(ctx context.Context, stored storedRecord) (record.Record, error) {
	rec := stored.Record
	if stored.LedgerVersion < 13 {
		correctAbsentSegments(&rec)
	}
	if stored.LedgerVersion >= 10 {
		return rec, nil
	}
	for i := range rec.Targets {
		t := &rec.Targets[i]
		hasResults := len(t.Segments) > 0 && t.Segments[0].Result != ""
		if !rec.IsDryRun(*t) && (len(t.Segments) > 0 || t.ReadBack != nil) && !hasResults {
			addResults(t)
		}
		// Up to 0.3.0, plugins did not declare this. Without it, a failed structure backup would leave
		// the group recoverable.
		if t.Plugin == "cfbackup" {
			t.ReportsRecovery = true
		}
	}
	rec.SumTotals()
	if rec.Run.User != "" || rec.DryRun || len(rec.Targets) == 0 {
		return rec, nil
	}
	user, err := l.userOfLease(ctx, rec)
	if err != nil {
		return record.Record{}, fmt.Errorf("reading the user of run %s: %w", rec.Run.ID, sqlite.Classify(err))
	}
	rec.Run.User = user
	return rec, nil
}

// correctAbsentSegments converts a record of up to 0.6.0. It has the verdict "keep" also for a segment that
// is not on the system, and a dry run counts such a segment as kept.
func correctAbsentSegments(rec *record.Record) {
	for i := range rec.Targets {
		t := &rec.Targets[i]
		for k := range t.Segments {
			s := &t.Segments[k]
			if s.State != recovery.Absent.String() || s.Verdict != recovery.Keep.String() {
				continue
			}
			s.Verdict = record.VerdictAbsent
			if rec.IsDryRun(*t) {
				t.Totals.Keep--
			}
		}
	}
	rec.SumTotals()
}

// userOfLease returns the user of a run of 0.1.0, which has recorded that only as the holder of its leases.
func (l *Ledger) userOfLease(ctx context.Context, rec record.Record) (string, error) {
	const margin = 1000 // rows; a scheduled run claims a lease before it begins
	var body []byte
	err := l.db.QueryRowContext(ctx, `SELECT a.body FROM run r JOIN audit_log a ON a.seq BETWEEN r.begin_seq - ?1 AND r.begin_seq + ?1
		WHERE r.id = ?2 AND a.kind = ?3 AND a.target = ?4 AND a.run = ?2 LIMIT 1`, margin, rec.Run.ID, kindClaim, rec.Targets[0].Name).Scan(&body)
	if errors.Is(err, sql.ErrNoRows) {
		return "", nil
	} else if err != nil {
		return "", err
	}
	var claim claimBody
	if err := json.Unmarshal(body, &claim); err != nil {
		return "", err
	}
	user, _, _ := strings.Cut(claim.Holder, "@"+rec.Run.Host)
	return user, nil
}

// addResults gives an apply of up to 0.4.0 its results and totals. Such a record has the segments and
// totals of the apply's last plan, and only its actions show what was done. The segments that earlier
// rounds have deleted are counted, but cannot be listed. Migrated logs count as kept, because the record
// does not say which logs earlier runs had migrated.
func addResults(t *record.Target) {
	type key struct {
		kind          sdk.Kind
		manager, name string
	}
	outcomes := map[key]sdk.State{}
	done := map[sdk.Kind]int{}
	for _, a := range t.Actions {
		_, name := mq.SplitPath(a.Object)
		outcomes[key{a.Kind, a.QueueManager, name}] = a.Outcome
		if a.Outcome == sdk.Done {
			done[a.Kind]++
		}
	}

	planned := t.Totals
	t.LogBefore = max(t.LogBefore, planned.BytesKept+planned.BytesFreed)
	t.Totals = record.Totals{
		Delete: done[sdk.KindDelete], Archive: done[sdk.KindArchive], Archived: planned.Archived, Lost: planned.Lost,
		Waiting: planned.Waiting, BytesWaiting: planned.BytesWaiting,
	}
	for i := range t.Segments {
		s := &t.Segments[i]
		isArchived := outcomes[key{sdk.KindArchive, s.QueueManager, s.Name}] == sdk.Done
		s.Result = resultOf(*s, outcomes[key{sdk.KindDelete, s.QueueManager, s.Name}], isArchived)
		if s.Result == record.Archived && t.Platform == string(mq.ZOS) {
			s.Result = record.Migrated
		}
		s.CopyIsNeeded = s.Result.IsDeleted() && record.IsReasonToNeedCopy(s.Reason)
		countResult(&t.Totals, *s)
	}
	if t.ReadBack != nil {
		t.Totals.Delete = t.ReadBack.Deleted
		t.Totals.BytesFreed = t.ReadBack.BytesFreed
	}
	t.Totals.Segments = t.Totals.Delete + t.Totals.Keep + t.Totals.Defer
}

func resultOf(s record.Segment, deletion sdk.State, isArchived bool) record.Result {
	switch {
	case s.State == recovery.Absent.String():
		return record.Absent
	case deletion == sdk.Unknown || deletion == sdk.Pending:
		return record.ResultUnknown
	case deletion == sdk.Done && isArchived:
		return record.ArchivedAndDeleted
	case deletion == sdk.Done:
		return record.Deleted
	case recovery.ParseVerdictKind(s.Verdict).Deletes():
		return record.NotDeleted
	case isArchived:
		return record.Archived
	}
	return record.Kept
}

func countResult(t *record.Totals, s record.Segment) {
	switch {
	case s.Result == record.Absent:
		return
	case s.Result.IsDeleted():
		t.BytesFreed += s.Bytes
		return
	case s.Result == record.NotDeleted || s.Result == record.ResultUnknown:
		t.NotDeleted++
		t.Defer++
	case s.Verdict == recovery.Defer.String():
		t.Defer++
	default:
		t.Keep++
	}
	t.BytesKept += s.Bytes
}

// convertOutcome adds the checksum to an outcome of 0.1.0.
func convertOutcome(o *outcome) {
	if _, sum, ok := parseOldEvidence(*o); ok {
		o.SHA256 = sum
	}
}

// parseOldEvidence returns the size and the checksum of a copy that 0.1.0 has made. It recorded them
// only in the evidence of the archive action.
func parseOldEvidence(o outcome) (size int64, sha256 string, ok bool) {
	content, isArchive := strings.CutPrefix(o.Evidence, "in store "+o.Store+", ")
	if !isArchive || o.State != sdk.Done || o.SHA256 != "" {
		return 0, "", false
	}
	_, err := fmt.Sscanf(content, "%d bytes, SHA-256 %s", &size, &sha256)
	return size, sha256, err == nil
}

// mayHaveOldEvidence is much cheaper than decoding the body of an outcome row.
func mayHaveOldEvidence(body []byte) bool {
	return bytes.Contains(body, []byte(`"store":`)) && !bytes.Contains(body, []byte(`"sha256":`))
}

// completeOldSave says where a save-document action of 0.1.0 has put its files. No row names the version.
func completeOldSave(a *intendedAction, o outcome) {
	if a.Kind == sdk.KindSaveDocument && a.saved.Store == "" && o.Store != "" {
		a.saved = SavedDocument{Store: o.Store, Version: a.Object}
	}
}

// completeOldDeletes takes the sizes that the intents of 0.1.0 lack from the record of their task.
func completeOldDeletes(actions []*intendedAction, task record.Target) {
	if !slices.ContainsFunc(actions, (*intendedAction).lacksSize) {
		return
	}
	sizes := make(map[recovery.SegmentID]int64, len(task.Segments))
	for _, s := range task.Segments {
		sizes[recovery.SegmentID{QueueManager: s.QueueManager, Library: s.Library, Name: s.Name}] = s.Bytes
	}
	for _, a := range actions {
		if a.lacksSize() {
			a.details.Bytes = sizes[a.Segment]
		}
	}
}

// convertAlarm removes the arguments that 0.1.0 and 0.2.0 have added to the command of an alarm.
func convertAlarm(a *Alarm) {
	commands := []string{PruneCommand, RestoreCommand}
	if i := slices.IndexFunc(commands, func(command string) bool { return strings.HasPrefix(a.Command, command) }); i >= 0 {
		a.Command = commands[i]
	}
}

// isObsoleteAlarm reports whether a is about a disk check of 0.1.0. Nothing would end that alarm, because
// the watch measures the disk instead. Until it has, the target is not ok.
func isObsoleteAlarm(a Alarm) bool { return strings.HasPrefix(a.Command, "disk check for ") }
