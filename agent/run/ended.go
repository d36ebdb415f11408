package run

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
)

// warnOfEndings adds a warning to one of the results of a target if its sidecar file has ended
// holds or notes of this ledger. It returns those entries. sidecar may be empty if the run has
// adopted the file.
func (r *runner) warnOfEndings(ctx context.Context, target mq.Target, sidecar ledger.Sidecar, results []result) []ledger.EndedEntry {
	i := slices.IndexFunc(results, func(res result) bool { return res.record.Name == target.Name })
	entries, err := r.Ledger.UnreportedEndings(ctx, target.Name, sidecar, r.SameLogs.Found(target.Name)...)
	if err != nil || len(entries) == 0 || i < 0 { // the entries stay for the next run
		return nil
	}
	now, _ := r.AgentTime(ctx, target) // without it, no hold counts as expired
	var texts []string
	for _, e := range entries {
		if e.Until.IsZero() || now.Before(e.Until) {
			texts = append(texts, describeEnding(e))
		}
	}
	const maxListed = 10
	if more := len(texts) - maxListed; more > 0 {
		texts = append(texts[:maxListed], fmt.Sprintf("%d more were ended", more))
	}
	if len(texts) > 0 {
		f := finding.ForTarget(target.Name, finding.EndedElsewhere, "%s beside the log says that %s", connect.SidecarName, strings.Join(texts, "; "))
		results[i].record.Findings = append(results[i].record.Findings, f.About(fmt.Sprintf("%s %d", entries[0].Kind, entries[0].ID)))
	}
	return entries
}

func describeEnding(e ledger.EndedEntry) string {
	text := fmt.Sprintf("%s %d", e.Kind, e.ID)
	if e.Text != "" {
		text += " (" + e.Text + ")"
	}
	if e.IsSuperseded {
		text += " was replaced with a later one"
	} else {
		text += " was ended"
	}
	if e.By == "" {
		return text + ", but not by whom: the file may have been edited"
	}
	return text + " by " + e.By + " at " + e.At.UTC().Format(time.RFC3339)
}
