package sim

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/sim/multi/qmgr"
)

// fixture is an estate with the Multiplatforms queue managers QM1 and QM2, each on its
// own host.
type fixture struct {
	*testing.T
	dir string
	*Estates
}

func newFixture(t *testing.T) *fixture {
	t.Helper()
	s := &fixture{t, filepath.Join(t.TempDir(), "estate"), NewEstates()}
	e, err := sim.Create(t.Context(), s.dir, sim.Settings{Zone: "UTC", Start: time.Date(2026, 1, 5, 6, 0, 0, 0, time.UTC), NoSync: true})
	s.must(err)
	for _, name := range []string{"QM1", "QM2"} {
		s.must(e.Add(t.Context(), sim.Multi{Spec: qmgr.Spec{Name: name, Log: extents.Settings{Kind: extents.Linear, FilePages: 64}}}))
	}
	s.must(e.Close(t.Context()))
	return s
}

func (s *fixture) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *fixture) openRead(queueManager string) connect.Host {
	s.Helper()
	r, err := s.Transport(s.dir, queueManager).OpenHost(s.Context(), connect.Plan)
	s.must(err)
	return r
}

func (s *fixture) openWrite(queueManager string) connect.Host {
	s.Helper()
	r, err := s.Transport(s.dir, queueManager).OpenHost(s.Context(), connect.Apply)
	s.must(err)
	return r
}

// run returns the output of a command that must succeed.
func (s *fixture) run(r connect.Host, stdin string, argv ...string) string {
	s.Helper()
	result, err := r.Exec.Run(s.Context(), argv, strings.NewReader(stdin))
	if err != nil || result.ExitCode != 0 {
		s.Errorf("%q: exit code %d, %s, %v", argv, result.ExitCode, result.Stderr, err)
	}
	return string(result.Stdout)
}

// A read-only host answers display commands and does not send any other.
func TestReadOnlyHost(t *testing.T) {
	s := newFixture(t)
	r := s.openRead("QM1")
	if out := s.run(r, "DISPLAY QMSTATUS LOG\nend\n", "runmqsc", "QM1"); !strings.Contains(out, "CURRLOG(S0000000.LOG)") {
		t.Error(out)
	}
	if out := s.run(r, "", "dspmq", "-m", "QM1", "-o", "status", "-x"); !strings.Contains(out, "QMNAME(QM1)") || !strings.Contains(out, "STATUS(Running)") {
		t.Error(out)
	}
	if out := s.run(r, "", "id"); !strings.HasPrefix(out, "uid=") || !strings.Contains(out, "(mqm)") {
		t.Error(out)
	}
	for _, argv := range [][]string{{"rcdmqimg", "-m", "QM1", "-t", "all", "*"}, {"endmqm", "-i", "QM1"}, {"runmqsc", "QM1"}} {
		if _, err := r.Exec.Run(t.Context(), argv, strings.NewReader("SET LOG ARCHIVED(S0000000.LOG)\n")); !errors.Is(err, connect.ErrNotSent) {
			t.Errorf("%q: %v", argv, err)
		}
	}
	if _, err := os.Stat(filepath.Join(r.DataRoot, "mqs.ini")); err != nil {
		t.Error(err)
	}
	if at := r.Now(); at.Format(time.DateTime) != "2026-01-05 06:00:04" {
		t.Errorf("time is %s", at)
	}
	if _, _, limited := r.Files.(quotaFS).quota(); limited {
		t.Error("the file system has a quota")
	}
	for range 2 {
		s.must(r.Close())
	}
	if _, err := r.Exec.Run(t.Context(), []string{"dspmq"}, nil); !errors.Is(err, connect.ErrNotSent) {
		t.Errorf("after Close: %v", err)
	}
}

// Changes advance the clock and displays do not. A concurrent reader sees the changes.
func TestWritableHost(t *testing.T) {
	s := newFixture(t)
	w, other := s.openWrite("QM1"), s.openWrite("QM2")
	r := s.openRead("QM1")
	before := w.Now()
	s.run(w, "DEFINE QLOCAL(A)\nend\n", "runmqsc", "QM1")
	s.run(w, "DISPLAY QLOCAL(A)\nend\n", "runmqsc", "QM1")
	if elapsed := w.Now().Sub(before); elapsed != 2*time.Second {
		t.Errorf("%s have passed", elapsed)
	}
	if out := s.run(r, "DISPLAY QLOCAL(A)\nend\n", "runmqsc", "QM1"); !strings.Contains(out, "QUEUE(A)") {
		t.Error(out)
	}
	var wg sync.WaitGroup
	for _, a := range []struct {
		r    connect.Host
		name string
	}{{w, "QM1"}, {other, "QM2"}} {
		wg.Go(func() { s.run(a.r, "", "rcdmqimg", "-m", a.name, "-t", "all", "*") })
		wg.Go(func() { s.run(a.r, "DISPLAY QMSTATUS ALL\nend\n", "runmqsc", a.name) })
	}
	wg.Wait()
	for _, host := range []connect.Host{w, other, r} {
		s.must(host.Close())
	}
	if out := s.run(s.openRead("QM1"), "DISPLAY QLOCAL(A)\nend\n", "runmqsc", "QM1"); !strings.Contains(out, "QUEUE(A)") {
		t.Error(out)
	}
}

// An open reader locks out writers. An unknown queue manager must not leave the estate
// locked.
func TestHostLocking(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newFixture(t)
		r := s.openRead("QM1")
		if _, err := s.Transport(s.dir, "QM1").OpenHost(t.Context(), connect.Apply); !errors.Is(err, sim.ErrLocked) {
			t.Errorf("with an open reader: %v", err)
		}
		s.must(r.Close())
		if _, err := s.Transport(s.dir, "QM9").OpenHost(t.Context(), connect.Apply); !errors.Is(err, sim.ErrNoManager) {
			t.Error(err)
		}
		if _, err := s.Transport(s.dir, "QM9").OpenHost(t.Context(), connect.Plan); !errors.Is(err, sim.ErrNoManager) {
			t.Error(err)
		}
		s.must(s.openWrite("QM1").Close())
	})
}

func TestSpaceReportsQuota(t *testing.T) {
	files := quotaFS{quota: func() (int64, int64, bool) { return 8192, 4096, true }}
	if body, err := files.Space(t.Context(), t.TempDir()); err != nil || string(body) != "size 8192\nfree 4096\n" {
		t.Errorf("%q: %v", body, err)
	}
}
