package zossim

import (
	"errors"
	"os"
	"testing"

	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/sim/engine"
)

// oneBlock is the size of a message that fills exactly one SMDS block. With smallSpec,
// each SMDS starts with 22 data blocks. It expands when it is 90% full.
const oneBlock = 64 << 10

// Puts that need a full data set fail until its expansion has finished. The data set
// keeps its new size after the messages are removed.
func TestExpansionTakesTime(t *testing.T) {
	fx := newFixture(t, smallSpec())
	fx.putMessages("QM01", 19, oneBlock) // 19 of 22 blocks: 86% full
	fx.advanceMinutes(5)
	if d := fx.observeSMDS("QM01"); d.Usage.UsedPercent.Value != 86 || d.Catalog.Extents.Value != 1 {
		t.Fatalf("below 90%%: got usage %+v with %v extents, want 86%% used and 1 extent", d.Usage, d.Catalog.Extents)
	}
	fx.putMessages("QM01", 3, oneBlock)
	if err := fx.tryPut("QM01", "Q", oneBlock); !errors.Is(err, ErrMediumFull) {
		t.Fatalf("put during the expansion: got %v, want ErrMediumFull", err)
	}
	fx.putMessages("QM02", 1, oneBlock) // succeeds, because QM02 writes to its own data set
	fx.advanceMinutes(1)
	fx.putMessages("QM01", 1, oneBlock)
	// The messages say: almost full, full, expanded. The data set grows by 10%, from 32
	// to 36 tracks of 12 pages.
	fx.wantSyslog("QM01", "CSQE213I", "CSQE239I", "CSQE217I", "48 pages added, total pages 432")

	for range 24 {
		_, err := fx.Connect("QM02").Get(t.Context(), "Q")
		fx.check(err)
	}
	fx.reopenAfter(func() {})
	info, err := os.Stat(fx.mustFindFile("MQ.QM01.APP1.SMDS"))
	fx.check(err)
	if d := fx.observeSMDS("QM01"); d.Usage.Used.Value != 0 || d.Catalog.Extents.Value != 2 || d.Catalog.Allocated.Value != 36*trackSize || info.Size() != 36*trackSize {
		t.Errorf("after getting all messages: got usage %+v, catalog %+v, file of "+
			"%d bytes; want no used blocks, 2 extents and 36 tracks", d.Usage, d.Catalog, info.Size())
	}
}

// A failed expansion sets DSEXPAND(NO). The data set does not expand again, even with a
// new volume, until an operator sets DSEXPAND(YES).
func TestFailedExpansionTurnsDSEXPANDOff(t *testing.T) {
	fx := newFixture(t, smallSpec())
	fx.check(fx.FillVolumes("APP1"))
	fx.putMessages("QM01", 20, oneBlock) // 20 of 22 blocks, which starts an expansion
	fx.advanceMinutes(3)
	fx.wantSyslog("QM01", "CSQE218E") // the expansion failed
	fx.check(fx.AddVolume("APP1"))
	fx.advanceMinutes(3)
	if d := fx.observeSMDS("QM01"); d.DSExpand != zos.No || d.Connections[0].Expansion != "FAILED" || d.Catalog.Extents.Value != 1 {
		t.Fatalf("after the failed expansion: got %+v, want DSEXPAND(NO), expansion status FAILED and 1 extent", d)
	}
	fx.mustRun("QM02", "ALTER SMDS(QM01) CFSTRUCT(APP1) DSEXPAND(YES)")
	fx.advanceMinutes(3)
	if d := fx.observeSMDS("QM01"); d.Connections[0].Expansion != "NORMAL" || d.Catalog.Extents.Value != 2 {
		t.Errorf("after DSEXPAND(YES): got %+v, want expansion status NORMAL and 2 extents", d)
	}
}

// Each expansion adds one extent. A data set can have 123 extents per volume and, unless
// ConstraintRemoval is set, 255 in total (IBM manual "z/OS DFSMS Using Data Sets").
func TestExtentLimits(t *testing.T) {
	for _, c := range []struct {
		spec    SMDSSpec
		extents int
		err     error
	}{
		{SMDSSpec{Volumes: 1}, 123, errNoVolume},
		{SMDSSpec{Volumes: 59}, 255, errExtentLimit},
		{SMDSSpec{Volumes: 3, ConstraintRemoval: true}, 369, errNoVolume},
		{SMDSSpec{Volumes: 59, ConstraintRemoval: true}, 7257, errExtentLimit},
	} {
		c.spec.Secondary = 2 * trackSize
		a := newAllocation(2*trackSize, c.spec)
		var err error
		for err == nil {
			err = a.extend()
		}
		if !errors.Is(err, c.err) || a.extentCount() != c.extents || a.Tracks != 2*int64(c.extents) {
			t.Errorf("%+v: got %d extents, %d tracks, error %v; want %d extents of 2 tracks, error %v", c.spec, a.extentCount(), a.Tracks, err, c.extents, c.err)
		}
	}
}

// The fuller a structure is, the smaller the messages that it offloads to the SMDS.
func TestOffloadRules(t *testing.T) {
	spec := smallSpec()
	spec.StructureSize, spec.SMDS.Primary = 2<<20, 4<<20
	fx := newFixture(t, spec)
	s := fx.Structures["APP1"]
	// When the structure is percent full, a message of keptSize bytes must stay in it,
	// and one of offloadedSize bytes must be offloaded to the SMDS.
	for _, c := range []struct{ percent, keptSize, offloadedSize int }{
		{0, 63 << 10, 63<<10 + 1}, {70, 32 << 10, 32<<10 + 1}, {80, 4 << 10, 4<<10 + 1}, {90, 100, 200},
	} {
		for s.percentUsed() < int64(c.percent) {
			fx.putMessages("QM01", 1, 4<<10)
		}
		before := s.DataSets[0].messages
		fx.putMessages("QM01", 1, c.keptSize)
		fx.putMessages("QM01", 1, c.offloadedSize)
		if last := s.Queues["Q"].Messages[s.entries-1]; s.DataSets[0].messages != before+1 || last.Offload != offloadSMDS {
			t.Errorf("at %d%% full, %d messages were offloaded; want only the larger one", c.percent, s.DataSets[0].messages-before)
		}
	}
	var err error
	for err == nil {
		err = fx.tryPut("QM01", "Q", 100)
	}
	if !errors.Is(err, ErrMediumFull) {
		t.Errorf("put to a full structure: got %v, want ErrMediumFull", err)
	}
}

func TestBufferShortageShowsInStatistics(t *testing.T) {
	fx := newFixture(t, smallSpec())
	fx.mustRun("QM01", "ALTER SMDS(QM01) CFSTRUCT(APP1) DSBUFS(3)")
	// Writing five blocks at once with three buffers makes two of the five requests (40%)
	// wait, which is reported as -2 free buffers.
	fx.putMessages("QM01", 1, 5*oneBlock)
	if b := fx.observeSMDS("QM01").Buffers; b.LowestFree.Value != -2 || b.WaitRate.Value != 40 {
		t.Errorf("with 3 buffers: got %+v, want LowestFree -2 and WaitRate 40", b)
	}
	fx.mustRun("QM01", "ALTER SMDS(QM01) CFSTRUCT(APP1) DSBUFS(5)")
	fx.putMessages("QM01", 1, 5*oneBlock)
	if b := fx.observeSMDS("QM01").Buffers; b.LowestFree.Value != 0 || b.WaitRate.Value != 0 {
		t.Errorf("with 5 buffers: got %+v, want LowestFree 0 and WaitRate 0", b)
	}
}

// A data set that was replaced by an older copy is marked as failed, even if an operator
// declares it recovered. RECOVER CFSTRUCT restores its persistent messages.
func TestRestoredSMDSIsDetected(t *testing.T) {
	fx := newFixture(t, smallSpec())
	fx.putMessages("QM01", 1, oneBlock)
	var restore func()
	fx.reopenAfter(func() { restore = fx.saveCopy("MQ.QM01.APP1.SMDS") })
	fx.putMessages("QM01", 1, oneBlock)
	fx.check(fx.Connect("QM01").Put(t.Context(), "Q", engine.Message{}))
	fx.reopenAfter(restore)
	fx.mustRun("QM02", "DISPLAY CFSTATUS(APP1) TYPE(SMDS) SMDS(QM01)", "STATUS(FAILED)", "ACCESS(SUSPENDED)")
	fx.mustRun("QM02", "RESET SMDS(QM01) CFSTRUCT(APP1) STATUS(RECOVERED)", "CSQE232E") // the data set cannot be used
	if _, err := fx.Connect("QM02").Get(t.Context(), "Q"); !errors.Is(err, ErrSMDSUnavailable) {
		t.Errorf("get from a failed SMDS: got %v, want ErrSMDSUnavailable", err)
	}
	fx.mustRun("QM02", "RECOVER CFSTRUCT(APP1)", "CSQE111I")
	fx.wantDepth(2) // the nonpersistent message is lost
}

func TestUnavailableSMDSRejectsOnlyLargeMessages(t *testing.T) {
	fx := newFixture(t, smallSpec())
	// In each pair, the first command makes QM01's data set unavailable and the second
	// makes it available again.
	for _, commands := range [][2]string{
		{"RESET SMDS(QM01) CFSTRUCT(APP1) ACCESS(DISABLED)", "RESET SMDS(QM01) CFSTRUCT(APP1) ACCESS(ENABLED)"},
		{"STOP SMDSCONN(*) CFSTRUCT(APP1)", "START SMDSCONN(*) CFSTRUCT(APP1) CMDSCOPE(*)"},
	} {
		fx.mustRun("QM01", commands[0])
		if err := fx.tryPut("QM01", "Q", oneBlock); !errors.Is(err, ErrSMDSUnavailable) || !fx.observeSMDS("QM01").Connections[0].IsUnusable() {
			t.Errorf("put after %s: got %v, want ErrSMDSUnavailable and an unusable connection", commands[0], err)
		}
		fx.putMessages("QM01", 1, 100) // does not need the data set
		fx.mustRun("QM01", commands[1])
		fx.putMessages("QM01", 1, oneBlock)
	}
	fx.wantDepth(4)
}
