package archive

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/transcript"
	"github.com/mqhk/mqhk/plugins/internal/plantest"
)

// Indexes in plantest.Bundled, which holds a plan request for each bundled policy.
const (
	conservativePolicy = 0
	fastStartupPolicy  = 1
)

const day = 24 * time.Hour

// Cancellation gives an error, never a partial plan.
func TestPlanIsCancelled(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	tr := openTestdata(t, "number_wrap.mqt")
	request := plantest.Bundled[conservativePolicy]
	request.Target = tr.Targets()[0]
	if plan, err := (Plugin{}).Plan(ctx, request, plantest.NewHost(tr.Player())); err == nil {
		t.Errorf("cancelled Plan returned no error: %+v", plan)
	}
}

// The findings must not depend on extent numbers, even if a recovery point is in extent
// 0. The test adds a random offset to every extent number in a transcript, plans, maps
// the extent names in the findings back, and compares them with the findings for offset
// 0.
func TestSameFindingsWhenExtentNumbersWrap(t *testing.T) {
	// first and last are the lowest and highest extent numbers in the transcript.
	const first, last = 100, 130
	text := readTestdata(t, "long_unit_of_work.mqt")
	shifted := func(offset int) *transcript.Transcript {
		var names []string
		for n := first; n <= last; n++ {
			names = append(names, mq.ExtentName(n), mq.ExtentName(n+offset))
		}
		return plantest.Parse(t, strings.NewReplacer(names...).Replace(text))
	}
	findings := func(offset int) (list []string) {
		var originalNames []string
		for n := first; n <= last; n++ {
			originalNames = append(originalNames, mq.ExtentName(n+offset), mq.ExtentName(n))
		}
		for _, f := range planTranscript(t, shifted(offset), plantest.Bundled[conservativePolicy], nil).Findings {
			list = append(list, string(f.Code)+" "+strings.NewReplacer(originalNames...).Replace(f.Message))
		}
		return list
	}
	want := findings(0)
	if len(want) == 0 {
		t.Fatal("the scenario has no findings to compare")
	}
	rapid.Check(t, func(rt *rapid.T) {
		// The first range of offsets puts the wrap from 9999999 to 0 inside the log.
		offset := rapid.OneOf(rapid.IntRange(10_000_000-last, 10_000_000-first), rapid.IntRange(0, 9_999_999)).Draw(rt, "shift")
		if got := findings(offset); !slices.Equal(got, want) {
			rt.Fatalf("%s\nwant %s", strings.Join(got, "\n"), strings.Join(want, "\n"))
		}
	})
}
