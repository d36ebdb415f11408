package zos_test

import (
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/observe/zos"
)

// A hold is an operator's request to keep logs. It expires according to the clock of the
// queue-sharing group, and never if its end time is invalid.
func TestHolds(t *testing.T) {
	const transcriptHead = ">>> CLOCK 2026-05-28T02:00:00+02:00\n>>> QSG QSG1 zos\n>>> MEMBER QMA1 QSG1 active\n" +
		">>> MQSC QSG1: DISPLAY GROUP\nCSQ5100I !QMA1 DISPLAY GROUP REPORT ...\n"
	tests := []struct {
		name       string
		holdsBlock string       // the response to the HOLD query, in transcript format
		want       string       // the expected hold, as "TARGET hold ID REASON [DATA SET]"; empty if none
		code       finding.Code // code of the expected finding; empty if none is expected
	}{
		{"hold on the group", ">>> HOLD QSG1: holds\nID,SINCE,UNTIL,LIBRARY,SEGMENT,REASON\n7,2026-05-27T08:00:00Z,,,,case 4711\n", "QSG1 hold 7 \"case 4711\" []", ""},
		{"hold on a member's data set", ">>> HOLD QMA1: holds\nID,UNTIL,SEGMENT,REASON\n8,2026-06-01T00:00:00Z,mqp.qma1.arc1.a0000007,audit\n",
			"QMA1 hold 8 \"audit\" [MQP.QMA1.ARC1.A0000007]", ""},
		{"an expired hold is dropped", ">>> HOLD QMA1: holds\nID,UNTIL,SEGMENT,REASON\n8,2026-05-28T00:00:00Z,,audit\n", "", ""},
		{"invalid end time", ">>> HOLD QMA1: holds\nID,UNTIL,SEGMENT,REASON\n8,soon,,audit\n", "QMA1 hold 8 \"audit\" []", finding.ResponseInvalid},
		{"missing columns", ">>> HOLD QMA1: holds\nID,REASON\n8,audit\n", "", finding.ResponseInvalid},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			g := readGroup(t, []byte(transcriptHead+test.holdsBlock), zos.Holds)
			var got []string
			for _, h := range g.Holds {
				got = append(got, h.On+" "+h.String()+" ["+h.Segment+"]")
			}
			if strings.Join(got, ";") != test.want {
				t.Errorf("holds %q, want %q", got, test.want)
			}
			gotCode := finding.Code("")
			for _, f := range g.Findings {
				if strings.Contains(f.Message, "HOLD") || strings.Contains(f.Message, "hold") {
					gotCode = f.Code
				}
			}
			if gotCode != test.code {
				t.Errorf("findings = %v, want code %q about the hold", g.Findings, test.code)
			}
		})
	}
}

// A hold cannot expire if the current time is unknown.
func TestHoldWithoutClock(t *testing.T) {
	g := readGroup(t, []byte(">>> QSG QSG1 zos\n>>> HOLD QSG1: holds\nID,UNTIL,SEGMENT,REASON\n8,2020-01-01T00:00:00Z,,audit\n"), zos.Holds)
	if len(g.Holds) != 1 || !g.Holds[0].Until.Equal(time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)) {
		t.Errorf("holds = %v, want one hold that ends on 2020-01-01", g.Holds)
	}
}

// A page set note is an operator's record of the log position (RBA) at which the page
// sets, which store the queues, were backed up. Three notes with the same RBA count as
// one backup if they are an hour apart (the backup job was rerun), and as three if they
// are a day apart (the queue manager was idle).
func TestPageSetNotesWithTheSameRBA(t *testing.T) {
	for apart, want := range map[time.Duration]int{time.Hour: 1, 24 * time.Hour: 3} {
		g := zos.Group{Observed: time.Date(2026, time.May, 28, 2, 0, 0, 0, time.UTC)}
		for i := range 3 {
			g.Notes = append(g.Notes, agentstate.Note{On: "QMBK", Kind: agentstate.PageSetBackup, At: g.Observed.Add(-time.Duration(i) * apart), Position: "0000000000001000"})
		}
		if notes, backups := g.PageSetNotes("QMBK", 2 /* limit on distinct RBAs */); len(notes) != 3 || backups != want {
			t.Errorf("%s apart: %d notes for %d backups, want 3 for %d", apart, len(notes), backups, want)
		}
	}
}

func TestNoteAppliesToItsGroup(t *testing.T) {
	for text, want := range map[string]bool{"": true, "qsg=qsg1": true, "qsg=QSG2": false} {
		if got := (agentstate.Note{Text: text}).AppliesTo("QSG1"); got != want {
			t.Errorf("%q: got %t", text, got)
		}
	}
}
