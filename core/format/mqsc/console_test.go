package mqsc_test

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/core/format/mqsc"
)

// These tests parse responses as they appear on a z/OS console or in a log, where each
// line has a prefix. The layouts are those of published output (docs/development/evidence.md), except
// for those in TestLogsListAcrossLines. Names and values are invented.

// singleReply parses text and returns its only reply.
func singleReply(t *testing.T, text string) mqsc.Reply {
	t.Helper()
	response, err := mqsc.ParseReplies([]byte(text))
	if err != nil || len(response.Replies) != 1 || response.Fault() != "" {
		t.Fatalf("ParseReplies = %+v, %v; want one reply and no fault", response, err)
	}
	return response.Replies[0]
}

// Reports are parsed from a job log, in which each continuation line starts with the
// number (101 to 104) that ends the first line of its message.
func TestJobLogReports(t *testing.T) {
	messages := singleReply(t, `01.00.00 STC00123  CSQJ370I QMA1 LOG status report ...  101
   101             Copy %Full PPRC DSName
   101              1      40  NO   QMA1.LOGCOPY1.DS001
   101              2               Inactive
   101             Restarted at 2026-01-28 02:00:00 using RBA=0000000000000000
   101             Latest RBA=0000000000200000
   101             Offload task is AVAILABLE
   101             Full logs to offload - 0 of 4
01.00.00 STC00123  CSQJ322I QMA1 DISPLAY SYSTEM report ...  102
   102             Parameter   Initial value          SET value
   102             ----------- ---------------------- ----------------------
   102             STATIME     30                     5.00
   102             OTMACON
   102               GROUP
   102               TPIPEPFX  CSQ
   102             End of SYSTEM report
01.00.00 STC00123  CSQI010I QMA1 Page set usage ...  103
   103             Page Buffer   Total   Unused  Persistent NonPersist Expansion    Encr-
   103              set  pool    pages    pages  data pages data pages        count   ypt
   103             _  0     0     2000     1950          50          0 USER       0   NO
   103              End of page set report
01.00.00 STC00123  CSQI024I QMA1 CSQIDUSE Restart RBA for system as  104
   104             configured=0000000000100000
`).Messages
	wantStatus := mqsc.LogStatus{
		Copies:    []mqsc.LogCopy{{Copy: "1", Full: "40", DataSet: "QMA1.LOGCOPY1.DS001"}},
		Restarted: "2026-01-28 02:00:00", RestartRBA: "0000000000000000", LatestRBA: "0000000000200000",
		Offload: "AVAILABLE", ToOffload: "0", Total: "4",
	}
	if diff := cmp.Diff(wantStatus, messages[0].LogStatus()); diff != "" {
		t.Error(diff)
	}
	wantSettings := []mqsc.Setting{{Name: "STATIME", Initial: "30", Set: "5.00", Changed: true}, {Name: "TPIPEPFX", Initial: "CSQ"}}
	if diff := cmp.Diff(wantSettings, messages[1].Settings()); diff != "" {
		t.Error(diff)
	}
	if table, ok := messages[2].ReadTable(); !ok || !messages[2].Ended() || table.Get(table.Rows[0], "UNUSED") != "1950" {
		t.Errorf("page set table = %+v, %v; want a complete table with 1950 unused pages", table, ok)
	}
	if got := messages[3].RestartRBA(); got != "0000000000100000" {
		t.Errorf("restart RBA = %q, want 0000000000100000", got)
	}
}

// The line prefixes of the SDSF log viewer and of the system log (SYSLOG) do not affect
// the parsed object.
func TestConsolePrefixesAreIgnored(t *testing.T) {
	for name, text := range map[string]string{
		"SDSF": `RESPONSE=SYSA      CSQM293I QMA1 CSQMDRTC 1 SMDSCONN FOUND MATCHING REQUEST
RESPONSE=CRITERIA
RESPONSE=SYSA      CSQM201I QMA1 CSQMDRTC  DISPLAY SMDSCONN DETAILS
RESPONSE=SYSA      SMDSCONN(QMA2)
RESPONSE=SYSA      STATUS(OPEN)
RESPONSE=SYSA       END SMDSCONN DETAILS
`,
		"SYSLOG": `MR0000000 SYSA     26148 01:00:00.00 *AXR01SA 00000080  CSQM201I QMA1 CSQMDRTC  DISPLAY SMDSCONN DETAILS 101
DR                                        101 000000A0  SMDSCONN(QMA2)
DR                                        101 000000A0  STATUS(OPEN)
ER                                        101 000000A0   END SMDSCONN DETAILS
`,
	} {
		want := []mqsc.Object{{Message: "CSQM201I", Attributes: []mqsc.Attribute{{Name: "SMDSCONN", Value: "QMA2"}, {Name: "STATUS", Value: "OPEN"}}}}
		if diff := cmp.Diff(want, singleReply(t, text).Objects); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}

// The list of queue managers in the LOGS attribute is the same wherever the lines are
// wrapped.
func TestLogsListAcrossLines(t *testing.T) {
	for _, list := range []string{"\nQMA1\nQM2\nQMBK\n", "QMA1\n   QM2\n   QMBK", "QMA1,\nQM2 ,\nQMBK", "QMA1,QM2 ,QM\nBK"} {
		reply := singleReply(t, "CSQM201I QMA1 CSQMDRTC DISPLAY CFSTATUS DETAILS\nCFSTATUS(A)\nLOGS("+list+")\n")
		if got := reply.Objects[0].List("LOGS"); !slices.Equal(got, []string{"QMA1", "QM2", "QMBK"}) {
			t.Errorf("LOGS(%q) = %q, want QMA1, QM2 and QMBK", list, got)
		}
	}
}
