// Package manual runs the commands of the manual, checks its links and examples, and
// generates its reference pages.
package manual

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/plugins/sdk/serve"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

func TestMain(m *testing.M) {
	name := strings.TrimPrefix(filepath.Base(os.Args[0]), "mqhk-plugin-")
	if plugin, ok := standIns[name]; ok {
		serve.Plugin(plugin)
		return
	}
	harness.Main(m)
}
