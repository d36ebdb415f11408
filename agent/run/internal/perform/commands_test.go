package perform

import (
	"context"
	"errors"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Only images that someone else has killed count as failed. A make-up run follows those, but would write
// as much log again after images that have used up their time, and would repeat a CLEAR.
func TestKilledCommands(t *testing.T) {
	images := sdk.Command{Language: mq.CTL, Text: "rcdmqimg -m QM1 -l -t all '*'"}
	killed := connect.Killed(errors.New("signal: killed"))
	for name, test := range map[string]struct {
		command sdk.Command
		err     error
		want    sdk.State
	}{
		"images":                 {images, killed, sdk.Failed},
		"images after a timeout": {images, &connect.TimeoutError{Err: connect.Killed(context.DeadlineExceeded)}, sdk.Unknown},
		"images through SSH":     {images, connect.ErrStillRunning, sdk.Unknown},
		"another command":        {sdk.Command{Language: mq.MQSC, Text: "CLEAR QLOCAL(A)"}, killed, sdk.Unknown},
	} {
		c := newCommands(&target{})
		got := c.confirm(t.Context(), sentCommand{Command: test.command}, sdk.Result{State: sdk.Unknown}, test.err)
		if got.State != test.want {
			t.Errorf("%s: got %s, want %s", name, got.State, test.want)
		}
	}
}
