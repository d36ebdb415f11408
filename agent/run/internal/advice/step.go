package advice

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/internal/editor"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/account"
	"github.com/mqhk/mqhk/agent/run/internal/storecheck"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/space"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/internal/repeat"
)

// describeStep returns a step as the operator sees it.
func (r Request) describeStep(ctx context.Context, step recovery.Step) record.ReclaimStep {
	entry := record.ReclaimStep{
		Cost:  step.Cost.String(),
		First: step.Segments[0].String(), Last: step.Segments[len(step.Segments)-1].String(),
		Segments: len(step.Segments), SegmentsToArchive: step.ToArchive, SegmentsToDelete: step.SegmentsToReachGoal,
		Bytes: step.Bytes, TotalBytes: step.Total, Readiness: account.WorstReadiness(step.Recoverability),
	}
	if len(step.Copies) > 0 {
		logPath := r.Gate.LocalLogPath(r.Task.Target, r.Snapshot.Directory)
		store := storecheck.Checker{Env: r.Env, Task: r.Task}.Offer(ctx, logPath, r.Bytes)
		entry.Store = store.Task.Store
		entry.Prerequisites = r.storeObstacles(ctx, store, logPath, step)
	}
	entry.Prerequisites = append(entry.Prerequisites, r.otherTaskObstacles(step)...)

	// An apply records the images itself if they are in its plan. A plan from a transcript ends after its first round.
	if step.HasImages && (r.IsTranscript || !r.Plan.Space.Decision.Images.IsTaken()) {
		entry.Commands = r.imageOption().Commands
		entry.AppliesFirst = step.Total != step.Bytes || step.Cost != recovery.CostImages
	}
	if step.Cost == recovery.CostWindow {
		r.addGiveUp(&entry, step)
	}
	usableSince := recovery.WindowOf(step.Inventories, step.Rule).UsableSince
	if !usableSince.IsZero() && !entry.GivesUpAll { // that depends on when the operator runs the command
		usableSince = usableSince.Add(time.Minute - 1).UTC().Truncate(time.Minute) // an earlier time would promise too much
		entry.UsableSince = usableSince.Format(time.RFC3339)
	}
	entry.KeepsBackups = step.Rule.RecoveryWindow > 0 && step.Cost != recovery.CostWindow
	entry.Explanation = r.explain(step, entry)
	entry.GivesUp = r.describeLoss(step, usableSince)
	r.addEdit(&entry, step)
	return entry
}

// addGiveUp completes the entry of a step with the command that gives up backups.
func (r Request) addGiveUp(entry *record.ReclaimStep, step recovery.Step) {
	if !step.GiveUpBefore.IsZero() {
		entry.GiveUpArgs = r.GiveUpArgs(recovery.FormatGiveUpTime(step.GiveUpBefore))
		return
	}
	entry.GiveUpArgs = r.GiveUpArgs("now")
	entry.GivesUpAll = true
	if !step.HasImages {
		return
	}
	// The command must follow the images, so the step cannot leave them to its apply.
	images := r.imageOption()
	entry.Commands = images.Commands
	disk := r.Plan.Space.Disk
	entry.AppliesFirst = step.FreesBeforeImages && (disk.Size == 0 || !disk.FitsBesideReserve(images.Writes))
}

// explain says what a step does.
func (r Request) explain(step recovery.Step, entry record.ReclaimStep) string {
	store := "a store"
	if entry.Store != "" {
		store = "store " + entry.Store
	}
	var text string
	switch step.Cost {
	case recovery.CostNothing:
		text = "Remove the log that the policy no longer keeps on the disk."
	case recovery.CostImages:
		text = "Record new media images, which fit, and remove the log that they make unnecessary."
	case recovery.CostLimits:
		text = "Lift the limits on what one run deletes. They protect against wrong recovery points, so check the recovery points first."
	case recovery.CostStore:
		text = fmt.Sprintf("Move the log that waits for a copy to %s.", store)
		if backups := r.Snapshot.Inventories[0].Backups; backups.IsForLastBackup(step.Rule.RecoveryWindow) {
			text = fmt.Sprintf("Move the log of %s to %s.", backups.LastBackup, store)
		} else if step.Rule.RecoveryWindow > 0 {
			text = fmt.Sprintf("Move the log of the recovery window to %s.", store)
		}
	case recovery.CostMediaRecovery:
		text = fmt.Sprintf("Move all log that a restart does not need to %s. Until there are new media images, a media recovery must first restore that log.", store)
	case recovery.CostKeepNewest:
		text = "Delete the log that only keep_newest keeps."
	case recovery.CostMargin:
		text = "Delete the log that only margin keeps."
	case recovery.CostDeleteUnsaved:
		text = "Delete the log that waits for a copy, but that neither a recovery nor the recovery window needs."
	case recovery.CostWindow:
		text = "Give up the oldest backups of the recovery window, and remove their log."
		if entry.GivesUpAll || step.Rule.RecoveryWindow == 0 {
			text = "Give up all backups of the recovery window, and remove their log."
		}
		if entry.GivesUpAll && step.HasImages {
			text += " New media images free more log. Keep the order of the commands, because a give-up releases only the log before the recovery points of its time."
		}
		if entry.GivesUpAll && entry.AppliesFirst && !r.IsTranscript {
			text += " If the first apply records media images itself, do not record them again."
		}
	}
	if r.LacksWindow {
		text += fmt.Sprintf(" No policy sets recovery_window for %s, and no log is removed until one does. So the edit sets it to %s, which suits a weekly backup. Older backups need a note.",
			r.Task.Target.Name, humanize.Duration(r.StatedWindow))
	}
	if len(step.Copies) > 0 {
		text += " Log in a store needs room on the disk again before a backup can be rolled forward. The copies stay until they are pruned."
	}
	return text
}

// describeLoss says what a step gives up, including the steps on which it builds.
func (r Request) describeLoss(step recovery.Step, usableSince time.Time) string {
	const (
		layout = "2006-01-02 15:04 UTC"
		note   = "To keep a backup, first add its note with `mqhk note data-backup %s TEXT --segment NAME`, and look at the options again. " +
			"NAME is the oldest segment that the backup needs; see docs/guides/backups.md#notes."
	)
	var text string
	backup := r.Snapshot.Inventories[0].Backups.LastBackup
	remaining := step.Inventories[0].Backups
	switch window := step.Rule.RecoveryWindow; {
	case window == 0:
		text = "No recovery window keeps the log of a backup, so this gives up every backup that has no note. " + fmt.Sprintf(note, r.Task.Target.Name)
	case step.Cost == recovery.CostWindow && step.GiveUpBefore.IsZero():
		text = "This gives up every backup that has no note: they can never be rolled forward. Take a new backup as soon as the apply has ended. " +
			fmt.Sprintf(note, r.Task.Target.Name)
	case usableSince.IsZero() && step.Cost != recovery.CostWindow:
		text = "This gives up no backup of the recovery window, but mqhk cannot say which of them can be rolled forward; see the findings."
	case usableSince.IsZero():
		text = "This gives up the backups from before the time in the command, unless they have a note. mqhk cannot say which later ones can be rolled forward; see the findings."
	case step.Cost == recovery.CostWindow:
		text = fmt.Sprintf("This gives up the backups that were started before %s and have no note: they can never be rolled forward. ", usableSince.Format(layout))
		if window > r.StatedWindow { // a promise or the last good backup covers only some of them
			text += "Later backups remain usable for as long as before."
		} else {
			text += fmt.Sprintf("Later backups remain usable until they are %s old.", humanize.Duration(window))
		}
		text += " If you have no later backup, take one as soon as the apply has ended."
	default:
		text = fmt.Sprintf("This gives up no backup of the recovery window: those started after %s remain usable.", usableSince.Format(layout))
	}
	if !backup.IsZero() && remaining.LastBackup.IsZero() {
		text = fmt.Sprintf("This gives up %s. If there is time, first take a new backup, report it with `mqhk note backup-done`, and look at the options again. ", backup) + text
	}
	if step.Rule.Unsaved == recovery.DeleteUnsaved && r.Rule.Unsaved != recovery.DeleteUnsaved {
		text = "No copy of the deleted log will exist. " + text
	}
	return text
}

const howToDeclareStore = "no store is declared to which mqhk can copy log. Create a directory on another disk that only mqhk's user can read, " +
	`and declare it in a file of the configuration, outside any policy:
  store "vault" {
    kind = "directory"
    path = "/backup/mqhk"
%s  }`

// storeObstacles says why the copies of a step cannot be made.
func (r Request) storeObstacles(ctx context.Context, store storecheck.Checker, logPath string, step recovery.Step) []string {
	if store.Task.Store == "" && r.Task.Driver.Traits().UsesSaveFiles {
		return []string{fmt.Sprintf(howToDeclareStore, "    library = \"MQHKSAVF\" # a library for save files, best in another ASP\n")}
	}
	if store.Task.Store == "" {
		return []string{fmt.Sprintf(howToDeclareStore, "")}
	}
	if finding.Has(r.Findings, finding.StoreUnreadable) {
		return []string{"a store cannot be read; correct the cause that the finding store-unreadable names"}
	}
	if obstacles := store.Obstacles(ctx, logPath); len(obstacles) > 0 {
		return obstacles
	}
	if r.CopyFailure != "" {
		return []string{fmt.Sprintf("the last apply could not copy the log: %s. When you have corrected that, run `mqhk run --policy %s --target %s --apply`",
			r.CopyFailure, r.Task.Policy, r.Task.Target.Name)}
	}

	var obstacles []string
	var bytes int64
	for _, id := range step.Copies {
		segment, _ := r.Snapshot.Segment(id)
		bytes += segment.Bytes
	}
	for _, f := range store.RoomFindings(ctx, r.Plan, len(step.Copies), bytes) {
		obstacles = append(obstacles, f.Text(r.Task.Target.Name)+"; enlarge or prune it first")
	}
	if why := r.stagingObstacle(step); why != "" {
		obstacles = append(obstacles, why)
	}
	return obstacles
}

// stagingObstacle says why the disk would lack room to archive the segments of a step, or returns "".
func (r Request) stagingObstacle(step recovery.Step) string {
	if r.Plan.Space == nil {
		return ""
	}
	input := space.Input{Disk: r.Plan.Space.Disk}
	input.Disk.Free += step.FreedFirst
	for _, id := range step.Copies {
		segment, _ := r.Snapshot.Segment(id)
		input.Removals = append(input.Removals, space.Removal{Bytes: segment.Bytes, NeedsCopy: true})
	}
	if rest := space.Decide(input).ArchiveRest; rest.Verdict == space.NoRoom {
		return rest.Reason + "; " + input.Disk.Staging.Alternatives()
	}
	return ""
}

// otherTaskObstacles names the policies that would keep segments of a step, even after its edit.
func (r Request) otherTaskObstacles(step recovery.Step) []string {
	snap := r.Snapshot
	snap.Inventories = step.Inventories
	var obstacles []string
	for _, c := range r.Task.Constraints[1:] { // the first is the task's own
		if c.IsWindowOnly || snap.Inventories[0].Remover != recovery.ByHousekeeper { // the step obeys that window, or deletes nothing
			continue
		}
		c.Rule = c.Rule.RelaxedTo(step.Rule)
		verdicts := recovery.GuardFor(snap.Decide(c.Retention()))
		if slices.ContainsFunc(step.Segments, func(id recovery.SegmentID) bool {
			segment, _ := snap.Segment(id)
			return verdicts.AllowOnceArchived(id, segment.Fingerprint) != nil
		}) {
			obstacles = append(obstacles, "policy "+c.Policy+", which also applies to this target, retains some of them")
		}
	}
	return obstacles
}

// addEdit completes the entry of a step with the changes that lead to its rule. A step whose prerequisites
// are not met gets no block, because the block would free nothing, and might be invalid.
func (r Request) addEdit(entry *record.ReclaimStep, step recovery.Step) {
	edits := editsBetween(r.Rule, step)
	if step.UsesStore && entry.Store != "" {
		edits = slices.Insert(edits, 0, finding.Set("store", entry.Store))
	}
	if r.LacksWindow {
		edits = append(edits, finding.Set(recovery.SettingWindow, r.StatedWindow))
	}
	isBundled := r.PolicyFile == ""
	if !r.IsTranscript && (r.IsInModePlan || isBundled && len(edits) > 0) {
		edits = append(edits, r.ModeEdit)
	}
	var plan editor.Plan
	var err error
	if len(edits) > 0 {
		plan, err = r.Edit(edits, step.UsesStore && step.Rule.RecoveryWindow > 0)
	}
	if err != nil && len(entry.Prerequisites) == 0 {
		entry.Prerequisites = append(entry.Prerequisites, err.Error())
	}
	if len(entry.Prerequisites) == 0 {
		entry.Instructions = plan.Instructions
		entry.Edit = plan.Instructions.String()
		entry.NewPolicy = plan.NewPolicy
		entry.Afterwards = r.describeAfterwards(step, plan)
	}

	changes := slices.DeleteFunc(plan.Changes, func(c editor.Change) bool { return c.Target.Name != r.Task.Target.Name || c.Setting == "mode" })
	for _, ofTask := range repeat.Group(changes, func(c editor.Change) [2]string { return [2]string{c.Policy.Name, c.Task.Name} }) {
		change := record.TaskChange{Policy: ofTask[0].Policy.Name, Task: ofTask[0].Task.Name, File: ofTask[0].Policy.At.File}
		for _, c := range ofTask {
			change.Settings = append(change.Settings, c.Setting+" = "+c.Value)
		}
		if change.Policy == r.Task.Policy && change.Task == r.Task.Name {
			entry.Settings = change.Settings
		} else {
			entry.OtherTasks = append(entry.OtherTasks, change)
		}
	}
}

// describeAfterwards says what to do when a step has freed the disk.
func (r Request) describeAfterwards(step recovery.Step, plan editor.Plan) string {
	var sentences []string
	if r.Snapshot.Inventories[0].Remover != recovery.ByHousekeeper {
		sentences = append(sentences, "The queue manager keeps some of the extents for reuse. "+
			"To see their space as free, enter `RESET QMGR TYPE(REDUCELOG) REDUCE(MAX)` in runmqsc.")
	}
	sentences = append(sentences, plan.Undo...)
	if step.UsesStore && len(step.Copies) > 0 {
		sentences = append(sentences, "The store stays, because recoveries now need its copies. `mqhk policy validate` says whether it is pruned.")
	}
	if r.LacksWindow {
		sentences = append(sentences, "The line with recovery_window stays.")
	}
	if len(sentences) == 0 {
		sentences = append(sentences, "There is nothing to set back.")
	}
	if outlook := r.describeOutlook(step); outlook != "" {
		sentences = append(sentences, outlook)
	}
	return strings.Join(sentences, " ")
}

// describeOutlook warns if the disk will fill again after a step that states a window or gives up backups,
// because it is too small for the stated window. Otherwise it returns "".
func (r Request) describeOutlook(step recovery.Step) string {
	const remedies = "enlarge the disk, move the log to a store, or shorten the recovery window, which applies only to later backups. " +
		"See docs/disk-full.md#if-the-recovery-window-does-not-fit."
	inventory := r.Snapshot.Inventories[0]
	isInStore := r.Rule.ArchivesWindow() || step.Rule.ArchivesWindow() && step.UsesStore || inventory.Remover != recovery.ByHousekeeper
	if step.Cost != recovery.CostWindow && !r.LacksWindow || r.StatedWindow == 0 || isInStore {
		return ""
	}
	window := humanize.Duration(r.StatedWindow)
	kept := r.StatedWindow + 2*day // its log begins at the run before it, and goes at the run after it
	perDay, isKnown := logPerDay(inventory)
	if !isKnown || r.Plan.Space == nil || r.Plan.Space.Disk.Size == 0 {
		return fmt.Sprintf("A recovery window of %s needs room for %s of log. If the disk is too small for that, it will fill again. Then %s",
			window, humanize.Duration(kept), remedies)
	}
	room := r.Plan.Space.Disk.Free
	for s := range r.Snapshot.Present() {
		room += s.Bytes
	}
	needed := int64(perDay * kept.Hours() / 24)
	if needed <= room {
		return ""
	}
	return fmt.Sprintf("The disk cannot hold the recovery window of %s in the long run, so it will fill again: that takes about %s, and the log has room for %s. To prevent that, %s",
		window, humanize.BytesUp(needed), humanize.Bytes(room), remedies)
}

const day = 24 * time.Hour

// logPerDay estimates the bytes of log a day, from the oldest backup point whose log is on the disk. That
// log begins at a recovery point, so the result is rather too high. It returns false if the point is less
// than a day old.
func logPerDay(inv recovery.Inventory) (float64, bool) {
	for _, point := range inv.Backups.Past {
		i := slices.IndexFunc(inv.Segments, func(s recovery.Segment) bool { return s.To >= point.From })
		if point.From == 0 || i < 0 || inv.Segments[i].State == recovery.Absent {
			continue
		}
		var bytes int64
		for _, s := range inv.Segments[i:] {
			if s.State != recovery.Empty && s.State != recovery.Reuse {
				bytes += s.Bytes
			}
		}
		age := inv.Backups.Now.Sub(point.At)
		return float64(bytes) / max(age, day).Hours() * 24, age >= day
	}
	return 0, false
}

// editsBetween returns the edits that relax a rule to that of a step.
func editsBetween(from recovery.RetentionRule, step recovery.Step) []finding.Edit {
	var edits []finding.Edit
	for _, s := range recovery.Settings() {
		value := s.Value(step.Rule)
		switch {
		case s.Name == recovery.SettingUnsaved && step.UsesStore:
			// The edit stays. It is needed even if this task has the value, because another may lack it.
			if value == recovery.SaveUnsaved {
				edits = append(edits, finding.Set(s.Name, value))
			}
		case value == s.Value(from):
		case s.IsLimit():
			edits = append(edits, finding.Set(s.Name, s.NoLimit).Temporary(whenToUndo(s)))
		default:
			edits = append(edits, finding.Set(s.Name, value).Temporary(whenToUndo(s)))
		}
	}
	return edits
}

// whenToUndo returns the [finding.Edit.Until] of an edit that relaxes a setting.
func whenToUndo(s recovery.Setting) string {
	switch s.Name {
	case recovery.SettingUnsaved:
		return "When the log can be copied again"
	case recovery.SettingStrategy:
		return "When the disk has room, record media images, and before the next apply"
	}
	return "When the disk has room again"
}
