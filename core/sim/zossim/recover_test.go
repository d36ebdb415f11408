package zossim

import (
	"errors"
	"os"
	"testing"

	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/sim/engine"
)

// See helpers_test.go for the fixture: a group with the members QM01, QM02 and QMBK, and
// the queue Q in structure APP1. putMessages takes a member, a count and a size in bytes.
// In mustRun and expectFailure, the strings after the command, mostly IBM message IDs,
// must appear in its output. ARC1 and ARC2 in a file name are the two copies of an
// archive log.

// A commit that is only in the log buffer is invisible to other members and is lost in a
// crash. It becomes visible once the log is forced to disk.
func TestCommitIsInvisibleUntilForced(t *testing.T) {
	fx, ctx := newFixture(t, smallSpec()), t.Context()
	commitLater := func() {
		u, err := fx.Connect("QM01").Begin("TEST")
		fx.check(errors.Join(err, u.Put(ctx, "Q", engine.Message{Persistent: true}), u.CommitAsync(ctx)))
		if _, err := fx.Connect("QM02").Get(ctx, "Q"); !errors.Is(err, engine.ErrNoMessage) {
			t.Fatalf("get before the log is forced: got %v, want ErrNoMessage", err)
		}
	}
	commitLater()
	fx.check(fx.Crash("QM01"))
	fx.wantDepth(0)
	fx.mustRun("QM01", "START QMGR")
	commitLater()
	fx.check(fx.Connect("QM01").Force(ctx))
	fx.wantDepth(1)
}

// When a member crashes, the other members back out its open units of work. A prepared
// (in-doubt) unit stays open until its member has restarted.
func TestCrashBacksOutUnitsExceptPreparedOnes(t *testing.T) {
	fx, ctx := newFixture(t, smallSpec()), t.Context()
	fx.putMessages("QM02", 2, 10)
	var prepared uint64
	for _, prepare := range []bool{false, true} {
		u, err := fx.Connect("QM01").Begin("TEST")
		fx.check(err)
		_, err = u.Get(ctx, "Q")
		if fx.check(err); prepare {
			fx.check(u.Prepare(ctx, nil))
			prepared = u.Number()
		}
	}
	fx.wantDepth(0)
	fx.check(fx.Crash("QM01"))
	fx.wantDepth(1) // the unprepared get is backed out; the prepared get is not
	u, err := fx.Connect("QM01").Unit(prepared)
	if fx.check(err); !errors.Is(u.Backout(ctx), ErrMemberInactive) {
		t.Fatal("a unit in doubt was resolved without its member")
	}
	fx.mustRun("QM01", "START QMGR", "CSQR002I")
	fx.check(u.Backout(ctx))
	fx.wantDepth(2)
}

// BACKUP CFSTRUCT returns at once (CSQE105I), and a second backup is rejected while the
// first runs (CSQE101I). The backup starts and completes in the background (CSQE120I,
// CSQE121I), and recovery then restores all messages.
func TestBackupIsAsynchronous(t *testing.T) {
	fx := newFixture(t, smallSpec())
	fx.putMessages("QM01", 3, 100<<10) // large enough to be stored in the shared message data set
	fx.advanceMinutes(1)
	fx.putMessages("QM01", 1, 100<<10) // too recent for the backup (EXCLINT); recovered from the log
	fx.mustRun("QM01", "BACKUP CFSTRUCT(APP1) CMDSCOPE(QMBK)", "CSQE105I +QMBK")
	fx.mustRun("QM02", "DISPLAY CFSTATUS(APP1) TYPE(BACKUP)", "STATUS(INBACKUP)", "QMNAME( )")
	fx.expectFailure("QM02", "BACKUP CFSTRUCT(APP1)", "CSQE101I")
	fx.advanceMinutes(1)
	fx.wantSyslog("QMBK", "CSQE120I", "CSQE121I")

	g := fx.observe()
	s, _ := g.Structure("APP1")
	if size := s.Backup.End.Value() - s.Backup.Start.Value(); s.Backup.QueueManager != "QMBK" || size < 300<<10 || size >= 400<<10 {
		t.Errorf("backup of %d bytes on %q, want three messages on QMBK", size, s.Backup.QueueManager)
	}
	if len(g.Repository) != 1 || g.Repository[0].End != s.Backup.End {
		t.Errorf("the Db2 backup table has %+v, want one row for this backup", g.Repository)
	}
	fx.mustRun("QM01", "RESET CFSTRUCT(APP1) ACTION(FAIL)", "CSQE035E")
	if err := fx.tryPut("QM01", "Q", 1); !errors.Is(err, ErrStructureFailed) {
		t.Errorf("put to a failed structure: got %v, want ErrStructureFailed", err)
	}
	fx.mustRun("QM02", "RECOVER CFSTRUCT(APP1)", "CSQE131I")
	fx.wantDepth(4)
}

func TestUnsuccessfulBackupKeepsThePreviousOne(t *testing.T) {
	for name, c := range map[string]struct {
		// fault is injected while the second backup is running.
		fault func(*fixture)
		// status is the expected backup status; message must appear in the system log.
		status, message string
	}{
		"Db2 becomes unavailable":          {func(fx *fixture) { fx.check(fx.SetDB2("QMBK", false)) }, "ACTIVE", "reason=00C50006"},
		"a data set connection is stopped": {func(fx *fixture) { fx.mustRun("QMBK", "STOP SMDSCONN(QM01) CFSTRUCT(APP1)") }, "ACTIVE", "reason=00C50D00"},
		"the backup member crashes":        {func(fx *fixture) { fx.check(fx.Crash("QMBK")) }, "ACTIVE", "CSQV086E"},
		"the backup hangs":                 {func(fx *fixture) { fx.check(fx.HangBackups("QMBK")) }, "INBACKUP", "CSQE120I"},
		"the log fills up":                 {func(fx *fixture) { fx.check(fx.SetOffload("QMBK", false)) }, "INBACKUP", "CSQJ111A"},
	} {
		t.Run(name, func(t *testing.T) {
			fx := newFixture(t, smallSpec())
			fx.putMessages("QM01", 3, 100<<10)
			fx.backUp()
			before := fx.observe().Structures[0].Backup
			fx.mustRun("QMBK", "BACKUP CFSTRUCT(APP1)")
			c.fault(fx)
			fx.advanceMinutes(60)
			after := fx.observe().Structures[0].Backup
			sameBackup := after.QueueManager == before.QueueManager && after.Start == before.Start && after.End == before.End
			if !sameBackup || string(after.Status) != c.status {
				t.Errorf("got backup %+v\nwant the previous backup %+v with status %s", after, before, c.status)
			}
			fx.wantSyslog("QMBK", c.message)
			fx.check(fx.FailStructure("APP1"))
			fx.mustRun("QM02", "RECOVER CFSTRUCT(APP1)")
			fx.wantDepth(3)
		})
	}
}

// Recovery fails while both copies of a required archive log are missing. It succeeds as
// soon as one copy of each archive log is intact.
func TestRecoverReadsArchiveLogs(t *testing.T) {
	fx := newFixture(t, smallSpec())
	fx.backUp()
	fx.putMessages("QM02", 100, 4000)
	fx.check(fx.FailStructure("APP1"))
	const copy1, copy2 = "MQ.QM02.ARC1.*.A0000002", "MQ.QM02.ARC2.*.A0000002"
	restore := fx.saveCopy(copy2)
	fx.check(errors.Join(os.Remove(fx.mustFindFile(copy1)), os.Remove(fx.mustFindFile(copy2))))
	fx.expectFailure("QMBK", "RECOVER CFSTRUCT(APP1)", "CSQJ077E", "A0000002 not found", "CSQE158E")
	fx.mustRun("QM01", "DISPLAY CFSTATUS(APP1)", "STATUS(FAILED)")

	restore()
	damaged, err := os.OpenFile(fx.mustFindFile("MQ.QM02.ARC1.*.A0000003"), os.O_WRONLY, 0)
	fx.check(err)
	_, err = damaged.WriteAt([]byte("damage"), 30000)
	fx.check(errors.Join(err, damaged.Close(), fx.Crash("QM02")))
	fx.mustRun("QMBK", "RECOVER CFSTRUCT(APP1)") // one good copy is enough, and the member may be down
	fx.wantDepth(100)
}

// The bootstrap data set (BSDS) lists only the newest MAXARCH archive logs, so a recovery
// that needs an older one fails. After RECOVER with TYPE(PURGE), which empties the
// structure, backup and recovery work again.
func TestRecoverFailsBeyondMAXARCH(t *testing.T) {
	spec := smallSpec()
	spec.MaxArchives = 10
	fx := newFixture(t, spec)
	fx.putMessages("QM01", 1, 10)
	fx.backUp()
	for range 11 {
		fx.mustRun("QM02", "ARCHIVE LOG")
	}
	fx.mustFindFile("MQ.QM02.ARC1.*.A0000001") // the file exists, but the BSDS no longer lists it
	fx.check(fx.FailStructure("APP1"))
	fx.expectFailure("QMBK", "RECOVER CFSTRUCT(APP1)", "QMGR QM02", "older than every log data set")

	fx.mustRun("QMBK", "RECOVER CFSTRUCT(APP1) TYPE(PURGE)")
	fx.putMessages("QM01", 2, 10)
	fx.mustRun("QMBK", "BACKUP CFSTRUCT(APP1) EXCLINT(600)") // the 600 excluded seconds must not reach back before the purge
	fx.advanceMinutes(1)
	fx.check(fx.FailStructure("APP1"))
	fx.mustRun("QMBK", "RECOVER CFSTRUCT(APP1)")
	fx.wantDepth(2)
}

func TestAutomaticRecoveryRunsOnlyWithRECAUTO(t *testing.T) {
	fx := newFixture(t, smallSpec())
	fx.putMessages("QM01", 2, 10)
	fx.check(fx.FailStructure("APP1"))
	fx.advanceMinutes(5)
	fx.mustRun("QM01", "DISPLAY CFSTATUS(APP1)", "STATUS(FAILED)")
	fx.mustRun("QM01", "ALTER CFSTRUCT(APP1) RECAUTO(YES)")
	fx.advanceMinutes(1)
	fx.wantSyslog("QM01", "CSQE153I", "CSQE131I")
	fx.wantDepth(2)
}

// While log offload (archiving) is stopped, the active logs fill up and puts fail. Once
// offload resumes, puts succeed again and no accepted message is lost.
func TestFullLogRejectsPutsUntilOffloadResumes(t *testing.T) {
	fx := newFixture(t, smallSpec())
	fx.check(fx.SetOffload("QM01", false))
	accepted := 0
	for ; fx.tryPut("QM01", "Q", 2000) == nil; accepted++ {
	}
	if err := fx.tryPut("QM01", "Q", 2000); !errors.Is(err, ErrLogFull) {
		t.Fatalf("put with a full log: got %v, want ErrLogFull", err)
	}
	fx.wantSyslog("QM01", "CSQJ110E +QM01 LAST COPY1 ACTIVE LOG DATA SET IS 50 PERCENT FULL", "CSQJ111A")
	fx.mustRun("QM01", "DISPLAY LOG", "Full logs to offload - 6 of 6")
	fx.expectFailure("QM01", "ARCHIVE LOG", "CSQJ319I")
	fx.check(fx.SetOffload("QM01", true))
	fx.putMessages("QM01", 1, 2000)
	fx.check(fx.FailStructure("APP1"))
	fx.mustRun("QM01", "RECOVER CFSTRUCT(APP1)")
	fx.wantDepth(accepted + 1)
}

// A stand-alone queue manager that restarts from an old copy of its page set (PSID00)
// needs the archive logs written since that copy was made.
func TestStandAloneRestartsFromPageSetBackup(t *testing.T) {
	fx := newFixture(t, Spec{Name: "CSQ1", LogSize: 64 << 10, ActiveLogs: 2})
	fx.expectFailure("CSQ1", "BACKUP CFSTRUCT(*)", "CSQN136E")
	restorePageSet := fx.saveCopy("MQ.CSQ1.PSID00")
	fx.putMessages("CSQ1", 100, 4000)
	fx.mustRun("CSQ1", "STOP QMGR")
	restoreArchive := fx.saveCopy("MQ.CSQ1.ARC1.*.A0000001")
	fx.check(errors.Join(os.Remove(fx.mustFindFile("MQ.CSQ1.ARC1.*.A0000001")), os.Remove(fx.mustFindFile("MQ.CSQ1.ARC2.*.A0000001"))))
	fx.mustRun("CSQ1", "START QMGR") // restart from the current page set does not need the deleted archive log
	fx.check(fx.Crash("CSQ1"))
	restorePageSet()
	fx.expectFailure("CSQ1", "START QMGR", "CSQJ077E", "A0000001 not found")
	restoreArchive()
	fx.mustRun("CSQ1", "START QMGR")
	fx.wantDepth(100)
}

// A member survives the loss of one copy of its bootstrap data set (BSDS) and of its
// active log. Without either copy of the BSDS, both its restart and a structure recovery
// fail.
func TestLostBSDSAndActiveLogCopies(t *testing.T) {
	fx := newFixture(t, smallSpec())
	fx.putMessages("QM01", 3, 10)
	fx.reopenAfter(func() {
		fx.check(errors.Join(os.Remove(fx.mustFindFile("MQ.QM01.BSDS01")), os.Remove(fx.mustFindFile("MQ.QM01.LOGCOPY1.DS01"))))
	})
	fx.putMessages("QM01", 1, 10)
	restore := fx.saveCopy("MQ.QM01.BSDS02")
	fx.reopenAfter(func() { fx.check(os.Remove(fx.mustFindFile("MQ.QM01.BSDS02"))) })
	if m := fx.observe().Members[0]; m.Status != zos.MemberFailed || m.BSDS != nil {
		t.Errorf("without a BSDS: got member %+v, want a failed member with no BSDS report", m)
	}
	fx.expectFailure("QM01", "START QMGR", "CSQJ077E")
	fx.check(fx.FailStructure("APP1"))
	fx.expectFailure("QM02", "RECOVER CFSTRUCT(APP1)", "MQ.QM01.BSDS02")
	restore()
	fx.mustRun("QM02", "RECOVER CFSTRUCT(APP1)")
	fx.wantDepth(4)
}

// A log record sequence number (LRSN) is derived from the clock. After a power failure,
// new LRSNs must still be higher than all logged ones.
func TestLRSNIncreasesAfterPowerFailure(t *testing.T) {
	fx := newFixture(t, smallSpec())
	fx.putMessages("QM02", 50, 10) // the clock stands still, so the LRSN runs ahead of it
	last := fx.LRSN
	fx.Abandon()
	var err error
	fx.Group, err = Open(fx.options())
	fx.check(errors.Join(err, fx.Resume()))
	if next := fx.nextLRSN(); next <= last {
		t.Errorf("the next LRSN is %X, want more than %X", next, last)
	}
}

// After a power failure, copy 1 of the active log lacks the last records. The restart
// must use copy 2, which has them.
func TestRestartUsesTheLongerLogCopy(t *testing.T) {
	fx := newFixture(t, smallSpec())
	loseTail := fx.saveCopy("MQ.QM01.LOGCOPY1.DS01")
	fx.putMessages("QM01", 3, 10)
	fx.Abandon()
	loseTail()
	var err error
	fx.Group, err = Open(fx.options())
	fx.check(errors.Join(err, fx.Resume()))
	fx.mustRun("QM01", "START QMGR")
	fx.mustRun("QM01", "RECOVER CFSTRUCT(APP1)")
	fx.wantDepth(3)
}
