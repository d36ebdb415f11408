package policies

import (
	"slices"
	"strings"

	"github.com/mqhk/mqhk/internal/spelling"
)

// suggest returns "did you mean ...?" if word is close to a known word, and otherwise
// lists the known words if there are few.
func suggest(word string, known []string) string {
	if nearest := spelling.Nearest(word, known); len(nearest) > 0 {
		return spelling.Ask(nearest[:1])
	}
	switch {
	case len(known) == 0:
		return "none is defined"
	case len(known) <= 15:
		return "expected one of " + strings.Join(slices.Sorted(slices.Values(known)), ", ")
	}
	return ""
}
