package ledger

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// In these tests each record has neighbours that differ in one part of the key. They must
// be neither read nor changed in its place.

func TestAlarms(t *testing.T) {
	s, ctx := newScenario(t)
	alarms := []Alarm{{Command: "a", Target: "QM1"}, {Command: "b", Target: "QM1", Store: "vault"}, {Command: "a", Target: "QM2"}}
	read := func() (any, error) { return s.Alarms(ctx) }
	for _, alarm := range slices.Concat(alarms, alarms) {
		s.do(func() error { return s.SetAlarm(ctx, alarm, io.EOF) })
	}
	s.show("each is raised once", read)
	s.do(func() error { return s.SetAlarm(ctx, alarms[0], nil) })
	s.show("the first has ended", read)
	s.do(func() error { return s.ReplaceAlarms(ctx, func(a Alarm) bool { return a.Target == "QM1" }, alarms[:2]) })
	s.show("those of QM1 are replaced", read)
	s.exec("UPDATE audit_log SET body = sum")
	wantError(t, errorOf(read()), "audit log row")
}

func TestNotifications(t *testing.T) {
	s, ctx := newScenario(t)
	lock := func(label, channel, holder string) {
		s.show(label, func() (any, error) { return s.LockChannel(ctx, channel, holder, time.Minute) })
	}
	lock("a locks", "ops", "a")
	lock("a locks again", "ops", "a")
	lock("b locks too early", "ops", "b")
	s.clock.Advance(time.Minute)
	lock("b locks after the expiry", "ops", "b")
	keys := []NotifiedKey{{"1", "1", "1", "1"}, {"2", "1", "1", "1"}, {"1", "2", "1", "1"}, {"1", "1", "2", "1"}, {"1", "1", "1", "2"}}
	changes := map[NotifiedKey]*Notified{}
	for _, key := range keys {
		changes[key] = &Notified{Event: "warning"}
	}
	s.do(func() error { return s.UnlockChannel(ctx, "ops", "a", changes) })
	must(t, s.UnlockChannel(ctx, "mail", "b", map[NotifiedKey]*Notified{keys[0]: {}}))
	lock("a locks what b still has", "ops", "a")
	must(t, s.UnlockChannel(ctx, "ops", "a", map[NotifiedKey]*Notified{keys[0]: nil}))
	changes = map[NotifiedKey]*Notified{{}: nil, keys[2]: {Since: firstNight, At: s.clock.Now(), Event: "critical"}}
	s.do(func() error { return s.UnlockChannel(ctx, "ops", "b", changes) })
	lock("a locks after the release", "ops", "a")
	for _, channel := range []string{"ops", "mail"} {
		s.show(channel, func() (any, error) {
			list, err := s.Notified(ctx, channel)
			slices.SortFunc(list, func(a, b Notified) int { return strings.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
			return list, err
		})
	}
}

func TestEvidence(t *testing.T) {
	s, ctx := newScenario(t)
	retired := record.Watch{Target: "down", At: firstNight, Failures: 1, Retired: &record.Retirement{At: firstNight}}
	for _, watch := range []record.Watch{retired, {Target: "up", At: firstNight}} {
		s.do(func() error { return s.UpdateWatch(ctx, watch.Target, func(w *record.Watch) { *w = watch }) })
	}
	s.show("retired watches", func() (any, error) { return s.RetiredWatches(ctx) })
	s.exec(`UPDATE watch SET body = '{"at":"2026-05-01T02:00:00Z","failures":"x","retired":{}}' WHERE target = 'down'`)
	s.show("a damaged watch proves nothing", func() (any, error) { return s.Watch(ctx, "down") })
	s.show("and retires nothing", func() (any, error) { return s.RetiredWatches(ctx) })
	s.show("all watches", func() (any, error) { return s.Watches(ctx) })

	s.do(func() error {
		return s.RecordVerifications(ctx, []Verification{
			{Store: "vault", Target: "QM1", Intact: 1}, {Store: "vault", Target: "QM1", Failed: 2}, {Store: "other", Target: "QM1"}, {Store: "vault", Target: "QM2"},
		})
	})
	s.show("last verification", func() (any, error) { return s.LastVerification(ctx, "vault", "QM1") })
	for _, agent := range []Agent{{ID: "a", State: AgentRunning}, {ID: "a", State: AgentStopped, ConfigError: "bad"}} {
		s.do(func() error { return s.Heartbeat(ctx, agent) })
		s.clock.Advance(3 * time.Minute)
		s.show("silent agent", func() (any, error) { return s.Agents(ctx) })
	}
}

func TestLocations(t *testing.T) {
	s, ctx := newScenario(t)
	s.show("none yet", func() (any, error) { return s.LogLocation(ctx, "QM2") })
	for _, location := range []LogLocation{
		{Target: "QM1", RealPath: "/new"}, {Target: "QM2", RealPath: "/old"}, {Target: "QM3", RealPath: "/old"},
		{Target: "QM2", Path: "/link", RealPath: "/new", Inode: "7", Machine: "m", Incarnation: "i", AcceptedBy: "ann", SharedWith: []string{"QM1"}},
	} {
		s.do(func() error { return s.RecordLogLocation(ctx, location) })
	}
	s.show("QM2", func() (any, error) { return s.LogLocation(ctx, "QM2") })
	s.show("others", func() (any, error) { return s.OtherLogLocations(ctx, "QM2") })
	s.show("at /new", func() (any, error) { return s.LogLocationsAt(ctx, "/new") })
	s.show("audit rows, with the acceptance", func() (any, error) { return s.LastSeq(ctx) })
	s.exec("UPDATE log_location SET body = ''")
	wantError(t, errorOf(s.LogLocation(ctx, "QM2")), "JSON")
}

func TestConsoleExcerpts(t *testing.T) {
	s, ctx := newScenario(t)
	show := func(title, name string) {
		s.show(title, func() (any, error) {
			body, err := s.ConsoleExcerpt(ctx, name)
			return string(body), err
		})
	}
	show("none yet", "a")
	s.do(func() error { return s.SaveConsoleExcerpt(ctx, "a", []byte("first")) })
	s.do(func() error { return s.SaveConsoleExcerpt(ctx, "a", []byte("second")) })
	s.do(func() error { return s.SaveConsoleExcerpt(ctx, "b", []byte("other")) })
	show("replaced", "a")
	s.exec("UPDATE console_excerpt SET at = 1")
	s.do(func() error { return s.SaveConsoleExcerpt(ctx, "b", []byte("other")) })
	show("expired", "a")
}

func TestEntries(t *testing.T) {
	s, ctx := newScenario(t)
	for _, hold := range []Hold{{UntilStart: true, StartID: "now"}, {UntilStart: true, StartID: "before"}, {Segment: "LIB/A", Until: firstNight.AddDate(1, 0, 0)}, {}} {
		hold.Target = "QM1"
		hold.Reason = `case 1, "urgent"`
		s.doWithHead(func() error { return errorOf(s.AddHold(ctx, hold)) })
	}
	for i, kind := range []NoteKind{PageSetBackup, PageSetBackup, Shipped, PageSetBackup, PageSetBackup, Saved} {
		note := Note{Target: "QM1", Kind: kind, Segment: "LIB/A", Position: fmt.Sprint(i), Text: "text"}
		s.doWithHead(func() error { return errorOf(s.AddNote(ctx, note)) })
	}
	must(t, errorOf(s.AddNote(ctx, Note{Target: "QM2", Kind: Saved, Segment: "B"})))
	s.show("target of hold 5", func() (any, error) { return s.HoldTarget(ctx, 5) })
	s.doWithHead(func() error { return s.LiftHold(ctx, 5, "ann") })
	s.doWithHead(func() error {
		return errorOf(s.LiftHoldsAfterStart(ctx, "QM1", s.clock.Now().Add(time.Hour), "now", ""))
	})
	s.show("a hold outlives its own start", func() (any, error) {
		holds, err := s.Holds(ctx, "QM1")
		if err != nil {
			return nil, err
		}
		return HoldsResponse(holds), nil
	})
	for _, id := range []int64{6, 7, 8, 10} {
		s.doWithHead(func() error { return s.EndNote(ctx, "QM1", id, "ann", "") })
	}
	s.show("notes, with the backup before the oldest", func() (any, error) {
		return s.Query(ctx, mq.Query{Language: mq.Note, QueueManager: "QM1", Text: agentstate.NotesQuery})
	})
	for _, id := range []string{"used", "unused"} {
		s.doWithHead(func() error { return s.SavePlan(ctx, id, nil) })
	}
	s.doWithHead(func() error { return errorOf(s.ConsumePlan(ctx, "used", "ann")) })
	for _, id := range []string{"used", "unused"} {
		s.show(id+" plan is consumed", func() (any, error) { return s.PlanConsumed(ctx, id) })
	}
}

func TestAdoption(t *testing.T) {
	s, ctx := newScenario(t)
	own, err := s.AddNote(ctx, Note{Target: "QM1", At: firstNight, Kind: Replayed, Segment: "1", Text: "site b"})
	must(t, err)
	file := Sidecar{
		Holds: []Hold{{Key: "lifted", Reason: "a"}, {Key: "ended", Reason: "b", Until: firstNight}, {Reason: "no key", Segment: "A", UntilStart: true}},
		Notes: []Note{{Key: "backup", Kind: DataBackup, Segment: "2", Text: "june"}, {Key: "replay", At: own.At.Add(time.Hour), Kind: Replayed, Segment: "3", Text: "site  b", By: "bob"}},
	}
	endings := func() (any, error) { return s.UnreportedEndings(ctx, "QM1", file) }
	for _, target := range []string{"QM1", "QM2"} {
		s.doWithHead(func() error { return s.Adopt(ctx, target, file) })
	}
	must(t, s.LiftHold(ctx, 4, "ann"))
	s.show("a lifted hold does not return", func() (any, error) { return s.Merge(ctx, "QM1", file) })
	file = Sidecar{Ended: []string{"", "ended", "backup", "replay"}, Endings: map[string]Ending{"ended": {By: "eve", At: firstNight}}}
	s.show("endings before their adoption", endings)
	s.doWithHead(func() error { return s.Adopt(ctx, "QM1", file) })
	ended, err := s.UnreportedEndings(ctx, "QM1", file)
	must(t, err)
	s.do(func() error { return s.MarkReported(ctx, ended[:2]) })
	s.show("two are reported", endings)
	for _, target := range []string{"QM1", "QM2"} {
		s.show(target+" without its file", func() (any, error) { return s.Merge(ctx, target, Sidecar{}) })
	}
}

func TestBackupPoints(t *testing.T) {
	s, ctx := newScenario(t)
	show := func(label, target string) {
		s.show(label, func() (any, error) {
			return s.Query(ctx, mq.Query{Language: mq.History, QueueManager: target, Text: agentstate.BackupPointsQuery})
		})
	}
	add := func(manager string, points ...recovery.BackupPoint) {
		s.do(func() error {
			return s.RecordBackupPoints(ctx, "T1", map[string][]recovery.BackupPoint{manager: points})
		})
	}
	must(t, s.RecordBackupPoints(ctx, "T2", map[string][]recovery.BackupPoint{"QM01": {{At: firstNight, Segment: "X"}}}))
	show("none yet", "T1")
	add("QM01", recovery.BackupPoint{At: firstNight, Segment: "replaced"})
	add("QM02", recovery.BackupPoint{At: firstNight, Segment: "F"})
	add("QM01", recovery.BackupPoint{At: firstNight.Add(oneDay), Segment: "D"},
		recovery.BackupPoint{At: firstNight, Promised: true, Library: "LIB", Segment: "E", Position: "P", Lineage: "L"})
	show("in the recorded order", "T1")
	show("another target", "T2")
	add("QM01")
	add("QM02")
	show("after a revert", "T1")
}

func TestObservations(t *testing.T) {
	s, ctx := newScenario(t)
	add := func(obs Observation) { s.do(func() error { return s.RecordObservation(ctx, obs) }) }
	history := func(label, target string) {
		s.show(label, func() (any, error) {
			return s.Query(ctx, mq.Query{Language: mq.History, QueueManager: target, Text: agentstate.SegmentsQuery})
		})
	}
	obs := Observation{
		Target: "QM2", At: firstNight,
		Points: []ObservedPoint{{Kind: recovery.Media, Segment: "C"}, {Kind: recovery.Restart, Segment: "C"}, {Kind: recovery.UnitOfWork}},
	}
	add(obs)
	point := &obs.Points[0]
	for _, field := range []*string{&obs.Target, &point.Library, &point.Segment, &point.Position, &obs.Lineage} {
		*field = "new"
		obs.At = obs.At.Add(oneDay)
		add(obs)
	}
	history("one change a day", "new")
	obs.Reverted = true
	obs.At = firstNight
	*point = ObservedPoint{Kind: recovery.Media, Segment: "C"}
	add(obs)
	history("a revert comes last", "new")
	must(t, s.update(ctx, "overflowing the history", func(w *writeTx) error {
		for i := range maxPositions + 1 {
			must(t, w.recordPoint(obs, ObservedPoint{Kind: recovery.Media, Segment: fmt.Sprint(i)}))
		}
		return nil
	}))
	history("the other target", "QM2")
	s.show("remaining points", func() (any, error) {
		return queryAll(ctx, s.db, scanText, "SELECT kind || ' ' || count(*) || ' from ' || min(segment) FROM recovery_point WHERE target = 'new' GROUP BY kind ORDER BY 1")
	})
}

func TestLeasesAndIntents(t *testing.T) {
	s, ctx := newScenario(t)
	runs := []ScheduledRun{scheduledRun("1"), scheduledRun("1"), scheduledRun("1"), scheduledRun("2")}
	runs[0].Target = "OTHER"
	runs[1].Task = "other"
	var lease *Lease
	for i, run := range runs {
		if i == 3 {
			s.do(func() error { return lease.Abandon(ctx, "interrupted") })
		}
		s.do(func() (err error) {
			lease, err = s.Claim(ctx, run)
			return err
		})
		s.do(func() error { return s.RecordIntent(ctx, lease, []sdk.Action{{ID: "a"}}) })
		if i == 2 {
			s.do(func() error { return s.RecordOutcomes(ctx, lease, []sdk.Result{{Action: "a", State: sdk.Pending}}) })
		}
	}
	intents := func() (any, error) { return s.OpenIntents(ctx, "") }
	s.show("only the abandoned intent is not live", intents)
	s.do(func() error {
		return s.Reconcile(ctx, lease, []Reconciliation{{Intent: intentID(7, 0), State: sdk.Unknown}})
	})
	s.do(func() error {
		return s.Reconcile(ctx, lease, []Reconciliation{{Intent: intentID(11, 0), State: sdk.Pending}})
	}) // its own
	s.clock.Advance(30 * time.Second)
	s.do(func() error { return lease.Renew(ctx) })
	s.clock.Advance(30 * time.Second)
	s.do(func() error { return lease.Check(ctx) })
	s.do(func() error { return s.CheckUnclaimed(ctx, "OTHER", "receivers") })
	wantError(t, s.CheckUnclaimed(ctx, "ORDERS", "receivers"), "locked")
	s.do(func() error { return s.RecordOutcomes(ctx, lease, []sdk.Result{{Action: "a", State: sdk.Done}}) })
	wantError(t, s.RecordOutcomes(ctx, lease, []sdk.Result{{Action: "a", State: sdk.Done}}), ErrNoIntent.Error())
	s.show("the last is done, and the others have expired", intents)
	s.do(func() error { return lease.Release(ctx, "failed") })
	s.show("releasing run 2 leaves run 1", func() (any, error) { return s.ScheduledRuns(ctx, "ORDERS", "receivers", 0) })
	must(t, mustClaim(t, s.Ledger, runs[2]).Release(ctx, "done"))
	s.show("last completed", func() (any, error) { return s.LastScheduledRuns(ctx) })
	for _, run := range append(runs, scheduledRun("3")) {
		s.show(run.String()+" "+run.Key, func() (any, error) { return s.ScheduledRunState(ctx, run) })
	}
	lease = mustClaim(t, s.Ledger, runs[0])
	s.show("taken from", func() (any, error) { return lease.TakenFrom, nil })
	s.show("expired", func() (any, error) { return s.ExpiredLeases(ctx) })
	s.clock.Advance(time.Minute)
	wantError(t, lease.CheckQuickly(ctx), "expired")
	s.exec("UPDATE open_intent SET action = 'b'")
	wantError(t, errorOf(intents()), "does not contain")
	s.exec("DELETE FROM lease")
	wantError(t, lease.Check(ctx), "lost")
}

func TestLatestRuns(t *testing.T) {
	s, ctx := newScenario(t)
	for i, change := range []func(*record.Record){
		func(*record.Record) {},
		func(r *record.Record) { r.Run.Mode = "restore" },
		func(r *record.Record) { r.Run.Outcome = "failed" },
		func(r *record.Record) { r.DryRun = true },
		func(r *record.Record) { r.Targets[0].Mode = "plan" },
		func(r *record.Record) { r.Targets[0].Findings = []finding.Finding{{Severity: finding.Critical}} },
		func(r *record.Record) { r.Targets[0].Observed = "" },
		func(r *record.Record) { r.Targets[0].Policy = "other" },
		func(r *record.Record) { r.Targets[0].Task = "other" },
		func(r *record.Record) { r.Targets = append(r.Targets, record.Target{Name: "OTHER"}) },
		func(r *record.Record) { r.Targets[0].Plugin = "other" }, // replaces the first
	} {
		rec := testRecord(fmt.Sprint(i), firstNight.AddDate(0, 0, i))
		change(&rec)
		addRun(t, s.Ledger, rec)
	}
	rec := testRecord("last", s.clock.Now())
	s.do(func() error { return s.BeginRun(ctx, rec) })
	s.show("rows of all but the replaced run", func() (any, error) { return s.LatestRuns(ctx) })
	s.show("after row 3, up to 7", func() (any, error) { return s.RunsBetween(ctx, 3, 7) })
	for _, plugin := range []string{"", "journal", "new"} {
		s.show("observed by a finished run of '"+plugin+"'", func() (any, error) { return s.LastObserved(ctx, "ORDERS", plugin) })
	}
	for _, id := range []string{"last", "foreign"} {
		s.show("may have run "+id, func() (any, error) { return s.MayHaveRun(ctx, id, firstNight) })
	}
	s.do(func() error { return errorOf(s.RunAt(ctx, 3)) })
	wantError(t, errorOf(s.RunAt(ctx, 99)), ErrNoRun.Error())
	s.show("newest run", func() (any, error) { return s.Runs(ctx, Filter{Limit: 1}) })
	s.show("runs of one task", func() (any, error) { return s.TaskRunIDs(ctx, "ORDERS", "conservative", "receivers", 3) })
	rec.Targets[0].LogSpace = &disk.Space{Size: 1000, Free: 600}
	rec.Targets = append(rec.Targets, rec.Targets[0])
	rec.Targets[0].UsedBefore = 900
	rec.Targets[0].LogBefore = 800
	s.doWithHead(func() error { return s.FinishRun(ctx, rec) })
	addRun(t, s.Ledger, testRecord("smaller", s.clock.Now().Add(time.Hour)))
	addRun(t, s.Ledger, testRecord("last week", s.clock.Now().Add(-7*oneDay)))
	addRun(t, s.Ledger, testRecord("tomorrow", s.clock.Now().Add(oneDay)))
	addRun(t, s.Ledger, smdsRecord("another target, a year ahead", firstNight.AddDate(1, 0, 0), 1))
	for _, kind := range []string{DiskUsed, LogSize} {
		s.show(kind, func() (any, error) { return s.Trends(ctx, "ORDERS", kind) })
	}
}

func TestCopies(t *testing.T) {
	s, ctx := newScenario(t)
	for _, name := range []string{"QM1", "QM2"} {
		for hours := range 3 {
			at := s.clock.Now().Add(time.Duration(hours-1) * time.Hour)
			must(t, s.RecordObservation(ctx, Observation{Target: "at-" + name, At: at, Lineage: fmt.Sprint(name, "/", hours), Points: []ObservedPoint{{Kind: recovery.Media}}}))
		}
		run := ScheduledRun{Target: "at-" + name, Task: "log", Policy: "conservative/receivers", Run: "run-" + name, Holder: "h", TTL: time.Hour}
		rec := testRecord(run.Run, s.clock.Now())
		rec.Run.Outcome = record.Unfinished
		rec.Run.User = "ann"
		rec.Targets = []record.Target{{Name: run.Target, Policy: "conservative", Task: "receivers", Actions: []record.Action{{Outcome: sdk.Planned}}}, {Name: run.Target, Task: "idle"}}
		must(t, s.BeginRun(ctx, rec))
		lease := mustClaim(t, s.Ledger, run)
		segment := recovery.SegmentID{QueueManager: name, Library: "LIB", Name: "A"}
		for i, kind := range []sdk.Kind{sdk.KindArchive, sdk.KindArchive, sdk.KindSaveDocument, sdk.KindDelete} {
			must(t, s.RecordIntent(ctx, lease, []sdk.Action{{ID: "a", Kind: kind, Segment: segment, Fingerprint: "attached 1 detached 2"}}))
			result := []sdk.Result{
				{State: sdk.Failed, Store: "vault", SHA256: "failed"},
				{State: sdk.Done, Store: "vault", Evidence: "copied", SHA256: "of-" + name},
				{State: sdk.Done, Store: "papers"},
				{State: sdk.Unknown},
			}[i]
			result.Action = "a"
			s.do(func() error { return s.RecordOutcomes(ctx, lease, []sdk.Result{result}) })
		}
	}
	s.show("segments in vault", func() (any, error) { return s.ArchivedTargets(ctx, "vault", "") })
	s.show("documents in papers", func() (any, error) { return s.DocumentTargets(ctx, "papers", "at-QM1") })
	s.show("queue manager", func() (any, error) { return s.QueueManagerOf(ctx, "at-QM1") })
	s.show("deletions", func() (any, error) { return s.Deletions(ctx, Filter{Target: "at-QM1"}) })
	s.show("killed run", func() (any, error) { return s.RunSoFar(ctx, "run-QM1") })
	provenance := func() (any, error) {
		p, err := s.Provenance(ctx, "at-QM1", "QM1")
		slices.Sort(p.Lineages)
		return p, err
	}
	s.show("provenance", provenance)
	checksums := func() (any, error) { return s.Checksums(ctx, "QM1", []string{"A", "B", "A"}) }
	for _, name := range []string{"QM2", "QM1"} {
		s.do(func() error { return s.RecordChecksum(ctx, name, Checksum{Segment: "A", SHA256: "new-" + name}) })
		s.show("after a copy of "+name, checksums)
	}
	for day := range 3 {
		s.clock.Advance(oneDay)
		s.do(func() error { return s.Expire(ctx) })
		must(t, s.RecordChecksum(ctx, "QM1", Checksum{Segment: "B", SHA256: fmt.Sprint("day-", day)}))
	}
	s.show("after the expiry", checksums)
	s.show("provenance", provenance)
	s.show("a run just after the expired ones may be ours", func() (any, error) { return s.MayHaveRun(ctx, "x", s.clock.Now().Add(-47*time.Hour)) })
}

func TestVerification(t *testing.T) {
	s, ctx := newScenario(t)
	s.show("rows", func() (any, error) {
		head, err := s.Verify(ctx)
		return head.Rows, err
	})
	s.do(func() error { return s.VerifyIncrementally(ctx) })
	s.doWithHead(func() error { return s.Accept(ctx, "ann", "moved") })
}

func TestSidecarContent(t *testing.T) {
	s, _ := newScenario(t)
	now := s.clock.Now()
	replay := func(key, site string, at time.Time) Note {
		return Note{Key: key, Kind: Replayed, Segment: "A", Text: site, At: at}
	}
	file := Sidecar{
		Holds: []Hold{
			{Reason: "expired", Until: now},
			{ID: 1, Target: "QM1", Reason: "active", Until: now.Add(time.Second), Library: "LIB", Segment: "A", UntilStart: true, TargetTime: now, StartID: "1"},
		},
		Notes: []Note{
			replay("earlier", "b", now), replay("last", "b", now), replay("older", "b", firstNight), replay("only", "c", firstNight), replay("only", "B", firstNight),
			{ID: 2, Target: "QM1", Kind: DataBackup, Segment: "A", Text: "c", At: now}, {Kind: DataBackup, Segment: "B", Text: "c"}, {Kind: Saved, Segment: "A"},
		},
		Endings: map[string]Ending{"0": {By: "forgotten"}, "1": {By: "ann"}},
	}
	for i := range maxEnded + 1 {
		file.Ended = append(file.Ended, fmt.Sprint(i))
	}
	file.Runs = file.Ended
	file.Observe(Observation{At: firstNight, Lineage: "a", Points: []ObservedPoint{{Kind: recovery.Media, Segment: "1"}, {Kind: recovery.Restart, Segment: "9"}}})
	content, err := file.Encode(now)
	must(t, err)
	file, err = ParseSidecar(content)
	must(t, err)
	file.Ended = file.Ended[:1]
	file.Runs = file.Runs[:1]
	s.show("written, with the oldest of ended and runs", func() (any, error) { return file, nil })
	for _, step := range [][2]string{{"a", "1"}, {"a", "2"}, {"b", "2"}, {"b", ""}, {"", "3"}} {
		obs := Observation{At: now, Lineage: step[0]}
		if step[1] != "" {
			obs.Points = []ObservedPoint{{Kind: recovery.Media, Segment: step[1]}, {Kind: recovery.Restart, Segment: "9"}}
		}
		file.Observe(obs)
		s.show(fmt.Sprintf("after %q", step), func() (any, error) {
			return (*Ledger)(nil).HistoryResponse(t.Context(), mq.Query{}, file, time.Time{})
		})
	}
	file.Holds = slices.Repeat([]Hold{{Reason: strings.Repeat("x", maxFieldBytes)}}, 1000)
	wantError(t, errorOf(file.Encode(now)), "more than")
	for _, text := range []string{
		"", `{"holds":[`, `{"holds":{}}`, `{"holds":[{}]}`, `{"notes":[{"kind":"data-backup"}]}`, `{"notes":[{"kind":"shipped","segment":"A"}]}`,
		`{"lineage":"\n"}`, `{"points":{"media":"\n"}}`,
	} {
		if _, err := ParseSidecar([]byte(text)); err == nil {
			t.Errorf("%q was accepted", text)
		}
	}
}
