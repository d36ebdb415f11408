package policies

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/humanize"
)

// Describe explains a policy for review: what each task keeps and deletes, whether it does
// so unattended, and its effective settings. It then lists what each further variant changes.
//
// If targets are given, the tasks that match none of them are only counted.
func Describe(variants []Policy, targets ...mq.Target) string {
	text, omitted := describeVariant(variants[0], targets)
	for _, p := range variants[1:] {
		lines := diffVariants(variants[0].withTasksOn(p.Target, targets), p.withTasksOn(p.Target, targets))
		if len(lines) == 0 {
			lines = []string{"nothing"}
		}
		text += fmt.Sprintf("\nFor target %s, the block at %s changes:\n  %s\n", p.Target, p.targetBlock.at.withoutColumn(), strings.Join(lines, "\n  "))
	}
	if omitted > 0 {
		text += fmt.Sprintf("\nNot shown: %s without a matching target. Add --all to see every task.\n", humanize.Count(omitted, "task"))
	}
	return text
}

// DescribeFor is like [Describe], but shows only the tasks that run on one target, with their settings there.
func DescribeFor(variants []Policy, target mq.Target) string {
	p := For(variants, target.Name)[0]
	text, omitted := describeVariant(p, []mq.Target{target})
	switch {
	case omitted == len(p.AllTasks()):
		return text + fmt.Sprintf("\nNo task runs on %s.\n", target.Name)
	case p.Target == "":
		return text + fmt.Sprintf("\nThese are the settings for %s. It has no target block.\n", target.Name)
	}
	return text + fmt.Sprintf("\nThese are the settings for %s, with its target block at %s.\n", target.Name, p.targetBlock.at.withoutColumn())
}

// describeVariant also returns the number of tasks that it has left out.
func describeVariant(p Policy, targets []mq.Target) (text string, omitted int) {
	var b strings.Builder
	fmt.Fprintf(&b, "Policy %q", p.Name)
	if p.Bundled {
		b.WriteString(" (bundled)")
	} else if p.Extends != "" {
		b.WriteString(" (extends " + p.Extends + ")")
	}
	b.WriteString(strings.TrimSuffix(": "+p.Description, ": ") + "\n")
	for i, t := range p.AllTasks() {
		if len(targets) > 0 && !slices.ContainsFunc(targets, t.hasPatternFor) {
			omitted++
			continue
		}
		if t.Plugin == "archive" && t.IsZOSOnly() { // the plugin has one list for all platforms
			t.Allow = slices.DeleteFunc(slices.Clone(t.Allow), func(c Capability) bool { return c.Verb == "RCDMQIMG" || c.Kind == AllowMarkArchived })
		}
		if i < len(p.Tasks) {
			fmt.Fprintf(&b, "\nTask %q runs plugin %s on targets %s.\n", t.Name, t.Plugin, t.describeTargets())
			for _, sentence := range t.describe() {
				b.WriteString(sentence + "\n")
			}
		} else {
			fmt.Fprintf(&b, "\nTask %q runs mqhk archive %s for targets %s.\n", t.Name, p.StoreTasks[i-len(p.Tasks)].Operation, t.describeTargets())
		}
		switch s := p.ScheduleOf(t); {
		case s == nil && p.ModeOf(t) == Apply:
			b.WriteString("It has no schedule. mqhk run --apply APPLIES its plan.\n")
		case s == nil:
			b.WriteString("It has no schedule, and mqhk run changes nothing.\n")
		case s.Mode == Apply:
			b.WriteString("A scheduled run APPLIES its plan unattended.\n")
		default:
			b.WriteString("A scheduled run changes nothing.\n")
		}
		settings := p.shownProperties(t)
		for _, path := range sortedKeys(settings, nil) {
			if path != "plugin" && path != "targets" && path != "exclude" {
				fmt.Fprintf(&b, "  %s = %s\n", path, settings[path])
			}
		}
	}
	return b.String(), omitted
}

// describeTargets lists the task's patterns. Those that only some tasks of a policy exclude
// are left out for a store task.
func (t Task) describeTargets() string {
	text := strings.Join(t.Targets, ", ")
	if len(t.Exclude) > 0 {
		text += ", except " + strings.Join(t.Exclude, ", ")
	}
	return text
}

// groupPlugins describes the plugins that maintain a queue-sharing group but not its logs.
var groupPlugins = map[string]string{
	"cfbackup":   "It checks that RECOVER CFSTRUCT would work, and backs up the structures that are due.",
	"smdsexpand": "It reports the usage and forecast of each shared message data set.",
}

// filePlugins describes the plugins that work on other files than those of the log.
var filePlugins = map[string]string{
	"diagnostics":  "It deletes old FDC and trace files, except the first file of each probe. With a store, it saves them first.",
	"configbackup": "It saves the configuration when it has changed. Without a store, it uses the state directory.",
}

var unsavedDescriptions = map[recovery.Unsaved]string{
	recovery.DeferUnsaved:  "kept until the site has saved it",
	recovery.SaveUnsaved:   "saved in the store before it is deleted",
	recovery.DeleteUnsaved: "deleted WITHOUT A COPY",
}

// describe returns sentences about what the task does.
func (t Task) describe() (sentences []string) {
	say := func(format string, args ...any) { sentences = append(sentences, fmt.Sprintf(format, args...)) }
	if t.Allow.Has(Capability{Kind: AllowCommand}) {
		say("Its plugin may plan ANY CHANGE COMMAND.")
	}
	verb := "delete"
	kind := AllowDeleteArchiveLogs
	if t.Strategy == recovery.FastStartup {
		verb = "migrate"
		kind = AllowMigrateArchiveLogs
	}
	if t.Allow.Has(Capability{Kind: kind}) {
		say("An apply run %sS the z/OS archive logs that no recovery needs.", strings.ToUpper(verb))
		if kind == AllowDeleteArchiveLogs && t.RetentionRule().DeletesUnlisted {
			say("That includes those that are too old to be in the BSDS.")
		}
	} else if t.Plugin == "archive" && t.IsZOSOnly() {
		say("It lists the archive logs that no recovery needs. A run does NOT %s them unless the task has %s.", verb, Actions(kind))
	}
	switch {
	case groupPlugins[t.Plugin] != "":
		say("%s", groupPlugins[t.Plugin])
	case filePlugins[t.Plugin] != "":
		say("%s", filePlugins[t.Plugin])
	case t.IsForFiles():
		say("Its plugin works on files in MQ's errors and trace directories and in those that the task lists.")
	case t.IsZOSOnly():
	case !t.Allow.Has(Capability{Kind: AllowDelete}):
		say("It deletes nothing: its plugin is not allowed to plan deletions.")
	default:
		if t.Plugin == "archive" { // a running queue manager needs its restart log on the system
			t.Strategy = min(t.Strategy, recovery.FastStartup)
		}
		guarantee := t.Strategy.Guarantee()
		readiness := map[bool]string{true: "can begin immediately", false: "waits for a restore from the store"}
		say("A segment that no recovery needs is deleted. If it was never saved, it is %s.", unsavedDescriptions[t.Unsaved])
		say("After a failure: a restart %s; media recovery %s.",
			readiness[guarantee.Restart.Readiness == recovery.Immediate], readiness[guarantee.Media.Readiness == recovery.Immediate])
	}
	switch {
	case !t.UsesStrategy():
	case t.RecoveryWindow > 0:
		say("It keeps the log of any backup that was started in the last %s.", humanize.Duration(t.RecoveryWindow))
	case t.IsZOSOnly() || !t.Allow.Has(Capability{Kind: AllowDelete}):
	case t.HasWindow:
		say("It keeps the log of a backup only if the backup has a note.")
	default:
		say("It has no recovery_window. Outside z/OS, it takes the longest of the target's other tasks, and deletes no log if they have none.")
	}
	return sentences
}
