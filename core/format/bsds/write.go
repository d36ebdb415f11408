package bsds

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Time layouts. The times of logs are printed to tenths of a second, and the timestamps in
// the header to hundredths.
const (
	logTimeLayout     = "2006-01-02 15:04:05.0"
	bsdsTimeLayout    = "DATE=2006-01-02 LTIME=15:04:05.00"
	createdTimeLayout = "15:04"
)

// String formats the report as CSQJU004 would: the header, the tables of active and
// archive logs, the conditional restart records and the checkpoint queue. MQ can write
// each log twice, so there are tables for copy 1 and for copy 2. Each log in a table
// takes up to three lines: for its RBAs, its times and its LRSNs.
//
// [Parse] reads the report back unchanged, except for fractions of a second that are not
// printed.
//
// The "1" or "0" at the start of a line is a printer control character: new page, or
// blank line.
func (r Report) String() string {
	var b bytes.Buffer
	r.writeHeader(&b)
	for i := range Copies {
		writeLogs(&b, fmt.Sprintf("ACTIVE LOG COPY %d DATA SETS", i+1), r.Active[i], false /* archived */)
		writeLogs(&b, fmt.Sprintf("ARCHIVE LOG COPY %d DATA SETS", i+1), r.Archive[i], true /* archived */)
	}
	r.writeRestartsAndCheckpoints(&b)
	return b.String()
}

func (r Report) writeHeader(b *bytes.Buffer) {
	box := " " + strings.Repeat("*", 79)
	fmt.Fprintf(b, "1%s\n", box[1:])
	if r.Member != "" || r.Group != "" {
		fmt.Fprintf(b, " *  LOG MAP OF THE BSDS DATA SET BELONGING TO QMGR '%s' OF GROUP '%s'  *\n", nameOrPlaceholder(r.Member), nameOrPlaceholder(r.Group))
	}
	fmt.Fprintf(b, "%s\n", box)
	if r.DataSet != "" {
		fmt.Fprintf(b, "     LOG MAP OF BSDS DATA SET COPY 1, DSN=%s\n", r.DataSet)
	}
	if r.Version != 0 {
		fmt.Fprintf(b, "     BSDS VERSION %d\n", r.Version)
	}
	if r.Raw {
		fmt.Fprintln(b, "     TIME(RAW): TIMES ARE THOSE OF THE CLOCK, WITHOUT OFFSETS.")
	} else {
		fmt.Fprintln(b, "     LTIME INDICATES LOCAL TIME, ALL OTHER TIMES ARE GMT.")
	}
	if r.Number != 0 {
		fmt.Fprintf(b, "       QMGR NUMBER             %d\n", r.Number)
	}
	if !r.System.IsZero() {
		fmt.Fprintf(b, "       SYSTEM TIMESTAMP  - %s\n", r.System.Format(bsdsTimeLayout))
	}
	if !r.Utility.IsZero() {
		fmt.Fprintf(b, "       UTILITY TIMESTAMP - %s\n", r.Utility.Format(bsdsTimeLayout))
	}
	if r.HighestWritten.Known() {
		fmt.Fprintf(b, "       HIGHEST RBA WRITTEN     %s  %s\n", r.HighestWritten, formatTime(r.WrittenAt, logTimeLayout))
	}
	if r.HighestOffloaded.Known() {
		fmt.Fprintf(b, "       HIGHEST RBA OFFLOADED   %s\n", r.HighestOffloaded)
	}
}

func nameOrPlaceholder(name string) string {
	if name == "" {
		return "NO NAME"
	}
	return name
}

func formatTime(at time.Time, layout string) string {
	if at.IsZero() {
		return ""
	}
	return at.Format(layout)
}

// writeLogs writes a log table, with LRSN columns if any log has an LRSN.
func writeLogs(b *bytes.Buffer, heading string, logs []Log, archived bool) {
	hasLRSNs := slices.ContainsFunc(logs, func(log Log) bool { return log.StartLRSN.Known() || log.EndLRSN.Known() })
	lrsnHeading := ""
	if hasLRSNs {
		lrsnHeading = "/LRSN"
	}
	fmt.Fprintf(b, "0    %s\n", heading)
	if archived && len(logs) == 0 {
		fmt.Fprintln(b, " NO ARCHIVE DATA SETS DEFINED FOR THIS COPY")
		return
	}
	fmt.Fprintf(b, " %-22s %-22s %-10s %s\n", "START RBA/TIME"+lrsnHeading, "END RBA/TIME"+lrsnHeading, "DATE/LTIME", "DATA SET INFORMATION")
	fmt.Fprintf(b, " %-22s %-22s %-10s %s\n", "---------------------", "---------------------", "----------", "--------------------")
	for _, log := range logs {
		writeRow := func(start, end, created, info string) {
			b.WriteString(strings.TrimRight(fmt.Sprintf(" %-22s %-22s %-10s %s", start, end, created, info), " ") + "\n")
		}
		writeRow(log.Start.String()+" /", log.End.String()+" /", formatTime(log.Created, time.DateOnly), "DSN="+log.DataSet)
		writeRow(formatTime(log.StartTime, logTimeLayout), formatTime(log.EndTime, logTimeLayout), formatTime(log.Created, createdTimeLayout), log.info(archived))
		switch {
		case log.StartLRSN.Known() && log.EndLRSN.Known():
			writeRow(log.StartLRSN.String(), log.EndLRSN.String(), "", "")
		case log.StartLRSN.Known(): // label a single LRSN, or it would be parsed as the next RBA
			writeRow("STARTLRSN="+log.StartLRSN.String(), "", "", "")
		case log.EndLRSN.Known():
			writeRow("", "ENDLRSN="+log.EndLRSN.String(), "", "")
		}
	}
}

// info returns the text of the DATA SET INFORMATION column.
func (l Log) info(archived bool) string {
	if !archived {
		states := string(l.Status)
		if l.Truncated && l.Status != Truncated {
			states = strings.TrimPrefix(states+", TRUNCATED", ", ")
		}
		if states == "" {
			return ""
		}
		return "STATUS=" + states
	}
	var parts []string
	for _, attribute := range []struct{ name, value string }{{"VOL", l.Volume}, {"UNIT", l.Unit}, {"CATALOGUED", l.Catalogued.String()}} {
		if attribute.value != "" {
			parts = append(parts, attribute.name+"="+attribute.value)
		}
	}
	return strings.Join(parts, " ")
}

func (r Report) writeRestartsAndCheckpoints(b *bytes.Buffer) {
	if len(r.Restarts) == 0 {
		fmt.Fprintln(b, " CSQJ401E CSQRJPCR RESTART CONTROL RECORD NOT FOUND")
	} else {
		fmt.Fprintln(b, "0    CONDITIONAL RESTART CONTROL RECORD")
	}
	for i, record := range r.Restarts {
		fmt.Fprintf(b, "       CRCR IDENTIFIER         %04d\n", i+1)
		switch record.Active {
		case Yes:
			fmt.Fprintln(b, "       CRCR ACTIVE")
		case No:
			fmt.Fprintln(b, "       CRCR NOT ACTIVE")
		}
		if record.EndRBA.Known() {
			fmt.Fprintf(b, "       ENDRBA                  %s\n", record.EndRBA)
		}
		if record.EndLRSN.Known() {
			fmt.Fprintf(b, "       ENDLRSN                 %s\n", record.EndLRSN)
		}
	}
	fmt.Fprintln(b, "0    CHECKPOINT QUEUE")
	for _, checkpoint := range r.Checkpoints {
		if !checkpoint.At.IsZero() {
			fmt.Fprintf(b, "       TIME OF CHECKPOINT      %s\n", checkpoint.At.Format(logTimeLayout))
		}
		fmt.Fprintf(b, "       BEGIN CHECKPOINT RBA    %s\n", checkpoint.Start)
		fmt.Fprintf(b, "       END CHECKPOINT RBA      %s\n", checkpoint.End)
	}
	fmt.Fprintln(b, " CSQJ200I CSQJU004 PRINT LOG MAP UTILITY PROCESSING COMPLETED SUCCESSFULLY")
}
