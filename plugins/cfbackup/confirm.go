package cfbackup

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/plugins"
	"github.com/mqhk/mqhk/plugins/internal/recoverypoint"
)

// This file determines whether a planned command has taken effect, by comparing the group
// with the [baseline] stored in the action. DISPLAY CFSTATUS identifies a structure's
// last backup by the member that took it (QMNAME) and by its start and end in that
// member's log (BKUPSRBA, BKUPERBA). These positions are relative byte addresses (RBAs).

// pollInterval is the time between checks of a running backup. Each check issues several
// DISPLAY commands.
const pollInterval = 30 * time.Second

// Confirm returns the outcome of an action planned by [Plugin.Plan], using only the
// action. Neither the acceptance of BACKUP CFSTRUCT (CSQ9022I) nor a new BKUPTIME proves
// that a backup completed. The result is:
//
//   - done, if QMNAME, BKUPSRBA or BKUPERBA have changed since planning;
//   - failed, if there is a new CSQE106E or the member has ended;
//   - retry, if a new CSQE101I shows that the structure was in use, and it no longer is;
//   - pending, if the backup may still be running;
//   - unknown, if the group cannot be queried or shows an older backup than before.
//
// ARCHIVE LOG is done when the member has switched to other active log data sets and all
// full ones are offloaded. Any other action is an error.
func (p Plugin) Confirm(ctx context.Context, action plugins.Action, host plugins.Host) (plugins.Result, error) {
	command, err := mqsc.ParseCommand(action.Command.Text)
	verb := strings.ToUpper(command.Verb + " " + command.Object())
	if err != nil || action.Kind != plugins.KindCommand || verb != "BACKUP CFSTRUCT" && verb != "ARCHIVE LOG" {
		return plugins.Result{}, fmt.Errorf("confirming %s: %s %q is not a command of this plugin", action.ID, action.Kind, action.Command.Text)
	}
	base, err := parseBaseline(action.Items)
	if err != nil {
		return plugins.Result{}, fmt.Errorf("confirming %s: %w", action.ID, err)
	}
	requiredData, check := zos.Structures|zos.Backups|zos.Messages, base.checkBackup
	if verb == "ARCHIVE LOG" {
		requiredData, check = zos.Logs, base.checkArchiveLog
	}
	group, err := zos.Read(ctx, host, base.target(), requiredData)
	if err != nil {
		return plugins.Result{}, fmt.Errorf("confirming %s: %w", action.ID, err)
	}
	result := check(&group, action)
	result.Action = action.ID
	return result, nil
}

// checkBackup returns the outcome of a BACKUP CFSTRUCT action. It compares the
// structure's last backup with the one recorded in the baseline.
func (b baseline) checkBackup(g *zos.Group, action plugins.Action) plugins.Result {
	name := action.Object
	s, ok := g.Structure(name)
	if !ok || !s.Backup.Known {
		return plugins.Result{State: plugins.Unknown, Evidence: "the group did not report the last backup of " + name + firstCritical(g)}
	}
	current := s.Backup
	if current.Taken() && !sameBackup(current, b.backup) {
		return b.checkChangedBackup(current, action.QueueManager)
	}
	evidence := "the last backup is unchanged: " + describeBackup(current)
	if result, ok := b.checkFailure(g, s, action.QueueManager); ok {
		return result
	}
	if s.Status == zos.InBackup || current.Status == zos.InBackup {
		text := "; it is being backed up"
		if began, ok := unfinishedBackup(g, name); ok {
			text = fmt.Sprintf("; %s has been backing it up since %s", began.Member, began.At)
		}
		return plugins.Result{State: plugins.Pending, PollAfter: pollInterval, Evidence: evidence + text}
	}
	m, ok := g.Member(action.QueueManager)
	if ok && (m.Status == zos.MemberFailed || m.Status == zos.MemberInactive) {
		return plugins.Result{State: plugins.Failed, Evidence: fmt.Sprintf("%s; %s has ended (%s), which aborted the backup. A queue manager can "+
			"end during a backup if it runs out of private storage (00C510AB)", evidence, m.Name, m.Status)}
	}
	return plugins.Result{State: plugins.Pending, PollAfter: pollInterval, Evidence: evidence}
}

// sameBackup reports whether a and b are the same backup. It ignores the width of the
// RBAs, because the utility CSQJUCNV may have converted the log from 6-byte to 8-byte
// RBAs since the action was planned.
func sameBackup(a, b zos.Backup) bool {
	return a.QueueManager == b.QueueManager && a.Start.Wide() == b.Start.Wide() && a.End.Wide() == b.End.Wide()
}

// checkChangedBackup checks that the structure's last backup, which differs from the
// baseline's, is the newer of the two. It compares RBAs if the same member took both, and
// end times otherwise. An older backup can reappear if the Db2 table in which MQ records
// backups was restored.
func (b baseline) checkChangedBackup(current zos.Backup, member string) plugins.Result {
	mayBeOlder := current.EndedAt.Before(b.backup.EndedAt.Time) || b.backup.QueueManager != "" && (current.EndedAt.IsZero() || b.backup.EndedAt.IsZero())
	if b.backup.QueueManager == current.QueueManager {
		order, ok := b.backup.End.Wide().Compare(current.Start.Wide())
		mayBeOlder = !ok || order > 0
	}
	if mayBeOlder {
		return plugins.Result{State: plugins.Unknown, Evidence: fmt.Sprintf("the last backup may have reverted to an older one: from %s to %s", describeBackup(b.backup), describeBackup(current))}
	}
	evidence := "the last backup is " + describeBackup(current)
	if current.QueueManager != member {
		evidence += fmt.Sprintf("; it was taken by %s instead of %s", current.QueueManager, member)
	}
	return plugins.Result{State: plugins.Done, Evidence: evidence}
}

// checkFailure looks for a failure message that the member logged after planning.
// Messages can be suppressed, so the absence of one proves nothing.
func (b baseline) checkFailure(g *zos.Group, s *zos.Structure, member string) (plugins.Result, bool) {
	newFailures := slices.DeleteFunc(failureMessages(g, s.Name, member), func(e zos.Event) bool { return e.At.Format(timestampLayout) <= b.lastFailureAt })
	if len(newFailures) == 0 {
		return plugins.Result{}, false
	}
	last := newFailures[len(newFailures)-1]
	text := fmt.Sprintf("%s at %s: %s", last.ID, last.At, last.Text)
	if strings.HasPrefix(last.ID, "CSQE106") {
		return plugins.Result{State: plugins.Failed, Evidence: text + "; " + explainReason(last.Values["REASON"], s.Name, member)}, true
	}
	if s.Status == zos.Active && s.Backup.Status != zos.InBackup {
		return plugins.Result{State: plugins.Retry, PollAfter: pollInterval, Evidence: text + "; the structure is no longer in use"}, true
	}
	return plugins.Result{State: plugins.Failed, Evidence: text + "; the structure is still in use (STATUS(" + string(s.Status) + "))"}, true
}

func describeBackup(b zos.Backup) string {
	if !b.Taken() && b.QueueManager == "" {
		return "none"
	}
	return fmt.Sprintf("%s %s to %s", b.QueueManager, b.Start, b.End)
}

// checkArchiveLog checks whether a member has switched to its next active log and has
// copied (offloaded) all full active logs to archive logs.
func (b baseline) checkArchiveLog(g *zos.Group, action plugins.Action) plugins.Result {
	m, ok := g.Member(action.QueueManager)
	if !ok || !m.Log.Known || len(b.activeLogs) == 0 {
		return plugins.Result{State: plugins.Unknown, Evidence: "the state of the log of " + action.QueueManager + " is unknown" + firstCritical(g)}
	}
	var current []string
	for _, c := range m.Log.Copies {
		if c.DataSet != "" {
			current = append(current, c.DataSet)
		}
	}
	evidence := fmt.Sprintf("%s is writing to %s and was writing to %s", m.Name, strings.Join(current, " and "), strings.Join(b.activeLogs, " and "))
	switched := len(current) > 0 && !slices.ContainsFunc(current, func(name string) bool { return slices.Contains(b.activeLogs, name) })
	switch {
	case !switched:
		return plugins.Result{State: plugins.Pending, PollAfter: pollInterval, Evidence: evidence}
	case !m.Log.ToOffload.Known || m.Log.ToOffload.Value > 0:
		return plugins.Result{State: plugins.Pending, PollAfter: pollInterval, Evidence: evidence + "; the offload has not finished"}
	}
	return plugins.Result{State: plugins.Done, Evidence: evidence + "; all full active logs are offloaded"}
}

// firstCritical returns the text of the group's first critical finding as a message
// suffix, or "".
func firstCritical(g *zos.Group) string {
	for _, f := range g.Findings {
		if f.Severity == finding.Critical {
			return ": " + f.Text
		}
	}
	return ""
}

// baseline records the group's state at the time an action was planned. It is stored in
// the action's Items, because only the action is still available after a crash.
//
// It deliberately omits the planning time. While the group does not change, a later plan
// therefore produces an identical action, and the agent does not resend an action whose
// outcome is unknown.
type baseline struct {
	group   string
	members []string
	zone    string

	backup        zos.Backup // the last backup; QueueManager is empty if there was none
	lastFailureAt string     // time of the last backup failure message

	activeLogs []string // for ARCHIVE LOG: the current active log data sets
}

// Keys of the action's items. A backup is identified by its member and RBA range, not by
// its time. The time only orders backups taken by different members.
const (
	itemGroup       = "group"
	itemMembers     = "members"
	itemZone        = "zone"
	itemMember      = "qmname"
	itemStart       = "bkupsrba"
	itemEnd         = "bkuperba"
	itemEnded       = "ended"
	itemLastFailure = "failed"
	itemActiveLogs  = "writing"
)

// items encodes the baseline for an action's Items.
func (b baseline) items() []string {
	return recoverypoint.EncodeItems(itemGroup, b.group, itemMembers, strings.Join(b.members, ","), itemZone, b.zone,
		itemMember, b.backup.QueueManager, itemStart, b.backup.Start.String(), itemEnd, b.backup.End.String(),
		itemEnded, formatTimestamp(b.backup.EndedAt), itemLastFailure, b.lastFailureAt, itemActiveLogs, strings.Join(b.activeLogs, ","))
}

// parseBaseline is the inverse of [baseline.items].
func parseBaseline(items []string) (baseline, error) {
	values := recoverypoint.DecodeItems(items)
	b := baseline{group: values[itemGroup], zone: values[itemZone], lastFailureAt: values[itemLastFailure]}
	if b.group == "" {
		return baseline{}, fmt.Errorf("the action does not name a queue-sharing group")
	}
	b.members, b.activeLogs = splitList(values[itemMembers]), splitList(values[itemActiveLogs])
	if b.backup.QueueManager = values[itemMember]; b.backup.QueueManager == "" {
		return b, nil
	}
	b.backup.Known = true
	var err error
	if b.backup.Start, err = bsds.ParseRBA(values[itemStart]); err != nil {
		return baseline{}, fmt.Errorf("parsing the backup start RBA recorded in the action: %w", err)
	}
	if b.backup.End, err = bsds.ParseRBA(values[itemEnd]); err != nil {
		return baseline{}, fmt.Errorf("parsing the backup end RBA recorded in the action: %w", err)
	}
	if values[itemEnded] == "" { // the end time was unknown
		return b, nil
	}
	if b.backup.EndedAt, err = mq.ParseTimestamp(values[itemEnded]); err != nil {
		return baseline{}, fmt.Errorf("parsing the backup time recorded in the action: %w", err)
	}
	return b, nil
}

func splitList(text string) []string {
	if text == "" {
		return nil
	}
	return strings.Split(text, ",")
}

func (b baseline) target() mq.Target {
	return mq.Target{Name: b.group, Platform: mq.ZOS, Group: true, Members: b.members, Zone: b.zone}
}

// failureMessages returns, in log order, a member's dated messages which say that a
// backup of the structure failed (CSQE106E) or was refused because the structure was in
// use (CSQE101I).
func failureMessages(g *zos.Group, structure, member string) []zos.Event {
	var found []zos.Event
	for _, e := range g.EventsOf("CSQE106", "CSQE101") {
		if e.Structure == structure && e.Member == member && !e.At.IsZero() {
			found = append(found, e)
		}
	}
	return found
}

// lastFailureTime returns the formatted time of the newest failure message, or "".
func lastFailureTime(g *zos.Group, structure, member string) string {
	newest := mq.Timestamp{}
	for _, e := range failureMessages(g, structure, member) {
		if e.At.After(newest.Time) {
			newest = e.At
		}
	}
	return formatTimestamp(newest)
}

// formatTimestamp formats a timestamp for an action item, or returns "" if it is zero.
func formatTimestamp(s mq.Timestamp) string {
	if s.IsZero() {
		return ""
	}
	return s.Format(timestampLayout)
}

// timestampLayout keeps full precision and sorts chronologically as a string.
const timestampLayout = "2006-01-02T15:04:05.000"

// failureCause explains a reason code of CSQE106E.
type failureCause struct{ meaning, remedy string }

// failureCauses lists the reason codes of failed backups (IBM MQ reason codes X'C5' and
// X'D1', APAR PH56833, IBM technote 707913). A backup that failed for one of these
// reasons is not retried within the run, because an operator must fix the cause first.
var failureCauses = map[string]failureCause{
	"00C50D00": {"a shared message data set is unavailable", "issue START SMDSCONN(*) CFSTRUCT({structure}) CMDSCOPE({member}), and see CSQE222E for why the allocation failed"},
	"00C50006": {"the queue manager is not connected to Db2", "check Db2, and issue RESUME QMGR FACILITY(DB2) if the connection was suspended"},
	"00C50012": {"the structure is full", "drain its queues or enlarge it"},
	"00C50014": {"Db2 returned an error", "check the Db2 messages (CSQ5*)"},
	"00C50050": {"a recovery is running", "wait until it ends (CSQE131I)"},
	"00C5005B": {"the BSDS of another member could not be read", "check SHAREOPTIONS(2 3) and the READ authority of {member} on every member's BSDS and logs"},
	"00C50064": {"the coupling facility does not support the level", "check the coupling facility that holds the structure"},
	"00C510AB": {"not enough private storage; a backup needs 63 MB", "enlarge the region of {member} (message data in Db2 is read in blocks of 63 MB, and intra-group queuing takes 100 MB)"},
}

// explainReason returns the meaning of a CSQE106E reason code and its remedy.
func explainReason(reason, structure, member string) string {
	c, ok := failureCauses[strings.ToUpper(reason)]
	if !ok {
		return fmt.Sprintf("reason %s; see the IBM MQ documentation", orNotKnown(reason))
	}
	return fmt.Sprintf("%s: %s; to fix: %s", reason, c.meaning, strings.NewReplacer("{structure}", structure, "{member}", member).Replace(c.remedy))
}
