package cfbackup

import (
	"fmt"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/plugins"
)

// archiveTimeout is the time allowed for offloading an active log.
const archiveTimeout = 30 * time.Minute

// actions returns the backups followed, for a recovery set, by ARCHIVE LOG on each
// member. The agent runs and confirms commands one at a time, so only one image is
// written at once; in a generated job they start a few minutes apart. Backups do not
// depend on each other, so a failed one does not block the rest.
func (pl planner) actions(sched schedule) []plugins.Action {
	var actions []plugins.Action
	var ids []string
	for _, p := range sched.structures {
		if p.disposition != backUp {
			continue
		}
		action := pl.backupAction(len(actions)+1, p)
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
func (pl planner) backupAction(n int, p structurePlan) plugins.Action {
	s := p.structure
	base := pl.newBaseline()
	base.lastFailure = lastFailureTime(pl.group, s.Name, p.member)
	if s.Backup.Taken() {
		base.backup = s.Backup
	}
	exclint := pl.request.Config.Duration("exclint")
	return plugins.Action{
		ID:           fmt.Sprintf("backup-%d", n),
		QueueManager: p.member,
		Kind:         plugins.KindCommand,
		Command: plugins.Command{
			Language: mq.MQSC, QueueManager: p.member,
			Text: fmt.Sprintf("BACKUP CFSTRUCT(%s) CMDSCOPE(%s) EXCLINT(%d)", s.Name, p.member, int64(exclint/time.Second)),
		},
		Object: s.Name,
		Items:  base.items(),
		Within: pl.request.Config.Duration("backup_within"),
		Reason: fmt.Sprintf("%s; writes about %s to the log of %s", p.reason, p.image, p.member),
	}
}

// archiveAction returns an ARCHIVE LOG command that runs after all backups. Without it,
// an image on an otherwise idle member would stay in the active log.
func (pl planner) archiveAction(n int, m zos.Member, after []string) plugins.Action {
	base := pl.newBaseline()
	for _, c := range m.Log.Copies {
		if c.DataSet != "" {
			base.logs = append(base.logs, c.DataSet)
		}
	}
	return plugins.Action{
		ID:           fmt.Sprintf("archive-log-%d", n),
		QueueManager: m.Name,
		Kind:         plugins.KindCommand,
		Command:      plugins.Command{Language: mq.MQSC, QueueManager: m.Name, Text: fmt.Sprintf("ARCHIVE LOG CMDSCOPE(%s)", m.Name)},
		Object:       "log of " + m.Name,
		Items:        base.items(),
		After:        after,
		Within:       archiveTimeout,
		Reason:       "completes the recovery set by archiving every member's log after the last backup",
	}
}

func (pl planner) newBaseline() baseline {
	b := baseline{group: pl.group.Name, zone: pl.request.Target.Zone}
	for _, m := range pl.group.Members {
		b.members = append(b.members, m.Name)
	}
	return b
}
