package notify

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqhk/mqhk/policies"
)

// responded returns the failure for a webhook's response with the header Retry-After.
func responded(code int, wait string) *failure {
	return responseFailure(policies.Channel{}, &http.Response{StatusCode: code, Header: http.Header{"Retry-After": {wait}}, Body: http.NoBody})
}

// The forms of the header are those of RFC 9110, 10.2.3.
func TestRetryAfterHeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, c := range []struct {
			code   int
			header string
			cause  cause
			wait   time.Duration
		}{
			{429, "15", busy, 15 * time.Second},
			{503, "Sat, 01 Jan 2000 00:02:00 GMT", busy, 2 * time.Minute},
			{503, "Fri, 31 Dec 1999 00:00:00 GMT", busy, 0},
			{429, "3600", busy, 5 * time.Minute},
			{429, "99999999999999999999999", busy, 5 * time.Minute},
			{429, "-1", busy, 0},
			{503, "soon", unknown, 0},
			{404, "15", unknown, 0},
			{413, "", refused, 0},
		} {
			if f := responded(c.code, c.header); f.cause != c.cause || f.retryAfter != c.wait {
				t.Errorf("%d with %q: got the cause %d and a wait of %s", c.code, c.header, f.cause, f.retryAfter)
			}
		}
		otherClock := http.Header{"Date": {"Tue, 01 Jan 2030 00:00:00 GMT"}, "Retry-After": {"Tue, 01 Jan 2030 00:00:20 GMT"}}
		if wait, _ := retryAfter(otherClock); wait != 20*time.Second {
			t.Errorf("got a wait of %s", wait)
		}
	})
}

func TestBusyChannelIsBrokenAfterTenMinutes(t *testing.T) {
	for _, header := range []string{"", "1", "290", "3600"} {
		withDaemon(t, hook("ops"), func(t *testing.T, d *fakeDaemon, in *inbox) {
			in.failWith(responded(429, header))
			d.run("QM1", "connection refused")
			in.expect(t, checkInterval()+10*time.Minute-time.Second)
			wantAlarms(t, d, 0)
			in.expect(t, time.Second)
			wantAlarms(t, d, 1)
			in.failWith(nil)
			in.expect(t, 5*time.Minute, failed)
			wantAlarms(t, d, 0)
		})
	}
}

func TestWaitSurvivesReloadAndStop(t *testing.T) {
	withDaemon(t, hook("ops"), func(t *testing.T, d *fakeDaemon, in *inbox) {
		in.failWith(responded(429, "120"))
		d.run("QM1", "connection refused")
		in.expect(t, checkInterval())
		d.reload(hook("ops"))
		in.expect(t, 119*time.Second)
		in.wantAttempts(t, 1)
		in.expect(t, time.Second)
		in.wantAttempts(t, 2)

		d.reload(strings.Replace(hook("ops"), "example.com", "other.example.com", 1))
		in.expect(t, 0)
		in.wantAttempts(t, 3)

		stopped := time.Now()
		d.stop()
		if waited := time.Since(stopped); waited > 0 {
			t.Errorf("stop took %s", waited)
		}
		in.wantAttempts(t, 3)
		wantAlarms(t, d, 0)
		in.failWith(nil)
		startDaemon(t, d.ledger, in, hook("ops"))
		in.expect(t, checkInterval(), failed)
	})
}

func TestPatienceBeginsAnewWithEachMessage(t *testing.T) {
	withDaemon(t, hook("ops"), func(t *testing.T, d *fakeDaemon, in *inbox) {
		in.failWith(responded(429, "60"))
		for range 2 {
			d.run("QM1", "connection refused")
			in.expect(t, 7*time.Minute)
			d.run("QM1", "")
			in.expect(t, awhile)
			wantAlarms(t, d, 0)
		}
	})
}

func TestTestWaitsOnlyWithinItsTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := loadChannel(t, `kind = "webhook"`, `url = "https://example.com/"`)
		for header, want := range map[string]time.Duration{"15": 15 * time.Second, "31": 0} {
			began := time.Now()
			_, err := test(t.Context(), config, func(context.Context, policies.Channel, Message) error {
				if time.Since(began) < 15*time.Second {
					return responded(429, header)
				}
				return nil
			})
			if waited := time.Since(began); waited != want || (err == nil) != (want > 0) {
				t.Errorf("Retry-After %s: got %v after %s", header, err, waited)
			}
		}
	})
}

func TestRefusedMessageBlocksNoOther(t *testing.T) {
	for _, c := range []struct {
		format string
		err    error
		delay  time.Duration
		alarms int
	}{
		{"slack", responded(400, ""), 0, 0},
		{"slack", errors.New("no reason"), 63 * time.Second, 0},
		{"json", responded(413, ""), 0, 1}, // a program has missed the events
	} {
		withDaemon(t, hook("ops", `format = "`+c.format+`"`), func(t *testing.T, d *fakeDaemon, in *inbox) {
			in.setFilter(func(m Message) error {
				if strings.Contains(string(must(encodeBody(policies.Format(c.format), m))), "offence") {
					return c.err
				}
				return nil
			})
			d.run("QM1", "offence")
			in.expect(t, checkInterval()+c.delay-time.Second)
			wantText(t, in.expect(t, time.Second, failed).Text, "Findings: task-failed", "mqhk status")
			wantAlarms(t, d, c.alarms)
			d.run("QM2", "connection refused")
			wantText(t, in.expect(t, awhile, strings.Replace(failed, "QM1", "QM2", 1)).Text, "connection refused")
			wantAlarms(t, d, 0)
		})
	}
}

const mailChannel = `notify "ops" {
	kind   = "email"
	server = "mail.example.com:25"
	from   = "mqhk@example.com"
	to     = ["a@example.com", "b@example.com"]
}
`

func TestFullMailboxBlocksNoLaterMessage(t *testing.T) {
	withDaemon(t, mailChannel, func(t *testing.T, d *fakeDaemon, in *inbox) {
		var copies []string
		in.setFilter(func(m Message) error {
			if len(m.reached) == 0 {
				copies = append(copies, m.Title)
			}
			return &failure{cause: busy, text: "452", reached: []string{"a@example.com"}}
		})
		d.run("QM1", "connection refused")
		in.expect(t, 9*time.Minute)
		wantAlarms(t, d, 0)
		in.expect(t, awhile)
		wantAlarms(t, d, 1)
		d.run("QM1", "")
		in.expect(t, awhile)
		if got := strings.Join(copies, ", "); got != "mqhk: "+failed+", mqhk: "+resolved {
			t.Errorf("the other recipient got %s", got)
		}
	})
}

func TestReportThatTakesTooLongIsLeftOut(t *testing.T) {
	withDaemon(t, mailChannel, func(t *testing.T, d *fakeDaemon, in *inbox) {
		in.setFilter(func(m Message) error {
			if len(m.reports) > 0 {
				return &failure{cause: timedOut, retryAfter: time.Nanosecond} // the wait rules out a second form
			}
			return nil
		})
		id := d.run("QM1", "connection refused")
		wantText(t, in.expect(t, awhile, failed).Text, "connection refused", "mqhk history "+id+" --format html")
	})
}
