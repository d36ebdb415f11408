package run

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/fakemq"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/policies"
)

// TestMain lets the test binary also act as the fake MQ commands and as a plugin.
func TestMain(m *testing.M) {
	servePluginIfRequested()
	fakemq.Main()
	if testrun.Nightly() { // other runs call the fake commands in process; see fakeCommands
		defer fakemq.Prepare()()
	}
	m.Run()
}

// hashTree hashes the names, modes, times and contents of everything in a directory.
func hashTree(t *testing.T, dir string) string {
	t.Helper()
	sum := sha256.New()
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := d.Info()
		if err != nil {
			return err
		}
		fmt.Fprintf(sum, "%s %s %s\n", path, info.Mode(), info.ModTime())
		if !d.Type().IsRegular() {
			return nil
		}
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		defer f.Close()
		_, err = io.Copy(sum, f)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return hex.EncodeToString(sum.Sum(nil))
}

// applyOutcome returns the outcome of a task in an apply.
func applyOutcome(t record.Target) record.Outcome { return t.Outcome(false) }

func hasFinding(t record.Target, code finding.Code) bool {
	return slices.ContainsFunc(t.Findings, func(f finding.Finding) bool { return f.Code == code })
}

// findingText returns the text of the first finding with a code, or "".
func findingText(t record.Target, code finding.Code) string {
	for _, f := range t.Findings {
		if f.Code == code {
			return f.Message
		}
	}
	return ""
}

// allMessages joins all text in a task's record: its error, its findings and the evidence
// of its actions.
func allMessages(t record.Target) string {
	lines := []string{t.Error}
	for _, f := range t.Findings {
		lines = append(lines, string(f.Code)+": "+f.Message)
	}
	for _, a := range t.Actions {
		lines = append(lines, a.Evidence)
	}
	return strings.Join(lines, "\n")
}

// testJob returns a minimal job of the journal plugin on the IBM i queue manager ORDERS.
func testJob() job {
	return job{
		target: mq.Target{Name: "ORDERS", Platform: mq.IBMi},
		policy: policies.Policy{Name: "conservative"},
		task:   policies.Task{Name: "receivers", Plugin: "journal", Strategy: recovery.Conservative},
	}
}

// noConstraints is a value for Config.Constraints that reports no other tasks.
func noConstraints(mq.Target) []Constraint { return nil }

func constraintsOrNone(constraints func(mq.Target) []Constraint) func(mq.Target) []Constraint {
	if constraints == nil {
		return noConstraints
	}
	return constraints
}

func hasCriticalFinding(t record.Target) bool {
	worst, ok := finding.MaxSeverity(t.Findings)
	return ok && worst == finding.Critical
}
