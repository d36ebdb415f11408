package monitor_test

import (
	"io/fs"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/finding"
)

const mib = 1 << 20

var now = time.Date(2026, 5, 28, 2, 0, 0, 0, time.UTC)

type change = func(*monitor.Evidence)

// evidence changes that of a healthy target without an agent. Half of its disk of 1000 MiB is
// free. Task 0 manages the log, and task 1 takes backups.
func evidence(changes ...change) monitor.Evidence {
	vault := record.Store{Name: "vault", Location: "/vault", Keys: list("age1")}
	e := monitor.Evidence{
		Now: now, Configured: true, MaxAge: monitor.DefaultMaxAge, WarningPercent: 80,
		Watch: record.Watch{At: now, Disks: disk.List{disk.New(disk.Log, "/log", disk.Space{Size: 1000 * mib, Free: 500 * mib}, nil)}},
		Tasks: []monitor.TaskEvidence{
			{Plugin: "archive", ManagesLog: true, At: now, Expires: now, Stores: list(vault), Recoverability: monitor.Recoverable},
			{Plugin: "configbackup", BacksUp: true, At: now, Expires: now, Stores: list(vault)},
		},
		Stores: []monitor.Store{{Store: vault}}, CompareStores: true,
	}
	for _, apply := range changes {
		apply(&e)
	}
	return e
}

func failures(n int) change { return func(e *monitor.Evidence) { e.Watch.Failures = n } }
func dataDisk(percent int) change {
	return func(e *monitor.Evidence) { e.Watch.Disks = append(e.Watch.Disks, usedDisk(disk.Data, percent)) }
}
func spaceUnreadable(e *monitor.Evidence) { e.Watch.Disks[0].Error = "denied" }
func noDisk(e *monitor.Evidence)          { e.Watch = record.Watch{At: now} }

func TestAssess(t *testing.T) {
	age := func(d time.Duration) change { return func(e *monitor.Evidence) { e.Watch.At = now.Add(-d) } }
	free := func(n int64) change { return func(e *monitor.Evidence) { e.Watch.Disks[0].Free = n * mib } }
	warnAt := func(percent int) change { return func(e *monitor.Evidence) { e.WarningPercent = percent } }
	unsaved := func(d time.Duration) change {
		return func(e *monitor.Evidence) { e.Tasks[1].UnsavedSince = now.Add(-d) }
	}
	shows := func(f finding.Finding) change { return func(e *monitor.Evidence) { e.Watch.Findings = list(f) } }
	agent := func(e *monitor.Evidence) { e.Watch.Interval = time.Hour }
	grows := func(e *monitor.Evidence) {
		e.Watch.Growth = record.Growth{BytesPerDay: 450 * mib, LongestGap: 24 * time.Hour}
	}
	expired := func(e *monitor.Evidence) { e.Tasks[0].Expires = now.Add(-1) }

	for name, test := range map[string]struct {
		changes []change
		// The first letter of the state of each promise: watched, running, room, recoverable
		// and backed-up.
		verdicts string
		findings string
	}{
		"healthy": {nil, "kkkkk", ""},
		"replica": {list(func(e *monitor.Evidence) { e.Watch.Standby = true }), "kkknn", ""},
		"standby": {list(noDisk, func(e *monitor.Evidence) { e.Watch.Standby = true }), "kknnn", ""},
		"dropped": {list(func(e *monitor.Evidence) { e.Configured = false }), "uuuuu", `.*for "watched": .*target retire`},
		"no task": {list(func(e *monitor.Evidence) { e.Tasks = nil }), "uuuun", ".*no task matches"},

		"watched a night ago":       {list(age(26 * time.Hour)), "kkkkk", ""},
		"watched too long ago":      {list(age(26*time.Hour + 1)), "uuukk", ".*last checked"},
		"watched in the future":     {list(age(-26 * time.Hour)), "uuukk", ".*last checked"},
		"an agent missed a watch":   {list(agent, age(2*time.Hour), failures(1)), "kkkkk", ""},
		"an agent has stopped":      {list(agent, age(2*time.Hour+1)), "uuukk", ".*last checked"},
		"the watch of a run failed": {list(failures(1)), "uuukk", "warning .*the last watch failed"},
		"two watches failed":        {list(agent, failures(2)), "uuuuk", "warning .*the last watch failed"},
		"six watches failed":        {list(agent, failures(6)), "uuuuk", "critical task-failed"},

		"full":                        {list(free(200)), "kkbkk", "warning disk-filling: .*of /log is 80% full.*--need 30MiB"},
		"critical before the warning": {list(free(50), warnAt(99)), "kkbkk", "critical disk-filling: .*--need 30MiB"},
		"full by the next run":        {list(grows), "kkbkk", "warning disk-filling: .*50% full.*before the next run"},
		"an agent runs sooner":        {list(grows, agent), "kkkkk", ""},
		"full data disk":              {list(dataDisk(80)), "kkbkk", "warning disk-filling: .*queue files"},
		"data disk with room":         {list(dataDisk(79)), "kkkkk", ""},
		"no disk is measured":         {list(noDisk, warnAt(0)), "kkkkk", ""},
		"a standby is not watched":    {list(failures(2), func(e *monitor.Evidence) { e.Watch.Standby = true }), "uuunn", ".*the last watch failed"},
		"full at the last good watch": {list(free(0), failures(2), spaceUnreadable), "uubuk", `critical disk-filling.*\nwarning no-evidence`},
		"space unknown":               {list(spaceUnreadable), "kkukk", `.*"room": .*denied`},

		"an old run":                  {list(expired), "kkkuk", `.*for "recoverable": the last run was`},
		"and only runs see room":      {list(expired, noDisk), "kkuuk", `.*for "room", "recoverable": the last run was`},
		"and its cause is known":      {list(expired, shows(critical(finding.RunOverdue, ""))), "kkkuk", "critical run-overdue"},
		"and another problem":         {list(expired, shows(critical(finding.LogFull, ""))), "kkbuk", `critical log-full.*\nwarning no-evidence`},
		"and only a warning":          {list(expired, shows(warning(finding.RunOverdue, ""))), "kkkuk", `warning run-overdue.*\nwarning no-evidence`},
		"and another gap":             {list(expired, spaceUnreadable), "kkuuk", `.*"room".*\n.*"recoverable"`},
		"and a task that proves less": {list(expired, func(e *monitor.Evidence) { e.Tasks[1].Plugin, e.Tasks[1].At = "archive", now.Add(1) }), "kkkuk", ".*the last run was"},
		"a newer run failed": {list(func(e *monitor.Evidence) {
			e.Tasks = append(e.Tasks, monitor.TaskEvidence{Plugin: "configbackup", BacksUp: true, At: now.Add(1), Expires: now, Failed: true})
		}), "kkkku", ".*failed"},
		"a circular log":            {list(func(e *monitor.Evidence) { e.Tasks[0].Recoverability = monitor.NotAssessed }), "kkknk", ""},
		"another plugin has doubts": {list(func(e *monitor.Evidence) { e.Tasks[1].Recoverability = monitor.RecoverabilityUnknown }), "kkkuk", ".*could not confirm"},
		"recent changes":            {list(unsaved(26 * time.Hour)), "kkkkk", ""},
		"old changes":               {list(unsaved(26*time.Hour + 1)), "kkkku", ".*has saved nothing"},

		"store removed":        {list(func(e *monitor.Evidence) { e.Stores = nil }), "kkkuu", ".*moved or removed"},
		"store unmounted":      {list(func(e *monitor.Evidence) { e.Stores[0].Missing = fs.ErrNotExist }), "kkkuk", ".*does not exist"},
		"other credentials":    {list(func(e *monitor.Evidence) { e.Stores[0].Access = "new" }), "kkkuu", ".*credentials"},
		"second key removed":   {list(func(e *monitor.Evidence) { e.Tasks[0].Stores[0].Keys = list("age1", "age2") }), "kkkuk", ".*secret key of age2"},
		"second store removed": {list(func(e *monitor.Evidence) { e.Tasks[0].Stores = append(e.Tasks[0].Stores, record.Store{Name: "vault"}) }), "kkkuk", ".*moved or removed"},
		"other key":            {list(func(e *monitor.Evidence) { e.Stores[0].Keys = list("age2") }), "kkkuu", ".*secret key of age1"},
	} {
		t.Run(name, func(t *testing.T) {
			e := evidence(test.changes...)
			var watched []finding.Finding
			for _, f := range e.WatchObservation().Findings {
				watched = append(watched, f.Finding)
			}
			got := monitor.Assess(e, watched)
			var verdicts []byte
			for _, v := range got.Verdicts {
				verdicts = append(verdicts, v.State[0])
			}
			if string(verdicts) != test.verdicts {
				t.Errorf("verdicts %s, want %s", verdicts, test.verdicts)
			}
			if (got.Recoverability == monitor.RecoverabilityUnknown) != (test.verdicts[3] == 'u') {
				t.Errorf("recoverability %s with the verdicts %s", got.Recoverability, verdicts)
			}
			checkFindings(t, append(watched, got.Findings...), test.findings)
		})
	}
}

func TestVerdictHasTimeOfOldestEvidence(t *testing.T) {
	for older := range 2 {
		e := evidence()
		e.Tasks[0].BacksUp = true
		e.Tasks[older].At = now.Add(-time.Hour)
		if got := monitor.Assess(e, nil).Verdicts[4]; !got.Observed.Equal(e.Tasks[older].At) {
			t.Errorf("got %+v, want the time of task %d", got, older)
		}
	}
}

func TestWatchEndsWhatItHasChecked(t *testing.T) {
	logDisk := about(finding.DiskFilling, "/log")
	queueDisk := about(finding.DiskFilling, "data disk")
	for name, test := range map[string]struct {
		evidence monitor.Evidence
		reported finding.Finding
		want     bool
	}{
		"measured again":           {evidence(), logDisk, true},
		"space unknown":            {evidence(spaceUnreadable), logDisk, false},
		"another disk":             {evidence(), about(finding.DiskFilling, "/other"), false},
		"data disk measured again": {evidence(dataDisk(10)), queueDisk, true},
		"data disk not measured":   {evidence(), queueDisk, false},
		"the watch reports it too": {evidence(dataDisk(90), failures(1)), queueDisk, true},
		"another object": {evidence(func(e *monitor.Evidence) {
			e.Watch.Findings = list(about(finding.LogFull, "QM01"))
			e.Watch.Checked = list(e.Watch.Findings[0].Subject())
		}), about(finding.LogFull, "QM02"), false},
		"no disk":        {evidence(noDisk), about(finding.DiskFilling, ""), false},
		"not looked for": {evidence(), about(finding.SegmentMissing, "/log"), false},
	} {
		old := monitor.OpenFinding{Finding: test.reported}
		if got := test.evidence.WatchObservation().Ends(old); got != test.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestFindingBreaksItsPromise(t *testing.T) {
	for i, codes := range [][]finding.Code{
		1: {finding.QueueManagerNotRunning},
		2: {finding.DiskFilling, finding.LogFull, finding.SegmentAtRisk},
		4: {finding.NeverBackedUp, finding.BackupLate, finding.BackupUnusable, finding.BackupIncomplete},
	} {
		for _, code := range codes {
			got := monitor.Assess(evidence(), list(critical(code, "")))
			if got.Verdicts[i].State != monitor.Broken {
				t.Errorf("%s: got %+v", code, got)
			}
		}
	}
}

func TestWorstRecoverabilityCounts(t *testing.T) {
	for i := range 2 {
		e := evidence()
		e.Tasks[i].Recoverability = monitor.RecoverableAfterRestore
		if got := monitor.Assess(e, nil).Recoverability; got != monitor.RecoverableAfterRestore {
			t.Errorf("task %d: got %s", i, got)
		}
	}
}

// Whatever a run finds, its report, the status and the promise give one answer.
func TestOneAnswerForEveryFinding(t *testing.T) {
	states := map[monitor.Recoverability]monitor.PromiseState{
		monitor.NotAssessed: monitor.NotApplicable, monitor.Recoverable: monitor.Kept,
		monitor.RecoverabilityUnknown: monitor.Unproved, monitor.NotRecoverable: monitor.Broken,
	}
	for _, entry := range finding.Catalog() {
		for _, f := range list(warning(entry.Code, ""), critical(entry.Code, "")) {
			task := record.Target{Recovery: mediaRecovery("immediate"), Findings: list(f)}
			e := evidence()
			e.Tasks[0].Recoverability = monitor.RecoverabilityOf(monitor.WithoutOutages(task))
			e.RecoveryFindings = task.Findings
			report := monitor.RecoverabilityOf(task)
			status := monitor.Assess(e, task.Findings)
			if status.Recoverability != report || status.Verdicts[3].State != states[report] {
				t.Errorf("%s %s: the report says %s, the status %s, and the promise %s", f.Severity, f.Code, report, status.Recoverability, status.Verdicts[3].State)
			}
		}
	}
}

// usedDisk returns a disk that is so many percent full.
func usedDisk(role disk.Role, percent int) disk.Disk {
	return disk.Disk{Size: 100, Free: int64(100 - percent)}.As(role)
}
