package cfbackup

import (
	"fmt"
	"strings"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/plugins/internal/recoverypoint"
)

// baseline records the group's state at the time an action was planned. It is stored in
// the action's Items, because only the action is still available after a crash.
//
// It deliberately omits the planning time. While the group does not change, a later plan
// therefore produces an identical action, and the agent does not resend an action whose
// outcome is unknown.
type baseline struct {
	group   string
	members []string
	zone    string // the group's time zone

	backup        zos.Backup // the last backup; QueueManager is empty if there was none
	lastFailureAt string     // time of the last backup failure message in timestampLayout, or ""

	activeLogs []string // for ARCHIVE LOG: the current active log data sets
}

// Keys of the action's items. A backup is identified by its member and RBA range, not by
// its time. The time only orders backups taken by different members.
const (
	itemGroup        = "group"
	itemMembers      = "members"
	itemZone         = "zone"
	itemBackupMember = "qmname"
	itemStartRBA     = "bkupsrba"
	itemEndRBA       = "bkuperba"
	itemEndedAt      = "ended"
	itemLastFailure  = "failed"
	itemActiveLogs   = "writing"
)

// items encodes the baseline for an action's Items.
func (b baseline) items() []string {
	return recoverypoint.EncodeItems(itemGroup, b.group, itemMembers, strings.Join(b.members, ","), itemZone, b.zone,
		itemBackupMember, b.backup.QueueManager, itemStartRBA, b.backup.Start.String(), itemEndRBA, b.backup.End.String(),
		itemEndedAt, formatTimestamp(b.backup.EndedAt), itemLastFailure, b.lastFailureAt, itemActiveLogs, strings.Join(b.activeLogs, ","))
}

// parseBaseline is the inverse of [baseline.items].
func parseBaseline(items []string) (baseline, error) {
	values := recoverypoint.DecodeItems(items)
	b := baseline{group: values[itemGroup], zone: values[itemZone], lastFailureAt: values[itemLastFailure]}
	if b.group == "" {
		return baseline{}, fmt.Errorf("the action does not name a queue-sharing group")
	}
	b.members, b.activeLogs = splitList(values[itemMembers]), splitList(values[itemActiveLogs])
	if b.backup.QueueManager = values[itemBackupMember]; b.backup.QueueManager == "" {
		return b, nil
	}
	b.backup.Known = true
	var err error
	if b.backup.Start, err = bsds.ParseRBA(values[itemStartRBA]); err != nil {
		return baseline{}, fmt.Errorf("parsing the backup start RBA recorded in the action: %w", err)
	}
	if b.backup.End, err = bsds.ParseRBA(values[itemEndRBA]); err != nil {
		return baseline{}, fmt.Errorf("parsing the backup end RBA recorded in the action: %w", err)
	}
	if values[itemEndedAt] == "" { // the end time was unknown
		return b, nil
	}
	if b.backup.EndedAt, err = mq.ParseTimestamp(values[itemEndedAt]); err != nil {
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
