package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/agent/monitor/fleet"
	"github.com/mqhk/mqhk/agent/report"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/internal/plaintext"
	"github.com/mqhk/mqhk/internal/repeat"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

// The lines of a remedy begin with remedyIndent. Any other long line goes on after continuation.
const (
	remedyIndent = "  "
	continuation = "      "
)

// statusOptions holds the flags of mqhk status.
type statusOptions struct {
	service.Selection
	maxAge, failOn string
	verbose        bool
	isMonitor      bool // one of these two was given
}

func (a *app) statusCommand() *cobra.Command {
	var opts statusOptions
	cmd := &cobra.Command{
		Use:   "status [TARGET]...",
		Short: "Show the health of each target, and what to do about its findings",
		Long: `Show one row for each target, worst first, followed by holds, actions without a
known outcome, the agents, and the problems, grouped by cause. The dashboard,
metrics and notifications show the same findings. Only the ledger and the
configuration are read; no system is queried. Times are in UTC.

A target is ok only if it has no warning or critical finding, and mqhk has recent
evidence for five promises: watched, running, room, recoverable and backed-up. A
run counts as evidence for 26 hours, or until the next scheduled run. With
--max-age, a run counts for that time instead. See docs/guides/monitoring.md.

Once an agent has run a task, the task is overdue if it falls behind its schedule.
If cron starts the runs, mqhk does not know when they are due, so use --max-age. A
task in mode "apply" needs a successful apply; its dry runs do not count.

The exit status is 0 only if every target is ok, and mqhk itself has no alarm.
With --max-age or --fail-on, a ledger without any run or agent is critical.

With --format nagios, the command is a Nagios plugin. It prints a summary and one
line for each problem, and exits with 0 for ok, 1 for a warning, 2 for a critical
finding, and 3 if nothing has run or the command itself fails.`,
		Example: `  mqhk status
  mqhk status --format nagios
  mqhk status --max-age 8d   # cron starts one run a week`,
		Annotations: map[string]string{annotationNagios: ""},
		RunE: func(cmd *cobra.Command, args []string) error {
			opts.Targets = append(opts.Targets, args...)
			opts.isMonitor = opts.maxAge != "" || cmd.Flags().Changed("fail-on")
			return a.status(cmd.Context(), opts)
		},
	}
	addPolicyFlag(cmd, &opts.Policies)
	addTargetFlag(cmd, &opts.Targets)
	addEstateFlag(cmd, &opts.Source)
	cmd.Flags().BoolVarP(&opts.verbose, "verbose", "v", false, "also show the disks, promises and tasks of each target, every related finding, and the IDs of runs")
	cmd.Flags().StringVar(&opts.maxAge, "max-age", "", "a task is also overdue without a successful run within `DURATION`, such as 26h or 2d")
	cmd.Flags().StringVar(&opts.failOn, "fail-on", "warning", "fail only for findings of this `SEVERITY` or higher: warning, critical or never")
	return cmd
}

func (a *app) status(ctx context.Context, opts statusOptions) error {
	threshold, err := monitor.ParseThreshold(opts.failOn)
	if err != nil {
		return service.InvalidError(err)
	}
	maxAge, err := policies.ParseDuration(cmp.Or(opts.maxAge, "0s"))
	if opts.maxAge != "" && (err != nil || maxAge <= 0) {
		return cliutil.Usagef("invalid --max-age %q: use a duration greater than zero, such as 26h or 2d", opts.maxAge)
	}
	status, err := a.Service().Status(ctx, opts.Selection, maxAge)
	if errors.Is(err, ledger.ErrCorrupt) || errors.Is(err, ledger.ErrNotLedger) {
		return cliutil.Exit(cliutil.ExitCritical, err)
	} else if err != nil {
		return err
	}
	if opts.isMonitor && status.State == monitor.Unknown && len(status.Agents) == 0 && !isAllExcluded(status) {
		status.Add(finding.New(finding.RunOverdue, "%s; check --state and --policy", noRunText(status)))
	}
	alarm := cliutil.Exit(cliutil.ExitCritical, nil)
	if strings.EqualFold(a.Format, formatNagios) {
		alarm = nagiosResult(status.State)
		err = a.printNagiosStatus(status)
	} else {
		err = a.PrintText(status, func(out *cliutil.Text) { writeStatus(out, status, opts.verbose) })
	}
	if err != nil || !threshold.Includes(status.State) {
		return err
	}
	return alarm
}

// noRunText says why the state is unknown.
func noRunText(status service.Status) string {
	if isAllExcluded(status) {
		return "every selected target is excluded, so mqhk knows nothing about it"
	}
	return "no run is recorded in " + status.Ledger
}

func isAllExcluded(status service.Status) bool {
	return len(status.Targets) == 0 && len(status.Excluded) > 0
}

// statusFindings returns the problems of mqhk and of all targets, worst first.
func statusFindings(status service.Status, verbose bool) []fleet.Finding {
	findings := slices.Clone(status.Findings)
	for _, target := range status.Targets {
		for _, f := range target.Findings {
			if f.Code != finding.AgentLost || verbose { // the finding about the agent names its targets
				findings = append(findings, f)
			}
		}
	}
	slices.SortStableFunc(findings, func(a, b fleet.Finding) int { return monitor.CompareFindings(a.Finding, b.Finding) })
	return findings
}

func findingLine(f fleet.Finding) string {
	return strings.TrimSpace(fmt.Sprint(f.Code, " ", f.Target, " ", f.Tasks())) + ": " + f.Text(f.Target)
}

func writeTargets(out *cliutil.Text, targets []*fleet.Target) {
	var table cliutil.Table
	table.Row("TARGET", "STATE", "MODE", "FREED 24H", "DISK", "RECOVERABLE", "BACKUPS SINCE", "OBSERVED", "MAIN PROBLEM")
	const observedColumn = 7
	for _, target := range targets {
		disk := "-"
		problem := "-"
		if target.LogSpace != nil {
			disk = fmt.Sprintf("%d%%", target.LogSpace.Percent())
		}
		if len(target.Findings) > 0 {
			problem = string(target.Findings[0].Code)
		}
		table.Row(target.Name, stateStatus(target.State), cmp.Or(target.Mode, "-"), target.FreedText(), disk,
			recoverabilityStatus(target.Recoverability), target.BackupsText(), formatAgeAt(target.Now, target.Observed), problem)
	}
	if table.Width() > cliutil.LineWidth { // an observation that is too old is a finding
		table.DropColumn(observedColumn)
	}
	out.Table(&table)
	out.Printf("\n")
}

// writeDisks lists the disks of all targets, or only of those on which one is filling up.
func writeDisks(out *cliutil.Text, targets []*fleet.Target, all bool) {
	var table cliutil.Table
	table.Row("TARGET", "DISK ROLES", "USED", "FREE", "LOCATION")
	hasRows := false
	for _, target := range targets {
		if !all && !slices.ContainsFunc(target.Findings, func(f fleet.Finding) bool { return f.Code == finding.DiskFilling }) {
			continue
		}
		for _, d := range target.Disks {
			used := fmt.Sprintf("%d%%", d.Percent())
			if d.Error != "" {
				used = "unknown"
			}
			free := humanize.Bytes(d.Free)
			if d.Error != "" {
				free = "-"
			}
			table.Row(target.Name, d.RoleNames(), used, free, cmp.Or(d.Name, "-"))
			hasRows = true
		}
	}
	if hasRows {
		out.Table(&table)
		out.Printf("\n")
	}
}

func recoverabilityStatus(r monitor.Recoverability) cliutil.Status {
	switch r {
	case monitor.Recoverable:
		return cliutil.Good("yes")
	case monitor.RecoverableAfterRestore:
		return cliutil.Good("after restore")
	case monitor.RecoverabilityUnverified:
		return cliutil.Neutral("unverified")
	case monitor.NotRecoverable:
		return cliutil.Bad("NO")
	case monitor.NotAssessed:
		return cliutil.Good("-")
	}
	return cliutil.Warning("unknown")
}

func writePromises(out *cliutil.Text, targets []*fleet.Target) {
	var table cliutil.Table
	table.Row("TARGET", "PROMISE", "STATE", "EVIDENCE")
	for _, target := range targets {
		for _, p := range target.Promises {
			var evidence []string
			if p.Reason != "" {
				evidence = append(evidence, p.Reason)
			} else if !p.Observed.IsZero() {
				evidence = append(evidence, formatAgeAt(target.Now, p.Observed))
			}
			if p.Limitation != "" {
				evidence = append(evidence, p.Limitation)
			}
			table.Row(target.Name, string(p.Promise), string(p.State), cmp.Or(strings.Join(evidence, "; "), "-"))
		}
	}
	out.Table(&table)
	out.Printf("\n")
}

// writeWindows says which backups are usable. Without verbose, it does so only where an earlier window binds.
func writeWindows(out *cliutil.Text, targets []*fleet.Target, verbose bool) {
	hasLines := false
	for _, target := range targets {
		if target.Window != nil && (verbose || target.Window.Promise != nil) {
			out.Wrapped(continuation, target.Name+": "+target.Window.String())
			hasLines = true
		}
	}
	if hasLines {
		out.Printf("\n")
	}
}

// writeLastBackups shows the age of each last good backup, and names the targets whose backups are not
// reported. Without verbose, it leaves out those that rely on no backup.
func writeLastBackups(out *cliutil.Text, targets []*fleet.Target, verbose bool) {
	const maxNames = 5
	var unreported []string
	hasLines := false
	for _, target := range targets {
		switch backup := target.LastBackup; {
		case backup == nil:
		case backup.State != monitor.BackupNotReported:
			out.Wrapped(continuation, target.Name+": "+backup.String())
			hasLines = true
		case verbose || target.Window != nil:
			unreported = append(unreported, target.Name)
		}
	}
	if len(unreported) > maxNames && !verbose {
		unreported = []string{fmt.Sprintf("%d targets", len(unreported))}
	}
	if len(unreported) > 0 {
		out.Wrapped(continuation, fmt.Sprintf("Backups are not reported for %s; see `mqhk note backup-done --help`.", humanize.List(unreported)))
		hasLines = true
	}
	if hasLines {
		out.Printf("\n")
	}
}

// writeSharingGroups shows the oldest structure backup and the fullest data set of each group.
func writeSharingGroups(out *cliutil.Text, targets []*fleet.Target) {
	hasLines := false
	for _, target := range targets {
		if g := target.SharingGroup; g != nil && g.String() != "" {
			out.Wrapped(continuation, target.Name+": "+g.String())
			hasLines = true
		}
	}
	if hasLines {
		out.Printf("\n")
	}
}

func writeTasks(out *cliutil.Text, targets []*fleet.Target) {
	var table cliutil.Table
	table.Row("TARGET", "STATE", "TASK", "LAST SUCCESS", "LAST RUN", "MODE", "OUTCOME")
	for _, target := range targets {
		for _, task := range target.Tasks {
			last := task.LastRun
			if last == nil {
				last = &fleet.Run{Mode: "-", Outcome: "-"}
			}
			table.Row(target.Name, stateStatus(task.State), task.Name, formatAge(task.LastSuccess), formatAge(last.Finished), last.Mode, outcomeStatus(last.Outcome))
		}
	}
	out.Table(&table)
	out.Printf("\n")
}

func writeStatus(out *cliutil.Text, status service.Status, verbose bool) {
	writeTargets(out, status.Targets)
	writeDisks(out, status.Targets, verbose)
	if verbose {
		writePromises(out, status.Targets)
	}
	writeRestores(out, status.Targets, verbose)
	writeSharingGroups(out, status.Targets)
	writeWindows(out, status.Targets, verbose)
	writeLastBackups(out, status.Targets, verbose)
	if verbose {
		writeTasks(out, status.Targets)
	}
	if status.State == monitor.Unknown {
		out.Printf("%s\n", plaintext.Escape(noRunText(status)))
	}
	if line, ok := uncheckedReplication(status); ok {
		out.Wrapped(continuation, line)
	}
	if len(status.Excluded) > 0 {
		out.Wrapped(continuation, "Excluded: "+strings.Join(status.Excluded, ", "))
	}
	writeActiveHolds(out, status)
	writeOpenActions(out, "in progress", status.InProgress, verbose)
	writeOpenActions(out, "unresolved", status.Unresolved, verbose)
	if len(status.Agents) == 0 {
		out.Printf("no agent is running\n")
	}
	for _, a := range status.Agents {
		out.Wrapped(continuation, fmt.Sprintf("agent %d on %s (mqhk %s): %s, last heartbeat %s", a.PID, a.Host, a.Version, a.State, formatAge(a.LastSeen)))
	}
	writeStatusFindings(out, statusFindings(status, verbose), verbose)
}

// uncheckedReplication returns a line with the standbys whose replication mqhk cannot see.
func uncheckedReplication(status service.Status) (string, bool) {
	var names []string
	for _, target := range status.Targets {
		if target.ReplicationNotChecked {
			names = append(names, target.Name)
		}
	}
	return strings.Join(names, ", ") + ": " + monitor.ReplicationNotChecked, len(names) > 0
}

func writeActiveHolds(out *cliutil.Text, status service.Status) {
	for _, h := range status.Holds {
		line := h.Target + " held: " + formatHold(h, time.UTC)
		if slices.ContainsFunc(status.Targets, func(t *fleet.Target) bool { return t.Name == h.Target && t.IsCircular }) {
			line += "; this protects nothing in the log, which is circular"
		}
		out.Wrapped(continuation, line)
	}
}

func writeOpenActions(out *cliutil.Text, label string, actions []service.UnresolvedAction, verbose bool) {
	withoutObject := func(a service.UnresolvedAction) service.UnresolvedAction {
		if a.Kind != sdk.KindCommand { // only segments form a range
			a.Object = ""
		}
		return a
	}
	for _, group := range repeat.Group(actions, withoutObject) {
		first := group[0]
		objects := repeat.Range(group, func(a service.UnresolvedAction) string { return plaintext.Escape(a.Object) })
		line := fmt.Sprintf("%s %s: %s %s, %s", first.Target, label, first.Kind, objects, first.State)
		if verbose {
			line += " (run " + first.Run + ")"
		}
		out.Wrapped(continuation, line)
		if first.Kind == sdk.KindCommand {
			out.Wrapped(continuation, first.Target+" has no result yet for: "+first.Command)
		}
	}
}

// writeStatusFindings writes a line for each cause, except that similar ones share a line,
// and each remedy once, followed by the effects.
func writeStatusFindings(out *cliutil.Text, findings []fleet.Finding, verbose bool) {
	for _, related := range repeat.Group(findings, func(f fleet.Finding) string { return f.Severity.String() + f.FullRemedy() }) {
		out.Printf("\n")
		for _, similar := range groupSimilar(related, verbose) {
			f := similar[0]
			text := findingLine(f)
			if len(similar) > 1 {
				text += fmt.Sprintf(" (and %d similar)", len(similar)-1)
			}
			out.Statusf(stateStatus(monitor.StateOf(f.Severity, true)), " ")
			out.Wrapped(continuation, strings.ReplaceAll(text, "\n", "; ")+describeRun(f, verbose))
		}
		writeRemedy(out, related[0])
		for _, f := range related {
			writeEffects(out, f, verbose)
		}
	}
	if slices.ContainsFunc(findings, func(f fleet.Finding) bool { return report.CitesManual(f.FullRemedy()) }) {
		out.Printf("\n%s\n", report.ManualLocation)
	}
}

func writeRemedy(out *cliutil.Text, f fleet.Finding) {
	for _, p := range append(finding.Instructions{{Text: f.Remedy}}, f.Instructions...) {
		if p.Text == "" {
			continue
		}
		if !p.IsCode {
			out.Printf(remedyIndent)
			out.Wrapped(remedyIndent, p.Text)
			continue
		}
		for line := range strings.SplitSeq(p.Text, "\n") {
			out.Printf("%s    %s\n", remedyIndent, line)
		}
	}
}

// describeRun says when a run has reported a finding. The column OBSERVED has the time of the last
// watch, which does not apply to the finding's message.
func describeRun(f fleet.Finding, verbose bool) string {
	var parts []string
	if f.Run != "" && !f.Observed.IsZero() {
		parts = append(parts, "as of "+monitor.FormatTime(f.Observed))
	}
	if f.Run != "" && verbose {
		parts = append(parts, "run "+f.Run)
	}
	if len(parts) == 0 {
		return ""
	}
	return " (" + strings.Join(parts, ", ") + ")"
}

// groupSimilar returns the findings of each line. Those of one task and code share a line only if
// there are many, as when each is about a segment.
func groupSimilar(findings []fleet.Finding, verbose bool) [][]fleet.Finding {
	const maxLines = 5
	var lines [][]fleet.Finding
	for _, similar := range repeat.Group(findings, func(f fleet.Finding) [3]string { return [3]string{f.Target, f.Task, string(f.Code)} }) {
		if len(similar) > maxLines && !verbose {
			lines = append(lines, similar)
			continue
		}
		lines = append(lines, repeat.Group(similar, func(f fleet.Finding) string { return f.Message })...)
	}
	return lines
}

func writeEffects(out *cliutil.Text, cause fleet.Finding, verbose bool) {
	var lines []string
	if verbose {
		for _, effect := range cause.Effects() {
			lines = append(lines, effect.Line()+" ("+effect.Severity.String()+")")
		}
	} else {
		lines = cause.EffectSummary()
	}
	for _, line := range lines {
		out.Printf("    also on %s: ", plaintext.Escape(cause.Target))
		out.Wrapped(continuation, strings.ReplaceAll(line, "\n", "; "))
	}
}

func stateStatus(state monitor.State) cliutil.Status {
	switch state {
	case monitor.OK:
		return cliutil.Good(string(state))
	case monitor.Critical:
		return cliutil.Bad("CRITICAL")
	}
	return cliutil.Warning(strings.ToUpper(string(state)))
}

// formatAge returns the time since t, such as "2d3h ago".
func formatAge(t time.Time) string { return formatAgeAt(time.Now(), t) }

func formatAgeAt(now, t time.Time) string {
	const day = 24 * time.Hour
	switch age := max(now.Sub(t), 0); {
	case t.IsZero():
		return "never"
	case age >= day:
		return fmt.Sprintf("%dd%dh ago", age/day, age%day/time.Hour)
	case age >= time.Hour:
		return fmt.Sprintf("%dh%dm ago", age/time.Hour, age%time.Hour/time.Minute)
	default:
		return age.Truncate(time.Second).String() + " ago"
	}
}
