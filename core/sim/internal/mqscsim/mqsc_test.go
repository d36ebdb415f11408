package mqscsim

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/core/internal/wal"
	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/internal/fsys"
)

// platform is the least that an engine needs.
type platform struct{}

func (platform) SegmentFile(n uint64) string        { return fmt.Sprintf("S%07d.LOG", n) }
func (platform) Now() time.Time                     { return time.Date(2026, 1, 5, 6, 0, 0, 0, time.UTC) }
func (platform) Checkpointed(engine.RecoveryPoints) {}

func (p platform) NextSegment(n uint64) (string, int64, error) {
	return p.SegmentFile(n), 0, nil
}

func (platform) Admit(kind engine.RecordKind, queue *engine.Object, m *engine.Message) error {
	if kind == engine.Put {
		return CheckPut(queue, len(m.Body))
	}
	return CheckGet(queue)
}

type fixture struct {
	*Manager
	t    *testing.T
	opts engine.Options
}

func newFixture(t *testing.T, script string) fixture {
	var p platform
	fx := fixture{t: t, opts: engine.Options{
		Platform: p, Disk: fsys.NoSync(fsys.Dir(t.TempDir())), CheckpointFile: "checkpoint", MemoryFile: "memory",
		ObjectFile: func(ref engine.Ref) string { return string(ref.Kind) + "/" + ref.Name },
	}}
	e, err := engine.Create(fx.opts, wal.ID{1})
	fx.check(err)
	fx.check(DefineDefaults(e, "QM1"))
	fx.Manager = &Manager{
		Name: "QM1", QMID: "QM1_ID", Now: p.Now().In(time.FixedZone("", 3600)), Engine: e, SegmentName: p.SegmentFile,
		Status: func() Object {
			return Object{"QMNAME", "QM1", "TYPE", "QMGR", "STATUS", "RUNNING", "ARCHLOG", "", "CONNS", "1", "RECLOG", "S0000000.LOG"}
		},
	}
	t.Cleanup(func() { fx.Engine.Crash() })
	if out, code := fx.Run([]byte(script), true); code != ExitOK {
		t.Fatal(out)
	}
	return fx
}

func (fx fixture) check(err error) {
	fx.t.Helper()
	if err != nil {
		fx.t.Fatal(err)
	}
}

func (fx fixture) put(u *engine.Unit, queue, body string) error {
	return fx.Engine.Put(u, queue, engine.Message{Persistent: true, Body: []byte(body)})
}

// expect runs pairs of a command and its reply, in which all white space is one blank. A
// reply that ends in "..." is compared up to there.
func (fx fixture) expect(code int, pairs ...string) {
	fx.t.Helper()
	for i := 0; i < len(pairs); i += 2 {
		out, gotCode := fx.Run([]byte(pairs[i]), false)
		lines := strings.Split(out, "\n")
		got := strings.Join(strings.Fields(strings.Join(lines[4:len(lines)-4], " ")), " ")
		want, partial := strings.CutSuffix(pairs[i+1], "...")
		if gotCode != code || got != want && (!partial || !strings.HasPrefix(got, want)) {
			fx.t.Errorf("%s:\n got %d, %s\nwant %d, %s", pairs[i], gotCode, got, code, pairs[i+1])
		}
	}
}

const (
	queueDetails = "AMQ8409I: Display Queue details. "
	syntax       = "AMQ8405I: Syntax error detected at or near end of command segment below:- "
)

func TestSessionLayout(t *testing.T) {
	const long = "A.QUEUE.WHOSE.NAME.NEEDS.ITS.OWN.LINE"
	script := "* comment\ndef ql(" + long + ") +\n  descr('x')\nDIS Q(A*) DESCR MAXDEPTH\nCLEAR QL(B)\nDIS QMGR(X) ALL\nend\nDELETE QL(B)\n"
	want := `5724-H72 (C) Copyright IBM Corp. 1994, 2024.
Starting MQSC for queue manager QM1.


       : * comment
     1 : def ql(` + long + `) +
       :   descr('x')
AMQ8006I: IBM MQ queue created.
     2 : DIS Q(A*) DESCR MAXDEPTH
AMQ8409I: Display Queue details.
   QUEUE(` + long + `)
   TYPE(QLOCAL)                            DESCR(x)
   MAXDEPTH(5000)` + strings.Repeat(" ", 23) + `
     3 : CLEAR QL(B)
AMQ8147E: IBM MQ object B not found.
     4 : DIS QMGR(X) ALL
AMQ8405I: Syntax error detected at or near end of command segment below:-
DISPLAY QMGR(X)
Parameter(s) not allowed for 'QMGR'.

     5 : end
4 MQSC commands read.
One command has a syntax error.
One valid MQSC command could not be processed.
`
	got, code := newFixture(t, "").Run([]byte(script), true)
	if diff := cmp.Diff(want, got); diff != "" || code != ExitSomeFailed {
		t.Errorf("exit code %d, output (-want +got):\n%s", code, diff)
	}
}

func TestStoppedManager(t *testing.T) {
	if out, code := (&Manager{Name: "QM1"}).Run([]byte("DISPLAY QMGR"), true); code != ExitNotRun || !strings.Contains(out, "AMQ8146E") {
		t.Errorf("exit code %d:\n%s", code, out)
	}
	fx := newFixture(t, "")
	fx.Engine.Crash()
	fx.expect(ExitNotRun, "DEFINE QLOCAL(A)\nDEFINE QLOCAL(B)", "AMQ8145E: IBM MQ connection broken.")
}

func TestDisplaySelects(t *testing.T) {
	fx := newFixture(t, "DEF QL(A1) MAXDEPTH(9) PUT(DISABLED)\nDEF QL(A2) LIKE(A1) MAXDEPTH(10)")
	const a1, a2 = queueDetails + "QUEUE(A1) TYPE(QLOCAL)", queueDetails + "QUEUE(A2) TYPE(QLOCAL)"
	fx.expect(ExitOK,
		"DISPLAY QUEUE(A*) TYPE(ALL)", a1+" "+a2,
		"DISPLAY QLOCAL(A2)", a2+" CURDEPTH(0) DEFPSIST(NO) DESCR( ) GET(ENABLED) IMGRCOVQ(QMGR) MAXDEPTH(10) MAXMSGL(4194304) PUT(DISABLED) USAGE(NORMAL)"+
			" IPPROCS(0) OPPROCS(0) ALTDATE( ) ALTTIME( ) CRDATE( ) CRTIME( ) MONQ(QMGR) QDEPTHHI(80) QDEPTHLO(20)",
		"DISPLAY QLOCAL(A*) WHERE(MAXDEPTH GT 9)", a2+" MAXDEPTH(10)",
		"DISPLAY QMSTATUS LOG", "AMQ8705I: Display Queue Manager Status Details. QMNAME(QM1) TYPE(QMGR) STATUS(RUNNING) ARCHLOG( ) RECLOG(S0000000.LOG)",
		"DISPLAY QMGR QMID", "AMQ8408I: Display Queue Manager details. QMNAME(QM1) QMID(QM1_ID)")

	fx.CommandLevel = 800
	fx.expect(ExitOK, "DISPLAY QMSTATUS LOG", "AMQ8705: Display Queue Manager Status Details. QMNAME(QM1) STATUS(RUNNING) RECLOG(S0000000.LOG)")
	fx.expect(ExitSomeFailed,
		"DISPLAY QLOCAL(*) IMGRCOVQ USAGE", strings.Replace(syntax, "I:", ":", 1)+"DISPLAY QLOCAL(*) IMGRCOVQ",
		"ALTER QMGR IMGSCHED(AUTO)", "AMQ8405:...",
		"DISPLAY QLOCAL(B)", "AMQ8147: WebSphere MQ object B not found.")
}

func TestUnitsOfWorkAreShown(t *testing.T) {
	fx := newFixture(t, "DEFINE QLOCAL(Q)")
	fx.check(fx.put(fx.Engine.Begin("PAY"), "Q", "m"))
	fx.IBMi = true
	fx.expect(ExitOK,
		"DISPLAY CONN(*) ALL", "AMQ8276I: Display Connection details. CONN(0000000000000001) TYPE(CONN) APPLTAG(PAY) UOWLOG(S0000000.LOG) "+
			"UOWLOGDA(2026-01-05) UOWLOGTI(07.00.00) UOWSTATE(ACTIVE) UOWSTDA(2026-01-05) UOWSTTI(07.00.00)",
		"DISPLAY QSTATUS(Q) CURFSIZE MEDIALOG UNCOM", "AMQ8450I: Display queue status details. QUEUE(Q) TYPE(QUEUE) CURDEPTH(1) CURFSIZE(1) MEDIALOG(S0000000.LOG) UNCOM(YES)")
}

func TestRejectedCommandsChangeNothing(t *testing.T) {
	fx := newFixture(t, "DEF QL(FULL)\nDEF QL(BUSY)\nDEF QL(BAD)")
	fx.check(errors.Join(fx.put(nil, "FULL", "m"), fx.put(fx.Engine.Begin("PAY"), "BUSY", "m"), fx.Engine.Damage(engine.Ref{Kind: engine.Queue, Name: "BAD"})))
	const damaged = "AMQ8149S: IBM MQ object damaged. [2016, BAD]"
	before := fx.Engine.Status().End
	fx.expect(ExitSomeFailed,
		"DEFINE CHANNEL(C) CHLTYPE(SDR)", syntax+"DEFINE CHANNEL(C) 'DEFINE CHANNEL' is invalid: the simulator does not support this command. Supported: ALTER AUTHINFO, ...",
		"DEFINE QLOCAL(Q) TRIGGER", syntax+"DEFINE QLOCAL(Q) TRIGGER 'TRIGGER' is invalid. Supported: LIKE, REPLACE, DEFPSIST, ...",
		"DEFINE", syntax+"...",
		"DEFINE QLOCAL(Q", syntax+"DEFINE QLOCAL(Q Error at 1:...",
		"DEFINE QLOCAL('a b')", syntax+"...",
		"DEFINE QLOCAL(Q) MAXDEPTH(-1)", syntax+"...",
		"DEFINE QLOCAL(Q) DESCR", syntax+"...",
		"DEFINE QLOCAL(Q) LIKE(NONE)", "AMQ8147E: IBM MQ object NONE not found.",
		"DEFINE QLOCAL(FULL)", "AMQ8150E:...",
		"ALTER QMGR IMGINTVL(0)", syntax+"...",
		"ALTER QLOCAL(FULL) PUT(MAYBE)", syntax+"...",
		"DELETE QLOCAL(FULL)", "AMQ8143E:...",
		"DELETE QLOCAL(FULL) PURGE(NO)", syntax+"...",
		"CLEAR QLOCAL(BUSY)", "AMQ8148E:...",
		"CLEAR QLOCAL(BAD)", damaged,
		"ALTER QLOCAL(BAD) MAXDEPTH(1)", damaged,
		"DEFINE QLOCAL(BAD) REPLACE", damaged,
		"DISPLAY QSTATUS(BAD)", damaged,
		"DISPLAY QUEUE(B*)", queueDetails+"QUEUE(BUSY) TYPE(QLOCAL) "+damaged)
	if out := fx.Query("CLEAR QLOCAL(FULL)"); !strings.Contains(out, "must be a DISPLAY") {
		t.Errorf("a change as a query: %s", out)
	}
	if after := fx.Engine.Status().End; after != before {
		t.Errorf("the log grew from %v to %v", before, after)
	}
	fx.expect(ExitOK, "DELETE QLOCAL(BAD)", "AMQ8007I:...", "CLEAR QLOCAL(FULL)", "AMQ8022I:...", "DELETE QLOCAL(FULL)", "AMQ8007I:...")
}

func TestDefinitionSurvivesCrash(t *testing.T) {
	fx := newFixture(t, "DEFINE PROCESS(P) APPLICID('/bin/app')")
	fx.Engine.Crash()
	var err error
	fx.Engine, _, err = engine.Start(fx.opts)
	fx.check(err)
	fx.expect(ExitOK, "DISPLAY PROCESS(P)", "AMQ8407I: Display Process details. PROCESS(P) APPLICID(/bin/app) DESCR( )")
}

func TestQueueLimits(t *testing.T) {
	fx := newFixture(t, "DEF QL(Q) MAXDEPTH(1) MAXMSGL(2)\nDEF QL(OFF) PUT(DISABLED) GET(DISABLED)")
	_, getErr := fx.Engine.Get(nil, "OFF")
	got := []error{getErr, fx.put(nil, "OFF", "m"), fx.put(nil, "Q", "123"), fx.put(nil, "Q", "12"), fx.put(nil, "Q", "1")}
	for i, want := range []error{ErrInhibited, ErrInhibited, ErrTooLong, nil, ErrQueueFull} {
		if !errors.Is(got[i], want) {
			t.Errorf("call %d: got %v, want %v", i, got[i], want)
		}
	}
}

func TestRecoverable(t *testing.T) {
	const objects = "DEF QL(Q)\nDEF QL(Y) IMGRCOVQ(YES)\nDEF QL(N) IMGRCOVQ(NO)\nDEF PROCESS(P)\nALTER QMGR "
	for attributes, want := range map[string]string{"IMGRCOVQ(YES)": "P Q Y QM1 ", "IMGRCOVQ(NO)": "P Y QM1 ", "IMGRCOVO(NO)": "Q Y QM1 "} {
		fx := newFixture(t, objects+attributes)
		manager, err := fx.Engine.Object(engine.Ref{Kind: QueueManager, Name: "QM1"})
		fx.check(err)
		got := ""
		for _, o := range fx.Engine.Objects() {
			if Recoverable(o, manager) && !strings.HasPrefix(o.Name, "SYSTEM.") {
				got += o.Name + " "
			}
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", attributes, got, want)
		}
	}
}

// Queue A keeps the initial MAXDEPTH although the default object has another.
func TestDumpReproducesTheObjects(t *testing.T) {
	original := newFixture(t, "DEF QL(A) DESCR('it''s +')\nALTER QL(SYSTEM.DEFAULT.LOCAL.QUEUE) MAXDEPTH(7)\nDEF QL('b')\n"+
		"DEF PROCESS(P) APPLICID('x')\nALTER QMGR DEADQ(A) IMGINTVL(OFF)")
	for _, opts := range []DumpOptions{{}, {All: true}, {Format: "1line"}} {
		dump, err := original.Dump(opts)
		original.check(err)
		copied := newFixture(t, dump)
		for _, query := range []string{"DISPLAY QMGR", "DISPLAY QLOCAL(*) ALL", "DISPLAY PROCESS(*) ALL"} {
			if diff := cmp.Diff(original.Query(query), copied.Query(query)); diff != "" {
				t.Errorf("%+v (-original +copy):\n%s", opts, diff)
			}
		}
		if again, _ := copied.Dump(opts); again != dump {
			t.Errorf("%+v: the copy's dump differs:\n%s", opts, cmp.Diff(dump, again))
		}
	}
	for _, opts := range []DumpOptions{{Type: "channel"}, {Format: "grtmqmaut"}} {
		if _, err := original.Dump(opts); err == nil {
			t.Errorf("%+v was accepted", opts)
		}
	}
}
