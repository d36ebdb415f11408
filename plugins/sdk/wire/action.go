package wire

import (
	"encoding/json"
	"fmt"

	"github.com/mqhk/mqhk/plugins/sdk"
)

// EncodeAction returns the first message of a Confirm or Perform call.
func EncodeAction(action sdk.Action) (*Start, error) {
	data, err := json.Marshal(action)
	return &Start{Action: data}, err
}

// DecodeAction is the inverse of [EncodeAction].
func DecodeAction(start *Start) (sdk.Action, error) {
	var action sdk.Action
	if err := json.Unmarshal(start.GetAction(), &action); err != nil {
		return sdk.Action{}, fmt.Errorf("action: %w", err)
	}
	return action, nil
}
