package zos

import (
	"errors"
	"os"
	"testing"

	observezos "github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/sim/engine"
)

func TestCommitIsInvisibleUntilForced(t *testing.T) {
	r, ctx := newFixture(t, smallSpec()), t.Context()
	commitLater := func() {
		u, err := r.Connect("QM01").Begin("TEST")
		r.check(errors.Join(err, u.Put(ctx, "Q", engine.Message{Persistent: true}), u.CommitLater(ctx)))
		if _, err := r.Connect("QM02").Get(ctx, "Q"); !errors.Is(err, engine.ErrNoMessage) {
			t.Fatalf("get before the force: %v", err)
		}
	}
	commitLater()
	r.check(r.Crash("QM01"))
	r.wantDepth(0)
	r.mustRun("QM01", "START QMGR")
	commitLater()
	r.check(r.Connect("QM01").Force(ctx))
	r.wantDepth(1)
}

func TestPeerRecovery(t *testing.T) {
	r, ctx := newFixture(t, smallSpec()), t.Context()
	r.putMessages("QM02", 2, 10)
	var prepared uint64
	for _, prepare := range []bool{false, true} {
		u, err := r.Connect("QM01").Begin("TEST")
		r.check(err)
		_, err = u.Get(ctx, "Q")
		if r.check(err); prepare {
			r.check(u.Prepare(ctx, nil))
			prepared = u.Number()
		}
	}
	r.wantDepth(0)
	r.check(r.Crash("QM01"))
	r.wantDepth(1) // the in-flight get is backed out; the one in doubt is not
	u, err := r.Connect("QM01").Unit(prepared)
	if r.check(err); !errors.Is(u.Backout(ctx), ErrMemberInactive) {
		t.Fatal("a unit in doubt was resolved without its member")
	}
	r.mustRun("QM01", "START QMGR", "CSQR002I")
	r.check(u.Backout(ctx))
	r.wantDepth(2)
}

func TestBackupIsAsynchronous(t *testing.T) {
	r := newFixture(t, smallSpec())
	r.putMessages("QM01", 3, 100<<10) // large enough to be offloaded to the SMDS
	r.advanceMinutes(1)
	r.putMessages("QM01", 1, 100<<10) // too recent for the backup (EXCLINT); recovered from the log
	r.mustRun("QM01", "BACKUP CFSTRUCT(APP1) CMDSCOPE(QMBK)", "CSQE105I +QMBK")
	r.mustRun("QM02", "DISPLAY CFSTATUS(APP1) TYPE(BACKUP)", "STATUS(INBACKUP)", "QMNAME( )")
	r.expectFailure("QM02", "BACKUP CFSTRUCT(APP1)", "CSQE101I")
	r.advanceMinutes(1)
	r.wantSyslog("QMBK", "CSQE120I", "CSQE121I")

	g := r.observe()
	s, _ := g.Structure("APP1")
	if size := s.Backup.End.Value() - s.Backup.Start.Value(); s.Backup.QueueManager != "QMBK" || size < 300<<10 || size >= 400<<10 {
		t.Errorf("backup of %d bytes on %q, want three messages on QMBK", size, s.Backup.QueueManager)
	}
	if len(g.Repository) != 1 || g.Repository[0].End != s.Backup.End {
		t.Errorf("STRBACKUP has %+v", g.Repository)
	}
	r.mustRun("QM01", "RESET CFSTRUCT(APP1) ACTION(FAIL)", "CSQE035E")
	if err := r.tryPut("QM01", "Q", 1); !errors.Is(err, ErrStructureFailed) {
		t.Errorf("put to a failed structure: %v", err)
	}
	r.mustRun("QM02", "RECOVER CFSTRUCT(APP1)", "CSQE131I")
	r.wantDepth(4)
}

func TestUnsuccessfulBackupKeepsThePreviousOne(t *testing.T) {
	for name, c := range map[string]struct {
		// injected while the second backup is running
		fault func(*fixture)
		// the expected backup status, and a text expected in SYSLOG
		status, message string
	}{
		"Db2":      {func(r *fixture) { r.check(r.SetDB2("QMBK", false)) }, "ACTIVE", "reason=00C50006"},
		"SMDSCONN": {func(r *fixture) { r.mustRun("QMBK", "STOP SMDSCONN(QM01) CFSTRUCT(APP1)") }, "ACTIVE", "reason=00C50D00"},
		"crash":    {func(r *fixture) { r.check(r.Crash("QMBK")) }, "ACTIVE", "CSQV086E"},
		"hang":     {func(r *fixture) { r.check(r.HangBackups("QMBK")) }, "INBACKUP", "CSQE120I"},
		"log full": {func(r *fixture) { r.check(r.SetOffload("QMBK", false)) }, "INBACKUP", "CSQJ111A"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newFixture(t, smallSpec())
			r.putMessages("QM01", 3, 100<<10)
			r.backUp()
			before := r.observe().Structures[0].Backup
			r.mustRun("QMBK", "BACKUP CFSTRUCT(APP1)")
			c.fault(r)
			r.advanceMinutes(60)
			if after := r.observe().Structures[0].Backup; !after.Same(before) || string(after.Status) != c.status {
				t.Errorf("before: %+v\nafter: %+v", before, after)
			}
			r.wantSyslog("QMBK", c.message)
			r.check(r.FailStructure("APP1"))
			r.mustRun("QM02", "RECOVER CFSTRUCT(APP1)")
			r.wantDepth(3)
		})
	}
}

func TestRecoverReadsArchiveLogs(t *testing.T) {
	r := newFixture(t, smallSpec())
	r.backUp()
	r.putMessages("QM02", 100, 4000)
	r.check(r.FailStructure("APP1"))
	const copy1, copy2 = "MQ.QM02.ARC1.*.A0000002", "MQ.QM02.ARC2.*.A0000002"
	restore := r.saveCopy(copy2)
	r.check(errors.Join(os.Remove(r.mustFindFile(copy1)), os.Remove(r.mustFindFile(copy2))))
	r.expectFailure("QMBK", "RECOVER CFSTRUCT(APP1)", "CSQJ077E", "A0000002 not found", "CSQE158E")
	r.mustRun("QM01", "DISPLAY CFSTATUS(APP1)", "STATUS(FAILED)")

	restore()
	damaged, err := os.OpenFile(r.mustFindFile("MQ.QM02.ARC1.*.A0000003"), os.O_WRONLY, 0)
	r.check(err)
	_, err = damaged.WriteAt([]byte("damage"), 30000)
	r.check(errors.Join(err, damaged.Close(), r.Crash("QM02")))
	r.mustRun("QMBK", "RECOVER CFSTRUCT(APP1)") // one good copy is enough, and the member may be down
	r.wantDepth(100)
}

func TestRecoverFailsBeyondMAXARCH(t *testing.T) {
	spec := smallSpec()
	spec.MaxArchives = 10
	r := newFixture(t, spec)
	r.putMessages("QM01", 1, 10)
	r.backUp()
	for range 11 {
		r.mustRun("QM02", "ARCHIVE LOG")
	}
	r.mustFindFile("MQ.QM02.ARC1.*.A0000001") // it exists, but the BSDS no longer lists it
	r.check(r.FailStructure("APP1"))
	r.expectFailure("QMBK", "RECOVER CFSTRUCT(APP1)", "QMGR QM02", "older than every log data set")

	r.mustRun("QMBK", "RECOVER CFSTRUCT(APP1) TYPE(PURGE)")
	r.putMessages("QM01", 2, 10)
	r.mustRun("QMBK", "BACKUP CFSTRUCT(APP1) EXCLINT(600)") // must not reach back before the purge
	r.advanceMinutes(1)
	r.check(r.FailStructure("APP1"))
	r.mustRun("QMBK", "RECOVER CFSTRUCT(APP1)")
	r.wantDepth(2)
}

func TestAutomaticRecovery(t *testing.T) {
	r := newFixture(t, smallSpec())
	r.putMessages("QM01", 2, 10)
	r.check(r.FailStructure("APP1"))
	r.advanceMinutes(5)
	r.mustRun("QM01", "DISPLAY CFSTATUS(APP1)", "STATUS(FAILED)")
	r.mustRun("QM01", "ALTER CFSTRUCT(APP1) RECAUTO(YES)")
	r.advanceMinutes(1)
	r.wantSyslog("QM01", "CSQE153I", "CSQE131I")
	r.wantDepth(2)
}

func TestLogFull(t *testing.T) {
	r := newFixture(t, smallSpec())
	r.check(r.SetOffload("QM01", false))
	accepted := 0
	for ; r.tryPut("QM01", "Q", 2000) == nil; accepted++ {
	}
	if err := r.tryPut("QM01", "Q", 2000); !errors.Is(err, ErrLogFull) {
		t.Fatal(err)
	}
	r.wantSyslog("QM01", "CSQJ110E +QM01 LAST COPY1 ACTIVE LOG DATA SET IS 50 PERCENT FULL", "CSQJ111A")
	r.mustRun("QM01", "DISPLAY LOG", "Full logs to offload - 6 of 6")
	r.expectFailure("QM01", "ARCHIVE LOG", "CSQJ319I")
	r.check(r.SetOffload("QM01", true))
	r.putMessages("QM01", 1, 2000)
	r.check(r.FailStructure("APP1"))
	r.mustRun("QM01", "RECOVER CFSTRUCT(APP1)")
	r.wantDepth(accepted + 1)
}

func TestStandAloneRestartsFromPageSetBackup(t *testing.T) {
	r := newFixture(t, Spec{Name: "CSQ1", LogSize: 64 << 10, ActiveLogs: 2})
	r.expectFailure("CSQ1", "BACKUP CFSTRUCT(*)", "CSQN136E")
	restorePageSet := r.saveCopy("MQ.CSQ1.PSID00")
	r.putMessages("CSQ1", 100, 4000)
	r.mustRun("CSQ1", "STOP QMGR")
	restoreArchive := r.saveCopy("MQ.CSQ1.ARC1.*.A0000001")
	r.check(errors.Join(os.Remove(r.mustFindFile("MQ.CSQ1.ARC1.*.A0000001")), os.Remove(r.mustFindFile("MQ.CSQ1.ARC2.*.A0000001"))))
	r.mustRun("CSQ1", "START QMGR") // restart from the current page set does not need the deleted archive log
	r.check(r.Crash("CSQ1"))
	restorePageSet()
	r.expectFailure("CSQ1", "START QMGR", "CSQJ077E", "A0000001 not found")
	restoreArchive()
	r.mustRun("CSQ1", "START QMGR")
	r.wantDepth(100)
}

func TestLostBSDSAndActiveLogCopies(t *testing.T) {
	r := newFixture(t, smallSpec())
	r.putMessages("QM01", 3, 10)
	r.reopenAfter(func() {
		r.check(errors.Join(os.Remove(r.mustFindFile("MQ.QM01.BSDS01")), os.Remove(r.mustFindFile("MQ.QM01.LOGCOPY1.DS01"))))
	})
	r.putMessages("QM01", 1, 10)
	restore := r.saveCopy("MQ.QM01.BSDS02")
	r.reopenAfter(func() { r.check(os.Remove(r.mustFindFile("MQ.QM01.BSDS02"))) })
	if m := r.observe().Members[0]; m.Status != observezos.MemberFailed || m.BSDS != nil {
		t.Errorf("without a BSDS: %+v", m)
	}
	r.expectFailure("QM01", "START QMGR", "CSQJ077E")
	r.check(r.FailStructure("APP1"))
	r.expectFailure("QM02", "RECOVER CFSTRUCT(APP1)", "MQ.QM01.BSDS02")
	restore()
	r.mustRun("QM02", "RECOVER CFSTRUCT(APP1)")
	r.wantDepth(4)
}

func TestLRSNIncreasesAfterPowerFailure(t *testing.T) {
	r := newFixture(t, smallSpec())
	r.putMessages("QM02", 50, 10) // the clock stands still, so the LRSN runs ahead of it
	last := r.LRSN
	r.Abandon()
	var err error
	r.Group, err = Open(r.options())
	r.check(errors.Join(err, r.Resume()))
	if next := r.nextLRSN(); next <= last {
		t.Errorf("LRSN %X follows %X", next, last)
	}
}

func TestRestartUsesTheLongerLogCopy(t *testing.T) {
	r := newFixture(t, smallSpec())
	loseTail := r.saveCopy("MQ.QM01.LOGCOPY1.DS01")
	r.putMessages("QM01", 3, 10)
	r.Abandon()
	loseTail()
	var err error
	r.Group, err = Open(r.options())
	r.check(errors.Join(err, r.Resume()))
	r.mustRun("QM01", "START QMGR")
	r.mustRun("QM01", "RECOVER CFSTRUCT(APP1)")
	r.wantDepth(3)
}
