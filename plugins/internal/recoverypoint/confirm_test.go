package recoverypoint

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Observation.Result decides whether a command has taken effect. It combines the findings
// from reading the log again with the state that a plugin's own check returns. In these
// cases that check always gives the evidence "x". A critical finding makes the result
// unknown unless it is listed as ignorable. A stopped queue manager turns pending into
// failed.
func TestObservationResult(t *testing.T) {
	stopped, ignorable := finding.New(finding.QueueManagerNotRunning, "it has ended"), finding.New(finding.DuplicateSegmentName, "two of a name")
	unreadable, info := finding.New(finding.ResponseInvalid, "torn"), finding.New(finding.NotChecked, "not checked")
	tests := map[string]struct {
		findings []finding.Finding
		state    sdk.State
		want     sdk.Result
	}{
		"the command is done":                              {nil, sdk.Done, sdk.Result{State: sdk.Done, Evidence: "x"}},
		"done although the queue manager has stopped":      {[]finding.Finding{stopped, info}, sdk.Done, sdk.Result{State: sdk.Done, Evidence: "x"}},
		"pending despite an ignorable finding":             {[]finding.Finding{ignorable}, sdk.Pending, sdk.Result{State: sdk.Pending, PollAfter: 5 * time.Second, Evidence: "x"}},
		"the queue manager stopped while pending":          {[]finding.Finding{stopped}, sdk.Pending, sdk.Result{State: sdk.Failed, Evidence: "x; it has ended"}},
		"an unknown state stays unknown":                   {[]finding.Finding{stopped}, sdk.Unknown, sdk.Result{State: sdk.Unknown, Evidence: "x"}},
		"a response is unreadable":                         {[]finding.Finding{unreadable}, sdk.Done, sdk.Result{State: sdk.Unknown, Evidence: "torn"}},
		"unreadable response from a stopped queue manager": {[]finding.Finding{stopped, unreadable}, sdk.Pending, sdk.Result{State: sdk.Unknown, Evidence: "torn"}},
	}
	for name, test := range tests {
		observation := Observation{Findings: test.findings, Stopped: finding.QueueManagerNotRunning, Ignorable: []finding.Code{finding.DuplicateSegmentName}}
		got := observation.Result(func() (sdk.State, string) { return test.state, "x" })
		if diff := cmp.Diff(test.want, got); diff != "" {
			t.Errorf("%s: result differs (-want +got):\n%s", name, diff)
		}
	}
}
