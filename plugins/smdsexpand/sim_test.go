package smdsexpand

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/zossim"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

// simHost implements sdk.Host on a simulated queue-sharing group whose only member is
// QM01. The tests fill that member's shared message data set (SMDS) for structure APP1
// through the queue BACKLOG.
type simHost struct {
	*sim.Estate
	t       *testing.T
	samples []usedSample
}

// usedSample is the number of used blocks that a plan reported at a given time.
type usedSample struct {
	at     time.Time
	blocks string
}

func newSimHost(t *testing.T, smds zossim.SMDSSpec) *simHost {
	t.Helper()
	h := &simHost{t: t}
	var err error
	h.Estate, err = sim.Create(t.Context(), t.TempDir(), sim.Settings{Zone: "UTC", Start: time.Date(2026, time.January, 5, 0, 0, 0, 0, time.UTC), NoSync: true})
	h.must(err)
	t.Cleanup(h.Abandon)
	h.must(h.Add(t.Context(), sim.ZOS{Name: "QSG1", Members: []string{"QM01"}, SMDS: smds}))
	h.must(h.Group("QSG1").Connect("QSG1").Define(t.Context(), "BACKLOG"))
	return h
}

func (h *simHost) must(err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatal(err)
	}
}

func (*simHost) Progress(string)   {}
func (*simHost) Log() *slog.Logger { return slog.New(slog.DiscardHandler) }

// Query passes queries to the simulator, except those for the samples of earlier runs. It
// answers these as the agent's ledger does: with all samples of the last two days, and
// one per day before that.
func (h *simHost) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	if q.Language != mq.History {
		return h.Estate.Query(ctx, q)
	}
	// The history query has generic columns. For these samples, LIBRARY holds the
	// structure, SEGMENT the member and POSITION the number of used blocks.
	body := []byte("AT,KIND,LIBRARY,SEGMENT,POSITION\n")
	for _, s := range h.samples {
		if h.Now().Sub(s.at) <= 2*day || s.at.UTC().Hour() == 12 {
			body = fmt.Appendf(body, "%s,%s,APP1,QM01,%s\n", s.at.Format(time.RFC3339), zos.UsedBlocks, s.blocks)
		}
	}
	return mq.Response{Body: body}, nil
}

// planWarns plans with the default settings, records the sample, and reports whether the
// plan warns that the data set will run out of space.
func (h *simHost) planWarns() bool {
	config, err := schema.New(Plugin{}.Describe().Schema, nil)
	h.must(err)
	plan, err := Plugin{}.Plan(h.t.Context(), sdk.Request{Target: h.Targets()[0], Config: config, Round: 1}, h)
	h.must(err)
	h.samples = append(h.samples, usedSample{h.Now(), plan.Objects[0].Attributes["used_blocks"]})
	return slices.ContainsFunc(plan.Findings, func(f finding.Finding) bool {
		return f.Code == finding.DataSetCapacityLow
	})
}

// runBacklog keeps a queue of one-block messages at a depth that grows by perDay, with
// daily variation and noise, and plans every six hours. It returns the time until the
// plugin's first warning and the time until a put failed with reason 2192
// (MQRC_STORAGE_MEDIUM_FULL). Each is zero if it did not happen.
func (h *simHost) runBacklog(r *rand.Rand, perDay, days int) (warnedAfter, fullAfter time.Duration) {
	ctx, app := h.t.Context(), h.Group("QSG1").Connect("QM01")
	// Messages above 63 KiB are stored in the data set, not in the structure.
	message := engine.Message{Body: make([]byte, 63<<10+1)}
	depth := 0
	for hour := 1; hour <= days*24; hour++ {
		elapsed := time.Duration(hour) * time.Hour
		_, err := h.Advance(ctx, time.Hour, nil)
		h.must(err)
		// Steady growth, plus a daily peak at noon, plus noise.
		want := perDay*hour/24 + min(hour%24, 24-hour%24) + r.IntN(4)
		for ; depth > want; depth-- {
			_, err := app.Get(ctx, "BACKLOG")
			h.must(err)
		}
		for ; depth < want; depth++ {
			err := app.Put(ctx, "BACKLOG", message)
			if errors.Is(err, zossim.ErrMediumFull) {
				return warnedAfter, elapsed
			}
			h.must(err)
		}
		if hour%6 == 0 && warnedAfter == 0 && h.planWarns() {
			warnedAfter = elapsed
		}
	}
	return warnedAfter, 0
}

// smallDataSet initially holds 160 blocks. Each expansion adds one extent (a contiguous
// area of disk) of 3 blocks. The data set reaches the limit of 123 extents on its single
// volume at about 520 blocks.
var smallDataSet = zossim.SMDSSpec{BlockSize: 64 << 10, Primary: 10 << 20, Secondary: 192 << 10, Volumes: 1}

// The plugin must warn at least a day before a growing backlog fills the data set and
// puts fail with reason 2192. The figures in docs/development/performance.md come from this test.
func TestWarningPrecedesFullDataSet(t *testing.T) {
	testrun.Integration(t)
	for _, perDay := range testrun.Pick([]int{30}, []int{10, 20, 30, 40}) {
		for _, expand := range []string{"YES", "NO"} {
			t.Run(fmt.Sprintf("%d blocks a day, DSEXPAND(%s)", perDay, expand), func(t *testing.T) {
				h := newSimHost(t, smallDataSet)
				_, err := h.Group("QSG1").MQSC("QM01", "ALTER SMDS(QM01) CFSTRUCT(APP1) DSEXPAND("+expand+")")
				h.must(err)
				warned, full := h.runBacklog(testrun.Rand(perDay), perDay, 120)
				t.Logf("first warning after %.0f h, first 2192 after %.0f h, lead %.0f h", warned.Hours(), full.Hours(), (full - warned).Hours())
				if warned <= day || full-warned < day {
					t.Error("the warning must come after the first day and at least 24 hours before the first 2192")
				}
			})
		}
	}
}

func TestNoWarningWithoutGrowth(t *testing.T) {
	testrun.Integration(t)
	if warned, full := newSimHost(t, smallDataSet).runBacklog(testrun.Rand(0), 0 /* perDay */, testrun.Pick(7, 60)); warned != 0 || full != 0 {
		t.Errorf("warning after %s, full after %s; want neither (0s)", warned, full)
	}
}

// A data set that is full and cannot expand is critical. Once a volume is added,
// expansion is enabled and the queue is drained, only a warning remains.
func TestRepairedDataSetIsNotCritical(t *testing.T) {
	h := newSimHost(t, zossim.SMDSSpec{BlockSize: 64 << 10, Primary: 2 << 20})
	config, err := schema.New(Plugin{}.Describe().Schema, nil)
	h.must(err)
	// severityAfter injects a simulator fault, given as its name and arguments, and
	// returns the highest severity in the next plan.
	severityAfter := func(fault ...string) finding.Severity {
		_, err := h.InjectFault(t.Context(), "QSG1", fault[0], fault[1:]...)
		h.must(err)
		_, err = h.Advance(t.Context(), 5*time.Minute, nil)
		h.must(err)
		plan, err := Plugin{}.Plan(t.Context(), sdk.Request{Target: h.Targets()[0], Config: config, Round: 1}, h)
		h.must(err)
		worst, _ := finding.MaxSeverity(plan.Findings)
		return worst
	}
	severityAfter("fill-volumes", "APP1") // leaves no disk space to expand into
	// Put 100 messages of 64 KB on the queue.
	if got := severityAfter("spike", "BACKLOG", "100", "64"); got != finding.Critical {
		t.Errorf("full and unable to expand: severity %s, want critical", got)
	}
	severityAfter("add-volume", "APP1")
	_, err = h.Group("QSG1").MQSC("QM01", "ALTER SMDS(QM01) CFSTRUCT(APP1) DSEXPAND(YES)")
	h.must(err)
	severityAfter("add-volume", "APP1")
	if got := severityAfter("drain", "BACKLOG"); got != finding.Warning {
		t.Errorf("expanded and drained: severity %s, want warning", got)
	}
}
