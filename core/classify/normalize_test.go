package classify

import (
	"testing"

	"github.com/mqhk/mqhk/core/mq"
)

func TestFold(t *testing.T) {
	if got := Fold("  dis\tqmgr \n 'a  b' "); got != "DIS QMGR 'A B'" {
		t.Errorf("Fold = %q, want upper case with single blanks", got)
	}
}

// VerbObject reduces a command to its verb and object, and IsVerbObject reports whether
// the command consists of nothing else. In each case, text is the command and verbObject
// the expected result.
func TestVerbObject(t *testing.T) {
	tests := []struct {
		language         mq.Language
		text, verbObject string
		isVerbObject     bool
	}{
		{mq.MQSC, "DISPLAY QMSTATUS", "DISPLAY QMSTATUS", true},
		{mq.MQSC, "dis qmstatus all", "DISPLAY QMSTATUS", false},
		{mq.MQSC, "DIS QMSTATUS TYPE(QMGR) LOG", "DISPLAY QMSTATUS", false},
		{mq.MQSC, "DIS Q(A) CURDEPTH", "DISPLAY QUEUE", false},
		{mq.MQSC, "DISPLAY CFSTATUS TYPE(BACKUP)", "DISPLAY CFSTATUS TYPE(BACKUP)", true},
		{mq.MQSC, "DISPLAY CFSTATUS(X) TYPE(backup)", "DISPLAY CFSTATUS TYPE(BACKUP)", false},
		{mq.MQSC, "DISPLAY CFSTATUS(X)", "DISPLAY CFSTATUS", false},
		{mq.MQSC, "DISPLAY", "", false},
		{mq.MQSC, "FOO BAR", "", false},
		{mq.SQL, "QSYS2.JOURNAL_INFO JOURNAL_LIBRARY='X'", "QSYS2.JOURNAL_INFO", false},
		{mq.SQL, "journal_info", "QSYS2.JOURNAL_INFO", true},
		{mq.DB2, "ADMIN_B_STRBACKUP", "CSQ.ADMIN_B_STRBACKUP", true},
		{mq.SQL, "SELECT 1", "", false},
		{mq.CL, "WRKJRNA JRN(A/B) OUTPUT(*PRINT)", "WRKJRNA", false},
		{mq.CL, "DSPMQMVER", "DSPMQMVER", true},
		{mq.CTL, "dspmq -m QM1", "DSPMQ", false},
		{mq.CTL, "dspmq", "DSPMQ", true},
		{mq.IDCAMS, "LISTC ENT(A)", "LISTCAT", false},
		{mq.IDCAMS, "LISTCAT", "LISTCAT", true},
		{mq.MVS, "D XCF,STRUCTURE", "DISPLAY XCF", false},
		{mq.MVS, "D XCF", "DISPLAY XCF", true},
		{mq.LogDir, "/var/mqm", "", false},
		{mq.Store, "", "", false},
	}
	for _, test := range tests {
		if form := VerbObject(test.language, test.text); form != test.verbObject {
			t.Errorf("%s %q: VerbObject = %q, want %q", test.language, test.text, form, test.verbObject)
		}
		if got := IsVerbObject(test.language, test.text); got != test.isVerbObject {
			t.Errorf("%s %q: IsVerbObject = %v, want %v", test.language, test.text, got, test.isVerbObject)
		}
	}
}
