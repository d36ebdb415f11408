package run

import (
	"errors"
	"os"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/internal/testutil/fakemq"
)

func (s *extentSite) restartLog() {
	s.change(func(m *fakemq.Manager) { m.Begun = "LOGSTRDA(2026-05-02) LOGSTRTI(08:00:00) LOGSTRL(<0:0:9:0>)" })
}

// Earlier versions archived an extent again after each restart.
func TestRestoreMergesCopiesOfOneLog(t *testing.T) {
	s := newArchivedSite(t)
	s.restartLog()
	body, err := os.ReadFile(s.path(110))
	s.must(err)
	s.storeCopy(s.takeSnapshot(), "earlier", 110, body)
	s.must(os.Remove(s.path(110)))
	list, err := s.restoreFor(connect.Apply, 0, "S0000109.LOG..S0000110.LOG")
	if got := formatRestored(list); err != nil || got != "110 done, 109 skipped" {
		t.Errorf("%s, %v", got, err)
	}
}

func TestRestoreFromOtherLogNeedsChecksum(t *testing.T) {
	s := newArchivedSite(t)
	checksum := s.extentChecksums(110, 110)[110]
	s.change(func(m *fakemq.Manager) { m.ID = "QM1_2026-05-11_11.11.11" })
	s.must(os.Remove(s.path(110)))
	for _, argument := range []string{"S0000110.LOG", "S0000109.LOG..S0000111.LOG"} {
		if _, err := s.restoreFor(connect.Apply, 0, argument); !errors.Is(err, ErrOtherLog) {
			t.Errorf("%s: %v", argument, err)
		}
	}
	list, err := s.restoreFor(connect.Apply, 0, "S0000110.LOG@"+checksum[:minChecksumDigits])
	if got := formatRestored(list); err != nil || got != "110 done" {
		t.Errorf("%s, %v", got, err)
	}
	s.must(errors.Join(os.Remove(s.path(110)), os.Remove(s.path(111))))
	list, err = s.restoreFor(connect.Apply, 0, "S0000110.LOG@"+checksum+"..S0000111.LOG")
	if got := formatRestored(list); err != nil || got != "111 done, 110 done" {
		t.Errorf("range: %s, %v", got, err)
	}
}

func TestDamagedCopyIsReplacedAfterRestart(t *testing.T) {
	skipProcessesIfShort(t)
	s := newArchivedSite(t)
	s.corruptCopy(105)
	s.apply("fast-startup") // marks the copy as damaged
	s.restartLog()
	s.apply("fast-startup")
	if list := s.manifestsOf(105); len(list) != 1 || list[0].Damage != nil {
		t.Errorf("manifests: %+v", list)
	}
}

// Without a restart, extents that differ from their copies are damaged, and the
// copies remain valid.
func TestDamagedExtentsAreNotAReset(t *testing.T) {
	s := newExtentSite(t, mediaOldest())
	s.restartLog() // so that it reports a log start
	by, seen := s.run(connect.Plan, "fast-startup").Run.ID, s.takeSnapshot()
	for _, n := range []int{110, 111} {
		body, err := os.ReadFile(s.path(n))
		s.must(err)
		s.storeCopy(seen, by, n, body)
		s.must(os.WriteFile(s.path(n), make([]byte, len(body)), 0o600))
	}
	s.checkRetained(s.apply("fast-startup"), 100, "has not restarted")
	s.must(errors.Join(os.Remove(s.path(110)), os.Remove(s.path(111))))
	list, err := s.restoreFor(connect.Apply, 0, "S0000110.LOG..S0000111.LOG")
	if got := formatRestored(list); err != nil || got != "111 done, 110 done" {
		t.Errorf("%s, %v", got, err)
	}
}
