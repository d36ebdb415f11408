package selftest

import (
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/core/sim/variant"
)

// outcome is how a check ended.
type outcome string

const (
	passed  outcome = "ok"
	failed  outcome = "failed"
	skipped outcome = "skipped"
)

type checkResult struct {
	Name    string  `json:"name"`
	Outcome outcome `json:"outcome"`
	Detail  string  `json:"detail,omitempty"`
}

// results is the output of --format json, and results.json in the bundle.
type results struct {
	Schema   string        `json:"schema"`
	Version  string        `json:"version"`
	Platform string        `json:"platform"`
	Checks   []checkResult `json:"checks"`
	Variants variant.Set   `json:"variants,omitempty"` // sorted
	Bundle   string        `json:"bundle,omitempty"`
}

// reporter prints each check as it finishes, and collects the bundle. It is not safe for
// concurrent use.
type reporter struct {
	bundle
	app     *cliutil.App
	results results
	// isRestartRuleUntested is set from the start of a test of an installation until the check
	// crash/restart has passed or failed.
	isRestartRuleUntested bool
}

const restartRuleUntested = `
The restart rule was not tested, because the check crash/restart reached no result.
mqhk relies on this rule: a restart after a crash needs no extent before RECLOG.
This test has not shown that the rule holds for your installation.
`

// newReporter returns a report whose bundle is written to output. It fails now, rather than
// after the test, if that file cannot be created.
func newReporter(app *cliutil.App, output string) (*reporter, error) {
	if app.Format != "text" && app.Format != "json" {
		return nil, cliutil.Usagef("selftest does not support --format %s; use text or json", app.Format)
	}
	if output == "" {
		output = time.Now().Format("mqhk-selftest-20060102-150405.zip")
	}
	if err := cliutil.CreateFile(output, 0o600, strings.NewReader("")); err != nil {
		return nil, cliutil.Usagef("cannot create the bundle: %w; name another file with --output", err)
	}
	return &reporter{app: app, results: results{
		Schema: "mqhk.selftest/v1", Version: cliutil.Version(app.Release), Platform: runtime.GOOS + "/" + runtime.GOARCH, Bundle: output,
	}}, os.Remove(output)
}

// check adds a check that has failed unless err is nil, and reports whether it passed.
func (r *reporter) check(name string, err error) bool {
	if err != nil {
		r.add(checkResult{name, failed, err.Error()}, cliutil.Bad("FAILED"))
		return false
	}
	r.pass(name, "")
	return true
}

func (r *reporter) pass(name, detail string) {
	r.add(checkResult{name, passed, detail}, cliutil.Good("ok"))
}

func (r *reporter) skip(name, reason string) {
	r.add(checkResult{name, skipped, reason}, cliutil.Warning("skipped"))
}

// note records that the installation has a variant.
func (r *reporter) note(name variant.Name) {
	if i, found := slices.BinarySearch(r.results.Variants, name); !found {
		r.results.Variants = slices.Insert(r.results.Variants, i, name)
	}
}

func (r *reporter) add(c checkResult, status cliutil.Status) {
	r.results.Checks = append(r.results.Checks, c)
	if r.app.Format == "json" {
		return
	}
	line := c.Name
	if c.Detail != "" {
		line += ": " + strings.Join(strings.Fields(c.Detail), " ")
	}
	// The test must go on to clean up. If the output is closed, finish reports it.
	_ = r.app.PrintText(nil, func(out *cliutil.Text) {
		out.Statusf(status, "%*s%s\n", len(skipped)+1-len(c.Outcome), "", line)
	})
}

// finish writes the bundle and prints the summary. It returns an error if a check failed.
func (r *reporter) finish() error {
	count := map[outcome]int{}
	for _, c := range r.results.Checks {
		count[c.Outcome]++
	}
	summary := fmt.Sprintf("\n%d ok, %d failed, %d skipped\n", count[passed], count[failed], count[skipped])
	if len(r.results.Variants) > 0 {
		summary += "This installation has these variants, which do no harm unless a check has failed; see docs/development/variants.md:\n"
	}
	for _, name := range r.results.Variants {
		summary += fmt.Sprintf("  %s\n", name)
	}
	writeErr := r.write(r.results)
	if writeErr != nil {
		r.results.Bundle = ""
	} else {
		summary += fmt.Sprintf("The anonymised results are in %s. Read them, then attach the file to an issue.\n", r.results.Bundle)
	}
	if r.isRestartRuleUntested {
		summary += restartRuleUntested
	}
	if err := r.app.PrintResult(r.results, func() string { return summary }); err != nil {
		return err
	}
	if writeErr != nil {
		return cliutil.Failed(fmt.Errorf("writing the bundle: %w", writeErr))
	}
	if count[failed] > 0 {
		return cliutil.Failed(nil)
	}
	return nil
}
