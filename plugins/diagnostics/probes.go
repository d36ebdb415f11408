package diagnostics

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/fdc"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// A burst is burstRecords or more new records at over burstFactor times the rate of the preceding
// usualPeriod, or one file that has grown by burstBytes a day, which is about 1,000 records.
const (
	burstRecords = 20
	burstFactor  = 4
	burstBytes   = 100 << 20
	usualPeriod  = 7 * day
)

const (
	maxProbes      = 200             // of a directory, that are reported one by one
	maxOccurrences = 250_000         // of a directory
	maxReadBytes   = 8 << 30         // of one file; a sparse one costs its owner nothing
	maxReadTime    = 3 * time.Minute // of one plan; the agent remembers what was read, so the next continues
)

const timeLayout = "2006-01-02 15:04 MST"

// occurrence is a probe in one file. Its times are that of the file's last change if the records
// have no earlier ones.
type occurrence struct {
	*file
	fdc.Header
	last    time.Time
	records int
	lastDay fdc.Period
}

func newOccurrence(f *file, probe fdc.Probe) *occurrence {
	o := &occurrence{f, probe.Header, probe.Last, probe.Records, probe.LastDay}
	if o.Time.IsZero() || o.Time.After(f.modified) {
		o.Time = f.modified
	}
	if o.last.Before(o.Time) || o.last.After(f.modified) {
		o.last = f.modified
	}
	return o
}

// readProbes returns the probes of the FDC files by name, and skips the files that it cannot
// read. The owners take turns, each with the smallest file first, so that neither a large file
// nor a flood of them can hold up the others.
func (p *planner) readProbes(ctx context.Context, d *directory) map[string][]fdc.Probe {
	var pending []observe.ListedFile
	owners := byOwner(d.fdcs)
	for _, files := range owners {
		slices.SortStableFunc(files, func(a, b *file) int { return cmp.Compare(a.bytes, b.bytes) })
	}
	for _, f := range inTurns(owners) {
		if f.bytes > maxReadBytes {
			d.skip(f.name, tooLargeToRead)
		} else if f.bytes > 0 {
			pending = append(pending, observe.ListedFile{Name: f.name, Bytes: f.bytes, Modified: f.modified})
		}
	}
	all := map[string][]fdc.Probe{}
	occurrences := 0
	var failure skipReason // only the first, to keep the finding short
	for len(pending) > 0 && occurrences < maxOccurrences && time.Now().Before(p.readUntil) {
		read, count, err := observe.ReadProbes(ctx, p.host, p.Target, d.path, pending)
		for _, f := range pending[:count] {
			switch probes, ok := read[f.Name]; {
			case err != nil:
				if failure == (skipReason{}) {
					failure = readFailure(err)
				}
				d.skip(f.Name, failure)
			case !ok:
				d.skip(f.Name, unreadable)
			default:
				all[f.Name] = probes
				occurrences += len(probes)
			}
		}
		pending = pending[count:]
	}
	for _, f := range pending {
		d.skip(f.Name, notYetRead)
	}
	return all
}

// inTurns returns the first file of each owner, then the second, and so on.
func inTurns(owners [][]*file) []*file {
	var files []*file
	for turn := 0; len(owners) > 0; turn++ {
		for _, own := range owners {
			files = append(files, own[turn])
		}
		owners = slices.DeleteFunc(owners, func(own []*file) bool { return len(own) == turn+1 })
	}
	return files
}

// readFailure leaves out the query, which names hundreds of files.
func readFailure(err error) skipReason {
	text := mq.Shorten(err.Error())
	if failed, ok := errors.AsType[*mq.QueryError](err); ok {
		text = mq.FirstLine(failed.Body)
	}
	if errors.As(err, new(*mq.TimeoutError)) {
		text = `it takes longer than the connection's "timeout"`
	}
	return skipReason{"that could not be read: " + text, finding.Warning}
}

// checkFDCs reports on the FDC files, and returns those that may be deleted once they are old.
func (p *planner) checkFDCs(ctx context.Context, d *directory) (deletable []*file) {
	read := p.readProbes(ctx, d)
	var all []*occurrence
	var ids []string // an owner with many files comes last, and so cannot hide the probes of others
	byID := map[string][]*occurrence{}
	for _, f := range slices.Concat(byOwner(d.fdcs)...) {
		probes, wasRead := read[f.name]
		switch {
		case f.bytes == 0: // left by a full disk
			deletable = append(deletable, f)
		case !wasRead:
		case len(probes) == 0 && d.happenedAfter(f.modified, d.since):
			d.skip(f.name, newBadHeader)
		case len(probes) == 0:
			d.skip(f.name, oldBadHeader)
		case len(probes) >= fdc.MaxProbes:
			d.skip(f.name, tooManyProbes)
		default:
			deletable = append(deletable, f)
		}
		if len(probes) == 0 { // it still counts towards a burst
			all = append(all, newOccurrence(f, fdc.Probe{Records: 1}))
		}
		for _, probe := range probes {
			o := newOccurrence(f, probe)
			if byID[o.Probe] == nil {
				ids = append(ids, o.Probe)
			}
			byID[o.Probe] = append(byID[o.Probe], o)
			all = append(all, o)
		}
	}
	slices.Sort(ids[:min(len(ids), maxProbes)])
	kept := map[*file]skipReason{} // zero if there is nothing to report
	for i, id := range ids {
		slices.SortStableFunc(byID[id], compareTime)
		firsts := firstFiles(byID[id])
		var reason skipReason
		if len(firsts) > 1 {
			reason = severalFirsts
		}
		if i < maxProbes {
			p.reportProbe(d, byID[id])
		} else {
			reason = tooManyProbes
		}
		for _, f := range firsts {
			if _, isKept := kept[f]; !isKept || reason != (skipReason{}) {
				kept[f] = reason
			}
		}
	}
	for _, f := range deletable {
		if kept[f] != (skipReason{}) {
			d.skip(f.name, kept[f])
		}
	}
	p.checkBurst(d, all)
	return slices.DeleteFunc(deletable, func(f *file) bool {
		_, isKept := kept[f]
		return isKept
	})
}

func compareTime(a, b *occurrence) int {
	return cmp.Or(a.Time.Compare(b.Time), compareModified(a.file, b.file))
}

// firstFiles takes the files of one probe, oldest first. Each owner has a first file by its
// header and, in case that is forged, one by its last change. They are usually the same.
func firstFiles(files []*occurrence) (firsts []*file) {
	byHeader := map[string]*occurrence{}
	byChange := map[string]*occurrence{}
	for _, f := range files {
		if byHeader[f.owner] == nil {
			byHeader[f.owner] = f
		}
		if first := byChange[f.owner]; first == nil || f.modified.Before(first.modified) {
			byChange[f.owner] = f
		}
	}
	for _, f := range files {
		if f == byHeader[f.owner] || f == byChange[f.owner] {
			firsts = append(firsts, f.file)
		}
	}
	return firsts
}

// findNew takes the files of one probe, oldest first. It returns a recent file that is the
// first of its owner, or nil.
func (d *directory) findNew(files []*occurrence) *occurrence {
	seen := map[string]bool{}
	for _, f := range files {
		if !seen[f.owner] && d.happenedAfter(f.Time, d.since) {
			return f
		}
		seen[f.owner] = true
	}
	return nil
}

func (f *occurrence) cause() string {
	return cmp.Or(f.ErrorCode, "a failure") + " in " + cmp.Or(f.Component, "an unknown component")
}

// reportProbe takes the files of one probe, oldest first.
func (p *planner) reportProbe(d *directory, files []*occurrence) {
	verdict := "known"
	if f := d.findNew(files); f != nil {
		verdict = "new"
		when := f.Time.UTC().Format(timeLayout)
		if f != files[0] {
			when += " for user " + f.owner
		}
		p.report(finding.New(finding.NewProbe, "probe %s (%s) first occurred at %s; see %s in %s", f.Probe, f.cause(), when, f.name, d.path).
			About(f.Probe))
	}
	f := files[0]
	first := f.Time.UTC()
	last := slices.MaxFunc(files, func(a, b *occurrence) int { return a.last.Compare(b.last) }).last.UTC()
	records := 0
	for _, o := range files {
		records += o.records
	}
	p.Objects = append(p.Objects, sdk.Object{
		Kind: sdk.ObjectProbe, Name: f.Probe, Verdict: verdict,
		Reason: fmt.Sprintf("%s in %s, first %s, last %s: %s",
			humanize.Count(records, "record"), humanize.Count(len(files), "file"), first.Format(timeLayout), last.Format(timeLayout), f.cause()),
		Attributes: map[string]string{
			sdk.AttributeCount:     strconv.Itoa(records),
			sdk.AttributeFirst:     first.Format(time.RFC3339),
			sdk.AttributeLast:      last.Format(time.RFC3339),
			sdk.AttributeComponent: f.Component,
			sdk.AttributeError:     f.ErrorCode,
			sdk.AttributeFile:      f.name,
			"files":                strconv.Itoa(len(files)),
		},
	})
}

// recordsAfter counts the last day apart, because an average over the life of an old file would
// hide a burst.
func (d *directory) recordsAfter(o *occurrence, start time.Time) int {
	earlier := fdc.Period{First: o.Time, Records: o.records - o.lastDay.Records}
	if o.lastDay.Records == 0 {
		return d.shareAfter(earlier, o.last, start)
	}
	return d.shareAfter(earlier, o.last.Add(-day), start) + d.shareAfter(o.lastDay, o.last, start)
}

// shareAfter assumes that the records of a period are evenly spread up to its end.
func (d *directory) shareAfter(p fdc.Period, end, start time.Time) int {
	switch {
	case !d.happenedAfter(end, start):
		return 0
	case p.First.After(start):
		return p.Records
	}
	share := end.Sub(start).Hours() / end.Sub(p.First).Hours()
	return int(math.Ceil(share * float64(p.Records-1)))
}

// checkBurst takes the occurrences file by file, in order of appearance.
func (p *planner) checkBurst(d *directory, all []*occurrence) {
	var first *occurrence
	var recent, earlier int
	for i, o := range all {
		beginsFile := i == 0 || all[i-1].file != o.file
		days := max(1, o.modified.Sub(o.Time).Hours()/24)
		if beginsFile && d.happenedAfter(o.modified, d.since) && float64(o.bytes)/days >= burstBytes {
			p.report(finding.New(finding.FDCBurst, "%s in %s has grown to %s since %s", o.name, d.path, humanize.Bytes(o.bytes), o.Time.UTC().Format(timeLayout)).
				About(d.path).WithMeasurement(float64(o.bytes), finding.Bytes))
			return
		}
		count := d.recordsAfter(o, d.since)
		recent += count
		earlier += d.recordsAfter(o, d.since.Add(-usualPeriod)) - count
		if count > 0 && (first == nil || compareTime(o, first) < 0) {
			first = o
		}
	}
	usual := float64(earlier) * d.now.Sub(d.since).Hours() / usualPeriod.Hours()
	if recent >= burstRecords && float64(recent) > burstFactor*usual {
		p.report(finding.New(finding.FDCBurst, "%s has about %s since %s, and had %d in the week before; begin with %s",
			d.path, humanize.Count(recent, "new FDC record"), d.since.UTC().Format(timeLayout), earlier, first.name).
			About(d.path).WithMeasurement(float64(recent), finding.Count))
	}
}
