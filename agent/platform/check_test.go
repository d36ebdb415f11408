package platform

import (
	"slices"
	"strings"
	"testing"
)

// If one of the suggested grant commands is empty or has an unprintable character, all
// are dropped. The verdict and the original detail remain.
func TestDropUnprintableGrant(t *testing.T) {
	for _, test := range []struct{ grant, want []string }{
		{nil, nil},
		{[]string{"chmod g+w /log"}, []string{"chmod g+w /log"}},
		{[]string{"chmod g+w /log", ""}, nil},
		{[]string{"GRTOBJAUT OBJ(QMA/AMQ\x1b) OBJTYPE(*LIB) USER(MQHK) AUT(*USE)"}, nil},
		{[]string{"chmod g+w '/log\u202e'"}, nil},
	} {
		result := CheckResult{Verdict: No, Detail: "why", Grant: test.grant}
		result.dropUnprintableGrant()
		if !slices.Equal(result.Grant, test.want) || result.Verdict != No || !strings.HasPrefix(result.Detail, "why") {
			t.Errorf("grant %q: got %+v, want grant %q with the verdict and detail kept", test.grant, result, test.want)
		}
	}
}
