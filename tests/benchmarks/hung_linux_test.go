package benchmarks

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/testutil/fakemq"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// hungSite has queue managers with a host each. That of QM0 is the one that hangs.
type hungSite struct {
	args []string
	host *fakemq.Host
	last fakemq.Manager
}

// newHungSite gives each connection the settings, and each log ten extents that can be deleted.
func newHungSite(tb testing.TB, count int, settings string) hungSite {
	tb.Helper()
	var site hungSite
	config := unlimitedExtentPolicy(`strategy = "conservative"`)
	for i := range count {
		host, err := fakemq.New(tb.TempDir())
		if err != nil {
			tb.Fatal(err)
		}
		site.last, err = host.Create(fakemq.Manager{Name: fmt.Sprintf("QM%d", i), Current: 10, Restart: 10, Media: 10})
		if err != nil {
			tb.Fatal(err)
		}
		config += strings.Replace(harness.LocalConnectionHCL(host, site.last.Name), "bin ", settings+"\nbin ", 1)
		if i == 0 {
			site.host = host
		}
	}
	path := filepath.Join(tb.TempDir(), "site.hcl")
	harness.WriteFile(tb, path, config)
	site.args = []string{"run", "--policy", "unlimited", "--config", path, "--state", filepath.Join(tb.TempDir(), "state")}
	return site
}

func (s hungSite) hang(tb testing.TB) {
	tb.Helper()
	if err := s.host.SetBehaviour("runmqsc", fakemq.Hanging); err != nil {
		tb.Fatal(err)
	}
}

func (s hungSite) isLastCleaned() bool {
	names, _ := s.last.Extents()
	return len(names) == 1
}

// The watch before the apply and one query of the task wait for the queue manager. The watch
// after the run asks again, because a timeout of this length leaves it time for the disks.
func TestHungTargetIsNotAskedByEachStep(t *testing.T) {
	site := newHungSite(t, 2, `timeout = "3s"`)
	harness.Run(t, site.args...)
	site.hang(t)
	before := countRunmqsc(t, site.host)
	if harness.Execute(append(site.args, "--apply"), io.Discard, io.Discard) == 0 {
		t.Error("the apply reports no problem")
	}
	if got := countRunmqsc(t, site.host) - before; got != 3 {
		t.Errorf("the apply started runmqsc %d times for the queue manager that hangs, want 3", got)
	}
	if !site.isLastCleaned() {
		t.Error("the other queue manager was not cleaned")
	}
}

// QM0 answers only after QM1 has been cleaned. The disk that they share must still be measured before
// that, or the forecast of QM0 would lack what QM1 has written.
func TestSlowTargetMeasuresSharedDiskFirst(t *testing.T) {
	const extentSize = 1 << 30
	site := newHungSite(t, 2, "")
	original := fsys.DiskSpace
	t.Cleanup(func() { fsys.DiskSpace = original })
	fsys.DiskSpace = func(string) (size, free uint64, err error) {
		names, err := site.last.Extents()
		return 100 * extentSize, uint64(100-len(names)) * extentSize, err
	}
	harness.Run(t, site.args...)
	runmqsc := filepath.Join(site.host.Bin, "runmqsc")
	program, err := os.Readlink(runmqsc)
	script := fmt.Sprintf("#!/bin/bash\nwhile [ -e %q ]; do sleep 0.1; done\nexec -a \"$0\" %q \"$@\"\n", filepath.Join(site.last.ActiveDir(), "S0000009.LOG"), program)
	if err := errors.Join(err, os.Remove(runmqsc), os.WriteFile(runmqsc, []byte(script), 0o700)); err != nil {
		t.Fatal(err)
	}
	output := harness.Run(t, append(site.args, "--apply", "--format", "json")...)
	if got := strings.Count(output, fmt.Sprintf(`"used_before": %d,`, 11*extentSize)); got != 2 {
		t.Errorf("%d targets have measured the disk before the apply, want 2\n%s", got, regexp.MustCompile(`"used_before".*`).FindAllString(output, -1))
	}
}

// BenchmarkHungTarget measures an apply on 30 targets: when the last of them is cleaned, without and
// with one whose runmqsc never answers, and how long that run takes.
func BenchmarkHungTarget(b *testing.B) {
	s := newBenchSite(b)
	apply := func(hangs bool) (cleaned, ended float64) {
		site := newHungSite(b, testrun.Size(2, 30), testrun.Size(`timeout = "3s"`, ""))
		s.run(s.binary, site.args...)
		if hangs {
			site.hang(b)
		}
		start := time.Now()
		result := make(chan error, 1)
		go func() { result <- exec.Command(s.binary, append(site.args, "--apply")...).Run() }()
		for !site.isLastCleaned() && len(result) == 0 {
			time.Sleep(10 * time.Millisecond)
		}
		cleaned = time.Since(start).Seconds()
		if err := <-result; errors.As(err, new(*exec.ExitError)) != hangs || !site.isLastCleaned() {
			b.Fatalf("the apply has the result %v; the last target is cleaned: %t", err, site.isLastCleaned())
		}
		return cleaned, time.Since(start).Seconds()
	}
	s.measure(func() map[string]float64 {
		usual, _ := apply(false)
		cleaned, ended := apply(true)
		return map[string]float64{"usual-s": usual, "others-cleaned-s": cleaned, "run-s": ended}
	})
}
