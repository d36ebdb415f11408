package account

import (
	"slices"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// findings returns the findings of the whole task.
func (t Task) findings() []finding.Finding {
	var ofPlans []finding.Finding
	for _, f := range t.planFindings() {
		if f.Code != finding.NoRoomToRestore || t.ReadBack == nil { // the read-back has measured the room again
			ofPlans = append(ofPlans, f)
		}
	}
	ofRounds := slices.Concat(ofPlans, t.actionFindings())

	var others []finding.Finding
	if t.Verification != nil {
		others = append(others, t.Verification.Findings...)
	}
	others = append(others, t.Findings...)
	for _, id := range t.StillListed {
		others = append(others, finding.ForTarget(t.Unplanned.Name, finding.RunStopped, "%s was deleted but is still listed", id))
	}
	if t.ReadBack != nil {
		others = append(others, t.ReadBack.Findings...)
		for _, f := range t.ReadBack.faults {
			isReported := func(other finding.Finding) bool { return other.Code == f.Code && other.BlocksDeletion }
			if !slices.ContainsFunc(ofRounds, isReported) && !slices.ContainsFunc(others, isReported) {
				others = append(others, f)
			}
		}
	}
	others = slices.DeleteFunc(others, func(f finding.Finding) bool { return HasSameFinding(ofRounds, f) })
	return append(append([]finding.Finding{}, others...), ofRounds...)
}

// HasSameFinding reports whether f is among the findings. It ignores the measurement, which can change
// with the time.
func HasSameFinding(findings []finding.Finding, f finding.Finding) bool {
	return slices.ContainsFunc(findings, func(other finding.Finding) bool {
		other.Measurement = f.Measurement
		return other == f
	})
}

// found is a finding of a plan, and the data that this plan lacked.
type found struct {
	finding.Finding
	gaps record.Gaps
}

// planFindings returns the findings of the last round, and those of earlier rounds that it has not
// checked. If there is a final plan, that decides which of them the last actions have resolved.
func (t Task) planFindings() []finding.Finding {
	open := t.openFindings()
	if t.FinalPlan != nil {
		open = t.afterFinalPlan(open)
	}
	findings := make([]finding.Finding, len(open))
	for i, f := range open {
		findings[i] = f.Finding
	}
	return findings
}

func (t Task) openFindings() []found {
	var open []found
	for _, round := range t.Rounds {
		gaps := t.gapsOf(round)
		var next []found
		for _, f := range round.Findings {
			next = append(next, found{f, gaps})
		}
		for _, old := range open {
			isDamage := old.Code == finding.SegmentDamaged || old.Code == finding.SegmentUnreadable
			switch {
			case isReplaced(old.Finding, round.Findings):
			case !old.isCheckedWith(gaps):
				next = append(next, old)
			case isDamage && !finding.Has(round.Findings, old.Code):
				// Media images have ended the need for the segment. The report must still name it.
				old.Finding = resolved(old.Finding)
				next = append(next, old)
			}
		}
		open = next
	}
	return open
}

// afterFinalPlan returns the open findings as the final plan shows them. The findings with severity info
// stay, because they explain the verdicts and actions of the last round.
func (t Task) afterFinalPlan(open []found) []found {
	final := *t.FinalPlan
	gaps := t.gapsOf(final)
	hasCommand := t.HasSentCommand() || t.EndsWithCommand()
	var result []found
	var replaced []finding.Subject
	for _, old := range open {
		i := slices.IndexFunc(final.Findings, func(f finding.Finding) bool { return f.Subject() == old.Subject() })
		switch {
		case old.Severity == finding.Info, !old.isCheckedWith(gaps):
			result = append(result, old)
		case i >= 0 && (hasCommand || final.Findings[i].Severity != old.Severity):
			replaced = append(replaced, old.Subject())
		case i >= 0: // the new message would describe deletes that are not performed
			result = append(result, old)
		case old.Code == finding.ImagesNotRecorded: // the images may fit now, but this run records none
			result = append(result, old)
		case old.IsBSDSForecast(): // the remedy is a new setting, such as MAXARCH, and a run changes no settings
			result = append(result, old)
		default:
			result = append(result, found{Finding: resolved(old.Finding)})
		}
	}

	// The read-back has shown what the deletes have done to a log. The other new findings of the final
	// plan are then about its own actions, which are not performed.
	showsEffect := final.NoLog || t.EndsWithCommand()
	for _, f := range final.Findings {
		isReported := slices.ContainsFunc(open, func(old found) bool { return old.Subject() == f.Subject() && old.Severity >= f.Severity })
		isNews := showsEffect && !isReported && (f.Severity > finding.Info || !final.NoLog)
		if isNews || slices.Contains(replaced, f.Subject()) {
			result = append(result, found{f, gaps})
		}
	}
	slices.SortStableFunc(result, func(a, b found) int { return int(b.Severity) - int(a.Severity) })
	return result
}

// isCheckedWith reports whether a later plan, which had these gaps, would have found f again. This is the
// rule of the status, too: a check that has not run again has resolved nothing.
func (f found) isCheckedWith(gaps record.Gaps) bool {
	// The marks of a prune are gone, but the host that has set them may do so again.
	isPast := f.IsEvent() || f.Code == finding.CopyMarked
	isHidden := f.Severity > finding.Info && gaps.Hide(f.Finding, f.gaps)
	return !isPast && !f.NeedsApply() && !isHidden
}

// isReplaced reports whether a later finding says at least as much about the same subject.
func isReplaced(old finding.Finding, later []finding.Finding) bool {
	return slices.ContainsFunc(later, func(f finding.Finding) bool { return f.Subject() == old.Subject() && f.Severity >= old.Severity })
}

// resolved returns f as a finding that the actions of its run have ended.
func resolved(f finding.Finding) finding.Finding {
	if f.Severity > finding.Info {
		f.Message += " (resolved by this run)"
	}
	f.Severity = finding.Info
	f.BlocksDeletion = false
	f = f.WithRemedy("No action needed.")
	if f.Code == finding.SegmentDamaged || f.Code == finding.SegmentUnreadable {
		f.Remedy = "Check the disk, and take a new backup: older ones may no longer roll forward."
	}
	return f
}

// gapsOf returns the data that the plan of a round lacked.
func (t Task) gapsOf(round Round) record.Gaps {
	rec := t.Unplanned
	rec.Findings = round.Findings
	rec.Unanswered = round.Unanswered
	return rec.Gaps()
}

func (t Task) hasNewGap(later, earlier Round) bool {
	known := t.gapsOf(earlier)
	return slices.ContainsFunc(t.gapsOf(later), func(gap finding.Finding) bool { return !slices.Contains(known, gap) })
}

// NeedsFinalPlan reports whether the target must be planned once more after the last actions. That is
// so if a change may have resolved a warning. It is also so after media images, which are the commands of
// a task with a log disk: the plugin must report their outcome. A healthy target is spared the queries.
func (t Task) NeedsFinalPlan(hasLogDisk bool) bool {
	if len(t.Rounds) == 0 || t.lastRound().Outcomes == nil {
		return false
	}
	mayEnd := func(f found) bool { return f.Severity > finding.Info && !f.NeedsApply() }
	isChange := func(s step) bool { return s.result.State == sdk.Done && s.action.Kind != sdk.KindAlert }
	return slices.ContainsFunc(t.openFindings(), mayEnd) && t.hasStep(isChange) || hasLogDisk && t.EndsWithCommand()
}

// actionFindings returns the findings about the actions of all rounds.
func (t Task) actionFindings() []finding.Finding {
	var findings []finding.Finding
	for _, round := range t.Rounds {
		findings = slices.DeleteFunc(findings, func(old finding.Finding) bool { return isReplaced(old, round.ActionFindings) })
		findings = append(findings, round.ActionFindings...)
	}
	for _, round := range t.Rounds {
		for s := range round.steps(t.IsApply) {
			findings = append(findings, s.warnings(t.Unplanned.Name)...)
		}
	}
	return findings
}

func (s step) warnings(target string) []finding.Finding {
	var findings []finding.Finding
	if rollback := s.result.Rollback; rollback != "" {
		f := finding.ForTarget(target, finding.LogFull, "MQ rolled back a unit of work while mqhk ran %s: %s", s.action.Command.Text, rollback)
		findings = append(findings, f.About(finding.Rollback).WithSeverity(finding.Warning).
			WithRemedy("Tell the owner of the application, which has received MQRC_BACKED_OUT. Move the schedule to a quiet time, "+
				"or raise LogSecondaryFiles in qm.ini and restart the queue manager. See docs/platforms/multiplatforms.md#open-units-of-work."))
	}
	for _, err := range s.result.Warnings {
		f := finding.ForTarget(target, finding.ActionFailed, "%s %s: %v", s.action.Kind, s.action.Object, err)
		findings = append(findings, f.About(s.action.Object).WithSeverity(finding.Warning))
	}
	return findings
}
