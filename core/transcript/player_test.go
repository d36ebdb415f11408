package transcript

import (
	"bytes"
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// playerTranscript has repeated queries, queries with and without parameters, and CLOCK
// lines between them. Each line that starts with >>> is a header. A block is a header
// with a query, followed by the text of its response.
const playerTranscript = `>>> QMGR QM1 multiplatforms
>>> MQSC QM1: DISPLAY QMSTATUS
any form
>>> MQSC QM1: DISPLAY QMSTATUS LOG
log 1
>>> CLOCK 2026-05-28T02:00:00Z
>>> MQSC QM1: DISPLAY QMSTATUS LOG
log 2
>>> CLOCK QM1 2026-05-28T03:00:00Z
>>> CLOCK 2026-05-28T04:00:00Z
>>> ERROR MQSC QM1: DISPLAY LOG
AMQ8405I: syntax
>>> SQL QM1: QSYS2.JOURNAL_INFO
first
>>> SQL QM1: qsys2.journal_info
second
>>> HOLD QM1
held
>>> NOTE QM1: notes
noted
`

// The player returns the matching responses in order and then repeats the last. A query
// without an exact match uses the block that has only its verb and object, here DISPLAY
// QMSTATUS. A query for the agent's own data (holds, notes, stores and history) without a
// matching block gets an empty response.
func TestPlayer(t *testing.T) {
	transcript, err := parseText(playerTranscript, nil)
	if err != nil {
		t.Fatal(err)
	}
	tests := []struct {
		language mq.Language
		text     string
		want     []string // the responses when the query is sent repeatedly
	}{
		{mq.MQSC, "DISPLAY QMSTATUS LOG", []string{"log 1\n", "log 2\n", "log 2\n"}},
		{mq.MQSC, " display  qmstatus\tlog ", []string{"log 1\n", "log 2\n"}},
		{mq.MQSC, "DISPLAY QMSTATUS ALL", []string{"any form\n", "any form\n"}},
		{mq.MQSC, "DIS QMSTATUS TYPE(QMGR) ALL", []string{"any form\n"}},
		{mq.SQL, "QSYS2.JOURNAL_INFO JOURNAL_LIBRARY='A'", []string{"first\n", "second\n", "second\n"}},
		{mq.Hold, "holds", []string{"held\n"}},
		{mq.Note, "notes", []string{"noted\n"}},
		{mq.Note, "others", []string{""}},
		{mq.Store, "manifests", []string{""}},
		{mq.History, "segments", []string{""}},
	}
	for _, test := range tests {
		p := transcript.Player()
		for i, want := range test.want {
			if got := mustQuery(t, p, test.language, "QM1", test.text); got != want {
				t.Errorf("%s %q, response %d = %q, want %q", test.language, test.text, i+1, got, want)
			}
		}
	}
}

// Two queries that differ only in their conditions are both answered by the two
// QSYS2.JOURNAL_INFO blocks. Each query starts with the first block.
func TestQueryFormsHaveSeparateCounters(t *testing.T) {
	transcript, err := parseText(playerTranscript, nil)
	if err != nil {
		t.Fatal(err)
	}
	p := transcript.Player()
	for _, text := range []string{"QSYS2.JOURNAL_INFO JOURNAL_LIBRARY='A'", "QSYS2.JOURNAL_INFO JOURNAL_LIBRARY='B'"} {
		if got := mustQuery(t, p, mq.SQL, "QM1", text); got != "first\n" {
			t.Errorf("%s: got %q, want the first response", text, got)
		}
	}
}

func TestPlayerErrors(t *testing.T) {
	transcript, err := parseText(playerTranscript, nil)
	if err != nil {
		t.Fatal(err)
	}
	p := transcript.Player()
	query := func(language mq.Language, manager, text string) error {
		_, err := p.Query(context.Background(), mq.Query{Language: language, QueueManager: manager, Text: text})
		return err
	}
	var failed *mq.QueryError
	if err := query(mq.MQSC, "QM1", "DISPLAY LOG"); !errors.As(err, &failed) || string(failed.Body) != "AMQ8405I: syntax\n" {
		t.Errorf("ERROR block: got %v, want a QueryError with the block's body", err)
	}
	var unanswered *mq.NoResponseError
	for _, manager := range []string{"QM2", "qm1"} {
		if err := query(mq.MQSC, manager, "DISPLAY QMSTATUS"); !errors.As(err, &unanswered) {
			t.Errorf("queue manager %s: %v, want a NoResponseError", manager, err)
		}
	}
	if err := query(mq.CL, "QM1", "DSPOBJD OBJ(A/B) OBJTYPE(*JRNRCV)"); !errors.As(err, &unanswered) {
		t.Errorf("no block: %v, want a NoResponseError", err)
	}
	var refused *mq.RefusedError
	if err := query(mq.CL, "QM1", "DLTJRNRCV JRNRCV(QMQM1/AMQA000001)"); !errors.As(err, &refused) {
		t.Errorf("delete command: %v, want a RefusedError", err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	if _, err := p.Query(ctx, mq.Query{Language: mq.MQSC, QueueManager: "QM1", Text: "DISPLAY QMSTATUS"}); !errors.Is(err, context.Canceled) {
		t.Errorf("cancelled context: got %v, want context.Canceled", err)
	}
}

// A response has the time of the last CLOCK line before its block. A queue manager's own
// CLOCK line takes precedence over a line without a name.
func TestResponseTimes(t *testing.T) {
	transcript, err := parseText(playerTranscript+">>> MQSC QM2: DISPLAY QMSTATUS\nx\n", nil)
	if err != nil {
		t.Fatal(err)
	}
	p := transcript.Player()
	for _, test := range []struct{ manager, text, want string }{
		{"QM1", "DISPLAY QMSTATUS LOG", "0001-01-01T00:00:00Z"}, // before any CLOCK
		{"QM1", "DISPLAY QMSTATUS LOG", "2026-05-28T02:00:00Z"}, // the CLOCK without a name
		// an ERROR block, whose time is not checked
		{"QM1", "DISPLAY LOG", ""},
		{"QM2", "DISPLAY QMSTATUS", "2026-05-28T04:00:00Z"},
	} {
		got, err := p.Query(context.Background(), mq.Query{Language: mq.MQSC, QueueManager: test.manager, Text: test.text})
		if test.want != "" && (err != nil || got.At.Format(time.RFC3339) != test.want) {
			t.Errorf("%s %s: got time %s, %v; want %s", test.manager, test.text, got.At, err, test.want)
		}
	}
	if got, err := p.Query(context.Background(), mq.Query{Language: mq.Hold, QueueManager: "QM1", Text: "holds"}); err != nil || got.At.Hour() != 3 {
		t.Errorf("got time %s, %v; want 03:00 from QM1's own CLOCK line", got.At, err)
	}
}

// Response bodies share memory with the transcript, so appending to one must copy it.
func TestAppendToResponseDoesNotModifyTranscript(t *testing.T) {
	transcript, _ := parseText(playerTranscript, nil)
	q := mq.Query{Language: mq.MQSC, QueueManager: "QM1", Text: "DISPLAY QMSTATUS"}
	got, _ := transcript.Player().Query(context.Background(), q)
	var want, after bytes.Buffer
	_, _ = transcript.WriteTo(&want)
	_ = append(got.Body, "XXXXXXXXXXXXXXXXXXXXXXXXXXXXXXXXXXXXXXXXXXXXXXXXXXXXXXXXXXXX"...)
	if _, _ = transcript.WriteTo(&after); after.String() != want.String() {
		t.Errorf("appending to a response changed the transcript to %s", after.String())
	}
}

func TestPlayerIsSafeForConcurrentUse(t *testing.T) {
	transcript, _ := parseText(playerTranscript, nil)
	p := transcript.Player()
	var wg sync.WaitGroup
	var mu sync.Mutex
	seen := map[string]int{}
	for range 20 {
		wg.Go(func() {
			got, err := p.Query(context.Background(), mq.Query{Language: mq.MQSC, QueueManager: "QM1", Text: "DISPLAY QMSTATUS LOG"})
			mu.Lock()
			defer mu.Unlock()
			if err == nil {
				seen[string(got.Body)]++
			}
		})
	}
	testrun.Wait(t, &wg)
	if seen["log 1\n"] != 1 || seen["log 2\n"] != 19 {
		t.Errorf("response counts = %v, want the first response once and the second 19 times", seen)
	}
}

// A query for samples gets the selected series, and all series of a kind for any other selector.
func TestPlayerSelectsSamples(t *testing.T) {
	const (
		header  = "AT,KIND,LIBRARY,SEGMENT,POSITION,LINEAGE\n"
		first   = "2026-05-28T02:00:00+02:00,smds-used,app1,qma1,23,\n"
		second  = "2026-05-28T02:00:00+02:00,smds-used,APP1,QMA2,32,\n"
		extents = "2026-05-28T02:00:00+02:00,smds-extents,APP1,QMA2,4,\n"
		valid   = header + first + second + extents
		invalid = valid + "yesterday,smds-used,APP1,QMA3,40,\n"
	)
	for _, test := range []struct{ block, query, want string }{
		{valid, "segments", valid},
		{valid, "samples smds-used:all", header + first + second},
		{valid, "samples smds-used:of:APP1/QMA1 smds-extents:before:2026-05-29T00:00:00Z", header + first + extents},
		{invalid, "samples smds-extents:all", invalid},
	} {
		transcript, err := parseText(">>> QSG QSG1 zos\n>>> HISTORY QSG1\n"+test.block, nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := mustQuery(t, transcript.Player(), mq.History, "QSG1", test.query); got != test.want {
			t.Errorf("%s: got %q, want %q", test.query, got, test.want)
		}
	}
}
