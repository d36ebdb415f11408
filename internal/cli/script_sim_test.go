package cli

import (
	"regexp"
	"strings"

	"github.com/rogpeppe/go-internal/testscript"
)

// runSim runs "mqhk sim" on the script's estate and returns the exit status. It runs in
// the test's process, because starting a process costs more than most of these commands.
// Paths in args must therefore be absolute.
func runSim(ts *testscript.TestScript, args []string) int {
	return execute(append([]string{"sim", "--estate", ts.MkAbs("estate")}, args...), ts.Stdout(), ts.Stderr())
}

// cmdSim implements the script command "sim ARG...", which is like "exec mqhk sim ARG...".
func cmdSim(ts *testscript.TestScript, neg bool, args []string) {
	if status := runSim(ts, args); (status != 0) != neg {
		ts.Fatalf("unexpected exit status %d", status)
	}
}

// cmdCapture implements the script command "capture VARIABLE PATTERN", which sets a
// variable to the first group of PATTERN in the latest standard output.
func cmdCapture(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: capture VARIABLE PATTERN")
	}
	pattern, err := regexp.Compile("(?m)" + args[1])
	ts.Check(err)
	match := pattern.FindStringSubmatch(ts.ReadFile("stdout"))
	if len(match) < 2 {
		ts.Fatalf("stdout has no match with a group for %s", args[1])
	}
	ts.Setenv(args[0], match[1])
}

// cmdPut implements the script command "put QUEUE-MANAGER QUEUE", which puts and commits
// one persistent message.
func cmdPut(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: put QUEUE-MANAGER QUEUE")
	}
	var out strings.Builder
	if execute([]string{"sim", "--estate", ts.MkAbs("estate"), "fault", args[0], "open-unit", args[1]}, &out, &out) != 0 {
		ts.Fatalf("%s", out.String())
	}
	cmdSim(ts, false, []string{"fault", args[0], "end-unit", unitNumber(out.String()), "commit"})
}

// unitNumber returns the number in the output of the fault open-unit.
func unitNumber(output string) string { return regexp.MustCompile(`\d+`).FindString(output) }
