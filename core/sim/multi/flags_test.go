package multi

import (
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/sim/multi/runmqsc"
)

// No flag of a control command is declared twice, and every accepted flag is in the usage
// text. A trailing "=" marks a flag that takes a value.
func TestFlagsAreInUsage(t *testing.T) {
	for name, c := range commands() {
		all := c.flagNames()
		slices.Sort(all)
		if len(slices.Compact(slices.Clone(all))) != len(all) {
			t.Errorf("%s has a flag twice: %v", name, all)
		}
		for _, flag := range append(c.supported, c.ignored...) {
			if flag = strings.TrimSuffix(flag, "="); !strings.Contains(c.usage+" ", "-"+flag+" ") && !strings.Contains(c.usage, "-"+flag+"]") {
				t.Errorf("the usage of %s does not have -%s: %s", name, flag, c.usage)
			}
		}
	}
}

// A flag that is not simulated, is unknown or has an invalid value is rejected, and the
// queue manager keeps running.
func TestUnsupportedFlags(t *testing.T) {
	host := newRunningHost(t, extents.Linear)
	for _, tc := range []failureCase{
		{"crtmqm -p 1414 QM2", exitBadParameter, "-p is not simulated"},
		{"crtmqm -oa nobody QM2", exitBadParameter, "-oa nobody"},
		{"crtmqm -ss QM2", exitBadParameter, "unknown flag -ss"}, // Windows only
		{"strmqm -x QM1", exitBadParameter, "-x is not simulated"},
		{"strmqm -f QM1", exitBadParameter, "-f is not simulated"},
		{"strmqm -si QM1", exitBadParameter, "unknown flag -si"},
		{"strmqm -d much QM1", exitBadParameter, "-d much"},
		{"endmqm -t 10 QM1", exitBadParameter, "-t is not simulated"},
		{"endmqm -tp 10 QM1", exitBadParameter, "-tp is not simulated"},
		{"endmqm -x QM1", exitBadParameter, "-x is not simulated"},
		{"endmqm -s QM1", exitBadParameter, "-s is not simulated"},
		{"runmqsc -n", runmqsc.ExitNotRun, "-n is not simulated"},
		{"runmqsc -w 30 QM1", runmqsc.ExitNotRun, "-w is not simulated"},
		{"rsvmqtrn -m QM1 -f 0,1", exitBadArguments, "-f is not simulated"},
		{"dspmqtrn -m QM1 -h", exitBadArguments, "-h is not simulated"},
		{"dspmqver -p 2", exitBadArguments, "-p is not simulated"},
		{"dspmq -f status", exitBadArguments, "-f is not simulated"},
	} {
		host.mustFail(tc.code, tc.stderr, strings.Fields(tc.argv)...)
	}
	host.wantState("Running")
}

// The flag -z suppresses error messages, but not the recovery point messages (such as
// AMQ7468I) that rcdmqimg -l prints. strmqm -d sets the verbosity. Flags that the
// simulator ignores, such as strmqm -ns, crtmqm -g and dspmq -n, are accepted.
func TestQuietFlags(t *testing.T) {
	host := newRunningHost(t, extents.Linear)
	for _, tc := range []failureCase{
		{"crtmqm -z QM1", exitExists, ""}, {"strmqm -z QM1", exitRunning, ""}, {"endmqm -z QM2", exitNoManager, ""},
		{"dltmqm -z QM1", exitRunning, ""}, {"rcdmqimg -z -m QM1 -t qlocal NONE", exitNothingProcessed, ""},
		{"rcrmqobj -z -m QM1 -t qlocal Q", exitNothingProcessed, ""}, {"strmqm -z -d much QM1", exitBadParameter, ""},
	} {
		if got := host.run("", strings.Fields(tc.argv)...); got.Code != tc.code || len(got.Err) > 0 {
			t.Errorf("%s: exit code %d, stderr %q; want %d and no message", tc.argv, got.Code, got.Err, tc.code)
		}
	}
	if result := host.run("", "rcdmqimg", "-z", "-l", "-m", "QM1", "-t", "all", "*"); result.Code != exitOK || !strings.Contains(string(result.Err), "AMQ7468I") {
		t.Errorf("rcdmqimg -z -l: exit code %d, stderr %q; want success and AMQ7468I", result.Code, result.Err)
	}
	for verbosity, want := range map[string]struct{ startedMessage, restartSummary bool }{
		"none":    {},
		"minimal": {startedMessage: true},
		"all":     {startedMessage: true, restartSummary: true},
	} {
		host.mustRun("endmqm", "-i", "QM1")
		out := host.mustRun("strmqm", "-d", verbosity, "-ns", "QM1")
		if strings.Contains(out, "started") != want.startedMessage || strings.Contains(out, "log records accessed") != want.restartSummary || want.startedMessage != (out != "") {
			t.Errorf("strmqm -d %s: want %+v, got:\n%s", verbosity, want, out)
		}
	}
	host.mustRun("crtmqm", "-g", "mqapps", "-oa", "user", "QM2")
	if out := host.mustRun("dspmq", "-a", "-s", "-n"); !strings.Contains(out, "QMNAME(QM1)") || strings.Contains(out, "QM2") || !strings.Contains(out, "STATUS(Running)") {
		t.Errorf("dspmq -a: want only the running QM1, got:\n%s", out)
	}
}
