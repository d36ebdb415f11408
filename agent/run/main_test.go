package run

import (
	"testing"

	"github.com/mqhk/mqhk/internal/testutil/fakemq"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// TestMain lets the test binary be the commands of IBM MQ, for the stations of
// Multiplatforms, and a plugin.
func TestMain(m *testing.M) {
	beStranger()
	fakemq.Main()
	if testrun.Nightly() { // otherwise see fakeCommands
		defer fakemq.Prepare()()
	}
	m.Run()
}
