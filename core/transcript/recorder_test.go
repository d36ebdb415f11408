package transcript

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/mq"
)

// fakeQuerier returns its replies in order, whatever the query.
type fakeQuerier struct {
	replies []reply
	next    int
}

// reply is a query and its outcome: either a response body with its time, or an error.
type reply struct {
	q    mq.Query
	body []byte
	at   time.Time
	err  error
}

func (q *fakeQuerier) Query(context.Context, mq.Query) (mq.Response, error) {
	r := q.replies[q.next]
	q.next++
	return mq.Response{Body: r.body, At: r.at}, r.err
}

// drawReply generates a query with a response, or an error that the format can represent.
func drawReply(t *rapid.T) reply {
	q := mq.Query{
		Language:     rapid.SampledFrom([]mq.Language{mq.MQSC, mq.SQL, mq.File, mq.Hold}).Draw(t, "language"),
		QueueManager: rapid.SampledFrom([]string{"QM1", "QM2"}).Draw(t, "manager"),
	}
	q.Text = map[mq.Language]*rapid.Generator[string]{
		mq.MQSC: rapid.SampledFrom([]string{"DISPLAY QMSTATUS", "display  QMSTATUS LOG", "DISPLAY QUEUE('A # B')"}),
		mq.SQL:  rapid.SampledFrom([]string{"QSYS2.ASP_INFO", "QSYS2.ASP_INFO ASP_NUMBER='1'"}),
		mq.File: rapid.SampledFrom([]string{"/a", "/b c"}),
		mq.Hold: rapid.Just("holds"),
	}[q.Language].Draw(t, "text")
	r := reply{q: q, at: time.Date(2026, 5, 28, 2, 0, rapid.IntRange(0, 3).Draw(t, "second"), 0, time.FixedZone("", 7200))}
	body := rapid.OneOf(
		rapid.SliceOf(rapid.Byte()),
		rapid.Map(rapid.StringMatching(`(>>>|\\|a| )*\n`), func(s string) []byte { return []byte(s) }),
	).Draw(t, "body")
	switch rapid.IntRange(0, 4).Draw(t, "kind") {
	case 0: // the query fails
		r.err = &mq.QueryError{Query: q, Body: body}
	case 1: // the query gets no response
		if !q.Language.ServedByAgent() {
			r.err = &mq.NoResponseError{Query: q}
		}
	default:
		r.body = body
	}
	return r
}

// Replaying the same queries in order returns the same bodies, and unanswered queries
// stay unanswered.
func TestRecordReplayRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		replies := withConstantAgentState(rapid.SliceOfN(rapid.Custom(drawReply), 1, 12).Draw(t, "replies"))
		r := NewRecorder(&fakeQuerier{replies: replies}, []mq.Target{{Name: "QM1", Platform: mq.IBMi, Zone: "Europe/Berlin"}})
		for _, reply := range replies {
			_, _ = r.Query(context.Background(), reply.q)
		}
		recorded := r.Transcript()
		// A query that contains " # " cannot be written in a header, where it would start
		// a comment. Such a recording is replayed without being written and parsed.
		if !strings.Contains(strings.Join(dumpEntries(recorded), "\n"), " # ") {
			reparsed, err := Parse("again", strings.NewReader(canonicalText(t, recorded)), nil)
			if err != nil {
				t.Fatal(err)
			}
			recorded = reparsed
		}
		p := recorded.Player()
		for _, want := range replies {
			got, err := p.Query(context.Background(), want.q)
			checkReply(t, want, got, err)
		}
	})
}

// withConstantAgentState makes all replies to queries for agent state (here, holds)
// identical and addresses them to QM1, the only declared queue manager. Otherwise the
// recorder would drop conflicting replies, or the transcript could not be written.
func withConstantAgentState(replies []reply) []reply {
	var first *reply
	for i := range replies {
		r := &replies[i]
		if !r.q.Language.ServedByAgent() {
			continue
		}
		if first == nil {
			first = r
		}
		r.body, r.err, r.q.QueueManager = first.body, first.err, "QM1"
	}
	return replies
}

// checkReply checks that a replayed response and error match the recorded reply.
func checkReply(t *rapid.T, want reply, got mq.Response, err error) {
	var gotErr, wantErr *mq.QueryError
	switch {
	case want.err == nil:
		if err != nil || !bytes.Equal(got.Body, want.body) || !got.At.Equal(want.at) {
			t.Fatalf("%s: %q at %s, %v; want %q at %s", want.q, got.Body, got.At, err, want.body, want.at)
		}
	case errors.As(want.err, &wantErr):
		if !errors.As(err, &gotErr) || !bytes.Equal(gotErr.Body, wantErr.Body) {
			t.Fatalf("%s: %v, want %v", want.q, err, want.err)
		}
	case err == nil:
		t.Fatalf("%s: replay returned %q, but the recorded query had no response", want.q, got.Body)
	}
}

// The recorder returns responses and errors unchanged. It records a lost connection and a
// timeout as ERROR blocks, and does not record a cancelled query.
func TestRecorderPassesThrough(t *testing.T) {
	lost := errors.New("connection lost")
	q := mq.Query{Language: mq.MQSC, QueueManager: "QM1", Text: "DISPLAY QMSTATUS"}
	querier := &fakeQuerier{replies: []reply{{body: []byte("x\n")}, {err: lost}, {err: context.Canceled}, {err: &mq.TimeoutError{Query: q, After: time.Second}}}}
	r := NewRecorder(querier, []mq.Target{{Name: "G", Platform: mq.ZOS, Group: true, Members: []string{"QM1"}}})
	if got, err := r.Query(context.Background(), q); err != nil || string(got.Body) != "x\n" {
		t.Errorf("Query = %q, %v; want the response unchanged", got.Body, err)
	}
	for _, want := range []error{lost, context.Canceled} {
		if _, err := r.Query(context.Background(), q); !errors.Is(err, want) {
			t.Errorf("got error %v, want %v", err, want)
		}
	}
	_, _ = r.Query(context.Background(), q)
	want := `# mqhk transcript
>>> QSG G zos
>>> MEMBER QM1 G active
>>> MQSC QM1: DISPLAY QMSTATUS
x
>>> ERROR MQSC QM1: DISPLAY QMSTATUS
connection lost
>>> ERROR MQSC QM1: DISPLAY QMSTATUS
timed out after 1s: MQSC QM1: DISPLAY QMSTATUS
`
	if diff := cmp.Diff(want, canonicalText(t, r.Transcript())); diff != "" {
		t.Error(diff)
	}
}

// WriteTo fails, and writes nothing, if a query's text cannot be put in a header line: it
// is not valid UTF-8, or it contains something that would be read as header syntax.
func TestWriteToRejectsUnrepresentableQuery(t *testing.T) {
	for _, text := range []string{"DISPLAY QUEUE(A) # B", "DISPLAY QMGR = X", "DISPLAY QMGR BASE64", "A\xff"} {
		transcript := &Transcript{entries: []entry{&block{language: mq.MQSC, manager: "Q", text: text}}}
		var out bytes.Buffer
		if n, err := transcript.WriteTo(&out); err == nil || n != 0 || out.Len() != 0 {
			t.Errorf("%q was written: %s", text, out.String())
		}
	}
}

// HISTORY queries return measurements of earlier runs as CSV. A query such as
// "samples a:largest" asks for some of the rows, here the largest of kind "a" (see
// [mq.SamplesQuery]). The recorder merges all responses into one transcript block
// without duplicate rows, and that block then answers any HISTORY query.
func TestRecorderMergesHistory(t *testing.T) {
	querier := &fakeQuerier{replies: []reply{{}, {body: []byte("AT,KIND\n1,a")}, {body: []byte("AT,KIND\n1,a\n2,b\n")}}}
	r := NewRecorder(querier, []mq.Target{{Name: "QSG1", Platform: mq.ZOS, Group: true}})
	for _, text := range []string{"samples none:all", "samples a:largest", "samples a:all b:all"} {
		if _, err := r.Query(t.Context(), mq.Query{Language: mq.History, QueueManager: "QSG1", Text: text}); err != nil {
			t.Fatal(err)
		}
	}
	for _, text := range []string{"segments", "samples b:largest"} {
		if got := mustQuery(t, r.Transcript().Player(), mq.History, "QSG1", text); got != "AT,KIND\n1,a\n2,b\n" {
			t.Errorf("%s: got %q, want the merged table", text, got)
		}
	}
}
