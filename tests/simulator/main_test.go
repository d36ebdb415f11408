// Package simulator tests that the simulator behaves as IBM MQ does, so that the other
// tests can rely on it.
package simulator

import (
	"testing"

	"github.com/mqhk/mqhk/tests/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

func TestScripts(t *testing.T) { harness.RunScripts(t) }
