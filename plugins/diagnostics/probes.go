package diagnostics

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/fdc"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// A burst is burstFiles or more new files at over burstFactor times the rate of the preceding
// usualPeriod, or one file that has grown by burstBytes a day, which is about 1,000 records.
const (
	burstFiles  = 20
	burstFactor = 4
	burstBytes  = 100 << 20
	usualPeriod = 7 * day
)

// maxProbes limits the probes of a directory that are reported one by one.
const maxProbes = 200

const timeLayout = "2006-01-02 15:04 MST"

// fdcFile is an FDC file. Its Time is that of its last change if the header has no earlier one.
type fdcFile struct {
	*file
	fdc.Header
}

// checkFDCs reports on the FDC files, and returns those that may be deleted once they are old.
func (p *planner) checkFDCs(ctx context.Context, d *directory) (deletable []*file) {
	if len(d.fdcs) == 0 {
		return nil
	}
	headers, err := observe.ReadFDCHeaders(ctx, p.host, p.Target, d.path)
	if err != nil {
		p.report(finding.New(finding.NotChecked, "the FDC files in %s are kept, because their headers could not be read: %v", d.path, err).
			About(d.path).WithRemedy(accessRemedy))
		return nil
	}
	var files []*fdcFile
	var ids []string // an owner with many files comes last, and so cannot hide the probes of others
	probes := map[string][]*fdcFile{}
	for _, listed := range slices.Concat(byOwner(d.fdcs)...) {
		header, isReadable := headers[listed.name]
		f := &fdcFile{listed, header}
		if f.Time.IsZero() || f.Time.After(f.modified) {
			f.Time = f.modified
		}
		files = append(files, f)
		switch {
		case f.bytes == 0: // left by a full disk
			deletable = append(deletable, listed)
		case !isReadable:
			d.skip(f.name, unreadable)
		case f.Probe == "" && d.happenedAfter(f.modified, d.since):
			d.skip(f.name, newBadHeader)
		case f.Probe == "":
			d.skip(f.name, oldBadHeader)
		default:
			if probes[f.Probe] == nil {
				ids = append(ids, f.Probe)
			}
			probes[f.Probe] = append(probes[f.Probe], f)
		}
	}
	slices.Sort(ids[:min(len(ids), maxProbes)])
	for i, id := range ids {
		slices.SortStableFunc(probes[id], compareTime)
		firsts, others := splitFirsts(probes[id])
		deletable = append(deletable, others...)
		if i < maxProbes {
			p.reportProbe(d, probes[id])
		}
		for _, f := range firsts {
			if i >= maxProbes {
				d.skip(f.name, tooManyProbes)
			} else if len(firsts) > 1 {
				d.skip(f.name, severalFirsts)
			}
		}
	}
	p.checkBurst(d, files)
	return deletable
}

func compareTime(a, b *fdcFile) int {
	return cmp.Or(a.Time.Compare(b.Time), compareModified(a.file, b.file))
}

// splitFirsts takes the files of one probe, oldest first. Each owner has a first file by its
// header and, in case that is forged, one by its last change. They are usually the same.
func splitFirsts(files []*fdcFile) (firsts, others []*file) {
	byHeader := map[string]*fdcFile{}
	byChange := map[string]*fdcFile{}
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
		} else {
			others = append(others, f.file)
		}
	}
	return firsts, others
}

// findNew takes the files of one probe, oldest first. It returns a recent file that is the
// first of its owner, or nil.
func (d *directory) findNew(files []*fdcFile) *fdcFile {
	seen := map[string]bool{}
	for _, f := range files {
		if !seen[f.owner] && d.happenedAfter(f.Time, d.since) {
			return f
		}
		seen[f.owner] = true
	}
	return nil
}

func (f *fdcFile) cause() string {
	return cmp.Or(f.ErrorCode, "a failure") + " in " + cmp.Or(f.Component, "an unknown component")
}

// reportProbe takes the files of one probe, oldest first.
func (p *planner) reportProbe(d *directory, files []*fdcFile) {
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
	last := slices.MaxFunc(files, func(a, b *fdcFile) int { return compareModified(a.file, b.file) }).modified.UTC()
	p.Objects = append(p.Objects, sdk.Object{
		Kind: "probe", Name: f.Probe, Verdict: verdict,
		Reason: fmt.Sprintf("%s, first %s, last %s: %s", humanize.Count(len(files), "file"), first.Format(timeLayout), last.Format(timeLayout), f.cause()),
		Attributes: map[string]string{
			"count": strconv.Itoa(len(files)), "first": first.Format(time.RFC3339), "last": last.Format(time.RFC3339),
			"component": f.Component, "error": f.ErrorCode, "file": f.name,
		},
	})
}

func (p *planner) checkBurst(d *directory, files []*fdcFile) {
	var recent []*fdcFile
	earlier := 0
	for _, f := range files {
		days := max(1, f.modified.Sub(f.Time).Hours()/24)
		switch {
		case d.happenedAfter(f.modified, d.since) && float64(f.bytes)/days >= burstBytes:
			p.report(finding.New(finding.FDCBurst, "%s in %s has grown to %s since %s", f.name, d.path, humanize.Bytes(f.bytes), f.Time.UTC().Format(timeLayout)).
				About(d.path).WithMeasurement(float64(f.bytes), finding.Bytes))
			return
		case d.happenedAfter(f.Time, d.since):
			recent = append(recent, f)
		case d.happenedAfter(f.Time, d.since.Add(-usualPeriod)):
			earlier++
		}
	}
	usual := float64(earlier) * d.now.Sub(d.since).Hours() / usualPeriod.Hours()
	if len(recent) >= burstFiles && float64(len(recent)) > burstFactor*usual {
		first := slices.MinFunc(recent, compareTime)
		p.report(finding.New(finding.FDCBurst, "%s has %s since %s, and had %d in the week before; the first is %s",
			d.path, humanize.Count(len(recent), "new FDC file"), first.Time.UTC().Format(timeLayout), earlier, first.name).
			About(d.path).WithMeasurement(float64(len(recent)), finding.Count))
	}
}
