package zossim

import (
	"errors"
	"strings"
	"testing"
)

// operate enters a console command, which must end with wantErr and print every string in
// want.
func (f *fixture) operate(wantErr error, text string, want ...string) {
	f.t.Helper()
	lines, err := f.Console(text)
	got := strings.Join(lines, "\n")
	if !errors.Is(err, wantErr) {
		f.t.Fatalf("%s: got error %v, want %v:\n%s", text, err, wantErr, got)
	}
	f.wantContains(got, want...)
}

func TestOldStructuresPreventStart(t *testing.T) {
	fx := newFixture(t, smallSpec())
	fx.putMessages("QM02", 3, 100)
	fx.check(fx.Crash("QSG1"))
	fx.check(fx.LeaveOldStructures())
	fx.reopenAfter(func() {})
	for _, name := range []string{"QSG1APP1", "QSG1CSQSYSAPPL", "QSG1CSQ_ADMIN"} {
		fx.operate(ErrCommandFailed, "+QM01 START QMGR", "CSQE029E", strings.TrimPrefix(name, "QSG1"))
		fx.operate(ErrCommandFailed, "SETXCF FORCE,STRUCTURE,STRNAME="+name, "REJECTED")
		fx.operate(nil, "SETXCF FORCE,CONNECTION,STRNAME="+name+",CONNAME=ALL")
		fx.operate(nil, "SETXCF FORCE,STRUCTURE,STRNAME="+name, "IXC353I", "COMPLETED")
	}
	fx.operate(nil, "+QM01 START QMGR", "completed for QM02", "completed for QMBK")
	fx.operate(nil, "+QM01 RECOVER CFSTRUCT(APP1)")
	fx.wantDepth(3)
}

// After a power failure, one member is enough to find the in-doubt work of all.
func TestFirstMemberRebuildsAdminStructure(t *testing.T) {
	fx := newFixture(t, smallSpec())
	fx.mustRun("QM02", "DEFINE QLOCAL(PRIVATE)")
	fx.check(fx.tryPut("QM02", "PRIVATE", 100))
	u, err := fx.Connect("QM02").Begin("")
	fx.check(err)
	_, err = u.Get(t.Context(), "PRIVATE")
	fx.check(errors.Join(err, u.Prepare(t.Context(), nil)))
	fx.mustRun("QM02", "ARCHIVE LOG") // takes a checkpoint after the prepare record
	fx.Abandon()
	fx.reopenAfter(func() {})
	fx.operate(nil, "D XCF,STR,STRNAME=QSG1CSQ_ADMIN", "NOT ALLOCATED")
	fx.operate(nil, "+QM01 START QMGR")
	if _, err := fx.Connect("QM01").Unit(u.Number()); err != nil {
		t.Errorf("the in-doubt unit of QM02 was not rebuilt: %v", err)
	}
}
