package journal

import (
	"context"
	"fmt"
	"time"

	"github.com/mqhk/mqhk/internal/humanize"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/observe/ibmi"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins"
	"github.com/mqhk/mqhk/plugins/internal/recoverypoint"
)

// pointFindings reports recovery points that lag behind, and the units of work or queues
// that hold them back.
func pointFindings(ctx context.Context, facts ibmi.JournalFacts, manager recovery.ManagerDecision, request plugins.Request, host plugins.Host) []finding.Finding {
	var found []finding.Finding
	var pins []observe.Pin
	for _, kind := range []recovery.NeedKind{recovery.Restart, recovery.Media} {
		need, behind, ok := recoverypoint.Oldest(manager.Inventory, kind)
		if !ok {
			continue
		}
		text, isLagging := checkLag(facts, need, behind, request)
		if !isLagging {
			continue
		}
		code := finding.StartupNotMoving
		if kind == recovery.Media {
			code = finding.MediaNotMoving
		}
		found = append(found, finding.New(code, "%s: %s", request.Target.Name, text))
		if pins == nil {
			pins = observe.ReadPins(ctx, host, request.Target)
		}
		found = append(found, recoverypoint.PinFindings(request.Target.Name, pointName(kind), kind, need, pins)...)
	}
	return found
}

// checkLag describes a recovery point's position and reports whether it lags too far
// behind, by number of receivers or by the age of its journal entry.
func checkLag(facts ibmi.JournalFacts, need recovery.Need, behind int, request plugins.Request) (string, bool) {
	text := fmt.Sprintf("the %s is %s behind the attached receiver (%s, %s)", pointName(need.Kind), humanize.Count(behind, terms.Segment), need.Name, need.Source)
	limit := request.Config.Int("behind")
	age, known := entryAge(facts, need)
	maxAge := request.Config.Duration("not_moving")
	if known && maxAge > 0 && age > maxAge {
		text += fmt.Sprintf("; its journal entry is %s old", recoverypoint.FormatAge(age))
		if since, ok := recoverypoint.UnchangedSince(facts.Seen, need); ok {
			text += fmt.Sprintf(" and it has not moved since %s", since.Format(time.RFC3339))
		}
		return text, behind > 0
	}
	return text, limit > 0 && int64(behind) > limit
}

func pointName(kind recovery.NeedKind) string {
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
func entryAge(facts ibmi.JournalFacts, need recovery.Need) (time.Duration, bool) {
	text := need.Entry
	for _, other := range facts.Inventory.Needs {
		if text == "" && other.Kind == recovery.Published && other.From == need.From {
			text = other.Entry
		}
	}
	entry, err := mq.ParseStamp(text)
	observed := facts.Inventory.Observed
	if err != nil || entry.IsZero() || observed.IsZero() {
		return 0, false
	}
	return mq.LocalStamp(observed).Sub(entry.Time), true
}
