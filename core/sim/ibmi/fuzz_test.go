package ibmi

import (
	"errors"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
	"github.com/mqhk/mqhk/internal/fsys"
)

// FuzzCL runs arbitrary text as an IBM i control language (CL) command. It checks that no
// input panics, that a successful command produces a message or output, and that an
// escape message (the error of a failed command) has an ID and a text. The disk is
// read-only, so commands that write fail.
func FuzzCL(f *testing.F) {
	for _, seed := range []string{
		"DLTJRNRCV JRNRCV(QMTEST/AMQA*) DLTOPT(*IGNINQMSG)", "WRKJRNA JRN(QMTEST/AMQAJRN) DETAIL(*RCVDIR)", "CHGJRN QMTEST/AMQAJRN *GEN",
		"SAVOBJ OBJ(*ALL) LIB(QMTEST) DEV(*SAVF) OBJTYPE(*JRNRCV) SAVF(QGPL/X)", "RSTOBJ OBJ(A*) SAVLIB(X) DEV(*SAVF) OBJTYPE(*JRN) SAVF(A/B)",
		"SNDRPY X'FFFFFFFFFFFFFFFF' RPY(I)", "RMVEXITPGM QIBM_QJO_DLT_JRNRCV DRCV0100 2147483647", "RSVMQMTRN '0,1' RESOLVE(*COMMIT)",
		"DSPF '/QSYS.LIB/QMTEST.LIB/AMQJRNINF.USRSPC'", "DSPF '/../../x'", "CRTJRN A/B \"C\"/D", "CRTMQM '%'", "ENDJOB '/'", "RCDMQMIMG X(&Y)", "(",
		"GRTOBJAUT OBJ(QMTEST/AMQA*) OBJTYPE(*JRNRCV) USER(*PUBLIC) AUT(*USE *ADD)", "CHKOBJ QMTEST *LIB AUT(*EXECUTE)", "CRTUSRPRF X SPCAUT(*SAVSYS) GRPPRF(QMQMADM)", "A: B/C D(E)",
	} {
		f.Add(seed)
	}
	fx := newFixture(f)
	fx.startManager("TEST")
	fx.must(fx.machine.Suspend(fx.ctx))
	fx.disk = fsys.ReadOnly(fx.disk)
	fx.reopen()
	f.Fuzz(func(t *testing.T, text string) {
		job := *fx.job
		result, err := fx.machine.Run(fx.ctx, &job, text)
		silent := strings.Contains(strings.ToUpper(text), "CHKOBJ") // CHKOBJ sends no message on success
		if err == nil && len(result.Messages) == 0 && result.Output == "" && !silent {
			t.Errorf("%q produced no message or output", text)
		}
		var escaped *os400.Error
		if errors.As(err, &escaped) && (escaped.ID == "" || escaped.Text == "") {
			t.Errorf("%q: escape message lacks an ID or text: %#v", text, escaped)
		}
	})
}

// FuzzQuery checks that no query panics, and that a query is refused unless package
// classify lists it as a read-only display.
func FuzzQuery(f *testing.F) {
	for _, seed := range [][2]string{
		{"MQSC", "DISPLAY QLOCAL(*) WHERE(CURDEPTH GT 0)"}, {"MQSC", "DIS QMSTATUS LOG"}, {"MQSC", "DISPLAY CONN(''')"},
		{"SQL", "QSYS2.MESSAGE_QUEUE_INFO MESSAGE_ID='AMQ7460'"}, {"SQL", "ASP_INFO"}, {"USRSPC", "QMTEST/AMQJRNINF"}, {"USRSPC", "/"},
		{"FILE", "/QIBM/UserData/mqm/mqs.ini"}, {"FILE", "../../etc"}, {"FILE", ""}, {"SPACE", "*SYSTEM"}, {"CL", "DSPMSG QSYSOPR"},
	} {
		f.Add(seed[0], seed[1])
	}
	fx := newFixture(f)
	fx.startManager("TEST")
	f.Fuzz(func(t *testing.T, language, text string) {
		q := mq.Query{Language: mq.Language(language), QueueManager: "TEST", Text: text}
		_, err := fx.machine.Query(fx.ctx, q)
		class, _, _ := classify.Classify(q.Language, text)
		if refused := errors.As(err, new(*mq.RefusedError)); refused != (class != classify.Display) {
			t.Errorf("%s is classified as %s, but the error is %v", q, class, err)
		}
	})
}
