package disk

import (
	"testing"

	"github.com/mqhk/mqhk/core/finding"
)

func TestJudge(t *testing.T) {
	const gib = 1 << 30
	for name, test := range map[string]struct {
		roles      []Role
		size, free int64
		want       finding.Severity // 0 for no finding
	}{
		"below the threshold":  {[]Role{Log}, 1000, 210, 0},
		"rounded up":           {[]Role{Log}, 1000, 209, finding.Warning},
		"critical":             {[]Role{Data}, 1000 * gib, 50 * gib, finding.Critical},
		"no limit":             {[]Role{Log, State}, 0, 0, 0},
		"large root":           {[]Role{Errors, Trace, State}, 100 * gib, 3 * gib, 0},
		"large root, with log": {[]Role{Log, Errors}, 100 * gib, 3 * gib, finding.Critical},
		"large root is full":   {[]Role{Errors}, 100 * gib, gib, finding.Critical},
		"large NAS":            {[]Role{Store("a")}, 10_000 * gib, 100 * gib, 0},
		"large NAS is full":    {[]Role{Store("a")}, 10_000 * gib, 9 * gib, finding.Critical},
		"no room for a ledger": {[]Role{State}, 10 << 20, 7 << 20, finding.Critical},
	} {
		d := Disk{Roles: test.roles, Space: Space{test.size, test.free}}
		if f, _ := d.Judge("QM1", 80); f.Severity != test.want {
			t.Errorf("%s: got %+v, want %v", name, f, test.want)
		}
	}
}

func TestUnmeasuredRoleDoesNotHideItsDisk(t *testing.T) {
	log := New(Log, "/log", Space{Size: 1000, Free: 400}, nil)
	trace := log.As(Trace)
	trace.Error = "timed out"
	if got := (List{log, trace}).Merge().Of(Log); got.HasFailed() {
		t.Errorf("got %+v, want the measurement of the log", got)
	}
	if got := (List{trace, trace.As(Errors)}).Merge().Of(Trace); !got.HasFailed() {
		t.Errorf("got %+v, want the error", got)
	}
}
