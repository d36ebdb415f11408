package run

import (
	"testing"

	"github.com/mqhk/mqhk/internal/testutil/fakemq"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// TestMain lets the test binary also act as the fake MQ commands and as a plugin.
func TestMain(m *testing.M) {
	servePluginIfRequested()
	fakemq.Main()
	if testrun.Nightly() { // otherwise see fakeCommands
		defer fakemq.Prepare()()
	}
	m.Run()
}
