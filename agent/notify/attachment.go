package notify

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/report"
	"github.com/mqhk/mqhk/internal/repeat"
)

const (
	maxReports    = 3
	maxReportSize = 5 << 20 // of all attachments; mail servers often reject more than 10 MB
)

// attachment is the HTML report of a run on one target.
type attachment struct {
	target, run string
	html        []byte
}

func newAttachment(rec record.Record, target string) (attachment, error) {
	var page bytes.Buffer
	err := report.Write(&page, rec.Only(target), report.Options{Format: report.HTML, Verbose: true})
	return attachment{target: target, run: rec.Run.ID, html: page.Bytes()}, err
}

func (a attachment) name() string { return fmt.Sprintf("mqhk-%s-%s.html", a.target, a.run) }

// attachReports adds the HTML reports of the first events. It leaves out a run that could
// not be recorded.
func (m *Message) attachReports(ctx context.Context, l *ledger.Ledger) error {
	type runOnTarget struct{ run, target string }
	recorded := slices.DeleteFunc(slices.Clone(m.Events), func(e Event) bool { return e.Run == "" })
	runs := repeat.Distinct(recorded, func(e Event) runOnTarget { return runOnTarget{e.Run, e.Target} })
	size := 0
	for _, r := range runs[:min(len(runs), maxReports)] {
		rec, err := l.Run(ctx, r.run)
		if errors.Is(err, ledger.ErrNoRun) {
			continue
		}
		if err != nil {
			return err
		}
		a, err := newAttachment(rec, r.target)
		if err != nil {
			return err
		}
		if size+len(a.html) <= maxReportSize {
			size += len(a.html)
			m.reports = append(m.reports, a)
		}
	}
	return nil
}
