package zosoutput

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/sim/internal/mqscsim"
)

// request is a member that displays the state of its group. The methods are named after
// the MQSC object that they display; those for tables and free text are in reports.go.
type request struct {
	group  *zos.Group
	member *zos.Member
}

var displays = mqscsim.Table[request]{
	"DISPLAY GROUP":    {Module: "CSQ5DISP", Run: request.groupReport},
	"DISPLAY CFSTRUCT": {Module: mqscsim.ObjectModule, GroupOnly: true, Run: request.cfstruct},
	"DISPLAY CFSTATUS": {Module: mqscsim.ObjectModule, GroupOnly: true, Run: request.cfstatus},
	"DISPLAY SMDS":     {Module: mqscsim.ObjectModule, GroupOnly: true, Run: request.smds},
	"DISPLAY SMDSCONN": {Module: mqscsim.ObjectModule, GroupOnly: true, Run: request.smdsconn},
	"DISPLAY CONN":     {Module: mqscsim.ObjectModule, Run: request.conn},
	"DISPLAY USAGE":    {Module: "CSQIDUSE", Run: request.usageReport},
	"DISPLAY LOG":      {Module: "CSQJC001", Run: request.logReport},
	"DISPLAY ARCHIVE":  {Module: "CSQJC001", Run: func(r request, c *mqscsim.Call) error { return r.parameterReport(c, r.member.Archive) }},
	"DISPLAY SYSTEM":   {Module: "CSQJC001", Run: func(r request, c *mqscsim.Call) error { return r.parameterReport(c, r.member.System) }},
}

// Display returns member m's reply to a DISPLAY command without synonyms and CMDSCOPE. If
// g has no name, m is a stand-alone queue manager.
func Display(g *zos.Group, m *zos.Member, cmd mqsc.Command) Reply {
	reply, _ := Run(displays, request{g, m}, &mqscsim.Call{Command: cmd}, m.Name, m.Prefix, g.Name != "") // the handlers only reject
	return reply
}

// list prints the objects that the command selects.
func (r request) list(c *mqscsim.Call, s mqscsim.Schema, objects []mqscsim.Object) error {
	c.PrintDetails(r.member.Prefix, s.Select(c, objects))
	return c.Err
}

// choice returns the value of a keyword, which must be one of choices. The first is the
// default.
func choice(c *mqscsim.Call, keyword string, choices ...string) string {
	c.Pattern(keyword)
	return c.Choice(keyword, choices[0], choices...)
}

func (r request) cfstruct(c *mqscsim.Call) error {
	var objects []mqscsim.Object
	for _, s := range r.group.Structures {
		if s.Defined.Known {
			objects = append(objects, definitionAttributes(s.Name, s.Defined))
		}
	}
	return r.list(c, mqscsim.Schema{Attributes: definitionAttributes("", zos.Definition{}).Names()}, objects)
}

func definitionAttributes(name string, d zos.Definition) mqscsim.Object {
	pairs := mqscsim.Object{
		"CFSTRUCT", name, "DESCR", "", "CFLEVEL", number(d.Level), "RECOVER", d.Recover.String(),
		"RECAUTO", d.Recauto.String(), "CFCONLOS", d.Conlos, "OFFLOAD", d.Offload,
	}
	for i, rule := range d.Rules {
		pairs = append(pairs, fmt.Sprintf("OFFLD%dSZ", i+1), kilobytes(rule.Size), fmt.Sprintf("OFFLD%dTH", i+1), number(rule.Threshold))
	}
	return append(pairs, "DSGROUP", d.DSGroup, "DSBLOCK", kilobytes(d.DSBlock), "DSBUFS", number(d.DSBufs), "DSEXPAND", d.DSExpand.String())
}

func (r request) cfstatus(c *mqscsim.Call) error {
	s := mqscsim.Schema{Selectors: []string{"TYPE"}}
	structures := append([]zos.Structure{r.group.Admin}, r.group.Structures...)
	var objects []mqscsim.Object
	switch choice(c, "TYPE", "SUMMARY", "CONNECT", "BACKUP", "SMDS") {
	case "SUMMARY":
		s.Attributes = summaryStatus(zos.Structure{}).Names()
		for _, st := range structures {
			if st.Status != "" {
				objects = append(objects, summaryStatus(st))
			}
		}
	case "CONNECT":
		s.Attributes = connectStatus("", zos.StructureConnection{}).Names()
		for _, st := range structures {
			for _, c := range st.Connections {
				objects = append(objects, connectStatus(st.Name, c))
			}
		}
	case "BACKUP":
		s.Attributes = backupStatus("", zos.Backup{}).Names()
		for _, st := range r.group.Structures {
			if st.Backup.Known {
				objects = append(objects, backupStatus(st.Name, st.Backup))
			}
		}
	case "SMDS":
		s.Attributes = smdsStatus(zos.DataSet{}).Names()
		s.Selectors = []string{"TYPE", "SMDS"}
		for _, d := range r.group.DataSets {
			objects = append(objects, smdsStatus(d))
		}
	}
	s.Always = s.Attributes // show every attribute, even if it is not requested
	return r.list(c, s, objects)
}

func summaryStatus(s zos.Structure) mqscsim.Object {
	return mqscsim.Object{
		"CFSTATUS", s.Name, "TYPE", "SUMMARY", "CFTYPE", s.Type, "STATUS", string(s.Status), "OFFLDUSE", s.OffloadUse,
		"SIZEMAX", number(s.SizeMaxKB), "SIZEUSED", number(s.SizeUsed), "ENTSMAX", number(s.EntriesMax), "ENTSUSED", number(s.EntriesUsed),
		"FAILTIME", timeOfDay(s.FailedAt), "FAILDATE", date(s.FailedAt),
	}
}

func connectStatus(structure string, c zos.StructureConnection) mqscsim.Object {
	return mqscsim.Object{
		"CFSTATUS", structure, "TYPE", "CONNECT", "QMNAME", c.Member, "SYSNAME", c.Image, "STATUS", string(c.Status),
		"FAILTIME", timeOfDay(c.FailedAt), "FAILDATE", date(c.FailedAt),
	}
}

func backupStatus(structure string, b zos.Backup) mqscsim.Object {
	logs := ""
	if len(b.Logs) > 0 {
		logs = " " + strings.Join(b.Logs, ",") + " "
	}
	return mqscsim.Object{
		"CFSTATUS", structure, "TYPE", "BACKUP", "STATUS", string(b.Status), "QMNAME", b.QueueManager,
		"BKUPTIME", timeOfDay(b.EndedAt), "BKUPDATE", date(b.EndedAt), "BKUPSIZE", number(b.SizeMB),
		"BKUPSRBA", b.Start.String(), "BKUPERBA", b.End.String(), "LOGS", logs,
		"FAILTIME", timeOfDay(b.FailedAt), "FAILDATE", date(b.FailedAt),
	}
}

func smdsStatus(d zos.DataSet) mqscsim.Object {
	return mqscsim.Object{
		"CFSTATUS", d.Structure, "TYPE", "SMDS", "SMDS", d.Owner, "STATUS", string(d.Status), "ACCESS", d.Access,
		"RCVTIME", "", "RCVDATE", "", "FAILTIME", "", "FAILDATE", "",
	}
}

func (r request) smds(c *mqscsim.Call) error {
	return r.formatDataSets(c, []string{"DSBUFS", "DSEXPAND"}, func(d *zos.DataSet) mqscsim.Object {
		buffers := "DEFAULT"
		expand := "DEFAULT"
		if d.DSBufs.Known {
			buffers = number(d.DSBufs)
		}
		if d.DSExpand != zos.FlagUnknown {
			expand = d.DSExpand.String()
		}
		return mqscsim.Object{"SMDS", d.Owner, "CFSTRUCT", d.Structure, "DSBUFS", buffers, "DSEXPAND", expand}
	})
}

func (r request) smdsconn(c *mqscsim.Call) error {
	return r.formatDataSets(c, []string{"OPENMODE", "STATUS", "AVAIL", "EXPANDST"}, func(d *zos.DataSet) mqscsim.Object {
		i := slices.IndexFunc(d.Connections, func(c zos.DataSetConnection) bool { return c.Member == r.member.Name })
		if i < 0 {
			return nil
		}
		c := d.Connections[i]
		return mqscsim.Object{"SMDSCONN", d.Owner, "CFSTRUCT", d.Structure, "OPENMODE", c.OpenMode, "STATUS", c.Status, "AVAIL", c.Available, "EXPANDST", c.Expansion}
	})
}

// formatDataSets formats the shared message data sets of the structure that the required
// CFSTRUCT keyword names. describe returns the attributes of a data set, or nil to skip
// it.
func (r request) formatDataSets(c *mqscsim.Call, attributes []string, describe func(*zos.DataSet) mqscsim.Object) error {
	c.Required("CFSTRUCT")
	structure := c.Pattern("CFSTRUCT")
	if _, ok := r.group.Structure(structure); !ok {
		c.Fail(mqscsim.Errorf("CSQM125I", "%s CFSTRUCT(%s) WAS NOT FOUND", mqscsim.ObjectModule, structure))
	}
	var objects []mqscsim.Object
	for i := range r.group.DataSets {
		if d := &r.group.DataSets[i]; d.Structure == structure {
			if o := describe(d); o != nil {
				objects = append(objects, o)
			}
		}
	}
	return r.list(c, mqscsim.Schema{Attributes: attributes, Selectors: []string{"CFSTRUCT"}, Always: attributes}, objects)
}

func (r request) conn(c *mqscsim.Call) error {
	choice(c, "TYPE", "CONN", "HANDLE", "ALL", "*")
	var objects []mqscsim.Object
	for _, a := range r.member.Applications {
		for range a.Count {
			id := fmt.Sprintf("%016X", len(objects)+1)
			objects = append(objects, mqscsim.Object{"CONN", id, "TYPE", "CONN", "APPLTYPE", a.Type, "APPLTAG", a.Name, "CHANNEL", a.Channel})
		}
	}
	s := mqscsim.Schema{Attributes: []string{"APPLTYPE", "APPLTAG", "CHANNEL"}, Selectors: []string{"TYPE"}, Always: []string{"TYPE"}}
	return r.list(c, s, objects)
}

// withUnit formats n divided by divisor, followed by unit. It returns "" if n is unknown.
func withUnit(n zos.Number, divisor int64, unit string) string {
	if !n.Known {
		return ""
	}
	return strconv.FormatInt(n.Value/divisor, 10) + unit
}

func number(n zos.Number) string    { return withUnit(n, 1, "") }
func percent(n zos.Number) string   { return withUnit(n, 1, "%") }
func kilobytes(n zos.Number) string { return withUnit(n, 1<<10, "K") }

func formatTimestamp(at mq.Timestamp, layout string) string {
	if at.IsZero() {
		return ""
	}
	return at.Format(layout)
}

func date(at mq.Timestamp) string      { return formatTimestamp(at, time.DateOnly) }
func timeOfDay(at mq.Timestamp) string { return formatTimestamp(at, "15.04.05") }
