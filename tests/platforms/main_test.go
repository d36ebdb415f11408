// Package platforms tests what is particular to IBM i, Multiplatforms and z/OS, and to the
// ways in which IBM MQ is installed.
package platforms

import (
	"testing"

	"github.com/mqhk/mqhk/tests/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

func TestScripts(t *testing.T) { harness.RunScripts(t) }
