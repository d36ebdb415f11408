package observe

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/queries"
	"github.com/mqhk/mqhk/core/recovery"
)

// qstatus is the query that lists the queues with their depths.
const qstatus = "MQSC QM1: DISPLAY QSTATUS(*) TYPE(QUEUE) ALL"

var ibmiTarget = mq.Target{Name: "QM1", Platform: mq.IBMi}

// responses maps queries to their responses.
type responses map[string]string

func (r responses) Query(_ context.Context, q mq.Query) (mq.Response, error) {
	body, ok := r[q.String()]
	if !ok {
		return mq.Response{}, &mq.NoResponseError{Query: q}
	}
	return mq.Response{Body: []byte(body)}, nil
}

// ReadQueueLoads combines the responses to DISPLAY QSTATUS (status) and DISPLAY QLOCAL
// (local). CURFSIZE is in MiB, and -1 in a QueueLoad means unknown. DISPLAY QLOCAL is
// optional, and is not needed if all queues are empty.
func TestReadQueueLoads(t *testing.T) {
	const status = "QUEUE(A) TYPE(QUEUE) CURDEPTH(3) CURFSIZE(2) MEDIALOG(AMQA000001)\nQUEUE(b.Mixed) TYPE(QUEUE) CURDEPTH(7)\nQUEUE(C) TYPE(QUEUE) CURDEPTH(0) CURFSIZE(1)\n"
	const local = "QUEUE(A) TYPE(QLOCAL) MAXMSGL(4194304)\nQUEUE(b.Mixed) TYPE(QLOCAL) MAXMSGL(100)\nQUEUE(OTHER) TYPE(QLOCAL) MAXMSGL(5)\nQUEUE(C) TYPE(QLOCAL) MAXMSGL( )\n"
	const localQuery = "MQSC QM1: DISPLAY QLOCAL(*) MAXMSGL"
	respond := func(status, local string) responses {
		return responses{qstatus: status, localQuery: local}
	}
	load := func(name string, depth, fileBytes, maxMsgLen int64) QueueLoad {
		return QueueLoad{Name: name, Depth: depth, FileBytes: fileBytes, MaxMsgLen: maxMsgLen}
	}
	tests := []struct {
		name    string
		system  responses
		want    []QueueLoad
		wantErr string
	}{
		{"all attributes", respond(status, local), []QueueLoad{load("A", 3, 2<<20, 4194304), load("b.Mixed", 7, -1, 100), load("C", 0, 1<<20, -1)}, ""},
		{"no MAXMSGL", respond(status, "AMQ8147I: IBM MQ object * not found.\n"), []QueueLoad{load("A", 3, 2<<20, -1), load("b.Mixed", 7, -1, -1), load("C", 0, 1<<20, -1)}, ""},
		{"no response to DISPLAY QLOCAL", responses{qstatus: status}, []QueueLoad{load("A", 3, 2<<20, -1), load("b.Mixed", 7, -1, -1), load("C", 0, 1<<20, -1)}, ""},
		{"truncated DISPLAY QLOCAL", respond(status, "QUEUE(A) MAXMSGL(41"), []QueueLoad{load("A", 3, 2<<20, -1), load("b.Mixed", 7, -1, -1), load("C", 0, 1<<20, -1)}, ""},
		{"empty queues", respond("QUEUE(A) CURDEPTH(0)\n", local), []QueueLoad{load("A", 0, -1, -1)}, ""},
		{"invalid size", respond("QUEUE(A) CURDEPTH(0) CURFSIZE(-1)\n", local), []QueueLoad{load("A", 0, -1, -1)}, ""},

		{"no response", responses{}, nil, "no response: MQSC QM1: DISPLAY QSTATUS(*) TYPE(QUEUE) ALL"},
		{"no depth", respond("QUEUE(A) CURDEPTH(3)\nQUEUE(B) TYPE(QUEUE)\n", local), nil, `queue "B" has no depth: CURDEPTH()`},
		{"invalid depth", respond("QUEUE(A) CURDEPTH(-3)\n", local), nil, "CURDEPTH(-3)"},
		{"no name", respond("TYPE(QUEUE) CURDEPTH(3)\n", local), nil, `queue "" has no depth`},
		{"no queue", respond("AMQ8147I: IBM MQ object * not found.\n", local), nil, "shows no queue"},
		{"truncated", respond("QUEUE(A) CURDEPTH(3", local), nil, "DISPLAY QSTATUS"},
		{"syntax error", respond("AMQ8405I: Syntax error detected at or near end of command segment below:-\nDISPLAY QSTATUS(*)\n", local), nil, "reported a syntax error"},
	}
	for _, test := range tests {
		got, err := ReadQueueLoads(t.Context(), test.system, ibmiTarget)
		if (err == nil) != (test.wantErr == "") || err != nil && !strings.Contains(err.Error(), test.wantErr) {
			t.Errorf("%s: got error %v, want %q", test.name, err, test.wantErr)
		}
		for i := range got {
			got[i].MediaLog, got[i].HasMediaLog = "", false // covered by TestReadQueueImages
		}
		if !slices.Equal(got, test.want) {
			t.Errorf("%s: got %+v, want %+v", test.name, got, test.want)
		}
	}
	emptyQueues := responses{qstatus: "QUEUE(A) CURDEPTH(0)\n"}
	if got, err := ReadQueueLoads(t.Context(), emptyQueues, ibmiTarget); err != nil || len(got) != 1 {
		t.Errorf("empty queues without DISPLAY QLOCAL: %+v, %v", got, err)
	}
}

// The media recovery attributes, MEDIALOG (the oldest segment that a queue needs) and
// IMGRCOVQ (whether it is recoverable), are read if the version of MQ supports them. On
// Multiplatforms IMGRCOVQ is queried even if all queues are empty.
//
// The table maps a response to DISPLAY QLOCAL to each queue's Name, MediaLog, HasMediaLog
// and Recoverable, separated by spaces. In "B true NO", MediaLog is empty.
func TestReadQueueImages(t *testing.T) {
	const localQuery = "MQSC QM1: DISPLAY QLOCAL(*) MAXMSGL IMGRCOVQ USAGE"
	target := mq.Target{Name: "QM1", Platform: mq.Multiplatforms}
	status := "QUEUE(A) CURDEPTH(0) MEDIALOG(S0000001.LOG)\nQUEUE(B) CURDEPTH(0) MEDIALOG( )\nQUEUE(C) CURDEPTH(0)\n"
	for local, want := range map[string]string{
		"QUEUE(A) MAXMSGL(1) IMGRCOVQ(QMGR) USAGE(NORMAL)\nQUEUE(B) MAXMSGL(1) IMGRCOVQ(NO) USAGE(XMITQ)\n": "A S0000001.LOG true , B  true NO, C  false ",
		"AMQ8405I: Syntax error detected at or near end of command segment below:-\nDISPLAY QLOCAL(*)\n":    "A S0000001.LOG true , B  true , C  false ",
	} {
		loads, err := ReadQueueLoads(t.Context(), responses{qstatus: status, localQuery: local}, target)
		var got []string
		for _, q := range loads {
			got = append(got, fmt.Sprintf("%s %s %v %s", q.Name, q.MediaLog, q.HasMediaLog, q.Recoverable))
		}
		if err != nil || strings.Join(got, ", ") != want {
			t.Errorf("%s, %v\nwant %s", got, err, want)
		}
	}
}

func FuzzReadQueueLoads(f *testing.F) {
	f.Add("QUEUE(A) CURDEPTH(3) CURFSIZE(2)\n", "QUEUE(A) MAXMSGL(4194304)\n")
	f.Add("AMQ8450I: Display queue status details.\n   QUEUE(A)      TYPE(QUEUE)\n   CURDEPTH(9223372036854775807)   CURFSIZE(9223372036854775807)\n", "")
	f.Fuzz(func(t *testing.T, status, local string) {
		loads, err := ReadQueueLoads(t.Context(), responses{qstatus: status, "MQSC QM1: DISPLAY QLOCAL(*) MAXMSGL": local}, ibmiTarget)
		if (err == nil) != (len(loads) > 0) {
			t.Errorf("want either queues or an error, got %+v, %v", loads, err)
		}
		for _, q := range loads {
			if q.Name == "" || q.Depth < 0 || q.FileBytes < -1 || q.MaxMsgLen < -1 {
				t.Errorf("invalid queue load: %+v", q)
			}
		}
	})
}

// ReadPins returns the "pins": the units of work and queues that need an old segment and
// so keep a recovery point from advancing. It skips those whose segment is blank, or is
// not a receiver name (Q3).
func TestReadPins(t *testing.T) {
	const connections = "MQSC QM1: DISPLAY CONN(*) ALL"
	s := responses{
		connections: "CONN(A1B2) APPLTAG(order.exe) UOWLOG(AMQA000007) UOWLOGDA(2026-05-27) UOWLOGTI(12.30.00)\nCONN(A1B3) UOWLOG( )\n",
		"MQSC QM1: DISPLAY QSTATUS(*) TYPE(QUEUE) MEDIALOG CURDEPTH": "QUEUE(DEEP.Q) CURDEPTH(500) MEDIALOG(AMQA000006)\nQUEUE(Q2) MEDIALOG( ) CURDEPTH(0)\nQUEUE(Q3) MEDIALOG(S0000001.LOG)\n",
	}
	pins := ReadPins(t.Context(), s, ibmiTarget)
	want := []Pin{
		{Kind: recovery.Restart, Segment: "AMQA000007", Description: "unit of work of connection A1B2 (order.exe, started 2026-05-27 12.30.00)",
			UnitID: "A1B2 2026-05-27 12.30.00", Age: math.MaxInt64}, // the response has no time
		{Kind: recovery.Media, Segment: "AMQA000006", Description: "queue DEEP.Q (depth 500)", Depth: 500},
	}
	if len(pins) != len(want) || pins[0] != want[0] || pins[1] != want[1] {
		t.Errorf("pins: %+v", pins)
	}
	if pins := ReadPins(t.Context(), responses{}, ibmiTarget); pins != nil {
		t.Errorf("pins without responses: %+v", pins)
	}
	s[connections] = "CONN(A1" // truncated
	if pins := ReadPins(t.Context(), s, ibmiTarget); len(pins) != 1 {
		t.Errorf("pins with a truncated DISPLAY CONN: %+v", pins)
	}
}

func TestCheckQueuesWhenTheMessageHasNoName(t *testing.T) {
	const qm1 = "MQSC QM1: "
	const x0, x1 = "AMQ8409I: Display Queue details.\n   QUEUE(X0)   TYPE(QLOCAL)\n", "AMQ8409I: Display Queue details.\n   QUEUE(X1)   TYPE(QLOCAL)\n"
	target := mq.Target{Name: "QM1", Platform: mq.Multiplatforms}
	for status, want := range map[string]string{"AMQ8450I: Display queue status details.\n   QUEUE(X1)   CURDEPTH(0)\n": "X0", "AMQ8135E: Not authorized.\n": ""} {
		system := responses{
			qm1 + localQueuesQuery(target): "AMQ8149S: IBM MQ object damaged.\n" + x1,
			qm1 + "DISPLAY QLOCAL(*)":      x0 + x1,
			qm1 + queries.QueueStatus:      status,
		}
		if damaged, _ := CheckQueues(t.Context(), system, target); len(damaged) != 1 || damaged[0].Object != want {
			t.Errorf("got %v, want one finding about %q", damaged, want)
		}
	}
}
