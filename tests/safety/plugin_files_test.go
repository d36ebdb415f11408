package safety

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// The author of a plugin for files need not know which names are protected, and can record a
// transcript for the plugin's tests.
func TestThirdPartyPluginForFiles(t *testing.T) {
	s := newNosySite(t)
	mqm := s.root + "/estate/systems/SYS1/var/mqm"
	s.must(os.Mkdir(s.root+"/listed", 0o700))
	for _, name := range []string{"AMQ1.0.FDC", "AMQERR01.LOG", "old.ini"} {
		harness.WriteFile(t, mqm+"/errors/"+name, "text")
	}
	mqhk := func(line string) (string, int) {
		var output bytes.Buffer
		status := harness.Execute(slices.Concat(s.flags, strings.Fields(line)), &output, &output)
		return strings.Join(strings.Fields(output.String()), " "), status
	}

	if result, status := s.plan("QM1", fmt.Sprintf("empty = %q", mqm+"/log/QM1/active")); status != harness.ExitCritical {
		t.Errorf("a plan to delete the log has exit status %d: %v", status, result.Findings)
	}
	result, status := s.plan("QM1", fmt.Sprintf("empty = %q", mqm+"/errors"))
	if status != 0 || !finding.Has(result.Findings, finding.DeletionSkipped) {
		t.Errorf("exit status %d: %v", status, result.Findings)
	}

	transcript := s.root + "/files.mqt"
	for _, step := range []struct {
		line, want string
		status     int
	}{
		{"plan --policy nosy", "would delete 1 file", 0},
		{"target record --policy nosy --target QM1 -o " + transcript, "", 0},
		{"plan --policy nosy --transcript " + transcript, "would delete 1 file", 0},
		{"target record --policy nosy --target QM1 --anonymise", "works on files, which may contain secrets", 4},
	} {
		if output, status := mqhk(step.line); status != step.status || !strings.Contains(output, step.want) {
			t.Errorf("%s: exit status %d, want %d and %q:\n%s", step.line, status, step.status, step.want, output)
		}
	}
}
