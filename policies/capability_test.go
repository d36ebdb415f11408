package policies

import (
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/classify"
)

// A task's capabilities (the actions it may take) come from its allow argument, sorted
// and without redundant entries. Without that argument they are the plugin's default or,
// if there is none, only "alert". The expected strings are for the tasks of the policy
// "structures" in testdata/valid, in order.
func TestAllow(t *testing.T) {
	p, ok := loadValid(t).Policy("structures")
	if !ok {
		t.Fatal("policy structures not found")
	}
	for i, want := range []string{
		`allow = ["command:BACKUP CFSTRUCT", "delete-file", "alert"]`,
		`allow = ["command:CHGJRN", "command:RCDMQMIMG", "archive", "delete"]`,
		`allow = []`,
		`allow = ["command", "mark-archived"]`,
		`allow = ["alert"]`,
	} {
		if got := p.Tasks[i].Allow.String(); got != want {
			t.Errorf("task %s: %s, want %s", p.Tasks[i].Name, got, want)
		}
	}
	for _, p := range Bundled(testChecks()) {
		if got, want := p.Tasks[0].Allow.String(), `allow = ["command:CHGJRN", "command:RCDMQMIMG", "archive", "delete"]`; got != want {
			t.Errorf("bundled %s: %s, want %s", p.Name, got, want)
		}
	}
}

// Listing the default capabilities explicitly in allow does not change a policy's digest
// (the hash of its meaning); allowing more does.
func TestAllowAffectsDigest(t *testing.T) {
	policyWith := func(allow string) Policy {
		s, problem := newSource("p.hcl", []byte("policy \"p\" {\n task \"journal\" \"t\" {\n targets = [\"ibmi/*\"]\n strategy = \"conservative\"\n"+allow+"\n}\n}\n"))
		if problem != nil {
			t.Fatal(problem)
		}
		var diags Diagnostics
		r := &reader{checks: testChecks(), diags: &diags, config: &Configuration{}}
		if r.readFile(s); len(diags) > 0 {
			t.Fatal(diags)
		}
		return r.config.Policies[0]
	}
	defaults := policyWith("")
	if same := policyWith(`allow = ["archive", "delete", "command:chgjrn", "command:RCDMQMIMG"]`); Digest(same) != Digest(defaults) || len(diffVariants(same, defaults)) > 0 {
		t.Errorf("explicit defaults differ from implicit ones: %q", diffVariants(defaults, same))
	}
	wider := policyWith(`allow = ["archive", "delete", "command"]`)
	want := `task "t" allow: ["command:CHGJRN", "command:RCDMQMIMG", "archive", "delete"] -> ["command", "archive", "delete"]`
	if got := diffVariants(defaults, wider); Digest(wider) == Digest(defaults) || !slices.Equal(got, []string{want}) {
		t.Errorf("Diff = %q, want %q", got, want)
	}
}

// capabilityGen generates random valid capabilities.
func capabilityGen() *rapid.Generator[Capability] {
	return rapid.Custom(func(t *rapid.T) Capability {
		c := Capability{Kind: rapid.SampledFrom(actionKinds).Draw(t, "kind")}
		if c.Kind == AllowCommand && rapid.Bool().Draw(t, "named") {
			c.Verb = rapid.SampledFrom(classify.ChangeVerbs()).Draw(t, "verb")
		}
		return c
	})
}

// A set of capabilities can be parsed back from its text form, and allows exactly the
// capabilities that were added to it.
func TestCapabilities(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		added := Capabilities(rapid.SliceOfN(capabilityGen(), 0, 9).Draw(t, "list"))
		other := capabilityGen().Draw(t, "other")
		// With without arguments only sorts the list and removes redundant entries.
		set := added.With()
		for _, text := range set.Strings() {
			c, err := ParseCapability(strings.ToLower(text[:1]) + text[1:])
			if err != nil || c.String() != text {
				t.Fatalf("%q is read as %q, %v", text, c, err)
			}
		}
		for _, c := range added {
			if !set.Has(c) {
				t.Fatalf("%s was added but is not allowed by %s", c, set)
			}
		}
		// A capability without a verb, such as "command", allows every verb of its kind.
		wantAllowed := slices.Contains(added, other) || slices.Contains(added, Capability{Kind: other.Kind})
		if set.Has(other) != wantAllowed {
			t.Fatalf("Has(%s) of %s = %v, want %v", other, set, set.Has(other), wantAllowed)
		}
		// Adding other allows it, and changes the set only if other was not allowed
		// before.
		if !set.With(other).Has(other) || !set.equivalent(set.With().With()) || set.equivalent(set.With(other)) != wantAllowed {
			t.Fatalf("adding a capability or comparing sets is wrong: %s with %s is %s", set, other, set.With(other))
		}
	})
}

// ParseCapability accepts only action kinds and the commands in classify.ChangeVerbs. It
// never accepts a command that deletes or frees a log, such as DLTJRNRCV, or one that is
// reserved for operators.
func FuzzParseCapability(f *testing.F) {
	for _, text := range []string{"delete", "command:bac cfstruct", "command:DLTJRNRCV", "alert:x", "command:", ":", "command"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		c, err := ParseCapability(text)
		if err != nil {
			if c != (Capability{}) {
				t.Fatalf("ParseCapability(%q) returned both %v and error %v", text, c, err)
			}
			return
		}
		if !slices.Contains(actionKinds, c.Kind) || c.Verb != "" && (c.Kind != AllowCommand || !slices.Contains(classify.ChangeVerbs(), c.Verb)) {
			t.Fatalf("ParseCapability(%q) returned the forbidden capability %v", text, c)
		}
	})
}
