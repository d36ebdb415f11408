package journal

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/ibmi"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/space"
	"github.com/mqhk/mqhk/plugins/internal/plantest"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Each case changes ordersTranscript (see journal_test.go) or a setting, and lists the
// expected findings as "code: substring of the text".
//
// In the transcript, AMQA000006 is the attached receiver. DISPLAY QMSTATUS shows the
// startup recovery point in AMQA000005 (RECLOG) and the media recovery point in
// AMQA000003 (MEDIALOG). The settings are thresholds for findings:
//   - lag_warning_segments: how many receivers a recovery point may lag behind the attached one;
//   - lag_warning_age: how old the journal entry of a recovery point may be.
func TestFindings(t *testing.T) {
	conservative := recovery.RetentionRule{Strategy: recovery.Conservative, Unsaved: recovery.DeleteUnsaved}
	messagesHeader := ">>> SQL QM1: QSYS2.MESSAGE_QUEUE_INFO\nMESSAGE_QUEUE_LIBRARY,MESSAGE_QUEUE_NAME,MESSAGE_ID,MESSAGE_TIMESTAMP,MESSAGE_TEXT\n"
	historyHeader := ">>> HISTORY QM1: segments\nAT,KIND,LIBRARY,SEGMENT,POSITION\n"
	tests := []struct {
		name       string
		transcript string
		settings   map[string]any
		want       []string
	}{
		{"healthy", ordersTranscript, nil, nil},
		{"the system deletes receivers", edit(t, ordersTranscript, "QSYS,NO,", "QSYS,YES,"), nil, []string{"others-may-delete: QM1: QMQM1/AMQAJRN has DLTRCV(*YES)"}},
		{"a message reports a receiver name clash", ordersTranscript + messagesHeader + "QSYS,QSYSOPR,CPI70E3,2026-05-27-16.00.00,AMQAJRN in QMQM1\n", nil,
			[]string{"duplicate-segment-name: CPI70E3 on QSYS/QSYSOPR at 2026-05-27 16:00:00: AMQAJRN in QMQM1"}},
		{"a message reports a damaged object", ordersTranscript + messagesHeader + "QMQM1,QMQMMSG,AMQ7472,2026-05-27-16.00.00,object Q1 damaged\n", nil, []string{"object-damaged: AMQ7472 sent 2026-05-27 16:00:00 object Q1 damaged"}},

		{"the sequence numbers run out", edit(t, ordersTranscript, "501,600", "501,9999999999"), nil, []string{"sequence-near-end: has stopped"}},
		{"lag at the limit", ordersTranscript, map[string]any{"lag_warning_segments": int64(3)}, nil},
		{"media recovery point lags", ordersTranscript, map[string]any{"lag_warning_segments": int64(2)}, []string{
			"media-point-not-moving: the media recovery point is 3 receivers behind the attached receiver (AMQA000003, MEDIALOG of DISPLAY QMSTATUS)",
			"recovery-point-pinned: the media recovery point is kept at AMQA000003 by queue DEEP.Q (depth 500)"}},
		{"both recovery points lag", edit(t, ordersTranscript, "RECLOG(AMQA000005)", "RECLOG(AMQA000004)"), map[string]any{"lag_warning_segments": int64(1)}, []string{
			"restart-point-not-moving: startup recovery point is 2 receivers behind the attached receiver (AMQA000004,",
			"media-point-not-moving: media recovery point is 3 receivers behind",
			"recovery-point-pinned: the media recovery point is kept at AMQA000003 by queue DEEP.Q"}},
		{"unit of work holds the startup recovery point", edit(t, edit(t, ordersTranscript, "RECLOG(AMQA000005)", "RECLOG(AMQA000003)"), "UOWLOG(AMQA000005)", "UOWLOG(AMQA000003)"), map[string]any{"lag_warning_segments": int64(2)}, []string{
			"restart-point-not-moving: startup recovery point is 3 receivers behind",
			"recovery-point-pinned: the startup recovery point is kept at AMQA000003 by unit of work of connection A1B2 (order.exe, started 2026-05-27 14.30.00)",
			"media-point-not-moving: ", "recovery-point-pinned: the media recovery point"}},
		{"the recovery point is older than lag_warning_age", edit(t, ordersTranscript, ">>> MQSC QM1: DISPLAY QMSTATUS\nQMNAME(QM1) STATUS(RUNNING) RECLOG(AMQA000005) MEDIALOG(AMQA000003)\n", ""), map[string]any{"lag_warning_age": 13 * time.Hour}, []string{
			"media-point-not-moving: the recovery point is 3 receivers behind the attached receiver (AMQA000003, AMQJRNINF in QMQM1); its journal entry was written at 2026-05-27 12:30:00", "recovery-point-pinned: the media recovery point"}},
		{"the recovery point is days old", edit(t, ordersTranscript, "CLOCK 2026-05-28", "CLOCK 2026-06-08"), nil, []string{
			"media-point-not-moving: MEDIALOG of DISPLAY QMSTATUS); its journal entry was written at 2026-05-27 12:30:00", "recovery-point-pinned: the media recovery point"}},
		{"the recovery point is exactly as old as lag_warning_age", edit(t, ordersTranscript, ">>> MQSC QM1: DISPLAY QMSTATUS\nQMNAME(QM1) STATUS(RUNNING) RECLOG(AMQA000005) MEDIALOG(AMQA000003)\n", ""), map[string]any{"lag_warning_age": 13*time.Hour + 30*time.Minute}, nil},
		{"an old recovery point is in the attached receiver", edit(t, edit(t, ordersTranscript, "AMQA000003QMQM1     20260527123000000",
			"AMQA000006QMQM1     20260527153000000"), "RECLOG(AMQA000005) MEDIALOG(AMQA000003)", ""), map[string]any{"lag_warning_age": time.Hour}, nil},
		{"the current time is unknown", strings.Replace(ordersTranscript, ">>> CLOCK 2026-05-28T02:00:00+02:00\n", "", 1), map[string]any{"lag_warning_age": time.Hour}, nil},
		{"earlier runs show since when the recovery point has not moved", ordersTranscript + ">>> SQL QM1: QSYS2.MESSAGE_QUEUE_INFO\nMESSAGE_ID,MESSAGE_TIMESTAMP,MESSAGE_TOKENS\nAMQ7462,2026-05-27-16.00.00,AMQA000003QMQM1     20260527123000000\nAMQ7460,2026-05-27-16.00.00,AMQA000005QMQM1     20260527143000000\n" +
			historyHeader + "2026-05-26T20:00:00Z,media,QMQM1,AMQA000002,\n2026-05-27T21:00:00Z,restart,QMQM1,AMQA000005,\n2026-05-27T20:00:00Z,media,QMQM1,AMQA000003,\n", map[string]any{"lag_warning_age": 13 * time.Hour}, []string{
			"media-point-not-moving: its journal entry was written at 2026-05-27 12:30:00 and it has not moved since 2026-05-27T20:00:00Z",
			"recovery-point-pinned: "}},
		{"with a limit of one receiver, only the media recovery point lags", ordersTranscript, map[string]any{"lag_warning_segments": int64(1)}, []string{"media-point-not-moving: ", "recovery-point-pinned: "}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			found := slices.DeleteFunc(planText(t, test.transcript, conservative, test.settings).Findings,
				func(f finding.Finding) bool { return f.Code == finding.NotChecked }) // tested in core/observe
			if len(found) != len(test.want) {
				t.Fatalf("%d findings, want %d: %v", len(found), len(test.want), found)
			}
			for i, f := range found {
				code, text, _ := strings.Cut(test.want[i], ": ")
				if string(f.Code) != code || !strings.Contains(f.Message, text) || !strings.HasPrefix(f.Message, "QM1: ") {
					t.Errorf("%s: %s\nwant %s", f.Code, f.Message, test.want[i])
				}
			}
		})
	}
}

// The maximum journal sequence number depends on the receiver size option; see
// sequenceLimits. A warning is due once the number passes the value at which IBM i
// advises a reset.
func TestCheckSequenceNumber(t *testing.T) {
	tests := []struct {
		option string
		number uint64
		want   string // suffix of the text; empty if there is no warning
	}{
		{"NONE", 2000000000, ""},
		{"NONE", 2000000001, "journaling stops at 2147483136"},
		{"NONE", 2147483135, "too few entries for a recovery; journaling stops at 2147483136"},
		{"NONE", 2147483136, "journaling has stopped at the maximum of 2147483136"},
		{"NONE", 2147483137, "journaling has stopped at the maximum of 2147483136"},
		{"MAXOPT1", 9500000000, ""},
		{"MAXOPT1", 9500000001, "journaling stops at 9999999999"},
		{"MAXOPT2", 9500000001, "journaling stops at 9999999999"},
		{"MAXOPT2", 9999999999, "journaling has stopped at the maximum of 9999999999"},
		{"SYSDFT", 9500000001, "journaling stops at 9999999999"},
		{"MAXOPT3", 9500000001, ""},
		{"MAXOPT3", 18446600000000000000, ""},
		{"MAXOPT3", 18446600000000000001, "journaling stops at 18446744073709551600"},
		{"MAXOPT3", 18446744073709551600, "journaling has stopped at the maximum of 18446744073709551600"},
		{"RMVINTENT MAXOPT2", 9500000001, "journaling stops at 9999999999"},
		{"", 2000000001, "journaling stops at 2147483136"}, // unknown option: assume none
		{"", 2147483137, ""}, // past the lowest maximum, so an option is set
		{"", 9500000001, "journaling stops at 9999999999"},
		{"", 10000000000, ""}, // only MAXOPT3 allows this number
		{"", 18446600000000000001, "journaling stops at 18446744073709551600"},
	}
	for _, test := range tests {
		// Only the newest receiver counts, so the huge number of the older one must be
		// ignored.
		state := ibmi.JournalState{Journal: ibmi.Journal{SizeOption: test.option}, Receivers: []ibmi.Receiver{
			{First: 18446744073709551600}, {ID: recovery.SegmentID{Library: "L", Name: "AMQA000002"}, First: 1, Last: test.number}}}
		got, severity := checkSequenceNumber(state)
		if (severity == finding.Critical) != (strings.Contains(test.want, "stopped") || strings.Contains(test.want, "too few")) || (severity == finding.Info) != (test.want == "") {
			t.Errorf("option %q, number %d: severity %s", test.option, test.number, severity)
		}
		if (got == "") != (test.want == "") || !strings.HasSuffix(got, test.want) {
			t.Errorf("option %q, number %d: warning %q, want suffix %q", test.option, test.number, got, test.want)
		}
		state.Receivers[1].First, state.Receivers[1].Last = test.number, 0 // the attached receiver may have no last sequence number
		if again, _ := checkSequenceNumber(state); again != got {
			t.Errorf("option %q, first number %d: warning %q differs from that for the same last number", test.option, test.number, again)
		}
	}
	if got, _ := checkSequenceNumber(ibmi.JournalState{}); got != "" {
		t.Errorf("warning without receivers: %q", got)
	}
}

func TestImagesDoNotExplainEveryLag(t *testing.T) {
	text := edit(t, ordersTranscript, "RECLOG(AMQA000005)", "RECLOG(AMQA000003)") + ">>> HOLD QM1: holds\nID,UNTIL,SEGMENT,REASON\n1,,,audit\n"
	settings := map[string]any{"record_images": true, "lag_warning_segments": int64(2)}
	for code, age := range map[finding.Code]time.Duration{finding.RestartPointNotMoving: day, finding.MediaPointNotMoving: time.Hour} {
		settings["lag_warning_age"] = age
		if got := planText(t, text, recovery.RetentionRule{Strategy: recovery.Conservative}, settings).Findings; !finding.Has(got, code) {
			t.Errorf("no %s in %v", code, got)
		}
	}
}

func TestSaveFileCountsOnItsPool(t *testing.T) {
	const pools = ">>> QMGR QM1 ibmi\n>>> SPACE QM1: 2\nsize 100\nfree 20\n>>> SPACE QM1: 3\nsize 100\nfree 30\n" +
		">>> SQL QM1: QSYS2.LIBRARY_INFO LIBRARY_NAME='QMQM1'\nIASP_NUMBER\n0\n>>> SQL QM1: QSYS2.LIBRARY_INFO LIBRARY_NAME='SAVES'\nIASP_NUMBER\n"
	state := ibmi.JournalState{Receivers: []ibmi.Receiver{{ASP: 3}, {ASP: 2}}}
	state.Receivers[1].ID.Library = "QMQM1"
	request := sdk.Request{Target: mq.Target{Name: "QM1"}, Storage: sdk.Storage{SaveLibrary: "SAVES"}}
	same := space.Disk{Size: 100, Free: 20, Staging: space.SaveFileOnDisk}
	for asp, want := range map[string]space.Disk{
		"2": same, "x": same, "": same, "999": same,
		"0": same, // as for the library of the receivers
		"3": {Size: 100, Free: 20, Staging: space.SaveFileElsewhere, StagingFree: 30},
		"4": {Size: 100, Free: 20},
	} {
		got, err := readDisk(t.Context(), state, request, plantest.NewHost(plantest.Parse(t, pools+asp+"\n").Player()))
		if err != nil || got != want {
			t.Errorf("ASP %q: got %+v, %v", asp, got, err)
		}
	}
}

func TestOnlyTheLastSequenceNumberStopsImages(t *testing.T) {
	rows := regexp.MustCompile(`(?m)^QMQM1,AMQA0.*`)
	text := edit(t, readTestdata(t, "images.mqt"), "SAVE_TIMESTAMP", "SAVE_TIMESTAMP,LAST_SEQUENCE_NUMBER")
	for number, want := range map[string]bool{"9600000000": true, "9999999999": false} {
		found := planWithImages(t, rows.ReplaceAllString(text, "$0,"+number), 1, nil).Findings
		if !finding.Has(found, finding.SequenceNearEnd) || finding.Has(found, finding.ImagesPlanned) != want {
			t.Errorf("sequence number %s: %v", number, found)
		}
	}
}
