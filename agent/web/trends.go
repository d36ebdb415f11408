package web

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/report/chart"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/internal/repeat"
	"github.com/mqhk/mqhk/plugins/sdk"
)

const (
	// Growth is measured over about three days, and at least between two nightly runs. Both
	// periods leave room for runs that start late.
	growthPeriod    = 68 * time.Hour
	minGrowthPeriod = 20 * time.Hour
	// maxDaysUntilFull stands for any longer time, and for a disk whose use does not grow.
	maxDaysUntilFull = 365
	// maxStructureGraphs limits the charts of one kind, because a group can have 63 structures.
	maxStructureGraphs = 4
)

// disk is the file system or ASP of a target's log.
type disk struct {
	record.LogSpace
	DaysUntilFull *int `json:"days_until_full,omitempty"` // nil without enough history
}

// Percent returns the used space, rounded up as df does.
func (d disk) Percent() chart.Percent { return chart.Percent(d.RoundedPercent()) }

// Forecast describes DaysUntilFull.
func (d disk) Forecast() badge {
	switch days := d.DaysUntilFull; {
	case days == nil:
		return badge{"no trend yet", "dim"}
	case *days == maxDaysUntilFull:
		return badge{"not filling", "dim"}
	case *days == 0:
		return badge{"under a day", "bad"}
	case *days <= 7:
		return badge{humanize.Count(*days, "day"), "bad"}
	default:
		return badge{humanize.Count(*days, "day"), ""}
	}
}

// dailyPeaks replaces each sample with the highest of about the last day. A run soon after a
// cleanup would otherwise hide how full the disk gets.
func dailyPeaks(samples []ledger.Sample) []ledger.Sample {
	peaks := slices.Clone(samples)
	for i := range peaks {
		for _, earlier := range slices.Backward(samples[:i]) {
			if peaks[i].At.Sub(earlier.At) >= minGrowthPeriod {
				break
			}
			peaks[i].Value = max(peaks[i].Value, earlier.Value)
		}
	}
	return peaks
}

// daysUntilFull extrapolates the growth of the peaks before each run. The days count from the
// last sample.
func daysUntilFull(samples []ledger.Sample, space record.LogSpace) *int {
	if len(samples) == 0 {
		return nil
	}
	used := dailyPeaks(samples)
	first, last := used[0], used[len(used)-1]
	free := min(space.FreeBytes, space.Bytes-last.Value)
	for _, s := range used {
		// Growth since a cleanup must not be hidden by the higher use before it.
		if age := last.At.Sub(s.At); age >= growthPeriod || age >= 2*minGrowthPeriod && s.Value < first.Value {
			first = s
		}
	}
	switch period, growth := last.At.Sub(first.At), last.Value-first.Value; {
	case free <= last.Value/100: // a full disk has stopped growing
		return new(0)
	case period < minGrowthPeriod:
		return nil
	case growth <= 0:
		return new(maxDaysUntilFull)
	default:
		return new(int(min(float64(free)/float64(growth)*period.Hours()/24, maxDaysUntilFull)))
	}
}

// graphs returns the charts of a target. Of its structures, those with the highest values are shown.
func (h *handler) graphs(ctx context.Context, t targetSummary) (graphs []chart.Graph, err error) {
	for _, kind := range []string{ledger.DiskUsed, ledger.LogSize, ledger.BackupAge, ledger.SMDSUse} {
		samples, err := h.daemon.Ledger().Trends(ctx, t.Name, kind)
		if err != nil {
			return nil, err
		}
		all := repeat.Group(samples, func(s ledger.Sample) string { return s.Structure })
		slices.SortStableFunc(all, func(a, b []ledger.Sample) int { return cmp.Compare(b[len(b)-1].Value, a[len(a)-1].Value) })
		for _, series := range all[:min(len(all), maxStructureGraphs)] {
			if graph, ok := chart.SeriesGraph(newChart(kind, series, t.Disk)); ok && len(series) > 1 {
				graphs = append(graphs, graph)
			}
		}
	}
	return graphs, nil
}

// newChart returns the chart of a series. d may be nil.
func newChart(kind string, series []ledger.Sample, d *disk) (ch sdk.Chart) {
	highest := slices.MaxFunc(series, func(a, b ledger.Sample) int { return cmp.Compare(a.Value, b.Value) })
	divisor := 1.0
	switch kind {
	case ledger.DiskUsed:
		ch.Title = "Peak disk use"
		ch.Unit, divisor = byteUnit(highest.Value)
		if d != nil {
			ch.Unit, divisor = byteUnit(d.Bytes)
			ch.Limits = []sdk.ChartLimit{{Name: "full", Value: float64(d.Bytes) / divisor}}
		}
	case ledger.LogSize:
		ch.Title = "Peak log size"
		ch.Unit, divisor = byteUnit(highest.Value)
	case ledger.BackupAge:
		ch.Title, ch.Unit, divisor = "Backup age of "+highest.Structure, "hours", time.Hour.Seconds()
	case ledger.SMDSUse:
		ch = sdk.Chart{Title: "Fullest SMDS of " + highest.Structure, Unit: "%", Limits: []sdk.ChartLimit{{Name: "full", Value: 100}}}
	}
	ch.Title += " (" + ch.Unit + ")"
	for _, s := range series {
		ch.Values = append(ch.Values, sdk.ChartValue{At: s.At, Value: math.Round(100*float64(s.Value)/divisor) / 100})
	}
	return ch
}

func byteUnit(highest int64) (name string, bytes float64) {
	if highest < 1<<30 {
		return "MiB", 1 << 20
	}
	return "GiB", 1 << 30
}
