package sequences

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// The backups stop for longer than the window. The last good one stays among the usable backups, and so
// real recoveries judge it, also after a fault of the simulator.
func TestTruthOfStoppedBackups(t *testing.T) {
	testrun.Integration(t)
	t.Parallel()
	root := t.TempDir()
	faults := listFaults(t)
	platforms := []string{"multiplatforms", "ibmi", "zos"}
	for _, n := range truthCases(t, testrun.Pick(1, 30), 1) {
		t.Run(fmt.Sprint(n), func(t *testing.T) {
			r := testrun.Rand(n)
			setup := drawTruthSetup(r, platforms[(n-1)%len(platforms)])
			if setup.keeps == "note" {
				setup.keeps = "window"
			}
			s := newTruthSite(t, root, setup, r)
			s.replay = fmt.Sprintf("MQHK_INTEGRATION=1 go test ./tests/safety/sequences -run 'TestTruthOfStoppedBackups$' -truth-cases %d", n)
			s.stopBackups()
			s.mustInject(drawSecondFault(r, faults, setup.platform))
			s.compare("after the fault", false, s.drawMode()...)
			if len(s.wrong) > 0 {
				s.fail("%+v with %q\n%q", s.setup, s.injected, s.wrong)
			}
		})
	}
}

// stopBackups reports one more backup as good, and then lets the window pass without any.
func (s *truthSite) stopBackups() {
	s.takeBackup(false)
	good := s.backups[len(s.backups)-1]
	s.must(s.mqhk(local, "note", "backup-done", s.label, "--started", good.started.Add(-time.Second).Format(time.RFC3339)))
	var a answer
	for range 4 {
		s.passDay()
		a = s.ask("--apply")
	}
	if !isUsable(good, a.Window.UsableSince) {
		s.fail("the last good backup of %s is not reported as usable: %+v", good.started, a)
	}
	isLate := slices.ContainsFunc(a.Findings, func(f struct{ Object, Severity, Code, Message string }) bool { return f.Object == "last good backup" })
	if isLate != (s.setup.keeps == "window") {
		s.fail("the status warns of the last good backup: %t", isLate)
	}
	s.compare("after the backups have stopped", true, "--apply")
}
