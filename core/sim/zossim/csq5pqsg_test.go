package zossim

import (
	"errors"
	"strings"
	"testing"
)

// runUtility runs CSQ5PQSG on QSG1. It checks the return code and that the output contains
// every string in want.
func (f *fixture) runUtility(function string, wantCode int, want ...string) string {
	f.t.Helper()
	lines, code, err := f.RunCSQ5PQSG(function + ",QSG1,DSGP,DB2P")
	output := strings.Join(lines, "\n")
	if f.check(err); code != wantCode {
		f.t.Fatalf("got return code %d, want %d:\n%s", code, wantCode, output)
	}
	f.wantContains(output, want...)
	return output
}

func TestAddRestoresXCFEntry(t *testing.T) {
	fx := newFixture(t, smallSpec())
	fx.putMessages("QM02", 1, 100)
	fx.Abandon()
	var err error
	fx.Group, err = Open(fx.options())
	fx.check(errors.Join(err, fx.Resume()))
	fx.member("QM01").NoXCFEntry, fx.member("QM02").NoXCFEntry = true, true

	fx.expectFailure("QM01", "START QMGR", "ADD QMGR")
	fx.runUtility("ADD QMGR,QM01", 4, "CSQU566I", "CSQU546E", "return code=4")
	fx.mustRun("QM01", "START QMGR", "CSQJ077E")
	fx.expectFailure("QM01", "RECOVER CFSTRUCT(APP1)")
	fx.runUtility("ADD QMGR,QM02", 4)
	fx.mustRun("QM02", "START QMGR")
	fx.mustRun("QM01", "RECOVER CFSTRUCT(APP1)")
	fx.wantDepth(1)
}

func TestRemoveKeepsWhatRecoveryNeeds(t *testing.T) {
	fx := newFixture(t, smallSpec())
	fx.putMessages("QM01", 1, 64<<10)
	fx.check(fx.Crash("QM01"))
	fx.backUp()
	fx.runUtility("REMOVE QMGR,QM01", 8, "CSQU540E") // it did not end normally
	fx.mustRun("QM01", "START QMGR")
	fx.mustRun("QM01", "STOP QMGR")
	fx.runUtility("REMOVE QMGR,QM01", 8, "CSQU587E") // its SMDS holds a body
	fx.mustRun("QMBK", "STOP QMGR")
	fx.runUtility("REMOVE QMGR,QMBK", 8, "CSQU540E") // its log holds the backup
	_, err := fx.Connect("QM02").Get(t.Context(), "Q")
	fx.check(err)
	fx.runUtility("REMOVE QMGR,QM01", 0)
	fx.reopenAfter(func() {})
	fx.mustRun("QM02", "DISPLAY GROUP", "QM02   2", "QMBK   3")
	fx.check(fx.FailStructure("APP1"))
	fx.mustRun("QM02", "RECOVER CFSTRUCT(APP1)")
	fx.wantDepth(0)
	fx.mustRun("QM02", "STOP QMGR")
	fx.runUtility("REMOVE QMGR,QM02", 8, "CSQU540E") // only its log has the get
}

func TestRemoveAndAddGroup(t *testing.T) {
	fx := newFixture(t, smallSpec())
	fx.runUtility("ADD QSG", 8, "CSQU536E")
	for _, name := range fx.Spec.QueueManagers() {
		fx.runUtility("REMOVE QSG", 8, "CSQU529E")
		fx.mustRun(name, "STOP QMGR")
		fx.runUtility("REMOVE QMGR,"+name, 0)
		fx.reopenAfter(func() {})
	}
	fx.runUtility("REMOVE QSG", 0)
	fx.runUtility("ADD QMGR,QM02", 8, "CSQU547E")
	fx.runUtility("ADD QSG", 0)
	fx.runUtility("ADD QMGR,QM02", 0)
	fx.mustRun("QM02", "START QMGR")
	fx.putMessages("QSG1", 1, 64<<10)
	fx.wantDepth(1)
}
