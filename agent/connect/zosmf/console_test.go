package zosmf

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
)

var serverTime = time.Date(2026, time.May, 28, 12, 0, 0, 0, time.UTC)

// fakeLog serves the hardcopy log in the layout of the sample response in Zowe's SDK
// (GetLogsData.ts): names are padded, and a message has a leading blank and carriage returns.
type fakeLog struct {
	source string
	limit  int // if not 0, a page ends after this many messages, and sets nextTimestamp

	mu    sync.Mutex
	items []logItem
	sent  int
}

func (f *fakeLog) add(age time.Duration, job, message string, times int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.items = append(f.items, slices.Repeat([]logItem{{job, " " + message, serverTime.Add(-age).UnixMilli()}}, times)...)
}

func (f *fakeLog) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	f.mu.Lock()
	defer f.mu.Unlock()
	span, _ := time.ParseDuration(r.FormValue("timeRange"))
	from := serverTime.Add(-span).UnixMilli()
	if r.FormValue("direction") == "forward" {
		from, _ = strconv.ParseInt(r.FormValue("timestamp"), 10, 64)
	}
	var items []string
	next := from + span.Milliseconds()
	for _, item := range f.items {
		if f.limit > 0 && len(items) == f.limit {
			next = min(next, item.Timestamp)
		}
		if from <= item.Timestamp && item.Timestamp < next && len(items) < 10000 {
			message, _ := json.Marshal(item.Message)
			items = append(items, fmt.Sprintf(`{"jobName":"%-8s","system":"SYSA    ","type":"HARDCOPY","message":%s,"timestamp":%d}`, item.Job, message, item.Timestamp))
		}
	}
	f.sent += len(items)
	w.Header().Set("Date", serverTime.Format(http.TimeFormat))
	fmt.Fprintf(w, `{"timezone":-4,"nextTimestamp":%d,"source":%q,"totalitems":%d,"items":[%s]}`, next, f.source, len(items), strings.Join(items, ","))
}

func TestMessages(t *testing.T) {
	log := &fakeLog{source: "OPERLOG"}
	log.add(25*time.Hour, "QMA1MSTR", "CSQJ111A !QMA1 OUT OF SPACE IN ACTIVE LOG DATA SETS", 1)
	log.add(3*time.Hour, "PAYROLL", "IEF403I PAYROLL - STARTED", pageSize-1)
	log.add(2*time.Hour, "QMA1MSTR", "CSQE120I !A Backup of structure APP1\r   started at RBA=000000529193", 2) // across the page boundary
	log.add(time.Hour, "QMB1MSTR", "CSQJ111A !QMB1 OUT OF SPACE IN ACTIVE LOG DATA SETS", 1)
	log.add(time.Hour, "STC00124", "CSQJ111A XQMA1 OUT OF SPACE IN ACTIVE LOG DATA SETS", 1)
	log.add(2*time.Second, "STC00123", "CSQJ110E !QMA2 LAST COPY 1 ACTIVE LOG DATA SET IS 75 PERCENT FULL", 1)
	r, _ := new(connect.Budget).Limit(readOnlyDialer{newTransport(t, log)}, testTarget).Reader(t.Context())
	read := func() (events []string) {
		group, err := zos.Read(t.Context(), r, testTarget, zos.Messages)
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range group.Events {
			events = append(events, fmt.Sprint(e.Member, e.At.Format(" 15:04:05 "), e.ID, " ", e.Values["RBA"]))
		}
		return events
	}
	want := []string{"QMA1 06:00:00 CSQE120I 000000529193", "QMA1 06:00:00 CSQE120I 000000529193", "QMA2 07:59:58 CSQJ110E "}
	if got := read(); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	log.add(time.Second, "QMA2MSTR", "CSQJ111A !QMA2 OUT OF SPACE IN ACTIVE LOG DATA SETS", 1)
	if got, want := read(), append(want, "QMA2 07:59:59 CSQJ111A "); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if log.sent > pageSize+100 {
		t.Errorf("%d messages were sent; the log was read more than once", log.sent)
	}
}

func TestShortPageIsContinued(t *testing.T) {
	log := &fakeLog{source: "OPERLOG", limit: 2}
	for age := 5 * time.Hour; age > 0; age -= time.Hour {
		log.add(age, "QMA1MSTR", "CSQJ111A !QMA1 OUT OF SPACE IN ACTIVE LOG DATA SETS", 1)
	}
	r := &reader{Transport: newTransport(t, log)}
	response, err := r.Query(t.Context(), mq.Query{Language: mq.Syslog, QueueManager: "QMA1"})
	if err != nil || strings.Count(string(response.Body), "CSQJ111A") != 5 {
		t.Errorf("got %v\n%s", err, response.Body)
	}
}

func TestIncompleteLogIsAnError(t *testing.T) {
	fixed := func(status int, body string) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) { http.Error(w, body, status) }
	}
	full := &fakeLog{source: "OPERLOG"}
	full.add(time.Hour, "PAYROLL", "IEF403I", pageSize+1)
	for want, handler := range map[string]http.Handler{
		"activate OPERLOG": &fakeLog{source: "SYSLOG"},
		"console_lookback": full,
		"totalitems":       fixed(200, `{"source":"OPERLOG","totalitems":1,"items":[]}`),
		"incomplete":       fixed(200, `{"source":"OPERLOG"}`),
		"cannot parse":     fixed(200, `{"source":"OPERLOG","totalitems":0,"items":[`),
		"SYSPLEX.OPERLOG":  fixed(403, ""),
		"no log stream":    fixed(500, `{"return-code":8,"reason-code":1,"reason":"no log stream"}`),
	} {
		r := &reader{Transport: newTransport(t, handler)}
		_, err := r.Query(t.Context(), mq.Query{Language: mq.Syslog, QueueManager: "QMA1"})
		wantError(t, err, want)
	}
}

func TestLocalZone(t *testing.T) {
	transport := &Transport{target: testTarget}
	winter := serverTime.AddDate(0, -4, 0)
	for hours, want := range map[float64]int{-4: 7, 2: 14} { // a zone that disagrees with the system is not used
		if got := winter.In(transport.localZone(hours, serverTime)).Hour(); got != want {
			t.Errorf("offset %v: got hour %d, want %d", hours, got, want)
		}
	}
}

type readOnlyDialer struct{ *Transport }

func (readOnlyDialer) Writer(context.Context) (connect.Writer, error) {
	return nil, connect.ErrReadOnly
}
