package cfbackup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/plugins/internal/recoverypoint"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// baseline is the state of the group when an action was planned. It is stored in the
// action, because nothing else survives a crash. It omits the time of planning: an
// unchanged group must give an identical action, so that the agent does not resend one
// whose outcome is unknown.
type baseline struct {
	target        mq.Target
	backup        zos.Backup // the last backup; QueueManager is empty if there was none
	lastFailureAt string     // time of the last failure message in timestampLayout, or ""
	activeLogs    []string   // for ARCHIVE LOG: the current active log data sets
}

func (b baseline) items() []string {
	return recoverypoint.EncodeItems(
		"group", b.target.Name, "members", strings.Join(b.target.Members, ","), "zone", b.target.Zone,
		"qmname", b.backup.QueueManager, "bkupsrba", b.backup.Start.String(), "bkuperba", b.backup.End.String(),
		"ended", formatTimestamp(b.backup.EndedAt), "failed", b.lastFailureAt, "writing", strings.Join(b.activeLogs, ","))
}

func parseBaseline(items []string) (baseline, error) {
	values := recoverypoint.DecodeItems(items)
	list := func(key string) []string {
		return strings.FieldsFunc(values[key], func(r rune) bool { return r == ',' })
	}
	b := baseline{
		target:        mq.Target{Name: values["group"], Platform: mq.ZOS, Group: true, Members: list("members"), Zone: values["zone"]},
		lastFailureAt: values["failed"],
		activeLogs:    list("writing"),
	}
	if b.target.Name == "" {
		return b, errors.New("the action does not name a queue-sharing group")
	}
	b.backup.QueueManager = values["qmname"]
	if b.backup.QueueManager == "" {
		return b, nil
	}
	b.backup.Known = true
	var errStart, errEnd, errTime error
	b.backup.Start, errStart = bsds.ParseRBA(values["bkupsrba"])
	b.backup.End, errEnd = bsds.ParseRBA(values["bkuperba"])
	if values["ended"] != "" {
		b.backup.EndedAt, errTime = mq.ParseTimestamp(values["ended"])
	}
	return b, errors.Join(errStart, errEnd, errTime)
}

// pollInterval is the time between checks of a running backup. Each check issues several
// DISPLAY commands.
const pollInterval = 30 * time.Second

// Confirm returns the outcome of an action planned by [Plugin.Plan], using only the
// action. Neither the acceptance of BACKUP CFSTRUCT (CSQ9022I) nor a new BKUPTIME proves
// that a backup completed. The result is:
//
//   - done, if QMNAME, BKUPSRBA or BKUPERBA have changed since planning;
//   - failed, if a new message CSQE106E reports a failure, or the member has ended;
//   - retry, if a new CSQE101I shows that the structure was in use, and it no longer is;
//   - pending, if the backup may still be running;
//   - unknown, if the group cannot be queried or shows an older backup than before.
//
// ARCHIVE LOG is done when the member has switched to other active log data sets and all
// full ones are archived. Any other action is an error.
func (Plugin) Confirm(ctx context.Context, action sdk.Action, host sdk.Host) (sdk.Result, error) {
	command, err := mqsc.ParseCommand(action.Command.Text)
	verb := strings.ToUpper(command.Verb + " " + command.Object())
	if err != nil || action.Kind != sdk.KindCommand || verb != "BACKUP CFSTRUCT" && verb != "ARCHIVE LOG" {
		return sdk.Result{}, fmt.Errorf("confirming %s: %s %q is not a command of this plugin", action.ID, action.Kind, action.Command.Text)
	}
	base, err := parseBaseline(action.Items)
	if err != nil {
		return sdk.Result{}, fmt.Errorf("confirming %s: %w", action.ID, err)
	}
	requiredData := zos.Structures | zos.Backups | zos.Messages
	check := base.checkBackup
	if verb == "ARCHIVE LOG" {
		requiredData = zos.Logs
		check = base.checkArchiveLog
	}
	group, err := zos.Read(ctx, host, base.target, requiredData)
	if err != nil {
		return sdk.Result{}, fmt.Errorf("confirming %s: %w", action.ID, err)
	}
	result := check(&group, action)
	result.Action = action.ID
	return result, nil
}

// checkBackup returns the outcome of a BACKUP CFSTRUCT action. It compares the
// structure's last backup with the one recorded in the baseline.
func (b baseline) checkBackup(g *zos.Group, action sdk.Action) sdk.Result {
	name := action.Object
	s, ok := g.Structure(name)
	if !ok || !s.Backup.Known {
		return sdk.Result{State: sdk.Unknown, Evidence: "the group did not report the last backup of " + name + missingDataSuffix(g)}
	}
	current := s.Backup
	// A running backup may already show its member and start, beside the end of the previous one.
	isPartial := s.IsInBackup() && current.End == b.backup.End
	if current.Taken() && !sameBackup(current, b.backup) && !isPartial {
		return b.checkChangedBackup(current, action.QueueManager, g.Zone())
	}
	evidence := "the last backup is unchanged: " + describeBackup(current)
	if result, ok := b.checkFailure(g, s, action.QueueManager); ok {
		return result
	}
	if s.IsInBackup() {
		text := "; it is being backed up"
		if began, ok := unfinishedBackup(g, name); ok {
			text = fmt.Sprintf("; %s has been backing it up since %s", began.Member, began.At)
		}
		return sdk.Result{State: sdk.Pending, PollAfter: pollInterval, Evidence: evidence + text}
	}
	m, ok := g.Member(action.QueueManager)
	if ok && (m.Status == zos.MemberFailed || m.Status == zos.MemberInactive) {
		return sdk.Result{State: sdk.Failed, Evidence: fmt.Sprintf("%s; %s has ended (%s), which aborted the backup. A queue manager can "+
			"end during a backup if it runs out of private storage (00C510AB)", evidence, m.Name, m.Status)}
	}
	return sdk.Result{State: sdk.Pending, PollAfter: pollInterval, Evidence: evidence}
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
func (b baseline) checkChangedBackup(current zos.Backup, member string, zone *time.Location) sdk.Result {
	// Different members: compare the end times. If the baseline has a backup but either
	// time is missing, the order is unknown.
	mayBeOlder := b.backup.EndedAt.IsAfter(current.EndedAt, zone) || b.backup.QueueManager != "" && (current.EndedAt.IsZero() || b.backup.EndedAt.IsZero())
	if b.backup.QueueManager == current.QueueManager {
		// Same member: the current backup must not start before the baseline's backup
		// ended.
		order, ok := b.backup.End.Wide().Compare(current.Start.Wide())
		mayBeOlder = !ok || order > 0
	}
	if mayBeOlder {
		return sdk.Result{
			State:    sdk.Unknown,
			Evidence: fmt.Sprintf("the last backup may have reverted to an older one: from %s to %s", describeBackup(b.backup), describeBackup(current)),
		}
	}
	evidence := "the last backup is " + describeBackup(current)
	if current.QueueManager != member {
		evidence += fmt.Sprintf("; it was taken by %s instead of %s", current.QueueManager, member)
	}
	return sdk.Result{State: sdk.Done, Evidence: evidence}
}

// checkFailure looks for a failure message that the member logged after planning, that
// is, one that is newer than the baseline's. It returns false if there is none. Messages
// can be suppressed, so the absence of one proves nothing.
func (b baseline) checkFailure(g *zos.Group, s *zos.Structure, member string) (sdk.Result, bool) {
	newFailures := slices.DeleteFunc(failureMessages(g, s.Name, member), func(e zos.Event) bool { return e.At.Format(timestampLayout) <= b.lastFailureAt })
	if len(newFailures) == 0 {
		return sdk.Result{}, false
	}
	last := newFailures[len(newFailures)-1]
	text := fmt.Sprintf("%s at %s: %s", last.ID, last.At, last.Text)
	if last.Is("CSQE106") {
		return sdk.Result{State: sdk.Failed, Evidence: text + "; " + backupRemedy(last)}, true
	}
	// The message is CSQE101I: the backup was refused because the structure was in use.
	if s.Status == zos.Active && s.Backup.Status != zos.InBackup {
		return sdk.Result{State: sdk.Retry, PollAfter: pollInterval, Evidence: text + "; the structure is no longer in use"}, true
	}
	return sdk.Result{State: sdk.Failed, Evidence: text + "; the structure is still in use (STATUS(" + string(s.Status) + "))"}, true
}

func describeBackup(b zos.Backup) string {
	if !b.Taken() && b.QueueManager == "" {
		return "none"
	}
	return fmt.Sprintf("%s %s to %s", b.QueueManager, b.Start, b.End)
}

// checkArchiveLog checks whether a member has switched to its next active log and has
// copied (offloaded) all full active logs to archive logs.
func (b baseline) checkArchiveLog(g *zos.Group, action sdk.Action) sdk.Result {
	m, ok := g.Member(action.QueueManager)
	if !ok || !m.Log.Known || len(b.activeLogs) == 0 {
		return sdk.Result{State: sdk.Unknown, Evidence: "the state of the log of " + action.QueueManager + " is unknown" + missingDataSuffix(g)}
	}
	current := currentLogs(m)
	evidence := fmt.Sprintf("%s is writing to %s and was writing to %s", m.Name, strings.Join(current, " and "), strings.Join(b.activeLogs, " and "))
	switched := len(current) > 0 && !slices.ContainsFunc(current, func(name string) bool { return slices.Contains(b.activeLogs, name) })
	switch {
	case !switched:
		return sdk.Result{State: sdk.Pending, PollAfter: pollInterval, Evidence: evidence}
	case !m.Log.ToOffload.Known || m.Log.ToOffload.Value > 0:
		return sdk.Result{State: sdk.Pending, PollAfter: pollInterval, Evidence: evidence + "; the offload has not finished"}
	}
	return sdk.Result{State: sdk.Done, Evidence: evidence + "; all full active logs are offloaded"}
}

// missingDataSuffix returns ": " and the reason why the group's data is unusable, or "".
func missingDataSuffix(g *zos.Group) string {
	for _, f := range g.Findings {
		if f.BlocksDeletion {
			return ": " + f.Message
		}
	}
	return ""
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

// currentLogs returns the active log data sets that a member is writing to.
func currentLogs(m *zos.Member) []string {
	var names []string
	for _, c := range m.Log.Copies {
		if c.DataSet != "" {
			names = append(names, c.DataSet)
		}
	}
	return names
}
