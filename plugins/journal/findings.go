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
	"github.com/mqhk/mqhk/plugins"
	"github.com/mqhk/mqhk/plugins/internal/recoverypoint"
)

// journalFindings returns findings about the journal's configuration and health.
func journalFindings(facts ibmi.JournalState, request plugins.Request) []finding.Finding {
	var found []finding.Finding
	add := func(code finding.Code, format string, args ...any) {
		found = append(found, finding.ForTarget(request.Target.Name, code, format, args...))
	}
	journal := facts.Journal.Library + "/" + facts.Journal.Name
	if facts.Journal.SystemDeletes {
		add(finding.SystemDeletesReceivers, "%s has DLTRCV(*YES): the system deletes receivers that MQ may need", journal)
	}
	if limit := request.Config.Int("long_chain"); limit > 0 && int64(len(facts.Receivers)) > limit {
		add(finding.ChainLong, "%s has %d receivers", journal, len(facts.Receivers))
	}
	for _, text := range facts.Messages.Damaged {
		add(finding.ObjectDamaged, "%s", text)
	}
	if text := checkSequenceNumber(facts); text != "" {
		add(finding.SequenceNearEnd, "%s: %s", journal, text)
	}
	return found
}

// sequenceLimits lists, by receiver size option, the sequence number at which IBM i
// advises a reset (CPF7019) and the maximum at which journaling stops. The first entry
// applies if no option is set.
var sequenceLimits = []struct {
	options      []string // of RCVSIZOPT
	advised, max uint64
}{
	{nil, 2000000000, 2147483136},
	{[]string{"MAXOPT1", "MAXOPT2", "SYSDFT"}, 9500000000, 9999999999},
	{[]string{"MAXOPT3"}, 18446600000000000000, 18446744073709551600},
}

// checkSequenceNumber returns a warning if the newest receiver's sequence number is near
// or at its maximum, and "" otherwise. If the size option is unknown, limits that the
// number has already passed are ruled out.
func checkSequenceNumber(facts ibmi.JournalState) string {
	if len(facts.Receivers) == 0 {
		return ""
	}
	newest := facts.Receivers[len(facts.Receivers)-1]
	number := max(newest.First, newest.Last)
	limit := sequenceLimits[0]
	for _, l := range sequenceLimits[1:] {
		if slices.ContainsFunc(l.options, func(o string) bool { return strings.Contains(facts.Journal.SizeOption, o) }) ||
			facts.Journal.SizeOption == "" && number > limit.max {
			limit = l
		}
	}
	switch {
	case number <= limit.advised:
		return ""
	case number >= limit.max:
		return fmt.Sprintf("sequence number %d in %s: journaling has stopped at the maximum of %d", number, newest.ID, limit.max)
	}
	return fmt.Sprintf("sequence number %d in %s is near the maximum; journaling stops at %d", number, newest.ID, limit.max)
}

// pointFindings reports recovery points that lag behind, and the units of work or queues
// that hold them back.
func pointFindings(ctx context.Context, facts ibmi.JournalState, manager recovery.ManagerDecision, request plugins.Request, host plugins.Host) []finding.Finding {
	var found []finding.Finding
	var pins []observe.Pin
	for _, kind := range []recovery.RangeKind{recovery.Restart, recovery.Media} {
		required, behind, ok := recoverypoint.Oldest(manager.Inventory, kind)
		if !ok {
			continue
		}
		text, isLagging := checkLag(facts, required, behind, request)
		if !isLagging {
			continue
		}
		code := finding.StartupPointNotMoving
		if kind == recovery.Media {
			code = finding.MediaPointNotMoving
		}
		found = append(found, finding.New(code, "%s: %s", request.Target.Name, text))
		if pins == nil {
			pins = observe.ReadPins(ctx, host, request.Target)
		}
		found = append(found, recoverypoint.PinFindings(request.Target.Name, pointName(kind), kind, required, pins)...)
	}
	return found
}

// checkLag describes a recovery point's position and reports whether it lags too far
// behind, by number of receivers or by the age of its journal entry.
func checkLag(facts ibmi.JournalState, required recovery.RequiredRange, behind int, request plugins.Request) (string, bool) {
	text := fmt.Sprintf("the %s is %s behind the attached receiver (%s, %s)", pointName(required.Kind), humanize.Count(behind, terms.Segment), required.Name, required.Source)
	limit := request.Config.Int("behind")
	age, known := entryAge(facts, required)
	maxAge := request.Config.Duration("not_moving")
	if known && maxAge > 0 && age > maxAge {
		text += fmt.Sprintf("; its journal entry is %s old", recoverypoint.FormatAge(age))
		if since, ok := recoverypoint.UnchangedSince(facts.PastPoints, required); ok {
			text += fmt.Sprintf(" and it has not moved since %s", since.Format(time.RFC3339))
		}
		return text, behind > 0
	}
	return text, limit > 0 && int64(behind) > limit
}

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

// entryAge returns the age of a recovery point's journal entry by the target's clock.
// RECLOG and MEDIALOG have no timestamp, so the one in AMQJRNINF is used if it refers to
// the same receiver.
func entryAge(facts ibmi.JournalState, required recovery.RequiredRange) (time.Duration, bool) {
	text := required.Entry
	for _, other := range facts.Inventory.Required {
		if text == "" && other.Kind == recovery.Published && other.From == required.From {
			text = other.Entry
		}
	}
	entry, err := mq.ParseTimestamp(text)
	observed := facts.Inventory.Observed
	if err != nil || entry.IsZero() || observed.IsZero() {
		return 0, false
	}
	return mq.LocalTimestamp(observed).Sub(entry.Time), true
}
