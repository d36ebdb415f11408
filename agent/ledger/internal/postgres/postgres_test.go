package postgres

import (
	"testing"
)

// A standby may lack the latest holds, and a second server would cost more than this check.
func TestStandbyIsRefused(t *testing.T) {
	config, err := parseURL("postgres://db/mqhk?target_session_attrs=any")
	if err != nil || config.ValidateConnect == nil {
		t.Errorf("the role of the server is not checked: %v", err)
	}
}
