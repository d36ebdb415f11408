package run

import (
	"errors"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/run/restore"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/fakemq"
	"github.com/mqhk/mqhk/plugins"
)

// anyRecovery makes restoreFor consider every kind of recovery.
const anyRecovery = recovery.RangeUnknown

// restoreFor restores the named extents or, without names, those that one kind of
// recovery requires. The kind may be anyRecovery.
func (s *extentFixture) restoreFor(mode connect.Mode, kind recovery.RangeKind, names ...string) ([]restore.Result, error) {
	s.t.Helper()
	return restore.Run(s.t.Context(), restore.Options{Env: s.options(mode, "saved").Env(), Target: s.target, Needed: len(names) == 0, For: kind, Segments: names})
}

// formatRestored formats results as "107 done, 106 failed".
func formatRestored(results []restore.Result) string {
	var parts []string
	for _, result := range results {
		parts = append(parts, strings.TrimLeft(result.Segment.Name[1:8], "0")+" "+string(result.State))
	}
	return strings.Join(parts, ", ")
}

// manifests returns the store's manifests by extent name.
func (s *extentFixture) manifests() map[string]store.Manifest {
	s.t.Helper()
	all := map[string]store.Manifest{}
	for e, err := range s.store.(store.Catalog).Entries(s.t.Context(), s.target.Name) {
		s.must(err)
		if e.Problem != nil {
			s.t.Errorf("copy of %s: %v", e.Manifest.Segment, e.Problem)
		}
		all[e.Manifest.Segment] = e.Manifest
	}
	return all
}

func (s *extentFixture) manifestsOf(number int) []store.Manifest {
	s.t.Helper()
	var results []store.Manifest
	for e, err := range s.store.(store.Catalog).Entries(s.t.Context(), s.target.Name) {
		if s.must(err); e.Manifest.Segment == mq.ExtentName(number) {
			results = append(results, e.Manifest)
		}
	}
	return results
}

// An extent is deleted only after its copy is verified and has a complete manifest.
func TestExtentsArchivedBeforeDeletion(t *testing.T) {
	s := newExtentFixture(t, managerWithOlderRestartPoint())
	contents := s.extentChecksums(100, 130)
	s.hook.before = func(op string, id recovery.SegmentID) {
		if op != opRemove {
			return
		}
		_, number, err := mq.ParseExtent(id.Name)
		if m := s.manifests()[id.Name]; err != nil || m.SHA256 != contents[number] {
			t.Errorf("%s is deleted before its copy is complete: %+v", id, m)
		}
	}
	target := s.apply("saved")
	s.checkActions(target, forExtents(100, 111, "archive N done", "delete N done"))
	s.checkExtents(112, 130)
	manifests := s.manifests()
	if len(manifests) != 12 {
		t.Errorf("%d copies", len(manifests))
	}
	for name, m := range manifests {
		if !strings.Contains(m.Incarnation, "qmid=QM1_2026-05-01_08.00.00") || m.Bytes != 8192 || m.Mode == "" || m.Owner == "" ||
			m.Origin != filepath.Join(s.logDir, name) || m.First != strings.TrimLeft(name[1:8], "0") || len(m.RecoveryPoints) != 2 || m.Run == "" {
			t.Errorf("manifest %+v", m)
		}
	}
}

// Restoring for media recovery brings back exactly the required extents, unchanged and
// with the same file permissions as the other extents, and places a hold on them.
func TestExtentsRestoredForMedia(t *testing.T) {
	s := newExtentFixture(t, managerWithOlderMediaPoint())
	before := s.extentChecksums(108, 120)
	for n := 108; n <= 120; n++ {
		s.must(os.Chmod(s.extentPath(n), 0o640))
	}
	target := s.apply("fast-startup")
	s.checkActions(target, forExtents(100, 114, "archive N done", "delete N done"))
	if outlook := target.ReadBack.Outlook; outlook.Restart.Ready != recovery.Immediate.String() || outlook.MediaRecovery.Ready != recovery.RestoreFirst.String() {
		t.Errorf("outlook %+v", outlook)
	}
	if results, err := s.restoreFor(connect.Apply, recovery.Restart); err != nil || len(results) != 0 {
		t.Errorf("a restart needs nothing: %v, %v", results, err)
	}
	dryRun, err := s.restoreFor(connect.Plan, recovery.Media)
	s.must(err)
	s.checkExtents(115, 120)
	results, err := s.restoreFor(connect.Apply, recovery.Media)
	s.must(err)
	if got, want := formatRestored(results), "114 done, 113 done, 112 done, 111 done, 110 done, 109 done, 108 done"; got != want || len(dryRun) != len(results) {
		t.Errorf("restored %s, planned %s", got, formatRestored(dryRun))
	}
	s.checkExtents(108, 120)
	if restored := s.extentChecksums(108, 120); !maps.Equal(restored, before) {
		t.Error("the restored extents differ from the originals")
	}
	for n := 108; n < 115; n++ {
		info, err := os.Stat(s.extentPath(n))
		s.must(err)
		if info.Mode().Perm() != 0o640 {
			t.Errorf("%d has mode %s", n, info.Mode())
		}
	}
	holds, err := s.ledger.Holds(t.Context(), "QM1")
	s.must(err)
	if len(holds) != 1 || holds[0].Segment != mq.ExtentName(108) || !holds[0].UntilStart {
		t.Errorf("holds: %+v", holds)
	}
	s.must(s.host.Advance("QM1", 2))
	s.checkActions(s.apply("fast-startup"), "")
	s.checkExtents(108, 122)
	if results, err := s.restoreFor(connect.Apply, recovery.Media); err != nil || len(results) != 0 {
		t.Errorf("nothing is missing any more: %v, %v", results, err)
	}
	byName, err := s.restoreFor(connect.Apply, anyRecovery, "S0000105.LOG..S0000109.LOG")
	s.must(err)
	if got, want := formatRestored(byName), "109 skipped, 108 skipped, 107 done, 106 done, 105 done"; got != want {
		t.Errorf("by name: %s", got)
	}
}

// Extents that a restart requires were deleted while the queue manager was stopped. A
// stopped queue manager reports no recovery points, so the restore uses those that
// earlier runs recorded.
func TestExtentsRestoredForRestart(t *testing.T) {
	skipProcessesIfShort(t)
	m := managerWithOlderMediaPoint()
	m.Management = "Archive"
	s := newExtentFixture(t, m)
	before := s.extentChecksums(100, 120)
	s.apply("saved")
	s.changeManager(func(m *fakemq.Manager) { m.Ended = true })
	for _, lost := range []int{110, 116, 117} { // media recovery needs the first, a restart the others
		s.must(os.Remove(s.extentPath(lost)))
	}
	if target := s.run(connect.Plan, "saved").Targets[0]; len(target.Actions) != 0 || !hasCriticalFinding(target) {
		t.Errorf("findings %v", target.Findings)
	}
	results, err := s.restoreFor(connect.Apply, recovery.Restart)
	s.must(err)
	if got := formatRestored(results); got != "117 done, 116 done" {
		t.Errorf("restored %s: %+v", got, results)
	}
	restored := s.extentChecksums(108, 120)
	for n, digest := range restored {
		if before[n] != digest {
			t.Errorf("extent %d differs from the original", n)
		}
	}
	if len(restored) != 12 {
		t.Errorf("the log directory contains %v", slices.Sorted(maps.Keys(restored)))
	}
	if results, err := s.restoreFor(connect.Apply, recovery.Media); err != nil || formatRestored(results) != "110 done" {
		t.Errorf("for media: %v, %v", results, err)
	}
	// An existing extent is recognised although the stopped queue manager does not report
	// its identity.
	if results, err := s.restoreFor(connect.Apply, anyRecovery, "S0000117.LOG"); err != nil || formatRestored(results) != "117 skipped" {
		t.Errorf("by name: %+v, %v", results, err)
	}
}

// truncatedReader fails after a number of bytes.
type truncatedReader struct {
	io.Reader
	remaining int64
}

var errTruncated = errors.New("truncated")

func (r *truncatedReader) Read(b []byte) (int, error) {
	if r.remaining <= 0 {
		return 0, errTruncated
	}
	n, err := r.Reader.Read(b[:min(int64(len(b)), r.remaining)])
	r.remaining -= int64(n)
	return n, err
}

// An interrupted restore leaves no partial extent, and the next restore deletes the
// temporary file of one that crashed.
func TestExtentRestoreInterrupted(t *testing.T) {
	skipProcessesIfShort(t)
	s := newExtentFixture(t, managerWithOlderMediaPoint())
	s.apply("fast-startup")
	s.hook.read = func(r io.Reader) io.Reader { return &truncatedReader{r, 5000} }
	results, err := s.restoreFor(connect.Apply, recovery.Media)
	if err != nil || results[0].State != plugins.Failed || results[1].State != plugins.Skipped {
		t.Fatalf("restored %s, error %v", formatRestored(results), err)
	}
	s.checkExtents(115, 120)
	if names := s.fileNames(); len(names) != 6 {
		t.Errorf("the log directory contains %v", names)
	}
	s.hook.read = nil

	// A crashed restore leaves a temporary file and an unfinished record.
	crashedID := s.leaveUnfinishedRestore()
	tempFile := filepath.Join(s.logDir, ".mqhk-restore-"+mq.ExtentName(114))
	s.must(os.WriteFile(tempFile, make([]byte, 5000), 0o600))
	s.checkActions(s.apply("fast-startup"), "") // runs ignore the file
	results, err = s.restoreFor(connect.Apply, anyRecovery, mq.ExtentName(113))
	if err != nil || formatRestored(results) != "113 done" {
		t.Errorf("results %+v, error %v", results, err)
	}
	if _, err := os.Stat(tempFile); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the temporary file still exists: %v", err)
	}
	rec, err := s.ledger.Run(t.Context(), crashedID)
	if err != nil || rec.Run.Outcome != Interrupted {
		t.Errorf("run %+v, error %v", rec.Run, err)
	}
}

// copyFile returns the path of an extent's copy.
func (s *extentFixture) copyFile(number int) string {
	s.t.Helper()
	files, err := filepath.Glob(filepath.Join(s.storeDir, "QM1.qm", "*"+mq.ExtentName(number)[:8]+"*"))
	s.must(err)
	files = slices.DeleteFunc(files, func(name string) bool { return strings.HasSuffix(name, ".json") })
	if len(files) != 1 {
		s.t.Fatalf("copies of %d: %v", number, files)
	}
	return files[0]
}

// corruptCopy changes one bit in the first frame of an extent's copy.
func (s *extentFixture) corruptCopy(number int) {
	s.t.Helper()
	file := s.copyFile(number)
	content, err := os.ReadFile(file)
	s.must(err)
	content[len(content)/6] ^= 0x40
	s.must(os.WriteFile(file, content, 0o600))
}

// A corrupt copy is marked as damaged and not restored, and leaves no file in the log
// directory.
func TestExtentRestoreDamaged(t *testing.T) {
	skipProcessesIfShort(t)
	s := newExtentFixture(t, managerWithOlderMediaPoint())
	s.apply("fast-startup")
	s.corruptCopy(113)
	results, err := s.restoreFor(connect.Apply, recovery.Media)
	s.must(err)
	if got := formatRestored(results); got != "114 done, 113 failed, 112 skipped, 111 skipped, 110 skipped, 109 skipped, 108 skipped" {
		t.Errorf("got %s", got)
	}
	s.checkExtents(114, 120)
	if names := s.fileNames(); len(names) != 7 {
		t.Errorf("the log directory contains %v", names)
	}
	for e, err := range s.store.(store.Catalog).Entries(t.Context(), "QM1") {
		if s.must(err); (e.Problem != nil) != (e.Manifest.Segment == mq.ExtentName(113)) {
			t.Errorf("%s: problem %v", e.Manifest.Segment, e.Problem)
		}
	}
}

func TestHoldsRetainExtents(t *testing.T) {
	skipProcessesIfShort(t)
	s := newExtentFixture(t, managerWithOlderRestartPoint())
	s.run(connect.Plan, "conservative")
	hold, err := s.ledger.AddHold(t.Context(), ledger.Hold{Target: "QM1", Segment: mq.ExtentName(104), Reason: "a support case", By: "ann"})
	s.must(err)
	s.checkActions(s.apply("conservative"), forExtents(100, 103, "delete N done"))
	all, err := s.ledger.AddHold(t.Context(), ledger.Hold{Target: "QM1", Reason: "a migration", By: "ann"})
	s.must(err)
	s.must(s.ledger.LiftHold(t.Context(), hold.ID, "ann"))
	s.checkActions(s.apply("conservative"), "")
	s.must(s.ledger.LiftHold(t.Context(), all.ID, "ann"))
	s.checkActions(s.apply("conservative"), forExtents(104, 111, "delete N done"))
}

// A restore writes to the log directory only if the queue manager is running on this host
// or has ended. Otherwise it does not even delete temporary files.
func TestExtentRestoreRequiresLocalQueueManager(t *testing.T) {
	s := newExtentFixture(t, managerWithOlderMediaPoint())
	s.apply("fast-startup")
	tempFile := filepath.Join(s.logDir, ".mqhk-restore-"+mq.ExtentName(113))
	s.must(os.WriteFile(tempFile, []byte("of the other host"), 0o600))
	before := s.fileNames()
	tests := map[string]struct {
		dspmq    string
		responds bool // runmqsc works
	}{
		"running on another host":     {"Running elsewhere", false},
		"a standby":                   {"Running as standby", false},
		"a secondary":                 {"Running as secondary", false},
		"a replica":                   {"Replica", false},
		"a standby that responds":     {"Running as standby", true},
		"starting":                    {"Starting", false},
		"ending":                      {"Ending immediately", false},
		"status not available":        {"Status not available", false},
		"status in another language":  {"Beendet", false},
		"ended, but runmqsc responds": {"Ended normally", true},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			s.changeManager(func(m *fakemq.Manager) { m.Status, m.Ended = test.dspmq, !test.responds })
			for _, mode := range []connect.Mode{connect.Plan, connect.Apply} {
				for _, names := range [][]string{nil, {mq.ExtentName(114)}} {
					results, err := s.restoreFor(mode, anyRecovery, names...)
					if !errors.Is(err, connect.ErrNotLocal) || !strings.Contains(err.Error(), test.dspmq) || len(results) != 0 {
						t.Errorf("mode %d, %v: %s, %v", mode, names, formatRestored(results), err)
					}
				}
			}
		})
	}
	s.must(s.host.SetBehaviour("dspmq", fakemq.Failing))
	s.changeManager(func(m *fakemq.Manager) { m.Status, m.Ended = "", true })
	if results, err := s.restoreFor(connect.Apply, anyRecovery); !errors.Is(err, connect.ErrNotLocal) {
		t.Errorf("dspmq fails: %s, %v", formatRestored(results), err)
	}
	s.must(s.host.SetBehaviour("dspmq", ""))
	if after := s.fileNames(); !slices.Equal(before, after) {
		t.Errorf("files %v, want %v", after, before)
	}
	if holds, err := s.ledger.Holds(t.Context(), "QM1"); err != nil || len(holds) != 0 {
		t.Errorf("holds %v, %v", holds, err)
	}

	for _, ended := range []string{"Ended normally", "Ended immediately", "Ended unexpectedly", "Ended preemptively"} {
		s.changeManager(func(m *fakemq.Manager) { m.Status, m.Ended = ended, true })
		if results, err := s.restoreFor(connect.Apply, anyRecovery, mq.ExtentName(114)); err != nil || formatRestored(results) != "114 done" {
			t.Errorf("%s: results %+v, error %v", ended, results, err)
		}
		s.must(os.Remove(s.extentPath(114)))
	}
}

func TestRestoreDryRunShowsPaths(t *testing.T) {
	s := newExtentFixture(t, managerWithOlderMediaPoint())
	s.apply("fast-startup")
	results, err := restore.Run(t.Context(), restore.Options{Env: s.options(connect.Plan, "fast-startup").Env(), Target: s.target, Needed: true, For: recovery.Media})
	s.must(err)
	if len(results) != 7 {
		t.Fatalf("%d results, want 7: %+v", len(results), results)
	}
	for _, result := range results {
		if result.State != plugins.Planned || result.Path != mq.JoinPath(s.logDir, result.Segment.Name) || result.Copy.Store != "vault" || len(result.Copy.SHA256) != 64 {
			t.Errorf("result %+v", result)
		}
	}
}
