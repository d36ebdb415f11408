package demo

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/report"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// reportFormats maps file extensions to the formats in which reports are saved.
var reportFormats = map[string]report.Format{"txt": report.Text, "json": report.JSON, "md": report.Markdown, "html": report.HTML}

// savePlans runs "mqhk plan" with the three bundled policies and saves the report in
// every format. It also saves the plan of the policy "conservative" as a script of IBM i
// (CL) commands.
func (s *session) savePlans(ctx context.Context) error {
	if err := s.showComparison(ctx, "three-policies.txt", s.withConfig("plan")); err != nil {
		return err
	}
	if err := s.saveOutput(ctx, "three-policies.json", s.withConfig("plan", "--format", "json")...); err != nil {
		return err
	}
	if err := s.saveOutput(ctx, "three-policies.md", s.withConfig("plan", "--verbose", "--format", "markdown")...); err != nil {
		return err
	}
	if err := s.saveOutput(ctx, "three-policies.html", s.withConfig("plan", "--format", "html")...); err != nil {
		return err
	}
	return s.saveOutput(ctx, "conservative.cl", s.withConfig("plan", "--policy", "conservative", "--format", "script")...)
}

// showComparison prints the summary of a plan with several policies, and saves the
// detailed report under name.
func (s *session) showComparison(ctx context.Context, name string, args []string) error {
	if _, err := s.runAndShow(ctx, exitSuccess, unabridged, args...); err != nil {
		return err
	}
	return s.saveOutput(ctx, name, append(args, "--verbose")...)
}

// saveOutput runs a command line and writes its output to the reports directory.
func (s *session) saveOutput(ctx context.Context, name string, args ...string) error {
	out, err := s.runQuietly(ctx, args...)
	if err != nil {
		return err
	}
	return s.workDir.write(out, reportsDir, name)
}

// saveLastRun reads the newest run from the ledger and saves its report in every format.
func (s *session) saveLastRun(ctx context.Context, name string) (record.Record, error) {
	reader := service.Service{StateDir: s.workDir.path(stateDir), Log: s.Log}
	history, err := reader.History(ctx, ledger.Filter{Limit: 1})
	if err != nil {
		return record.Record{}, err
	}
	if len(history.Runs) == 0 {
		return record.Record{}, ledger.ErrNoRun
	}
	record, err := reader.RunRecord(ctx, history.Runs[0].ID)
	if err != nil {
		return record, err
	}
	var previous report.Previous
	previous.Runs, previous.Err = reader.PreviousRuns(ctx, record)
	for ext, format := range reportFormats {
		var b bytes.Buffer
		if err := report.Write(&b, record, report.Options{Format: format, Detail: report.Details, Previous: previous}); err != nil {
			return record, fmt.Errorf("writing the report %s: %w", name, err)
		}
		if err := s.workDir.write(b.String(), reportsDir, name+"."+ext); err != nil {
			return record, err
		}
	}
	if len(record.Targets) != 1 {
		return record, fmt.Errorf("run %s covered %d targets instead of one", record.Run.ID, len(record.Targets))
	}
	return record, nil
}

// firstRunFinding returns the finding which says that a run was the first on its target
// and therefore a dry run. It fails if there is no such finding or if the run performed
// an action.
func firstRunFinding(record record.Record) (finding.Finding, error) {
	t := record.Targets[0]
	for _, a := range t.Actions {
		if a.Outcome == string(sdk.Done) {
			return finding.Finding{}, fmt.Errorf("%s %s was performed in the first run on the target", a.Kind, a.Object)
		}
	}
	for _, f := range t.Findings {
		if f.Code == finding.FirstRun {
			return f, nil
		}
	}
	return finding.Finding{}, errors.New("the first run on the target has no first-run finding")
}

// checkApplied returns an error unless a run completed all its actions and deleted
// something.
func checkApplied(record record.Record) error {
	t := record.Targets[0]
	for _, a := range t.Actions {
		if a.Outcome != string(sdk.Done) {
			return fmt.Errorf("%s %s: outcome is %s instead of done: %s", a.Kind, a.Object, a.Outcome, a.Evidence)
		}
	}
	if t.ReadBack == nil || t.ReadBack.Deleted == 0 {
		return fmt.Errorf("run %s deleted nothing", record.Run.ID)
	}
	return nil
}

// summarizeApply describes in one sentence the result of a run that passed checkApplied.
// The counts come from ReadBack, which is the state observed after the actions.
func summarizeApply(record record.Record) string {
	t := record.Targets[0]
	saved := 0
	for _, a := range t.Actions {
		if a.Kind == string(sdk.KindArchive) {
			saved++
		}
	}
	noun := mq.Platform(t.Platform).SegmentNoun()
	text := fmt.Sprintf("%s deleted, %.1f MiB freed", formatCount(t.ReadBack.Deleted, noun), float64(t.ReadBack.BytesFreed)/(1<<20))
	if saved > 0 {
		text = fmt.Sprintf("%s saved, verified in the store, and %s", formatCount(saved, noun), text)
	}
	return fmt.Sprintf("%s; %s left on the system.", text, formatCount(t.ReadBack.Segments, noun))
}
