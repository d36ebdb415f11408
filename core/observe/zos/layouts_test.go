package zos_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/observe/zos"
)

// DISPLAY GROUP must parse with or without separator lines, in upper or mixed case, and
// with the extra report that OBSMSGS(YES) adds.
func TestGroupLayouts(t *testing.T) {
	const published = `CSQ5100I M60A DISPLAY GROUP REPORT ...
CSQ5102I M60A QUEUE MANAGERS IN GROUP QSG1
---------------------------------------------------------
NAME NUM PREFIX   STATUS     VER  DB2  CONNECTION
---- --- -------- ---------- ---- ---- ----------
M60A   1 M60A     ACTIVE      600 D7S1 ACTIVE
M60B   2 +CSQ2    INACTIVE    600 D7S1
M60C   3 !M60C#1@ FAILED      600 D7S2
M60D  31 M60D     CREATED
M60E   4 M60E     ACTIVE      910 D7S1 PENDING
---------------------------------------------------------
END OF QUEUE MANAGERS REPORT
`
	// Each entry has a member's name, number, prefix, status, version and Db2 connection.
	want := []string{"M60A 1 M60A ACTIVE 600 ACTIVE", "M60B 2 +CSQ2 INACTIVE 600 ", "M60C 3 !M60C#1@ FAILED 600 ", "M60D 31 M60D CREATED  ", "M60E 4 M60E ACTIVE 910 PENDING"}
	obsolete := "CSQ5103I M60A OBSOLETE MESSAGES IN DB2\nLEID\n------------------------\nC1C2C3C4C5C6C7C8C9CACBCC\nEND OF OBSOLETE MESSAGES REPORT\n"
	for name, body := range map[string]string{
		"as published by IBM": published,
		"mixed case": strings.NewReplacer("QUEUE MANAGERS IN GROUP", "Queue managers in group", "END OF QUEUE MANAGERS REPORT",
			"End of queue managers report").Replace(published),
		"no separator lines around the table": strings.ReplaceAll(published, "---------------------------------------------------------\n", ""),
		"obsolete messages":                   published + obsolete,
		"connect ids":                         strings.NewReplacer("REPORT ...", "REPORT ... 417", "GROUP QSG1", "GROUP QSG1 418").Replace(published),
		"response of the command server":      "CSQN205I   COUNT=      14, RETURN=00000000, REASON=00000000\n" + published + "CSQ9022I M60A CSQ5DISP ' DISPLAY GROUP' NORMAL COMPLETION\n",
		"echoed command":                      "M60A DIS GROUP OBSMSGS(YES)\n" + published,
		"padded group name":                   strings.Replace(published, "GROUP QSG1", "GROUP QSG1 ", 1),
	} {
		t.Run(name, func(t *testing.T) {
			g := readGroup(t, []byte(">>> QSG QSG1 zos\n>>> MQSC QSG1: DISPLAY GROUP\n"+body), zos.Structures)
			var got []string
			for _, m := range g.Members {
				got = append(got, fmt.Sprintf("%s %d %s %s %s %s", m.Name, m.Number.Value, m.Prefix, m.Status, m.Version, m.DB2Connection))
			}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Error(diff)
			}
		})
	}
}

// Every documented status must parse, regardless of case and padding.
func TestStatusValues(t *testing.T) {
	withStatus := func(kind, attributes string) []byte {
		return groupTranscript(">>> MQSC QSG1: DISPLAY CFSTATUS TYPE(" + kind + ")\nCSQM201I !QMA1 CSQMDRTC DIS CFSTATUS DETAILS\nCFSTATUS(APPSTR1)\nTYPE(" + kind + ")\n" + attributes + "\nEND CFSTATUS DETAILS\n")
	}
	structure := func(g zos.Group) zos.Structure { s, _ := g.Structure("APPSTR1"); return *s }
	for kind, statuses := range map[string]string{
		"SUMMARY": "ACTIVE FAILED NOTFOUND INBACKUP INRECOVER UNKNOWN",
		"BACKUP":  "ACTIVE FAILED NONE INBACKUP INRECOVER UNKNOWN",
		"CONNECT": "ACTIVE FAILED NONE UNKNOWN",
		"SMDS":    "NOTFOUND NEW EMPTY ACTIVE FAILED INRECOVER RECOVERED",
	} {
		for status := range strings.FieldsSeq(statuses) {
			for _, printed := range []string{status, strings.ToLower(status), " " + status + " "} {
				var got zos.Status
				switch kind {
				case "SUMMARY":
					got = structure(readGroup(t, withStatus(kind, "STATUS("+printed+")"), zos.Structures)).Status
				case "BACKUP":
					got = structure(readGroup(t, withStatus(kind, "STATUS("+printed+")"), zos.Backups)).Backup.Status
				case "CONNECT":
					got = structure(readGroup(t, withStatus(kind, "QMNAME(QMA1)\nSTATUS("+printed+")"), zos.Connections)).Connections[0].Status
				case "SMDS":
					g := readGroup(t, withStatus(kind, "SMDS(QMA1)\nSTATUS("+printed+")"), zos.DataSets)
					if d, ok := g.DataSet("APPSTR1", "QMA1"); ok {
						got = d.Status
					}
				}
				if string(got) != status {
					t.Errorf("TYPE(%s): STATUS(%s) parsed as %q, want %q", kind, printed, got, status)
				}
			}
		}
	}
}

// A failed display (CSQM294I, CSQM295I) must cause a finding instead of looking like an
// empty result.
func TestFailedDisplay(t *testing.T) {
	const abnormalEnd = "CSQ9023E !QMA1 CSQMDRTC ' DIS CFSTATUS' ABNORMAL COMPLETION\n"
	for name, body := range map[string]string{
		"Db2 is unavailable":                  "CSQM294I !QMA1 CSQMDRTC CANNOT GET INFORMATION FROM DB2\n" + abnormalEnd,
		"unexpected error":                    "CSQM295I !QMA1 CSQMDRTC UNEXPECTED ERROR DURING DISPLAY\n" + abnormalEnd,
		"the command server returns an error": "CSQN205I   COUNT=       2, RETURN=0000000C, REASON=00000008\n" + abnormalEnd,
	} {
		g := readGroup(t, groupTranscript(">>> MQSC QSG1: DISPLAY CFSTATUS TYPE(BACKUP)\n"+body), zos.Backups)
		if len(g.Structures) > 0 || !hasFinding(g, finding.ResponseInvalid, "ended abnormally") {
			t.Errorf("%s: structures = %v, findings = %v; want no structures and a finding about the failure", name, g.Structures, g.Findings)
		}
	}
	// An empty result is a valid response.
	g := readGroup(t, groupTranscript(">>> MQSC QSG1: DISPLAY CFSTATUS TYPE(BACKUP)\nCSQM297I !QMA1 CSQMDRTC NO CFSTATUS FOUND MATCHING REQUEST CRITERIA\nCSQ9022I !QMA1 CSQMDRTC ' DIS CFSTATUS' NORMAL COMPLETION\n"), zos.Backups)
	for _, f := range g.Findings {
		if strings.Contains(f.Message, "TYPE(BACKUP)") {
			t.Errorf("unexpected finding for an empty result: %+v", f)
		}
	}
}

// The console repeats a command before its response. That line looks like an object with
// a wildcard name, and must not become a structure or data set.
func TestEchoedCommandIsIgnored(t *testing.T) {
	for command, body := range map[string]string{
		"CFSTATUS(*) TYPE(BACKUP) WHERE(BKUPSIZE LT 4)": "CFSTATUS(APPSTR1)\nTYPE(BACKUP)\nSTATUS(ACTIVE)",
		"CFSTATUS(APP*) TYPE(BACKUP)":                   "CFSTATUS(APPSTR1)\nTYPE(BACKUP)\nSTATUS(ACTIVE)",
	} {
		g := readGroup(t, groupTranscript(">>> MQSC QSG1: DISPLAY CFSTATUS TYPE(BACKUP)\n!QMA1 DIS "+command+"\nCSQM201I !QMA1 CSQMDRTC DIS CFSTATUS DETAILS 284\n"+body+"\nEND CFSTATUS DETAILS\n"), zos.Backups)
		if len(g.Structures) != 1 || g.Structures[0].Name != "APPSTR1" || g.Structures[0].Backup.Status != zos.Active {
			t.Errorf("%s: structures = %+v, want only APPSTR1 with an active backup", command, g.Structures)
		}
	}
	g := readGroup(t, groupTranscript(">>> MQSC QSG1: DISPLAY CFSTRUCT\nCFSTRUCT(APPSTR1) CFLEVEL(5) OFFLOAD(SMDS)\n>>> MQSC QSG1: DISPLAY SMDS\n!QMA1 DIS SMDS(*) CFSTRUCT(APPSTR1) ALL\n"+
		"CSQM201I !QMA1 CSQMDRTC DIS SMDS DETAILS\nSMDS(QMA1)\nCFSTRUCT(APPSTR1)\nDSBUFS(DEFAULT)\nDSEXPAND(DEFAULT)\nEND SMDS DETAILS\n"), zos.DataSets)
	if len(g.DataSets) != 1 || g.DataSets[0].Owner != "QMA1" {
		t.Errorf("data sets = %+v, want only that of QMA1", g.DataSets)
	}
}

// System log messages must be parsed into their ID, structure and values. The messages
// are those that IBM's manual shows for RECOVER and BACKUP. They include a wrapped
// message, a highlighted one (*), a prompt (*07), and one with a connect ID (214).
func TestMessageLayouts(t *testing.T) {
	const log = `>>> SYSLOG QMA1
N 4000000 SYSA     2026148 04:00:00.00 STC00123 00000090  CSQE104I !QMA1 CSQERCFS RECOVER task initiated for structure APP3
N 4000000 SYSA     2026148 04:00:00.10 STC00123 00000090  CSQE132I !QMA1 CSQERRPB Structure recovery started, using log range from LRSN=CC56D01026CC
S                                                                 to LRSN=CC56DC368924
N 4000000 SYSA     2026148 04:02:22.00 STC00123 00000090  CSQE130I !QMA1 CSQERCF2 Recovery of structure APP3 started, using QMA2 log range from RBA=000EE86D902E to RBA=000EF5E8E4DC
N 4000000 SYSA     2026148 04:02:29.00 STC00123 00000090  CSQE131I !QMA1 CSQERCF2 Recovery of structure APP3 completed
N 4000000 SYSA     2026148 04:03:00.00 STC00123 00000090 *CSQE035E !QMA1 CSQEQSR1 STRUCTURE APLC4 IN FAILED STATE, RECOVERY NEEDED
M 4000000 SYSA     2026148 04:03:01.00 STC00123 00000090  CSQE007I !QMA1 EEPLSTRFAILURE EVENT RECEIVED FOR 214
D                                         214 00000090  STRUCTURE APLC4 CONNECTION NAME CSQEQSG1M60B02
N 4000000 SYSA     2026148 04:04:00.00 STC00123 00000090 *07 CSQJ008E !QMA1 NEEDED ARCHIVE VOLUME, DSNAME=MQP.QMA1.ARC1.A0000007
N 4000000 SYSA     2026148 04:05:00.00 STC00123 00000090  CSQJ077E !QMA1 LOG OR BSDS READ ERROR FOR QMGR QMA2, REASON CODE=00D10901
N 4000000 SYSA     2026148 04:05:00.10 STC00123 00000090  CSQE158E !QMA1 CSQERCFT Recovery of structure APP3 failed, reason=00D10901
N 4000000 SYSA     2026148 04:06:00.00 STC00123 00000090  CSQJ110E !QMA1 LAST COPY1 ACTIVE LOG DATA SET IS 15 PERCENT FULL
N 4000000 SYSA     2026148 04:07:00.00 STC00123 00000090  CSQE217I !QMA1 CSQEDSS2 EXPANSION OF SMDS(QMA1) CFSTRUCT(APP3) DATA SET MQP.QMA1.APP3.SMDS WAS SUCCESSFUL, 180 PAGES ADDED, TOTAL PAGES 1980
`
	// Name and Value are one expected entry of Event.Values.
	type parsedEvent struct{ ID, Structure, Name, Value string }
	want := []parsedEvent{
		{"CSQE104I", "APP3", "", ""},
		{"CSQE132I", "", "LRSN", "CC56DC368924"},
		{"CSQE130I", "APP3", "RBA", "000EF5E8E4DC"},
		{"CSQE131I", "APP3", "", ""},
		{"CSQE035E", "APLC4", "", ""},
		{"CSQE007I", "APLC4", "", ""},
		{"CSQJ008E", "", "DSNAME", "MQP.QMA1.ARC1.A0000007"},
		{"CSQJ077E", "", "CODE", "00D10901"},
		{"CSQE158E", "APP3", "REASON", "00D10901"},
		{"CSQJ110E", "", "PERCENT", "15"},
		{"CSQE217I", "APP3", "TOTAL", "1980"},
	}
	for name, text := range map[string]string{"mixed case": log, "capitals": strings.ToUpper(log)} {
		g := readGroup(t, groupTranscript(text), zos.Messages)
		var got []parsedEvent
		for i, e := range g.Events {
			event := parsedEvent{ID: e.ID, Structure: e.Structure}
			if i < len(want) && want[i].Name != "" {
				event.Name, event.Value = want[i].Name, e.Values[want[i].Name]
			}
			got = append(got, event)
			if e.At.IsZero() || strings.Contains(e.Text, "214") {
				t.Errorf("%s: time = %s, text = %q; want a time, and a text without the connect ID", name, e.At, e.Text)
			}
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}

// The manual's DISPLAY USAGE and DISPLAY LOG reports must parse with 12- and 16-digit
// positions, in upper case, and with connect IDs.
func TestReportLayouts(t *testing.T) {
	const usage = `CSQI070I +QMA1 Data set usage ...
Data set  RBA/LRSN          DSName
Log, oldest with active unit of work
          000000056000      MQP.QMA1.LOGCOPY1.DS01
Log, oldest for page set recovery
          000000052000      MQP.QMA1.LOGCOPY1.DS01
Log, oldest for CF structure recovery
          B7133C7222C5      MQP.QMA1.LOGCOPY1.DS02
End of data set report
CSQI024I +QMA1 CSQIDUSE Restart RBA for system as configured=000000050000
CSQI025I +QMA1 CSQIDUSE Restart RBA including offline page sets=00000004A000
CSQ9022I +QMA1 CSQIDUSE ' DISPLAY USAGE' NORMAL COMPLETION
`
	const logs = `CSQJ322I +QMA1 DISPLAY LOG report ...
Parameter   Initial value          SET value
----------- ---------------------- ----------
INBUFF      60
MAXARCH     500                    1000
COMPLOG     NONE
OFFLOAD     YES
End of LOG report
CSQJ370I +QMA1 LOG status report ...
Copy %Full DSName
1     68   MQM2.LOGCOPY1.DS01
2     68   MQM2.LOGCOPY2.DS01
Restarted at 2026-01-10 09:58:41 using RBA=000000012000
Latest RBA=000000012390
Offload task is AVAILABLE
Full logs to offload - 0 of 8
`
	wide := strings.NewReplacer("000000056000", "0000000000056000", "000000052000", "0000000000052000", "000000050000", "0000000000050000", "00000004A000", "000000000004A000",
		"000000012000", "0000000000012000", "000000012390", "0000000000012390", "B7133C7222C5", "00B7133C7222C500")
	for name, text := range map[string]string{"12 digits": usage + logs, "16 digits": wide.Replace(usage + logs), "capitals": strings.ToUpper(usage + logs), "connect ids": strings.ReplaceAll(usage+logs, " ...\n", " ... 312\n")} {
		g := readGroup(t, groupTranscript(">>> MQSC QMA1: DISPLAY USAGE TYPE(DATASET)\n"+text[:strings.Index(text, "CSQJ322I")]+">>> MQSC QMA1: DISPLAY LOG\n"+text[strings.Index(text, "CSQJ322I"):]), zos.Usage|zos.Logs)
		m, _ := g.Member("QMA1")
		u, log := m.Usage, m.Log
		if !u.Known || u.Restart.Value() != 0x50000 || !u.HasOffline || u.RestartOffline.Value() != 0x4A000 || u.Unit.From.Value() != 0x56000 || u.PageSets.From.Value() != 0x52000 {
			t.Errorf("%s: log usage differs from the report: got %+v", name, u)
		}
		if !u.Structures.Printed || !strings.Contains(u.Structures.From.String(), "B7133C7222C5") || u.Structures.DataSet != "MQP.QMA1.LOGCOPY1.DS02" {
			t.Errorf("%s: structure row differs from the report: got %+v", name, u.Structures)
		}
		if !log.Known || log.Parameters["MAXARCH"] != "1000" || m.ArchiveCapacity() != zos.KnownNumber(1000) ||
			log.Latest.Value() != 0x12390 || log.Total != zos.KnownNumber(8) || log.ToOffload != zos.KnownNumber(0) || log.Suspended != zos.No ||
			len(log.Copies) != 2 || log.Copies[1].Full != zos.KnownNumber(68) || log.StartedAt.String() != "2026-01-10 09:58:41" {
			t.Errorf("%s: log status differs from the report: got %+v", name, log)
		}
	}
}

// The manual's report on shared message data sets (DISPLAY USAGE TYPE(SMDS)) must parse
// with and without the underscore that its sample has before the structure name.
func TestSMDSUsageLayouts(t *testing.T) {
	const report = `CSQE280I +QMA1 SMDS usage ...
Application  Offloaded  Total  Total data  Used data  Used
structure     messages  blocks     blocks     blocks  part
_APPSTR1          1523     200        198        150   75%
End of SMDS usage report
CSQE285I +QMA1 SMDS buffer usage ...
Application  Block  --------- Buffers ---------  Reads  Lowest  Wait
structure     size  Total In use  Saved   Empty  saved    free  rate
_APPSTR1      256K    100      0     98       2    12%      45    0%
End of SMDS buffer usage report
`
	want := zos.SpaceUsage{Known: true, Messages: zos.KnownNumber(1523), Total: zos.KnownNumber(200), Data: zos.KnownNumber(198), Used: zos.KnownNumber(150), UsedPercent: zos.KnownNumber(75)}
	for name, text := range map[string]string{
		"published": report, "no underscore": strings.ReplaceAll(report, "_APPSTR1", " APPSTR1"), "capitals": strings.ToUpper(report),
		"connect id": strings.ReplaceAll(report, "usage ...", "usage ... 417"),
	} {
		g := readGroup(t, groupTranscript(">>> MQSC QSG1: DISPLAY CFSTRUCT\nCFSTRUCT(APPSTR1) CFLEVEL(5) OFFLOAD(SMDS)\n>>> MQSC QMA1: DISPLAY USAGE TYPE(SMDS)\n"+text), zos.DataSets)
		d, ok := g.DataSet("APPSTR1", "QMA1")
		if !ok {
			t.Errorf("%s: no data set; %v", name, g.Findings)
			continue
		}
		if diff := cmp.Diff(want, d.Usage); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
		if d.Buffers.LowestFree != zos.KnownNumber(45) || d.Buffers.Saved != zos.KnownNumber(98) || d.Buffers.BlockBytes != zos.KnownNumber(256<<10) {
			t.Errorf("%s: buffers = %+v, want LowestFree 45, Saved 98 and blocks of 256K", name, d.Buffers)
		}
	}
	// If the member has no data set, its usage is unknown, not 0 percent.
	g := readGroup(t, groupTranscript(">>> MQSC QSG1: DISPLAY CFSTRUCT\nCFSTRUCT(APPSTR1) CFLEVEL(5) OFFLOAD(SMDS)\n>>> MQSC QMA1: DISPLAY USAGE TYPE(SMDS)\nCSQE280I +QMA1 SMDS usage ...\nEnd of SMDS usage report\n"), zos.DataSets)
	if d, ok := g.DataSet("APPSTR1", "QMA1"); ok && (d.Usage.Known || d.Usage.UsedPercent.Known) {
		t.Errorf("usage without a data set: %+v", d.Usage)
	}
}
