package connect_test

import (
	"context"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/connect/replay"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/transcript"
)

// answering answers every question about holds and notes with the same text.
type answering struct{ body string }

func (a answering) Ask(context.Context, mq.Question) (mq.Answer, error) {
	return mq.Answer{Body: []byte(a.body)}, nil
}

// A transcript that has holds of its own does not pass over what this host holds.
func TestBeside(t *testing.T) {
	const file = ">>> QSG QSG1 zos\n>>> MEMBER QMA1 QSG1 active\n>>> MQSC QSG1: DISPLAY GROUP\ngroup\n"
	const columns = "ID,UNTIL,SEGMENT,REASON,SINCE,LIBRARY\n"
	const own, host = "1,,MQP.A1,\"a, b\",,\n", "2,,,case 4711,2026-05-28T00:00:00Z,\n"
	hold := mq.Question{Language: mq.HoldOn, QueueManager: "QSG1", Text: observe.HoldsQuestion}
	for name, test := range map[string]struct{ file, host, want string }{
		"both":                        {file + ">>> HOLD QSG1: holds\n" + columns + own, columns + host, columns + own + host},
		"the same twice":              {file + ">>> HOLD QSG1: holds\n" + columns + host, columns + host, columns + host},
		"columns in another order":    {file + ">>> HOLD QSG1: holds\nREASON,ID,SEGMENT,UNTIL\n\"a, b\",1,MQP.A1,\n", columns + host, columns + own + host},
		"none in the file":            {file, columns + host, columns + host},
		"nobody holds it":             {file, columns, columns},
		"what can't be read is wrong": {file + ">>> HOLD QSG1: holds\nREASON\nx\n", columns + host, ""},
	} {
		t.Run(name, func(t *testing.T) {
			parsed, err := transcript.Parse("t", strings.NewReader(test.file), nil)
			if err != nil {
				t.Fatal(err)
			}
			reader, err := connect.Beside(replay.Dial(parsed), answering{test.host}).Reader(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			answer, err := reader.Ask(t.Context(), hold)
			if string(answer.Body) != test.want || (err != nil) != (test.want == "") {
				t.Errorf("%q, %v", answer.Body, err)
			}
			if answer, err := reader.Ask(t.Context(), mq.Question{Language: mq.MQSC, QueueManager: "QSG1", Text: "DISPLAY GROUP"}); err != nil || string(answer.Body) != "group\n" {
				t.Errorf("of its own %q, %v", answer.Body, err)
			}
		})
	}
}
