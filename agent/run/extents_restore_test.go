package run

import (
	"context"
	"errors"
	"io"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/restore"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/fakemq"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// anyRecovery makes restoreFor consider every kind of recovery.
const anyRecovery = recovery.RangeUnknown

// restoreFor restores the named extents or, without names, those that one kind of
// recovery requires. The kind may be anyRecovery.
func (s *extentFixture) restoreFor(mode connect.Mode, kind recovery.RangeKind, names ...string) ([]restore.Result, error) {
	s.t.Helper()
	return restore.Run(s.t.Context(), restore.Options{Env: s.options(mode, "saved").Env, Target: s.target, Needed: len(names) == 0, For: kind, Segments: names})
}

// formatRestored formats restore results as "107 done, 106 failed", where the numbers are
// extent numbers.
func formatRestored(results []restore.Result) string {
	var parts []string
	for _, result := range results {
		digits := result.Segment.Name[len("S"):len("S0000107")]
		parts = append(parts, strings.TrimLeft(digits, "0")+" "+string(result.State))
	}
	return strings.Join(parts, ", ")
}

// Restoring for media recovery brings back exactly the required extents, unchanged and
// with the same file permissions as the other extents, and places a hold on them.
func TestExtentsRestoredForMediaRecovery(t *testing.T) {
	fixture := newExtentFixture(t, managerWithOlderMediaPoint())
	before := fixture.extentChecksums(108, 120)
	for n := 108; n <= 120; n++ {
		fixture.must(os.Chmod(fixture.extentPath(n), 0o640))
	}
	target := fixture.apply("fast-startup")
	fixture.checkActions(target, forExtents(100, 114, "archive N done", "delete N done"))
	// ReadBack is the state observed after the apply; its Recoverability says whether each kind
	// of recovery could start.
	if outlook := target.ReadBack.Readiness; outlook.Restart.State != recovery.Immediate.String() || outlook.MediaRecovery.State != recovery.RestoreFirst.String() {
		t.Errorf("outlook %+v, want restart to be possible immediately, and media recovery after a restore", outlook)
	}
	if results, err := fixture.restoreFor(connect.Apply, recovery.Restart); err != nil || len(results) != 0 {
		t.Errorf("restoring for a restart: results %v, error %v; want nothing to restore", results, err)
	}
	dryRun, err := fixture.restoreFor(connect.Plan, recovery.Media)
	fixture.must(err)
	fixture.checkExtents(115, 120)
	results, err := fixture.restoreFor(connect.Apply, recovery.Media)
	fixture.must(err)
	if got, want := formatRestored(results), "114 done, 113 done, 112 done, 111 done, 110 done, 109 done, 108 done"; got != want || len(dryRun) != len(results) {
		t.Errorf("restored %s, planned %s", got, formatRestored(dryRun))
	}
	fixture.checkExtents(108, 120)
	if restored := fixture.extentChecksums(108, 120); !maps.Equal(restored, before) {
		t.Error("the restored extents differ from the originals")
	}
	for n := 108; n < 115; n++ {
		info, err := os.Stat(fixture.extentPath(n))
		fixture.must(err)
		if runtime.GOOS != "windows" && info.Mode().Perm() != 0o640 {
			t.Errorf("restored extent %d has mode %s, want 0640", n, info.Mode())
		}
	}
	holds, err := fixture.ledger.Holds(t.Context(), "QM1")
	fixture.must(err)
	if len(holds) != 1 || holds[0].Segment != mq.ExtentName(108) || !holds[0].UntilStart {
		t.Errorf("holds %+v, want one from extent 108 until the next start", holds)
	}
	fixture.must(fixture.host.Advance("QM1", 2))
	fixture.checkActions(fixture.apply("fast-startup"), "") // the hold prevents deleting the restored extents
	fixture.checkExtents(108, 122)
	if results, err := fixture.restoreFor(connect.Apply, recovery.Media); err != nil || len(results) != 0 {
		t.Errorf("second restore: results %v, error %v; want nothing to restore", results, err)
	}
	byName, err := fixture.restoreFor(connect.Apply, anyRecovery, "S0000105.LOG..S0000109.LOG")
	fixture.must(err)
	if got, want := formatRestored(byName), "109 skipped, 108 skipped, 107 done, 106 done, 105 done"; got != want {
		t.Errorf("restoring by name: %s; want 109 and 108 skipped, 107 to 105 done", got)
	}
}

// Extents that a restart requires were deleted while the queue manager was stopped. A
// stopped queue manager reports no recovery points, so the restore uses those that
// earlier runs recorded.
func TestExtentsRestoredForRestart(t *testing.T) {
	m := managerWithOlderMediaPoint()
	m.Management = "Archive"
	fixture := newExtentFixture(t, m)
	before := fixture.extentChecksums(100, 120)
	fixture.apply("saved")
	fixture.changeManager(func(m *fakemq.Manager) { m.Ended = true })
	for _, lost := range []int{110, 116, 117} { // only media recovery needs 110; a restart needs 116 and 117
		fixture.must(os.Remove(fixture.extentPath(lost)))
	}
	if target := fixture.run(connect.Plan, "saved").Targets[0]; len(target.Actions) != 0 || !hasCriticalFinding(target) {
		t.Errorf("findings %v, want a critical one and no actions", target.Findings)
	}
	results, err := fixture.restoreFor(connect.Apply, recovery.Restart)
	fixture.must(err)
	if got := formatRestored(results); got != "117 done, 116 done" {
		t.Errorf("restored %s: %+v", got, results)
	}
	restored := fixture.extentChecksums(108, 120)
	for n, digest := range restored {
		if before[n] != digest {
			t.Errorf("extent %d differs from the original", n)
		}
	}
	if len(restored) != 12 { // 108 to 120, without 110
		t.Errorf("the log directory contains %v", slices.Sorted(maps.Keys(restored)))
	}
	if results, err := fixture.restoreFor(connect.Apply, recovery.Media); err != nil || formatRestored(results) != "110 done" {
		t.Errorf("restoring for media recovery: results %v, error %v; want 110 done", results, err)
	}
	// A restore skips an extent that exists, even though the stopped queue manager does
	// not report the identity of its log.
	if results, err := fixture.restoreFor(connect.Apply, anyRecovery, "S0000117.LOG"); err != nil || formatRestored(results) != "117 skipped" {
		t.Errorf("restoring by name: results %+v, error %v; want 117 skipped", results, err)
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

// An interrupted restore leaves no partial extent. If a restore crashed, the next restore
// deletes its temporary file.
func TestExtentRestoreInterrupted(t *testing.T) {
	fixture := newExtentFixture(t, managerWithOlderMediaPoint())
	fixture.apply("fast-startup")
	// The restore fails in the middle of an 8192-byte extent.
	fixture.hook.wrapRestored = func(r io.Reader) io.Reader { return &truncatedReader{r, 5000} }
	results, err := fixture.restoreFor(connect.Apply, recovery.Media)
	if err != nil || results[0].State != sdk.Failed || results[1].State != sdk.Skipped {
		t.Fatalf("restored %s, error %v", formatRestored(results), err)
	}
	fixture.checkExtents(115, 120)
	if names := fixture.fileNames(); len(names) != 6 {
		t.Errorf("the log directory contains %v, want only extents 115 to 120", names)
	}
	fixture.hook.wrapRestored = nil

	// A crashed restore leaves a temporary file, and an unfinished run in the ledger.
	crashedID := fixture.leaveUnfinishedRestore()
	tempFile := filepath.Join(fixture.logDir, ".mqhk-restore-"+mq.ExtentName(114))
	fixture.must(os.WriteFile(tempFile, make([]byte, 5000), 0o600))
	fixture.checkActions(fixture.apply("fast-startup"), "") // runs ignore the file
	results, err = fixture.restoreFor(connect.Apply, anyRecovery, mq.ExtentName(113))
	if err != nil || formatRestored(results) != "113 done" {
		t.Errorf("results %+v, error %v", results, err)
	}
	if _, err := os.Stat(tempFile); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the temporary file still exists: %v", err)
	}
	rec, err := fixture.ledger.Run(t.Context(), crashedID)
	if err != nil || rec.Run.Outcome != record.Interrupted {
		t.Errorf("run %+v, error %v", rec.Run, err)
	}
}

// A corrupt copy is flagged as damaged and not restored, and leaves no file in the log
// directory. Older extents are then skipped.
func TestCorruptExtentCopyIsNotRestored(t *testing.T) {
	fixture := newExtentFixture(t, managerWithOlderMediaPoint())
	fixture.apply("fast-startup")
	fixture.corruptExtentCopy(113)
	results, err := fixture.restoreFor(connect.Apply, recovery.Media)
	fixture.must(err)
	if got := formatRestored(results); got != "114 done, 113 failed, 112 skipped, 111 skipped, 110 skipped, 109 skipped, 108 skipped" {
		t.Errorf("restored %s, want 114 done, 113 failed and the rest skipped", got)
	}
	fixture.checkExtents(114, 120)
	if names := fixture.fileNames(); len(names) != 7 {
		t.Errorf("the log directory contains %v, want only extents 114 to 120", names)
	}
	for e, err := range fixture.store.(store.Catalog).Entries(t.Context(), "QM1") {
		// Only the copy of extent 113 must be flagged.
		if fixture.must(err); (e.Problem != nil) != (e.Manifest.Segment == mq.ExtentName(113)) {
			t.Errorf("%s: problem %v", e.Manifest.Segment, e.Problem)
		}
	}
}

func TestFailedRestoreNamesStoreOnce(t *testing.T) {
	for name, spoil := range map[string]func(*extentFixture){
		"while opening": func(f *extentFixture) { f.must(os.Remove(f.copyPath(114))) },
		"while reading": func(f *extentFixture) { f.corruptExtentCopy(114) },
	} {
		t.Run(name, func(t *testing.T) {
			fixture := newExtentFixture(t, managerWithOlderMediaPoint())
			fixture.apply("fast-startup")
			fixture.store = spoiledStore{fixture.store.(store.Catalog), func() { spoil(fixture) }}
			results, err := fixture.restoreFor(connect.Apply, anyRecovery, mq.ExtentName(114))
			fixture.must(err)
			if len(results) != 1 || results[0].State != sdk.Failed || strings.Count(results[0].Evidence, "store vault:") != 1 {
				t.Errorf("got %+v", results)
			}
		})
	}
}

// spoiledStore calls spoil between the listing of a copy and its opening.
type spoiledStore struct {
	store.Catalog
	spoil func()
}

func (s spoiledStore) Open(ctx context.Context, c recovery.Copy) (io.ReadCloser, error) {
	s.spoil()
	return s.Catalog.Open(ctx, c)
}

// A restore writes to the log directory only if the queue manager is running on this host
// or has ended. Otherwise it does not even delete temporary files.
func TestExtentRestoreRequiresLocalQueueManager(t *testing.T) {
	testrun.Integration(t)
	fixture := newExtentFixture(t, managerWithOlderMediaPoint())
	fixture.apply("fast-startup")
	tempFile := filepath.Join(fixture.logDir, ".mqhk-restore-"+mq.ExtentName(113))
	fixture.must(os.WriteFile(tempFile, []byte("of the other host"), 0o600))
	before := fixture.fileNames()
	tests := map[string]struct {
		dspmq    string // the queue manager status that the dspmq command shows
		responds bool   // runmqsc works
	}{
		"running on another host":     {"Running elsewhere", false},
		"standby instance":            {"Running as standby", false},
		"secondary instance":          {"Running as secondary", false},
		"replica instance":            {"Replica", false},
		"standby that responds":       {"Running as standby", true},
		"starting":                    {"Starting", false},
		"ending":                      {"Ending immediately", false},
		"status not available":        {"Status not available", false},
		"status in another language":  {"Beendet", false},
		"ended, but runmqsc responds": {"Ended normally", true},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			fixture.changeManager(func(m *fakemq.Manager) { m.Status, m.Ended = test.dspmq, !test.responds })
			for _, mode := range []connect.Mode{connect.Plan, connect.Apply} {
				for _, names := range [][]string{nil, {mq.ExtentName(114)}} {
					results, err := fixture.restoreFor(mode, anyRecovery, names...)
					if !errors.Is(err, connect.ErrNotLocal) || !strings.Contains(err.Error(), test.dspmq) || len(results) != 0 {
						t.Errorf("mode %d, names %v: restored %s, error %v; want ErrNotLocal", mode, names, formatRestored(results), err)
					}
				}
			}
		})
	}
	fixture.must(fixture.host.SetBehaviour("dspmq", fakemq.Failing))
	fixture.changeManager(func(m *fakemq.Manager) { m.Status, m.Ended = "", true })
	if results, err := fixture.restoreFor(connect.Apply, anyRecovery); !errors.Is(err, connect.ErrNotLocal) {
		t.Errorf("dspmq fails: %s, %v", formatRestored(results), err)
	}
	fixture.must(fixture.host.SetBehaviour("dspmq", ""))
	if after := fixture.fileNames(); !slices.Equal(before, after) {
		t.Errorf("files %v, want %v", after, before)
	}
	if holds, err := fixture.ledger.Holds(t.Context(), "QM1"); err != nil || len(holds) != 0 {
		t.Errorf("holds %v, %v", holds, err)
	}

	for _, ended := range []string{"Ended normally", "Ended immediately", "Ended unexpectedly", "Ended preemptively"} {
		fixture.changeManager(func(m *fakemq.Manager) { m.Status, m.Ended = ended, true })
		if results, err := fixture.restoreFor(connect.Apply, anyRecovery, mq.ExtentName(114)); err != nil || formatRestored(results) != "114 done" {
			t.Errorf("%s: results %+v, error %v", ended, results, err)
		}
		fixture.must(os.Remove(fixture.extentPath(114)))
	}
}

func TestRestoreWithUnknownFreeSpace(t *testing.T) {
	fixture := newArchivedExtentFixture(t)
	fixture.must(os.Remove(fixture.extentPath(110)))
	fixture.wrapDialer = func(d connect.Dialer) connect.Dialer {
		faulty := newFaultyDialer(d)
		faulty.beforeQuery = func(_ int, q mq.Query) error {
			if q.Language == mq.Space {
				return errors.New("df failed")
			}
			return nil
		}
		return faulty
	}
	if results, err := fixture.restoreFor(connect.Apply, anyRecovery); err != nil || formatRestored(results) != "110 done" {
		t.Errorf("got %v, %v", results, err)
	}
}
