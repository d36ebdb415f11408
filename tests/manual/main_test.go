// Package manual runs the commands of the manual, checks its links and examples, and
// generates its reference pages.
package manual

import (
	"testing"

	"github.com/mqhk/mqhk/tests/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
