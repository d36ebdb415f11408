package rehearse

import (
	"errors"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/simcmd"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

func timeRehearsal(s site, platform, policy string, nights int) float64 {
	began := time.Now()
	s.rehearse(0, "--platform", platform, "--policy", policy, "--nights", fmt.Sprint(nights))
	return time.Since(began).Seconds()
}

// BenchmarkLinear reports the time per night of 90 nights divided by that of 30 nights.
func BenchmarkLinear(b *testing.B) {
	for _, platform := range benchmarkPlatforms() {
		b.Run(platform, func(b *testing.B) {
			s := newSite(b, "")
			var short, long float64
			for b.Loop() {
				short += timeRehearsal(s, platform, "fast-startup", testrun.Size(4, 30))
				long += timeRehearsal(s, platform, "fast-startup", testrun.Size(4, 90))
			}
			b.ReportMetric(long/short/3, "x-per-night")
		})
	}
}

// BenchmarkOverhead reports the time of a rehearsal of 30 nights divided by that of
// mqhk sim advance on the same system with the same workload.
func BenchmarkOverhead(b *testing.B) {
	nights := testrun.Size(4, 30)
	for _, platform := range benchmarkPlatforms() {
		for _, policy := range testrun.Size([]string{"aggressive"}, []string{"conservative", "fast-startup", "aggressive"}) {
			b.Run(platform+"/"+policy, func(b *testing.B) {
				s := newSite(b, "")
				var advance, rehearsal float64
				for b.Loop() {
					advance += timeAdvance(b, s, platform, nights)
					rehearsal += timeRehearsal(s, platform, policy, nights)
				}
				b.ReportMetric(rehearsal/advance, "x-advance")
				b.ReportMetric(advance/float64(b.N), "advance-s")
			})
		}
	}
}

func timeAdvance(b *testing.B, s site, platform string, nights int) float64 {
	b.Helper()
	ctx, dir := b.Context(), filepath.Join(b.TempDir(), "estate")
	plan, err := newScenario(ctx, nil, options{platform: platform, nights: nights, seed: 1})
	if err != nil {
		b.Fatal(err)
	}
	began := time.Now()
	e, err := sim.Create(ctx, dir, sim.Settings{Zone: "UTC", Start: startTime, NoSync: true})
	if err == nil {
		err = errors.Join(plan.createEstate(ctx, e), e.Close(ctx))
	}
	if err == nil {
		_, err = s.execute(ctx, simcmd.NewCommand, "text", "--estate", dir, "advance", (time.Duration(nights) * day).String())
	}
	if err != nil {
		b.Fatal(err)
	}
	return time.Since(began).Seconds()
}

func benchmarkPlatforms() []string {
	return testrun.Size([]string{"ibmi"}, []string{"multiplatforms", "ibmi", "zos"})
}
