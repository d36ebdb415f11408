package preview

import (
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// afterBackups returns the preview for the archive logs of a group whose structures the run backs up.
func afterBackups(in Input) Preview {
	var retentions []platform.Retention
	logCopies := []int{in.DeleteCopy}
	for _, c := range in.Task.Constraints {
		relaxed := c.Retention()
		relaxed.Rule = withoutCountsOfNewLog(c.Rule)
		retentions = append(retentions, relaxed)
		// A run takes the log copy with more eligible data sets. With the full rule, that may be the other one.
		if in.DeleteCopy == 0 && relaxed.Rule != c.Rule {
			logCopies = []int{1, 2}
		}
	}
	var p Preview
	var segments []recovery.Segment
	var removed []record.Removal
	for _, logCopy := range logCopies {
		for _, manager := range in.Snapshot.AfterBackups(retentions, logCopy).Managers {
			for i, verdict := range manager.Verdicts {
				if removal := in.permittedRemoval(verdict); removal != "" {
					segments = append(segments, manager.Inventory.Segments[i])
					removed = append(removed, removal)
				}
			}
		}
	}
	p.Marks = in.marks(segments, removed)
	for _, c := range in.Task.Constraints {
		if c.Rule.MaxPercent > 0 && len(p.Marks) > 0 && p.Findings == nil {
			decision := in.Snapshot.AfterBackups([]platform.Retention{c.Retention()}, in.DeleteCopy)
			p.Findings = in.percentWarning(c, decision, "structure backups")
		}
	}
	return p
}

// permittedRemoval returns what an apply does on a verdict, or "". Without an opt-in, it does nothing.
func (in Input) permittedRemoval(verdict recovery.Verdict) record.Removal {
	isAllowed := func(kind sdk.Kind) bool {
		optIn, _ := in.Task.OptIn(kind)
		return in.Task.Allow.Has(optIn)
	}
	switch {
	case verdict.Kind == recovery.Delete && isAllowed(sdk.KindDelete):
		return record.Delete
	case verdict.Kind == recovery.Archive && isAllowed(sdk.KindArchive):
		return record.Migrate
	}
	return ""
}
