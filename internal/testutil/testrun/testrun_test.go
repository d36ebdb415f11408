package testrun

import (
	"path/filepath"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// The property-testing library rapid generates the same inputs in each run, because this
// package fixes its seed.
func TestRapidRepeatsItsInputs(t *testing.T) {
	var runs [2][]uint64
	for i := range runs {
		rapid.Check(t, func(t *rapid.T) { runs[i] = append(runs[i], rapid.Uint64().Draw(t, "n")) })
	}
	if !slices.Equal(runs[0], runs[1]) {
		t.Errorf("inputs differ:\n%v\n%v", runs[0], runs[1])
	}
}

// MQHK_NIGHTLY changes the result of Pick, and MQHK_SEED changes the sequence of Rand.
func TestEnvironment(t *testing.T) {
	t.Setenv("MQHK_NIGHTLY", "")
	t.Setenv("MQHK_SEED", "")
	fixed := Rand(0).Uint64()
	if Pick(false, true) || Rand(0).Uint64() != fixed {
		t.Error("the default is not a normal run with a fixed seed")
	}
	t.Setenv("MQHK_NIGHTLY", "1")
	t.Setenv("MQHK_SEED", "2")
	if !Pick(false, true) || Rand(0).Uint64() == fixed {
		t.Error("MQHK_NIGHTLY or MQHK_SEED has no effect")
	}
}

// A package that uses rapid without this package would test random inputs in CI.
func TestEveryUserOfRapidIsSeeded(t *testing.T) {
	_, files := parseTests(t)
	seeded := map[string]bool{}
	for name, file := range files {
		if imports(file, "github.com/mqhk/mqhk/internal/testutil/testrun") || file.Name.Name == "testrun" {
			seeded[filepath.Dir(name)] = true
		}
	}
	for name, file := range files {
		if imports(file, "pgregory.net/rapid") && !seeded[filepath.Dir(name)] {
			t.Errorf("%s imports rapid, but no test of its package imports testrun", name)
		}
	}
}
