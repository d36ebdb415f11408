package zossim

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sizing"
)

func TestStorageClassMemory(t *testing.T) {
	spec := smallSpec()
	spec.StructureSize, spec.SCMSize = 128<<10, 256<<10
	fx := newFixture(t, spec)
	fx.mustRun("QM01", "ALTER CFSTRUCT(APP1) OFFLD1SZ(64K) OFFLD2SZ(64K) OFFLD3SZ(64K)")
	body := func(i int) []byte { return fmt.Appendf(nil, "%1024d", i) }
	count := 0
	for ; ; count++ {
		err := fx.Connect("QM01").Put(t.Context(), "Q", engine.Message{Persistent: true, Body: body(count)})
		if errors.Is(err, ErrMediumFull) {
			break
		}
		fx.check(err)
	}
	// A message takes an entry and six elements, 1792 bytes: 73 fit the structure and 146 SCM.
	if count != 73+146 {
		t.Fatalf("%d puts succeeded, want %d", count, 73+146)
	}
	lines, err := fx.Console("D XCF,STR,STRNAME=QSG1APP1")
	fx.check(err)
	fx.wantContains(strings.Join(strings.Fields(strings.Join(lines, " ")), " "), "STORAGE-CLASS MEMORY: 255 K 256 K 99", "ENTRIES: 73 73 100")

	fx.advanceMinutes(2)
	fx.backUp()
	fx.check(fx.FailStructure("APP1"))
	fx.mustRun("QM02", "RECOVER CFSTRUCT(APP1)")
	fx.reopenAfter(func() {})
	s := fx.Structures["APP1"]
	q := s.Queues["Q"]
	if s.scm.Entries != 146 || q.Messages[0].InSCM || q.Messages[count-1].InSCM {
		t.Fatalf("after recovery, SCM holds %d messages; want 146 from the middle of the queue", s.scm.Entries)
	}

	// Uncommitted gets free no space, so each must exchange its message with another.
	u, err := fx.Connect("QM02").Begin("")
	fx.check(err)
	for i := range count {
		_, err := u.Get(t.Context(), "Q")
		if fx.check(err); q.Messages[i].InSCM || s.entries > s.maxEntries() {
			t.Fatalf("get %d: the message is still in SCM, or the structure holds too many (%d)", i, s.entries)
		}
	}
	fx.check(u.Backout(t.Context()))
	for i := range count {
		msg, err := fx.Connect("QM02").Get(t.Context(), "Q")
		if fx.check(err); !slices.Equal(msg.Body, body(i)) {
			t.Fatalf("get %d returned message %s", i, strings.TrimSpace(string(msg.Body)))
		}
		if s.scm.Entries > 0 && s.percentUsed() < scmLowThreshold {
			t.Fatalf("after get %d, the structure is %d%% full but SCM is not empty", i, s.percentUsed())
		}
	}
	if s.scm != (SCMStatus{}) || s.entries != 0 || s.elements != 0 {
		t.Errorf("the empty structure uses %d entries, %d elements and SCM %+v", s.entries, s.elements, s.scm)
	}
}

// The allocation that mqhk size smds recommends holds the messages without expanding.
func TestRecommendedPrimaryDoesNotExpand(t *testing.T) {
	const messages, length = 60, 70 << 10
	spec := smallSpec()
	spec.LogSize, spec.SMDS.BlockSize = 2<<20, sizing.RecommendedBlockSize(length)
	spec.SMDS.Primary = sizing.PrimarySize(sizing.UsedBlocks(messages, length, 1, spec.SMDS.BlockSize), spec.SMDS.BlockSize)
	fx := newFixture(t, spec)
	fx.putMessages("QM01", messages, length)
	fx.advanceMinutes(5)
	if d := fx.observeSMDS("QM01"); d.Catalog.Extents.Value != 1 || d.Usage.UsedPercent.Value < 70 {
		t.Errorf("got %v extents, %v%% used; want one extent that is mostly used", d.Catalog.Extents, d.Usage.UsedPercent)
	}
}
