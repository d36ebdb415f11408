package multi

import (
	"testing"

	"github.com/mqhk/mqhk/core/mq"
)

func TestExtentIsFoundAcrossTheWrap(t *testing.T) {
	var facts ExtentFacts
	for _, number := range []int{9_999_997, 9_999_999, 0, 2} {
		facts.Extents = append(facts.Extents, Extent{Name: mq.ExtentName(number), Number: number})
	}
	for _, want := range facts.Extents {
		if got, ok := facts.Extent(want.Name); !ok || got != want {
			t.Errorf("%s: got %v, %v", want.Name, got, ok)
		}
	}
	for _, name := range []string{"S9999996.LOG", "S9999998.LOG", "S0000003.LOG", "R0000002.LOG", "other"} {
		if got, ok := facts.Extent(name); ok {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
