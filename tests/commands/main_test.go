// Package commands tests the agent, policies, plugins and the output of the commands.
package commands

import (
	"testing"

	"github.com/mqhk/mqhk/tests/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

func TestScripts(t *testing.T) { harness.RunScripts(t) }
