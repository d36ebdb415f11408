package connect_test

import (
	"context"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/transcript"
)

// fixedState returns the same response to every query.
type fixedState struct{ body string }

func (s fixedState) Query(context.Context, mq.Query) (mq.Response, error) {
	return mq.Response{Body: []byte(s.body)}, nil
}

// Holds protect segments from deletion. A transcript (a file of recorded responses) may
// list holds, and so may the agent's ledger. A query for holds must return those of both.
func TestMergeAgentState(t *testing.T) {
	const header = ">>> QSG QSG1 zos\n>>> MEMBER QMA1 QSG1 active\n>>> MQSC QSG1: DISPLAY GROUP\ngroup\n"
	const columns = "ID,SINCE,UNTIL,LIBRARY,SEGMENT,REASON\n"
	const transcriptHold, agentHold = "1,,2026-05-28T02:00:00+02:00,,MQP.A1,\"a, b\"\n", "2,2026-05-28T00:00:00Z,,,,case 4711\n"
	hold := mq.Query{Language: mq.Hold, QueueManager: "QSG1", Text: agentstate.HoldsQuery}
	// An empty want means that the query must fail.
	for name, test := range map[string]struct{ transcript, agentHolds, want string }{
		"holds in both":              {header + ">>> HOLD QSG1: holds\n" + columns + transcriptHold, columns + agentHold, columns + transcriptHold + agentHold},
		"same hold in both":          {header + ">>> HOLD QSG1: holds\n" + columns + agentHold, columns + agentHold, columns + agentHold},
		"columns in another order":   {header + ">>> HOLD QSG1: holds\nREASON,ID,SEGMENT,UNTIL\n\"a, b\",1,MQP.A1,2026-05-28T02:00:00+02:00\n", columns + agentHold, columns + transcriptHold + agentHold},
		"no holds in the transcript": {header, columns + agentHold, columns + agentHold},
		"no holds":                   {header, columns, columns},
		"unreadable end":             {header + ">>> HOLD QSG1: holds\n" + columns + "1,,soon,,,audit\n", columns, ""},
		"unreadable holds":           {header + ">>> HOLD QSG1: holds\nREASON\nx\n", columns + agentHold, ""},
	} {
		t.Run(name, func(t *testing.T) {
			parsed, err := transcript.Parse("t", strings.NewReader(test.transcript), nil)
			if err != nil {
				t.Fatal(err)
			}
			reader, err := connect.MergeAgentState(connect.Replay(parsed), fixedState{test.agentHolds}).Reader(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			response, err := reader.Query(t.Context(), hold)
			if string(response.Body) != test.want || (err != nil) != (test.want == "") {
				t.Errorf("merged holds: got %q, %v; want %q", response.Body, err, test.want)
			}
			if response, err := reader.Query(t.Context(), mq.Query{Language: mq.MQSC, QueueManager: "QSG1", Text: "DISPLAY GROUP"}); err != nil || string(response.Body) != "group\n" {
				t.Errorf("MQSC query: got %q, %v; want the transcript's response", response.Body, err)
			}
		})
	}
}
