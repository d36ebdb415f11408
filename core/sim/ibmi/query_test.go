package ibmi

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim/legacy/engine"
)

// Queries that could modify the system are refused, queries that the machine cannot serve
// get no response, and queries for missing objects fail with IBM's message ID.
func TestQueryErrors(t *testing.T) {
	fx := newFixture(t)
	fx.startManager("TEST")
	for _, test := range []struct {
		language       mq.Language
		manager, query string
		want           string // "refused" for a RefusedError, "unanswered" for a NoResponseError, else a substring of the QueryError's body
	}{
		{mq.CL, "TEST", "DLTJRNRCV JRNRCV(QMTEST/AMQA000000)", "refused"},
		{mq.CL, "TEST", "CHGJRN JRN(QMTEST/AMQAJRN) JRNRCV(*GEN)", "refused"},
		{mq.CL, "TEST", "WRKJRNA JRN(QMTEST/AMQAJRN)", "refused"},
		{mq.CL, "TEST", "DSPLIB LIB(QMTEST)", "CPF0006"},                       // error in the command
		{mq.CL, "TEST", "WRKJRNA JRN(QMTEST/NOJRN) OUTPUT(*PRINT)", "CPF9801"}, // object not found
		{mq.CL, "TEST", "CALL PGM(X)", "refused"},
		{mq.MQSC, "TEST", "ALTER QMGR DESCR('x')", "refused"},
		{mq.MQSC, "NOBODY", "DISPLAY QMSTATUS", "unanswered"},
		{mq.MQSC, "test", "DISPLAY QMSTATUS", "unanswered"}, // names are case-sensitive
		{mq.CTL, "TEST", "dspmq", "unanswered"},
		{mq.Syslog, "TEST", "x", "unanswered"},
		{mq.Store, "TEST", "QUEUE_MANAGER='TEST'", "unanswered"},
		{mq.SQL, "TEST", "DELETE FROM X", "refused"},
		{mq.SQL, "TEST", "QSYS2.SYSCOLUMNS", "SQL0204"}, // view not found
		{mq.SQL, "TEST", "SYSTOOLS.SPLIT", "SQL0204"},
		{mq.SQL, "TEST", "QSYS2.JOURNAL_INFO JOURNAL_COLOUR='RED'", "SQL0206"}, // column not found
		{mq.UsrSpc, "TEST", "QMTEST/NOSPACE", "CPF9801"},
		{mq.UsrSpc, "TEST", "NOSPACE", "CPF9801"},
		{mq.File, "TEST", "/QIBM/nothing", "CPFA0A9"}, // file not found
		{mq.File, "TEST", "/QSYS.LIB/QMTEST.LIB/NOSPACE.USRSPC", "CPFA0A9"},
		{mq.Space, "TEST", "IASP1", "CPF9801"},
	} {
		q := mq.Query{Language: test.language, QueueManager: test.manager, Text: test.query}
		resp, err := fx.machine.Query(fx.ctx, q)
		var failed *mq.QueryError
		switch {
		case err == nil:
			t.Errorf("%s succeeded: %s", q, resp.Body)
		case errors.As(err, new(*mq.RefusedError)) && test.want == "refused":
		case errors.As(err, new(*mq.NoResponseError)) && test.want == "unanswered":
		case errors.As(err, &failed) && strings.Contains(string(failed.Body), test.want):
		default:
			t.Errorf("%s: got %v, want %s", q, err, test.want)
		}
	}
}

func TestQueryFailsIfCanceledOrManagerEnded(t *testing.T) {
	fx := newFixture(t)
	fx.startManager("TEST")
	ctx, cancel := context.WithCancel(fx.ctx)
	cancel()
	q := mq.Query{Language: mq.MQSC, QueueManager: "TEST", Text: "DISPLAY QMSTATUS"}
	if _, err := fx.machine.Query(ctx, q); !errors.Is(err, context.Canceled) {
		t.Errorf("query with a canceled context: got %v, want context.Canceled", err)
	}
	fx.mustRun("ENDMQM TEST OPTION(*IMMED)")
	_, err := fx.machine.Query(fx.ctx, q)
	var failed *mq.QueryError
	if !errors.As(err, &failed) || !strings.HasPrefix(string(failed.Body), "AMQ8146E: ") {
		t.Errorf("query to an ended queue manager: got %v, want AMQ8146E (not available)", err)
	}
}

// Each query of an IBM i SQL service (a system view) returns the expected number of rows.
// A query is the view's name, optionally with its schema, followed by COLUMN='value'
// conditions.
func TestServiceRows(t *testing.T) {
	fx := newFixture(t)
	manager, other := fx.startManager("TEST"), fx.startManager("OTHER")
	fx.must(manager.DefineQueue(fx.ctx, "DEEP", nil))
	fx.fillReceivers(manager, "DEEP", 2)
	fx.fillReceivers(manager, "DEEP", 0)
	// The values are the expected numbers of rows.
	for query, rows := range map[string]int{
		"QSYS2.JOURNAL_INFO":                                                      2,
		"JOURNAL_INFO JOURNAL_LIBRARY='QMTEST'":                                   1,
		"JOURNAL_INFO JOURNAL_LIBRARY='QMTEST   '":                                1,
		"JOURNAL_INFO JOURNAL_LIBRARY='qmtest'":                                   0,
		"JOURNAL_RECEIVER_INFO":                                                   len(fx.receivers(manager)) + len(fx.receivers(other)),
		"JOURNAL_RECEIVER_INFO JOURNAL_LIBRARY='QMTEST' AND STATUS='ATTACHED'":    1,
		"JOURNAL_RECEIVER_INFO JOURNAL_LIBRARY='QMTEST' STATUS='ONLINE'":          2,
		"REMOTE_JOURNAL_INFO":                                                     0,
		"MESSAGE_QUEUE_INFO MESSAGE_QUEUE_LIBRARY='QMOTHER' MESSAGE_ID='AMQ7460'": 1,
		"ASP_INFO":        1,
		"USER_SPACE":      2,
		"REPLY_LIST_INFO": 0,
		"ACTIVE_JOB_INFO": 0,
	} {
		table, err := mq.ReadTable([]byte(fx.mustQuery(mq.SQL, "TEST", query)))
		fx.must(err)
		if got := len(table.Rows()); got != rows {
			t.Errorf("%s: got %d rows, want %d", query, got, rows)
		}
	}
}

// JOURNAL_RECEIVER_INFO reports missing values as null and sizes in KB.
func TestReceiverColumns(t *testing.T) {
	fx := newFixture(t)
	m := fx.startManager("TEST")
	fx.must(m.DefineQueue(fx.ctx, "DEEP", nil))
	fx.fillReceivers(m, "DEEP", 1)
	table, err := mq.ReadTable([]byte(fx.mustQuery(mq.SQL, "TEST", "JOURNAL_RECEIVER_INFO")))
	fx.must(err)
	rows := table.Rows()
	for i, r := range fx.receivers(m) {
		row := rows[i]
		if got := row.Text("SIZE"); got != nullIfZero(uint64(kilobytes(r.Size))) {
			t.Errorf("%s: SIZE = %s, want %d bytes expressed in KB", r.Name, got, r.Size)
		}
		for column, value := range map[string]string{
			"ATTACH_TIMESTAMP": sqlTimestamp(r.Attach), "DETACH_TIMESTAMP": sqlTimestamp(r.Detach), "SAVE_TIMESTAMP": "",
			"PREVIOUS_JOURNAL_RECEIVER": r.Previous.Name, "NEXT_JOURNAL_RECEIVER": r.Next.Name,
			"FIRST_SEQUENCE_NUMBER": nullIfZero(r.First), "LAST_SEQUENCE_NUMBER": nullIfZero(r.Last),
		} {
			if got := row.Text(column); got != value {
				t.Errorf("%s: %s = %q, want %q", r.Name, column, got, value)
			}
		}
	}
}

// A query in the language mq.Space reports disk space in bytes; the SQL service ASP_INFO
// reports it in millions of bytes.
func TestQueryDiskSpace(t *testing.T) {
	fx := newFixture(t)
	fx.startManager("TEST")
	fx.must(fx.machine.System().SetCapacity(64_000_000))
	storage := fx.machine.System().Storage()
	if got, want := fx.mustQuery(mq.Space, "TEST", "*system"), fmt.Sprintf("size 64000000\nfree %d\n", storage.Free); got != want {
		t.Errorf("SPACE = %q, want %q", got, want)
	}
	table, err := mq.ReadTable([]byte(fx.mustQuery(mq.SQL, "TEST", "QSYS2.ASP_INFO ASP_NUMBER='1'")))
	fx.must(err)
	if row := table.Rows()[0]; row.Text("TOTAL_CAPACITY") != "64" || row.Text("TOTAL_CAPACITY_AVAILABLE") != strconv.FormatInt(storage.Free/1_000_000, 10) {
		t.Errorf("ASP_INFO row = %v, want the capacities of %+v in millions of bytes", row, storage)
	}
}

// Queries succeed while messages are being put and receivers are being changed.
func TestConcurrentQueries(t *testing.T) {
	fx := newFixture(t)
	m := fx.startManager("TEST")
	fx.must(m.DefineQueue(fx.ctx, "DEEP", nil))
	var group sync.WaitGroup
	for _, q := range []mq.Query{
		{Language: mq.SQL, Text: "JOURNAL_RECEIVER_INFO"}, {Language: mq.MQSC, Text: "DISPLAY QMSTATUS"},
		{Language: mq.MQSC, Text: "DISPLAY CONN(*)"}, {Language: mq.UsrSpc, Text: "QMTEST/AMQJRNINF"},
		{Language: mq.SQL, Text: "MESSAGE_QUEUE_INFO"}, {Language: mq.CL, Text: "DSPMQMSTS TEST"},
	} {
		q.QueueManager = "TEST"
		group.Go(func() {
			for range 50 {
				if _, err := fx.machine.Query(fx.ctx, q); err != nil {
					t.Errorf("%s: %v", q, err)
				}
			}
		})
	}
	fx.fillReceivers(m, "DEEP", 3)
	group.Wait()
}

func TestQueryIsReadOnly(t *testing.T) {
	fx := newFixture(t)
	m := fx.startManager("TEST")
	fx.must(m.DefineQueue(fx.ctx, "DEEP", nil))
	_, err := m.Put(fx.ctx, "DEEP", engine.Message{Persistent: true, Body: []byte("order")})
	fx.must(err)
	for range 2 {
		before := fx.mustQuery(mq.MQSC, "TEST", "DISPLAY QSTATUS(*)") + fx.mustQuery(mq.SQL, "TEST", "MESSAGE_QUEUE_INFO")
		fx.mustQuery(mq.CL, "TEST", "WRKJRNA JRN(QMTEST/AMQAJRN) OUTPUT(*PRINT) DETAIL(*RCVDIR)")
		after := fx.mustQuery(mq.MQSC, "TEST", "DISPLAY QSTATUS(*)") + fx.mustQuery(mq.SQL, "TEST", "MESSAGE_QUEUE_INFO")
		if before != after {
			t.Errorf("a display command changed the queue status or the messages; before:\n%s\nafter:\n%s", before, after)
		}
	}
}
