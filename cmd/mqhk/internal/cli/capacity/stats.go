package capacity

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/core/format/qesd"
	"github.com/mqhk/mqhk/core/sizing"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/internal/textfile"
)

// A figure is clearly worse if it has doubled, and has risen by enough to matter.
const (
	minRequests     = 20  // an average of fewer requests is not judged
	minMilliseconds = 0.5 // rise of an average time
	minPercent      = 1   // rise of the share of buffer requests that waited
)

func clearlyWorse(baseline, day, minRise float64) bool {
	return day >= 2*baseline && day-baseline >= minRise
}

// statsResult is the output of "mqhk stats smds".
type statsResult struct {
	Schema      string       `json:"schema"`
	Baseline    string       `json:"baseline"`
	Day         string       `json:"day"`
	Worse       int          `json:"worse"` // number of figures
	Comparisons []comparison `json:"comparisons"`
}

// comparison holds the figures of one queue manager for one structure.
type comparison struct {
	QueueManager string   `json:"queue_manager"`
	Structure    string   `json:"structure"`
	Figures      []figure `json:"figures"`
	Advice       []string `json:"advice,omitempty"`
}

type figure struct {
	Name     string  `json:"name"`
	Unit     string  `json:"unit,omitempty"` // ms or %; empty for a count
	Baseline float64 `json:"baseline"`
	Day      float64 `json:"day"`
	Worse    bool    `json:"worse"`
}

// NewStatsCommand returns the command group mqhk stats.
func NewStatsCommand(a *cliutil.App) *cobra.Command {
	var baseline, day string
	cmd := &cobra.Command{
		Use:   "smds FILE... --baseline DATE",
		Short: "Compare the I/O and buffer statistics of shared message data sets with a good day",
		Long: `Show a day's statistics beside those of a good day, for each member and
structure. An average time or a share of waits is marked as worse, with advice,
if it has doubled and has risen by at least 0.5 ms or 1% of the requests.

Each FILE is an SMF-QESD.csv, which IBM's program mqsmfcsv makes from SMF type
115 records. For the simulator, use mqhk sim smf.`,
		Example: "  mqhk stats smds good/SMF-QESD.csv today/SMF-QESD.csv --baseline 2026-01-05",
		Args:    cobra.MinimumNArgs(1),
		RunE: func(_ *cobra.Command, files []string) error {
			records, err := readRecords(files)
			if err != nil {
				return err
			}
			result, err := compareDays(records, baseline, day)
			if err != nil {
				return err
			}
			return a.PrintText(result, result.write)
		},
	}
	cmd.Flags().StringVar(&baseline, "baseline", "", "`DATE` of the good day, as YYYY-MM-DD (required)")
	cmd.Flags().StringVar(&day, "day", "", "`DATE` to compare with it (default the last day in the files)")
	group := cliutil.Group("stats", "Compare statistics with a baseline")
	group.AddCommand(cmd)
	return group
}

// readRecords returns the records of all files in time order. A record that is in several
// files is returned once.
func readRecords(files []string) ([]qesd.Record, error) {
	var all []qesd.Record
	seen := map[qesd.Record]bool{}
	for _, name := range files {
		text, err := textfile.Read(filepath.Clean(name))
		if err != nil {
			return nil, cliutil.Usage(err)
		}
		records, err := qesd.Read(bytes.NewReader(text))
		if err != nil {
			return nil, cliutil.Usagef("reading %s: %w; give a complete SMF-QESD.csv from mqsmfcsv, with its headings", name, err)
		}
		for _, r := range records {
			if !seen[r] {
				seen[r] = true
				all = append(all, r)
			}
		}
	}
	if len(all) == 0 {
		return nil, cliutil.Usagef("no records in %s; collect SMF type 115 records while shared message data sets are in use", humanize.List(files))
	}
	slices.SortStableFunc(all, func(a, b qesd.Record) int { return cmp.Compare(a.Date+a.Time, b.Date+b.Time) })
	return all, nil
}

// total sums the records of a day. Buffers and BufferSize are those of the last record.
type total struct {
	qesd.Record
	buffersNeeded int64 // the number of buffers with which no request would have waited
}

func (t *total) add(r qesd.Record) {
	for sum, io := range map[*qesd.IO]qesd.IO{&t.Writes: r.Writes, &t.Reads: r.Reads, &t.OtherReads: r.OtherReads} {
		*sum = qesd.IO{Requests: sum.Requests + io.Requests, Pages: sum.Pages + io.Pages, Time: sum.Time + io.Time, Wait: sum.Wait + io.Wait}
	}
	// Both are 0 while the data set is closed.
	if r.Buffers != 0 {
		t.Buffers = r.Buffers
	}
	if r.BufferSize != 0 {
		t.BufferSize = r.BufferSize
	}
	t.BufferRequests += r.BufferRequests
	t.ReadsSaved += r.ReadsSaved
	t.NoBuffer += r.NoBuffer
	t.FreeWaits += r.FreeWaits
	t.BusyWaits += r.BusyWaits
	t.MaxUsed = max(t.MaxUsed, r.MaxUsed)
	t.MaxFreeWaiters = max(t.MaxFreeWaiters, r.MaxFreeWaiters)
	t.MaxBusyWaiters = max(t.MaxBusyWaiters, r.MaxBusyWaiters)
	if r.FreeWaits > 0 {
		t.buffersNeeded = max(t.buffersNeeded, r.Buffers+max(1, r.MaxFreeWaiters))
	}
}

// compareDays compares two days of records, which must be in time order.
func compareDays(records []qesd.Record, baseline, day string) (statsResult, error) {
	first, last := records[0].Date, records[len(records)-1].Date
	result := statsResult{Schema: "mqhk.stats.smds/v1", Baseline: baseline, Day: cmp.Or(day, last), Comparisons: []comparison{}}
	if baseline == "" || baseline == result.Day {
		return result, cliutil.Usagef("--baseline must name a good day other than %s; the records are from %s to %s", result.Day, first, last)
	}
	totals := map[string]*[2]total{} // for the baseline and the day, by structure and queue manager
	for i, date := range []string{baseline, result.Day} {
		if !slices.ContainsFunc(records, func(r qesd.Record) bool { return r.Date == date }) {
			return result, cliutil.Usagef("no records for %q; choose a day from %s to %s, or add its file", date, first, last)
		}
		for _, r := range records {
			if key := r.Structure + " " + r.QueueManager; r.Date == date {
				if totals[key] == nil {
					totals[key] = &[2]total{1: {Record: qesd.Record{QueueManager: r.QueueManager, Structure: r.Structure}}}
				}
				totals[key][i].add(r)
			}
		}
	}
	for _, key := range slices.Sorted(maps.Keys(totals)) {
		if pair := totals[key]; pair[0].BufferRequests+pair[1].BufferRequests > 0 {
			c := compare(pair[0], pair[1])
			result.Comparisons = append(result.Comparisons, c)
			for _, f := range c.Figures {
				if f.Worse {
					result.Worse++
				}
			}
		}
	}
	return result, nil
}

func compare(base, day total) comparison {
	c := comparison{QueueManager: day.QueueManager, Structure: day.Structure}
	if base.BufferRequests == 0 {
		c.Advice = append(c.Advice, "The baseline has no I/O for this member and structure, so I/O times are not judged.")
	}
	own := "The volumes of this member's data set respond more slowly. Check them in the RMF device activity report."
	waited := []bool{
		c.compareIO("writes", base.Writes, day.Writes, own),
		c.compareIO("local reads", base.Reads, day.Reads, own),
		c.compareIO("other reads", base.OtherReads, day.OtherReads,
			"The data sets of other members respond more slowly. Check their volumes, and the paths to them from this system."),
	}
	c.count("buffers", base.Buffers, day.Buffers)
	c.count("buffers: most in use", base.MaxUsed, day.MaxUsed)
	c.count("buffers: reads without I/O", base.ReadsSaved, day.ReadsSaved)
	c.count("buffers: times none available", base.NoBuffer, day.NoBuffer)
	compareWaits := func(name string, baseWaits, dayWaits int64) bool {
		f := figure{Name: name, Unit: "%", Baseline: 100 * average(baseWaits, base.BufferRequests), Day: 100 * average(dayWaits, day.BufferRequests)}
		return c.judge(f, day.BufferRequests >= minRequests, minPercent)
	}
	if compareWaits("free buffer: requests that waited", base.FreeWaits, day.FreeWaits) {
		c.advise(day.bufferAdvice())
	} else if slices.Contains(waited, true) {
		c.advise("I/O waits longer before it starts. Check whether a burst of messages or a BACKUP CFSTRUCT used all buffers.")
	}
	c.count("free buffer: most waiting", base.MaxFreeWaiters, day.MaxFreeWaiters)
	if compareWaits("busy buffer: requests that waited", base.BusyWaits, day.BusyWaits) {
		c.advise("Requests waited for a block that another request was using. More buffers do not help; check the I/O times, or spread the messages over more queues.")
	}
	c.count("busy buffer: most waiting", base.MaxBusyWaiters, day.MaxBusyWaiters)
	return c
}

// compareIO adds the figures for one kind of I/O, and reports whether its wait is worse.
func (c *comparison) compareIO(name string, base, day qesd.IO, slowAdvice string) bool {
	ms := func(d time.Duration, n int64) float64 { return average(d.Microseconds(), n) / 1000 }
	c.count(name+": requests", base.Requests, day.Requests)
	c.count(name+": pages", base.Pages, day.Pages)
	// Larger requests take longer on the same disk, so the time per page must have risen too.
	isSlower := min(base.Requests, day.Requests) >= minRequests && ms(day.Time, day.Pages) > ms(base.Time, base.Pages)
	if c.judge(figure{Name: name + ": average I/O time", Unit: "ms", Baseline: ms(base.Time, base.Requests), Day: ms(day.Time, day.Requests)}, isSlower, minMilliseconds) {
		c.advise(slowAdvice)
	}
	return c.judge(figure{Name: name + ": average wait", Unit: "ms", Baseline: ms(base.Wait, base.Requests), Day: ms(day.Wait, day.Requests)}, day.Requests >= minRequests, minMilliseconds)
}

func average(sum, count int64) float64 { return float64(sum) / float64(max(count, 1)) }

// count adds a figure that is only shown, because it follows the workload.
func (c *comparison) count(name string, baseline, day int64) {
	c.Figures = append(c.Figures, figure{Name: name, Baseline: float64(baseline), Day: float64(day)})
}

// judge adds a figure and reports whether it is both significant and clearly worse.
func (c *comparison) judge(f figure, significant bool, minRise float64) bool {
	f.Worse = significant && clearlyWorse(f.Baseline, f.Day, minRise)
	c.Figures = append(c.Figures, f)
	return f.Worse
}

func (c *comparison) advise(text string) {
	if !slices.Contains(c.Advice, text) {
		c.Advice = append(c.Advice, text)
	}
}

func (t *total) bufferAdvice() string {
	switch {
	case t.buffersNeeded <= t.Buffers:
		return "Requests waited for a free buffer, but DSBUFS has since been raised enough."
	case t.buffersNeeded > sizing.MaxBuffers:
		return "Requests waited for a free buffer, and the highest DSBUFS would not be enough. Spread the work over more members or structures."
	}
	return fmt.Sprintf("Requests waited for a free buffer. If %s of memory is available, run ALTER SMDS(%s) CFSTRUCT(%s) DSBUFS(%d)",
		humanize.Bytes(t.buffersNeeded*t.BufferSize), t.QueueManager, t.Structure, t.buffersNeeded)
}

func (r statsResult) write(out *cliutil.Text) {
	if len(r.Comparisons) == 0 {
		out.Printf("No shared message data set was used on %s or %s.\n", r.Baseline, r.Day)
		return
	}
	out.Printf("%s compared with the baseline %s: %s clearly worse.\n", r.Day, r.Baseline, humanize.Count(r.Worse, "figure"))
	for _, c := range r.Comparisons {
		var table cliutil.Table
		table.Row(c.Structure+" on "+c.QueueManager, r.Baseline, r.Day, "")
		for _, f := range c.Figures {
			mark := cliutil.Neutral("")
			if f.Worse {
				mark = cliutil.Warning("WORSE")
			}
			if f.Baseline != 0 || f.Day != 0 {
				table.Row("  "+f.Name, f.format(f.Baseline), f.format(f.Day), mark)
			}
		}
		out.Printf("\n")
		out.Table(&table)
		for _, advice := range c.Advice {
			out.Printf("  %s\n", advice)
		}
	}
	out.Printf("\nFigures that are zero on both days are left out.\n")
}

func (f figure) format(value float64) string {
	if f.Unit == "" {
		return humanize.Comma(int64(value))
	}
	return fmt.Sprintf("%.2f %s", value, f.Unit)
}
