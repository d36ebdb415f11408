package cli

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/agent/monitor/fleet"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/internal/plaintext"
)

// formatNagios is the value of --format with which mqhk status is a Nagios plugin; see
// https://www.monitoring-plugins.org/doc/guidelines.html.
const formatNagios = "nagios"

// annotationNagios marks the command that supports that format.
const annotationNagios = "nagios"

var nagiosExitCodes = map[monitor.State]int{monitor.OK: 0, monitor.Warning: 1, monitor.Critical: 2, monitor.Unknown: 3}

// maxNagiosProblems keeps the output of a large site short, because Nagios reads only a few kilobytes.
const maxNagiosProblems = 20

// asksForNagios looks at the arguments themselves, because the parser stops at an invalid flag.
func asksForNagios(args []string) bool {
	format := ""
	for i, arg := range args {
		if value, ok := strings.CutPrefix(arg, "--format="); ok {
			format = value
		} else if arg == "--format" && i+1 < len(args) {
			format = args[i+1]
		}
	}
	return strings.EqualFold(format, formatNagios)
}

// printNagiosStatus prints a summary, and a line for each problem.
func (a *app) printNagiosStatus(status service.Status) error {
	findings := statusFindings(status, false)
	lines := []string{nagiosHeadline(status.State, nagiosSummary(status, findings))}
	for i, f := range findings {
		if i == maxNagiosProblems {
			lines = append(lines, fmt.Sprintf("and %d more; see mqhk status", len(findings)-i))
			break
		}
		lines = append(lines, strings.ToUpper(f.Severity.String())+" "+findingLine(f))
	}
	if line, ok := uncheckedReplication(status); ok {
		lines = append(lines, line)
	}
	return a.printNagios(lines...)
}

// nagiosSummary names the worst problem, because many pagers show only the first line.
func nagiosSummary(status service.Status, findings []fleet.Finding) string {
	var parts []string
	switch {
	case len(findings) > 0 && findings[0].Target != "":
		parts = append(parts, string(findings[0].Code)+" on "+findings[0].Target)
	case len(findings) > 0:
		parts = append(parts, string(findings[0].Code))
	case status.State == monitor.Unknown:
		parts = append(parts, noRunText(status))
	}
	notOK := slices.DeleteFunc(slices.Clone(status.Targets), func(t *fleet.Target) bool { return t.State == monitor.OK })
	parts = append(parts, fmt.Sprintf("%d of %d targets ok", len(status.Targets)-len(notOK), len(status.Targets)))
	return strings.Join(parts, ", ")
}

func nagiosHeadline(state monitor.State, text string) string {
	return "MQHK " + strings.ToUpper(string(state)) + ": " + text
}

// printNagios writes each text as one line. It escapes "|", after which Nagios expects performance data.
func (a *app) printNagios(lines ...string) error {
	var out strings.Builder
	for _, line := range lines {
		line = plaintext.Escape(strings.ReplaceAll(line, "\n", "; "))
		out.WriteString(strings.ReplaceAll(line, "|", `\x7c`) + "\n")
	}
	return a.Print(out.String())
}

// nagiosResult is the error of a check that has printed a state other than ok.
type nagiosResult monitor.State

func (r nagiosResult) Error() string { return "the status is " + string(r) }

// finishNagios returns the exit code of a check. If the check itself has failed, it prints why on
// standard output, because Nagios does not read standard error.
func (a *app) finishNagios(err error) int {
	if result, ok := errors.AsType[nagiosResult](err); ok {
		return nagiosExitCodes[monitor.State(result)]
	}
	state := monitor.Unknown
	if cliutil.ExitCode(err) == cliutil.ExitCritical || ledger.IsOutage(err) { // housekeeping has stopped too
		state = monitor.Critical
	}
	_ = a.printNagios(nagiosHeadline(state, err.Error())) // the exit code has the state too
	return nagiosExitCodes[state]
}
