package cli

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// These tests fill up one of mqhk's file systems: "state" holds the ledger, "vault" and
// "files" are stores for copies of journal receivers, and "estate" is the simulated IBM i
// system. An apply is "mqhk run --apply".
//
// Both policies that are used here copy receivers before deleting them: "saves" to the
// store "files", and "least", which keeps the fewest receivers, to "vault". See
// fixture_linux_test.go. ct.expect(status, text, args...) runs mqhk and checks its exit
// status and that its output contains the text.

// A file system fills up during an apply. The apply stops and names the cause, deletes
// nothing that has no copy, and records no outcome that did not happen. Once space is
// freed, the next apply succeeds.
func TestApplyOnFullDisk(t *testing.T) {
	testrun.Integration(t)
	for _, test := range []struct {
		dir        string // the fixture's subdirectory that fills up: the ledger, a store or the simulated system
		policy     string // see fixtureConfig
		free       int64  // free bytes when the apply starts
		wantOutput string
	}{
		{"state", "saves", 8 << 10, "ledger's file system is full"},
		{"state", "saves", 96 << 10, "ledger's file system is full"},
		{"files", "saves", 128 << 10, "no space left on device"},
		{"estate", "least", 16 << 10, "no space left on device"},
		{"estate", "least", 48 << 10, "no space left on device"},
	} {
		t.Run(fmt.Sprintf("%s %dKiB", test.dir, test.free>>10), func(t *testing.T) {
			t.Parallel()
			ct := newCrashTest(&fixture{t: t, home: t.TempDir(), policy: test.policy})
			ct.mountTmpfs(test.dir)
			ct.populate(1 /* hours */)
			ct.runWorkload()
			ct.fillDisk(test.dir, test.free)
			p := ct.start(ct.applyArgs()...)
			if status := p.wait(); status != cliutil.ExitFailed && status != cliutil.ExitCritical || !strings.Contains(p.out.String(), test.wantOutput) {
				t.Errorf("exit status %d, want a failure with %q: %s", status, test.wantOutput, &p.out)
			}
			ct.checkDeletedHaveCopies()
			ct.must(os.Remove(ct.path(test.dir, "filler")))
			ct.expireLeases()
			if state := ct.managerState(); state != "RUNNING" {
				ct.startManager()
			}
			ct.applyAndCheck()
			ct.checkNoOrphans()
		})
	}
}

// When the file system of the state directory is full, the commands needed in an
// emergency (plan and archive restore) still work, while apply and status report the
// problem.
func TestEmergencyCommandsOnFullStateDisk(t *testing.T) {
	testrun.Integration(t)
	for _, afterCrash := range []bool{false, true} {
		t.Run(fmt.Sprint("afterCrash=", afterCrash), func(t *testing.T) {
			t.Parallel()
			ct := newFixtureWithTmpfs(t, "state")
			ct.mqhk(ct.applyArgs()...)
			dir := ct.path("state", service.LedgerDirName)
			l, err := ledger.Open(t.Context(), dir, ledger.Options{})
			ct.must(err)
			_, err = l.AddHold(t.Context(), ledger.Hold{Target: "ORDERS", Reason: "case 4711"})
			ct.must(err)
			// After a crash, the hold would exist only in SQLite's write-ahead log. To
			// imitate that, read the files now and write them back after closing.
			files := map[string][]byte{}
			if afterCrash {
				for _, name := range []string{ledger.FileName, ledger.FileName + "-wal"} {
					files[name], err = os.ReadFile(filepath.Join(dir, name))
					ct.must(err)
				}
			}
			ct.must(l.Close())
			for name, content := range files {
				ct.must(os.WriteFile(filepath.Join(dir, name), content, 0o600))
			}
			ct.fillDisk("state", 0)

			ct.expect(0, "case 4711", "plan", "--policy", ct.policy, "--need", "1MiB")
			ct.expect(cliutil.ExitFailed, "file system is full", ct.applyArgs()...)
			ct.expect(cliutil.ExitCritical, "file system is full", "status", "--fail-on", "critical")
			// One of the commands above may have removed SQLite's write-ahead log and
			// freed its space, so fill the disk again.
			ct.must(os.Remove(ct.path("state", "filler")))
			ct.fillDisk("state", 0)
			ct.expect(0, "not recorded", "archive", "restore", "ORDERS", "AMQA000000")
			if !slices.Contains(ct.receivers(), "AMQA000000") {
				t.Errorf("AMQA000000 was not restored: %v", ct.receivers())
			}
		})
	}
}

// With 36 KiB free, the ledger can be opened but not written. An apply fails, and "mqhk
// status" reports the problem until space is freed.
func TestStatusReportsNearlyFullStateDisk(t *testing.T) {
	testrun.Integration(t)
	t.Parallel()
	ct := newFixtureWithTmpfs(t, "state")
	statusArgs := []string{"status", "--fail-on", "critical"}
	ct.mqhk(ct.applyArgs()...)
	ct.fillDisk("state", 36<<10)
	ct.expect(cliutil.ExitFailed, "file system is full", ct.applyArgs()...)
	ct.expect(cliutil.ExitCritical, "free at least 8 MiB", statusArgs...)
	ct.must(os.Remove(ct.path("state", "filler")))
	ct.expect(0, "", statusArgs...)
}

// If a store is full, "mqhk status" reports the failed apply until a later apply
// succeeds.
func TestStatusReportsFullStore(t *testing.T) {
	testrun.Integration(t)
	t.Parallel()
	ct := newFixtureWithTmpfs(t, "vault")
	statusArgs := []string{"status", "--max-age", "26h", "--fail-on", "critical"}
	ct.fillDisk("vault", 0)
	ct.tryMqhk(ct.applyArgs()...)
	ct.mqhk("run", "--policy", ct.policy) // a dry run does not clear the failure
	ct.expect(cliutil.ExitCritical, "no space left on device", statusArgs...)
	ct.must(os.Remove(ct.path("vault", "filler")))
	ct.mqhk(ct.applyArgs()...)
	ct.expect(0, "", statusArgs...)
}

// newFixtureWithTmpfs returns a fixture whose subdirectory dir is a small file system of
// its own, which the test can fill up.
func newFixtureWithTmpfs(t *testing.T, dir string) *crashTest {
	t.Helper()
	ct := newCrashTest(&fixture{t: t, home: t.TempDir(), policy: "least"})
	ct.mountTmpfs(dir)
	ct.populate(1 /* hours */)
	return ct
}

// mountTmpfs mounts a small tmpfs on the fixture's subdirectory dir.
func (ct *crashTest) mountTmpfs(dir string) {
	ct.t.Helper()
	path := ct.path(dir)
	ct.must(os.Mkdir(path, 0o700))
	err := syscall.Mount("tmpfs", path, "tmpfs", 0, "size=32m,mode=0700")
	if errors.Is(err, syscall.EPERM) || errors.Is(err, syscall.EACCES) {
		ct.t.Skip("cannot mount file systems here: ", err)
	}
	ct.must(err)
	ct.t.Cleanup(func() {
		if err := syscall.Unmount(path, syscall.MNT_DETACH); err != nil {
			ct.t.Error(err)
		}
	})
}

// fillDisk writes the file "filler" to dir, so that only freeBytes remain free on its
// file system.
func (ct *crashTest) fillDisk(dir string, freeBytes int64) {
	ct.t.Helper()
	var stat syscall.Statfs_t
	ct.must(syscall.Statfs(ct.path(dir), &stat))
	filler, err := os.Create(ct.path(dir, "filler"))
	ct.must(err)
	ct.must(syscall.Fallocate(int(filler.Fd()), 0, 0, int64(stat.Bavail)*stat.Bsize-freeBytes))
	ct.must(filler.Close())
}

// checkDeletedHaveCopies checks that every deleted receiver has a verified copy.
func (ct *crashTest) checkDeletedHaveCopies() {
	ct.t.Helper()
	existing, copies := ct.receivers(), ct.verifiedCopies()
	for name := range ct.knownReceivers {
		if !slices.Contains(existing, name) && !copies[name] {
			ct.t.Errorf("%s was deleted without a verified copy", name)
		}
	}
}
