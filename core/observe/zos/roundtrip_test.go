package zos_test

import (
	"bytes"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/sim/zos/zostest"
	"github.com/mqhk/mqhk/core/transcript"
)

// on reads the facts of the group of a transcript.
func on(tb testing.TB, text []byte, wanted zos.Wanted) zos.Group {
	tb.Helper()
	script, err := transcript.Parse("group.mqt", bytes.NewReader(text), nil)
	if err != nil {
		tb.Fatal(err)
	}
	targets := script.Targets()
	if len(targets) != 1 {
		tb.Fatalf("targets %v", targets)
	}
	g, err := zos.Read(tb.Context(), script.Player(), targets[0], wanted)
	if err != nil {
		tb.Fatal(err)
	}
	return g
}

// sameFacts compares groups without what only says where a fact stood.
var sameFacts = []cmp.Option{
	cmp.Comparer(func(a, b bsds.RBA) bool { return a == b }),
	cmp.Comparer(func(a, b bsds.LRSN) bool { return a == b }),
	cmp.Comparer(func(a, b mq.Stamp) bool { return a.Equal(b.Time) }),
	cmpopts.IgnoreFields(bsds.Log{}, "Line"),
	cmpopts.IgnoreFields(idcams.NonVSAM{}, "Line"),
	cmpopts.IgnoreFields(idcams.Cluster{}, "Line"),
	cmpopts.IgnoreFields(zos.BackupRow{}, "Line"),
	cmpopts.IgnoreFields(zos.Note{}, "Line"),
	cmpopts.IgnoreFields(zos.Hold{}, "Line"),
	cmpopts.IgnoreFields(zos.Event{}, "Line"),
	cmpopts.EquateEmpty(),
}

// What is written is read back equal, in whatever layout it is written.
func TestRoundTrip(t *testing.T) {
	for _, layout := range zostest.Layouts() {
		t.Run(string(layout), func(t *testing.T) {
			want := zostest.Group(zostest.Size{Members: 3, Structures: 3, Days: 1, Archives: 4})
			zostest.NotePageSets(&want, 2)
			want.Holds = []zos.Hold{{On: "QMA1", ID: "7", Segment: "MQ.QMA1.ARC1.A0000002", Reason: "case 4711", Until: want.Observed.Add(time.Hour)}, {On: "QMBK", ID: "8", Reason: "audit"}}
			got := on(t, zostest.Transcript(want, layout), zos.Everything&^zos.Allocations)
			if layout == zostest.ByMember {
				for i := range want.Members {
					want.Members[i].CommandServer = zos.Unsaid // nobody sent a command on
				}
			}
			if diff := cmp.Diff(want, got, sameFacts...); diff != "" {
				t.Error(diff)
			}
		})
	}
}
