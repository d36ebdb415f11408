package extents

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/observe/multi"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/internal/plantest"
)

// These tests check the findings about recovery points that lag, that is, do not advance.
// newLog (see fixture_test.go) takes the number of the extent that holds the media
// recovery point, followed by the states of extents 100, 101 and so on.

// cannedQuerier maps prefixes of query text to responses.
type cannedQuerier map[string]string

func (c cannedQuerier) Query(_ context.Context, q mq.Query) (mq.Response, error) {
	for text, body := range c {
		if strings.HasPrefix(q.Text, text) {
			return mq.Response{Body: []byte(body)}, nil
		}
	}
	return mq.Response{}, &mq.NoResponseError{Query: q}
}

// A recovery point lags if it is too many extents behind the current extent or has
// stalled in one extent for too long; the default limits are 20 extents and 7 days. The
// media recovery point of a young log (less than 7 days old) does not lag, because no
// image was due yet. In every case the recovery point is now in extent 100.
func TestCheckLag(t *testing.T) {
	now := time.Date(2026, 5, 28, 0, 0, 0, 0, time.UTC)
	ago := func(days int) time.Time { return now.AddDate(0, 0, -days) }
	// seen returns an earlier run's observation that the recovery point was in the given
	// extent, the given number of days ago.
	seen := func(kind recovery.RangeKind, extent int, days int) observe.PastPoint {
		return observe.PastPoint{At: ago(days), Kind: kind, Segment: mq.ExtentName(extent)}
	}
	const media, restart = recovery.Media, recovery.Restart
	// A QMID contains the creation time of the queue manager: 6 and 26 days ago.
	youngQMID, oldQMID := "QMNAME(QM1) QMID(QM1_2026-05-22_08.00.00)", "QMNAME(QM1) QMID(QM1_2026-05-02_08.00.00)"
	tests := []struct {
		name string
		kind recovery.RangeKind
		// how many extents the recovery point is behind the current extent
		behind      int
		seen        []observe.PastPoint
		qmid        string // the response to DISPLAY QMGR QMID
		wantLagging bool
		wantText    string
	}{
		{"distance at the limit", media, 20, nil, "", false, "the media recovery point is 20 extents behind the current extent (S0000100.LOG, MEDIALOG)"},
		{"distance over the limit", media, 21, nil, "", true, "the media recovery point is 21 extents behind"},
		{"restart point, distance over the limit", restart, 21, nil, "", true, "the restart recovery point is 21 extents behind"},
		{"young log, distance over the limit", media, 21, nil, youngQMID, false, ""},
		{"restart point in a young log, distance over the limit", restart, 21, nil, youngQMID, true, ""},
		{"young log whose point has moved, distance over the limit", media, 21, []observe.PastPoint{seen(media, 99, 1), seen(media, 100, 0)}, youngQMID, true, ""},
		{"old log, distance over the limit", media, 21, nil, oldQMID, true, "no run has seen it move, and the queue manager was created at 2026-05-02T08:00:00Z"},
		{"old log, distance within the limit", media, 1, nil, oldQMID, false, "the queue manager was created at 2026-05-02T08:00:00Z"},
		{"old log, never moved in 8 days", media, 1, []observe.PastPoint{seen(media, 100, 8)}, oldQMID, true, "; it has not moved since 2026-05-20T00:00:00Z"},
		{"stalled for 8 days", media, 1, []observe.PastPoint{seen(media, 99, 9), seen(media, 100, 8)}, "", true, "1 extent behind the current extent (S0000100.LOG, MEDIALOG); it has not moved since 2026-05-20T00:00:00Z"},
		{"restart point stalled for 8 days", restart, 1, []observe.PastPoint{seen(restart, 100, 8)}, "", true, "since 2026-05-20T00:00:00Z"},
		{"stalled for exactly 7 days", media, 1, []observe.PastPoint{seen(media, 99, 9), seen(media, 100, 7)}, "", false, "since 2026-05-21"},
		{"moved away and back", media, 1, []observe.PastPoint{seen(media, 100, 9), seen(media, 99, 8), seen(media, 100, 2)}, "", false, "since 2026-05-26"},
		{"only the other recovery point stalled", media, 1, []observe.PastPoint{seen(restart, 100, 8)}, "", false, ""},
		{"stalled, no newer extents", media, 0, []observe.PastPoint{seen(media, 99, 9), seen(media, 100, 8)}, "", false, ""},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			facts := newLog(100, recovery.Online, recovery.Online, recovery.Current)
			facts.PastPoints, facts.Inventory.Observed = test.seen, now
			p := newTestPlanner(facts, newRequest(t, nil))
			p.request.Target.Zone = "UTC"
			p.facts.Created = observe.CreationTime(observe.ParseQMID([]byte(test.qmid), p.request.Target.Name))
			text, isLagging := p.checkLag(recovery.RequiredRange{Kind: test.kind, Name: "S0000100.LOG", Source: "MEDIALOG"}, test.behind)
			// Images explain only the distance of the media recovery point.
			p.imagesOnSchedule = true
			_, remains := p.checkLag(recovery.RequiredRange{Kind: test.kind, Name: "S0000100.LOG"}, test.behind)
			if remains != (test.wantLagging && (test.kind == restart || test.behind == 1)) {
				t.Errorf("with images: lagging is %t", remains)
			}
			if isLagging != test.wantLagging || !strings.Contains(text, test.wantText) {
				t.Errorf("%v: %s\nwant %v: %s", isLagging, text, test.wantLagging, test.wantText)
			}
		})
	}
}

// queueFindings lists the queues that lack a recent media image:
//   - NEVER has no image (a blank MEDIALOG), and is always listed.
//   - DEEP and OLDER have their images in or before the oldest extent, 100. They are
//     listed only if the media recovery point lags.
//
// The other queues are never listed:
//   - NEWER has a later image.
//   - PLAIN needs no image (IMGRCOVQ(NO)), and has a finding of its own.
//   - AMQ.65A0... is a temporary dynamic queue, which cannot have an image.
//   - NOT.TOLD has no MEDIALOG in its status.
//   - NOT.ASKED has no definition in the response.
func TestQueuesWithoutImage(t *testing.T) {
	const queueStatus = "QUEUE(DEEP) CURDEPTH(9) MEDIALOG(S0000100.LOG)\n" +
		"QUEUE(OLDER) CURDEPTH(1) MEDIALOG(S0000099.LOG)\n" +
		"QUEUE(NEWER) CURDEPTH(1) MEDIALOG(S0000101.LOG)\n" +
		"QUEUE(NEVER) CURDEPTH(2) MEDIALOG( )\n" +
		"QUEUE(NOT.ASKED) CURDEPTH(3) MEDIALOG( )\n" +
		"QUEUE(AMQ.65A0B1C221034801) CURDEPTH(0) MEDIALOG( )\n" +
		"QUEUE(NOT.TOLD) CURDEPTH(0)\n" +
		"QUEUE(PLAIN) CURDEPTH(4) MEDIALOG(S0000100.LOG)\n"
	const queueDefinitions = "QUEUE(DEEP) IMGRCOVQ(QMGR)\nQUEUE(OLDER) IMGRCOVQ(YES)\nQUEUE(NEVER) IMGRCOVQ(YES)\nQUEUE(AMQ.65A0B1C221034801) IMGRCOVQ(QMGR)\nQUEUE(NOT.TOLD) IMGRCOVQ(YES)\nQUEUE(PLAIN) IMGRCOVQ(NO)\n"
	facts := newLog(101, recovery.Online, recovery.Online, recovery.Online, recovery.Current)
	p := newTestPlanner(facts, newRequest(t, nil))
	p.host = plantest.NewHost(cannedQuerier{"DISPLAY QSTATUS": queueStatus, "DISPLAY QLOCAL": queueDefinitions})
	for isLagging, want := range map[bool]string{false: "NEVER (depth 2)", true: "DEEP (depth 9), NEVER (depth 2), OLDER (depth 1)"} {
		got := p.queueFindings(t.Context(), isLagging)
		if len(got) != 2 || !strings.HasSuffix(got[0].Message, ": "+want) || !strings.HasSuffix(got[1].Message, "damaged: PLAIN (depth 4)") {
			t.Errorf("lagging %v: %v, want %s", isLagging, got, want)
		}
	}
	p.facts.Log.Type = multi.Circular
	if got := p.queueFindings(t.Context(), true); len(got) > 0 {
		t.Errorf("on a circular log: %v", got)
	}
	p.facts.Log.Type, p.host = multi.Linear, plantest.SilentHost()
	if got := p.queueFindings(t.Context(), true); len(got) > 0 {
		t.Errorf("without a response: %v", got)
	}
	// Only five queues are named; the rest are counted.
	var many strings.Builder
	for _, name := range []string{"A", "B", "C", "D", "E", "F", "G"} {
		many.WriteString("QUEUE(" + name + ") CURDEPTH(0) MEDIALOG(S0000100.LOG)\n")
	}
	p.host = plantest.NewHost(cannedQuerier{"DISPLAY QSTATUS": many.String()})
	if got := p.queueFindings(t.Context(), true); len(got) != 1 || !strings.HasSuffix(got[0].Message, "E (depth 0), 2 more queues") {
		t.Errorf("with seven queues: %v", got)
	}
}

// If the restart recovery point is older than the media recovery point, the unit of work
// that holds it back is reported even if the lag is within the limit, because recording
// media images would free no extents.
func TestRestartOlderThanMedia(t *testing.T) {
	facts := newLog(103, recovery.Online, recovery.Online, recovery.Online, recovery.Online, recovery.Online, recovery.Current)
	// Move the restart point (Required[0]) back to extent 101, which has log position 2.
	facts.Inventory.Required[0].From, facts.Inventory.Required[0].Name = 2, "S0000101.LOG"
	p := newTestPlanner(facts, newRequest(t, nil))
	p.host = plantest.NewHost(cannedQuerier{"DISPLAY CONN": "CONN(A1) APPLTAG(batch) UOWLOG(S0000101.LOG) UOWLOGDA(2026-05-27) UOWLOGTI(21.14.03)\n"})
	found := p.lagFindings(t.Context())
	want := finding.New(finding.RecoveryPointPinned, "QM1: the restart recovery point is kept at S0000101.LOG by unit of work of connection A1 (batch, started 2026-05-27 21.14.03)").
		About("restart recovery point").WithRemedy("End or resolve the units of work. Media images do not move this point.")
	if !slices.Equal(found, []finding.Finding{want}) {
		t.Errorf("findings: %v", found)
	}
}

func TestBothPointsLag(t *testing.T) {
	facts := newLog(100, recovery.Online, recovery.Online, recovery.Online, recovery.Current)
	facts.Inventory.Required[0].From = 2
	p := newTestPlanner(facts, newRequest(t, map[string]any{"lag_warning_segments": int64(1)}))
	p.host = plantest.SilentHost()
	if got := p.lagFindings(t.Context()); !finding.Has(got, finding.RestartPointNotMoving) || !finding.Has(got, finding.MediaPointNotMoving) {
		t.Errorf("got %v", got)
	}
}
