package diagnostics

import (
	"fmt"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/plugins/sdk"
)

const (
	firstYearOfMQ = 1993
	maxFileBytes  = 1 << 40
	maxExamples   = 3 // names in a message
)

// skipReason says why a file is left alone. Its text follows "3 files".
type skipReason struct {
	text     string
	severity finding.Severity
}

var (
	notRegular     = skipReason{"of another type, such as a link, pipe or directory", finding.Warning}
	nameTooLong    = skipReason{"with too long a name", finding.Warning}
	impossibleSize = skipReason{"of more than 1 TiB", finding.Warning}
	impossibleTime = skipReason{"with an unknown or impossible date", finding.Warning}
	futureTime     = skipReason{"dated in the future", finding.Info} // they expire when the clock has caught up
	unreadable     = skipReason{"without read permission, or with several hard links", finding.Warning}
	newBadHeader   = skipReason{"without a valid FDC header, recently changed", finding.Warning}
	oldBadHeader   = skipReason{"without a valid FDC header", finding.Info}
	severalFirsts  = skipReason{"claiming to be the first of a probe that has several such files", finding.Info}
	tooManyProbes  = skipReason{"of more probes than a report lists", finding.Warning}
	tooLargeToRead = skipReason{"of more than 8 GiB, whose probes are not read", finding.Warning}
	tooLargeToSave = skipReason{"larger than save_limit", finding.Warning}
	notYetRead     = skipReason{"for a later run, beyond what this one can read", finding.Warning} // they may show a new probe
	postponed      = skipReason{"for a later run, beyond the limits of this one", finding.Info}
)

// checkEntry returns why MQ cannot have written an entry as it is listed, if that is so.
func checkEntry(entry observe.ListedFile, now time.Time) (reason skipReason, isOdd bool) {
	switch {
	case !entry.Regular():
		return notRegular, true
	case sdk.CheckFileName(entry.Name) != nil:
		return nameTooLong, true
	case entry.Bytes > maxFileBytes:
		return impossibleSize, true
	case entry.Modified.Year() < firstYearOfMQ, entry.Modified.After(now.Add(year)):
		return impossibleTime, true
	case entry.Modified.After(now.Add(day)):
		return futureTime, true
	}
	return skipReason{}, false
}

// skippedFiles counts the files that were skipped for one reason.
type skippedFiles struct {
	skipReason
	count    int
	examples []string
}

func (d *directory) skip(name string, reason skipReason) {
	for _, s := range d.skipped {
		if s.skipReason == reason {
			s.count++
			if s.count <= maxExamples {
				s.examples = append(s.examples, name)
			}
			return
		}
	}
	d.skipped = append(d.skipped, &skippedFiles{reason, 1, []string{name}})
}

// reportSkipped makes one finding, whose length does not depend on the number of files.
func (p *planner) reportSkipped(d *directory) {
	if len(d.skipped) == 0 {
		return
	}
	var parts []string
	total := 0
	severity := finding.Info
	for _, s := range d.skipped {
		names := strings.Join(s.examples, ", ")
		if s.count > len(s.examples) {
			names += ", ..."
		}
		parts = append(parts, fmt.Sprintf("%s %s (%s)", humanize.Count(s.count, "file"), s.text, names))
		total += s.count
		if s.severity == finding.Warning {
			severity = finding.Warning
		}
	}
	p.report(finding.New(finding.NotChecked, "in %s, keeping %s", d.path, strings.Join(parts, "; ")).
		About(d.path).WithSeverity(severity).WithMeasurement(float64(total), finding.Count).
		WithRemedy("Check who owns the files, and delete the files that are not needed. See docs/guides/diagnostics.md#skipped-files."))
}
