package cfbackup

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// decision is what a run does with a structure. The values appear in reports.
type decision string

const (
	backUp         decision = "planned"
	postponed      decision = "postponed" // a later run takes the backup without help
	stuck          decision = "stuck"
	blocked        decision = "blocked" // an operator must first remove an obstacle
	notRecoverable decision = "not recoverable"
	unused         decision = "unused" // a backup would allocate the structure
)

// unrecognisedReason is why a backup waits without a finding of its own; see [zos.Group].
const unrecognisedReason = "a reply is not understood"

// needsBackups reports whether the structure has anything that a backup could protect.
func (d decision) needsBackups() bool { return d != notRecoverable && d != unused }

// structurePlan is the decision for one structure.
type structurePlan struct {
	zos.Structure
	decision decision
	reason   string
	remedy   remedy     // for a blocked backup; the zero value means the catalog's
	size     zos.Number // estimated bytes of the backup
	member   candidate  // takes the backup, in this run or a later one; zero if that is unknown
}

// schedule decides which structures to back up, and on which members. The oldest backups
// get the log space first.
func (pl *planner) schedule() {
	for _, s := range pl.group.Structures {
		plan := structurePlan{Structure: s, size: pl.estimateSize(s)}
		plan.decision, plan.reason = pl.checkState(s)
		if plan.decision == backUp {
			plan.decision, plan.reason = pl.checkDue(s)
		}
		pl.structures = append(pl.structures, plan)
	}
	slices.SortStableFunc(pl.structures, func(a, b structurePlan) int { return cmp.Compare(pl.urgency(b), pl.urgency(a)) })
	used := map[string]int64{} // log space, by member
	for i := range pl.structures {
		plan := &pl.structures[i]
		if plan.decision == backUp {
			pl.assignMember(plan, used)
		}
		if plan.decision != backUp && plan.decision.needsBackups() {
			plan.member = pl.expectedMember(*plan)
		}
	}
}

// expectedMember returns the member that will probably take a backup which this run does not take.
// The member that took the last one counts even if it cannot take another now, because that backup
// may have filled its active logs.
func (pl *planner) expectedMember(plan structurePlan) candidate {
	for _, m := range pl.members {
		reason, _ := pl.whyCannotTake(m, plan)
		if m.name == plan.Backup.QueueManager || m.problem == "" && reason == "" {
			return m
		}
	}
	return candidate{}
}

// whyCanWait returns why a backup that no member can take now needs no operator, or "". It
// needs one as soon as the last backup is late or unusable.
func (pl *planner) whyCanWait(plan structurePlan) string {
	s := plan.Structure
	age, known := pl.age(s.Backup.EndedAt)
	if !s.Backup.Taken() || !known || age >= pl.lateAfter() || pl.readiness[s.Name].answer == no || pl.config.Bool("recovery_set") {
		return ""
	}
	switch member, isOwn := pl.candidate(s.Backup.QueueManager); {
	case !isOwn:
		return "the site's own backups on " + s.Backup.QueueManager + " are on time"
	case member.isUnrecognised:
		return unrecognisedReason
	case member.isOffloading && pl.canTakeAfterOffload(member, plan):
		return s.Backup.QueueManager + " is still archiving its active logs"
	}
	return ""
}

// canTakeAfterOffload reports whether the end of a member's offload removes what keeps it from a backup.
func (pl *planner) canTakeAfterOffload(m candidate, plan structurePlan) bool {
	m.free = m.freeAfterOffload.Value
	reason, _ := pl.whyCannotTake(m, plan)
	return reason == ""
}

// isFresh reports whether the last backup is usable and too recent to be repeated. One that the
// site has taken replaces the task's, as long as the next run comes well before it is late. On a
// member of the task it may be the task's own, and an operator who applies again wants a new one.
func (pl *planner) isFresh(s zos.Structure) bool {
	limit := pl.config.Duration("interval") / 3
	if _, isOwn := pl.candidate(s.Backup.QueueManager); isOwn {
		limit = min(limit, 2*time.Minute)
	}
	age, known := pl.greatestAge(s.Backup.EndedAt)
	return known && age < limit && pl.readiness[s.Name].answer != no
}

// lateAfter returns the age from which a backup is late. A daily backup is not late when it has
// only just become due.
func (pl *planner) lateAfter() time.Duration {
	interval := pl.config.Duration("interval")
	return min(2*interval, max(day, interval+time.Hour))
}

func (pl *planner) urgency(plan structurePlan) time.Duration {
	switch age, known := pl.greatestAge(plan.Backup.EndedAt); {
	case plan.decision != backUp:
		return -1
	case !plan.Backup.Taken():
		return math.MaxInt64
	case !known:
		return math.MaxInt64 - 1
	default:
		return age
	}
}

// assignMember gives a backup to the first member that can take it, or else blocks it. If
// it fits only without the other backups of this run, it is postponed.
func (pl *planner) assignMember(plan *structurePlan, used map[string]int64) {
	if !plan.size.Known {
		pl.block(plan, "the size of its backup is unknown, so it might fill the active logs", remedy{})
		return
	}
	reason := "no member can back it up"
	var advice remedy
	for _, m := range pl.members {
		if m.problem != "" {
			continue
		}
		reason, advice = pl.whyCannotTake(m, *plan)
		if reason != "" {
			continue
		}
		needed := pl.neededSpace(m, *plan)
		if used[m.name] > 0 && used[m.name]+needed > m.free {
			plan.decision = postponed
			plan.reason = fmt.Sprintf("its backup of about %s does not fit with the others of this run", humanize.BytesUp(plan.size.Value))
			return
		}
		plan.member = m
		used[m.name] += needed
		return
	}
	pl.block(plan, reason, advice)
}

// block leaves out a backup that is due. The backup is only postponed if it can wait.
func (pl *planner) block(plan *structurePlan, reason string, advice remedy) {
	plan.decision = blocked
	plan.reason = reason
	plan.remedy = advice
	if excuse := pl.whyCanWait(*plan); excuse != "" {
		plan.decision = postponed
		plan.reason += "; " + excuse
	}
}

// remedy is what an operator can do about a blocked backup.
type remedy struct {
	text string
	edit finding.Edit
}

// orExceed returns the remedy for a backup that does not fit in the active logs.
func orExceed(first string) remedy {
	return remedy{
		text: first + " As a last resort, the edit below lets the backup run anyway. If the active logs then fill, " +
			"the member stalls, and all its applications wait until the logs are offloaded (CSQJ111A).",
		edit: finding.Set("config.exceed_active_logs", true).Temporary("After the next backup"),
	}
}

// whyCannotTake returns why a member that is able to take backups cannot take this one, or "".
func (pl *planner) whyCannotTake(m candidate, plan structurePlan) (reason string, _ remedy) {
	if hasLostConnection(plan.Structure, m.name) || hasLostConnection(pl.group.Admin, m.name) {
		return m.name + " has lost connectivity to the coupling facility", remedy{text: connectivityRemedy}
	}
	if unreadable := pl.whyUnreadable(plan.Structure, m.name); unreadable != "" {
		return unreadable, remedy{text: fmt.Sprintf("Make the data set available, then issue START SMDSCONN(*) CFSTRUCT(%s) CMDSCOPE(%s).", plan.Name, m.name)}
	}
	if pl.config.Bool("exceed_active_logs") {
		return "", remedy{}
	}
	if plan.size.Value > m.free {
		reason = fmt.Sprintf("its backup of about %s exceeds the %s of free active log space on %s", humanize.BytesUp(plan.size.Value), humanize.Bytes(m.free), m.name)
		return reason, orExceed("Drain its queues, or add active logs (DEFINE LOG).")
	}
	if needed := pl.neededSpace(m, plan); needed > m.free {
		reason = fmt.Sprintf("its backup could reach %s, but %s has %s of free active log space, and applications may have to wait if that fills",
			humanize.BytesUp(needed), m.name, humanize.Bytes(m.free))
		return reason, orExceed("Drain its queues, add active logs (DEFINE LOG), or take the backups on a member without applications.")
	}
	return "", remedy{}
}

// neededSpace returns the bytes of a member's active logs that are set aside for a backup.
func (pl *planner) neededSpace(m candidate, plan structurePlan) int64 {
	if m.isDedicated || pl.config.Bool("exceed_active_logs") {
		return plan.size.Value
	}
	return pl.largestSize(plan, 0) // applications would wait if the estimate were too low
}

// checkState returns backUp if the structure's state allows a backup.
func (pl *planner) checkState(s zos.Structure) (decision, string) {
	isRecoverable, known := s.Recoverable()
	switch inUse := pl.whyStuck(s); {
	case !known && pl.group.Unrecognised.Has(zos.Structures), isRecoverable && !s.Backup.Known && pl.group.Unrecognised.Has(zos.Backups):
		return postponed, unrecognisedReason
	case !known:
		return blocked, "CFLEVEL or RECOVER was not reported"
	case s.Defined.Recover == zos.No:
		return notRecoverable, "RECOVER(NO), so its messages are lost if it fails"
	case !isRecoverable:
		return notRecoverable, fmt.Sprintf("CFLEVEL(%d); backups require level 3 or higher", s.Defined.Level.Value)
	case pl.group.IsUnused(&s):
		return unused, "it was never allocated, so it has nothing to recover"
	case hasStatus(s, zos.InRecover):
		return postponed, "a recovery is running"
	case inUse != "":
		return stuck, inUse
	case s.IsInBackup():
		return postponed, "a backup is running"
	case s.Status == zos.Failed:
		return blocked, "the structure has failed and must be recovered first"
	case !s.Backup.Known || isIncomplete(s.Backup):
		return blocked, "its last backup was not fully reported, so a new one could not be confirmed"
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

// hasNoBackup reports whether no backup of the structure has ever completed. While one runs or
// hangs, DISPLAY CFSTATUS may not show the previous one, so only Db2 can tell.
func (pl *planner) hasNoBackup(s zos.Structure) bool {
	b := s.Backup
	if b.Status != zos.InBackup {
		return b.Status == zos.None
	}
	isBackup := func(row zos.BackupRow) bool { return row.Structure == s.Name && row.QueueManager != "" }
	return b.QueueManager == "" && !isIncomplete(b) && pl.group.HasRepository && !slices.ContainsFunc(pl.group.Repository, isBackup)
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

// checkDue returns backUp unless the last backup is fresh, or the structure should wait
// for the backup window.
func (pl *planner) checkDue(s zos.Structure) (decision, string) {
	const nearlyEmpty = 10 // percent
	age, known := pl.greatestAge(s.Backup.EndedAt)
	reason := fmt.Sprintf("its backup is %s old", formatDuration(age))
	window, err := parseWindow(pl.config.String("backup_window"))
	isFilled := func(d *zos.DataSet) bool { return d.Usage.UsedPercent.Value > nearlyEmpty }
	switch {
	case !s.Backup.Taken():
		return backUp, "it was never backed up"
	case pl.config.Bool("recovery_set"):
		return backUp, "the recovery set needs a backup of every structure"
	case !known:
		return backUp, "the age of its backup is unknown"
	case pl.isFresh(s):
		return postponed, reason
	case err != nil || !window.isSet() || age >= pl.config.Duration("interval"):
		return backUp, reason
	case !window.contains(sinceMidnight(pl.group.Now.Time)):
		return postponed, reason + ", and the time is outside backup_window"
	case !s.SizeUsed.Known || s.SizeUsed.Value > nearlyEmpty || slices.ContainsFunc(pl.dataSets(s), isFilled):
		return postponed, reason + ", and it is not nearly empty"
	}
	return backUp, "it is nearly empty, and the time is inside backup_window"
}

// estimateSize estimates the bytes of a structure's next backup from its last one. If the
// structure now holds less, that counts instead. Otherwise one backup that was larger than
// the active logs would block all later ones.
func (pl *planner) estimateSize(s zos.Structure) zos.Number {
	const megabyte = 1 << 20
	b := s.Backup
	if !b.Taken() || !b.SizeMB.Known || b.SizeMB.Value < 0 || b.SizeMB.Value > maxBytes/megabyte {
		size, _ := pl.contentSize(s)
		return size
	}
	// MQ rounds BKUPSIZE and SIZEUSED down.
	if length := b.End.Value() - b.Start.Value(); b.SizeMB.Value == 0 && b.Start.Before(b.End) && length < megabyte {
		return zos.KnownNumber(int64(length) + 1)
	}
	s.SizeUsed.Value++
	if size, isComplete := pl.contentSize(s); isComplete && size.Value < b.SizeMB.Value*megabyte {
		return size
	}
	return zos.KnownNumber((b.SizeMB.Value + 1) * megabyte)
}

// largestSize returns the bytes that a structure's next backup could reach. It holds no more than
// the structure does, and grows by no more than was logged since the last one. That is taken to be
// at least expectedLog bytes.
func (pl *planner) largestSize(plan structurePlan, expectedLog int64) int64 {
	readiness := pl.readiness[plan.Name]
	if readiness.isExplained { // a reply that is not understood must not stop the backups
		return plan.size.Value
	}
	content, _ := pl.contentSize(plan.Structure)
	largest := content.Value
	if readiness.logBytes.Known {
		largest = min(largest, plan.size.Value+max(readiness.logBytes.Value, expectedLog))
	}
	return max(largest, plan.size.Value)
}

// logOfLastInterval returns the bytes of log that the members which a recovery of the structure
// needs have archived within the last interval.
func (pl *planner) logOfLastInterval(s zos.Structure) (bytes int64) {
	start := pl.group.Observed.Add(-pl.config.Duration("interval"))
	for _, name := range pl.requiredMembers(s) {
		m, ok := pl.group.Member(name)
		if !ok || m.BSDS == nil {
			continue
		}
		for i := range m.BSDS.Archive[0] {
			if log := &m.BSDS.Archive[0][i]; log.EndTime.After(start) {
				bytes = min(bytes+loggedBytes(log), maxBytes)
			}
		}
	}
	return bytes
}

// loggedBytes returns the length of a log data set's RBA range, or 0 if that is invalid.
func loggedBytes(log *bsds.Log) int64 {
	if !log.Start.Before(log.End) {
		return 0
	}
	return int64(min(log.End.Value()-log.Start.Value(), maxBytes)) //nolint:gosec // bounded
}

// contentSize returns the space used in a structure and its data sets, plus 10%, and
// whether that includes all offloaded messages. Unlike a backup, it counts nonpersistent
// messages.
func (pl *planner) contentSize(s zos.Structure) (size zos.Number, isComplete bool) {
	if !s.SizeMaxKB.Known || s.SizeMaxKB.Value < 0 || s.SizeMaxKB.Value > maxBytes>>10 {
		return zos.Number{}, false
	}
	bytes := s.SizeMaxKB.Value << 10
	if s.SizeUsed.Known && s.SizeUsed.Value >= 0 && s.SizeUsed.Value <= 100 {
		bytes = bytes / 100 * s.SizeUsed.Value
	}
	dataSets := pl.dataSets(s)
	isMeasured := s.OffloadUse == "SMDS" && s.Defined.DSBlock.Known && len(dataSets) > 0
	for _, d := range dataSets {
		bytes += max(d.Usage.Used.Value, 0) * s.Defined.DSBlock.Value
		isMeasured = isMeasured && d.Usage.Used.Known
	}
	return zos.KnownNumber(bytes + bytes/10), isMeasured || s.OffloadUse == "NONE"
}

// actions returns the backups. They do not depend on each other, so a failed one does not
// block the rest. For a recovery set, ARCHIVE LOG follows on each member; otherwise a
// backup on an idle member would stay in the active log.
func (pl *planner) actions() []sdk.Action {
	target := mq.Target{Name: pl.group.Name, Zone: pl.target.Zone}
	for _, m := range pl.group.Members {
		target.Members = append(target.Members, m.Name)
	}
	var actions []sdk.Action
	var backups []string
	for _, plan := range pl.structures {
		if plan.decision != backUp {
			continue
		}
		member := plan.member.name
		before := baseline{target: target, lastFailureAt: lastFailureTime(pl.group, plan.Name, member)}
		if plan.Backup.Taken() {
			before.backup = plan.Backup
		}
		id := fmt.Sprintf("backup-%d", len(actions)+1)
		// Without CMDSCOPE, whichever member received the command would write the backup.
		text := fmt.Sprintf("BACKUP CFSTRUCT(%s) CMDSCOPE(%s) EXCLINT(%d)", plan.Name, member, int64(pl.config.Duration("exclint")/time.Second))
		backups = append(backups, id)
		actions = append(actions, sdk.Action{
			ID: id, QueueManager: member, Kind: sdk.KindCommand, Object: plan.Name,
			Command: sdk.Command{Language: mq.MQSC, QueueManager: member, Text: text},
			Items:   before.items(),
			Timeout: pl.config.Duration("backup_timeout"),
			Reason:  fmt.Sprintf("%s; writes about %s to the log of %s", plan.reason, humanize.BytesUp(plan.size.Value), member),
		})
	}
	if !pl.config.Bool("recovery_set") || !pl.backsUpAll() {
		return actions
	}
	for _, m := range pl.group.Members {
		if whyNoArchiveLog(&m) != "" {
			continue
		}
		actions = append(actions, sdk.Action{
			ID: fmt.Sprintf("archive-log-%d", len(actions)-len(backups)+1), QueueManager: m.Name, Kind: sdk.KindCommand, Object: "log of " + m.Name,
			Command:   sdk.Command{Language: mq.MQSC, QueueManager: m.Name, Text: fmt.Sprintf("ARCHIVE LOG CMDSCOPE(%s)", m.Name)},
			Items:     baseline{target: target, activeLogs: currentLogs(&m)}.items(),
			DependsOn: backups,
			Timeout:   30 * time.Minute,
			Reason:    "completes the recovery set; ship it with a copy of " + zos.BackupTable + ", then run: mqhk note shipped " + pl.group.Name,
		})
	}
	return actions
}
