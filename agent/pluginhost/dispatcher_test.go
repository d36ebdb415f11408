package pluginhost

import (
	"context"
	"errors"
	"testing"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/wire"
)

// refusalRecorder is a querier that records the queries and commands that the dispatcher
// refuses.
type refusalRecorder struct{ refused []*mq.RefusedError }

func (*refusalRecorder) Query(context.Context, mq.Query) (mq.Response, error) {
	return mq.Response{}, errors.New("unexpected query")
}

func (rr *refusalRecorder) RecordRefusal(r *mq.RefusedError) { rr.refused = append(rr.refused, r) }

// A plugin may send a command only during Perform, and only the exact command of the
// action being performed. The dispatcher, which serves a plugin's requests, refuses any
// other command and reports it to the querier.
func TestDispatcherRefusesOtherCommands(t *testing.T) {
	planned := sdk.Command{Language: mq.CL, QueueManager: "Q", Text: "CHGJRN JRN(A/B)"}
	for name, test := range map[string]struct {
		inPerform bool
		command   sdk.Command
		wantSent  int
	}{
		"the action's command outside Perform": {false, planned, 0},
		"the action's command":                 {true, planned, 1},
		"different spelling":                   {true, sdk.Command{Language: mq.CL, QueueManager: "Q", Text: "chgjrn jrn(a/b)"}, 0},
		"another queue manager":                {true, sdk.Command{Language: mq.CL, QueueManager: "R", Text: planned.Text}, 0},
		"empty command":                        {true, sdk.Command{}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			sent, querier := 0, &refusalRecorder{}
			d := &dispatcher{
				plugin: "x", maxQueries: 9, querier: querier, runningSlots: make(chan struct{}, 1), pendingSlots: make(chan struct{}, 1), cancels: map[uint64]context.CancelFunc{},
				send: func(*wire.FromHost) error { return nil },
			}
			if test.inPerform {
				d.command = planned
				d.runCommand = func(context.Context, sdk.Command) (mq.Response, error) { sent++; return mq.Response{}, nil }
			}
			c := test.command
			err := d.execute(t.Context(), &wire.Execute{Id: 1, Command: &wire.Command{Language: string(c.Language), QueueManager: c.QueueManager, Text: c.Text}})
			d.close()
			if err != nil || sent != test.wantSent || len(querier.refused) != 1-test.wantSent {
				t.Errorf("got error %v, %d commands sent and refusals %v; want %d sent and %d refused", err, sent, querier.refused, test.wantSent, 1-test.wantSent)
			}
		})
	}
}
