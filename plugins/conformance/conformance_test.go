package conformance

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// The sample plugin (see faults_test.go) must pass every check; no check may be skipped.
// Options.Tree is a directory that the plugin must leave unchanged.
func TestValidPluginPasses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		verdicts := Run(t.Context(), InMemory(samplePlugin{}, io.Discard), Options{Transcript: parseSampleTranscript(t), Tree: t.TempDir()})
		if len(verdicts) != len(Checks()) {
			t.Errorf("got %d verdicts, want one for each of the %d checks", len(verdicts), len(Checks()))
		}
		for _, v := range verdicts {
			if v.State != Passed {
				t.Errorf("%s: %s %q %s", v.Check, v.State, v.Problems, v.SkipReason)
			}
		}
	})
}

// Every check must fail, with a useful message, for at least one of the faulty plugins in
// faults_test.go.
func TestFaultyPluginsFail(t *testing.T) {
	tree := t.TempDir()
	if err := os.WriteFile(filepath.Join(tree, "old"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	covered := map[string]bool{}
	for _, fault := range faultyPlugins(tree) {
		covered[fault.check] = true
		t.Run(fault.check+"/"+fault.name, func(t *testing.T) {
			i := slices.IndexFunc(Checks(), func(c Check) bool { return c.Name == fault.check })
			if i < 0 {
				t.Fatal("unknown check")
			}
			s := &suite{subject: InMemory(fault.plugin, io.Discard), options: Options{
				Transcript: parseSampleTranscript(t), ReservedNames: []string{"journal"}, Tree: tree, Store: "vault", Timeout: 10 * time.Second,
			}}
			if fault.name == "hangs" {
				s.options.Timeout = 500 * time.Millisecond
			}
			synctest.Test(t, func(t *testing.T) {
				verdict := s.runCheck(t.Context(), Checks()[0]) // "start" must run first
				if fault.check != "start" {
					verdict = s.runCheck(t.Context(), Checks()[i])
				}
				if verdict.State != Failed || !strings.Contains(strings.Join(verdict.Problems, "\n"), fault.want) {
					t.Errorf("%s %q %s, want it to fail with %q", verdict.State, verdict.Problems, verdict.SkipReason, fault.want)
				}
				time.Sleep(time.Minute) // fake time: let sleeping plugins return
			})
		})
	}
	for _, check := range Checks() {
		if !covered[check.Name] {
			t.Errorf("no plugin fails the check %s", check.Name)
		}
	}
}

// A check with nothing to examine is skipped with a reason, not passed.
func TestSkipReasons(t *testing.T) {
	verdicts := Run(t.Context(), InMemory(minimalPlugin{}, io.Discard), Options{})
	skipped := map[string]string{}
	for _, v := range verdicts {
		if v.State == Failed {
			t.Errorf("%s: %q", v.Check, v.Problems)
		}
		if v.State == Skipped {
			skipped[v.Check] = v.SkipReason
		}
	}
	for check, reason := range map[string]string{
		"plan": "no transcript", "schema": "no settings", "questions": "sent no query", "actions": "no plan had an action",
		"confirm": "does not implement Confirm", "perform": "does not implement Perform", "tree": "no directory", "findings": "no plan had a finding",
	} {
		if !strings.Contains(skipped[check], reason) {
			t.Errorf("%s is skipped for %q, want %q", check, skipped[check], reason)
		}
	}
	broken := Run(t.Context(), InMemory(samplePlugin{describe: func(*sdk.Description) { panic("no") }}, io.Discard), Options{})
	for _, v := range broken[1:] { // all but the check "start"
		if v.State != Skipped || v.SkipReason != "the plugin did not start" {
			t.Errorf("%s of a plugin that does not start: %s, %s", v.Check, v.State, v.SkipReason)
		}
	}
}

// Checks that depend on responses are skipped without a transcript. With one, the check
// "determinism" detects a plan that depends on map order. The first verdict of each run,
// for the check "start", is not examined.
func TestChecksThatNeedTranscript(t *testing.T) {
	faults := planFaults("")
	mapOrder := faults[slices.IndexFunc(faults, func(f faultyPlugin) bool { return f.name == "depends on map order" })]
	ignoresErrors := samplePlugin{onQueryError: func(error) error { return nil }}
	checks := []string{"determinism", "questions", "one-answer-missing", "findings", "actions", "deadline"}
	const noTranscript = "there is no transcript, so no query got a response"
	for name, test := range map[string]struct {
		plugin  sdk.Plugin
		reasons map[string]string // the skip reason, by check; the default is noTranscript
	}{
		"fails without responses": {mapOrder.plugin, map[string]string{
			"determinism": "no plan succeeded: no response", "findings": "no plan had a finding", "actions": "no plan had an action",
		}},
		"ignores query errors": {ignoresErrors, map[string]string{"findings": "no plan had a finding"}},
	} {
		for _, v := range Run(t.Context(), InMemory(test.plugin, io.Discard), Options{Only: checks})[1:] {
			if reason := cmp.Or(test.reasons[v.Check], noTranscript); v.State != Skipped || !strings.Contains(v.SkipReason, reason) {
				t.Errorf("%s, no transcript: %s %s %q %q, want it skipped: %s", name, v.Check, v.State, v.Problems, v.SkipReason, reason)
			}
		}
	}
	for _, v := range Run(t.Context(), InMemory(mapOrder.plugin, io.Discard), Options{Transcript: parseSampleTranscript(t), Only: checks})[1:] {
		want := Passed
		if v.Check == "determinism" {
			want = Failed
		}
		if v.State != want {
			t.Errorf("with a transcript: %s %s %q %q", v.Check, v.State, v.Problems, v.SkipReason)
		}
	}
}

// minimalPlugin has no settings, sends no queries and returns an empty plan.
type minimalPlugin struct{}

func (minimalPlugin) Describe() sdk.Description {
	d := samplePlugin{}.Describe()
	d.Actions, d.Schema.Fields = nil, nil
	return d
}

func (minimalPlugin) Plan(context.Context, sdk.Request, sdk.Host) (sdk.Plan, error) {
	return sdk.Plan{}, nil
}

// The SDK validates settings before it calls the plugin, but a plugin that does not use
// the SDK might not. The "configuration" check must fail such a plugin, whether it
// accepts an invalid setting or rejects it without naming it.
func TestUnvalidatedSettingsAreDetected(t *testing.T) {
	for want, planResult := range map[string]func() error{
		"setting percent: a value above its bounds is accepted":                                 func() error { return nil },
		"setting tone: a value that is not in OneOf is rejected without naming the setting: no": func() error { return errors.New("no") },
	} {
		s := &suite{subject: unvalidatedSubject{planResult}, options: Options{Transcript: parseSampleTranscript(t), Timeout: time.Second}}
		s.runCheck(t.Context(), Checks()[0])            // "start" must run first
		verdict := s.runCheck(t.Context(), Checks()[3]) // "configuration"
		if verdict.Check != "configuration" || verdict.State != Failed || !slices.Contains(verdict.Problems, want) {
			t.Errorf("%s is %s %q, want %q", verdict.Check, verdict.State, verdict.Problems, want)
		}
	}
}

// unvalidatedSubject is a plugin under test that does not validate its settings. Its Plan
// returns the result of the function plan, whatever the settings.
type unvalidatedSubject struct{ plan func() error }

func (s unvalidatedSubject) Start(ctx context.Context, options StartOptions) (Instance, error) {
	instance, err := InMemory(withoutChecker{samplePlugin{}}, io.Discard).Start(ctx, options)
	return unvalidatedInstance{instance, s.plan}, err
}

// withoutChecker hides a plugin's Check method.
type withoutChecker struct{ sdk.Plugin }

// unvalidatedInstance is a started unvalidatedSubject.
type unvalidatedInstance struct {
	Instance
	plan func() error
}

func (i unvalidatedInstance) Performs() bool { return true } // like samplePlugin

func (i unvalidatedInstance) Plan(context.Context, sdk.Request, mq.Querier, Events) (sdk.Plan, error) {
	return sdk.Plan{}, i.plan()
}

func TestCanonicalJSONSortsMaps(t *testing.T) {
	attrs := map[string]string{}
	for _, name := range strings.Split("abcdefghijklmnop", "") {
		attrs[name] = name
	}
	first, err := canonicalJSON(sdk.Plan{Objects: []sdk.Object{{Attributes: attrs}}})
	if err != nil {
		t.Fatal(err)
	}
	for range 50 {
		if repeated, err := canonicalJSON(sdk.Plan{Objects: []sdk.Object{{Attributes: maps.Clone(attrs)}}}); err != nil || !bytes.Equal(first, repeated) {
			t.Fatalf("%s\n%s", first, repeated)
		}
	}
}

// Diff lists the files that were changed, removed or added between two readings of a
// directory tree.
func TestTreeDiff(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) {
		t.Helper()
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("same", "a")
	write("changed", "a")
	write("gone", "a")
	before, err := ReadTree(dir)
	if err != nil {
		t.Fatal(err)
	}
	write("changed", "b")
	write("new", "")
	if err := os.Remove(filepath.Join(dir, "gone")); err != nil {
		t.Fatal(err)
	}
	after, err := ReadTree(dir)
	if err != nil {
		t.Fatal(err)
	}
	got := before.Diff(after)
	if len(got) != 3 || !strings.HasPrefix(got[0], "changed: was ") || got[1] != "gone: removed" || got[2] != "new: added" {
		t.Errorf("diff: %q", got)
	}
	if same := before.Diff(before); same != nil {
		t.Errorf("diff with itself: %q", same)
	}
}
