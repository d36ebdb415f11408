package zos_test

import (
	"maps"
	"path/filepath"
	"slices"
	"testing"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/transcript"
)

func openTranscript(t *testing.T, file string) *transcript.Transcript {
	t.Helper()
	parsed, err := transcript.Open(filepath.Join("testdata", file))
	if err != nil {
		t.Fatal(err)
	}
	return parsed
}

// The transcript has a copy of the BSDS that was saved together with an archive log. Such
// a copy lists that log, the newest, only as an active log. Newest must still find it.
//
// At a disaster recovery site no queue manager runs yet, and the only data is the printed
// BSDS of each. The end of the newest log determines where a restart must truncate the
// log.
func TestNewestLogInArchivedBSDS(t *testing.T) {
	player := openTranscript(t, "truncation_rba.mqt").Player()
	response, err := player.Query(t.Context(), mq.Query{Language: mq.Job, QueueManager: "QM01", Text: "CSQJU004"})
	if err != nil {
		t.Fatal(err)
	}
	inventory, err := bsds.Parse(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	newest, activeOnly, _ := inventory.Newest()
	if newest.Log.End.String() != "000000062FFF" || !activeOnly {
		t.Errorf("newest log: end = %s, activeOnly = %v; want 000000062FFF, true", newest.Log.End, activeOnly)
	}
}

// Read must return the BSDS of every stopped member, so that the earliest of the members'
// log ends can be found. The transcript has two groups.
func TestLowestEndLRSNOfGroup(t *testing.T) {
	parsed, got := openTranscript(t, "recovery_lrsn.mqt"), map[string]string{}
	for _, target := range parsed.Targets() {
		g, err := zos.Read(t.Context(), parsed.Player(), target, zos.BSDS)
		if err != nil {
			t.Fatal(err)
		}
		var ends []string
		for _, m := range g.Members {
			if m.BSDS == nil {
				t.Fatalf("no BSDS of %s: %v", m.Name, g.Findings)
			}
			newest, _, _ := m.BSDS.Newest()
			ends = append(ends, newest.Log.EndLRSN.String())
		}
		got[g.Name] = slices.Min(ends)
	}
	if want := map[string]string{"QSG1": "B7133C7222C5", "QSG2": "E1B40A000000"}; !maps.Equal(got, want) {
		t.Errorf("lowest end LRSN = %v, want %v", got, want)
	}
}
