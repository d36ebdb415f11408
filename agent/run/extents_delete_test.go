package run

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/fakemq"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// With LogManagement=Manual in qm.ini, exactly the extents older than both recovery
// points are deleted, oldest first. A second run finds nothing to do.
func TestDeleteExtents(t *testing.T) {
	tests := []struct {
		name    string
		manager fakemq.Manager
		from    int // from and to are the first and the last extent that must be deleted
		to      int
	}{
		{"restart point is older than the media point", managerWithOlderRestartPoint(), 100, 111},
		{"media point is older than the restart point", managerWithOlderMediaPoint(), 100, 107},
		{"extent numbers wrap around", fakemq.Manager{Name: "QM1", First: 9999995, Current: 10000003, Restart: 10000001, Media: 9999998}, 9999995, 9999997},
		{"old MQ version has message IDs without a severity suffix", fakemq.Manager{Name: "QM1", First: 1, Current: 9, Restart: 9, Media: 4, IsOldVersion: true}, 1, 3},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			fixture := newExtentFixture(t, test.manager)
			retained := fixture.extentChecksums(test.to+1, test.manager.Current)
			var deleted []string
			fixture.hook.after = func(op string, id recovery.SegmentID, done bool) {
				if op == opRemove && done {
					deleted = append(deleted, id.Name)
				}
			}
			target := fixture.apply("conservative")
			fixture.checkActions(target, forExtents(test.from, test.to, "delete N done"))
			var want []string
			for n := test.from; n <= test.to; n++ {
				want = append(want, mq.ExtentName(n))
			}
			if !slices.Equal(deleted, want) {
				t.Errorf("deleted %v, want %v", deleted, want)
			}
			if remaining := fixture.extentChecksums(test.from, test.manager.Current); !maps.Equal(remaining, retained) {
				t.Errorf("%d extents are unchanged, want %d", len(remaining), len(retained))
			}
			// The read-back is what the agent found when it observed the log after the apply.
			readBack := target.ReadBack
			if readBack == nil || readBack.Deleted != len(want) || readBack.BytesFreed != int64(len(want))*8192 ||
				readBack.Readiness.Restart.State != recovery.Immediate.String() || readBack.Readiness.MediaRecovery.State != recovery.Immediate.String() {
				t.Errorf("read-back %+v, want all deletes counted and both recoveries possible at once", readBack)
			}
			if open := fixture.countOpenIntents(); open != 0 {
				t.Errorf("%d open intents", open)
			}
			if _, err := fixture.ledger.Verify(t.Context()); err != nil {
				t.Error(err)
			}
			secondRun := fixture.apply("conservative")
			fixture.checkActions(secondRun, "")
		})
	}
}

// Control files, unrelated files and preformatted extents (empty extents that the queue
// manager creates in advance) are never deleted.
func TestOtherFilesInLogDirectoryAreKept(t *testing.T) {
	fixture := newExtentFixture(t, managerWithOlderRestartPoint())
	others := map[string]string{
		"amqhlctl.lfh": "LFH", "nativeha.ini": "NativeHALocalInstance:", "S0000099.LOG.gz": "zip", "s0000098.log": "small", "S0000097.TXT": "text",
		"S00000096.LOG": "eight digits", "X0000101.LOG": "x", ".hidden": "h", "with blank.LOG": "b", "R0000101.LOG.bak": "r",
	}
	for name, body := range others {
		fixture.must(os.WriteFile(filepath.Join(fixture.logDir, name), []byte(body), 0o600))
	}
	fixture.must(os.Mkdir(filepath.Join(fixture.logDir, "S0000095.LOG"), 0o750))
	for _, number := range []int{131, 132} { // preformatted
		fixture.must(os.WriteFile(fixture.extentPath(number), make([]byte, 8192), 0o600))
	}
	before := fixture.fileNames()
	fixture.checkActions(fixture.apply("conservative"), forExtents(100, 111, "delete N done"))
	after := fixture.fileNames()
	for _, name := range before {
		_, number, err := mq.ParseExtent(name)
		wantDeleted := err == nil && name == mq.ExtentName(number) && number >= 100 && number < 112
		if slices.Contains(after, name) == wantDeleted {
			t.Errorf("%s: exists = %v", name, !wantDeleted)
		}
	}
	for name, body := range others {
		if got, err := os.ReadFile(filepath.Join(fixture.logDir, name)); err != nil || string(got) != body {
			t.Errorf("%s: got %q, error %v", name, got, err)
		}
	}
}

// An extent whose file has an unexpected owner is retained, and so are all newer extents.
func TestExtentWithOtherOwnerIsRetained(t *testing.T) {
	testrun.Unix(t) // file owners
	fixture := newExtentFixture(t, managerWithOlderRestartPoint())
	fixture.wrapDialer = func(d connect.Dialer) connect.Dialer {
		faulty := newFaultyDialer(d)
		faulty.editResponse = func(q mq.Query, response mq.Response) mq.Response {
			if q.Language == mq.LogDir {
				response.Body = []byte(changeOwner(string(response.Body), mq.ExtentName(105), "intruder"))
			}
			return response
		}
		return faulty
	}
	target := fixture.apply("conservative")
	fixture.checkActions(target, forExtents(100, 104, "delete N done"))
	fixture.checkExtents(105, 130)
	if !hasFinding(target, finding.ForeignFiles) {
		t.Errorf("findings %v, want ForeignFiles", target.Findings)
	}
}

// changeOwner changes the owner of one file in a directory listing.
func changeOwner(listing, name, owner string) string {
	var lines []string
	for line := range strings.Lines(listing) {
		if fields := strings.Fields(line); len(fields) == 5 && fields[0] == name {
			fields[3] = owner
			line = strings.Join(fields, " ") + "\n"
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "")
}

// Nothing is deleted if the queue manager manages its extents or the log is circular.
// A finding gives the reason.
func TestExtentsNotDeletedInOtherLogModes(t *testing.T) {
	managerWith := func(set func(*fakemq.Manager)) fakemq.Manager {
		m := managerWithOlderMediaPoint()
		set(&m)
		return m
	}
	tests := []struct {
		name     string
		manager  fakemq.Manager
		policies []string
		code     finding.Code
	}{
		{"LogManagement is Automatic", managerWith(func(m *fakemq.Manager) { m.Management = "Automatic" }), []string{"conservative", "saved", "fast-startup", "aggressive"}, finding.DeletionSkipped},
		{"log is replicated", managerWith(func(m *fakemq.Manager) { m.LogType, m.Management = "REPLICATED", "Automatic" }), []string{"conservative", "fast-startup"}, finding.DeletionSkipped},
		{"log is replicated and LogManagement is Manual", managerWith(func(m *fakemq.Manager) { m.LogType = "REPLICATED" }), []string{"conservative"}, finding.DeletionSkipped},
		{"LogManagement is Archive and the task has no store", managerWith(func(m *fakemq.Manager) { m.Management = "Archive" }), []string{"conservative"}, finding.DeletionSkipped},
		{"log is circular", managerWith(func(m *fakemq.Manager) { m.LogType = "CIRCULAR" }), []string{"conservative", "fast-startup", "aggressive"}, finding.CircularLog},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			fixture := newExtentFixture(t, test.manager)
			before := hashTree(t, fixture.host.Root)
			fixture.hook.before = func(op string, id recovery.SegmentID) { t.Errorf("unexpected writer operation: %s %s", op, id) }
			for _, policy := range test.policies {
				target := fixture.apply(policy)
				fixture.checkActions(target, "")
				if !hasFinding(target, test.code) || target.Totals.Delete != 0 {
					t.Errorf("%s: findings %v, totals %+v", policy, target.Findings, target.Totals)
				}
			}
			if hashTree(t, fixture.host.Root) != before {
				t.Error("the queue manager's files have changed")
			}
		})
	}
}

// An extent is deleted only after its copy is verified and has a complete manifest.
func TestExtentsArchivedBeforeDeletion(t *testing.T) {
	testrun.Unix(t) // file owners
	fixture := newExtentFixture(t, managerWithOlderRestartPoint())
	contents := fixture.extentChecksums(100, 130)
	fixture.hook.before = func(op string, id recovery.SegmentID) {
		if op != opRemove {
			return
		}
		_, number, err := mq.ParseExtent(id.Name)
		if m := fixture.manifestsByName()[id.Name]; err != nil || m.SHA256 != contents[number] {
			t.Errorf("%s is deleted before its copy is complete: %+v", id, m)
		}
	}
	target := fixture.apply("saved")
	fixture.checkActions(target, forExtents(100, 111, "archive N done", "delete N done"))
	fixture.checkExtents(112, 130)
	manifests := fixture.manifestsByName()
	if len(manifests) != 12 {
		t.Errorf("%d copies, want 12", len(manifests))
	}
	for name, m := range manifests {
		// Incarnation identifies the log, and First is the extent's number without
		// leading zeros.
		if !strings.Contains(m.Incarnation, "qmid=QM1_2026-05-01_08.00.00") || m.Bytes != 8192 || m.Mode == "" || m.Owner == "" ||
			m.Origin != filepath.Join(fixture.logDir, name) || m.First != strings.TrimLeft(name[1:8], "0") || len(m.RecoveryPoints) != 2 || m.Run == "" {
			t.Errorf("manifest %+v has missing or wrong fields", m)
		}
	}
}

// The first task records the reverted log, so the snapshot of the second no longer shows it.
func TestRevertedLogStopsAllTasksOfRun(t *testing.T) {
	fixture := newExtentFixture(t, managerWithOlderMediaPoint())
	fixture.run(connect.Plan, "conservative")
	fixture.changeManager(func(m *fakemq.Manager) { m.Restart, m.Media = 106, 105 })
	second := fixture.options(connect.Apply, "unsaved").Policies
	opts := fixture.options(connect.Apply, "conservative")
	opts.Policies = append(opts.Policies, second...)
	rec, err := Run(t.Context(), opts)
	fixture.must(err)
	fixture.checkExtents(100, 120)
	if !hasFinding(rec.Targets[1], finding.RecoveryPointWentBack) {
		t.Errorf("the second task has the findings %v", rec.Targets[1].Findings)
	}
	fixture.checkActions(fixture.apply("conservative"), forExtents(100, 104, "delete N done"))
}

// With trust_error_log, the second opinion stands aside where MQ's status has no recovery point.
func TestDeletesWithPointsFromErrorLog(t *testing.T) {
	fixture := newExtentFixture(t, managerWithOlderMediaPoint())
	fixture.policyText = strings.ReplaceAll(extentPolicies, `unsaved  = "delete"`, "unsaved = \"delete\"\ntrust_error_log = true")
	fixture.reportPointsOnlyInErrorLog("S0000115.LOG", "S0000108.LOG")
	fixture.checkActions(fixture.apply("conservative"), forExtents(100, 107, "delete N done"))
	fixture.checkExtents(108, 120)
}
