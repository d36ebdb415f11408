package zos

import (
	"regexp"
	"strings"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
)

// structureName is what an application structure may be called (DEFINE CFSTRUCT).
var structureName = regexp.MustCompile(`^[A-Z][A-Z0-9]{0,11}$`)

// structure gives the structure of a name, which is new if nobody spoke of it;
// nil when it is none.
func (r *reader) structure(name string) *Structure {
	name = strings.ToUpper(strings.TrimSpace(name))
	switch {
	case name == "", strings.Contains(name, "*"): // a console shows the command too
		return nil
	case name == AdminStructure:
		return &r.group.Admin
	case !structureName.MatchString(name): // it would stand in questions and in commands
		r.open(finding.FactsUnreadable, "%.40q is no name of a structure", name)
		return nil
	case r.structures[name] == nil:
		r.structures[name] = &Structure{Name: name}
	}
	return r.structures[name]
}

func text(o mqsc.Object, name string) string {
	value, _ := o.Get(name)
	return value
}

func number(o mqsc.Object, name string) Number { return numberOf(text(o, name)) }

// readDefinitions reads DISPLAY CFSTRUCT.
func (r *reader) readDefinitions() {
	answer, ok := r.grouped("definitions of structures", "DISPLAY CFSTRUCT(*) ALL", finding.NotAnswered)
	if !ok {
		return
	}
	r.defined = true
	seen := map[string]Definition{}
	for _, o := range answer.Objects {
		s := r.structure(text(o, "CFSTRUCT"))
		if s == nil {
			continue
		}
		if d := definitionOf(o); once(r, seen, "DISPLAY CFSTRUCT", s.Name, d) {
			s.Defined = d
		}
	}
}

func definitionOf(o mqsc.Object) Definition {
	d := Definition{
		Known:    true,
		Level:    number(o, "CFLEVEL"),
		Recover:  flagOf(text(o, "RECOVER")),
		Recauto:  flagOf(text(o, "RECAUTO")),
		Conlos:   strings.ToUpper(text(o, "CFCONLOS")),
		Offload:  strings.ToUpper(text(o, "OFFLOAD")),
		DSGroup:  strings.ToUpper(text(o, "DSGROUP")),
		DSBlock:  bytesOf(text(o, "DSBLOCK")),
		DSBufs:   number(o, "DSBUFS"),
		DSExpand: flagOf(text(o, "DSEXPAND")),
	}
	for i, rule := range []string{"OFFLD1", "OFFLD2", "OFFLD3"} {
		d.Rules[i] = OffloadRule{Size: bytesOf(text(o, rule+"SZ")), Threshold: number(o, rule+"TH")}
	}
	return d
}

// status asks for one type of DISPLAY CFSTATUS and gives the objects of that
// type. A transcript may answer with objects of all types at once.
func (r *reader) status(kind, what string, code finding.Code) []mqsc.Object {
	question := "DISPLAY CFSTATUS(*)"
	answer, ok := r.grouped(what, question+" TYPE("+kind+")", code)
	if !ok {
		return nil
	}
	var objects []mqsc.Object
	for _, o := range answer.Objects {
		if found, printed := o.Get("TYPE"); !printed || strings.EqualFold(found, kind) {
			objects = append(objects, o)
		}
	}
	return objects
}

// readSummary reads CFSTATUS TYPE(SUMMARY).
func (r *reader) readSummary() {
	seen := map[string][]string{}
	for _, o := range r.status("SUMMARY", "states of structures", finding.NotAnswered) {
		s := r.structure(text(o, "CFSTATUS"))
		if s == nil || !once(r, seen, "DISPLAY CFSTATUS TYPE(SUMMARY)", s.Name, stateOf(o)) {
			continue
		}
		s.Status = statusOf(text(o, "STATUS"))
		s.Type = strings.ToUpper(text(o, "CFTYPE"))
		s.SizeMaxKB, s.SizeUsed = number(o, "SIZEMAX"), number(o, "SIZEUSED")
		s.EntriesMax, s.EntriesUsed = number(o, "ENTSMAX"), number(o, "ENTSUSED")
		s.OffloadUse = strings.ToUpper(text(o, "OFFLDUSE"))
		s.FailedAt = failedAt(o)
	}
}

// stateOf gives what two displays of a structure must have in common. How much of it
// is used changes from one moment to the next.
func stateOf(o mqsc.Object) []string {
	var values []string
	for _, name := range []string{"STATUS", "CFTYPE", "OFFLDUSE", "SIZEMAX", "ENTSMAX", "FAILDATE", "FAILTIME"} {
		values = append(values, strings.ToUpper(text(o, name)))
	}
	return values
}

func failedAt(o mqsc.Object) mq.Stamp { return stampOf(text(o, "FAILDATE"), text(o, "FAILTIME")) }

// readBackups reads CFSTATUS TYPE(BACKUP).
func (r *reader) readBackups() {
	seen := map[string]Backup{}
	for _, o := range r.status("BACKUP", "backups", finding.NotAnswered) {
		s := r.structure(text(o, "CFSTATUS"))
		if s == nil {
			continue
		}
		backup := Backup{
			Known:        true,
			Status:       statusOf(text(o, "STATUS")),
			QueueManager: text(o, "QMNAME"),
			EndedAt:      stampOf(text(o, "BKUPDATE"), text(o, "BKUPTIME")),
			SizeMB:       number(o, "BKUPSIZE"),
			Start:        positionOf(text(o, "BKUPSRBA")),
			End:          positionOf(text(o, "BKUPERBA")),
			Logs:         o.List("LOGS"),
			FailedAt:     failedAt(o),
		}
		if once(r, seen, "DISPLAY CFSTATUS TYPE(BACKUP)", s.Name, backup) {
			s.Backup = backup
		}
	}
}

// readConnections reads CFSTATUS TYPE(CONNECT), one row for each queue manager.
func (r *reader) readConnections() {
	for _, o := range r.status("CONNECT", "connections to structures", finding.NotChecked) {
		s, name := r.structure(text(o, "CFSTATUS")), text(o, "QMNAME")
		if s == nil || name == "" {
			continue
		}
		c := StructureConnection{Structure: s.Name, Member: name, Image: text(o, "SYSNAME"), Status: statusOf(text(o, "STATUS")), FailedAt: failedAt(o)}
		s.Connections = append(s.Connections, c)
		if m := r.members[name]; m != nil {
			m.Connections = append(m.Connections, c)
		}
	}
}
