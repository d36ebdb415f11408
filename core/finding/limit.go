package finding

import (
	"fmt"

	"github.com/mqhk/mqhk/core/mq"
)

// MaxPerCode limits the findings of one task that have the same code and effect.
const MaxPerCode = 1000

// Limit returns the findings with texts and a number that a target cannot inflate. Each code
// keeps its severities, and blocks deletion as before.
func Limit(findings []Finding) []Finding {
	if len(findings) == 0 {
		return findings
	}
	var kept []Finding
	counts := map[Finding]int{}
	for _, f := range findings {
		kind := Finding{Code: f.Code, Severity: f.Severity, BlocksDeletion: f.BlocksDeletion}
		counts[kind]++
		if counts[kind] > MaxPerCode {
			continue
		}
		f.Object = mq.Shorten(f.Object)
		f.Message = mq.Shorten(f.Message)
		f.Remedy = mq.Shorten(f.Remedy)
		f.Edit.Setting = mq.Shorten(f.Edit.Setting)
		f.Edit.Until = mq.Shorten(f.Edit.Until)
		if len(f.Edit.Value) > mq.MaxMessage { // a part of it would be another value
			f.Edit = Edit{}
		}
		if counts[kind] == MaxPerCode {
			f.Message += fmt.Sprintf(" (only the first %d such findings are listed)", MaxPerCode)
		}
		kept = append(kept, f)
	}
	return kept
}
