package cliutil

import (
	"cmp"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/vbauerster/mpb/v8"
	"github.com/vbauerster/mpb/v8/decor"

	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/internal/columns"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/internal/plaintext"
	"github.com/mqhk/mqhk/internal/progress"
)

// EnableProgress allows progress bars if standard error is a terminal. It returns the
// writer that the log must use, so that log lines appear above the bars.
func (a *App) EnableProgress() io.Writer {
	if !isTerminal(a.Stderr) {
		return a.Stderr
	}
	a.bars = &progressBars{out: a.Stderr}
	return a.bars
}

// StartProgress returns a function that shows a bar for each meter, or nil if bars are
// not enabled. The caller must call stop, which removes the bars, before it prints.
func (a *App) StartProgress() (show progress.Func, stop func()) {
	if a.bars == nil {
		return nil, func() {}
	}
	return a.bars.show, a.bars.stop
}

// WithProgress calls operation with a service that shows progress bars, and removes the
// bars before it returns.
func WithProgress[T any](a *App, operation func(*service.Service) (T, error)) (T, error) {
	show, stop := a.StartProgress()
	defer stop()
	svc := a.Service()
	svc.Hooks.Progress = show
	return operation(svc)
}

// refreshInterval is the time between two updates of the bars.
const refreshInterval = 100 * time.Millisecond

// waitDelay is how long a wait lasts before it is shown. Most end sooner, and would only flicker.
const waitDelay = time.Second

// progressBars draws meters on a terminal. From the first meter until stop, only its own
// goroutine writes to the terminal, and show and Write only add to queues. A terminal that
// accepts no output, as after Ctrl-S, therefore does not delay the operation.
type progressBars struct {
	out io.Writer

	mu       sync.Mutex
	meters   []*progress.Meter // not yet shown
	log      []byte            // not yet written
	stopping chan struct{}     // closed by stop; nil unless the goroutine is running
	stopped  sync.WaitGroup
}

func (p *progressBars) show(m *progress.Meter) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.meters = append(p.meters, m)
	if p.stopping == nil {
		stopping := make(chan struct{})
		p.stopping = stopping
		p.stopped.Go(func() { p.draw(stopping) })
	}
}

// Write writes or queues log lines.
func (p *progressBars) Write(lines []byte) (int, error) {
	p.mu.Lock()
	if p.stopping == nil {
		p.mu.Unlock()
		return p.out.Write(lines)
	}
	defer p.mu.Unlock()
	p.log = append(p.log, lines...)
	return len(lines), nil
}

// stop removes the bars and writes the queued log lines.
func (p *progressBars) stop() {
	p.mu.Lock()
	if p.stopping != nil {
		close(p.stopping)
	}
	p.mu.Unlock()
	p.stopped.Wait()

	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.log) > 0 {
		_, _ = p.out.Write(p.log) // slog ignores write errors too
	}
	p.stopping = nil
	p.meters = nil
	p.log = nil
}

// draw updates the terminal until stopping is closed.
func (p *progressBars) draw(stopping <-chan struct{}) {
	ticker := time.NewTicker(refreshInterval)
	defer ticker.Stop()
	display := barDisplay{out: p.out, bars: make(map[*progress.Meter]*mpb.Bar), waits: make(map[*progress.Meter]time.Time)}
	for last := false; ; {
		p.mu.Lock()
		meters := p.meters
		log := p.log
		p.meters = nil
		p.log = nil
		p.mu.Unlock()
		for _, m := range meters {
			display.add(m)
		}
		display.writeLog(log)
		display.update(last)
		if last {
			return
		}
		select {
		case <-ticker.C:
		case <-stopping:
			last = true
		}
	}
}

// barDisplay is the set of bars on the terminal.
type barDisplay struct {
	out  io.Writer
	bars map[*progress.Meter]*mpb.Bar
	// waits has the start of each wait that is not shown yet.
	waits map[*progress.Meter]time.Time
	// container is nil while there are no bars. mpb writes log lines with the next frame,
	// and would lose them if it were shut down with no bar left to draw.
	container *mpb.Progress
}

func (d *barDisplay) add(m *progress.Meter) {
	started := time.Now()
	if m.Unit == progress.Waiting {
		d.waits[m] = started
		return
	}
	// With a total of 0, mpb leaves it to update to end the bar.
	bar := d.openContainer().AddBar(0,
		mpb.PrependDecorators(decor.Name(plaintext.Escape(m.Label), decor.WCSyncWidthR)),
		mpb.AppendDecorators(decor.Any(func(s decor.Statistics) string { return formatProgress(m, s.Current, time.Since(started)) })))
	bar.SetTotal(m.Total, false)
	d.bars[m] = bar
}

// addWait adds a line of text in place of a bar.
func (d *barDisplay) addWait(m *progress.Meter, started time.Time) {
	line := mpb.BarFillerFunc(func(w io.Writer, s decor.Statistics) error {
		_, err := io.WriteString(w, formatWait(m, time.Since(started), s.AvailableWidth))
		return err
	})
	if bar, err := d.openContainer().Add(0, line, mpb.BarFillerTrim()); err == nil { // an open container accepts every bar
		d.bars[m] = bar
	}
}

func (d *barDisplay) openContainer() *mpb.Progress {
	if d.container == nil {
		// The last column stays empty, because some terminals wrap a full line.
		d.container = mpb.New(mpb.WithOutput(frameWriter{d.out}), mpb.ForceTTY(), mpb.WithAutoRefresh(),
			mpb.WithWidth(min(cmp.Or(terminalWidth(d.out), 80), 100)-1), mpb.WithRefreshRate(refreshInterval))
	}
	return d.container
}

func (d *barDisplay) writeLog(lines []byte) {
	out := d.out
	if d.container != nil {
		out = d.container
	}
	if len(lines) > 0 {
		_, _ = out.Write(lines) // slog ignores write errors too
	}
}

// update copies the meters' values to their bars, and removes the bars of finished meters.
func (d *barDisplay) update(removeAll bool) {
	for m, started := range d.waits {
		if _, finished := m.State(); finished || removeAll {
			delete(d.waits, m)
		} else if time.Since(started) >= waitDelay {
			delete(d.waits, m)
			d.addWait(m, started)
		}
	}
	for m, bar := range d.bars {
		done, finished := m.State()
		bar.SetCurrent(done)
		if finished || removeAll {
			bar.Abort(true /* drop */)
			delete(d.bars, m)
		}
	}
	if len(d.bars) == 0 && d.container != nil {
		d.container.Wait()
		d.container = nil
	}
}

// frameWriter writes mpb's frames. It starts each in the first column, because the
// terminal's echo of Ctrl-C moves the cursor, and it ignores errors, which would shut mpb
// down.
type frameWriter struct{ out io.Writer }

func (w frameWriter) Write(frame []byte) (int, error) {
	_, _ = w.out.Write(append([]byte{'\r'}, frame...))
	return len(frame), nil
}

// formatProgress formats the amount done, the average rate and the estimated remaining
// time. The text is padded, so that the bar keeps its length.
func formatProgress(m *progress.Meter, done int64, elapsed time.Duration) string {
	format := humanize.Bytes
	if m.Unit == progress.Nanoseconds {
		format = func(n int64) string { return fmt.Sprintf("%.1fh", time.Duration(n).Hours()) }
	}
	rate := "-"
	eta := "-"
	if done > 0 && elapsed >= refreshInterval {
		perSecond := float64(done) / elapsed.Seconds()
		rate = format(int64(perSecond)) + "/s"
		seconds := min(float64(m.Total-done)/perSecond, (999 * time.Hour).Seconds())
		eta = (time.Duration(seconds+0.5) * time.Second).String()
	}
	return fmt.Sprintf("%9s / %s %11s  ETA %-6s", format(done), format(m.Total), rate, eta)
}

// formatWait returns a line such as "QSG1: waiting for BACKUP CFSTRUCT(APP1): 12s (max 30m),
// check in 18s". If that is wider than width, it shortens the label, so that the times remain.
func formatWait(m *progress.Meter, elapsed time.Duration, width int) string {
	times := ": " + elapsed.Truncate(time.Second).String()
	if m.Total > 0 {
		times += " (max " + humanize.Duration(time.Duration(m.Total)) + ")"
	}
	if next := m.UntilCheck().Round(time.Second); next > 0 {
		times += ", check in " + next.String()
	}
	return columns.Truncate(plaintext.Escape(m.Label), width-len(times)) + times
}
