package policies

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/core/recovery"
)

// Describe explains a policy in English for review: what each task keeps, saves and may
// delete, when, on which targets and within which limits, and its recovery guarantees.
func Describe(p Policy) string {
	var b strings.Builder
	origin := ""
	if p.Bundled {
		origin = " (bundled)"
	} else if p.Extends != "" {
		origin = " (extends " + p.Extends + ")"
	}
	fmt.Fprintf(&b, "Policy %q%s", p.Name, origin)
	if p.Description != "" {
		fmt.Fprintf(&b, ": %s", p.Description)
	}
	b.WriteString("\n")
	for _, t := range p.Tasks {
		d := describer{t, t.segmentNoun()}
		fmt.Fprintf(&b, "\nTask %q runs plugin %s on targets %s.\n", t.Name, t.Plugin, strings.Join(t.Targets, ", "))
		lines := []string{d.retention(), d.extraRetention(), d.deletion(), d.limits(), d.logManagement(), d.capabilities(), p.ScheduleOf(t).describe(), d.config(), d.guarantees()}
		if description, ok := nonLogPluginDescriptions[t.Plugin]; ok { // retention strategies apply only to logs
			lines = []string{description, d.capabilities(), p.ScheduleOf(t).describe(), d.config()}
		} else if t.isZOSArchiveTask() {
			lines = []string{d.zosArchiveLogs(), d.extraRetention(), p.ScheduleOf(t).describe(), d.config()}
		} else if t.Allow.Has(Capability{Kind: AllowDeleteArchiveLogs}) || t.Allow.Has(Capability{Kind: AllowMigrateArchiveLogs}) {
			lines = append(lines, d.zosArchiveLogs())
		}
		if trigger := p.TriggerOf(t); trigger != nil {
			lines = append(lines, fmt.Sprintf("It also runs on a target %s.", trigger))
		}
		for _, line := range lines {
			if line != "" {
				b.WriteString(line + "\n")
			}
		}
	}
	for _, t := range p.StoreTasks {
		b.WriteString("\n" + t.describe())
	}
	return b.String()
}

// nonLogPluginDescriptions holds fixed descriptions, by plugin name, for the plugins that
// maintain resources of a queue-sharing group other than logs.
var nonLogPluginDescriptions = map[string]string{
	"cfbackup": "It reports for each coupling facility structure whether RECOVER CFSTRUCT would " +
		"work now, and backs up the eligible structures that are due, on the group's " +
		"designated member. It never recovers a structure and deletes nothing.",
	"smdsexpand": "It reports the usage, remaining extents and forecast of each shared message " +
		"data set, and recommends actions. It never deletes or shrinks a data set.",
}

// isZOSArchiveTask reports whether the task manages only z/OS archive logs.
func (t Task) isZOSArchiveTask() bool { return t.Plugin == archivePlugin && t.isZOSOnly() }

// isZOSOnly reports whether the task can run only on z/OS.
func (t Task) isZOSOnly() bool {
	_, forSharingGroups := nonLogPluginDescriptions[t.Plugin]
	return forSharingGroups || len(t.Targets) > 0 &&
		!slices.ContainsFunc(t.Targets, func(target string) bool { return !strings.HasPrefix(target, zosPatternPrefix) })
}

const zosPatternPrefix = "zos/"

// zosArchiveLogs describes what the task does with z/OS archive logs.
func (d describer) zosArchiveLogs() string {
	kept, verb, capability := "the retained backups plus one spare", "delete", AllowDeleteArchiveLogs
	switch d.Strategy {
	case recovery.FastStartup:
		verb, capability = "migrate", AllowMigrateArchiveLogs
	case recovery.Aggressive:
		kept = "the retained backups, with no spare"
	}
	text := fmt.Sprintf("It reports the archive logs of queue-sharing groups that no member needs for "+
		"restart, structure recovery or recovery from a noted page set backup (%s). ", kept)
	if d.Allow.Has(Capability{Kind: capability}) {
		text += fmt.Sprintf("An apply run %sS them, one copy of each per run.", strings.ToUpper(verb))
	} else {
		text += fmt.Sprintf("It writes jobs that %s them, one copy of each per run. A run does NOT %s them unless the task has %s.", verb, verb, Actions(capability))
	}
	if n := d.Limits.MaxDeletes; n > 0 {
		text += fmt.Sprintf(" The limit per run is %d data sets per member.", n)
	}
	return text
}

// describer builds the English description of one task. Most of its methods return the
// sentences on one topic, or "" if the topic does not apply.
type describer struct {
	Task
	// noun is the platform's term for a segment, such as "receiver".
	noun string
}

// segmentNoun returns the platform's term for the segments that the plugin manages.
func (t Task) segmentNoun() string {
	switch t.Plugin {
	case "journal":
		return "receiver"
	case archivePlugin:
		return "extent"
	}
	return "segment"
}

// archivePlugin is the name of the plugin that manages log extents and z/OS archive logs.
const archivePlugin = "archive"

// isReportOnly reports whether the task only reports what it would delete.
func (d describer) isReportOnly() bool {
	return d.Plugin == archivePlugin && d.Strategy == recovery.Aggressive
}

// logManagement describes how LogManagement in qm.ini affects a task on log extents.
func (d describer) logManagement() string {
	if d.Plugin != archivePlugin {
		return ""
	}
	archiveText := "the task has no store, so no extent is archived or removed."
	if d.Store != "" {
		archiveText = fmt.Sprintf("each complete extent, needed or not, is saved in store %q and reported as archived.", d.Store)
	}
	deleteText := "It deletes extents only if qm.ini has LogManagement=Manual."
	if d.isReportOnly() {
		deleteText = "It deletes NO extents: with LogManagement=Manual in qm.ini, eligible extents are only reported."
	}
	return deleteText + " With LogManagement=Archive the queue manager removes extents once they are reported as archived: " + archiveText +
		" With LogManagement=Automatic or a REPLICATED log, the queue " +
		"manager manages its extents and the task only monitors them."
}

// retention describes what the strategy keeps on the system.
func (d describer) retention() string {
	saveText := "would have to be saved first; the task has no store, so it is kept."
	if d.Store != "" {
		saveText = fmt.Sprintf("is saved in store %q and then deleted.", d.Store)
	}
	switch d.Strategy {
	case recovery.FastStartup:
		return fmt.Sprintf("It keeps every %s from the restart point on. An older one that is still needed for media recovery %s", d.noun, saveText)
	case recovery.Aggressive:
		if d.isReportOnly() {
			return fmt.Sprintf("It would keep only the current %s. This is never applied: a running "+
				"queue manager needs all of its restart log on the system.", d.noun)
		}
		return fmt.Sprintf("It keeps only the current %s. Any other that is still needed for recovery %s", d.noun, saveText)
	default:
		return fmt.Sprintf("It keeps every %s from the older of the restart point and the media recovery point on.", d.noun)
	}
}

// extraRetention describes the segments that are kept although no recovery needs them.
func (d describer) extraRetention() string {
	var extras []string
	if d.Margin > 0 {
		extras = append(extras, fmt.Sprintf("the %d before the required range", d.Margin))
	}
	if d.KeepNewest > 0 {
		extras = append(extras, fmt.Sprintf("the newest %d", d.KeepNewest))
	}
	if d.MinAge > 0 {
		extras = append(extras, "any that has been unneeded for less than "+formatDuration(d.MinAge))
	}
	if len(extras) == 0 {
		return ""
	}
	return "It also keeps " + strings.Join(extras, ", and ") + "."
}

// deletion describes what happens to segments that are no longer needed.
func (d describer) deletion() string {
	if d.isReportOnly() {
		return ""
	}
	if d.deletesNothing() {
		return fmt.Sprintf("It deletes no %s: its plugin is not allowed to plan deletions.", d.noun)
	}
	text := fmt.Sprintf("%s that is not needed for recovery is eligible for deletion, oldest first. If it was never saved, it ", d.nounWithArticle())
	switch d.Unsaved {
	case recovery.SaveUnsaved:
		return text + fmt.Sprintf("is saved in store %q before it is deleted.", d.Store)
	case recovery.DeleteUnsaved:
		return text + "is deleted WITHOUT A COPY."
	default:
		return text + "is kept until the site has saved it."
	}
}

// nounWithArticle returns the start of a sentence, such as "A receiver" or "An extent".
func (d describer) nounWithArticle() string {
	if strings.ContainsRune("aeiou", rune(d.noun[0])) {
		return "An " + d.noun
	}
	return "A " + d.noun
}

func (d describer) deletesNothing() bool { return !d.Allow.Has(Capability{Kind: AllowDelete}) }

// limits describes how much one run may delete.
func (d describer) limits() string {
	if d.isReportOnly() || d.deletesNothing() {
		return ""
	}
	count, percent := "There is no limit on deletions per run", "."
	if n := d.Limits.MaxDeletes; n > 0 {
		count = fmt.Sprintf("One run deletes at most %d of them", n)
	}
	if n := d.Limits.MaxPercent; n > 0 {
		percent = fmt.Sprintf("; if more than %d%% of those on the system are eligible, it deletes none.", n)
	} else if d.Limits.MaxDeletes > 0 {
		percent = ", with no percentage limit."
	}
	return count + percent
}

// capabilities describes the actions that the plugin may plan.
func (d describer) capabilities() string {
	if len(d.Allow) == 0 {
		return "Its plugin is read-only: a plan with any action is rejected."
	}
	var parts []string
	for _, c := range d.Allow {
		switch {
		case c.Kind == AllowCustom: // described in a separate sentence below
		case c.Verb != "":
			parts = append(parts, string(c.Verb))
		case c.Kind == AllowCommand:
			parts = append(parts, "ANY CHANGE COMMAND")
		default:
			parts = append(parts, c.Kind)
		}
	}
	text := ""
	if len(parts) > 0 {
		text = "Its plugin may plan " + strings.Join(parts, ", ") + "; a plan with any other action is rejected entirely."
	}
	if d.Allow.Has(Capability{Kind: AllowCustom}) {
		text = strings.TrimPrefix(text+" Its plugin may EXECUTE ITS OWN ACTIONS (custom): the deletion guard cannot check them.", " ")
	}
	return text
}

// config lists the plugin's settings as written.
func (d describer) config() string {
	var settings []string
	for _, argument := range d.Config.arguments {
		settings = append(settings, argument.name+" = "+argument.value.canonical())
	}
	if len(settings) == 0 {
		return ""
	}
	return fmt.Sprintf("Plugin settings: %s.", strings.Join(settings, ", "))
}

// guarantees describes the recovery guarantees.
func (d describer) guarantees() string {
	guarantees := d.Strategy.Guarantee()
	if d.isReportOnly() {
		return "Because it deletes nothing, it does not affect recovery."
	}
	readiness := func(r recovery.Recovery) string {
		if r.Readiness == recovery.Immediate {
			return "can begin immediately"
		}
		return fmt.Sprintf("waits until %ss are restored from the store", d.noun)
	}
	return fmt.Sprintf("After a failure: a restart %s; media recovery of a damaged object "+
		"%s; a restart with a damaged startup object %s.",
		readiness(guarantees.Restart), readiness(guarantees.Media), readiness(guarantees.StartupDamage))
}

// oneLine collapses white space, including the newlines of a heredoc.
func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

// describe explains when a task runs and whether it applies its plan.
func (s *Schedule) describe() string {
	if s == nil {
		return "It has no schedule and runs only when started manually."
	}
	mode := "in plan mode: a scheduled run changes nothing"
	if s.Mode == Apply {
		mode = "and APPLIES its plan unattended"
	}
	text := fmt.Sprintf("It runs %s (%s) %s. %s %s It times out after %s.",
		describeCron(s.Cron), s.Timezone, mode, s.describeDelay(), s.describeOverlap(), formatDuration(s.Timeout))
	for _, window := range s.Blackouts {
		text += fmt.Sprintf(" No run starts %s.", window)
	}
	return text
}

// describeDelay explains the random start delay (jitter) and the handling of missed runs.
func (s *Schedule) describeDelay() string {
	text := "Missed runs are skipped."
	if s.CatchUp == Once {
		text = fmt.Sprintf("Missed runs are replaced by one catch-up run, at most %s late.", formatDuration(s.CatchUpWithin))
	}
	if s.Jitter > 0 {
		text = fmt.Sprintf("The start is delayed by up to %s. ", formatDuration(s.Jitter)) + text
	}
	return text
}

func (s *Schedule) describeOverlap() string {
	if s.Overlap == QueueRun {
		return "If the previous run is still active, the new run waits for it."
	}
	return "If the previous run is still active, the new run is skipped."
}

// weekdays is indexed by cron's day of week, in which both 0 and 7 are Sunday.
var weekdays = [...]string{"Sunday", "Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday", "Sunday"}

// describeCron translates simple cron expressions into English and quotes any other. For
// example, "30 1 * * 0" gives "every Sunday at 01:30".
func describeCron(expression string) string {
	fields := strings.Fields(expression)
	quoted := fmt.Sprintf("on the schedule %q", expression)
	if len(fields) != 5 {
		return quoted
	}
	minuteField, hourField, dayOfMonth, month, dayOfWeek := fields[0], fields[1], fields[2], fields[3], fields[4]
	if dayOfMonth != "*" || month != "*" {
		return quoted
	}
	if step, ok := strings.CutPrefix(minuteField, "*/"); ok && hourField == "*" && dayOfWeek == "*" {
		// The intervals are equal only if the step divides an hour.
		if n, err := strconv.Atoi(step); err == nil && n > 0 && 60%n == 0 {
			return fmt.Sprintf("every %d minutes", n)
		}
		return quoted
	}
	if minuteField == "0" && hourField == "*" && dayOfWeek == "*" {
		return "every hour"
	}
	minute, err1 := strconv.Atoi(minuteField)
	hour, err2 := strconv.Atoi(hourField)
	if err1 != nil || err2 != nil || minute < 0 || hour < 0 {
		return quoted
	}
	days := "day"
	if dayOfWeek != "*" {
		n, err := strconv.Atoi(dayOfWeek)
		if err != nil || n < 0 || n >= len(weekdays) {
			return quoted
		}
		days = weekdays[n]
	}
	return fmt.Sprintf("every %s at %02d:%02d", days, hour, minute)
}
