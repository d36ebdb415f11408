package logmap

import (
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/observe/zos"
)

// Doubts gives what leaves it open, for the whole group, which logs a recovery would
// read and what it would find in them. All are critical. While there is one no archive
// log goes, and nobody says that RECOVER would work.
func Doubts(g *zos.Group) []finding.Finding {
	d := doubts{group: g}
	for _, f := range g.Open {
		if f.Severity == finding.Critical {
			d.found = append(d.found, f)
		}
	}
	d.adminNotWhole()
	members := slices.DeleteFunc(slices.Clone(g.Members), func(m zos.Member) bool { return m.BSDS == nil })
	d.statusLost(members)
	d.restartsPending(members)
	d.checkCheckpoints(members)
	d.namedTwice(members)
	return d.found
}

// doubts collects them, each once.
type doubts struct {
	group *zos.Group
	found []finding.Finding
}

func (d *doubts) say(code finding.Code, format string, args ...any) {
	if f := finding.About(d.group.Name, code, format, args...); !slices.Contains(d.found, f) {
		d.found = append(d.found, f)
	}
}

// adminNotWhole looks at the administration structure. It is built again from the
// members' logs, and no other is recovered before (CSQE103E, trap 42).
func (d *doubts) adminNotWhole() {
	admin := d.group.Admin
	if shown := admin.Status != "" || admin.Type != ""; shown && admin.Status != zos.Active {
		d.say(finding.ArchivesFrozen, "%s has STATUS(%s)", zos.AdminStructure, admin.Status)
	}
}

// statusLost looks for an active log of which the print has no status: a line of it is
// lost, or the heading between it and the archive logs.
func (d *doubts) statusLost(members []zos.Member) {
	for _, m := range members {
		logs := slices.Concat(m.BSDS.Active[:]...)
		if at := slices.IndexFunc(logs, func(log bsds.Log) bool { return log.Status == "" }); at >= 0 {
			d.say(finding.FactsUnreadable, "the BSDS of %s shows %s among the active logs, and no STATUS of it", m.Name, logs[at].DataSet)
		}
	}
}

// restartsPending looks for a conditional restart that waits for the next start of a
// member, or failed: a recovery is under way then, and which logs the group reads
// until it is over nobody can say (reference 4.1, trap 18). A record of which it was
// not told whether it is over counts as one that waits.
func (d *doubts) restartsPending(members []zos.Member) {
	for _, m := range members {
		for _, record := range m.BSDS.Restarts {
			if record.Active != bsds.No {
				d.say(finding.RestartPending, "the BSDS of %s has a conditional restart control record that is not cancelled or completed", m.Name)
			}
		}
	}
}

// checkCheckpoints reports a checkpoint beyond the end of a member's log: restart
// would fail with CSQJ151I. HIGHEST RBA WRITTEN can lag on a running member (IBM
// topic q022440_), so there the checkpoint must also contradict DISPLAY LOG.
func (d *doubts) checkCheckpoints(members []zos.Member) {
	for _, m := range members {
		end, running := m.BSDS.HighestWritten, m.Status == zos.MemberActive
		if running && !m.Log.Latest.Known() {
			continue
		}
		if end.Before(m.Log.Latest) {
			end = m.Log.Latest
		}
		for _, c := range m.BSDS.Checkpoints {
			if running && !c.At.IsZero() && !c.At.Before(d.group.Observed) {
				continue // possibly taken after DISPLAY LOG
			}
			if end.Before(c.Start) || end.Before(c.End) {
				d.say(finding.CheckpointBeyondLog, "the BSDS of %s lists a checkpoint at RBA %s to %s, but the log ends at %s", m.Name, c.Start, c.End, end)
				break
			}
		}
	}
}

// namedTwice looks for archive data sets whose name is another's too. MQ never takes an
// entry out of a BSDS, so that one whose data set is gone may have the name of one
// that another member wrote since (TSTAMP(NO), a prefix that members share): what the
// entry's own member needs no more is then needed by the other. And NEWLOG takes any
// name, that of an active log too.
func (d *doubts) namedTwice(members []zos.Member) {
	roles := map[string]string{} // by the name of the data set
	for _, m := range members {
		roles[strings.ToUpper(m.BSDS.DataSet)] = "the BSDS of " + m.Name
		for _, log := range slices.Concat(m.BSDS.Active[:]...) {
			roles[strings.ToUpper(log.DataSet)] = "an active log of " + m.Name
		}
	}
	for _, m := range members {
		role := "an archive log of " + m.Name
		for _, logs := range m.BSDS.Archive {
			for i := range logs {
				name := strings.ToUpper(logs[i].DataSet)
				if other, ok := roles[name]; ok && other != role {
					d.say(finding.ArchiveNamedTwice, "%s is %s, and %s", name, other, role)
				}
				roles[name] = role
			}
		}
	}
}
