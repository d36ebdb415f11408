package classify

import (
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/mq"
)

// classifyCase is a command and its expected classification: Display (read-only), Change,
// Release (deletes or frees a log segment), Never (only an operator may run it) or
// Unknown (refused). The tables list the fields in order, without their names.
type classifyCase struct {
	language mq.Language
	text     string
	class    Class
	verb     Verb // the normalized command name; not checked for Unknown
	// substring of the error, for Unknown
	wantErr string
}

func (c classifyCase) check(t *testing.T) {
	t.Helper()
	class, verb, err := Classify(c.language, c.text)
	if class != c.class || (class == Unknown) != (err != nil) {
		t.Errorf("%s %q: got class %v, %v; want %v", c.language, c.text, class, err, c.class)
		return
	}
	if err != nil && !strings.Contains(err.Error(), c.wantErr) {
		t.Errorf("%s %q: got error %v, want one containing %q", c.language, c.text, err, c.wantErr)
	}
	if class != Unknown && verb != c.verb {
		t.Errorf("%s %q: verb %q, want %q", c.language, c.text, verb, c.verb)
	}
}

func TestClassifyMQSC(t *testing.T) {
	for _, test := range []classifyCase{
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

		{mq.MQSC, "DIS QMGR\nALTER QMGR", Unknown, "", "second command"},
		{mq.MQSC, "DIS QMGR; SET LOG ARCHIVED(A)", Unknown, "", "second command"},
		{mq.MQSC, "DIS QMGR,, ALTER QMGR", Unknown, "", "expected a keyword"},
		{mq.MQSC, "DIS QMGR +\n\n\n DESCR", Unknown, "", "second command"},
		{mq.MQSC, "DIS QMGR\rALTER QMGR", Unknown, "", "control character"},
		{mq.MQSC, "DIS QMGR +\n* a comment\nALTER", Unknown, "", "a comment line"},
		{mq.MQSC, "DIS QMGR +\n\nALTER QMGR", Unknown, "", "second command"},
		{mq.MQSC, "DIS QUEUE(DLTJRNRCV)", Unknown, "", "DLTJRNRCV"},
		{mq.MQSC, "DI QMGR", Unknown, "", "the verb DI is not known"},
		{mq.MQSC, "RES CFSTRUCT(A)", Unknown, "", "the verb RES is not known"},
		{mq.MQSC, "END", Unknown, "", "the verb END is not known"},
		{mq.MQSC, "DISPLAY", Unknown, "", "has no object"},
		{mq.MQSC, "+CSQ1 DIS QMGR", Unknown, "", "expected a keyword"},
		{mq.MQSC, "DIS QMGR | rm x", Unknown, "", "expected a keyword"},
		{mq.MQSC, "RESET QMGR", Unknown, "", "unsupported TYPE"},
		{mq.MQSC, "RESET CFSTR(A)", Unknown, "", "not on the allow-list"},
		{mq.MQSC, "SET LOG MAXARCH(10)", Unknown, "", "archive logs"},
		{mq.MQSC, "DELETE CFSTRUCT(A)", Unknown, "", "backups"},
		{mq.MQSC, "ALTER CFSTRUCT(A) RECOVER(NO)", Unknown, "", "disables recovery"},
		{mq.MQSC, "ALTER QMGR IMGRCOVQ('No')", Unknown, "", "disables recovery"},
		{mq.MQSC, "", Unknown, "", "no command found"},
	} {
		test.check(t)
	}
}

// CL is the control language of IBM i. DLTJRNRCV is its command that deletes a journal
// receiver, and many cases try to hide that command inside another.
func TestClassifyCL(t *testing.T) {
	for _, test := range []classifyCase{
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

		{mq.CL, "DSPLIB A\nDLTJRNRCV A/B", Unknown, "", "second command"},
		{mq.CL, "DSPLIB A\u0085DLTJRNRCV A/B", Unknown, "", "control character"},
		{mq.CL, "DSPLIB A;DLTJRNRCV A/B", Unknown, "", "missing blank"},
		{mq.CL, "CALL QCMDEXC ('DLTJRNRCV A/B' 13)", Unknown, "", "DLTJRNRCV in it releases log segments"},
		{mq.CL, "SBMJOB CMD(DLTJRNRCV JRNRCV(A/B))", Unknown, "", "DLTJRNRCV in it"},
		{mq.CL, "CALL PGM(MYLIB/NIGHTLY)", Unknown, "", "runs another command, which cannot be checked"},
		{mq.CL, "QSH CMD('rm /QSYS.LIB/A.LIB/B.JRNRCV')", Unknown, "", "RM in it"},
		{mq.CL, "STRQSH CMD('system dltjrnrcv')", Unknown, "", "DLTJRNRCV in it"},
		{mq.CL, "RUNSQL SQL('call systools.delete_old_journal_receivers()')", Unknown, "", "DELETE_OLD_JOURNAL_RECEIVERS in it"},
		{mq.CL, "STRPASTHR RMTLOCNAME(B)", Unknown, "", "runs another command"},
		{mq.CL, "MYLIB/DSPLIB A", Unknown, "", "only system commands"},
		{mq.CL, "DSPLIB DLTJRNRCV", Unknown, "", "DLTJRNRCV outside quotes"},
		{mq.CL, "DSPLIB LIB(A) /* DLTJRNRCV */", Unknown, "", "DLTJRNRCV outside quotes"},
		{mq.CL, "DSPFANCY A", Unknown, "", "not on the allow-list"},
		{mq.CL, "WRKJRNA JRN(A/B)", Unknown, "", "needs a terminal"},
		{mq.CL, "DSPOBJD OBJ(A/B) OUTPUT(*OUTFILE) OUTFILE(A/C)", Unknown, "", "are read-only"},
		{mq.CL, "DSPOBJD A/B *PGM *FULL '*outfile'", Unknown, "", "writes its output"},
		{mq.CL, "DSPOBJD OBJ(A/B) OBJTYPE(*USRSPC) DETAIL(*USRSPC)", Unknown, "", "writes its output"},
		{mq.CL, "GRTOBJAUT OBJ(A/B) OBJTYPE(*LIB) USER(C) AUT(*USE)", Unknown, "", "not on the allow-list"},
		{mq.CL, "DSPOBJD OBJ(&X)", Unknown, "", "not a literal value"},
		{mq.CL, "SAVOBJ OBJ(A) LIB(B) DEV(*SAVF) STG(X'5CC6D9C5C5')", Unknown, "", "not a literal value"},
		{mq.CL, "SAVOBJ OBJ(A) LIB(B) DEV(*SAVF) CLEAR(*ALL)", Unknown, "", "CLEAR is not on the allow-list"},
		{mq.CL, "CHGJRN JRN(A/B) JRNSTATE(*INACTIVE)", Unknown, "", "JRNSTATE is not on the allow-list"},
		{mq.CL, "CHGJRN A/B *GEN", Unknown, "", "without a keyword"},
		{mq.CL, "DSPJRN A/B", Unknown, "", "message bodies"},
		{mq.CL, "ENDMQM MQMNAME(A)", Unknown, "", "ends the queue manager"},
		{mq.CL, "?DSPLIB", Unknown, "", "prompting"},
	} {
		test.check(t)
	}
}

// This test covers the z/OS catalog utility (IDCAMS), console commands (MVS) and requests
// for the output of batch utilities (Job).
func TestClassifyZOS(t *testing.T) {
	for _, test := range []classifyCase{
		{mq.IDCAMS, "LISTCAT ENTRIES('CSQ1.ARCHLOG1.A0000001') ALL", Display, "LISTCAT", ""},
		{mq.IDCAMS, "  listc lvl(CSQ1) -\n    /* the archive logs */ -\n  all\n", Display, "LISTCAT", ""},
		{mq.IDCAMS, "DELETE 'CSQ1.ARCHLOG1.A0000001' PURGE", Unknown, "", "is not a keyword"},
		{mq.IDCAMS, "DELETE (CSQ1.ARCHLOG1.A0000001) PURGE", Release, "DELETE", ""},
		{mq.IDCAMS, "DEL(CSQ1.ARCHLOG1.A0000001)", Release, "DELETE", ""},
		{mq.IDCAMS, "LISTCAT ALL\n DELETE (A)", Unknown, "", "a second command in line 2"},
		{mq.IDCAMS, "LISTCAT ALL -\n DELETE (A)", Unknown, "", "DELETE is not on the allow-list"},
		{mq.IDCAMS, "LISTCAT ALL" + strings.Repeat(" ", 62) + "-\n NAME", Unknown, "", "longer than 72"},
		{mq.IDCAMS, "LISTCAT ALL; DELETE (A)", Unknown, "", "is not a keyword"},
		{mq.IDCAMS, "LISTCAT ALL\x85 DELETE (A)", Unknown, "", "not UTF-8"},
		{mq.IDCAMS, "LISTCAT ALL OUTFILE(DD1)", Unknown, "", "OUTFILE is not on the allow-list"},
		{mq.IDCAMS, "LISTCAT /* ALL", Unknown, "", "is not a keyword"},
		{mq.IDCAMS, "REPRO INFILE(A) OUTFILE(B)", Unknown, "", "not on the allow-list"},
		{mq.IDCAMS, "LISTCAT ENT('A(B)') ALL", Unknown, "", "unbalanced parentheses"},
		{mq.IDCAMS, " ", Unknown, "", "there is no command"},

		{mq.MVS, "D XCF,STRUCTURE,STRNAME=QSG1*", Display, "DISPLAY XCF", ""},
		{mq.MVS, "display grs,res=(SYSZCSQE,*)", Display, "DISPLAY GRS", ""},
		{mq.MVS, "SETXCF FORCE,STRUCTURE,STRNAME=QSG1APPL1", Never, "SETXCF FORCE", ""},
		{mq.MVS, "R 12,Y", Never, "REPLY 12", ""},
		{mq.MVS, "SETXCF START,REALLOCATE", Unknown, "", "not on the allow-list"},
		{mq.MVS, "RO *ALL,D T", Unknown, "", "runs another command"},
		{mq.MVS, "S MYJOB", Unknown, "", "runs another command"},
		{mq.MVS, "D T\nR 1,Y", Unknown, "", "line end"},
		{mq.MVS, "D T\x85R 1,Y", Unknown, "", "not UTF-8"},
		{mq.MVS, "D T;R 1,Y", Unknown, "", "a semicolon"},
		{mq.MVS, "D", Unknown, "", "not on the allow-list"},
		{mq.MVS, "+CSQ1 DIS QMGR", Unknown, "", "not a recognized console command"},

		{mq.Job, "CSQJU004", Display, "JOB", ""},
		{mq.Job, "CSQ5PQSG VERIFY QSG", Display, "JOB", ""},
		{mq.Job, "CSQ5PQSG FORCE QMGR", Never, "JOB", ""},
		{mq.Job, "CSQJU003 HIGHRBA", Unknown, "", "changes the BSDS"},
		{mq.Job, "highrba", Never, "JOB", ""},
	} {
		test.check(t)
	}
}

// Besides SQL and Db2, these "languages" are simple requests: reading a file, a directory
// or the system log, and reading the agent's own stores, notes, holds and history.
func TestClassifyOtherLanguages(t *testing.T) {
	for _, test := range []classifyCase{
		{mq.SQL, "QSYS2.JOURNAL_INFO", Display, "QSYS2.JOURNAL_INFO", ""},
		{mq.SQL, "journal_info journal_library='QMTEST'", Display, "QSYS2.JOURNAL_INFO", ""},
		{mq.DB2, "ADMIN_B_STRBACKUP STRUCTNAME='APPL1'", Display, "CSQ.ADMIN_B_STRBACKUP", ""},
		{mq.SQL, "X A='DLTJRNRCV'", Display, "QSYS2.X", ""},
		{mq.SQL, "SELECT * FROM QSYS2.JOURNAL_INFO", Unknown, "", "begins a statement"},
		{mq.SQL, "CALL QSYS2.QCMDEXC('DLTJRNRCV A/B')", Unknown, "", "begins a statement"},
		{mq.SQL, "QSYS2.QCMDEXC", Unknown, "", "has side effects"},
		{mq.SQL, "SYSTOOLS.DELETE_OLD_JOURNAL_RECEIVERS", Unknown, "", "has side effects"},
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
		{mq.Hold, "", Display, "HOLD", ""},
		{mq.History, "", Display, "HISTORY", ""},
		{"COBOL", "DISPLAY X", Unknown, "", "unsupported language"},
		{mq.CL, "DSPLIB '" + strings.Repeat("x", maxCommandBytes) + "'", Unknown, "", "more than 32702"},
	} {
		test.check(t)
	}
}

func TestClassifySupportsEveryLanguage(t *testing.T) {
	for _, language := range mq.Languages() {
		if _, _, err := Classify(language, "?"); err != nil && strings.Contains(err.Error(), "unsupported language") {
			t.Errorf("%s has no rule", language)
		}
	}
}

// For any text, Classify returns an error if and only if the class is Unknown, and a
// command that contains the delete command DLTJRNRCV outside quotes is never classified
// as Display. For the normalizing functions VerbObject and Fold, a second call changes
// nothing.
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
				t.Fatalf("%s: inconsistent result: class %v, verb %q, error %v", language, class, verb, err)
			}
			if isExecutedVerbatim(language) && class == Display && strings.Contains(outsideQuotes(text), "DLTJRNRCV") {
				t.Fatalf("%s: DLTJRNRCV outside quotes was classified as a display", language)
			}
			form := VerbObject(language, text)
			if IsVerbObject(language, text) && form == "" {
				t.Fatalf("%s: IsVerbObject is true, but VerbObject is empty", language)
			}
			if form != "" && VerbObject(language, form) != form {
				t.Fatalf("%s: VerbObject is not idempotent: %q, then %q", language, form, VerbObject(language, form))
			}
		}
		if folded := Fold(text); Fold(folded) != folded {
			t.Fatalf("Fold is not idempotent for %q", folded)
		}
	})
}

// This test covers the control commands of Multiplatforms: MQ's command-line programs,
// such as dspmq and rcdmqimg.
func TestClassifyControlCommands(t *testing.T) {
	for _, test := range []classifyCase{
		{mq.CTL, "dspmq -m QM1 -o status", Display, "DSPMQ", ""},
		{mq.CTL, "dspmqver", Display, "DSPMQVER", ""},
		{mq.CTL, " dmpmqlog -m QM1 -n 12 ", Display, "DMPMQLOG", ""},
		{mq.CTL, "dspmq -m QM1 -o status -o standby -x", Display, "DSPMQ", ""},
		{mq.CTL, "dspmqinf QM1", Display, "DSPMQINF", ""},
		{mq.CTL, "dspmqinf -o command 'PROD.PAY/1'", Display, "DSPMQINF", ""},
		{mq.CTL, "dspmqfls -m QM1 -t queue '*'", Display, "DSPMQFLS", ""},
		{mq.CTL, "dspmqtrn -a -m QM1", Display, "DSPMQTRN", ""},
		{mq.CTL, "id", Display, "ID", ""},
		{mq.CTL, "id mqm", Display, "ID", ""},
		{mq.CTL, "rcdmqimg -m QM1 -t all '*'", Change, "RCDMQIMG", ""},
		{mq.CTL, `rcdmqimg -z -m QM1 -l -t ql "PAY.*"`, Change, "RCDMQIMG", ""},
		{mq.CTL, "rcdmqimg -m QM1 -t '*' '*'", Change, "RCDMQIMG", ""},
		{mq.CTL, "rcdmqimg -m QM1 -t qmgr", Change, "RCDMQIMG", ""},
		{mq.CTL, "rcdmqimg -l -m PROD.PAY/1 -t syncfile", Change, "RCDMQIMG", ""},
		{mq.CTL, "rcrmqobj -m QM1 -t all '*'", Never, "RCRMQOBJ", ""},

		{mq.CTL, "rm /var/mqm/log/QM1/active/S0000001.LOG", Unknown, "", "only by a delete action"},
		{mq.CTL, "del S0000001.LOG", Unknown, "", "only by a delete action"},
		{mq.CTL, "sh -c 'rm x'", Unknown, "", "RM in it"},
		{mq.CTL, "runmqsc QM1", Unknown, "", "runs another command"},
		{mq.CTL, "dspmq; rm x", Unknown, "", "';' in a control command"},
		{mq.CTL, "dspmq | sh", Unknown, "", "'|' in a control command"},
		{mq.CTL, "dspmq && rm x", Unknown, "", "'&' in a control command"},
		{mq.CTL, "dspmq `rm x`", Unknown, "", "'`' in a control command"},
		{mq.CTL, "dspmq $(rm x)", Unknown, "", "'$' in a control command"},
		{mq.CTL, `dspmq "$(rm x)"`, Unknown, "", "'$' in a control command"},
		{mq.CTL, "dspmq > /etc/x", Unknown, "", "'>' in a control command"},
		{mq.CTL, "dspmq\nrm x", Unknown, "", `'\n' in a control command`},
		{mq.CTL, "dspmq \\\nrm", Unknown, "", "in a control command"},
		{mq.CTL, "dspmq\r\nrm x", Unknown, "", `'\r' in a control command`},
		{mq.CTL, "dspmq\u2028rm x", Unknown, "", "in a control command"},
		{mq.CTL, "dspmq\u00a0x", Unknown, "", "in a control command"},
		{mq.CTL, "dspmq\x00", Unknown, "", "in a control command"},
		{mq.CTL, "dspmq || rm x", Unknown, "", "'|' in a control command"},
		{mq.CTL, "dspmq & rm x", Unknown, "", "'&' in a control command"},
		{mq.CTL, "dspmq < x", Unknown, "", "'<' in a control command"},
		{mq.CTL, "dspmq 2>> x", Unknown, "", "'>' in a control command"},
		{mq.CTL, "dspmq (rm x)", Unknown, "", "'(' in a control command"},
		{mq.CTL, "dspmq {a,b}", Unknown, "", "'{' in a control command"},
		{mq.CTL, "dspmq ~root", Unknown, "", "'~' in a control command"},
		{mq.CTL, "dspmq !1", Unknown, "", "'!' in a control command"},
		{mq.CTL, "dspmq ^& x", Unknown, "", "'^' in a control command"},
		{mq.CTL, "dspmqinf 'QM1;rm'", Unknown, "", "';' in a control command"},
		{mq.CTL, "id; rm x", Unknown, "", "';' in a control command"},
		{mq.CTL, "id -un", Unknown, "", "only a user name"},
		{mq.CTL, "id mqm root", Unknown, "", "only a user name"},
		{mq.CTL, "rcdmqimg -t all '*'", Unknown, "", "without -m"},
		{mq.CTL, "rcdmqimg -m QM1 all '*'", Unknown, "", `"all"`},
		{mq.CTL, "rcdmqimg -m QM1 -t all", Unknown, "", "exactly one name"},
		{mq.CTL, "rcdmqimg -m QM1 -t all ''", Unknown, "", "exactly one name"},
		{mq.CTL, "rcdmqimg -m QM1 -t all a.txt b.txt", Unknown, "", "exactly one name"},
		{mq.CTL, "rcdmqimg -m QM1 -t ql '*.IN'", Unknown, "", "exactly one name"},
		{mq.CTL, "rcdmqimg -m QM1 -t qmgr QM1", Unknown, "", "with a name"},
		{mq.CTL, "rcdmqimg -m QM1 -t clchltab", Unknown, "", "unknown object type"},
		{mq.CTL, "rcdmqimg -m QM1 -t ALL '*'", Unknown, "", "unknown object type"},
		{mq.CTL, "rcdmqimg -m QM1 -t", Unknown, "", "without -t and a type"},
		{mq.CTL, "rcdmqimg -m QM1 -m QM2 -t all '*'", Unknown, "", `"-m"`},
		{mq.CTL, "rcdmqimg -m -t all '*'", Unknown, "", `"-m"`},
		{mq.CTL, "rcdmqimg -m QM1 -f -t all '*'", Unknown, "", `"-f"`},
		{mq.CTL, "rsvmqtrn -m QM1 -a", Unknown, "", "not on the allow-list"},
		{mq.CTL, "strmqm -r QM1", Unknown, "", "not on the allow-list"},
		{mq.CTL, "migmqlog -m QM1 -ll", Unknown, "", "not on the allow-list"},
		{mq.CTL, "docker exec qm dspmq", Unknown, "", "not on the allow-list"},
		{mq.CTL, "dspmq 'a", Unknown, "", "not closed"},
		{mq.CTL, "/opt/mqm/bin/dspmq", Unknown, "", "is a path to dspmq"},
		{mq.CTL, "./dspmq", Unknown, "", "is a path to dspmq"},
		{mq.CTL, "rcdmqimg.exe -m QM1 -t all '*'", Unknown, "", "is a path to rcdmqimg"},
		{mq.CTL, "/opt/mqm/bin/RCDMQIMG.EXE -m QM1 -t all '*'", Unknown, "", "is a path to RCDMQIMG"},
		{mq.CTL, "/opt/mqm/bin/rcrmqobj -m QM1 -t all '*'", Never, "RCRMQOBJ", ""},
		{mq.CTL, "rcrmqobj.exe -m QM1 -t all '*'", Never, "RCRMQOBJ", ""},
		{mq.CTL, "/bin/rm x", Unknown, "", "only by a delete action"},
		{mq.CTL, "/bin/sh -c 'rm x'", Unknown, "", "RM in it"},
		{mq.CTL, "cmd.exe /c x", Unknown, "", "runs another command"},
		{mq.CTL, "/", Unknown, "", "not on the allow-list"},
		{mq.CTL, "X=1 dspmq", Unknown, "", "not on the allow-list"},
		{mq.CTL, "endmqm QM1", Unknown, "", "not on the allow-list"},
		{mq.CTL, "'' rm", Unknown, "", "there is no command"},
		{mq.CTL, " ", Unknown, "", "there is no command"},
	} {
		test.check(t)
	}
}

func TestClassString(t *testing.T) {
	for class, want := range map[Class]string{Unknown: "unknown", Display: "display", Change: "change", Release: "release", Never: "never", Never + 9: "never"} {
		if class.String() != want {
			t.Errorf("Class(%d).String() = %s, want %s", class, class, want)
		}
	}
}
