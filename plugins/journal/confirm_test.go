package journal

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/transcript"
	"github.com/mqhk/mqhk/plugins/internal/plantest"
	"github.com/mqhk/mqhk/plugins/internal/recoverypoint"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// confirmAction plans the transcript images.mqt and calls Plugin.Confirm, which checks
// whether an action has taken effect, for the action with the given index. text is the
// transcript that Confirm queries: the state of the system at the time of the check.
func confirmAction(t *testing.T, text string, index int) sdk.Result {
	t.Helper()
	tr, err := transcript.Parse("now.mqt", strings.NewReader(text), nil)
	if err != nil {
		t.Fatal(err)
	}
	action := planWithImages(t, readTestdata(t, "images.mqt"), 1, nil).Actions[1+index] // after the delete
	result, err := Plugin{}.Confirm(t.Context(), action, plantest.NewHost(tr.Player()))
	if err != nil || result.Action != action.ID {
		t.Fatalf("Confirm = %+v, %v", result, err)
	}
	return result
}

// An action counts as done only once the state of the journal shows its effect; that the
// command was accepted is not enough. The plan has two commands: CHGJRN attaches a new
// receiver, and RCDMQMIMG records the media images.
func TestConfirm(t *testing.T) {
	// The indexes of the two commands in the plan's actions.
	const attachAction, recordAction = 0, 1
	// In the state that was planned, receiver AMQA000050 is attached and the media
	// recovery point is in AMQA000044. After both commands, both are AMQA000051. A text
	// such as "AMQA000051QMQM1 20260521120100000" is a recovery point: receiver, library
	// and time.
	before, after := readTestdata(t, "images.mqt"), readTestdata(t, "images_after.mqt")
	// switched is the state after CHGJRN but before RCDMQMIMG. It is derived from the final
	// state by removing the new recovery point messages and resetting the media recovery point.
	switched := edit(t, edit(t, edit(t, after,
		"QMQM1,QMQMMSG,AMQ7460,2026-05-21-12.10.00.200000,journal information,AMQA000051QMQM1     20260521120900000\n", ""),
		"QMQM1,QMQMMSG,AMQ7462,2026-05-21-12.10.00.210000,journal information,AMQA000051QMQM1     20260521120100000\n", ""),
		"AMQA000051QMQM1     20260521120100000", "AMQA000044QMQM1     20260519181000000")
	ended := func(text string) string { return edit(t, text, "STATUS(RUNNING)", "STATUS(ENDING)") }
	// onlyNewReceiver is switched without the eight older receivers: their rows are
	// removed, and the journal's receiver count goes from 9 to 1.
	olderRows := switched[strings.Index(switched, "QMQM1,AMQA000043,1"):strings.Index(switched, "QMQM1,AMQA000051,1")]
	onlyNewReceiver := strings.Replace(edit(t, switched, "NO,9,0", "NO,1,0"), olderRows, "", 1)
	tests := []struct {
		name     string
		text     string
		action   int
		state    sdk.State
		evidence string
	}{
		{"CHGJRN has not run yet", before, attachAction, sdk.Pending, "QMQM1/AMQA000050 has been attached since 2026-05-21 06:00:00"},
		{"new receiver attached", switched, attachAction, sdk.Done, "QMQM1/AMQA000051 has been attached since 2026-05-21 12:00:30"},
		{"new receiver attached, old one deleted", onlyNewReceiver,
			attachAction, sdk.Done, "QMQM1/AMQA000051"},
		{"images not yet recorded", switched, recordAction, sdk.Pending, "the media recovery point is in AMQA000044 (AMQ7462 in QMQM1/QMQMMSG"},
		{"recovery point did not reach the new receiver", edit(t, edit(t, switched, "AMQA000044QMQM1     20260519181000000\n>>>", "AMQA000049QMQM1     20260521011000000\n>>>"),
			"AMQA000044QMQM1     20260519181000000", "AMQA000049QMQM1     20260521011000000"), recordAction, sdk.Pending, "the media recovery point is in AMQA000049"},
		{"images recorded", after, recordAction, sdk.Done, "the media recovery point is in AMQA000051 (AMQ7462 in QMQM1/QMQMMSG, sent 2026-05-21 12.10.00)"},
		{"images start in the same second as the attach", strings.ReplaceAll(after, "20260521120100000", "20260521120030000"), recordAction, sdk.Done, "AMQA000051"},
		{"queue manager ended after the images", ended(after), recordAction, sdk.Done, "AMQA000051"},
		{"queue manager ended before the images", ended(switched), recordAction, sdk.Failed, "STATUS(ENDING)"},
		{"queue manager ended before CHGJRN", ended(before), attachAction, sdk.Failed, "STATUS(ENDING)"},
		{"no response", ">>> QMGR QM1 ibmi\n", recordAction, sdk.Unknown, "no response to"},
		{"journaling stopped", switched + ">>> SQL QM1: QSYS2.MESSAGE_QUEUE_INFO MESSAGE_QUEUE_LIBRARY='QSYS' MESSAGE_QUEUE_NAME='QSYSOPR'\nMESSAGE_QUEUE_LIBRARY,MESSAGE_QUEUE_NAME,MESSAGE_ID,MESSAGE_TYPE,MESSAGE_TIMESTAMP,MESSAGE_TEXT,MESSAGE_KEY\n" +
			"QSYS,QSYSOPR,CPA7090,INQUIRY,2026-05-21-12.05.00,Entry not journaled to journal AMQAJRN in QMQM1. Reason code 1.,0001\n", recordAction, sdk.Pending, "CPA7090"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			got := confirmAction(t, test.text, test.action)
			if got.State != test.state || !strings.Contains(got.Evidence, test.evidence) || (got.PollAfter == recoverypoint.PollInterval) != (test.state == sdk.Pending) {
				t.Errorf("Confirm = %+v, want state %s with evidence %q", got, test.state, test.evidence)
			}
		})
	}
}

// Confirm must return an error for an action that the plugin did not plan or whose Items
// are damaged, and when its context is cancelled. The Items record the journal's state at
// the time of the plan, in this order:
//
//	journal QMQM1/AMQAJRN
//	attached QMQM1/AMQA000050
//	since 2026-05-21 06:00:00
//	zone Europe/Berlin
func TestConfirmRejectsInvalidAction(t *testing.T) {
	valid := planWithImages(t, readTestdata(t, "images.mqt"), 1, nil).Actions[2]
	for name, change := range map[string]func(*sdk.Action){
		"a delete":                 func(a *sdk.Action) { a.Kind = sdk.KindDelete },
		"another command":          func(a *sdk.Action) { a.Command.Text = "DLTJRNRCV JRNRCV(QMQM1/AMQA000043)" },
		"no command":               func(a *sdk.Action) { a.Command.Text = "" },
		"no items":                 func(a *sdk.Action) { a.Items = nil },
		"no time":                  func(a *sdk.Action) { a.Items = slices.Delete(slices.Clone(a.Items), 2, 3) },
		"invalid time":             func(a *sdk.Action) { a.Items = append(slices.Clone(a.Items), "since yesterday") },
		"no receiver":              func(a *sdk.Action) { a.Items = slices.Delete(slices.Clone(a.Items), 1, 2) },
		"receiver without library": func(a *sdk.Action) { a.Items = append(slices.Clone(a.Items), "attached AMQA000050") },
		"an empty library":         func(a *sdk.Action) { a.Items = append(slices.Clone(a.Items), "journal /AMQAJRN") },
	} {
		action := valid
		change(&action)
		if result, err := (Plugin{}).Confirm(t.Context(), action, plantest.SilentHost()); err == nil || !strings.Contains(err.Error(), action.ID) {
			t.Errorf("%s: Confirm = %+v, %v; want an error that names the action", name, result, err)
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := (Plugin{}).Confirm(ctx, valid, plantest.SilentHost()); !errors.Is(err, context.Canceled) {
		t.Errorf("Confirm with a cancelled context: %v, want context.Canceled", err)
	}
}

// A baseline is the journal's state at the time of the plan. It must be unchanged after
// it is encoded as an action's Items and parsed again.
func TestBaselineRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		name := rapid.StringMatching(`[A-Z$#@][A-Z0-9_.$#@]{0,9}`)
		id := func(label string) recovery.SegmentID {
			return recovery.SegmentID{Library: name.Draw(t, label+" library"), Name: name.Draw(t, label)}
		}
		since := mq.LocalTimestamp(time.Unix(rapid.Int64Range(1e9, 2e9).Draw(t, "since"), 0).UTC())
		b := journalBaseline{journal: id("journal"), receiver: id("receiver"), attachedAt: since.String(), zone: rapid.SampledFrom([]string{"", "Europe/Berlin"}).Draw(t, "zone")}
		got, err := parseBaseline(b.items())
		if err != nil || got != b {
			t.Fatalf("%+v is read as %+v, %v", b, got, err)
		}
	})
}

// An action's items are read back from the ledger, so they may contain anything. A
// baseline that parses must survive being encoded and parsed again.
func FuzzParseBaseline(f *testing.F) {
	f.Add("journal QMQM1/AMQAJRN\nattached QMQM1/AMQA000050\nsince 2026-05-21 06:00:00\nzone Europe/Berlin")
	f.Add("journal a\nattached /\nsince")
	f.Fuzz(func(t *testing.T, text string) {
		b, err := parseBaseline(strings.Split(text, "\n"))
		if err != nil {
			return
		}
		if again, err := parseBaseline(b.items()); err != nil || again != b {
			t.Errorf("%+v is read as %+v, %v", b, again, err)
		}
	})
}
