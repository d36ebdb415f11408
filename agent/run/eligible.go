package run

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos/archives"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/policies"
)

// Eligibility says whether one segment may go.
type Eligibility struct {
	Target   string    `json:"target"`
	Segment  string    `json:"segment"`
	Eligible bool      `json:"eligible"`
	Why      string    `json:"why"`
	Observed time.Time `json:"observed"` // on the target's own clock; zero: not known
}

// Binding is the retention that one task of a policy requires on a target.
type Binding struct {
	Policy      string
	Promise     recovery.Promise
	Generations int // z/OS: page set backups that the site keeps; 0: all
}

// BindingOf returns the retention that a task requires.
func BindingOf(policy policies.Policy, task policies.Task) Binding {
	generations, _ := task.Config.Get(archives.GenerationsSetting).(int64)
	return Binding{Policy: policy.Name, Promise: task.Promise(), Generations: int(max(generations, 0))}
}

func (b Binding) retention() platform.Retention {
	return platform.Retention{Promise: b.Promise, Generations: b.Generations}
}

// Eligible asks the second key about one segment: a fresh observation, and
// every promise that binds the target; a no names the policy that says it. No
// plugin is asked.
//
// Segment is NAME or LIBRARY/NAME. A doubt is a no with its reason; the error
// is that of the connection or of the context.
func Eligible(ctx context.Context, gate connect.Gate, target mq.Target, bindings []Binding, segment string) (Eligibility, error) {
	answer := Eligibility{Target: target.Name, Segment: segment}
	reader, err := gate.Reader(ctx, target)
	if err != nil {
		return answer, err
	}
	defer func() { _ = reader.Close() }() // nothing was written
	seen, err := lookAt(ctx, reader, target, platform.Retention{})
	if err != nil {
		return answer, err
	}
	for _, inv := range seen.Inventories {
		answer.Observed = inv.Observed
	}
	answer.Eligible, answer.Why = judge(seen, bindings, segment)
	return answer, nil
}

func judge(seen look, bindings []Binding, segment string) (bool, string) {
	library, name, qualified := strings.Cut(segment, "/")
	if !qualified {
		library, name = "", segment
	}
	var found []recovery.Segment
	for _, inv := range seen.Inventories {
		for _, s := range inv.Segments {
			if s.ID.Name == name && (library == "" || s.ID.Library == library) {
				found = append(found, s)
			}
		}
	}
	switch {
	case len(found) > 1 && found[0].ID.Library == found[1].ID.Library:
		return false, "it stands twice in the list of segments"
	case len(found) > 1:
		return false, fmt.Sprintf("%s stands in several libraries: say LIBRARY/%s", name, name)
	case len(found) == 0:
		return false, strings.TrimSuffix("it is not in the list of segments; "+seen.whole(), "; ")
	}
	return allowed(seen, bindings, found[0])
}

// allowed asks about one segment under each promise; the first no ends it, and
// names the policy where it is the policy's. A yes has the reason of the first
// promise.
func allowed(seen look, bindings []Binding, segment recovery.Segment) (bool, string) {
	why := ""
	for _, b := range bindings {
		decision := seen.Decide(b.retention())
		var refusal *recovery.Refusal
		if errors.As(recovery.GuardFor(decision).Allow(segment.ID, segment.Fingerprint), &refusal) {
			if refusal.Strategy == recovery.NoStrategy {
				return false, refusal.Why
			}
			return false, fmt.Sprintf("policy %s: %s", b.Policy, refusal.Why)
		}
		why = cmp.Or(why, verdictOn(decision, segment.ID))
	}
	if why == "" {
		return false, "no policy speaks of it"
	}
	return true, why
}

// verdictOn returns the reason for a segment's verdict.
func verdictOn(decision recovery.Decision, id recovery.SegmentID) string {
	for _, manager := range decision.Managers {
		for i, s := range manager.Inventory.Segments {
			if s.ID == id {
				return manager.Verdicts[i].Why
			}
		}
	}
	return ""
}
