package cli

import (
	"testing"

	"github.com/mqhk/mqhk/agent/monitor/fleet"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/core/finding"
)

// Findings about segments share a line. Those about stores or structures do not.
func TestSimilarFindingsShareLine(t *testing.T) {
	var findings []fleet.Finding
	add := func(code finding.Code, object, text string) {
		f := finding.Finding{Code: code, Severity: finding.Warning, Object: object, Message: text}
		findings = append(findings, fleet.Finding{Target: "QM1", Finding: f.For("QM1")})
	}
	add(finding.NotSaved, "AMQA000001", "first")
	add(finding.NotSaved, "AMQA000002", "second")
	add(finding.CopyDamaged, "vault", "first in vault")
	add(finding.CopyDamaged, "vault", "second in vault")
	add(finding.CopyDamaged, "tape", "first on tape")
	add(finding.BackupLate, "APP1", "APP1 is late")
	add(finding.BackupLate, "APP2", "APP2 is late")
	const want = `
WARNING not-saved QM1: first (and 1 similar)
WARNING copy-damaged QM1: first in vault (and 1 similar)
WARNING copy-damaged QM1: first on tape
WARNING backup-late QM1: APP1 is late
WARNING backup-late QM1: APP2 is late
`
	var out cliutil.Text
	writeStatusFindings(&out, findings, false /* verbose */)
	if out.String() != want {
		t.Errorf("got%s\nwant%s", &out, want)
	}
}
