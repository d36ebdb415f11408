package zos_test

import (
	"strconv"
	"testing"

	"github.com/mqhk/mqhk/core/sim/zos/zostest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// The same histories with archive logs deleted by the archive plugin are in
// plugins/archive.
func TestRecoveryMatchesModel(t *testing.T) {
	messages := 0
	for i := range testrun.Pick(40, 1000) {
		t.Run(strconv.Itoa(i), func(t *testing.T) {
			h := zostest.New(t, testrun.Rand(i))
			for range 2 {
				h.Run(150)
				messages += h.Verify()
			}
		})
	}
	t.Logf("%d messages recovered", messages)
}
