package simconn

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
	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/multisim"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// fixture is an estate (a directory of simulated systems) with the Multiplatforms queue
// managers QM1 and QM2, each on its own host.
type fixture struct {
	*testing.T
	dir string
	*Estates
}

func newFixture(t *testing.T) *fixture {
	t.Helper()
	fx := &fixture{t, filepath.Join(t.TempDir(), "estate"), NewEstates()}
	e, err := sim.Create(t.Context(), fx.dir, sim.Settings{Zone: "UTC", Start: time.Date(2026, 1, 5, 6, 0, 0, 0, time.UTC), NoSync: true})
	fx.must(err)
	for _, name := range []string{"QM1", "QM2"} {
		fx.must(e.Add(t.Context(), sim.Multi{Name: name, Log: multisim.LogSettings{Type: mqini.Linear, FilePages: 64}}))
	}
	fx.must(e.Close(t.Context()))
	return fx
}

func (f *fixture) must(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func (f *fixture) openReadOnly(queueManager string) connect.Host {
	f.Helper()
	host, err := f.Transport(f.dir, queueManager).OpenHost(f.Context(), connect.Plan)
	f.must(err)
	return host
}

func (f *fixture) openWritable(queueManager string) connect.Host {
	f.Helper()
	host, err := f.Transport(f.dir, queueManager).OpenHost(f.Context(), connect.Apply)
	f.must(err)
	return host
}

// run runs a command that must succeed, and returns its standard output.
func (f *fixture) run(host connect.Host, stdin string, argv ...string) string {
	f.Helper()
	result, err := host.Exec.Run(f.Context(), argv, strings.NewReader(stdin))
	if err != nil || result.ExitCode != 0 {
		f.Errorf("%q: exit code %d, %s, %v", argv, result.ExitCode, result.Stderr, err)
	}
	return string(result.Stdout)
}

// A host opened read-only runs display commands, and refuses all others with ErrNotSent.
func TestReadOnlyHost(t *testing.T) {
	fx := newFixture(t)
	host := fx.openReadOnly("QM1")
	if out := fx.run(host, "DISPLAY QMSTATUS LOG\nend\n", "runmqsc", "QM1"); !strings.Contains(out, "CURRLOG(S0000000.LOG)") {
		t.Errorf("runmqsc did not print the current extent:\n%s", out)
	}
	if out := fx.run(host, "", "dspmq", "-m", "QM1", "-o", "status", "-x"); !strings.Contains(out, "QMNAME(QM1)") || !strings.Contains(out, "STATUS(Running)") {
		t.Errorf("dspmq did not report QM1 as running:\n%s", out)
	}
	if out := fx.run(host, "", "id"); !strings.HasPrefix(out, "uid=") || !strings.Contains(out, "(mqm)") {
		t.Errorf("id did not report membership of mqm:\n%s", out)
	}
	for _, argv := range [][]string{{"rcdmqimg", "-m", "QM1", "-t", "all", "*"}, {"endmqm", "-i", "QM1"}, {"runmqsc", "QM1"}} {
		if _, err := host.Exec.Run(t.Context(), argv, strings.NewReader("SET LOG ARCHIVED(S0000000.LOG)\n")); !errors.Is(err, connect.ErrNotSent) {
			t.Errorf("%q: got %v, want ErrNotSent", argv, err)
		}
	}
	if _, err := os.Stat(filepath.Join(host.DataRoot, "mqs.ini")); err != nil {
		t.Error(err)
	}
	if at := host.Now(); at.Format(time.DateTime) != "2026-01-05 06:00:04" {
		t.Errorf("simulated time is %s, want 4 seconds after the estate's start", at)
	}
	if _, _, limited := host.Files.(quotaFS).quota(); limited {
		t.Error("the file system has a quota")
	}
	// A second Close must succeed too.
	for range 2 {
		fx.must(host.Close())
	}
	if _, err := host.Exec.Run(t.Context(), []string{"dspmq"}, nil); !errors.Is(err, connect.ErrNotSent) {
		t.Errorf("Run after Close: got %v, want ErrNotSent", err)
	}
}

// Commands that change something advance the simulated clock; display commands do not. A
// host that is open read-only at the same time sees the changes.
func TestWritableHost(t *testing.T) {
	fx := newFixture(t)
	writable, other := fx.openWritable("QM1"), fx.openWritable("QM2")
	readOnly := fx.openReadOnly("QM1")
	before := writable.Now()
	fx.run(writable, "DEFINE QLOCAL(A)\nend\n", "runmqsc", "QM1")
	fx.run(writable, "DISPLAY QLOCAL(A)\nend\n", "runmqsc", "QM1")
	if elapsed := writable.Now().Sub(before); elapsed != 2*time.Second {
		t.Errorf("the clock advanced by %s, want 2s", elapsed)
	}
	if out := fx.run(readOnly, "DISPLAY QLOCAL(A)\nend\n", "runmqsc", "QM1"); !strings.Contains(out, "QUEUE(A)") {
		t.Errorf("the read-only host does not see the new queue:\n%s", out)
	}
	// Both hosts share one estate, and must accept concurrent commands.
	var wg sync.WaitGroup
	for _, manager := range []struct {
		host connect.Host
		name string
	}{{writable, "QM1"}, {other, "QM2"}} {
		wg.Go(func() { fx.run(manager.host, "", "rcdmqimg", "-m", manager.name, "-t", "all", "*") })
		wg.Go(func() { fx.run(manager.host, "DISPLAY QMSTATUS ALL\nend\n", "runmqsc", manager.name) })
	}
	testrun.Wait(t, &wg)
	for _, host := range []connect.Host{writable, other, readOnly} {
		fx.must(host.Close())
	}
	reopened := fx.openReadOnly("QM1")
	defer reopened.Close()
	if out := fx.run(reopened, "DISPLAY QLOCAL(A)\nend\n", "runmqsc", "QM1"); !strings.Contains(out, "QUEUE(A)") {
		t.Errorf("the new queue is missing after the estate was reopened:\n%s", out)
	}
}

// The estate cannot be opened for writing while it is open read-only. A failed attempt to
// open an unknown queue manager must not leave the estate locked.
func TestHostLocking(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fx := newFixture(t)
		readOnly := fx.openReadOnly("QM1")
		if _, err := fx.Transport(fx.dir, "QM1").OpenHost(t.Context(), connect.Apply); !errors.Is(err, sim.ErrLocked) {
			t.Errorf("opening for writing while a reader is open: got %v, want ErrLocked", err)
		}
		fx.must(readOnly.Close())
		if _, err := fx.Transport(fx.dir, "QM9").OpenHost(t.Context(), connect.Apply); !errors.Is(err, sim.ErrNoManager) {
			t.Errorf("opening an unknown queue manager for writing: got %v, want ErrNoManager", err)
		}
		if _, err := fx.Transport(fx.dir, "QM9").OpenHost(t.Context(), connect.Plan); !errors.Is(err, sim.ErrNoManager) {
			t.Errorf("opening an unknown queue manager read-only: got %v, want ErrNoManager", err)
		}
		fx.must(fx.openWritable("QM1").Close())
	})
}

func TestSpaceReportsQuota(t *testing.T) {
	files := quotaFS{quota: func() (int64, int64, bool) { return 8192, 4096, true }}
	if body, err := files.Disks(t.Context(), t.TempDir()); err != nil || body[0].Space != (disk.Space{Size: 8192, Free: 4096}) {
		t.Errorf("Disks = %v, %v; want the size and free space of the quota", body, err)
	}
}
