package drill

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/runbook"
	"github.com/mqhk/mqhk/core/sim/zossim"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

const printJob = `//PRINT    JOB (ACCOUNT),'MQHK',CLASS=A
//PRINT    EXEC PGM=CSQJU004
//SYSPRINT DD SYSOUT=*
//SYSUT1   DD DISP=SHR,
//             DSN=%s
`

// NEWLOG needs a volume and a unit, although the catalog locates a cataloged archive log.
const archiveVolume, archiveUnit = "MQA001", "SYSDA"

// archivedBSDS captures the member, any time stamp with its period, and the number of an archived BSDS.
var archivedBSDS = lazyregexp.New(`^MQ\.(\w+)\.ARC[12]\.(.*)B(\d{7})$`)

func (d *drill) buildRunbook(ctx context.Context) (runbook.Runbook, error) {
	g := d.site.Group(d.Target)
	in := newInput(g.Spec, d.report.Method)
	for i := 0; in.Method == runbook.Logs && i < len(in.Members); i++ {
		if err := d.describeMember(ctx, g, &in.Members[i]); err != nil {
			return runbook.Runbook{}, fmt.Errorf("the recovery set cannot be used: %s: %w", in.Members[i].Name, err)
		}
	}
	if g.Spec.IsGroup() {
		db2, err := g.DB2Copy()
		if err != nil {
			return runbook.Runbook{}, err
		}
		in.TableCopied = db2.At
		for _, s := range db2.Structures {
			in.Structures = append(in.Structures, describeStructure(s, d.site.Now().Location()))
		}
	}
	book, err := runbook.Build(in)
	if err != nil {
		return book, fmt.Errorf("the recovery set cannot be used: %w", err)
	}
	for _, step := range book.Steps {
		if step.Job != nil && err == nil {
			err = d.keepFile("jobs", step.Job.Name+".jcl", step.Job.JCL)
		}
	}
	return book, err
}

func describeStructure(s zossim.CopiedStructure, zone *time.Location) runbook.Structure {
	described := runbook.Structure{Name: s.Name, Recoverable: s.Recoverable, NeverBackedUp: s.Backup == nil, DSGroup: s.DSGroup}
	if row := s.Backup; row != nil {
		start, _ := bsds.NewLRSN(s.RecoveryLRSN, bsds.Width6) // the simulator's LRSNs have six bytes
		at, _ := row.At.Bounds(zone)
		described.Backup = runbook.Backup{Member: row.QueueManager, Start: row.Start, End: row.End, StartLRSN: start, At: at}
	}
	return described
}

// describeMember prints the member's newest archived BSDS, and adds what the catalog and
// the page set copies show.
func (d *drill) describeMember(ctx context.Context, g *zossim.Group, m *runbook.Member) error {
	names, err := g.DataSets()
	if err != nil {
		return err
	}
	var newest []string
	for _, name := range names {
		if match := archivedBSDS.FindStringSubmatch(name); len(match) > 0 && match[1] == m.Name && (len(newest) == 0 || match[3] > newest[3]) {
			newest = match
		}
	}
	if newest == nil {
		return errors.New("there is no archived BSDS; issue ARCHIVE LOG at the primary site and ship again")
	}
	m.Source = newest[0]
	outcome, err := submit(ctx, d.site, fmt.Sprintf(printJob, m.Source))
	if err != nil {
		return err
	}
	report := outcome.Files[len(outcome.Files)-1].Text
	parsed, err := bsds.Parse([]byte(report))
	if err != nil {
		return fmt.Errorf("CSQJU004 ended with %s for %s: %w; ship the data set again", outcome.Result, m.Source, err)
	}
	m.Print = parsed
	var wanted []string
	for c, logs := range m.Print.Archive {
		prefix := fmt.Sprintf("MQ.%s.ARC%d.%s", m.Name, c+1, newest[2])
		m.NewestArchive = append(m.NewestArchive, runbook.Archive{DataSet: prefix + "A" + newest[3], Volume: archiveVolume, Unit: archiveUnit})
		wanted = append(wanted, prefix+"A"+newest[3], prefix+"B"+newest[3])
		for _, log := range logs {
			wanted = append(wanted, log.DataSet)
		}
	}
	m.Missing = slices.DeleteFunc(wanted, func(name string) bool { return slices.Contains(names, name) })
	for _, c := range g.PageSetCopies() {
		if c.Member == m.Name {
			start, _ := bsds.NewRBA(c.RestartRBA, bsds.Width8)
			end, _ := bsds.NewLRSN(c.LRSN, bsds.Width6)
			m.PageSets = append(m.PageSets, runbook.PageSet{DataSet: c.PageSet, Copy: c.Copy, Backup: runbook.Backup{Start: start, EndLRSN: end, At: c.At}})
		}
	}
	if m.PageSets == nil {
		return errors.New("there is no readable page set copy; copy the page sets at the primary site and ship again")
	}
	return d.keepFile("prints", m.Name+".txt", report)
}
