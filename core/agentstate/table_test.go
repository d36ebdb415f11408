package agentstate

import (
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/core/recovery"
)

// The tables must not change, because existing plugins read them and transcripts contain them.
func TestTablesOfPreviousRelease(t *testing.T) {
	at := time.Date(2026, 5, 28, 2, 0, 0, 500, time.UTC)
	checkTable(t, "ID,SINCE,UNTIL,LIBRARY,SEGMENT,REASON\n7,2026-05-28T02:00:00.0000005Z,,LIB,AMQA000001,\"case 1, 2\"\n",
		[]Hold{{On: "QM1", ID: "7", Since: at, Library: "LIB", Segment: "AMQA000001", Reason: "case 1, 2"}},
		EncodeHolds, DecodeHolds)
	checkTable(t, "ID,AT,KIND,LIBRARY,SEGMENT,POSITION,TEXT\nby ann,2026-05-28T02:00:00.0000005Z,replayed,LIB,AMQA000001,12,site b\n",
		[]Note{{On: "QM1", ID: "by ann", At: at, Kind: Replayed, Library: "LIB", Segment: "AMQA000001", Position: "12", Text: "site b"}},
		EncodeNotes, DecodeNotes)
	checkTable(t, "AT,KIND,LIBRARY,SEGMENT,POSITION,LINEAGE\n,lineage,,,,a\n2026-05-28T02:00:00.0000005Z,media,LIB,AMQA000001,12,b\n",
		[]Observation{{Kind: LineageKind, Lineage: "a"}, {At: at, Kind: "media", Library: "LIB", Segment: "AMQA000001", Position: "12", Lineage: "b"}},
		func(history []Observation) []byte { return EncodeHistory(slices.Values(history)) },
		func(_ string, body []byte) (history []Observation, problems []error) {
			for o, problem := range DecodeHistory(body) {
				history = append(history, o)
				if problem != nil {
					problems = append(problems, problem)
				}
			}
			return history, problems
		})
	checkTable(t, "STORE,QUEUE_MANAGER,LIBRARY,SEGMENT,OPENED,CLOSED,FIRST,LAST,BYTES,SHA256,VERIFIED,INCARNATION,OFFLINE\n"+
		"vault,QM1,LIB,AMQA000001,2026-05-27-12.20.00.000000,2026-05-27-13.59.00.000000,1,2,3,ab,YES,id,YES\n",
		[]recovery.Copy{{
			Segment: recovery.SegmentID{QueueManager: "QM1", Library: "LIB", Name: "AMQA000001"}, Store: "vault",
			Opened: "2026-05-27-12.20.00.000000", Closed: "2026-05-27-13.59.00.000000", From: "1", To: "2",
			Bytes: 3, SHA256: "ab", Verified: true, Incarnation: "id", Offline: true,
		}},
		func(copies []recovery.Copy) []byte { return EncodeCopies(slices.Values(copies)) },
		func(on string, body []byte) ([]recovery.Copy, []error) {
			return DecodeCopies(on, body, func(recovery.SegmentID) error { return nil })
		})
}

func checkTable[T any](t *testing.T, table string, values []T, encode func([]T) []byte, decode func(string, []byte) ([]T, []error)) {
	t.Helper()
	if diff := cmp.Diff(table, string(encode(values))); diff != "" {
		t.Errorf("encoded (-want +got):\n%s", diff)
	}
	decoded, problems := decode("QM1", []byte(table))
	if diff := cmp.Diff(values, decoded); diff != "" || len(problems) > 0 {
		t.Errorf("decoded with problems %v (-want +got):\n%s", problems, diff)
	}
}
