package sequences

import (
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// No command of MQ shows these faults when mqhk is asked. It must have read the extents, or have remembered them.
// Unlike in TestTruth, no wrong answer is excused.
func TestTruthOfRememberedFaults(t *testing.T) {
	testrun.Integration(t)
	t.Parallel()
	faults := []struct {
		name, keeps string
		mayArchive  bool // the fault needs no old extent on the disk
		play        func(*truthSite)
	}{
		{"an extent is overwritten", "window", false, func(s *truthSite) { s.changeExtent(false, 1) }},
		{"an extent decays", "note", false, func(s *truthSite) { s.changeExtent(true, 7) }},
		{"a failover follows a change", "window", false, func(s *truthSite) { s.changeExtent(false, 1); s.takeOverWithNewLedger() }},
		{"a failover follows a gap", "window", false, func(s *truthSite) { s.loseExtent(); s.takeOverWithNewLedger() }},
		{"a restored log catches up", "window", true, func(s *truthSite) { s.restoreAndCatchUp(false) }},
		{"only a dry run sees a restore", "window", true, func(s *truthSite) { s.restoreAndCatchUp(true) }},
		{"a start fails", "window", true, (*truthSite).failStart},
	}
	root := t.TempDir()
	for _, n := range truthCases(t, testrun.Pick(1, 20)*len(faults), 1) {
		f := faults[(n-1)%len(faults)]
		t.Run(fmt.Sprint(n, " ", f.name), func(t *testing.T) {
			r := testrun.Rand(n)
			setup := truthSetup{platform: "multiplatforms", keeps: f.keeps}
			if n > len(faults) && f.mayArchive {
				setup.store = oneOf(r, "", "conservative", "fast-startup")
			}
			s := newTruthSite(t, root, setup, r)
			s.counts = tally{}
			s.replay = fmt.Sprintf("MQHK_SEED=%s MQHK_INTEGRATION=1 go test ./tests/safety/sequences -run RememberedFaults -truth-cases %d", os.Getenv("MQHK_SEED"), n)
			f.play(s)
			s.compare("after the fault", false, s.drawMode()...)
			s.compare("one run later", false, "--apply")
			if len(s.wrong) > 0 {
				s.fail("%+v\n%s", s.setup, s.wrong)
			}
		})
	}
}

// closedExtent returns the file of the newest extent that the last apply has seen before the restart point.
func (s *truthSite) closedExtent() string {
	s.system.writeLog(s)
	s.ask("--apply")
	return systemDir + "var/mqm/log/QM1/active/" + mq.ExtentName(s.readLog().restart-1)
}

// changeExtent corrupts a closed extent, and lets some nights pass. With keepsTime, only its content shows that.
func (s *truthSite) changeExtent(keepsTime bool, nights int) {
	path := s.path(s.closedExtent())
	info, err := os.Stat(path)
	s.check(err)
	s.must(s.do("fault", s.name, flipByte, info.Name(), "9000"))
	if keepsTime {
		s.check(os.Chtimes(path, time.Time{}, info.ModTime()))
	}
	for range nights {
		s.do("advance", "21h")
		s.ask("--apply")
	}
}

func (s *truthSite) loseExtent() {
	s.remove(s.closedExtent())
	s.ask("--apply")
}

func (s *truthSite) takeOverWithNewLedger() {
	s.remove(local.state)
	s.ask()
}

// restoreAndCatchUp restores the data and the log of an older backup, and writes more log than was discarded.
// If a dry run sees the restore, mqhk.json is lost, so that only the ledger can know of it afterwards.
func (s *truthSite) restoreAndCatchUp(isSeen bool) {
	restored := s.backups[len(s.backups)-1]
	s.system.writeLog(s)
	s.ask("--apply")
	s.takeBackup(false)
	s.system.writeLog(s)
	s.do("advance", "2h")
	s.ask("--apply")
	s.system.shutDown(s)
	s.must(s.do("fault", s.name, "restore", restored.dir))
	s.restart()
	if isSeen {
		s.remove(systemDir + "var/mqm/log/QM1/mqhk.json")
		s.ask()
	}
	for range 4 {
		s.system.writeLog(s)
	}
	s.must(s.do("control", "--", "rcdmqimg", "-m", s.name, "-t", "all", "*"))
	s.backups = s.backups[len(s.backups)-1:] // the discarded one, which no answer may call usable
}

// failStart lets a start fail for lack of an extent, which then comes back. MQ does not say which extent it
// could not read, so no earlier backup counts as usable.
func (s *truthSite) failStart() {
	s.system.writeLog(s)
	extent := systemDir + "var/mqm/log/QM1/active/" + mq.ExtentName(s.readLog().restart)
	s.do("fault", s.name, "crash")
	s.rename(extent, "away")
	if s.system.startAll(s) == nil {
		s.fail("the start has worked without %s", extent)
	}
	s.rename("away", extent)
	s.restart()
	s.do("advance", "1m")
	if failed, a := s.clock().Add(-time.Hour), s.ask(); a.Window.UsableSince.Before(failed) || promiseOf[a.Recoverable] != "kept" {
		s.fail("after the failed start, the answer is %s, and the backups since %s are usable", a.Recoverable, a.Window.UsableSince)
	}
}
