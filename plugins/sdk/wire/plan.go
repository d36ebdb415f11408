package wire

import (
	"encoding/json"
	"errors"

	"github.com/mqhk/mqhk/plugins/sdk"
)

const (
	// PartSize is the maximum size in bytes of one part of a plan, a response or the
	// previous results.
	PartSize = 256 << 10
	rowSize  = 160 // upper bound on the size of a result without its strings
)

// EncodePlan sends the JSON of plan in parts.
func EncodePlan(plan sdk.Plan, send func(*PlanPart) error) error {
	data, err := json.Marshal(plan)
	if err != nil {
		return err
	}
	for ; len(data) > PartSize; data = data[PartSize:] {
		if err := send(&PlanPart{Json: data[:PartSize]}); err != nil {
			return err
		}
	}
	return send(&PlanPart{Json: data, Last: true})
}

// PlanDecoder assembles a plan from the parts that [EncodePlan] produces.
type PlanDecoder struct {
	data []byte
	done bool
}

// Add appends the next part.
func (d *PlanDecoder) Add(part *PlanPart) error {
	d.data = append(d.data, part.GetJson()...)
	d.done = part.GetLast()
	return nil
}

// Done reports whether the last part has been added.
func (d *PlanDecoder) Done() bool { return d.done }

// Plan returns the complete plan.
func (d *PlanDecoder) Plan() (plan sdk.Plan, err error) {
	if !d.done {
		return plan, errors.New("the last part of the plan is missing")
	}
	if err := json.Unmarshal(d.data, &plan); err != nil {
		return sdk.Plan{}, err
	}
	return plan, sdk.ValidateCharts(plan.Charts)
}
