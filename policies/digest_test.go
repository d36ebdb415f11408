package policies

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// The differences between the bundled conservative and fast-startup policies match the
// golden file. A task that exists in only one policy is listed as well.
func TestDiff(t *testing.T) {
	bundled := Bundled(testChecks())
	conservative, fastStartup := bundled[0], bundled[1]
	checkGolden(t, "diff.txt", strings.Join(diffVariants(conservative, fastStartup), "\n")+"\n")
	orders, _ := loadValid(t).Policy("orders")
	want := `task "by-hand": added`
	if got := diffVariants(conservative, orders); !slices.Contains(got, want) {
		t.Errorf("Diff = %q, missing %q", got, want)
	}
}

// drawArguments generates a task's arguments in policy syntax.
func drawArguments(t *rapid.T) map[string]string {
	all := map[string]string{
		"targets":         rapid.SampledFrom([]string{`["ibmi/*"]`, `["ibmi/A", "zos/*"]`}).Draw(t, "targets"),
		"strategy":        rapid.SampledFrom([]string{`"conservative"`, `"fast-startup"`, `"aggressive"`}).Draw(t, "strategy"),
		"margin":          fmt.Sprint(rapid.IntRange(0, 9).Draw(t, "margin")),
		"keep_newest":     fmt.Sprint(rapid.IntRange(0, 9).Draw(t, "keep_newest")),
		"recovery_window": rapid.SampledFrom([]string{`"0s"`, `"1d"`, `"1h"`}).Draw(t, "recovery_window"),
		"unsaved":         rapid.SampledFrom([]string{`"defer"`, `"delete"`}).Draw(t, "unsaved"),
	}
	return all
}

// drawSource generates one of the many equivalent ways to write a policy that has one
// task with the given arguments.
func drawSource(t *rapid.T, arguments map[string]string) string {
	names := rapid.Permutation(slices.Sorted(maps.Keys(arguments))).Draw(t, "order")
	space := func() string { return rapid.SampledFrom([]string{"", " ", "\t", "   "}).Draw(t, "space") }
	newline := rapid.SampledFrom([]string{"\n", "\r\n", "\n\n", " # a comment\n", " // another\r\n"})
	defaults := map[string]string{"margin": "0", "keep_newest": "0", "unsaved": `"defer"`}
	var b strings.Builder
	b.WriteString("policy \"p\"" + space() + "{" + newline.Draw(t, "newline") + "task \"journal\" \"t\"" + " {\n")
	for _, name := range names {
		value := arguments[name]
		if value == defaults[name] && rapid.Bool().Draw(t, "left out") {
			continue
		}
		value = strings.ReplaceAll(value, `"1d"`, rapid.SampledFrom([]string{`"1d"`, `"24h"`, `"1440m"`}).Draw(t, "day"))
		value = strings.ReplaceAll(value, `["ibmi/A", "zos/*"]`, rapid.SampledFrom([]string{`["ibmi/A", "zos/*"]`, `["zos/*","ibmi/A",]`}).Draw(t, "list"))
		b.WriteString(space() + name + space() + "=" + space() + value + newline.Draw(t, "newline"))
	}
	b.WriteString("}\n}\n")
	return b.String()
}

func mustParsePolicy(t *rapid.T, text string) Policy {
	s, problem := newSource("p.hcl", []byte(text))
	if problem != nil {
		t.Fatal(problem)
	}
	var diags Diagnostics
	r := &reader{checks: bundledChecks(), diags: &diags, config: &Configuration{}}
	if r.readFile(s); len(diags) > 0 || len(r.config.Policies) != 1 {
		t.Fatalf("%v\n%s", diags, text)
	}
	return r.config.Policies[0]
}

// A window of "0s" lets a task delete, so Diff shows it. The digest ignores it, as those in ledgers do.
func TestZeroWindowDiffersFromNone(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		arguments := drawArguments(t)
		arguments["recovery_window"] = `"0s"`
		zero := mustParsePolicy(t, drawSource(t, arguments))
		delete(arguments, "recovery_window")
		none := mustParsePolicy(t, drawSource(t, arguments))
		want := []string{`task "t" recovery_window: none -> "0s"`}
		if got := diffVariants(none, zero); !slices.Equal(got, want) || Digest(none) != Digest(zero) {
			t.Fatalf("Diff = %q, want %q; digests %s and %s", got, want, Digest(none), Digest(zero))
		}
	})
}

// A policy's digest (its hash) is independent of formatting. The digests of two policies
// differ exactly when Diff is not empty.
func TestDigestMatchesDiff(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		a, b := drawArguments(t), drawArguments(t)
		first, reformatted, other := mustParsePolicy(t, drawSource(t, a)), mustParsePolicy(t, drawSource(t, a)), mustParsePolicy(t, drawSource(t, b))
		if Digest(first) != Digest(reformatted) || len(diffVariants(first, reformatted)) > 0 {
			t.Fatalf("the same policy, written twice, differs: %q", diffVariants(first, reformatted))
		}
		if same := Digest(first) == Digest(other); same != maps.Equal(a, b) || same != (len(diffVariants(first, other)) == 0) {
			t.Fatalf("digests equal: %v, arguments equal: %v, Diff %q", same, maps.Equal(a, b), diffVariants(first, other))
		}
	})
}
