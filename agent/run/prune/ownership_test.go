package prune

import (
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/agent/store"
)

func TestFindOwn(t *testing.T) {
	expired := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	provenance := ledger.Provenance{
		Runs:      map[string]bool{"ours": true},
		Archivers: map[string][]string{"east": {"east"}, "west": {"west"}, "both": {"east", "west"}},
		Expired:   expired,
	}
	tests := []struct {
		name, run, sha256, qmid string
		isOld, isForged, want   bool
	}{
		{name: "recorded", run: "ours", sha256: "east", qmid: "A", want: true},
		{name: "forged", run: "ours", sha256: "east", qmid: "B", isForged: true},
		{name: "clone in the same run", run: "ours", sha256: "west", qmid: "A"},
		{name: "clone with another ledger", run: "theirs", sha256: "east", qmid: "A"},
		{name: "equal content", run: "ours", sha256: "both", qmid: "A", want: true},
		{name: "equal content of a namesake", run: "ours", sha256: "both", qmid: "B"},
		{name: "killed run", run: "ours", qmid: "A", want: true},
		{name: "killed run, no QMID", run: "ours"},
		{name: "expired run", isOld: true, qmid: "A", want: true},
		{name: "old copy of a namesake", isOld: true, qmid: "B"},
	}
	for _, prefix := range []string{"qmid=", "QMQM1/AMQAJRN; qmid="} {
		var copies []storedCopy
		for _, test := range tests {
			m := store.Manifest{Run: test.run, SHA256: test.sha256, Incarnation: prefix + test.qmid, Created: expired}
			if test.isOld {
				m.Created = expired.Add(-time.Hour)
			}
			copies = append(copies, storedCopy{Manifest: m, IsTrusted: !test.isForged})
		}
		findOwn(copies, "east", provenance)
		for i, test := range tests {
			if copies[i].isOwn != test.want {
				t.Errorf("%s, %s: isOwn = %t", prefix, test.name, copies[i].isOwn)
			}
		}
	}
}

// The manifest of such a copy may lie about its log and its position.
func TestDoubtfulCopyIsKept(t *testing.T) {
	now := time.Now()
	for name, entry := range map[string]store.Entry{
		"genuine":         {IsTrusted: true},
		"altered":         {Problem: store.ErrAltered},
		"unauthenticated": {IsTrusted: true, Unauthenticated: true},
	} {
		c := storedCopy{Entry: entry, isOwn: true, pruner: prunerWithGrace{}}
		for _, d := range []Decision{decideCopy(c.pruner, entry, snapshot.Need{Obsolete: true}, now), c.decideRetired(now, now, Mark)} {
			if (d.Step == Keep) == (name == "genuine") {
				t.Errorf("%s: %s, because %s", name, d.Step, d.Reason)
			}
		}
	}
}
