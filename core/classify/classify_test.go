package classify

import (
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/mq"
)

// classified is what a text should be; for Unknown, a part of the error.
type classified struct {
	language mq.Language
	text     string
	class    Class
	verb     Verb
	why      string
}

func (c classified) check(t *testing.T) {
	t.Helper()
	class, verb, err := Classify(c.language, c.text)
	if class != c.class || (class == Unknown) != (err != nil) {
		t.Errorf("%s %q: %v, %v; want %v", c.language, c.text, class, err, c.class)
		return
	}
	if err != nil && !strings.Contains(err.Error(), c.why) {
		t.Errorf("%s %q: %v; want %q", c.language, c.text, err, c.why)
	}
	if class != Unknown && verb != c.verb {
		t.Errorf("%s %q: verb %q, want %q", c.language, c.text, verb, c.verb)
	}
}

func TestClassifyMQSC(t *testing.T) {
	for _, test := range []classified{
		{mq.MQSC, "DISPLAY QMSTATUS ALL", Display, "DISPLAY QMSTATUS", ""},
		{mq.MQSC, "dis q(*) where(curdepth gt 0)", Display, "DISPLAY QUEUE", ""},
		{mq.MQSC, "DISP CFSTATUS(APPL1) TYPE(BACKUP)", Display, "DISPLAY CFSTATUS", ""},
		{mq.MQSC, "* which log\nDIS QMSTATUS +\n   RECLOG -\nMEDIALOG;\n", Display, "DISPLAY QMSTATUS", ""},
		{mq.MQSC, "DISPLAY QUEUE('SET LOG ARCHIVED(X)')", Display, "DISPLAY QUEUE", ""},
		{mq.MQSC, "DISPLAY QUEUE('DLTJRNRCV')", Display, "DISPLAY QUEUE", ""},
		{mq.MQSC, "DISPLAY QMSTATUS LOG", Display, "DISPLAY QMSTATUS", ""},
		{mq.MQSC, "DISPLAY CONN(*) TYPE(CONN) UOWLOG UOWLOGDA UOWLOGTI UOWSTATE WHERE(UOWSTATE EQ ACTIVE)", Display, "DISPLAY CONN", ""},
		{mq.MQSC, "DISPLAY QSTATUS(*) MEDIALOG", Display, "DISPLAY QSTATUS", ""},
		{mq.MQSC, "DISPLAY QLOCAL(*) IMGRCOVQ CURDEPTH", Display, "DISPLAY QLOCAL", ""},
		{mq.MQSC, "DISPLAY QMGR IMGSCHED IMGINTVL IMGLOGLN", Display, "DISPLAY QMGR", ""},
		{mq.MQSC, "PING QMGR", Change, "PING QMGR", ""},
		{mq.MQSC, "ALT QL(A) DESCR('x')", Change, "ALTER QLOCAL", ""},
		{mq.MQSC, "BACKUP CFSTRUCT(APPL1) EXCLINT(30)", Change, "BACKUP CFSTRUCT", ""},
		{mq.MQSC, "ARC LOG", Change, "ARCHIVE LOG", ""},
		{mq.MQSC, "START SMDSCONN(*) CFSTRUCT(APPSTR1)", Change, "START SMDSCONN", ""},
		{mq.MQSC, "ALTER SMDS(QMA1) CFSTRUCT(A) DSEXPAND(YES)", Change, "ALTER SMDS", ""},
		{mq.MQSC, "STOP CHANNEL(A)", Change, "STOP CHANNEL", ""},
		{mq.MQSC, "RESET QMGR TYPE(ADVANCELOG)", Change, "RESET QMGR", ""},
		{mq.MQSC, "SUSPEND QMGR FACILITY(DB2)", Change, "SUSPEND QMGR", ""},
		{mq.MQSC, "SET LOG ARCHIVED(S0000001.LOG)", Release, "SET LOG", ""},
		{mq.MQSC, "set +\nlog archi-\nved('S0000001.LOG')", Release, "SET LOG", ""},
		{mq.MQSC, "RESET QMGR TYPE(ARCHLOG) ARCHIVED(S0000001.LOG)", Never, "RESET QMGR", ""},
		{mq.MQSC, "RESET QMGR TYPE(ADVANCELOG) TYPE(ARCHLOG) ARCHIVED(S0000001.LOG)", Never, "RESET QMGR", ""},
		{mq.MQSC, "RESET QMGR TYPE('archlog')", Never, "RESET QMGR", ""},
		{mq.MQSC, "RESET QMGR TYPE(STATISTICS) TYPE(ARCHLOG)", Never, "RESET QMGR", ""},
		{mq.MQSC, "RECOVER CFSTRUCT(A)", Never, "RECOVER CFSTRUCT", ""},
		{mq.MQSC, "REC CFSTRUCT(A) TYPE(PURGE)", Never, "RECOVER CFSTRUCT", ""},
		{mq.MQSC, "RESET CFSTRUCT(A) ACTION(FAIL)", Never, "RESET CFSTRUCT", ""},
		{mq.MQSC, "RESET SMDS(*) CFSTRUCT(A) ACCESS(DISABLED)", Never, "RESET SMDS", ""},
		{mq.MQSC, "STOP SMDSCONN(*) CFSTRUCT(A)", Never, "STOP SMDSCONN", ""},
		{mq.MQSC, "SUS QMGR LOG", Never, "SUSPEND QMGR", ""},
		{mq.MQSC, "RESUME QMGR LOG", Never, "RESUME QMGR", ""},

		{mq.MQSC, "DIS QMGR\nALTER QMGR", Unknown, "", "a second command"},
		{mq.MQSC, "DIS QMGR; SET LOG ARCHIVED(A)", Unknown, "", "a second command"},
		{mq.MQSC, "DIS QMGR,, ALTER QMGR", Unknown, "", "a keyword was expected"},
		{mq.MQSC, "DIS QMGR +\n\n\n DESCR", Unknown, "", "a second command"},
		{mq.MQSC, "DIS QMGR\rALTER QMGR", Unknown, "", "a control character"},
		{mq.MQSC, "DIS QMGR +\n* a comment\nALTER", Unknown, "", "a comment line"},
		{mq.MQSC, "DIS QMGR +\n\nALTER QMGR", Unknown, "", "a second command"},
		{mq.MQSC, "DIS QUEUE(DLTJRNRCV)", Unknown, "", "DLTJRNRCV"},
		{mq.MQSC, "DI QMGR", Unknown, "", "the verb DI is not known"},
		{mq.MQSC, "RES CFSTRUCT(A)", Unknown, "", "the verb RES is not known"},
		{mq.MQSC, "END", Unknown, "", "the verb END is not known"},
		{mq.MQSC, "DISPLAY", Unknown, "", "of nothing"},
		{mq.MQSC, "+CSQ1 DIS QMGR", Unknown, "", "a keyword was expected"},
		{mq.MQSC, "DIS QMGR | rm x", Unknown, "", "a keyword was expected"},
		{mq.MQSC, "RESET QMGR", Unknown, "", "a type that is not known"},
		{mq.MQSC, "RESET CFSTR(A)", Unknown, "", "in no table"},
		{mq.MQSC, "SET LOG MAXARCH(10)", Unknown, "", "archive logs"},
		{mq.MQSC, "DELETE CFSTRUCT(A)", Unknown, "", "backups"},
		{mq.MQSC, "ALTER CFSTRUCT(A) RECOVER(NO)", Unknown, "", "what a recovery depends on"},
		{mq.MQSC, "ALTER QMGR IMGRCOVQ('No')", Unknown, "", "what a recovery depends on"},
		{mq.MQSC, "", Unknown, "", "there is no command"},
	} {
		test.check(t)
	}
}

func TestClassifyCL(t *testing.T) {
	for _, test := range []classified{
		{mq.CL, "DSPJRNRCVA JRNRCV(QMTEST/AMQA000007)", Display, "DSPJRNRCVA", ""},
		{mq.CL, "wrkjrna jrn(qmtest/amqajrn) /* the +\n directory */ output(*print) +\n  detail(*rcvdir)", Display, "WRKJRNA", ""},
		{mq.CL, "QSYS/DSPOBJD OBJ(QMTEST/*ALL) OBJTYPE(*JRNRCV)", Display, "DSPOBJD", ""},
		{mq.CL, "DSPF STMF('/QSYS.LIB/DLTJRNRCV.LIB/A.USRSPC')", Display, "DSPF", ""},
		{mq.CL, "DSPMQMSTS MQMNAME(ORDERS) OUTPUT(*PRINT)", Display, "DSPMQMSTS", ""},
		{mq.CL, "CHKOBJ OBJ(A/AMQJRNINF) OBJTYPE(*USRSPC) AUT(*USE)", Display, "CHKOBJ", ""},
		{mq.CL, "DSPUSRPRF USRPRF(*CURRENT) TYPE(*BASIC) OUTPUT(*PRINT)", Display, "DSPUSRPRF", ""},
		{mq.CL, "CHGJRN JRN(QMTEST/AMQAJRN) JRNRCV(*GEN)", Change, "CHGJRN", ""},
		{mq.CL, "RCDMQMIMG OBJ(*ALL) OBJTYPE(*ALL) MQMNAME('Orders') DSPJRNDTA(*YES)", Change, "RCDMQMIMG", ""},
		{mq.CL, "SAVOBJ OBJ(A) LIB(B) DEV(*SAVF) OBJTYPE(*JRNRCV) SAVF(C/D) STG(*KEEP)", Change, "SAVOBJ", ""},
		{mq.CL, "CRTSAVF FILE(A/B)", Change, "CRTSAVF", ""},
		{mq.CL, "DLTJRNRCV JRNRCV(A/B)", Release, "DLTJRNRCV", ""},
		{mq.CL, "X: mylib/dltjrnrcv A/B", Release, "DLTJRNRCV", ""},
		{mq.CL, "DLT+\n   JRNRCV A/B", Release, "DLTJRNRCV", ""},
		{mq.CL, "SAVOBJ OBJ(A) LIB(B) DEV(*SAVF) STG(*FREE)", Release, "SAVOBJ", ""},
		{mq.CL, "SAVOBJ OBJ(A) LIB(B) DEV(*SAVF) STG('*free')", Release, "SAVOBJ", ""},
		{mq.CL, "CHGJRN JRN(A/B) DLTRCV(*YES)", Release, "CHGJRN", ""},
		{mq.CL, "DLTOBJ OBJ(A/AMQA*) OBJTYPE(*JRNRCV)", Release, "DLTOBJ", ""},
		{mq.CL, "RCRMQMOBJ OBJ(*ALL) OBJTYPE(*ALL)", Never, "RCRMQMOBJ", ""},

		{mq.CL, "DSPLIB A\nDLTJRNRCV A/B", Unknown, "", "a second command"},
		{mq.CL, "DSPLIB A\u0085DLTJRNRCV A/B", Unknown, "", "a control character"},
		{mq.CL, "DSPLIB A;DLTJRNRCV A/B", Unknown, "", "a blank is missing"},
		{mq.CL, "CALL QCMDEXC ('DLTJRNRCV A/B' 13)", Unknown, "", "DLTJRNRCV in it lets a log piece go"},
		{mq.CL, "SBMJOB CMD(DLTJRNRCV JRNRCV(A/B))", Unknown, "", "DLTJRNRCV in it"},
		{mq.CL, "CALL PGM(MYLIB/NIGHTLY)", Unknown, "", "runs another command, which is not read"},
		{mq.CL, "QSH CMD('rm /QSYS.LIB/A.LIB/B.JRNRCV')", Unknown, "", "RM in it"},
		{mq.CL, "STRQSH CMD('system dltjrnrcv')", Unknown, "", "DLTJRNRCV in it"},
		{mq.CL, "RUNSQL SQL('call systools.delete_old_journal_receivers()')", Unknown, "", "DELETE_OLD_JOURNAL_RECEIVERS in it"},
		{mq.CL, "STRPASTHR RMTLOCNAME(B)", Unknown, "", "runs another command"},
		{mq.CL, "MYLIB/DSPLIB A", Unknown, "", "only the system's own"},
		{mq.CL, "DSPLIB DLTJRNRCV", Unknown, "", "DLTJRNRCV stands outside quotes"},
		{mq.CL, "DSPLIB LIB(A) /* DLTJRNRCV */", Unknown, "", "DLTJRNRCV stands outside quotes"},
		{mq.CL, "DSPFANCY A", Unknown, "", "in no table"},
		{mq.CL, "WRKJRNA JRN(A/B)", Unknown, "", "needs a screen"},
		{mq.CL, "DSPOBJD OBJ(A/B) OUTPUT(*OUTFILE) OUTFILE(A/C)", Unknown, "", "show without writing"},
		{mq.CL, "DSPOBJD A/B *PGM *FULL '*outfile'", Unknown, "", "writes what it shows"},
		{mq.CL, "DSPOBJD OBJ(A/B) OBJTYPE(*USRSPC) DETAIL(*USRSPC)", Unknown, "", "writes what it shows"},
		{mq.CL, "GRTOBJAUT OBJ(A/B) OBJTYPE(*LIB) USER(C) AUT(*USE)", Unknown, "", "in no table"},
		{mq.CL, "DSPOBJD OBJ(&X)", Unknown, "", "whose value is not known"},
		{mq.CL, "SAVOBJ OBJ(A) LIB(B) DEV(*SAVF) STG(X'5CC6D9C5C5')", Unknown, "", "whose value is not known"},
		{mq.CL, "SAVOBJ OBJ(A) LIB(B) DEV(*SAVF) CLEAR(*ALL)", Unknown, "", "CLEAR, which is in no table"},
		{mq.CL, "CHGJRN JRN(A/B) JRNSTATE(*INACTIVE)", Unknown, "", "JRNSTATE, which is in no table"},
		{mq.CL, "CHGJRN A/B *GEN", Unknown, "", "without a keyword"},
		{mq.CL, "DSPJRN A/B", Unknown, "", "message bodies"},
		{mq.CL, "ENDMQM MQMNAME(A)", Unknown, "", "ends the queue manager"},
		{mq.CL, "?DSPLIB", Unknown, "", "prompting"},
	} {
		test.check(t)
	}
}

func TestClassifyMainframe(t *testing.T) {
	for _, test := range []classified{
		{mq.IDCAMS, "LISTCAT ENTRIES('CSQ1.ARCHLOG1.A0000001') ALL", Display, "LISTCAT", ""},
		{mq.IDCAMS, "  listc lvl(CSQ1) -\n    /* the archive logs */ -\n  all\n", Display, "LISTCAT", ""},
		{mq.IDCAMS, "DELETE 'CSQ1.ARCHLOG1.A0000001' PURGE", Unknown, "", "is no keyword"},
		{mq.IDCAMS, "DELETE (CSQ1.ARCHLOG1.A0000001) PURGE", Release, "DELETE", ""},
		{mq.IDCAMS, "DEL(CSQ1.ARCHLOG1.A0000001)", Release, "DELETE", ""},
		{mq.IDCAMS, "LISTCAT ALL\n DELETE (A)", Unknown, "", "a second command in line 2"},
		{mq.IDCAMS, "LISTCAT ALL -\n DELETE (A)", Unknown, "", "DELETE, which is in no table"},
		{mq.IDCAMS, "LISTCAT ALL" + strings.Repeat(" ", 62) + "-\n NAME", Unknown, "", "longer than 72"},
		{mq.IDCAMS, "LISTCAT ALL; DELETE (A)", Unknown, "", "is no keyword"},
		{mq.IDCAMS, "LISTCAT ALL\x85 DELETE (A)", Unknown, "", "not UTF-8"},
		{mq.IDCAMS, "LISTCAT ALL OUTFILE(DD1)", Unknown, "", "OUTFILE, which is in no table"},
		{mq.IDCAMS, "LISTCAT /* ALL", Unknown, "", "is no keyword"},
		{mq.IDCAMS, "REPRO INFILE(A) OUTFILE(B)", Unknown, "", "in no table"},
		{mq.IDCAMS, "LISTCAT ENT('A(B)') ALL", Unknown, "", "not plain"},
		{mq.IDCAMS, " ", Unknown, "", "there is no command"},

		{mq.MVS, "D XCF,STRUCTURE,STRNAME=QSG1*", Display, "DISPLAY XCF", ""},
		{mq.MVS, "display grs,res=(SYSZCSQE,*)", Display, "DISPLAY GRS", ""},
		{mq.MVS, "SETXCF FORCE,STRUCTURE,STRNAME=QSG1APPL1", Never, "SETXCF FORCE", ""},
		{mq.MVS, "R 12,Y", Never, "REPLY 12", ""},
		{mq.MVS, "SETXCF START,REALLOCATE", Unknown, "", "in no table"},
		{mq.MVS, "RO *ALL,D T", Unknown, "", "runs another command"},
		{mq.MVS, "S MYJOB", Unknown, "", "runs another command"},
		{mq.MVS, "D T\nR 1,Y", Unknown, "", "line end"},
		{mq.MVS, "D T\x85R 1,Y", Unknown, "", "not UTF-8"},
		{mq.MVS, "D T;R 1,Y", Unknown, "", "a semicolon"},
		{mq.MVS, "D", Unknown, "", "in no table"},
		{mq.MVS, "+CSQ1 DIS QMGR", Unknown, "", "no console command"},

		{mq.Job, "CSQJU004", Display, "JOB", ""},
		{mq.Job, "CSQ5PQSG VERIFY QSG", Display, "JOB", ""},
		{mq.Job, "CSQ5PQSG FORCE QMGR", Never, "JOB", ""},
		{mq.Job, "CSQJU003 HIGHRBA", Unknown, "", "changes the BSDS"},
		{mq.Job, "highrba", Never, "JOB", ""},
	} {
		test.check(t)
	}
}

func TestClassifyOthers(t *testing.T) {
	for _, test := range []classified{
		{mq.SQL, "QSYS2.JOURNAL_INFO", Display, "QSYS2.JOURNAL_INFO", ""},
		{mq.SQL, "journal_info journal_library='QMTEST'", Display, "QSYS2.JOURNAL_INFO", ""},
		{mq.DB2, "ADMIN_B_STRBACKUP STRUCTNAME='APPL1'", Display, "CSQ.ADMIN_B_STRBACKUP", ""},
		{mq.SQL, "X A='DLTJRNRCV'", Display, "QSYS2.X", ""},
		{mq.SQL, "SELECT * FROM QSYS2.JOURNAL_INFO", Unknown, "", "begins a statement"},
		{mq.SQL, "CALL QSYS2.QCMDEXC('DLTJRNRCV A/B')", Unknown, "", "begins a statement"},
		{mq.SQL, "QSYS2.QCMDEXC", Unknown, "", "does more than show"},
		{mq.SQL, "SYSTOOLS.DELETE_OLD_JOURNAL_RECEIVERS", Unknown, "", "does more than show"},
		{mq.SQL, "HR.SALARIES", Unknown, "", "the schema HR"},
		{mq.DB2, "QSYS2.JOURNAL_INFO", Unknown, "", "the schema QSYS2"},
		{mq.DB2, "CSQ.ADMIN_MSGS_BAUX1", Unknown, "", "message bodies"},
		{mq.SQL, "QSYS2.DLTJRNRCV", Unknown, "", "DLTJRNRCV"},
		{mq.LogDir, "/var/mqm/log/QM1/active", Display, "LOGDIR", ""},
		{mq.File, "/var/mqm/qmgrs/QM1/qm.ini\nrm", Unknown, "", "line end"},
		{mq.UsrSpc, "QMTEST/AMQJRNINF\x00", Unknown, "", "control character"},
		{mq.Space, "/var/mqm", Display, "SPACE", ""},
		{mq.Syslog, "CSQE121I", Display, "SYSLOG", ""},
		{mq.Store, "", Display, "STORE", ""},
		{mq.Note, "", Display, "NOTE", ""},
		{mq.HoldOn, "", Display, "HOLD", ""},
		{mq.History, "", Display, "HISTORY", ""},
		{"COBOL", "DISPLAY X", Unknown, "", "no language"},
		{mq.CL, "DSPLIB '" + strings.Repeat("x", maxText) + "'", Unknown, "", "more than 32702"},
	} {
		test.check(t)
	}
}

// Every language has a rule.
func TestClassifyKnowsEveryLanguage(t *testing.T) {
	for _, language := range mq.Languages() {
		if _, _, err := Classify(language, "?"); err != nil && strings.Contains(err.Error(), "no language") {
			t.Errorf("%s has no rule", language)
		}
	}
}

func FuzzClassify(f *testing.F) {
	for _, seed := range []string{
		"DISPLAY QMSTATUS ALL", "SET LOG ARCHIVED(S0000001.LOG)", "WRKJRNA JRN(A/B) OUTPUT(*PRINT)", "DSPLIB A /* ' */ DLTJRNRCV",
		"dspmq -m 'QM1'", "LISTCAT ENT('A') - \n ALL", "D XCF,STR", "QSYS2.JOURNAL_INFO A='b''c' AND D='e'", "CSQJU004",
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		for _, language := range mq.Languages() {
			class, verb, err := Classify(language, text)
			if (class == Unknown) != (err != nil) || class != Unknown && verb == "" {
				t.Fatalf("%s: %v %q %v", language, class, verb, err)
			}
			if spoken(language) && class == Display && strings.Contains(outsideQuotes(text), "DLTJRNRCV") {
				t.Fatalf("%s: a display", language)
			}
			form := VerbObject(language, text)
			if OnlyVerbObject(language, text) && form == "" {
				t.Fatalf("%s: only the verb and object, but none", language)
			}
			if form != "" && VerbObject(language, form) != form {
				t.Fatalf("%s: %q is not a form of itself: %q", language, form, VerbObject(language, form))
			}
		}
		if folded := Fold(text); Fold(folded) != folded {
			t.Fatalf("%q folds again", folded)
		}
	})
}
