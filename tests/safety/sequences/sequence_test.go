package sequences

import (
	"flag"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

var replay = flag.String("steps", "", "the steps that TestReplay and TestOperatorReplay play")

func TestMain(m *testing.M) { harness.Main(m) }

// incidents are sequences that have lost data, or easily could. Single random steps rarely
// form them, so the generator starts from them.
var incidents = map[string]string{
	"failover":     "backup work failover images apply:no-store",
	"lost ledger":  "hold:all work lose-ledger images apply:conservative",
	"data restore": "backup hold:all failover restore-data failover lose-ledger images apply",
	"same name":    "work work work apply:fast-startup namesake other-runs disaster:stopped",
	"replica":      "replicate work apply:fast-startup work use-replica:plan apply",
	"revert":       "apply:fast-startup backup work apply revert work apply apply",
	"clone prunes": "apply:fast-startup clone:with-ledger other-runs wait other-prunes",
	"clone writes": "clone:without-ledger other-runs work work apply:fast-startup apply",
	"no policy":    "images lose-config:policy",
	"damaged copy": "apply:aggressive damage-copy:overwrite",
	"full disk":    "work apply:fast-startup fill-disk:400 apply",
	"own prune":    "apply:fast-startup backup work images apply prune wait prune",
}

func TestIncidents(t *testing.T) {
	testrun.Integration(t)
	forEachPlatform(t, func(t *testing.T, p *platform, root string) {
		for _, name := range slices.Sorted(maps.Keys(incidents)) {
			t.Run(name, func(t *testing.T) { play(t, t, p, root, strings.Fields(incidents[name])) })
		}
	})
}

// Both hosts archive a segment of the same name, one before a revert and one after it.
func TestRevertAndFailover(t *testing.T) {
	testrun.Integration(t)
	const sequence = "apply:fast-startup backup work apply revert work failover apply apply failover apply"
	forEachPlatform(t, func(t *testing.T, p *platform, root string) {
		play(t, t, p, root, strings.Fields(sequence))
		play(t, t, p, root, strings.Fields(sequence+" restore-data")) // which restores by name
	})
}

// A host that does not know the store must raise an alarm while a clone's prune can still be stopped.
func TestCloneAndUnknownStore(t *testing.T) {
	testrun.Integration(t)
	const sequence = "apply:fast-startup clone:with-ledger apply:no-store other-runs failover:stop wait other-prunes"
	forEachPlatform(t, func(t *testing.T, p *platform, root string) {
		play(t, t, p, root, strings.Fields(sequence))
	})
}

func TestRandomSequences(t *testing.T) {
	testrun.Integration(t)
	testrun.Checks(t, 1, 500) // for each platform
	forEachPlatform(t, func(t *testing.T, p *platform, root string) {
		rapid.Check(t, func(rt *rapid.T) { play(t, rt, p, root, drawSequence(rt, p)) })
	})
}

func TestReplay(t *testing.T) {
	testrun.Integration(t)
	if *replay == "" {
		return
	}
	forEachPlatform(t, func(t *testing.T, p *platform, root string) {
		t.Log(play(t, t, p, root, strings.Fields(*replay)).script())
	})
}

func forEachPlatform(t *testing.T, test func(t *testing.T, p *platform, root string)) {
	for _, p := range platforms {
		t.Run(p.name, func(t *testing.T) {
			t.Parallel()
			test(t, p, t.TempDir())
		})
	}
}

// drawSequence mixes one or two incidents with random steps.
func drawSequence(t *rapid.T, p *platform) []string {
	// Rapid's own choices favour the first elements. The offset gives the platforms
	// different sequences from one seed.
	uniform := func(n int) int {
		i := 0
		for _, bit := range rapid.SliceOfN(rapid.Bool(), 10, 10).Draw(t, "bits") {
			if i *= 2; bit {
				i++
			}
		}
		return (i + slices.Index(platforms, p)) % n
	}
	var sequence []string
	names := slices.Sorted(maps.Keys(incidents))
	for range 1 + uniform(2) {
		sequence = append(sequence, strings.Fields(incidents[names[uniform(len(names))]])...)
	}
	var all []string
	for _, name := range slices.Sorted(maps.Keys(steps)) {
		all = append(all, slices.Repeat([]string{name}, steps[name].weight)...)
	}
	for range 3 + uniform(6) {
		word := all[uniform(len(all))]
		if variants := steps[word].variants; variants != nil {
			word += ":" + variants[uniform(len(variants))]
		}
		sequence = slices.Insert(sequence, uniform(len(sequence)+1), word)
	}
	return sequence
}

// play runs a sequence on a new site in root, and then the final checks. Each word is the
// name of a step, optionally followed by a colon and a variant.
func play(t *testing.T, f failer, p *platform, root string, sequence []string) *site {
	s := newSite(t, f, p, root)
	s.sequence = sequence
	s.replay = fmt.Sprintf("-run TestReplay/%s -steps '%s'", p.name, strings.Join(sequence, " "))
	for _, word := range sequence {
		name, variant, _ := strings.Cut(word, ":")
		step, ok := steps[name]
		if !ok {
			t.Fatalf("unknown step %q", word)
		}
		s.trace = append(s.trace, "# "+word)
		s.step++
		if step.run(s, variant); s.lost {
			return s
		}
	}
	s.trace = append(s.trace, "# final checks")
	s.finalChecks()
	return s
}
