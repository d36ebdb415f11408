package zos_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/core/observe/zos"
)

// syslog is a transcript block with the z/OS system log of a system that runs several
// members. It includes wrapped lines and output of other programs.
const syslog = `>>> SYSLOG QMA1
N 4000000 SYSA     2026148 01:00:01.10 STC00123 00000090  CSQE120I !QMBK CSQELBK1 Backup of structure APPSTR1 started at RBA=000000529193
N 4000000 SYSA     26148 01:00:02.10 STC00123 00000090  CSQE121I !QMBK CSQELBK1 Backup of structure APPSTR1 completed at RBA=00000089C1E1, size 3 MB
N 4000000 SYSA     26148 01:10:00.00 STC00120 00000090  CSQE217I !QMA1 CSQEDSS2 SMDS(QMA1) CFSTRUCT(APPSTR1) data set MQP.QMA1.APPSTR1.SMDS expansion
S                                                       was successful, 180 pages added, total pages 1980
N 4000000 SYSA     26148 01:10:01.00 STC00121 00000090  CSQE219I !QMA2 CSQEDSS4 Extents refreshed for SMDS(QMA1) CFSTRUCT(APPSTR1), PAGES ADDED -180
N 4000000 SYSA     26148 01:10:01.50 JOB00009 00000090  IEF403I PAYROLL - STARTED - TIME=01.10.01
S                                                       SECRET
N 4000000 SYSA     26148 01:11:00.00 STC00123 00000090 *CSQE222E !QMBK CSQEDSA1 Dynamic allocation of SMDS(QMA1) CFSTRUCT(APPSTR1) failed, rc=00000004 reason=02540000
N 4000000 SYSA     26148 01:11:00.20 STC00123 00000090  CSQE106E !QMBK CSQELBK1 Unable to backup structure APPSTR1, reason=00C50D00
N 4000000 SYSA     26148 01:12:00.00 STC00120 00000090  CSQE213I !QMA1 CSQEDSS2 SMDS(QMA1) CFSTRUCT(APPSTR1) data set MQP.QMA1.APPSTR1.SMDS is now 92% full
N 4000000 SYSA     26148 01:13:00.00 STC00120 00000090  CSQE241I !QMA1 CSQEDSA2 SMDS(QMA1) CFSTRUCT(APPSTR1) now has STATUS(FAILED)
N 4000000 SYSA     26148 01:14:00.00 STC00120 00000090  CSQJ002I !QMA1 END OF ACTIVE LOG DATA SET DSNAME=MQP.QMA1.LOGCOPY1.DS01, STARTRBA=000000001000 ENDRBA=000000001FFF
`

// Members on the same system share a log, so QMA1 and QMBK both return it. Each MQ
// message must be parsed once and attributed to the member whose command prefix (!QMA1)
// it has.
func TestMessages(t *testing.T) {
	text := syslog + strings.Replace(syslog, "SYSLOG QMA1", "SYSLOG QMBK", 1)
	g := readGroup(t, groupTranscript(text), zos.Messages)
	// Owner is the member that owns the shared message data set (SMDS) in the message.
	// Value is one expected entry of Event.Values, as NAME=value.
	type event struct{ Member, ID, At, Structure, Owner, DataSet, Value string }
	want := []event{
		{"QMBK", "CSQE120I", "01:00:01.100", "APPSTR1", "", "", "RBA=000000529193"},
		{"QMBK", "CSQE121I", "01:00:02.100", "APPSTR1", "", "", "SIZE=3"},
		{"QMA1", "CSQE217I", "01:10:00", "APPSTR1", "QMA1", "MQP.QMA1.APPSTR1.SMDS", "PAGES=180"},
		{"QMA2", "CSQE219I", "01:10:01", "APPSTR1", "QMA1", "", "PAGES=-180"},
		{"QMBK", "CSQE222E", "01:11:00", "APPSTR1", "QMA1", "", "REASON=02540000"},
		{"QMBK", "CSQE106E", "01:11:00.200", "APPSTR1", "", "", "REASON=00C50D00"},
		{"QMA1", "CSQE213I", "01:12:00", "APPSTR1", "QMA1", "MQP.QMA1.APPSTR1.SMDS", "PERCENT=92"},
		{"QMA1", "CSQE241I", "01:13:00", "APPSTR1", "QMA1", "", "STATUS=FAILED"},
		{"QMA1", "CSQJ002I", "01:14:00", "", "", "MQP.QMA1.LOGCOPY1.DS01", "ENDRBA=000000001FFF"},
	}
	var got []event
	for i, e := range g.Events {
		value := ""
		if i < len(want) {
			name, _, _ := strings.Cut(want[i].Value, "=")
			value = name + "=" + e.Values[name]
		}
		got = append(got, event{e.Member, e.ID, strings.TrimPrefix(e.At.String(), "2026-05-28 "), e.Structure, e.Owner, e.DataSet, value})
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
	if n := len(g.EventsOf("CSQE217", "CSQE218")); n != 1 {
		t.Errorf("got %d expansion messages, want 1", n)
	}
	if total := g.EventsOf("CSQE217")[0].Number("TOTAL"); total != zos.KnownNumber(1980) {
		t.Errorf("total pages = %v, want 1980", total)
	}
}

// A message that is wrapped onto a second line must be joined again, wherever it is
// split. In each layout, the two %s stand for the two parts, and 521 is the number
// (connect ID) with which z/OS links them.
func TestWrappedMessages(t *testing.T) {
	const want = "!QMA1 CSQERCF2 Recovery of structure APPSTR1 failed, reason=00C5005B"
	words := strings.Fields(want)
	for name, layout := range map[string]string{
		"job log":                          "01.59.00 STC00123  %s  521\n   521             %s\n01.59.01 STC00123  $HASP375 X",
		"control column":                   " 01.59.00 S0000123 *%s  521\n    521             %s",
		"first line lacks the connect ID":  "01.59.00 STC00123  %s\n   521             %s",
		"no margin":                        "01.59.00 %s  521\n%s",
		"single blanks":                    "01.59.00 STC00123 %s 521\n521 %s",
		"interleaved with another message": "01.59.00 STC00123  %s  521\n01.59.00 STC00123  IXL014I X  522\n   521             %s\n   522             Y",
		"SYSLOG":                           "MR0000000 SYSA     26148 01:59:00.00 STC00123 00000090  %s 521\nER      521 00000090  %s",
	} {
		for i := 1; i < len(words); i++ {
			log := fmt.Sprintf(layout, "CSQE158E "+strings.Join(words[:i], " "), strings.Join(words[i:], " "))
			g := readGroup(t, groupTranscript(">>> SYSLOG QMA1\n"+jobLogDate+log+"\n"), zos.Messages)
			if len(g.Events) != 1 || g.Events[0].Text != want || g.Events[0].When() != "at 2026-05-28 01:59:00" {
				t.Errorf("%s, wrapped after word %d: got %+v, want one message with text %q", name, i, g.Events, want)
			}
		}
	}
}
