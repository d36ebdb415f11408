package policies

import (
	"testing"
)

// The description of each policy in testdata/valid, and of each bundled policy, matches
// its golden file in testdata/sentences.
func TestDescribe(t *testing.T) {
	for _, p := range loadValid(t).Policies {
		checkGolden(t, "sentences/"+p.Name+".txt", Describe(p))
	}
}

func TestDescribeCron(t *testing.T) {
	for expression, want := range map[string]string{
		"0 2 * * *":    "every day at 02:00",
		"5 14 * * 7":   "every Sunday at 14:05",
		"*/15 * * * *": "every 15 minutes",
		"0 * * * *":    "every hour",
		"0 * * * 1":    `on the schedule "0 * * * 1"`,
		"*/7 * * * *":  `on the schedule "*/7 * * * *"`,
		"0 2 1 * *":    `on the schedule "0 2 1 * *"`,
		"0 2 * * 1-5":  `on the schedule "0 2 * * 1-5"`,
		"@daily":       `on the schedule "@daily"`,
	} {
		if got := describeCron(expression); got != want {
			t.Errorf("describeCron(%q) = %q, want %q", expression, got, want)
		}
	}
}
