// Package recovery tests that what mqhk has kept or archived can be restored, and that a
// queue manager then recovers every message.
package recovery

import (
	"testing"

	"github.com/mqhk/mqhk/tests/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

func TestScripts(t *testing.T) { harness.RunScripts(t) }
