package multi

import (
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/platform"
)

// No grant may contain a name with unprintable characters, whatever its source. The check
// still fails.
func TestCheckOmitsUnprintableGrants(t *testing.T) {
	for name, test := range map[string]struct {
		needs      platform.Needs
		changes    []string
		missing    []string
		wantNotice bool // the detail says that the grant was omitted
	}{
		"user from id": {platform.Needs{Uses: []platform.Use{platform.ForDelete}}, []string{mqhkID, "uid=1001(r\x00\x7ft) gid=1001(mqhk)"},
			[]string{"delete in /var/mqm/log/PAY!1/active: unknown"}, false},
		"user from the command line": {platform.Needs{Uses: []platform.Use{platform.ForDelete}, User: "mqhk\nreboot"}, []string{memberOfMqm, noMember},
			[]string{"delete in /var/mqm/log/PAY!1/active: no"}, true},
		"group of the extents": {platform.Needs{Uses: []platform.Use{platform.ForSave}}, []string{"mqm:mqm -rw-rw----", "mqm:m\x01qm -rw-rw----"},
			[]string{"read the extents: no"}, true},
	} {
		t.Run(name, func(t *testing.T) {
			results := runChecks(t, test.needs, test.changes...)
			if got := failures(results); !slices.Equal(got, test.missing) {
				t.Errorf("missing %q, want %q", got, test.missing)
			}
			if got := grants(results); len(got) > 0 {
				t.Errorf("grants %q", got)
			}
			if hasNotice := strings.Contains(notPassed(results)[0].Detail, "is not printed"); hasNotice != test.wantNotice {
				t.Errorf("%+v", notPassed(results))
			}
		})
	}
}
