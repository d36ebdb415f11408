package record

import (
	"iter"
	"strconv"

	"github.com/mqhk/mqhk/plugins/sdk"
)

// Values returns the objects that have a value for a gauge, each with that value.
func (t Target) Values(g sdk.Gauge) iter.Seq2[Object, int64] {
	return func(yield func(Object, int64) bool) {
		for _, o := range t.Objects {
			if o.Kind != g.Kind {
				continue
			}
			value, err := strconv.ParseInt(o.Attributes[g.Attribute], 10, 64)
			if err == nil && !yield(o, value) {
				return
			}
		}
	}
}

// DeclaredRecoverability returns what the task's plugin says about the recovery of its objects.
func (t Target) DeclaredRecoverability() []sdk.Recoverability {
	var answers []sdk.Recoverability
	for _, o := range t.Objects {
		if o.Recoverable != "" {
			answers = append(answers, o.Recoverable)
		}
	}
	return answers
}

// ReportsOnRecovery reports whether the task counts for the recoverability of its target: it covers
// the log, its plugin declares so, or the plugin has given an answer without declaring so.
func (t Target) ReportsOnRecovery() bool {
	return t.ReportsRecovery || !t.HasNoLog() || len(t.DeclaredRecoverability()) > 0
}
