//go:build linux && !race

package benchmarks

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/internal/testutil/fakemq"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// One host has 15,000 sparse FDC files, and on another runmqsc prints a line of 60 MB. No
// process of the apply needs 300 MiB, and a third host is cleaned.
func TestMemoryWithHostileHosts(t *testing.T) {
	testrun.Integration(t)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	config := t.TempDir()
	harness.WriteFile(t, filepath.Join(config, "policy.hcl"), harness.ZeroWindow)
	newHost := func(name string) *fakemq.Host {
		host, err := fakemq.New(t.TempDir())
		must(err)
		_, err = host.Create(fakemq.Manager{Name: name, Bytes: 8192, First: 1, Current: 3, Restart: 3, Media: 3})
		must(err)
		harness.WriteFile(t, filepath.Join(config, name+".hcl"), harness.LocalConnectionHCL(host, name))
		return host
	}
	errorsDir := filepath.Join(newHost("FLOODED").Root, "errors")
	runmqsc := filepath.Join(newHost("NOISY").Bin, "runmqsc")
	extent := filepath.Join(newHost("QUIET").Root, "log", "QUIET", "active", "S0000001.LOG")
	args := []string{"run", "--policy", "conservative", "--config", config, "--state", t.TempDir()}
	harness.Run(t, args...)

	must(os.MkdirAll(errorsDir, 0o700))
	old := time.Now().AddDate(-1, 0, 0)
	for n := range 15_000 {
		path := filepath.Join(errorsDir, fmt.Sprintf("AMQ%d.0.FDC", 100_000+n))
		must(os.WriteFile(path, nil, 0o600))
		must(os.Truncate(path, 8192))
		must(os.Chtimes(path, old, old))
	}
	must(os.Remove(runmqsc))
	must(os.WriteFile(runmqsc, []byte("#!/bin/sh\nhead -c 60000000 /dev/zero; exit 20\n"), 0o700))

	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	apply := exec.CommandContext(ctx, harness.WriteMqhkWrapper(t, t.TempDir()), append(args, "--apply", "--verbose")...)
	var report strings.Builder
	apply.Stdout = &report
	must(apply.Start())
	var peak memoryUsage
	stop := watchMemory(apply.Process.Pid, 50*time.Millisecond, &peak)
	result := apply.Wait() // NOISY makes it fail
	stop()
	t.Logf("%v with %d MiB:\n%s", result, peak.process>>20, &report)
	must(ctx.Err())
	if peak.process == 0 || peak.process >= 300<<20 {
		t.Error("want a peak below 300 MiB")
	}
	if !strings.Contains(report.String(), "15000 files") {
		t.Error("the report does not count the FDC files")
	}
	if _, err := os.Stat(extent); err == nil {
		t.Errorf("%s was not deleted", extent)
	}
}
