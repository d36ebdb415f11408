package platform

import (
	"slices"
	"strings"
	"testing"
)

func TestDropUnprintableGrant(t *testing.T) {
	for _, test := range []struct{ grant, want []string }{
		{nil, nil},
		{[]string{"chmod g+w /log"}, []string{"chmod g+w /log"}},
		{[]string{"chmod g+w /log", ""}, nil},
		{[]string{"GRTOBJAUT OBJ(QMA/AMQ\x1b) OBJTYPE(*LIB) USER(MQHK) AUT(*USE)"}, nil},
		{[]string{"chmod g+w '/log\u202e'"}, nil},
	} {
		row := CheckResult{Verdict: No, Detail: "why", Grant: test.grant}
		row.dropUnprintableGrant()
		if !slices.Equal(row.Grant, test.want) || row.Verdict != No || !strings.HasPrefix(row.Detail, "why") {
			t.Errorf("%q: %+v", test.grant, row)
		}
	}
}
