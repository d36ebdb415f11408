package zossim_test

import (
	"strconv"
	"testing"

	"github.com/mqhk/mqhk/core/sim/zossim/zostest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// TestRecoveryMatchesModel runs random sequences of operations on a group, and checks
// that recovery yields the messages that a simple in-memory model predicts (see package
// zostest). Package plugins/archive runs the same sequences while its plugin deletes
// archive logs.
func TestRecoveryMatchesModel(t *testing.T) {
	testrun.Integration(t)
	messages := 0
	for i := range testrun.Pick(12, 1000) {
		t.Run(strconv.Itoa(i), func(t *testing.T) {
			history := zostest.New(t, testrun.Rand(i))
			for range 2 {
				const steps = 150
				history.Run(steps)
				messages += history.Verify()
			}
		})
	}
	t.Logf("%d messages recovered", messages)
}
