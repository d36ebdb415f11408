package perform

import (
	"testing"

	"github.com/mqhk/mqhk/core/observe"
)

func TestLastingRisk(t *testing.T) {
	type units = []observe.OpenUnit
	for name, test := range map[string]struct {
		earlier, later units
		want           string
	}{
		"it stays open":           {units{{ID: "A", Risk: "a"}}, units{{ID: "A", Risk: "a"}}, "a"},
		"it has ended":            {units{{ID: "A", Risk: "a"}}, nil, ""},
		"units come and go":       {units{{ID: "A", Risk: "a"}}, units{{ID: "B", Risk: "b"}}, ""},
		"the one that stays fits": {units{{ID: "A", Risk: "a"}, {ID: "B"}}, units{{ID: "B"}}, ""},
		"it no longer fits":       {units{{ID: "A", Risk: "a"}, {ID: "B"}}, units{{ID: "B", Risk: "b"}}, "b"},
	} {
		if got := lastingRisk(test.earlier, test.later); got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}
