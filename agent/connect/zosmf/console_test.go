package zosmf

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
)

var serverTime = time.Date(2026, time.May, 28, 12, 0, 0, 0, time.UTC)

// fakeLog serves the hardcopy log in the layout of the sample response in Zowe's SDK
// (GetLogsData.ts): names are padded, and a message has a leading blank and carriage returns.
type fakeLog struct {
	source string
	limit  int // if not 0, a page ends after this many messages, and sets nextTimestamp

	mu        sync.Mutex
	items     []logItem
	sent      int
	requests  int
	elapsed   time.Duration // since serverTime
	onRequest func()
}

func (f *fakeLog) add(age time.Duration, job, message string, times int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.items = append(f.items, slices.Repeat([]logItem{{job, " " + message, millis(serverTime.Add(f.elapsed - age).UnixMilli())}}, times)...)
}

// change calls do between two requests.
func (f *fakeLog) change(do func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	do()
}

// pass lets time pass, with a message of another program at each step.
func (f *fakeLog) pass(length, step time.Duration) {
	f.change(func() { f.elapsed += length })
	for age := length - step; age >= 0; age -= step {
		f.add(age, "PAYROLL", "IEF403I", 1)
	}
}

// trim deletes the messages of more than the given age.
func (f *fakeLog) trim(age time.Duration) {
	f.change(func() {
		oldest := millis(serverTime.Add(f.elapsed - age).UnixMilli())
		f.items = slices.DeleteFunc(f.items, func(item logItem) bool { return item.Timestamp < oldest })
	})
}

func (f *fakeLog) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	f.mu.Lock()
	defer f.mu.Unlock()
	span, _ := time.ParseDuration(r.FormValue("timeRange"))
	f.requests++
	if f.onRequest != nil {
		f.onRequest()
	}
	from := serverTime.Add(f.elapsed - span).UnixMilli()
	if r.FormValue("direction") == "forward" {
		from, _ = strconv.ParseInt(r.FormValue("timestamp"), 10, 64)
	}
	var items []string
	next := millis(from + span.Milliseconds())
	for _, item := range f.items {
		if f.limit > 0 && len(items) == f.limit {
			next = min(next, item.Timestamp)
		}
		if millis(from) <= item.Timestamp && item.Timestamp < next && len(items) < 10000 {
			message, _ := json.Marshal(item.Message)
			items = append(items, fmt.Sprintf(`{"jobName":"%-8s","system":"SYSA    ","type":"HARDCOPY","message":%s,"timestamp":%d}`, item.Job, message, item.Timestamp))
		}
	}
	f.sent += len(items)
	w.Header().Set("Date", serverTime.Add(f.elapsed).Format(http.TimeFormat))
	fmt.Fprintf(w, `{"timezone":-4,"nextTimestamp":%d,"source":%q,"totalitems":%d,"items":[%s]}`, next, f.source, len(items), strings.Join(items, ","))
}

func TestMessages(t *testing.T) {
	log := &fakeLog{source: "OPERLOG"}
	log.add(25*time.Hour, "QMA1MSTR", "CSQJ111A !QMA1 OUT OF SPACE IN ACTIVE LOG DATA SETS", 1)
	log.add(24*time.Hour, "PAYROLL", "IEF403I PAYROLL - STARTED", pageSize-1)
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

const logError = "CSQJ004I !QMA1 ACTIVE LOG COPY 1 INACTIVE"

func consolesIn(l *ledger.Ledger) *Consoles {
	return &Consoles{Ledger: func() *ledger.Ledger { return l }}
}

// consoleSite is a console log with one of MQ's messages, and a ledger.
type consoleSite struct {
	*fakeLog
	t         *testing.T
	transport *Transport
	ledger    *ledger.Ledger
}

func newConsoleSite(t *testing.T) *consoleSite {
	t.Helper()
	l, err := ledger.Open(t.Context(), filepath.Join(t.TempDir(), "ledger"), ledger.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	log := &fakeLog{source: "OPERLOG"}
	log.add(2*time.Hour, "QMA1MSTR", logError, 1)
	return &consoleSite{log, t, newTransport(t, log), l}
}

// observe reads the messages as a new process does.
func (s *consoleSite) observe(ctx context.Context) (zos.Group, error) {
	s.change(func() { s.sent, s.requests = 0, 0 })
	s.transport.settings.Consoles = consolesIn(s.ledger)
	return zos.Read(ctx, &reader{Transport: s.transport}, testTarget, zos.Messages)
}

// want checks the number of MQ's messages, and the severity of the gap, if any.
func (s *consoleSite) want(messages int, gap string) {
	s.t.Helper()
	g, err := s.observe(s.t.Context())
	if err != nil || slices.Contains(g.Unanswered, "SYSLOG QMA1") {
		s.t.Fatal(err, g.Findings)
	}
	g.Now = mq.LocalTimestamp(serverTime.Add(s.elapsed - 4*time.Hour))
	gotGap := ""
	for _, f := range g.Failures() {
		if f.Object == finding.ConsoleGap {
			gotGap += fmt.Sprint(f.Severity)
		}
	}
	if got := len(g.EventsOf("CSQ")); got != messages || gotGap != gap {
		s.t.Errorf("got %d messages and the gap %q, want %d and %q", got, gotGap, messages, gap)
	}
}

func (s *consoleSite) wantCost(requests, messages int) {
	s.t.Helper()
	s.change(func() {
		if s.requests != requests || s.sent != messages {
			s.t.Errorf("%d requests fetched %d messages, want %d and %d", s.requests, s.sent, requests, messages)
		}
	})
}

func TestOnlyNewMessagesAreFetched(t *testing.T) {
	s := newConsoleSite(t)
	s.pass(2*time.Hour, time.Minute)
	s.want(1, "")
	s.wantCost(2, 121)
	s.want(1, "")
	s.wantCost(2, 2)
	s.pass(time.Hour, time.Minute)
	s.want(1, "")
	s.wantCost(2, 66)
}

func TestInterruptedReadingIsContinued(t *testing.T) {
	s := newConsoleSite(t)
	s.pass(200*time.Minute, time.Minute)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	s.change(func() {
		s.limit = 2
		s.onRequest = func() {
			if s.requests == 77 {
				cancel()
				panic(http.ErrAbortHandler)
			}
		}
	})
	if _, err := s.observe(ctx); err == nil {
		t.Fatal("the reading was not interrupted")
	}
	s.want(1, "")
	s.wantCost(28, 53)
}

func TestLaterReadings(t *testing.T) {
	for name, test := range map[string]func(*consoleSite){
		"equal times at the position": func(s *consoleSite) {
			for n := range 3 {
				s.add(0, "QMA1MSTR", logError, 1)
				s.want(2+n, "")
			}
		},
		"late messages": func(s *consoleSite) {
			s.add(50*time.Second, "QMA1MSTR", logError, 1)
			s.add(4*time.Minute, "QMA1MSTR", logError, 1)
			for range 4 {
				s.want(2, "")
				s.pass(80*time.Second, time.Second)
			}
			s.want(3, "")
		},
		"daily run is late": func(s *consoleSite) {
			s.add(-time.Minute, "QMA1MSTR", logError, 1)
			s.pass(25*time.Hour, time.Hour)
			s.want(1, "")
		},
		"quiet log": func(s *consoleSite) {
			for range 3 {
				s.pass(24*time.Hour, 25*time.Hour)
				s.want(0, "")
			}
		},
		"stop for longer than the lookback": func(s *consoleSite) {
			s.pass(72*time.Hour, time.Hour)
			s.want(0, "warning")
		},
		"log is trimmed before the position": func(s *consoleSite) {
			s.pass(time.Hour, time.Minute)
			s.trim(time.Hour)
			s.want(1, "")
		},
		"log is trimmed after the position": func(s *consoleSite) {
			s.pass(3*time.Hour, time.Minute)
			s.trim(time.Hour)
			s.want(1, "warning")
			s.pass(14*time.Hour, time.Hour)
			s.want(1, "warning")
			s.pass(14*time.Hour, time.Hour)
			s.want(0, "")
		},
		"long stop and a short log": func(s *consoleSite) {
			s.pass(72*time.Hour, 100*time.Hour)
			s.pass(3*time.Hour, time.Second)
			s.want(0, "warning")
		},
		"page ends within a millisecond": func(s *consoleSite) {
			s.add(-time.Second, "PAYROLL", "IEF403I", pageSize+1)
			s.pass(time.Minute, time.Minute)
			s.add(0, "QMA1MSTR", logError, 1)
			s.want(2, "warning")
		},
		"clock is set back": func(s *consoleSite) {
			s.pass(-time.Hour, time.Hour)
			s.add(0, "QMA1MSTR", logError, 1)
			s.want(2, "")
		},
		"longer lookback": func(s *consoleSite) {
			s.add(30*time.Hour, "QMA1MSTR", logError, 1)
			s.transport.settings.ConsoleLookback *= 2
			s.want(2, "")
		},
		"other server": func(s *consoleSite) {
			s.transport = newTransport(s.t, &fakeLog{source: "OPERLOG", elapsed: s.elapsed})
			s.want(0, "")
		},
		"damaged excerpt": func(s *consoleSite) {
			if err := s.ledger.SaveConsoleExcerpt(s.t.Context(), s.transport.console().name, []byte("{")); err != nil {
				s.t.Fatal(err)
			}
			s.want(1, "")
		},
		"unusable ledger": func(s *consoleSite) {
			s.ledger.Close()
			s.want(1, "")
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newConsoleSite(t)
			s.pass(time.Hour, time.Minute)
			s.want(1, "")
			test(s)
		})
	}
}

func TestFloodOfMessagesLeavesGap(t *testing.T) {
	var e excerpt
	text := strings.Repeat("X", 1<<20)
	for at := range millis(20) {
		e.Messages = append(e.Messages, message{At: 1 + at, Text: text})
	}
	e.add(logPage{Items: []logItem{{Timestamp: 30}}}, 30, 40)
	if len(e.Messages) != 15 || e.Gap != (gap{From: 1, To: 6, Found: 40}) {
		t.Errorf("got %d messages and the gap %+v", len(e.Messages), e.Gap)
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
	for want, handler := range map[string]http.Handler{
		"activate OPERLOG": &fakeLog{source: "SYSLOG"},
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

func TestRecurringGapDoesNotGrow(t *testing.T) {
	var e excerpt
	for now := 100 * hour; now <= 200*hour; now += hour {
		e.begin(now, 10*hour)
		e.addGap(now-minute, now, now)
		e.Position = now
	}
	if e.Gap.From != 189*hour || e.Gap.To != 200*hour {
		t.Errorf("got %+v", e.Gap)
	}
}
