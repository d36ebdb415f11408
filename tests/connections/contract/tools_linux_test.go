package contract

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/internal/testutil/hosttools"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// Each tool is removed or broken in turn. If the check still passes, an apply and a
// restore must work.
func TestCheckFindsBrokenTools(t *testing.T) {
	testrun.Integration(t)
	t.Parallel()
	for _, kind := range testrun.Pick([]string{hosttools.BusyBox}, []string{hosttools.BusyBox, hosttools.AIX, hosttools.POSIX}) {
		s := newSystem(t, scenarios()[slices.IndexFunc(scenarios(), func(s scenario) bool { return s.name == "restored extents" })])
		dir := hosttools.Dir(t, kind)
		c := s.connect(t, "prefix "+dir)
		checks := func(t *testing.T) []platform.CheckResult {
			report, err := c.CheckTargets(t.Context(), service.Source{}, nil, "")
			must(t, err)
			return slices.DeleteFunc(report.Targets[0].Checks, func(c platform.CheckResult) bool { return c.Verdict != platform.No || c.Optional })
		}
		if failed := checks(t); len(failed) > 0 {
			t.Fatalf("%s with all tools: %+v", kind, failed)
		}
		tools, err := filepath.Glob(dir + "/*")
		must(t, err)
		for _, tool := range testrun.Pick([]string{dir + "/ln"}, tools) {
			for _, isBroken := range []bool{false, true} {
				t.Run(fmt.Sprintf("%s %s broken=%t", kind, filepath.Base(tool), isBroken), func(t *testing.T) {
					must(t, os.Rename(tool, tool+".saved"))
					defer os.Rename(tool+".saved", tool)
					if isBroken {
						must(t, os.WriteFile(tool, []byte("#!/bin/sh\necho failed >&2; exit 1\n"), 0o700))
					}
					if failed := checks(t); len(failed) > 0 {
						t.Log(failed[0].Description, failed[0].Detail)
						return
					}
					defer s.reset(t)
					if rec := c.apply(t, nil); rec.Run.Outcome != record.Done {
						t.Fatalf("the check passed, but not the apply:\n%s", describeRun(rec))
					}
					restored, err := c.Restore(t.Context(), restoreAll)
					if err != nil || len(restored) == 0 || s.observe(t).Readiness.MediaRecovery.State != "immediate" {
						t.Errorf("the check passed, but not the restore: %+v, %v", restored, err)
					}
				})
			}
		}
	}
}
