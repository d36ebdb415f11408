package testrun

import (
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func TestRapidRepeatsItsInputs(t *testing.T) {
	var runs [2][]uint64
	for i := range runs {
		rapid.Check(t, func(t *rapid.T) { runs[i] = append(runs[i], rapid.Uint64().Draw(t, "n")) })
	}
	if !slices.Equal(runs[0], runs[1]) {
		t.Errorf("inputs differ:\n%v\n%v", runs[0], runs[1])
	}
}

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
