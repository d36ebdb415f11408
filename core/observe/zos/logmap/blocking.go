package logmap

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/observe/zos"
)

// BlockingFindings returns the findings that make it uncertain which logs a
// recovery in this group would read or what those logs contain. While there are such
// findings, no archive log is deleted and no recovery is reported as possible. Most
// checks examine each member's log inventory, the bootstrap data set (BSDS). It lists the
// active logs, which the member writes in turn, and the archive logs, which are copies of
// full active logs. Both lists exist twice, because MQ can keep two copies of the log.
func BlockingFindings(g *zos.Group) []finding.Finding {
	c := checker{group: g}
	for _, f := range g.Findings {
		if f.BlocksDeletion {
			c.findings = append(c.findings, f)
		}
	}
	c.checkAdminStructure()
	members := slices.DeleteFunc(slices.Clone(g.Members), func(m zos.Member) bool { return m.BSDS == nil })
	c.checkConditionalRestarts(members)
	c.checkCheckpoints(members)
	c.checkDuplicateNames(members)
	return c.findings
}

// checker collects distinct findings.
type checker struct {
	group    *zos.Group
	findings []finding.Finding
}

func (c *checker) report(f finding.Finding) {
	f = f.For(c.group.Name)
	if !slices.Contains(c.findings, f) {
		c.findings = append(c.findings, f)
	}
}

// checkAdminStructure reports an administration structure that is not active. It must be
// rebuilt from the members' logs before any other structure can be recovered (CSQE103E).
func (c *checker) checkAdminStructure() {
	admin := c.group.Admin
	if admin.Status != "" && admin.Status != zos.Active {
		c.report(finding.New(finding.BackupUnusable, "%s has STATUS(%s)", zos.AdminStructure, admin.Status).About(zos.AdminStructure))
	}
}

// checkConditionalRestarts reports a conditional restart that is pending or has failed. A
// conditional restart truncates the log at a point that an operator chose, so a recovery
// is in progress, and the logs it will read are unknown. A record with an unknown state
// counts as pending.
func (c *checker) checkConditionalRestarts(members []zos.Member) {
	for _, m := range members {
		for _, record := range m.BSDS.Restarts {
			if record.Active != bsds.No {
				c.report(finding.New(finding.QueueManagerNotRunning, "the BSDS of %s has a conditional restart control record that is not cancelled or completed", m.Name).
					About(m.Name + "/BSDS").WithRemedy("Finish the recovery. If none is in progress, remove the record from both BSDS copies (CSQJU003 CRESTART CANCEL) before the member starts."))
			}
		}
	}
}

// checkCheckpoints reports a checkpoint beyond the end of a member's log, with which a
// restart would fail (CSQJ151I). On a running member, the end of the log that the BSDS
// shows can be out of date (IBM topic q022440_), so the checkpoint must also be beyond
// the end that DISPLAY LOG shows.
func (c *checker) checkCheckpoints(members []zos.Member) {
	for _, m := range members {
		end := m.BSDS.HighestWritten
		running := m.Status == zos.MemberActive
		if running && !m.Log.Latest.Known() {
			continue // DISPLAY LOG did not show the end of the log
		}
		if end.Before(m.Log.Latest) {
			end = m.Log.Latest
		}
		for _, checkpoint := range m.BSDS.Checkpoints {
			if running && !checkpoint.At.IsZero() && !checkpoint.At.Before(c.group.Observed) {
				continue // the checkpoint may have been taken after DISPLAY LOG ran
			}
			if end.Before(checkpoint.Start) || end.Before(checkpoint.End) {
				c.report(finding.New(finding.RecoveryPointInvalid, "the BSDS of %s lists a checkpoint at RBA %s to %s, but the log ends at %s",
					m.Name, checkpoint.Start, checkpoint.End, end).
					About(m.Name).WithRemedy("Run CSQJU004 again on the member's own system. If the result is the same, keep all logs and contact IBM support before you restart it."))
				break
			}
		}
	}
}

// checkDuplicateNames reports archive log names that also belong to another data set. MQ
// never removes a BSDS entry, so a stale entry can name a data set that another member
// has since written and still needs. That happens if members share a name prefix and the
// names have no timestamp (TSTAMP(NO)). An operator can also add an entry with any name
// (NEWLOG), including the name of an active log.
//
// A log that is not catalogued is found by its volume. Equal names on different tapes, as IBM's
// default parameters give them, are therefore different data sets.
func (c *checker) checkDuplicateNames(members []zos.Member) {
	type use struct {
		role string // such as "an archive log of QM01"
		tape string // the volume, if the log is found by that
	}
	uses := map[string][]use{} // by name
	isCatalogued := map[string]bool{}
	for _, m := range members {
		uses[strings.ToUpper(m.BSDS.DataSet)] = []use{{role: "the BSDS of " + m.Name}}
		for _, log := range slices.Concat(m.BSDS.Active[:]...) {
			uses[strings.ToUpper(log.DataSet)] = []use{{role: "an active log of " + m.Name}}
		}
		for _, entry := range m.Archives.NonVSAM {
			isCatalogued[entry.Name] = true
		}
	}
	var first string
	duplicates := map[string]bool{}
	for _, m := range members {
		role := "an archive log of " + m.Name
		for _, log := range slices.Concat(m.BSDS.Archive[:]...) {
			name := strings.ToUpper(log.DataSet)
			own := use{role: role}
			if log.Catalogued == bsds.No && !isCatalogued[name] {
				own.tape = log.Volume
			}
			for _, other := range uses[name] {
				isOtherTape := own.tape != "" && other.tape != "" && own.tape != other.tape
				if other.role != role && !isOtherTape {
					duplicates[name] = true
					first = cmp.Or(first, fmt.Sprintf("%s is both %s and %s", name, other.role, role))
				}
			}
			uses[name] = append(uses[name], own)
		}
	}
	if more := len(duplicates) - 1; more > 0 {
		first += fmt.Sprintf(", and %d more names are in use twice", more)
	}
	if first != "" {
		c.report(finding.New(finding.DuplicateSegmentName, "%s", first).About("archive logs"))
	}
}
