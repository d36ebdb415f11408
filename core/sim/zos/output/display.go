package output

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
)

// This file dispatches DISPLAY commands and formats those that list objects; reports.go
// formats the others. An object is a list of alternating attribute names and values, such
// as {"CFSTRUCT", "APP1", "CFLEVEL", "5"}. A [schema] describes the keywords of one
// command, and its format method selects and prints the objects (see objects.go). To get
// the attribute names for a schema, the code builds an object from zero values.
//
// The methods of request are named after the MQSC keyword that they handle: CFSTRUCT and
// CFSTATUS show coupling facility structures, SMDS and SMDSCONN show shared message data
// sets, and CONN shows application connections.

// request is a DISPLAY command on one member.
type request struct {
	group  *zos.Group
	member *zos.Member
	cmd    mqsc.Command
}

// displays lists the objects that DISPLAY supports. Each format function returns the
// reply without its final completion message.
var displays = map[string]struct {
	csect      string // the IBM MQ module that is named in the completion message
	needsGroup bool   // the command is rejected on a stand-alone queue manager
	format     func(request) ([]string, *rejection)
}{
	"GROUP":    {csect: "CSQ5DISP", format: request.groupReport},
	"CFSTRUCT": {csect: objectCsect, needsGroup: true, format: request.cfstruct},
	"CFSTATUS": {csect: objectCsect, needsGroup: true, format: request.cfstatus},
	"SMDS":     {csect: objectCsect, needsGroup: true, format: request.smds},
	"SMDSCONN": {csect: objectCsect, needsGroup: true, format: request.smdsconn},
	"CONN":     {csect: objectCsect, format: request.conn},
	"USAGE":    {csect: "CSQIDUSE", format: request.usageReport},
	"LOG":      {csect: "CSQJC001", format: request.logReport},
	"ARCHIVE":  {csect: "CSQJC001", format: func(r request) ([]string, *rejection) { return r.parameterReport(r.member.Archive) }},
	"SYSTEM":   {csect: "CSQJC001", format: func(r request) ([]string, *rejection) { return r.parameterReport(r.member.System) }},
}

// Display formats member m's reply to a DISPLAY command. The command must not have
// abbreviated keywords or CMDSCOPE. The reply ends in CSQ9022I (normal completion) if ok
// is true, and otherwise in CSQ9023E. If g has no name, m is a stand-alone queue manager.
func Display(g *zos.Group, m *zos.Member, cmd mqsc.Command) (lines []string, ok bool) {
	d, supported := displays[cmd.Object()]
	var err *rejection
	switch {
	case !supported:
		err = invalidKeyword(cmd.Object())
	case d.needsGroup && g.Name == "":
		err = &rejection{"CSQN136E", d.csect, "Not in queue sharing group"}
	default:
		lines, err = d.format(request{g, m, cmd})
	}
	if err != nil {
		return err.reply(m.Prefix, cmd), false
	}
	return append(lines, Completion(m.Prefix, d.csect, cmd, true)), true
}

func (r request) cfstruct() ([]string, *rejection) {
	var objects [][]string
	for _, s := range r.group.Structures {
		if s.Defined.Known {
			objects = append(objects, definitionAttributes(s.Name, s.Defined))
		}
	}
	return schema{attributes: attributeNames(definitionAttributes("", zos.Definition{}))}.format(r.member.Prefix, r.cmd, objects)
}

func definitionAttributes(name string, d zos.Definition) []string {
	pairs := []string{
		"CFSTRUCT", name, "DESCR", "", "CFLEVEL", number(d.Level), "RECOVER", d.Recover.String(),
		"RECAUTO", d.Recauto.String(), "CFCONLOS", d.Conlos, "OFFLOAD", d.Offload,
	}
	for i, rule := range d.Rules {
		pairs = append(pairs, fmt.Sprintf("OFFLD%dSZ", i+1), kilobytes(rule.Size), fmt.Sprintf("OFFLD%dTH", i+1), number(rule.Threshold))
	}
	return append(pairs, "DSGROUP", d.DSGroup, "DSBLOCK", kilobytes(d.DSBlock), "DSBUFS", number(d.DSBufs), "DSEXPAND", d.DSExpand.String())
}

func (r request) cfstatus() ([]string, *rejection) {
	kind, err := choice(r.cmd, "TYPE", "SUMMARY", "CONNECT", "BACKUP", "SMDS")
	if err != nil {
		return nil, err
	}
	s := schema{selectors: []string{"TYPE"}}
	structures := append([]zos.Structure{r.group.Admin}, r.group.Structures...)
	var objects [][]string
	switch kind {
	case "SUMMARY":
		s.attributes = attributeNames(summaryStatus(zos.Structure{}))
		for _, st := range structures {
			if st.Status != "" {
				objects = append(objects, summaryStatus(st))
			}
		}
	case "CONNECT":
		s.attributes = attributeNames(connectStatus("", zos.StructureConnection{}))
		for _, st := range structures {
			for _, c := range st.Connections {
				objects = append(objects, connectStatus(st.Name, c))
			}
		}
	case "BACKUP":
		s.attributes = attributeNames(backupStatus("", zos.Backup{}))
		for _, st := range r.group.Structures {
			if st.Backup.Known {
				objects = append(objects, backupStatus(st.Name, st.Backup))
			}
		}
	case "SMDS":
		s.attributes, s.selectors = attributeNames(smdsStatus(zos.DataSet{})), []string{"TYPE", "SMDS"}
		for _, d := range r.group.DataSets {
			objects = append(objects, smdsStatus(d))
		}
	}
	s.always = s.attributes // show every attribute, even if it is not requested
	return s.format(r.member.Prefix, r.cmd, objects)
}

func summaryStatus(s zos.Structure) []string {
	return []string{
		"CFSTATUS", s.Name, "TYPE", "SUMMARY", "CFTYPE", s.Type, "STATUS", string(s.Status), "OFFLDUSE", s.OffloadUse,
		"SIZEMAX", number(s.SizeMaxKB), "SIZEUSED", number(s.SizeUsed), "ENTSMAX", number(s.EntriesMax), "ENTSUSED", number(s.EntriesUsed),
		"FAILTIME", timeOfDay(s.FailedAt), "FAILDATE", date(s.FailedAt),
	}
}

func connectStatus(structure string, c zos.StructureConnection) []string {
	return []string{
		"CFSTATUS", structure, "TYPE", "CONNECT", "QMNAME", c.Member, "SYSNAME", c.Image, "STATUS", string(c.Status),
		"FAILTIME", timeOfDay(c.FailedAt), "FAILDATE", date(c.FailedAt),
	}
}

func backupStatus(structure string, b zos.Backup) []string {
	logs := ""
	if len(b.Logs) > 0 {
		logs = " " + strings.Join(b.Logs, ",") + " "
	}
	return []string{
		"CFSTATUS", structure, "TYPE", "BACKUP", "STATUS", string(b.Status), "QMNAME", b.QueueManager,
		"BKUPTIME", timeOfDay(b.EndedAt), "BKUPDATE", date(b.EndedAt), "BKUPSIZE", number(b.SizeMB),
		"BKUPSRBA", b.Start.String(), "BKUPERBA", b.End.String(), "LOGS", logs,
		"FAILTIME", timeOfDay(b.FailedAt), "FAILDATE", date(b.FailedAt),
	}
}

func smdsStatus(d zos.DataSet) []string {
	return []string{
		"CFSTATUS", d.Structure, "TYPE", "SMDS", "SMDS", d.Owner, "STATUS", string(d.Status), "ACCESS", d.Access,
		"RCVTIME", "", "RCVDATE", "", "FAILTIME", "", "FAILDATE", "",
	}
}

func (r request) smds() ([]string, *rejection) {
	return r.formatDataSets([]string{"DSBUFS", "DSEXPAND"}, func(d *zos.DataSet) []string {
		buffers, expand := "DEFAULT", "DEFAULT"
		if d.DSBufs.Known {
			buffers = number(d.DSBufs)
		}
		if d.DSExpand != zos.FlagUnknown {
			expand = d.DSExpand.String()
		}
		return []string{"SMDS", d.Owner, "CFSTRUCT", d.Structure, "DSBUFS", buffers, "DSEXPAND", expand}
	})
}

func (r request) smdsconn() ([]string, *rejection) {
	return r.formatDataSets([]string{"OPENMODE", "STATUS", "AVAIL", "EXPANDST"}, func(d *zos.DataSet) []string {
		i := slices.IndexFunc(d.Connections, func(c zos.DataSetConnection) bool { return c.Member == r.member.Name })
		if i < 0 {
			return nil
		}
		c := d.Connections[i]
		return []string{"SMDSCONN", d.Owner, "CFSTRUCT", d.Structure, "OPENMODE", c.OpenMode, "STATUS", c.Status, "AVAIL", c.Available, "EXPANDST", c.Expansion}
	})
}

// formatDataSets formats the shared message data sets of the structure that the required
// CFSTRUCT keyword names. describe returns the attributes of a data set, or nil to skip
// it.
func (r request) formatDataSets(attributes []string, describe func(*zos.DataSet) []string) ([]string, *rejection) {
	values, given := r.cmd.Get("CFSTRUCT")
	if !given {
		return nil, &rejection{"CSQ9009E", parserCsect, "'CFSTRUCT' not specified"}
	}
	structure, err := singleValue("CFSTRUCT", values)
	if err != nil {
		return nil, err
	}
	if _, ok := r.group.Structure(structure); !ok {
		return nil, &rejection{"CSQM125I", objectCsect, objectCsect + " CFSTRUCT(" + structure + ") WAS NOT FOUND"}
	}
	var objects [][]string
	for i := range r.group.DataSets {
		if d := &r.group.DataSets[i]; d.Structure == structure {
			if o := describe(d); o != nil {
				objects = append(objects, o)
			}
		}
	}
	return schema{attributes: attributes, selectors: []string{"CFSTRUCT"}, always: attributes}.format(r.member.Prefix, r.cmd, objects)
}

// QueueManager formats the reply to DISPLAY QMGR, in the layout of the IBM topic "Examples
// of commands and their replies". It always shows the few attributes that are simulated.
func QueueManager(prefix string, cmd mqsc.Command, object []string) (lines []string, ok bool) {
	if err := checkKeywords(cmd, append(attributeNames(object), "QMNAME", "ALL")...); err != nil {
		return err.reply(prefix, cmd), false
	}
	line := "CSQM409I " + prefix
	for i := 0; i < len(object); i += 2 {
		line += fmt.Sprintf(" %s(%s)", object[i], object[i+1])
	}
	return []string{line, Completion(prefix, "CSQMDRTS", cmd, true)}, true
}

func (r request) conn() ([]string, *rejection) {
	if _, err := choice(r.cmd, "TYPE", "CONN", "HANDLE", "ALL", "*"); err != nil {
		return nil, err
	}
	var objects [][]string
	for _, a := range r.member.Applications {
		for range a.Count {
			id := fmt.Sprintf("%016X", len(objects)+1)
			objects = append(objects, []string{"CONN", id, "TYPE", "CONN", "APPLTYPE", a.Type, "APPLTAG", a.Name, "CHANNEL", a.Channel})
		}
	}
	s := schema{attributes: []string{"APPLTYPE", "APPLTAG", "CHANNEL"}, selectors: []string{"TYPE"}, always: []string{"TYPE"}}
	return s.format(r.member.Prefix, r.cmd, objects)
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
