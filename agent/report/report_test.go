package report

import (
	"errors"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/agent/report/internal/fixture"
	_ "github.com/mqhk/mqhk/internal/testutil/testrun" // fixes the random seed of property tests
	"github.com/mqhk/mqhk/plugins/sdk"
)

// The records in these tests come from package fixture; fixture.Figure1 is a dry run
// that plans to delete two of six receivers. See golden_test.go for render and
// goldenRecords.

func TestParseFormat(t *testing.T) {
	for _, name := range []string{"text", "JSON", "markdown", "Script"} {
		if _, err := ParseFormat(name); err != nil {
			t.Error(err)
		}
	}
	if _, err := ParseFormat("pdf"); err == nil || !strings.Contains(err.Error(), "text, json, markdown, html, script") {
		t.Errorf("ParseFormat(\"html\") returned %v, want an error listing the formats", err)
	}
}

type closedWriter struct{}

var errClosed = errors.New("closed")

func (closedWriter) Write([]byte) (int, error) { return 0, errClosed }

func TestWriteErrors(t *testing.T) {
	if err := Write(closedWriter{}, fixture.Figure1(), Options{}); !errors.Is(err, errClosed) {
		t.Errorf("writing to a closed writer returned %v, want errClosed", err)
	}
	if err := Write(&strings.Builder{}, fixture.Figure1(), Options{Format: "pdf"}); err == nil {
		t.Error("Write accepted an unknown format")
	}
}

// The first and the last line of a report say whether it is a dry run.
func TestModeFirstAndLast(t *testing.T) {
	for name, build := range goldenRecords {
		wantFirst, wantLast := "DRY RUN: ", "DRY RUN: nothing was changed"
		if name == "applied" {
			wantFirst, wantLast = "APPLY: ", "APPLY: this run changed systems. Of 957 actions: 1 done"
		}
		for _, f := range []Format{Text, Markdown, Script} {
			lines := strings.Split(strings.TrimSpace(render(t, build(), Options{Format: f})), "\n")
			first, last := lines[0], lines[len(lines)-1]
			if f == Script { // script lines are shorter, so the banner may wrap
				last = strings.Join(lines[len(lines)-2:], " ")
			}
			if !strings.Contains(first, wantFirst) || !strings.Contains(last, wantLast) {
				t.Errorf("%s as %s: first line %q, last line %q; want %q and %q", name, f, first, last, wantFirst, wantLast)
			}
		}
	}
}

// The banner is based on the outcomes of the actions, even if they contradict the
// record's DryRun flag.
func TestBannerUsesActionOutcomes(t *testing.T) {
	r := fixture.Figure1()
	r.Targets[0].Actions[0].Outcome = "done"
	if b := banner(r); !strings.HasPrefix(b.text, "NOT A DRY RUN") {
		t.Errorf("banner of a dry run with a completed action: %q", b.text)
	}
	r.DryRun, r.Targets[0].Actions = false, nil
	if b := banner(r); !strings.Contains(b.text, "no action was performed and nothing was changed") || !strings.HasPrefix(b.text, "APPLY") {
		t.Errorf("banner of an apply without actions: %q", b.text)
	}
}

// The banner counts only completed actions as changes, and actions with an unknown
// outcome as possible changes. The record has two actions. Each case gives the kind of
// the first action, the outcomes of the first and the second, and the expected banner.
func TestBannerAfterFailures(t *testing.T) {
	for _, test := range []struct{ kind, first, second, want string }{
		{"delete", "failed", "failed", "APPLY: no known changes: all attempted changes failed. Of 2 actions: 0 done, 2 failed."},
		{"delete", "failed", "skipped", "APPLY: no known changes: all attempted changes failed. Of 2 actions: 0 done, 1 failed, 1 skipped."},
		{"delete", "unknown", "failed", "APPLY: this run may have changed systems: the outcome of 1 action is unknown. Of 2 actions: 0 done, 1 failed, 1 with unknown outcome."},
		{"delete", "pending", "retry", "APPLY: this run may have changed systems: the outcome of 2 actions is unknown. Of 2 actions: 0 done, 1 pending, 1 to be retried."},
		{"delete", "done", "failed", "APPLY: this run changed systems. Of 2 actions: 1 done, 1 failed."},
		{"delete", "skipped", "skipped", "APPLY: this run was allowed to change systems; nothing was changed. Of 2 actions: 0 done, 2 skipped."},
		{"alert", "done", "failed", "APPLY: no known changes: all attempted changes failed. Of 2 actions: 1 done, 1 failed."},
	} {
		r := fixture.Figure1()
		r.DryRun = false
		actions := r.Targets[0].Actions
		actions[0].Kind, actions[0].Outcome, actions[1].Outcome = sdk.Kind(test.kind), sdk.State(test.first), sdk.State(test.second)
		if b := banner(r); b.text != test.want {
			t.Errorf("outcomes %s and %s: banner %q, want %q", test.first, test.second, b.text, test.want)
		}
	}
}

// mqhk cannot check a custom action, which the plugin performs itself. The summary warns
// as soon as the task allows one, because the plugin may plan it later in the run.
func TestCustomActionWarning(t *testing.T) {
	for _, test := range []struct {
		kind  string
		allow []string
		want  bool
	}{
		{"custom", nil, true},
		{"delete", []string{"delete", "custom"}, true},
		{"delete", []string{"delete"}, false},
	} {
		r := fixture.Figure1()
		r.Targets[0].Actions[0].Kind, r.Targets[0].Allow = sdk.Kind(test.kind), test.allow
		if got := strings.Contains(render(t, r, Options{Width: 200}), "the deletion guard does not check"); got != test.want {
			t.Errorf("action %s, allow %v: warning shown: %t, want %t", test.kind, test.allow, got, test.want)
		}
	}
}

// Plans of different policies for one target are alternatives, so their totals must not
// be added up. The totals of different targets are added up: here 1000 and 6 receivers.
func TestNoTotalsForAlternatives(t *testing.T) {
	if !strings.Contains(render(t, fixture.NewRecord(append(fixture.ThreePolicies().Targets, fixture.Figure1().Targets...)...), Options{Detail: Details}), "No totals:") {
		t.Error("alternative plans were summed")
	}
	if !strings.Contains(render(t, fixture.NewRecord(fixture.LongChain().Targets[0], fixture.Figure1().Targets[0]), Options{Detail: Details}), "1006 receivers") {
		t.Error("the sum over two targets is missing")
	}
}

func TestTextFitsWidth(t *testing.T) {
	for name, build := range goldenRecords {
		for _, width := range []int{MinimumWidth, 80, DefaultWidth, 132} {
			for _, detail := range []Detail{Summary, Details, EverySegment} {
				for _, l := range strings.Split(render(t, build(), Options{Width: width, Detail: detail}), "\n") {
					if len(l) > width {
						t.Errorf("%s: line has %d columns, limit is %d: %q", name, len(l), width, l)
					}
				}
			}
		}
	}
}

// Colour adds ANSI escape codes to the text report and changes nothing else.
func TestColour(t *testing.T) {
	coloured := render(t, fixture.Lost(), Options{Colour: true})
	if !strings.Contains(coloured, "\x1b[1;31mCRITICAL") {
		t.Error("CRITICAL is not shown in bold red")
	}
	for _, code := range []string{"\x1b[32m", "\x1b[33m", "\x1b[1;31m", "\x1b[2m", "\x1b[0m"} {
		coloured = strings.ReplaceAll(coloured, code, "")
	}
	if coloured != render(t, fixture.Lost(), Options{}) {
		t.Error("coloured output differs in more than escape codes")
	}
}

// Untrusted text cannot control a terminal in any format.
func TestUntrustedTextEscaped(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := fixture.Hostile(t)
		for _, o := range []Options{{Format: Text, Detail: Detail(rapid.IntRange(0, 2).Draw(t, "detail"))}, {Format: Script}, {Format: Markdown}, {Format: HTML}} {
			var out strings.Builder
			if err := Write(&out, r, o); err != nil {
				t.Fatal(err)
			}
			for _, c := range out.String() {
				// Reject ASCII and Latin-1 control characters, the right-to-left override
				// (U+202E) and the line separator (U+2028). The text format must also be
				// pure ASCII.
				if c != '\n' && (c < ' ' || c == 0x7f || o.Format == Text && c > '~' || c >= 0x80 && c < 0xa0 || c == '\u202e' || c == '\u2028') {
					t.Fatalf("%s output contains %q", o.Format, c)
				}
			}
		}
	})
}
