package safety

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// These tests fill up one of mqhk's file systems: "state" holds the ledger, "vault" and
// "files" are stores for copies of journal receivers, and "estate" is the simulated IBM i
// system. An apply is "mqhk run --apply".
//
// Both policies that are used here copy receivers before deleting them: "saves" to the
// store "files", and "least", which keeps the fewest receivers, to "vault". See
// harness.Site. ct.expect(status, text, args...) runs mqhk and checks its exit
// status and that its output contains the text.

// A file system fills up during an apply. The apply stops and names the cause, deletes
// nothing that has no copy, and records no outcome that did not happen. Once space is
// freed, the next apply succeeds.
func TestApplyOnFullDisk(t *testing.T) {
	testrun.Integration(t)
	for _, test := range []struct {
		dir        string // the fixture's subdirectory that fills up: the ledger, a store or the simulated system
		policy     string // see SiteConfig
		free       int64  // free bytes when the apply starts
		wantOutput string
	}{
		{"state", "saves", 8 << 10, "ledger's file system is full"},
		{"state", "saves", 96 << 10, "ledger's file system is full"},
		{"files", "saves", 128 << 10, "lacks room"},
		{"estate", "least", 16 << 10, "no space left on device"},
		{"estate", "least", 48 << 10, "no space left on device"},
	} {
		t.Run(fmt.Sprintf("%s %dKiB", test.dir, test.free>>10), func(t *testing.T) {
			ct := newCrashTest(&harness.Site{T: t, Home: t.TempDir(), Policy: test.policy})
			ct.mountTmpfs(test.dir)
			ct.Populate(1 /* hours */)
			ct.runWorkload()
			ct.fillDisk(test.dir, test.free)
			p := ct.Start(ct.ApplyArgs()...)
			if status := p.Wait(); status != harness.ExitFailed && status != harness.ExitCritical || !strings.Contains(p.Out.String(), test.wantOutput) {
				t.Errorf("exit status %d, want a failure with %q: %s", status, test.wantOutput, &p.Out)
			}
			ct.checkDeletedHaveCopies()
			ct.Must(os.Remove(ct.Path(test.dir, "filler")))
			ct.ExpireLeases()
			if state := ct.managerState(); state != "RUNNING" {
				ct.startManager()
			}
			ct.applyAndCheck()
			ct.CheckNoOrphans()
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
			ct := newFixtureWithTmpfs(t, "state")
			ct.Run(ct.ApplyArgs()...)
			dir := ct.Path("state", service.LedgerDirName)
			l, err := ledger.Open(t.Context(), dir, ledger.Options{})
			ct.Must(err)
			_, err = l.AddHold(t.Context(), ledger.Hold{Target: "ORDERS", Reason: "case 4711"})
			ct.Must(err)
			// After a crash, the hold would exist only in SQLite's write-ahead log. To
			// imitate that, read the files now and write them back after closing.
			files := map[string][]byte{}
			if afterCrash {
				for _, name := range []string{ledger.FileName, ledger.FileName + "-wal"} {
					files[name], err = os.ReadFile(filepath.Join(dir, name))
					ct.Must(err)
				}
			}
			ct.Must(l.Close())
			for name, content := range files {
				ct.Must(os.WriteFile(filepath.Join(dir, name), content, 0o600))
			}
			ct.fillDisk("state", 0)

			ct.Expect(harness.ExitCritical, "case 4711", "plan", "--policy", ct.Policy, "--need", "1MiB")
			ct.Expect(harness.ExitFailed, "file system is full", ct.ApplyArgs()...)
			ct.Expect(harness.ExitCritical, "file system is full", "status", "--fail-on", "critical")
			// One of the commands above may have removed SQLite's write-ahead log and
			// freed its space, so fill the disk again.
			ct.Must(os.Remove(ct.Path("state", "filler")))
			ct.fillDisk("state", 0)
			ct.Expect(0, "not recorded", "archive", "restore", "ORDERS", "AMQA000000")
			if !slices.Contains(ct.Receivers(), "AMQA000000") {
				t.Errorf("AMQA000000 was not restored: %v", ct.Receivers())
			}
		})
	}
}

// An operator can free a disk that holds both the log and the state directory by applying with
// a copy of the state directory on another disk. The copy has the holds and the earlier runs.
func TestApplyWithCopyOfFullStateDirectory(t *testing.T) {
	testrun.Integration(t)
	ct := newFixtureWithTmpfs(t, "state")
	ct.Run("run", "--policy", ct.Policy)
	ct.Run("hold", "ORDERS", "--segment", "AMQA000001", "--reason", "case 4711")
	ct.fillDisk("state", 0)
	ct.Expect(harness.ExitFailed, "file system is full", ct.ApplyArgs()...)

	copied := ct.Path("copy")
	ct.Must(os.Mkdir(copied, 0o700))
	ct.Must(exec.CommandContext(t.Context(), "cp", "-pR", ct.Path("state", service.LedgerDirName), copied).Run())
	harness.Run(t, ct.ApplyArgs("--config", ct.Path("mqhk.d"), "--state", copied)...)
	if left := ct.Receivers(); slices.Contains(left, "AMQA000000") || !slices.Contains(left, "AMQA000001") {
		t.Errorf("receivers are %v, want those from the held AMQA000001 onwards", left)
	}
}

// With 36 KiB free, the ledger can be opened but not written. An apply fails, and "mqhk
// status" reports the problem until space is freed.
func TestStatusReportsNearlyFullStateDisk(t *testing.T) {
	testrun.Integration(t)
	ct := newFixtureWithTmpfs(t, "state")
	statusArgs := []string{"status", "--fail-on", "critical"}
	ct.Run(ct.ApplyArgs()...)
	ct.fillDisk("state", 36<<10)
	ct.Expect(harness.ExitFailed, "file system is full", ct.ApplyArgs()...)
	ct.Expect(harness.ExitCritical, "free at least 8 MiB", statusArgs...)
	ct.Must(os.Remove(ct.Path("state", "filler")))
	ct.Expect(0, "", statusArgs...)
}

// If a store is full, "mqhk status" reports the failed apply until a later apply
// succeeds.
func TestStatusReportsFullStore(t *testing.T) {
	testrun.Integration(t)
	ct := newFixtureWithTmpfs(t, "vault")
	statusArgs := []string{"status", "--max-age", "26h", "--fail-on", "critical"}
	ct.fillDisk("vault", 0)
	ct.Try(ct.ApplyArgs()...)
	ct.Expect(harness.ExitCritical, "disk-filling", "run", "--policy", ct.Policy) // a dry run does not clear the failure
	ct.Expect(harness.ExitCritical, "lacks room", statusArgs...)
	ct.Must(os.Remove(ct.Path("vault", "filler")))
	ct.Run(ct.ApplyArgs()...)
	ct.Expect(0, "", statusArgs...)
}

// newFixtureWithTmpfs returns a fixture whose subdirectory dir is a small file system of
// its own, which the test can fill up.
func newFixtureWithTmpfs(t *testing.T, dir string) *crashTest {
	t.Helper()
	ct := newCrashTest(&harness.Site{T: t, Home: t.TempDir(), Policy: "least"})
	ct.mountTmpfs(dir)
	ct.Populate(1 /* hours */)
	return ct
}

// mountTmpfs mounts a small tmpfs on the fixture's subdirectory dir.
func (ct *crashTest) mountTmpfs(dir string) {
	ct.T.Helper()
	path := ct.Path(dir)
	ct.Must(os.Mkdir(path, 0o700))
	err := syscall.Mount("tmpfs", path, "tmpfs", 0, "size=32m,mode=0700")
	if errors.Is(err, syscall.EPERM) || errors.Is(err, syscall.EACCES) {
		ct.T.Skip("cannot mount file systems here: ", err)
	}
	ct.Must(err)
	ct.T.Cleanup(func() {
		if err := syscall.Unmount(path, syscall.MNT_DETACH); err != nil {
			ct.T.Error(err)
		}
	})
}

// fillDisk writes the file "filler" to dir, so that only freeBytes remain free on its
// file system. The test must not be parallel. While another test starts a process, that process
// briefly holds this test's files open, so the space of a deleted file could come back later.
func (ct *crashTest) fillDisk(dir string, freeBytes int64) {
	ct.T.Helper()
	var stat syscall.Statfs_t
	ct.Must(syscall.Statfs(ct.Path(dir), &stat))
	filler, err := os.Create(ct.Path(dir, "filler"))
	ct.Must(err)
	ct.Must(syscall.Fallocate(int(filler.Fd()), 0, 0, int64(stat.Bavail)*stat.Bsize-freeBytes))
	ct.Must(filler.Close())
}

// checkDeletedHaveCopies checks that every deleted receiver has a verified copy.
func (ct *crashTest) checkDeletedHaveCopies() {
	ct.T.Helper()
	existing, copies := ct.Receivers(), ct.verifiedCopies()
	for name := range ct.knownReceivers {
		if !slices.Contains(existing, name) && !copies[name] {
			ct.T.Errorf("%s was deleted without a verified copy", name)
		}
	}
}
