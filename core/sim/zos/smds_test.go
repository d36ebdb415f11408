package zos

import (
	"errors"
	"os"
	"testing"

	observezos "github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/sim/engine"
)

// oneBlock is the size of a message that fills exactly one SMDS block. With smallSpec,
// each shared message data set (SMDS) starts with 22 data blocks. It expands when it is
// 90% full.
const oneBlock = 64 << 10

func TestExpansionTakesTime(t *testing.T) {
	r := newFixture(t, smallSpec())
	r.putMessages("QM01", 19, oneBlock)
	r.advanceMinutes(5)
	if d := r.observeSMDS("QM01"); d.Usage.UsedPercent.Value != 86 || d.Catalog.Extents.Value != 1 {
		t.Fatalf("below 90%%: %+v with %v extents", d.Usage, d.Catalog.Extents)
	}
	r.putMessages("QM01", 3, oneBlock)
	if err := r.tryPut("QM01", "Q", oneBlock); !errors.Is(err, ErrMediumFull) {
		t.Fatalf("put during the expansion: %v", err)
	}
	r.putMessages("QM02", 1, oneBlock) // succeeds, because QM02 writes to its own data set
	r.advanceMinutes(1)
	r.putMessages("QM01", 1, oneBlock)
	r.wantSyslog("QM01", "CSQE213I", "CSQE239I", "CSQE217I", "48 pages added, total pages 432")

	for range 24 {
		_, err := r.Connect("QM02").Get(t.Context(), "Q")
		r.check(err)
	}
	r.reopenAfter(func() {})
	info, err := os.Stat(r.mustFindFile("MQ.QM01.APP1.SMDS"))
	r.check(err)
	if d := r.observeSMDS("QM01"); d.Usage.Used.Value != 0 || d.Catalog.Extents.Value != 2 || d.Catalog.Allocated.Value != 36*trackSize || info.Size() != 36*trackSize {
		t.Errorf("after draining: %+v, catalog %+v, file of %d bytes", d.Usage, d.Catalog, info.Size())
	}
}

func TestFailedExpansionTurnsDSEXPANDOff(t *testing.T) {
	r := newFixture(t, smallSpec())
	r.check(r.FillVolumes("APP1"))
	r.putMessages("QM01", 20, oneBlock)
	r.advanceMinutes(3)
	r.wantSyslog("QM01", "CSQE218E")
	r.check(r.AddVolume("APP1"))
	r.advanceMinutes(3)
	if d := r.observeSMDS("QM01"); d.DSExpand != observezos.No || d.Connections[0].Expansion != "FAILED" || d.Catalog.Extents.Value != 1 {
		t.Fatalf("after the failed expansion: %+v", d)
	}
	r.mustRun("QM02", "ALTER SMDS(QM01) CFSTRUCT(APP1) DSEXPAND(YES)")
	r.advanceMinutes(3)
	if d := r.observeSMDS("QM01"); d.Connections[0].Expansion != "NORMAL" || d.Catalog.Extents.Value != 2 {
		t.Errorf("after DSEXPAND(YES): %+v", d)
	}
}

// The expected extent limits come from the IBM manual "z/OS DFSMS Using Data Sets".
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
			t.Errorf("%+v: %d extents, %d tracks: %v", c.spec, a.extentCount(), a.Tracks, err)
		}
	}
}

func TestOffloadRules(t *testing.T) {
	spec := smallSpec()
	spec.StructureSize, spec.SMDS.Primary = 2<<20, 4<<20
	r := newFixture(t, spec)
	s := r.Structures["APP1"]
	// When the structure is percent full, a message of keptSize bytes must stay in it,
	// and one of offloadedSize bytes must be offloaded to the SMDS.
	for _, c := range []struct{ percent, keptSize, offloadedSize int }{
		{0, 63 << 10, 63<<10 + 1}, {70, 32 << 10, 32<<10 + 1}, {80, 4 << 10, 4<<10 + 1}, {90, 100, 200},
	} {
		for s.percentUsed() < int64(c.percent) {
			r.putMessages("QM01", 1, 4<<10)
		}
		before := s.DataSets[0].messages
		r.putMessages("QM01", 1, c.keptSize)
		r.putMessages("QM01", 1, c.offloadedSize)
		if last := s.Queues["Q"].Messages[s.entries-1]; s.DataSets[0].messages != before+1 || last.Offload != offloadSMDS {
			t.Errorf("at %d%%, %d messages were offloaded", c.percent, s.DataSets[0].messages-before)
		}
	}
	var err error
	for err == nil {
		err = r.tryPut("QM01", "Q", 100)
	}
	if !errors.Is(err, ErrMediumFull) {
		t.Errorf("put to a full structure: %v", err)
	}
}

func TestBufferShortage(t *testing.T) {
	r := newFixture(t, smallSpec())
	r.mustRun("QM01", "ALTER SMDS(QM01) CFSTRUCT(APP1) DSBUFS(3)")
	// Writing five blocks at once with three buffers makes two of the five requests (40%)
	// wait, which is reported as -2 free buffers.
	r.putMessages("QM01", 1, 5*oneBlock)
	if b := r.observeSMDS("QM01").Buffers; b.LowestFree.Value != -2 || b.WaitRate.Value != 40 {
		t.Errorf("with 3 buffers: %+v", b)
	}
	r.mustRun("QM01", "ALTER SMDS(QM01) CFSTRUCT(APP1) DSBUFS(5)")
	r.putMessages("QM01", 1, 5*oneBlock)
	if b := r.observeSMDS("QM01").Buffers; b.LowestFree.Value != 0 || b.WaitRate.Value != 0 {
		t.Errorf("with 5 buffers: %+v", b)
	}
}

func TestRestoredSMDSIsDetected(t *testing.T) {
	r := newFixture(t, smallSpec())
	r.putMessages("QM01", 1, oneBlock)
	var restore func()
	r.reopenAfter(func() { restore = r.saveCopy("MQ.QM01.APP1.SMDS") })
	r.putMessages("QM01", 1, oneBlock)
	r.check(r.Connect("QM01").Put(t.Context(), "Q", engine.Message{}))
	r.reopenAfter(restore)
	r.mustRun("QM02", "DISPLAY CFSTATUS(APP1) TYPE(SMDS) SMDS(QM01)", "STATUS(FAILED)", "ACCESS(SUSPENDED)")
	r.mustRun("QM02", "RESET SMDS(QM01) CFSTRUCT(APP1) STATUS(RECOVERED)", "CSQE232E")
	if _, err := r.Connect("QM02").Get(t.Context(), "Q"); !errors.Is(err, ErrSMDSUnavailable) {
		t.Errorf("get from a failed SMDS: %v", err)
	}
	r.mustRun("QM02", "RECOVER CFSTRUCT(APP1)", "CSQE111I")
	r.wantDepth(2) // the nonpersistent message is lost
}

func TestSMDSAccess(t *testing.T) {
	r := newFixture(t, smallSpec())
	// In each pair, the first command makes QM01's data set unavailable and the second
	// makes it available again.
	for _, commands := range [][2]string{
		{"RESET SMDS(QM01) CFSTRUCT(APP1) ACCESS(DISABLED)", "RESET SMDS(QM01) CFSTRUCT(APP1) ACCESS(ENABLED)"},
		{"STOP SMDSCONN(*) CFSTRUCT(APP1)", "START SMDSCONN(*) CFSTRUCT(APP1) CMDSCOPE(*)"},
	} {
		r.mustRun("QM01", commands[0])
		if err := r.tryPut("QM01", "Q", oneBlock); !errors.Is(err, ErrSMDSUnavailable) || !r.observeSMDS("QM01").Connections[0].IsUnusable() {
			t.Errorf("after %s: %v", commands[0], err)
		}
		r.putMessages("QM01", 1, 100) // does not need the data set
		r.mustRun("QM01", commands[1])
		r.putMessages("QM01", 1, oneBlock)
	}
	r.wantDepth(4)
}
