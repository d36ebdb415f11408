package service

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/core/finding"
)

// Each case gives the limits (maxAge and failOn), the tasks of one target and the
// violations that must be reported. Task names have the form policy/task, and a task with
// a Mode has a schedule.
func TestStatusLimitViolations(t *testing.T) {
	ago := func(d time.Duration) *RunStatus {
		return &RunStatus{Run: "r", Age: FormatAge(d), AgeSeconds: int64(d / time.Second)}
	}
	findings := []FindingStatus{{finding.Critical, finding.SegmentMissing}, {finding.Warning, finding.NotSaved}}
	tests := map[string]struct {
		maxAge time.Duration
		failOn string
		tasks  []TaskStatus
		want   []string
	}{
		"no limits":                    {0, "never", []TaskStatus{{Task: "a/t", Mode: "apply"}}, []string{}},
		"nothing to monitor":           {0, "warning", []TaskStatus{{Task: "a/t"}}, []string{"NOTHING TO WATCH: no task has a schedule or has ever run"}},
		"recent successful run":        {26 * time.Hour, "never", []TaskStatus{{Task: "a/t", Mode: "plan", LastSuccess: ago(26 * time.Hour)}}, []string{}},
		"last success is too old":      {26 * time.Hour, "never", []TaskStatus{{Task: "a/t", Mode: "plan", LastSuccess: ago(26*time.Hour + time.Second)}}, []string{"TOO OLD: ORDERS a/t: the last successful run was 1d2h ago (limit 26h)"}},
		"scheduled task never ran":     {48 * time.Hour, "never", []TaskStatus{{Task: "a/t", Mode: "plan"}}, []string{"TOO OLD: ORDERS a/t: no successful run recorded"}},
		"apply task has only dry runs": {48 * time.Hour, "never", []TaskStatus{{Task: "a/t", Mode: "apply", LastSuccess: ago(time.Hour)}}, []string{"TOO OLD: ORDERS a/t: no successful apply recorded"}},
		"unscheduled task is ignored":  {48 * time.Hour, "never", []TaskStatus{{Task: "a/t", Mode: "plan", LastSuccess: ago(0)}, {Task: "b/t", Last: ago(0)}}, []string{}},
		"manual runs only":             {48 * time.Hour, "never", []TaskStatus{{Task: "a/t", Last: ago(0)}, {Task: "b/t"}}, []string{"TOO OLD: ORDERS a/t: no successful run recorded"}},
		"critical finding":             {0, "critical", []TaskStatus{{Task: "a/t", Last: ago(0), Findings: findings}}, []string{"FOUND: ORDERS a/t: critical segment-missing in the last run"}},
		"warning and critical":         {0, "warning", []TaskStatus{{Task: "a/t", Last: ago(0), Findings: findings}}, []string{"FOUND: ORDERS a/t: critical segment-missing in the last run", "FOUND: ORDERS a/t: warning not-saved in the last run"}},
		"last run was interrupted":     {0, "critical", []TaskStatus{{Task: "a/t", Last: ago(0), Outcome: "interrupted", Error: "interrupted"}}, []string{}},
		"last run failed":              {0, "critical", []TaskStatus{{Task: "a/t", Last: ago(0), Error: "the plugin died"}}, []string{"FAILED: ORDERS a/t: the last run: the plugin died"}},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			failOn, err := ParseThreshold(test.failOn)
			if err != nil {
				t.Fatal(err)
			}
			limits := StatusLimits{test.maxAge, failOn}
			got := []string{}
			for _, problem := range limits.violations([]TargetStatus{{Name: "ORDERS", Tasks: test.tasks}}) {
				got = append(got, problem.String())
			}
			if diff := cmp.Diff(test.want, got); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}
