package zos_test

import (
	"maps"
	"path/filepath"
	"testing"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/format/csq5pqsg"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/transcript"
)

// The tests in this file cover disaster recovery at another site, where no queue manager
// runs yet and only utility output is available.

func openTranscript(t *testing.T, file string) *transcript.Transcript {
	t.Helper()
	script, err := transcript.Open(filepath.Join("testdata", file))
	if err != nil {
		t.Fatal(err)
	}
	return script
}

// parseUtilityOutput parses the output of a utility job in a transcript.
func parseUtilityOutput[T any](t *testing.T, file, manager, name string, parse func([]byte) (T, error)) T {
	t.Helper()
	response, err := openTranscript(t, file).Player().Ask(t.Context(), mq.Question{Language: mq.Job, QueueManager: manager, Text: name})
	if err != nil {
		t.Fatal(err)
	}
	result, err := parse(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return result
}

func TestTruncationRBA(t *testing.T) {
	inventory := parseUtilityOutput(t, "truncation_rba.mqt", "QM01", "CSQJU004", bsds.Read)
	newest, unregistered, _ := inventory.Newest()
	if end, err := bsds.TruncationRBA(newest.Log.End); err != nil || end.String() != "000000063000" || !unregistered {
		t.Errorf("CRESTART CREATE,ENDRBA=%s, %v; NEWLOG first: %v", end, err, unregistered)
	}
}

func TestGroupRecoveryLRSN(t *testing.T) {
	script, got := openTranscript(t, "recovery_lrsn.mqt"), map[string]string{}
	for _, target := range script.Targets() {
		g, err := zos.Read(t.Context(), script.Player(), target, zos.BSDS)
		if err != nil {
			t.Fatal(err)
		}
		var ends []bsds.LRSN
		for _, m := range g.Members {
			if m.BSDS == nil {
				t.Fatalf("no BSDS of %s: %v", m.Name, g.Open)
			}
			newest, _, _ := m.BSDS.Newest()
			ends = append(ends, newest.Log.EndLRSN)
		}
		end, err := bsds.RecoveryLRSN(ends)
		if err != nil {
			t.Fatal(err)
		}
		got[g.Name] = end.String()
	}
	if want := map[string]string{"QSG1": "B7133C7222C4", "QSG2": "E1B409FFFFFF"}; !maps.Equal(got, want) {
		t.Errorf("CRESTART CREATE,ENDLRSN= %v, want %v", got, want)
	}
}

func TestCSQ5PQSGOutcome(t *testing.T) {
	for member, want := range map[string]csq5pqsg.Outcome{"QMA1": csq5pqsg.AsExpected, "QMA2": csq5pqsg.Failed} {
		runs := parseUtilityOutput(t, "csq5pqsg.mqt", member, "CSQ5PQSG", csq5pqsg.Read)
		if len(runs) != 1 {
			t.Fatalf("%s: %d runs", member, len(runs))
		}
		if got, reason := runs[0].Outcome(); got != want {
			t.Errorf("%s: %s (%q), want %s", member, got, reason, want)
		}
	}
}
