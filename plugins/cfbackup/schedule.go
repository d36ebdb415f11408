package cfbackup

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// This file decides which coupling facility structures a run backs up and on which member
// (queue manager) of the group, and builds the commands. A backup writes a copy of the
// structure, the image, to the active logs of that member, so the images of a run must
// fit there.

// disposition is the decision on what this run does with a structure.
type disposition string

// The values appear in JSON reports.
const (
	backUp         disposition = "back up"
	postponed      disposition = "wait"            // waits for the backup window or for log space
	busy           disposition = "busy"            // a backup or recovery is running
	stuck          disposition = "stuck"           // a backup has been running for too long
	blocked        disposition = "can't now"       // an operator must first remove the obstacle
	notRecoverable disposition = "not recoverable" // not defined as recoverable, so it needs no backup
	undetermined   disposition = "not known"       // the data needed for a decision is missing
)

// structurePlan is the decision for one structure.
type structurePlan struct {
	structure   zos.Structure
	disposition disposition
	reason      string
	image       imageSize // estimated size of the backup
	member      string    // the member that takes the backup
}

// schedule holds the decisions for all structures.
type schedule struct {
	structures []structurePlan  // those to back up come first, in order of urgency
	candidates []candidate      // the members that may take backups: the dedicated backup member, then the fallbacks
	imageBytes map[string]int64 // total size of the planned images, by member
}

// candidate returns the candidate with the given name, or the zero value.
func (sched schedule) candidate(name string) candidate {
	for _, c := range sched.candidates {
		if c.name == name {
			return c
		}
	}
	return candidate{}
}

func (sched schedule) hasEligibleMember() bool {
	return slices.ContainsFunc(sched.candidates, candidate.isEligible)
}

// buildSchedule decides which structures to back up, and on which members.
func (pl planner) buildSchedule() schedule {
	sched := schedule{candidates: pl.candidates(), imageBytes: map[string]int64{}}
	for _, s := range pl.group.Structures {
		sched.structures = append(sched.structures, pl.planStructure(s, sched.candidates))
	}
	slices.SortStableFunc(sched.structures, func(a, b structurePlan) int {
		return cmp.Or(cmp.Compare(backupsFirst(a.disposition), backupsFirst(b.disposition)), cmp.Compare(pl.urgency(b.structure), pl.urgency(a.structure)), cmp.Compare(a.structure.Name, b.structure.Name))
	})
	pl.applyBudget(&sched)
	return sched
}

// backupsFirst returns a sort key that puts the structures to back up first.
func backupsFirst(d disposition) int {
	if d == backUp {
		return 0
	}
	return 1
}

// urgency returns a sort key; higher is more urgent. A structure that was never backed up
// comes first, then one whose backup has an unknown age, then the others by backup age.
func (pl planner) urgency(s zos.Structure) time.Duration {
	const neverBackedUp = 1 << 62
	if !s.Backup.Taken() {
		return neverBackedUp
	}
	if age, ok := pl.clock.age(s.Backup.EndedAt); ok {
		return age
	}
	return neverBackedUp - 1
}

// planStructure decides whether to back up one structure, and on which member. It ignores
// the other images of the run; applyBudget accounts for them.
func (pl planner) planStructure(s zos.Structure, candidates []candidate) structurePlan {
	plan := structurePlan{structure: s, image: estimateImage(pl.group, s)}
	plan.disposition, plan.reason = pl.checkState(s)
	if plan.disposition != backUp {
		return plan
	}
	if plan.disposition, plan.reason = pl.checkDue(s); plan.disposition != backUp {
		return plan
	}
	reason := "no member can back it up"
	// Choose the first candidate whose log has space for the image, or else the first that
	// can read the structure. The loop runs backward, so that earlier candidates win.
	memberWithSpace := ""
	for _, m := range slices.Backward(candidates) {
		switch {
		case !m.isEligible():
		case m.whyUnreadable[s.Name] != "":
			reason = m.whyUnreadable[s.Name]
		case plan.image.bytes <= m.space.free || pl.request.Config.Bool("exceed_active_logs"):
			memberWithSpace = m.name
		default:
			plan.member = m.name
		}
	}
	if plan.member = cmp.Or(memberWithSpace, plan.member); plan.member == "" {
		plan.disposition, plan.reason = blocked, reason
	}
	return plan
}

// checkState returns backUp if the structure's state allows a backup. Otherwise it
// returns another disposition and the reason.
func (pl planner) checkState(s zos.Structure) (disposition, string) {
	isRecoverable, known := s.Recoverable()
	switch {
	case known && !isRecoverable:
		return notRecoverable, explainUnrecoverable(s)
	case !known:
		return undetermined, "CFLEVEL or RECOVER was not reported"
	case s.Status == zos.InRecover || s.Backup.Status == zos.InRecover:
		return busy, "a recovery is running"
	case pl.readiness[s.Name].stuckReason != "":
		return stuck, pl.readiness[s.Name].stuckReason
	case s.Status == zos.InBackup || s.Backup.Status == zos.InBackup:
		return pl.checkRunningBackup(s)
	case s.Status == zos.Failed:
		return blocked, "the structure has failed and must be recovered first"
	case !s.Backup.Known:
		return undetermined, "its last backup is unknown, so a new one could not be confirmed"
	case isIncomplete(s.Backup):
		return undetermined, "the position of its last backup is incomplete, so a new one could not be confirmed"
	}
	return backUp, ""
}

// isIncomplete reports whether MQ reported the member that took a backup without the
// backup's position in that member's log (Start and End), or the position without the
// member. If both are absent, the structure was never backed up.
func isIncomplete(b zos.Backup) bool {
	if b.QueueManager == "" {
		return b.Start.Known() && !b.Start.Zero() || b.End.Known() && !b.End.Zero()
	}
	return !b.Start.Known() || !b.End.Known()
}

// hasNoBackup reports whether no backup of the structure has ever completed. While the
// first one runs or hangs, the status is INBACKUP instead of NONE.
func hasNoBackup(b zos.Backup) bool {
	return b.Known && (b.Status == zos.None || b.Status == zos.InBackup && b.QueueManager == "" && !isIncomplete(b))
}

func explainUnrecoverable(s zos.Structure) string {
	if s.Defined.Recover == zos.No {
		return fmt.Sprintf("RECOVER(NO) at CFLEVEL(%d): its messages are lost if it fails", s.Defined.Level.Value)
	}
	return fmt.Sprintf("CFLEVEL(%d): backups require level 3 or higher", s.Defined.Level.Value)
}

// checkRunningBackup decides whether a backup in progress is busy or stuck.
// STATUS(INBACKUP) shows neither the member nor the start time, so these come from
// console messages.
func (pl planner) checkRunningBackup(s zos.Structure) (disposition, string) {
	start, ok := unfinishedBackup(pl.group, s.Name)
	if !ok {
		return busy, "a backup is running; no message shows its member or start time"
	}
	text := fmt.Sprintf("%s has been backing it up since %s", start.Member, start.At)
	age, known := pl.clock.age(start.At)
	if !known || age <= pl.request.Config.Duration("stuck_after") {
		return busy, text
	}
	return stuck, fmt.Sprintf("%s (%s). If %s failed in the meantime, an enqueue may be held until it restarts (CSQE101I, APAR PH63327)", text, formatDuration(age), start.Member)
}

// unfinishedBackup returns the start message (CSQE105I, CSQE120I) of the newest backup of
// a structure that has no end message (CSQE121I, CSQE106E).
func unfinishedBackup(g *zos.Group, structure string) (zos.Event, bool) {
	started := map[string]zos.Event{} // by member
	for _, e := range g.EventsOf("CSQE105", "CSQE120", "CSQE121", "CSQE106") {
		if e.Structure != structure {
			continue
		}
		id := e.ID[:len("CSQE105")] // without the severity letter
		if id == "CSQE121" || id == "CSQE106" {
			delete(started, e.Member)
			continue
		}
		// CSQE105 (task initiated) comes before CSQE120 (backup started), so it is preferred.
		if _, ok := started[e.Member]; !ok || id == "CSQE105" {
			started[e.Member] = e
		}
	}
	var newest zos.Event
	for _, e := range started {
		if !e.At.IsZero() && (newest.At.IsZero() || e.At.After(newest.At.Time) || e.At.Equal(newest.At.Time) && e.Member < newest.Member) {
			newest = e
		}
	}
	return newest, !newest.At.IsZero()
}

// checkDue returns backUp if a backup is due and postponed if not, with the reason. Once
// the last backup is as old as the "interval" setting, a new one is always due. Before
// that, one is taken only if the last is at least as old as "skip_younger". If a backup
// window (a time of day) is set, such an early backup also requires that the window is
// open and the structure is nearly empty.
func (pl planner) checkDue(s zos.Structure) (disposition, string) {
	config := pl.request.Config
	age, known := pl.clock.age(s.Backup.EndedAt)
	switch {
	case !s.Backup.Taken():
		return backUp, "it was never backed up"
	case config.Bool("recovery_set"):
		return backUp, "the recovery set needs a backup of every structure"
	case !known:
		return backUp, "the age of its backup is unknown"
	case age >= config.Duration("interval"):
		return backUp, fmt.Sprintf("its backup is %s old", formatDuration(age))
	case age < config.Duration("skip_younger"):
		return postponed, fmt.Sprintf("its backup is %s old, younger than skip_younger", formatDuration(age))
	}
	backupWindow, err := parseWindow(config.String("backup_window"))
	if err != nil || !backupWindow.isSet() {
		return backUp, fmt.Sprintf("its backup is %s old", formatDuration(age))
	}
	if !backupWindow.contains(sinceMidnight(pl.clock.toTimestamp(pl.clock.now).Time)) {
		return postponed, fmt.Sprintf("its backup is %s old, and the backup window is closed", formatDuration(age))
	}
	percent, isKnown := percentUsed(pl.group, s)
	if !isKnown || percent > config.Int("nearly_empty") {
		return postponed, fmt.Sprintf("its backup is %s old, and its usage (%s) is not within nearly_empty", formatDuration(age), formatPercent(percent, isKnown))
	}
	return backUp, fmt.Sprintf("it is %d%% full, and the backup window is open", percent)
}

func formatPercent(n int64, known bool) string {
	if !known {
		return "unknown"
	}
	return fmt.Sprintf("%d%%", n)
}

// percentUsed returns the highest usage among a structure and its shared message data
// sets.
func percentUsed(g *zos.Group, s zos.Structure) (int64, bool) {
	percent, known := s.SizeUsed.Value, s.SizeUsed.Known
	for _, d := range g.DataSets {
		if d.Structure == s.Name && d.Usage.UsedPercent.Known {
			percent = max(percent, d.Usage.UsedPercent.Value)
		}
	}
	return percent, known
}

// applyBudget postpones backups whose images, added to the earlier ones, would exceed the
// image_bytes setting or the member's free active log space. The first image is exempt
// from image_bytes, so that every run makes progress.
func (pl planner) applyBudget(sched *schedule) {
	runLimit, mayExceedLogs := pl.request.Config.Int("image_bytes"), pl.request.Config.Bool("exceed_active_logs")
	var total int64
	for i := range sched.structures {
		plan := &sched.structures[i]
		if plan.disposition != backUp {
			continue
		}
		space := sched.candidate(plan.member).space
		memberBytes := sched.imageBytes[plan.member] + plan.image.bytes
		switch {
		case !plan.image.known:
			plan.disposition, plan.reason = blocked, "its image size is unknown, so a backup might fill the active logs"
		case plan.image.bytes > space.free && !mayExceedLogs:
			plan.disposition, plan.reason = blocked, fmt.Sprintf("its image, %s, exceeds the free active log space of %s, %s (see exceed_active_logs)", plan.image, plan.member, space)
		case memberBytes > space.free && sched.imageBytes[plan.member] > 0, total > 0 && runLimit > 0 && total+plan.image.bytes > runLimit:
			plan.disposition, plan.reason = postponed, fmt.Sprintf("its image, %s, does not fit with the other images of this run", plan.image)
		default:
			sched.imageBytes[plan.member] = memberBytes
			total += plan.image.bytes
			continue
		}
		plan.member = ""
	}
}

// checkOverdue rates the age of a structure's last backup. Twice the interval is a
// warning. An age of 24 hours is critical; MQ itself then issues CSQE041E.
func (pl planner) checkOverdue(s zos.Structure) (warn, critical bool) {
	age, ok := pl.clock.age(s.Backup.EndedAt)
	return ok && s.Backup.Taken() && age >= 2*pl.request.Config.Duration("interval"), ok && s.Backup.Taken() && age >= day
}

// archiveTimeout is the time allowed for ARCHIVE LOG to copy an active log to an archive
// log.
const archiveTimeout = 30 * time.Minute

// actions returns the backup commands. If the task creates a recovery set (see
// recoveryset.go), they are followed by ARCHIVE LOG on each member. The backups do not
// depend on each other, so a failed one does not block the rest.
//
// The agent runs and confirms commands one at a time, so only one image is written at
// once. If the plan is written as a z/OS job instead, the backups start a few minutes
// apart.
func (pl planner) actions(sched schedule) []sdk.Action {
	var actions []sdk.Action
	var ids []string
	for _, plan := range sched.structures {
		if plan.disposition != backUp {
			continue
		}
		action := pl.backupAction(len(actions)+1, plan)
		actions = append(actions, action)
		ids = append(ids, action.ID)
	}
	if !pl.request.Config.Bool("recovery_set") || !pl.backsUpAll(sched) {
		return actions
	}
	for i, m := range pl.archivableMembers() {
		actions = append(actions, pl.archiveAction(i+1, m, ids))
	}
	return actions
}

// backupAction returns a BACKUP CFSTRUCT command. It always sets CMDSCOPE; otherwise
// whichever member received the command would write the image.
func (pl planner) backupAction(seq int, plan structurePlan) sdk.Action {
	s := plan.structure
	before := pl.newBaseline()
	before.lastFailureAt = lastFailureTime(pl.group, s.Name, plan.member)
	if s.Backup.Taken() {
		before.backup = s.Backup
	}
	// EXCLINT is the period of recent activity that the image excludes. A recovery reads
	// that period from the members' logs instead.
	exclint := pl.request.Config.Duration("exclint")
	return sdk.Action{
		ID:           fmt.Sprintf("backup-%d", seq),
		QueueManager: plan.member,
		Kind:         sdk.KindCommand,
		Command: sdk.Command{
			Language: mq.MQSC, QueueManager: plan.member,
			Text: fmt.Sprintf("BACKUP CFSTRUCT(%s) CMDSCOPE(%s) EXCLINT(%d)", s.Name, plan.member, int64(exclint/time.Second)),
		},
		Object:  s.Name,
		Items:   before.items(),
		Timeout: pl.request.Config.Duration("backup_timeout"),
		Reason:  fmt.Sprintf("%s; writes about %s to the log of %s", plan.reason, plan.image, plan.member),
	}
}

// archiveAction returns an ARCHIVE LOG command that runs after all backups. Without it,
// an image on an otherwise idle member would stay in the active log.
func (pl planner) archiveAction(seq int, m zos.Member, dependsOn []string) sdk.Action {
	before := pl.newBaseline()
	for _, c := range m.Log.Copies {
		if c.DataSet != "" {
			before.activeLogs = append(before.activeLogs, c.DataSet)
		}
	}
	return sdk.Action{
		ID:           fmt.Sprintf("archive-log-%d", seq),
		QueueManager: m.Name,
		Kind:         sdk.KindCommand,
		Command:      sdk.Command{Language: mq.MQSC, QueueManager: m.Name, Text: fmt.Sprintf("ARCHIVE LOG CMDSCOPE(%s)", m.Name)},
		Object:       "log of " + m.Name,
		Items:        before.items(),
		DependsOn:    dependsOn,
		Timeout:      archiveTimeout,
		Reason:       "completes the recovery set by archiving every member's log after the last backup",
	}
}

// newBaseline returns the part of a [baseline] that all actions have in common. A
// baseline is the state before an action, with which Confirm compares the current state.
func (pl planner) newBaseline() baseline {
	b := baseline{group: pl.group.Name, zone: pl.request.Target.Zone}
	for _, m := range pl.group.Members {
		b.members = append(b.members, m.Name)
	}
	return b
}
