package zosoutput

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/sim/internal/mqscsim"
)

// row formats a table row without trailing blanks.
func row(format string, args ...any) string {
	return strings.TrimRight(fmt.Sprintf(format, args...), " ")
}

// groupReport formats DISPLAY GROUP. The keyword OBSMSGS is only validated; the caller adds
// its report.
func (r request) groupReport(c *mqscsim.Call) error {
	c.RequireNoName()
	c.Allow("OBSMSGS")
	choice(c, "OBSMSGS", "NO", "YES")
	if r.group.Name == "" {
		c.Fail(mqscsim.Errorf("CSQ5113I", "Queue manager is not in a queue sharing group"))
	}
	c.Print(
		fmt.Sprintf("CSQ5100I %s DISPLAY GROUP report ...", r.member.Prefix),
		fmt.Sprintf("CSQ5102I %s Queue managers in group %s", r.member.Prefix, r.group.Name),
		"NAME NUM PREFIX   STATUS     VER  DB2  CONNECTION",
		"---- --- -------- ---------- ---- ---- ----------",
	)
	for _, m := range r.group.Members {
		c.Print(row("%-4s %3s %-8s %-10s %4s %-4s %s", m.Name, number(m.Number), m.Prefix, m.Status, m.Version, m.DB2, m.DB2Connection))
	}
	c.Print("End of queue managers report")
	return c.Err
}

// parameterReport prints the current values as the initial ones.
func (r request) parameterReport(c *mqscsim.Call, parameters zos.Parameters) error {
	return ParameterReport(c, r.member.Prefix, parameters, nil)
}

// ParameterReport formats the parameter table (CSQJ322I) of DISPLAY LOG, ARCHIVE or
// SYSTEM. set has the values that a SET command has changed.
func ParameterReport(c *mqscsim.Call, prefix string, initial, set zos.Parameters) error {
	c.RequireNoName()
	c.Allow()
	c.Print(
		fmt.Sprintf("CSQJ322I %s DISPLAY %s report ...", prefix, c.Object()),
		"Parameter   Initial value          SET value",
		"----------- ---------------------- ----------------------",
	)
	for _, name := range slices.Sorted(maps.Keys(initial)) {
		c.Print(row("%-11s %-22s %s", name, initial[name], set[name]))
	}
	c.Print("End of " + c.Object() + " report")
	return c.Err
}

// logReport formats DISPLAY LOG: the parameters, followed by the status of the active
// log.
func (r request) logReport(c *mqscsim.Call) error {
	log := r.member.Log
	if err := r.parameterReport(c, log.Parameters); err != nil {
		return err
	}
	c.Print(fmt.Sprintf("CSQJ370I %s LOG status report ...", r.member.Prefix), "Copy %Full DSName")
	for _, l := range log.Copies {
		c.Print(row("%d    %3s   %s", l.Copy, number(l.Full), cmp.Or(l.DataSet, "Inactive")))
	}
	if !log.StartedAt.IsZero() {
		c.Print(fmt.Sprintf("Restarted at %s using RBA=%s", log.StartedAt.Format(time.DateTime), log.StartedRBA))
	}
	if log.Suspended == zos.Yes {
		c.Print("Logging suspended")
	}
	c.Print("Latest RBA="+log.Latest.String(), "Offload task is "+log.Offload,
		fmt.Sprintf("Full logs to offload - %s of %s", number(log.ToOffload), number(log.Total)))
	return c.Err
}

// usageReport formats DISPLAY USAGE. Buffer pools are not listed.
func (r request) usageReport(c *mqscsim.Call) error {
	c.RequireNoName()
	c.Allow("TYPE", "PSID")
	usageType := choice(c, "TYPE", "PAGESET", "DATASET", "SMDS", "ALL")
	if c.Has("PSID") && (usageType == "DATASET" || usageType == "SMDS") {
		c.Fail(mqscsim.Errorf("CSQI003I", "CSQIDUSE 'PSID' not allowed with TYPE (%s)", usageType))
	}
	if c.Pattern("PSID") != "*" {
		c.Number("PSID", 0, 0, 99)
	}
	if usageType != "DATASET" && usageType != "SMDS" {
		c.Print(r.pageSetUsage()...)
	}
	if usageType == "DATASET" || usageType == "ALL" {
		c.Print(r.dataSetUsage()...)
	}
	if usageType == "SMDS" || usageType == "ALL" && r.group.Name != "" {
		c.Print(r.smdsUsage()...)
	}
	if usageType == "SMDS" {
		return c.Err
	}
	u := r.member.Usage
	// IBM's sample program (SupportPac MS15) looks for the RBA on the second line.
	c.Print(fmt.Sprintf("CSQI024I %s CSQIDUSE Restart RBA for system as", r.member.Prefix), "configured="+u.Restart.String())
	if u.HasOffline {
		c.Print(fmt.Sprintf("CSQI025I %s CSQIDUSE Restart RBA including offline page sets=%s", r.member.Prefix, u.RestartOffline))
	}
	return c.Err
}

// pageSetUsage formats the table CSQI010I. Used pages are not counted.
func (r request) pageSetUsage() []string {
	lines := []string{
		fmt.Sprintf("CSQI010I %s Page set usage ...", r.member.Prefix),
		"Page Buffer   Total   Unused  Persistent NonPersist Expansion",
		" set  pool    pages    pages  data pages data pages        count",
	}
	for _, p := range r.member.PageSets {
		lines = append(lines, row("_%3d     0 %8s %8[2]s           0          0 USER       0", p.ID, number(p.Pages)))
	}
	return append(lines, "End of page set report")
}

// dataSetUsage formats the table CSQI070I, which names the oldest log data set that each
// kind of recovery needs. A row is included only if its Printed field is set.
func (r request) dataSetUsage() []string {
	const layout = "%-38s %-17s %s"
	u := r.member.Usage
	lines := []string{fmt.Sprintf("CSQI070I %s Data set usage ...", r.member.Prefix), row(layout, "Data set", "RBA/LRSN", "DSName")}
	if u.Unit.Printed {
		lines = append(lines, row(layout, "Log, oldest with active unit of work", u.Unit.From, u.Unit.DataSet))
	}
	if u.PageSets.Printed {
		lines = append(lines, row(layout, "Log, oldest for page set recovery", u.PageSets.From, u.PageSets.DataSet))
	}
	if u.Structures.Printed {
		lines = append(lines, row(layout, "Log, oldest for CF structure recovery", u.Structures.From, u.Structures.DataSet))
	}
	return append(lines, "End of data set report")
}

// smdsUsage formats the space report (CSQE280I) and the buffer report (CSQE285I) for the
// shared message data sets that the member owns.
func (r request) smdsUsage() []string {
	space := []string{
		fmt.Sprintf("CSQE280I %s SMDS usage ...", r.member.Prefix),
		"Application  Offloaded  Total  Total data  Used data  Used",
		"structure     messages  blocks     blocks     blocks  part",
	}
	buffers := []string{
		fmt.Sprintf("CSQE285I %s SMDS buffer usage ...", r.member.Prefix),
		"Application  Block  --------- Buffers ---------  Reads  Lowest  Wait",
		"structure     size  Total In use  Saved   Empty  saved    free  rate",
	}
	for i := range r.group.DataSets {
		d := &r.group.DataSets[i]
		if d.Owner != r.member.Name {
			continue
		}
		if u := d.Usage; u.Known {
			space = append(space, row("_%-12s %8s %7s %10s %10s %5s",
				d.Structure, number(u.Messages), number(u.Total), number(u.Data), number(u.Used), percent(u.UsedPercent)))
		}
		if b := d.Buffers; b.Known {
			buffers = append(buffers, row("_%-12s %4s %6s %6s %6s %7s %6s %7s %5s", d.Structure, kilobytes(b.BlockBytes), number(b.Total),
				number(b.InUse), number(b.Saved), number(b.Empty), percent(b.ReadsSaved), number(b.LowestFree), percent(b.WaitRate)))
		}
	}
	return slices.Concat(space, []string{"End of SMDS usage report"}, buffers, []string{"End of SMDS buffer usage report"})
}

// BackupTable formats the rows of CSQ.ADMIN_B_STRBACKUP, the Db2 table of structure
// backups, as CSV with a header.
func BackupTable(group string, rows []zos.BackupRow) []string {
	lines := []string{"QSGNAME,STRUCTURE,QMGRNAME,BKUPSRBA,BKUPERBA,BKUPTIME"}
	for _, b := range rows {
		lines = append(lines, strings.Join([]string{
			group, b.Structure, b.QueueManager, b.Start.String(), b.End.String(), formatTimestamp(b.At, "2006-01-02-15.04.05"),
		}, ","))
	}
	return lines
}

// Syslog formats events as records of the z/OS system log. The text of each event must
// start with the member's command prefix.
func Syslog(events []zos.Event) []string {
	lines := make([]string, len(events))
	for i, e := range events {
		lines[i] = fmt.Sprintf("N 4000000 SYSA     %s STC00123 00000090  %s %s", e.At.Format("2006002 15:04:05.00"), e.ID, e.Text)
	}
	return lines
}
