package zosdriver

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/observe/zos/logmap"
	"github.com/mqhk/mqhk/core/runbook"
)

var _ platform.RecoverySetReader = Driver{}

// RecoverySet implements [platform.RecoverySetReader]. The set consists of the newest
// archive logs and the backups that were last noted as shipped. Without such a note, it has
// the newest backups.
func (Driver) RecoverySet(ctx context.Context, querier mq.Querier, target mq.Target, method runbook.Method, history platform.RecoveryHistory) (platform.RecoverySet, error) {
	wanted := zos.Structures | zos.Backups | zos.Catalog | zos.Systems
	if method == runbook.Logs {
		wanted |= zos.Archives | zos.Usage | zos.PageSets | zos.BSDS | zos.ArchiveCatalog | zos.Notes
	}
	group, err := zos.Read(ctx, querier, target, wanted)
	if err != nil {
		return platform.RecoverySet{}, err
	}
	b := &setBuilder{group: &group, history: history, maps: logmap.NewGroup(&group).Members}
	b.Method = method
	b.Disaster = group.Observed
	if target.Group {
		b.Group = group.Name
	}
	for _, f := range group.Findings {
		b.Unchecked = append(b.Unchecked, f.Message)
	}
	for i := range group.Members {
		m := &group.Members[i]
		if method == runbook.Logs && m.BSDS == nil {
			return platform.RecoverySet{}, missingPrintError(&group, m)
		}
		b.addMember(ctx, m)
	}
	b.addStructures(ctx)
	return b.RecoverySet, nil
}

func missingPrintError(group *zos.Group, m *zos.Member) error {
	reason := cmp.Or(m.LogsError, "there is no CSQJU004 output")
	fix := "for a transcript, generate the collector job with --bsds"
	switch {
	case !group.CanQuery(mq.Job):
		reason = "the connection cannot run CSQJU004"
		fix = `add connection "zosmf" to the target`
	case m.BSDSError != "":
		reason = m.BSDSError
		fix = "collect the output again"
	case m.LogsError != "":
		fix = "correct the cause"
	}
	return fmt.Errorf("cannot read the BSDS of %s: %s; %s, or run CSQJU004 yourself and use --print", m.Name, reason, fix)
}

// setBuilder converts an observed group to a recovery set.
type setBuilder struct {
	platform.RecoverySet
	group   *zos.Group
	history platform.RecoveryHistory
	maps    map[string]*logmap.Map

	// The newest "shipped" note dates the copy of CSQ.ADMIN_B_STRBACKUP. No backup that
	// the copy names needs log from before shippedLRSN.
	shipped     agentstate.Note
	shippedLRSN bsds.LRSN
}

func describeNote(n agentstate.Note) string {
	return fmt.Sprintf("note %s (%s, %s UTC)", n.ID, n.Kind, n.At.UTC().Format(time.DateTime))
}

func (b *setBuilder) addMember(ctx context.Context, m *zos.Member) {
	member := runbook.Member{Name: m.Name, Prefix: m.Prefix, Live: true}
	if b.Group != "" {
		b.GroupMembers = append(b.GroupMembers, m.Name)
	}
	if name := m.System["DSGNAME"]; name != "" && b.Group != "" && b.DB2Group == "" {
		b.DB2Group = name
		b.DB2Subsystem = cmp.Or(m.System["DB2NAME"], m.DB2)
	}
	if m.BSDS != nil {
		member.Print = *m.BSDS
		member.Source = "CSQJU004 of " + m.Name
		member.Missing = missingDataSets(b.maps[m.Name])
		member.PageSetBackup = b.pageSetBackup(ctx, m.Name)
		// No command shows the names. IBM's samples give page sets the qualifiers of the BSDS.
		if stem, _, ok := strings.Cut(m.BSDS.DataSet, ".BSDS"); ok {
			for _, p := range m.PageSets {
				member.PageSets = append(member.PageSets, runbook.PageSet{DataSet: fmt.Sprintf("%s.PSID%02d", stem, p.ID), Pages: p.Pages.Value})
			}
		}
	}
	b.Members = append(b.Members, member)
}

// missingDataSets returns the archive logs and archived BSDSs that the catalog lacks.
func missingDataSets(m *logmap.Map) (names []string) {
	for _, log := range slices.Concat(m.BSDS.Archive[:]...) {
		if m.ArchiveLogState(&log) == logmap.Missing {
			names = append(names, log.DataSet)
		}
		archivedBSDS := bsds.CopyName(log.DataSet)
		listed := slices.ContainsFunc(m.Member.Searched, func(prefix string) bool { return strings.HasPrefix(archivedBSDS, prefix+".") })
		if listed && log.Catalogued != bsds.No && m.Entry(archivedBSDS) == nil {
			names = append(names, archivedBSDS)
		}
	}
	return names
}

// pageSetBackup returns the position of the page set copies of a member, and records the
// member's "shipped" note.
func (b *setBuilder) pageSetBackup(ctx context.Context, member string) runbook.Backup {
	newest := func(notes []agentstate.Note, kind string, until time.Time) (found agentstate.Note) {
		for _, n := range notes {
			if n.On == member && n.Kind == kind && n.Position != "" && !n.At.Before(found.At) && (until.IsZero() || !n.At.After(until)) {
				found = n
			}
		}
		return found
	}
	var ended []agentstate.Note
	for _, n := range b.history.EndedNotes(ctx, member) {
		note := agentstate.Note{On: member, ID: strconv.FormatInt(n.ID, 10), Kind: n.Kind, At: n.At, Position: n.Position, Text: n.Text}
		if note.AppliesTo(b.group.Name) {
			ended = append(ended, note)
		}
	}
	// Ending the last note releases its logs, but the other site has received nothing newer.
	shipped := newest(b.group.Notes, agentstate.Shipped, time.Time{})
	if shipped.Position == "" {
		shipped = newest(ended, agentstate.Shipped, time.Time{})
	}
	copied := newest(b.group.Notes, agentstate.PageSetBackup, shipped.At)
	if shipped.Position != "" {
		if !shipped.At.Before(b.shipped.At) {
			b.shipped = shipped
		}
		if lrsn, err := shipped.LRSN(); err == nil && !b.shippedLRSN.Before(lrsn) {
			b.shippedLRSN = lrsn
		}
		if copied.Position == "" {
			copied = newest(ended, agentstate.PageSetBackup, shipped.At)
		}
	}
	note := shipped
	if note.Position == "" {
		note = copied
	}
	rba, err := bsds.ParseRBA(note.Position)
	if err != nil {
		return runbook.Backup{}
	}
	b.Contents = append(b.Contents, fmt.Sprintf("%s: the page set copies of %s, with restart RBA %s.", member, describeNote(note), rba))
	if text := "A note records only the start of a page set backup. The copies must have ended before the recovery point."; !slices.Contains(b.Unchecked, text) {
		b.Unchecked = append(b.Unchecked, text)
	}
	return runbook.Backup{Start: rba, At: copied.At}
}

func (b *setBuilder) addStructures(ctx context.Context) {
	var superseded []string // structures that were backed up again after the shipment
	var oldest bsds.LRSN    // of the current backups
	for _, m := range b.group.Members {
		if lrsn := m.Usage.Structures.From; lrsn.Known() && !lrsn.Zero() && !oldest.Before(lrsn) {
			oldest = lrsn
		}
	}
	for _, s := range b.group.Structures {
		recoverable, known := s.Recoverable()
		structure := runbook.Structure{Name: s.Name, Recoverable: recoverable || !known, NeverBackedUp: s.Backup.Known && s.Backup.Status == zos.None}
		for _, d := range b.group.DataSets {
			if d.Structure == s.Name && d.Catalog != nil {
				structure.SMDSBytes = max(structure.SMDSBytes, d.Catalog.Allocated.Value)
			}
		}
		structure.DSGroup = s.Defined.DSGroup
		earliestEnd, latestEnd := b.group.Bounds(s.Backup.EndedAt)
		switch {
		case !s.Backup.Taken() || !structure.Recoverable:
		case b.shipped.At.IsZero() || !latestEnd.After(b.shipped.At):
			structure.Backup = runbook.Backup{Member: s.Backup.QueueManager, Start: s.Backup.Start, End: s.Backup.End, StartLRSN: oldest, At: earliestEnd}
		default:
			structure.Backup = b.shippedBackup(s.Backup.QueueManager)
			superseded = append(superseded, s.Name)
		}
		b.Structures = append(b.Structures, structure)
	}
	switch {
	case b.Group == "" || b.Method != runbook.Logs:
	case b.shipped.At.IsZero():
		b.Contents = append(b.Contents, "The current structure backups. No recovery set is noted as shipped.")
	default:
		b.TableCopied = b.shipped.At
		b.Contents = append(b.Contents, "The structure backups and the copy of "+zos.BackupTable+" of "+describeNote(b.shipped)+".")
	}
	if len(superseded) > 0 {
		b.Unchecked = append(b.Unchecked, "Newer backups of "+strings.Join(superseded, ", ")+" have not been shipped. MQ no longer shows the shipped ones, so their log is checked from the oldest LRSN in the note, and they are not drawn.")
		b.findPrune(ctx)
	}
}

// shippedBackup returns the earliest position that a shipped structure backup can have.
func (b *setBuilder) shippedBackup(owner string) runbook.Backup {
	m := b.maps[owner]
	if m == nil || !b.shippedLRSN.Known() {
		return runbook.Backup{}
	}
	start, err := m.FirstRBA(b.shippedLRSN)
	if err != nil { // older than the BSDS, which StartLRSN reveals
		start, _ = bsds.NewRBA(0, m.BSDS.HighestWritten.Width())
	}
	return runbook.Backup{Member: owner, Start: start, StartLRSN: b.shippedLRSN}
}

// findPrune sets b.Pruned to the first recorded deletion of the last copy of a log that the
// shipped structure backups need.
func (b *setBuilder) findPrune(ctx context.Context) {
	deleted := b.history.Deletions(ctx, b.shipped.At)
	for _, m := range b.maps {
		remaining := m.Filter(func(state logmap.State, log *bsds.Log) bool {
			return state == logmap.Readable || state == logmap.Unknown && deleted[log.DataSet].IsZero()
		})
		remaining.Active = [bsds.Copies][]bsds.Log{} // they are lost with the primary site
		for _, log := range slices.Concat(m.BSDS.Archive[:]...) {
			at := deleted[log.DataSet]
			needed := b.shippedLRSN.Known() && !log.EndLRSN.Before(b.shippedLRSN)
			if needed && !at.IsZero() && len(remaining.Containing(log.Start)) == 0 && (b.Pruned.IsZero() || at.Before(b.Pruned)) {
				b.Pruned = at
			}
		}
	}
}
