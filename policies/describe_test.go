package policies

import (
	"testing"
)

// The description of each policy in testdata/valid, and of one bundled policy, matches
// its golden file in testdata/sentences.
func TestDescribe(t *testing.T) {
	for _, p := range loadValid(t).Policies {
		if !p.Bundled || p.Name == "aggressive" {
			checkGolden(t, "sentences/"+p.Name+".txt", Describe([]Policy{p}))
		}
	}
}
