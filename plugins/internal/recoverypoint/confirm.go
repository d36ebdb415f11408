package recoverypoint

import (
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// PollInterval is the time between attempts to confirm a pending command.
const PollInterval = 5 * time.Second

// Observation holds the findings that arose when a plugin read the log again to check
// whether a command has taken effect.
type Observation struct {
	Findings []finding.Finding
	// Stopped is the finding code that means that the queue manager is not running. A
	// pending command can then no longer complete.
	Stopped finding.Code
	// Ignorable lists critical findings that do not prevent confirmation.
	Ignorable []finding.Code
}

// Result returns the outcome of the command. The function check looks for the command's
// effect in the log, and returns done, pending or unknown with its evidence. It is not
// called if a critical finding makes the observation unreliable.
func (o Observation) Result(check func() (sdk.State, string)) sdk.Result {
	// stoppedText is the text of the finding that the queue manager is not running, if
	// any.
	stoppedText := ""
	for _, f := range o.Findings {
		switch {
		case f.Code == o.Stopped:
			stoppedText = f.Message
		case f.Code == finding.StoreUnreadable: // the effect shows on the system
		case f.BlocksDeletion && !slices.Contains(o.Ignorable, f.Code):
			return sdk.Result{State: sdk.Unknown, Evidence: f.Message}
		}
	}
	state, evidence := check()
	switch {
	case state != sdk.Pending:
		return sdk.Result{State: state, Evidence: evidence}
	case stoppedText != "":
		return sdk.Result{State: sdk.Failed, Evidence: evidence + "; " + stoppedText}
	}
	return sdk.Result{State: sdk.Pending, PollAfter: PollInterval, Evidence: evidence}
}

// EncodeItems encodes key-value pairs for the Items field of a [sdk.Action]. Each
// item has the form "key value", and pairs with an empty value are omitted. A plugin
// stores there what its Confirm method needs, because after a crash only the action is
// still available.
func EncodeItems(keysAndValues ...string) []string {
	var items []string
	for pair := range slices.Chunk(keysAndValues, 2) {
		if pair[1] != "" {
			items = append(items, strings.Join(pair, " "))
		}
	}
	return items
}

// DecodeItems is the inverse of [EncodeItems].
func DecodeItems(items []string) map[string]string {
	values := make(map[string]string, len(items))
	for _, item := range items {
		key, value, _ := strings.Cut(item, " ")
		values[key] = value
	}
	return values
}
