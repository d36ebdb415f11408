package journal

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/observe/ibmi"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/plugins/internal/recoverypoint"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// journalFindings returns findings about the journal's configuration and health.
func journalFindings(state ibmi.JournalState, request sdk.Request) []finding.Finding {
	var found []finding.Finding
	name := request.Target.Name
	journal := state.Journal.Library + "/" + state.Journal.Name
	if state.Journal.SystemDeletes {
		found = append(found, finding.ForTarget(name, finding.OthersMayDelete, "%s has DLTRCV(*YES): the system deletes receivers that MQ may need",
			journal).About(journal).Blocking())
	}
	if weakest := state.Inventory.WeakestStrategy; weakest != recovery.NoStrategy && request.Retention.Strategy > weakest {
		f := finding.ForTarget(name, finding.ResponseInvalid,
			"neither AMQ7460 nor RECLOG has the startup recovery point in a known format, so the strategy is %s", weakest)
		found = append(found, f.About("AMQ7460").NonBlocking())
	}
	if n := len(state.Receivers); n > longChain {
		found = append(found, finding.ForTarget(name, finding.ChainLong, "%s has %d receivers", journal, n).About(journal).WithMeasurement(float64(n), finding.Count))
	}
	if text, severity := checkSequenceNumber(state); text != "" {
		found = append(found, finding.ForTarget(name, finding.SequenceNearEnd, "%s: %s", journal, text).About(journal).WithSeverity(severity))
	}
	return found
}

// longChain is the number of receivers above which the chain is reported.
const longChain = 200

// sequenceLimits lists the limits on the sequence numbers of journal entries. They depend
// on the journal's receiver size option (RCVSIZOPT). The first entry applies if no option
// is set.
var sequenceLimits = []struct {
	options []string // values of RCVSIZOPT
	advised uint64   // above this number, IBM i advises a reset (CPF7019)
	max     uint64   // at this number, journaling stops
}{
	{nil, 2000000000, 2147483136},
	{[]string{"MAXOPT1", "MAXOPT2", "SYSDFT"}, 9500000000, 9999999999},
	{[]string{"MAXOPT3"}, 18446600000000000000, 18446744073709551600},
}

// minSequenceNumbers must be left, because a restart and a media recovery write entries too.
const minSequenceNumbers = 10_000

// checkSequenceNumber returns a message if the newest receiver's sequence number is near
// or at its maximum, and "" otherwise. If the size option is unknown, it assumes the
// lowest limit that the number has not passed.
func checkSequenceNumber(state ibmi.JournalState) (string, finding.Severity) {
	if len(state.Receivers) == 0 {
		return "", finding.Info
	}
	newest := state.Receivers[len(state.Receivers)-1]
	number := max(newest.First, newest.Last)
	limit := sequenceLimits[0]
	for _, l := range sequenceLimits[1:] {
		if slices.ContainsFunc(l.options, func(o string) bool { return strings.Contains(state.Journal.SizeOption, o) }) ||
			state.Journal.SizeOption == "" && number > limit.max {
			limit = l
		}
	}
	switch {
	case number <= limit.advised:
		return "", finding.Info
	case number >= limit.max:
		return fmt.Sprintf("sequence number %d in %s: journaling has stopped at the maximum of %d", number, newest.ID, limit.max), finding.Critical
	case limit.max-number < minSequenceNumbers:
		return fmt.Sprintf("sequence number %d in %s leaves too few entries for a recovery; journaling stops at %d", number, newest.ID, limit.max), finding.Critical
	}
	return fmt.Sprintf("sequence number %d in %s is near the maximum; journaling stops at %d", number, newest.ID, limit.max), finding.Warning
}

// imagePlan is what a plan does about media images.
type imagePlan struct {
	explainsLag bool // see [recoverypoint.Planner.Plan]
	isRecorded  bool // in this run
}

// recoveryPointFindings reports recovery points that lag behind, and the units of work or
// queues that hold them back. A recovery point is the oldest journal position that a
// restart or a media recovery needs.
func recoveryPointFindings(ctx context.Context, state ibmi.JournalState, manager recovery.ManagerDecision, images imagePlan, request sdk.Request, host sdk.Host) []finding.Finding {
	var found []finding.Finding
	var holders []observe.Pin
	for _, kind := range []recovery.RangeKind{recovery.Restart, recovery.Media} {
		required, behind, ok := recoverypoint.Oldest(manager.Inventory, kind)
		if !ok {
			continue
		}
		text, isLagging := checkLag(state, required, behind, images, request)
		if !isLagging {
			continue
		}
		code := finding.RestartPointNotMoving
		if kind == recovery.Media {
			code = finding.MediaPointNotMoving
		}
		found = append(found, finding.New(code, "%s: %s", request.Target.Name, text).
			WithMeasurement(float64(behind), finding.Count))
		// observe.ReadPins lists the units of work and queues that need old receivers. It
		// queries the queue manager, so the result is reused for the other recovery
		// point.
		if holders == nil {
			holders = observe.ReadPins(ctx, host, request.Target)
		}
		found = append(found, recoverypoint.PinFindings(request.Target.Name, pointName(kind), kind, required, holders)...)
	}
	return found
}

// longUnit is how long a unit of work, such as that of a batch job, may hold the startup recovery
// point back without a warning. A busy journal fills any number of receivers in that time.
const longUnit = 4 * time.Hour

// checkLag describes a recovery point's position and reports whether the point lags.
// behind is the number of receivers that are newer than the one that holds the point. The
// point lags if behind exceeds the setting "lag_warning_segments" unexpectedly, or if it is at least 1 and the
// point's journal entry is older than the setting "lag_warning_age".
func checkLag(state ibmi.JournalState, required recovery.RequiredRange, behind int, images imagePlan, request sdk.Request) (string, bool) {
	where := required.Name + ", " + required.Source
	if required.Name == recovery.UnknownName {
		where = required.Source
	}
	text := fmt.Sprintf("the %s is %s behind the attached receiver (%s)", pointName(required.Kind), humanize.Count(behind, terms.Segment), where)
	i := slices.IndexFunc(state.Receivers, func(r ibmi.Receiver) bool { return r.ID.Name == required.Name })
	if behind == 0 || i >= 0 && state.Receivers[i].State == recovery.Current {
		return text, false
	}
	isBehindForLessThan := func(d time.Duration) bool { return i >= 0 && isDetachedWithin(state, state.Receivers[i], d) }

	age, known := entryAge(state, required)
	maxAge := request.Config.Duration("lag_warning_age")
	// On a quiet journal, the entry is old as soon as its receiver is detached. The next images
	// publish both points again, and a single receiver makes them due only at that age.
	awaitsImages := images.explainsLag && isBehindForLessThan(maxAge) || images.isRecorded && behind == 1
	if known && maxAge > 0 && age > maxAge && !awaitsImages {
		text += "; its journal entry was written at " + entryTime(state, required).WholeSeconds().String()
		if since, ok := recoverypoint.UnchangedSince(state.PastPoints, required); ok {
			text += fmt.Sprintf(" and it has not moved since %s", since.Format(time.RFC3339))
		}
		return text, true
	}
	isExpected := images.explainsLag
	if required.Kind == recovery.Restart {
		isExpected = isBehindForLessThan(longUnit)
	}
	maxBehind := request.Config.Int("lag_warning_segments")
	return text, !isExpected && maxBehind > 0 && int64(behind) > maxBehind
}

// isDetachedWithin reports whether a receiver has a detach time that may be less than d ago.
func isDetachedWithin(state ibmi.JournalState, r ibmi.Receiver, d time.Duration) bool {
	observed := state.Inventory.Observed
	_, detached := r.Detach.PastBounds(observed)
	return !detached.IsZero() && observed.Sub(detached) < d
}

// saveInterval is how long a receiver may wait for a nightly save without a warning.
const saveInterval = 36 * time.Hour

// allowForNightlySave lowers the finding about unsaved receivers to info, if the oldest of them
// may only be waiting for the next save.
func allowForNightlySave(state ibmi.JournalState, decision recovery.Decision) {
	manager := decision.Managers[0]
	oldest := slices.IndexFunc(manager.Verdicts, func(v recovery.Verdict) bool { return v.Reason == recovery.Reason(finding.NotSaved) })
	isWaiting := oldest >= 0 && slices.ContainsFunc(state.Receivers, func(r ibmi.Receiver) bool {
		return r.ID == manager.Inventory.Segments[oldest].ID && isDetachedWithin(state, r, saveInterval)
	})
	for i, f := range decision.Findings {
		if isWaiting && f.Code == finding.NotSaved {
			decision.Findings[i].Severity = finding.Info
		}
	}
}

// pointName returns the IBM i term for a kind of recovery point.
func pointName(kind recovery.RangeKind) string {
	switch kind {
	case recovery.Restart:
		return terms.RestartPoint
	case recovery.Media:
		return "media recovery point"
	default:
		return "recovery point"
	}
}

// entryAge returns the least age of a recovery point's journal entry by the target's clock.
func entryAge(state ibmi.JournalState, required recovery.RequiredRange) (time.Duration, bool) {
	observed := state.Inventory.Observed
	_, written := entryTime(state, required).PastBounds(observed)
	if written.IsZero() {
		return 0, false
	}
	return observed.Sub(written), true
}

// entryTime returns the local time of a recovery point's journal entry, or zero if it is unknown.
// DISPLAY QMSTATUS names only a receiver (RECLOG, MEDIALOG) and gives no time. In that
// case the time comes from MQ's data object AMQJRNINF (the range of kind
// [recovery.Published]), if that refers to the same receiver.
func entryTime(state ibmi.JournalState, required recovery.RequiredRange) mq.Timestamp {
	entryTimeText := required.Entry
	for _, other := range state.Inventory.Required {
		if entryTimeText == "" && other.Kind == recovery.Published && other.From == required.From {
			entryTimeText = other.Entry
		}
	}
	return mq.TimestampOrZero(entryTimeText)
}
