package classify

import (
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/mq"
)

func TestProgramsAndSystemObjects(t *testing.T) {
	for want, commands := range map[string][]string{
		"a program": {
			"DEFINE SERVICE(S) STARTCMD('/bin/rm')", "sta service(S)", "STOP SERVICE(S)", "def pro(P) applicid('rm')",
			"alt chl(C) chltype(sdr) scyexit('x(y)')", "ALTER CHANNEL(C) CHLTYPE(RCVR) MR+\nEXIT('x')", "ALTER QMGR CHADEXIT('x')",
			"DEFINE CHANNEL(C) CHLTYPE(SDR) LIKE(D)", "ALTER QLOCAL(Q) TRIGDATA('; rm x')", "ALTER QLOCAL(Q) PROCESS(P)",
		},
		"SYSTEM object": {
			"CLEAR QLOCAL(SYSTEM.AUTH.DATA.QUEUE)", "delete ql (system.cluster.repository.queue) purge", "DELETE CHANNEL('SYSTEM.DEF.SVRCONN')",
			"MOVE QLOCAL(SYSTEM.CLUSTER.TRANSMIT.QUEUE) TOQLOCAL(Q)", "MOVE QLOCAL(Q) TOQLOCAL(SYSTEM.ADMIN.COMMAND.QUEUE)",
			"DEFINE QLOCAL(SYSTEM.CHANNEL.SYNCQ) REPLACE", "DELETE AUTHREC PROFILE('SYS*') OBJTYPE(QUEUE) GROUP('g')",
		},
		"": {
			"CLEAR QLOCAL(SYSTEMS.LOG)", "ALTER QLOCAL(SYSTEM.DEAD.LETTER.QUEUE) MAXDEPTH(9)", "ALTER QLOCAL(Q) DESCR('SCYEXIT') NOTRIGGER",
			"DISPLAY SERVICE(*)", "DISPLAY CHANNEL(*) SCYEXIT",
		},
	} {
		for _, text := range commands {
			if _, _, err := Classify(mq.MQSC, text); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
				t.Errorf("%q: got error %v, want %q", text, err, want)
			}
		}
	}
}

func TestCheckPluginQuery(t *testing.T) {
	for _, test := range []struct {
		language mq.Language
		text     string
		allowed  bool
	}{
		{mq.File, `D:\mq\qmgrs\QM1\QM.INI`, true},
		{mq.File, "/var/mqm/qmgrs/QM1/errors/AMQERR02.json", true},
		{mq.File, "/var/mqm/errors/AMQ123.0.FDC", true},
		{mq.File, "/var/mqm/qmgrs/QM1/qm.ini/../ssl/key.sth", false},
		{mq.File, `D:\mq\key.sth:qm.ini`, false},
		{mq.File, "/var/mqm/log/QM1/active/S0000001.LOG", false},
		{mq.File, "/var/mqm/trace/AMQ123.0.TRC", false},
		{mq.CL, "qsys/dspf '/QIBM/UserData/mqm/qmgrs/QM1/ssl/key.sth'", false},
		{mq.SQL, "ifs_read_binary PATH_NAME='/key.sth'", false},
		{mq.SQL, "QSYS2.IFS_OBJECT_STATISTICS START_PATH_NAME='/home'", false},
		{mq.SQL, "SYSTOOLS.IFS_ACCESS PATH_NAME='/home'", false},
		{mq.CL, "DSPLNK OBJ('/home/*') OUTPUT(*PRINT)", false},
	} {
		if err := CheckPluginQuery(mq.Query{Language: test.language, Text: test.text}); (err == nil) != test.allowed {
			t.Errorf("%s %s: got error %v", test.language, test.text, err)
		}
	}
}
