package extents

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/multi"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/internal/plantest"
	"github.com/mqhk/mqhk/plugins/internal/recoverypoint"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Media images count as recorded only once the media recovery point has moved; a
// successful exit of rcdmqimg, the command that records them, is not enough. The baseline
// is the state of the log when the images were planned. Extent numbers wrap from 9999999
// to 0, so its media recovery point is five extents before its current extent.
func TestImageResult(t *testing.T) {
	baseline := imageBaseline{media: "S9999998.LOG", current: "S0000003.LOG"}
	stopped := finding.New(finding.QueueManagerNotRunning, "QM1: STATUS(QUIESCING)")
	tests := []struct {
		name     string
		media    string
		findings []finding.Finding
		state    sdk.State
		evidence string
	}{
		{"recovery point has not moved", "S9999998.LOG", nil, sdk.Pending, "the media recovery point is in S9999998.LOG; when the images were planned it was in S9999998.LOG and the current extent was S0000003.LOG"},
		{"moved to the baseline's current extent", "S0000003.LOG", nil, sdk.Done, "the media recovery point is in S0000003.LOG"},
		{"moved beyond the baseline's current extent", "S0000005.LOG", nil, sdk.Done, "in S0000005.LOG"},
		{"moved part of the way, across the wrap of extent numbers", "S0000001.LOG", nil, sdk.Done, "was S0000003.LOG: at least one object has no new image"},
		{"recovery point moved backwards", "S9999990.LOG", nil, sdk.Pending, "in S9999990.LOG"},
		{"recovery point unknown", "", nil, sdk.Unknown, "the media recovery point is unknown"},
		{"queue manager ended", "S9999998.LOG", []finding.Finding{stopped}, sdk.Failed, "STATUS(QUIESCING)"},
		{"queue manager ended after the images", "S0000003.LOG", []finding.Finding{stopped}, sdk.Done, "S0000003.LOG"},
		{"log cannot be read", "S0000003.LOG", []finding.Finding{finding.New(finding.NoResponse, "QM1: no response")}, sdk.Unknown, "no response"},
		{"a warning does not affect the result", "S9999998.LOG", []finding.Finding{finding.New(finding.ForeignFiles, "QM1: core")}, sdk.Pending, "S9999998.LOG"},
	}
	for _, test := range tests {
		facts := multi.ExtentFacts{Log: multi.Log{Media: test.media}, Inventory: recovery.Inventory{Findings: test.findings}}
		got := baseline.result(facts)
		// Only a pending result asks the agent to check again later (PollAfter).
		if got.State != test.state || !strings.Contains(got.Evidence, test.evidence) || (got.PollAfter == recoverypoint.PollInterval) != (test.state == sdk.Pending) {
			t.Errorf("%s: %+v, want %s: %s", test.name, got, test.state, test.evidence)
		}
	}
}

// validImageAction returns an action that records media images, as Plan creates it.
func validImageAction(t *testing.T) sdk.Action {
	t.Helper()
	p := newTestPlanner(newLog(101, recovery.Online, recovery.Online, recovery.Online, recovery.Online, recovery.Current), newRequest(t, nil))
	return p.imageAction("because")
}

// Confirm returns an error for an action that is not the image command or whose baseline
// is invalid. The baseline is stored in the action's Items, as lines such as "media
// S0000104.LOG". For a valid action, the result is unknown if the queue manager does not
// respond.
func TestConfirmRejectsInvalidAction(t *testing.T) {
	for name, change := range map[string]func(*sdk.Action){
		"a delete":                func(a *sdk.Action) { a.Kind = sdk.KindDelete },
		"another command":         func(a *sdk.Action) { a.Command.Text = `rcrmqobj -m QM1 -t all '*'` },
		"no command":              func(a *sdk.Action) { a.Command.Text = "" },
		"shell syntax":            func(a *sdk.Action) { a.Command.Text = "rcdmqimg; rm" },
		"no items":                func(a *sdk.Action) { a.Items = nil },
		"no media recovery point": func(a *sdk.Action) { a.Items = a.Items[1:] },
		"invalid extent name":     func(a *sdk.Action) { a.Items = append(slices.Clone(a.Items), "current S000013.LOG") },
		"extent awaiting reuse":   func(a *sdk.Action) { a.Items = append(slices.Clone(a.Items), "media R0000130.LOG") },
	} {
		action := validImageAction(t)
		change(&action)
		if result, err := Confirm(t.Context(), action, plantest.SilentHost()); err == nil || !strings.Contains(err.Error(), action.ID) {
			t.Errorf("%s: got %+v, %v; want an error that names the action", name, result, err)
		}
	}
	if result, err := Confirm(t.Context(), validImageAction(t), plantest.SilentHost()); err != nil || result.State != sdk.Unknown || result.Action != "command-1" {
		t.Errorf("no response: %+v, %v", result, err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := Confirm(ctx, validImageAction(t), plantest.SilentHost()); !errors.Is(err, context.Canceled) {
		t.Errorf("cancelled Confirm returned %v, want context.Canceled", err)
	}
}

func TestBaselineRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		name := func(label string) string { return mq.ExtentName(rapid.IntRange(0, 9999999).Draw(t, label)) }
		b := imageBaseline{media: name("media"), current: name("current"), zone: rapid.SampledFrom([]string{"", "Europe/Berlin"}).Draw(t, "zone")}
		got, err := parseBaseline(b.items())
		if err != nil || got != b {
			t.Fatalf("%+v is read as %+v, %v", b, got, err)
		}
	})
}

// An action's Items are read back from the ledger and may be corrupt. Whatever
// parseBaseline accepts must survive a round trip.
func FuzzParseBaseline(f *testing.F) {
	f.Add("media S0000104.LOG\ncurrent S0000130.LOG\nzone Europe/Berlin")
	f.Add("media s0000104.log\ncurrent")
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
