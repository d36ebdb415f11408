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
// the action's Items, because nothing else survives a crashed run. It omits the planning
// time so that, while nothing changes, a later plan produces the same action and the
// agent does not resend one whose outcome is unknown.
type baseline struct {
	group   string
	members []string
	zone    string

	backup      zos.Backup // the last backup; QueueManager is empty if there was none
	lastFailure string     // time of the last backup failure message

	logs []string // for ARCHIVE LOG: the current active log data sets
}

// Keys of the action's items. A backup is identified by its member and RBA range, not by
// its time. The time only orders backups taken by different members.
const (
	itemGroup   = "group"
	itemMembers = "members"
	itemZone    = "zone"
	itemMember  = "qmname"
	itemStart   = "bkupsrba"
	itemEnd     = "bkuperba"
	itemEnded   = "ended"
	itemFailed  = "failed"
	itemLogs    = "writing"
)

func (b baseline) items() []string {
	return recoverypoint.EncodeItems(itemGroup, b.group, itemMembers, strings.Join(b.members, ","), itemZone, b.zone,
		itemMember, b.backup.QueueManager, itemStart, b.backup.Start.String(), itemEnd, b.backup.End.String(),
		itemEnded, formatStamp(b.backup.EndedAt), itemFailed, b.lastFailure, itemLogs, strings.Join(b.logs, ","))
}

// parseBaseline is the inverse of [baseline.items].
func parseBaseline(items []string) (baseline, error) {
	values := recoverypoint.DecodeItems(items)
	b := baseline{group: values[itemGroup], zone: values[itemZone], lastFailure: values[itemFailed]}
	if b.group == "" {
		return baseline{}, fmt.Errorf("the action does not name a queue-sharing group")
	}
	b.members, b.logs = splitList(values[itemMembers]), splitList(values[itemLogs])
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
	if b.backup.EndedAt, err = mq.ParseStamp(values[itemEnded]); err != nil {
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

// failureMessages returns a member's messages, in order, that a backup of a structure
// failed or was refused because the structure was in use.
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
	newest := mq.Stamp{}
	for _, e := range failureMessages(g, structure, member) {
		if e.At.After(newest.Time) {
			newest = e.At
		}
	}
	return formatStamp(newest)
}

// formatStamp formats a timestamp for an action item, or returns "" if it is zero.
func formatStamp(s mq.Stamp) string {
	if s.IsZero() {
		return ""
	}
	return s.Format(stampLayout)
}

// stampLayout keeps full precision and sorts chronologically as a string.
const stampLayout = "2006-01-02T15:04:05.000"
