package recoverypoint

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/queries"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/space"
	"github.com/mqhk/mqhk/plugins/internal/plantest"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

const extent = 100 << 20

// logState is a log of the extents 1 to 10 on a half-empty disk. The media recovery point is in
// extent 3 and the restart point in 9. Images would write about two extents.
type logState struct {
	Planner
	recovery.Inventory
	settings  map[string]any
	responses map[string]string
	age       time.Duration
}

func (s *logState) Query(_ context.Context, q mq.Query) (mq.Response, error) {
	body, ok := s.responses[q.Text]
	if !ok {
		return mq.Response{}, errors.New("refused")
	}
	return mq.Response{Body: []byte(body), At: time.Date(2026, 5, 28, 2, 0, 0, 0, time.UTC)}, nil
}

func rangeFrom(kind recovery.RangeKind, n int) recovery.RequiredRange {
	return recovery.RequiredRange{Kind: kind, From: recovery.Position(n), Name: mq.ExtentName(n), Source: kind.String()}
}

func planLog(t *testing.T, changes ...func(*logState)) (sdk.Plan, bool) {
	t.Helper()
	s := &logState{
		Ordered: true, Required: []recovery.RequiredRange{rangeFrom(recovery.Restart, 9), rangeFrom(recovery.Media, 3)},
		settings:  map[string]any{"record_images": true},
		responses: map[string]string{queries.QueueStatus: "QUEUE(A) CURDEPTH(9) CURFSIZE(150)", queries.Connections: "CONN(1)"},
	}
	for n := 1; n <= 10; n++ {
		at := recovery.Position(n)
		s.Segments = append(s.Segments, recovery.Segment{ID: recovery.SegmentID{Name: mq.ExtentName(n)}, From: at, To: at, Bytes: extent, State: recovery.Online})
	}
	s.Segments[9].State = recovery.Current
	s.Planner = Planner{
		Segment:        "extent",
		Request:        sdk.Request{Retention: recovery.RetentionRule{Strategy: recovery.Conservative, Unsaved: recovery.DeleteUnsaved}},
		Host:           plantest.NewHost(s),
		Disk:           space.Disk{Size: 100 * extent, Free: 50 * extent},
		ExtentBytes:    extent,
		NewSegments:    func(recovery.RequiredRange) int { return 10 },
		Age:            func(recovery.RequiredRange) time.Duration { return s.age },
		SegmentActions: ActionBuilder{Object: recovery.SegmentID.String}.DeleteActions,
		ImageActions:   func(string) ([]sdk.Action, error) { return []sdk.Action{{Kind: sdk.KindCommand}}, nil },
	}
	for _, change := range changes {
		change(s)
	}
	config, err := schema.New(schema.Schema{Fields: slices.Concat(s.LagFields("Age."), s.ImageFields("Images.", 1), s.DiskFields(80))}, s.settings)
	if err != nil {
		t.Fatal(err)
	}
	s.Request.Config = config
	s.Decision = recovery.Decide([]recovery.Inventory{s.Inventory}, s.Request.Retention)
	return s.Plan(t.Context())
}

// summarize returns the first letter of each action, and what else a run depends on.
func summarize(plan sdk.Plan, explainsLag bool) string {
	var actions []byte
	for a := range sdk.Singles(plan.Actions) {
		actions = append(actions, a.Kind[0])
	}
	words := []string{string(actions)}
	if plan.Replan {
		words = append(words, "replan")
	}
	for _, f := range plan.Findings {
		if f.Severity > finding.Info {
			words = append(words, string(f.Code))
		}
	}
	if !explainsLag {
		words = append(words, "unexplained")
	}
	return strings.TrimSpace(strings.Join(words, " "))
}

func TestPlan(t *testing.T) {
	type change = func(*logState)
	needs := func(kind recovery.RangeKind, n int) change {
		return func(s *logState) { s.Required = append(s.Required, rangeFrom(kind, n)) }
	}
	free := func(extents float64) change { return func(s *logState) { s.Disk.Free = int64(extents * extent) } }
	set := func(name string, value int64) change { return func(s *logState) { s.settings[name] = value } }
	fails := func(query string) change { return func(s *logState) { delete(s.responses, query) } }
	restartIn := func(n int) change { return func(s *logState) { s.Required[0] = rangeFrom(recovery.Restart, n) } }
	activeLog := func(n int) change { return func(s *logState) { s.ActiveExtents = n } }
	unitIn := func(n int) change {
		return func(s *logState) {
			restartIn(n)(s)
			s.responses[queries.Connections] = fmt.Sprintf("AMQ8276I: x\n CONN(1) UOWLOG(S0000010.LOG)\nAMQ8276I: x\n CONN(2) UOWLOG(%s)", mq.ExtentName(n))
		}
	}
	since := func(clock, zone string) change {
		return func(s *logState) {
			s.Request.Target.Zone = zone
			s.responses[queries.Connections] += " UOWLOGDA(2026-05-28) UOWLOGTI(" + clock + ")"
		}
	}
	failedAt := func(n int) change {
		return func(s *logState) {
			s.Request.Storage.Images = sdk.ImageHistory{Failures: 2, FailedAt: mq.ExtentName(n), FailedLog: 8 * extent}
		}
	}
	stalled := func(s *logState) { s.age = 8 * day }
	automatic := func(s *logState) { s.Remover = recovery.ByManager }
	awaitsCopies := func(s *logState) { s.Remover = recovery.ByManagerOnceArchived }
	saves := func(s *logState) {
		s.Request.Retention.Unsaved = recovery.SaveUnsaved
		s.Request.Storage.CanArchive = true
		s.Disk.Staging = space.SaveFileOnDisk
	}
	otherTask := func(s *logState) {
		s.Request.Storage.OtherRules = []recovery.RetentionRule{s.Request.Retention, {Strategy: recovery.Conservative}}
	}
	notDue := set("images_when_behind", 8)
	hold := needs(recovery.Hold, 3)
	noSizes := fails(queries.QueueStatus)
	for want, cases := range map[string][][]change{
		"ddc replan": {
			{hold, free(15)}, {needs(recovery.Replay, 3), free(15)}, {hold, notDue, free(15)},
			{}, {needs(recovery.DataBackup, 3)}, {needs(recovery.Hold, 9)}, {needs(recovery.Media, 10)}, {failedAt(3)}, {failedAt(2), free(15)}, {restartIn(5), activeLog(7)},
			{unitIn(3), since("01.59.59", "")}, {unitIn(3), since("02.00.05", "UTC")}, {unitIn(5), activeLog(7), since("03.56.00", "Europe/Berlin")}, {activeLog(2), restartIn(10)},
			{unitIn(5), activeLog(7), func(s *logState) { s.Request.Storage.WaitsForUnits = true }},
			{notDue, func(s *logState) { s.age = 6 * day }},
			{notDue, stalled}, {notDue, free(15)}, {notDue, set("disk_warning_percent", 40)},
			{notDue, func(s *logState) { s.Request.Storage.Growth = 40 * extent }},
		},
		"dc replan": {{unitIn(2), since("01.59.59", "")}},
		"dd replan": {{free(1)}},
		"dd": {{unitIn(5), activeLog(7), since("01.54.00", "")}, // a warning only later
			{notDue}, {notDue, free(19)}, {hold}, {needs(recovery.Replay, 3)}, {needs(recovery.DataBackup, 3), func(s *logState) { s.NewSegments = func(recovery.RequiredRange) int { return 2 } }}, {unitIn(3)}},
		"dd images-not-recorded": {
			{hold, stalled}, {hold, free(1)}, {hold, set("lag_warning_segments", 6)}, {unitIn(3), free(15)}, {failedAt(3), free(15), stalled},
			{unitIn(5), activeLog(7), since("01.54.00", ""), free(15)}, {unitIn(5), activeLog(7), since("01.59.59", "Europe/Berlin")}, {unitIn(5), activeLog(7), since("05.00.00", "UTC")},
			{activeLog(2), restartIn(10), func(s *logState) {
				s.Request.Storage.Images = sdk.ImageHistory{Failures: 1, FailedAt: mq.ExtentName(3), FailedLog: 8 * extent}
			}},
			{unitIn(5), activeLog(7)}, {restartIn(5), activeLog(6)}, {restartIn(5), activeLog(7), fails(queries.Connections)},
			{func(s *logState) {
				s.ImageActions = func(string) ([]sdk.Action, error) { return nil, errors.New("invalid") }
			}},
		},
		"dd unexplained":                     {{noSizes}, {func(s *logState) { s.Unsupported = "replicated" }}, {func(s *logState) { s.settings = nil }}},
		"dd images-not-recorded unexplained": {{noSizes, stalled}, {noSizes, free(15)}, {stalled, func(s *logState) { s.DiskErr = errors.New("denied") }}},
		"c replan":                           {{automatic}, {automatic, free(3)}, {awaitsCopies, saves, free(3)}},
		// The queue manager would remove what the operator needs.
		"":                                   {{automatic, needs(recovery.Hold, 9)}, {automatic, needs(recovery.Replay, 9)}, {automatic, needs(recovery.DataBackup, 9)}},
		"images-not-recorded":                {{automatic, free(1)}, {automatic, hold, free(15)}, {needs(recovery.Hold, 1), free(15)}},
		"store-unusable images-not-recorded": {{saves, free(0.5)}},
		"d replan images-not-recorded":       {{saves, free(0.5), func(s *logState) { s.Segments[0].State = recovery.Saved }}},
	} {
		for i, changes := range cases {
			if plan, explainsLag := planLog(t, changes...); summarize(plan, explainsLag) != want {
				t.Errorf("case %d of %q: got %q: %v", i, want, summarize(plan, explainsLag), plan.Findings)
			}
		}
	}

	// Images that free nothing must not take the last room, nor be suggested to an operator.
	for i, keeps := range []change{awaitsCopies, otherTask, needs(recovery.Hold, 1), unitIn(3), needs(recovery.DataBackup, 1), noSizes} {
		plan, _ := planLog(t, keeps, free(3), func(s *logState) { s.Request.Storage.WantsOptions = true })
		if plan.Space.Decision.Images.IsTaken() || plan.Space.ImageOption.IsTaken() {
			t.Errorf("case %d: got %+v and the option %+v", i, plan.Space.Decision.Images, plan.Space.ImageOption)
		}
	}
}

// Images do not end the warning about a replay that has fallen behind, nor do they cause it.
func TestReplayForecastAfterImages(t *testing.T) {
	for replayIn, want := range map[int]bool{2: true, 3: false} {
		plan, _ := planLog(t, func(s *logState) {
			s.Required = []recovery.RequiredRange{rangeFrom(recovery.Restart, 10), rangeFrom(recovery.Media, 9), rangeFrom(recovery.Replay, replayIn)}
			s.PastPoints = []observe.PastPoint{{Kind: recovery.Media, Segment: mq.ExtentName(3)}, {Kind: recovery.Media, Segment: mq.ExtentName(9)}}
			s.Request.PreviousResults = []sdk.Result{{Action: "command-1", State: sdk.Done}}
			s.Request.Storage.Images.LogSamples = []sdk.LogSample{{Bytes: 20 * extent, Period: day}}
		})
		kept := plan.Space.Kept
		fillsDisk := kept.ExpectedUse > plan.Space.Disk.Size/100*finding.CriticalPercent
		if fillsDisk != want {
			t.Errorf("replay in extent %d: got %+v, want it to fill the disk: %t", replayIn, kept, want)
		}
	}
}

func TestFailedImagesAreRemembered(t *testing.T) {
	want := sdk.ImageHistory{Bytes: 1, Failures: 1, FailedAt: mq.ExtentName(3), FailedLog: 8 * extent}
	for _, state := range []sdk.State{sdk.Failed, sdk.Unknown} {
		plan, _ := planLog(t, func(s *logState) {
			s.Request.Storage.Images.Bytes = 1
			s.Request.PreviousResults = []sdk.Result{{Action: "command-1", State: sdk.Done}, {Action: "command-2", State: state}}
			s.Segments = append(s.Segments, recovery.Segment{From: 11, To: 11, Bytes: extent, State: recovery.Empty})
			s.Segments[3].State = recovery.Absent
			s.Segments[3].Bytes = 0
			s.Copies = []recovery.Copy{{}, {Segment: s.Segments[3].ID, Bytes: extent}}
		})
		if !reflect.DeepEqual(plan.Space.Images, want) || plan.Replan {
			t.Errorf("%s: got %+v, want %+v", state, plan.Space.Images, want)
		}
	}
}
