package drivers

import (
	"context"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

// unreachableQuerier answers no query, and fails the test on any that is not read-only.
type unreachableQuerier struct{ t *testing.T }

func (u unreachableQuerier) Query(_ context.Context, q mq.Query) (mq.Response, error) {
	isAccessTest := q.Language == connect.Writable || q.Language == connect.Executable
	if class, _, err := classify.Classify(q.Language, q.Text); !isAccessTest && (err != nil || class != classify.Display) {
		u.t.Errorf("%s is not read-only: %s, %v", q, class, err)
	}
	if q.Language.ServedByAgent() {
		return mq.Response{}, nil
	}
	return mq.Response{}, &mq.NoResponseError{Query: q}
}

// On every platform, a target that answers no query has its deletions blocked by a
// critical finding, and all its preflight checks have the verdict "unknown".
func TestUnreachableTarget(t *testing.T) {
	for _, target := range []mq.Target{
		{Name: "QM1", Platform: mq.IBMi},
		{Name: "QM1", Platform: mq.Multiplatforms},
		{Name: "QSG1", Platform: mq.ZOS, Group: true, Members: []string{"QM01", "QM02"}},
	} {
		t.Run(target.String(), func(t *testing.T) {
			retention := platform.Retention{Rule: recovery.RetentionRule{Strategy: recovery.Conservative}}
			snapshot, err := For(target).Observe(t.Context(), unreachableQuerier{t}, target, retention)
			if err != nil || len(snapshot.Inventories) != max(len(target.Members), 1) {
				t.Fatalf("Observe returned %d inventories, %v; want one per queue manager", len(snapshot.Inventories), err)
			}
			for _, m := range snapshot.Decide(retention).Managers {
				if worst, _ := finding.MaxSeverity(m.Inventory.Findings); worst != finding.Critical {
					t.Errorf("deletion on %s is not blocked: %v", m.Inventory.QueueManager, m.Inventory.Findings)
				}
			}
			results, err := platform.Check(t.Context(), For(target), target, unreachableQuerier{t}, platform.Needs{})
			if err != nil || len(results) == 0 {
				t.Fatalf("Check returned %d results, %v; want at least one", len(results), err)
			}
			for _, result := range results {
				if result.Verdict != platform.Unknown {
					t.Errorf("%s: %s, want unknown", result.Description, result.Verdict)
				}
			}
		})
	}
}

func TestIncarnationComparer(t *testing.T) {
	for _, test := range []struct {
		platform  mq.Platform
		a, b      string
		want      recovery.Match
		continues bool
	}{
		{mq.IBMi, "J; qmid=1", "J; qmid=1", recovery.Same, true},
		{mq.IBMi, "J; qmid=1", "J; qmid=2", recovery.Different, false},
		{mq.IBMi, "J; qmid=1", "K; qmid=1", recovery.Same, false},
		{mq.IBMi, "J", "J; qmid=1", recovery.Unknown, true},
		{mq.Multiplatforms, "qmid=1", "qmid=1", recovery.Same, true},
		{mq.Multiplatforms, "qmid=1", "qmid=2", recovery.Different, false},
		{mq.ZOS, "a", "b", recovery.Unknown, false},
	} {
		d := For(mq.Target{Platform: test.platform})
		if d.SameLog(test.a, test.b, "S0000001.LOG") != test.want || SameLog(test.platform, test.a, test.b, "S0000001.LOG") != test.want {
			t.Errorf("%+v: SameLog differs", test)
		}
		if d.ContinuesLog(test.a, test.b) != test.continues || d.SameStart(test.a, test.b) {
			t.Errorf("%+v: ContinuesLog differs, or an unknown start counts as the same", test)
		}
		if match := d.SameManager(test.a, test.b); (match == recovery.Same) != (test.a == test.b) {
			t.Errorf("%+v: SameManager returned %d", test, match)
		}
	}
}
