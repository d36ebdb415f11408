package multisim

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/internal/fsys"
)

// fixture is a host with the running queue manager QM1, its queue Q, and extents of 256 KiB.
type fixture struct {
	*testing.T
	*Manager
	now time.Time
}

func newFixture(t *testing.T, log LogSettings) *fixture {
	t.Parallel()
	f := &fixture{T: t, now: time.Date(2026, 1, 5, 6, 0, 0, 0, time.UTC)}
	root := t.TempDir()
	h, err := Create(Options{
		Disk: fsys.NoSync(fsys.DirWithModes(root, Modes)), Root: filepath.ToSlash(root),
		Now: func() time.Time { return f.now }, NameInUse: func(string) bool { return false },
	}, Settings{Name: "sys1"})
	f.must(err)
	log.FilePages = 64
	f.Manager, err = h.Create(Spec{Name: "QM1", Log: log})
	f.must(err)
	f.run(0, "strmqm QM1")
	t.Cleanup(func() { _ = f.Crash() })
	f.script(0, "DEFINE QLOCAL(Q)")
	return f
}

func (f *fixture) must(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

// run checks the exit code of a control command, and that its output has the given texts.
func (f *fixture) run(code int, command string, texts ...string) {
	f.Helper()
	f.check(f.host.Run(strings.Fields(command), nil), code, texts)
}

// script is like run, for MQSC.
func (f *fixture) script(code int, command string, texts ...string) {
	f.Helper()
	f.check(f.host.Run([]string{"runmqsc", "QM1"}, []byte(command)), code, texts)
}

func (f *fixture) check(result Result, code int, texts []string) {
	f.Helper()
	out := string(result.Stdout) + string(result.Stderr)
	if result.ExitCode != code {
		f.Fatalf("exit code %d, want %d:\n%s", result.ExitCode, code, out)
	}
	for _, text := range texts {
		if !strings.Contains(out, text) {
			f.Errorf("%q is not in:\n%s", text, out)
		}
	}
}

// churn puts and gets n messages of 50,000 bytes, about five to an extent.
func (f *fixture) churn(n int) error {
	for range n {
		if err := f.engine.Put(nil, "Q", engine.Message{Persistent: true, Body: make([]byte, 50_000)}); err != nil {
			return err
		}
		if _, err := f.engine.Get(nil, "Q"); err != nil {
			return err
		}
	}
	return nil
}

func (f *fixture) openUnit() *engine.Unit {
	u := f.engine.Begin("APP")
	f.must(f.engine.Put(u, "Q", engine.Message{Persistent: true, Body: []byte("held")}))
	return u
}

func (f *fixture) logged(texts ...string) {
	f.Helper()
	content, err := fsys.ReadAll(f.host.disk, f.dataDir+"/errors/AMQERR01.LOG")
	f.must(err)
	f.check(Result{Stdout: content}, 0, texts)
}

// wantFiles checks the names in the log directory, without their extension.
func (f *fixture) wantFiles(want string) {
	f.Helper()
	names, err := f.host.disk.List(f.logDir + "/active")
	if got := strings.ReplaceAll(strings.Join(names, " "), ".LOG", ""); err != nil || got != want {
		f.Errorf("the log has %s, want %s (error %v)", got, want, err)
	}
}

func (f *fixture) appendToQMIni(text string) {
	_, err := f.host.appendFile(f.dataDir+"/qm.ini", text)
	f.must(err)
}

func TestFullLogRollsBackOldestUnit(t *testing.T) {
	f := newFixture(t, LogSettings{Type: mqini.Circular, Primary: 3, Secondary: 2})
	oldest := f.openUnit()
	f.now = f.now.Add(time.Hour)
	f.must(f.churn(16))
	f.wantFiles("S0000000 S0000001 S0000002 S0000003")
	newer := f.openUnit()
	f.must(f.churn(8))
	if err := oldest.Commit(); !errors.Is(err, engine.ErrUnitEnded) {
		t.Errorf("committing the oldest unit of work: %v, want ErrUnitEnded", err)
	}
	f.must(newer.Commit())
	f.logged("AMQ7463", "AMQ7465", "Application APP was", "AMQ7469", "AMQ7464")

	// The secondary files go away, and the ring still serves a restart.
	for range 12 {
		f.must(errors.Join(f.churn(3), f.engine.Checkpoint()))
	}
	f.wantFiles("S0000000 S0000001 S0000002")
	f.must(f.Crash())
	f.run(0, "strmqm QM1")
	f.script(0, "DISPLAY QLOCAL(Q)", "CURDEPTH(1)")
}

func TestUnitInDoubtKeepsLogFull(t *testing.T) {
	f := newFixture(t, LogSettings{Type: mqini.Linear, Primary: 2, Secondary: 1})
	f.must(f.openUnit().Prepare("xid"))
	if err := f.churn(20); !errors.Is(err, errLogFull) {
		t.Fatalf("got %v, want a full log", err)
	}
	f.run(0, "endmqm -i QM1")
	f.run(0, "strmqm QM1")
	f.run(0, "rsvmqtrn -m QM1 -b 0,1")
	f.must(f.churn(20))
}

func TestFullDisk(t *testing.T) {
	f := newFixture(t, LogSettings{Type: mqini.Linear, Primary: 3, Secondary: 10})
	u := f.openUnit()
	f.must(f.host.SetFreeSpace(300 << 10))
	if err := f.churn(40); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("got %v, want ENOSPC", err)
	}
	f.wantFiles("S0000000 S0000001 S0000002 S0000003")
	f.logged("AMQ6708")
	f.must(u.Commit())
	f.run(0, "rcdmqimg -m QM1 -t all *")
	f.logged("AMQ5782")
	f.must(f.host.disk.Remove(f.activeFile("S0000000.LOG")))
	f.must(f.host.Tick())
	f.must(f.churn(3))
}

// Extents are released oldest first, once they are archived and no recovery needs them.
func TestArchiveManagementAcrossWrap(t *testing.T) {
	f := newFixture(t, LogSettings{Type: mqini.Linear, Management: mqini.Archive, Primary: 3, First: 9_999_998})
	f.must(f.churn(17))
	f.script(0, "SET LOG ARCHIVED(S9999999.LOG)\nDISPLAY QMSTATUS LOG", "ARCHLOG(S9999998.LOG)", "CURRLOG(S0000001.LOG)")
	f.run(0, "rcdmqimg -m QM1 -l -t all *", "media recovery of queue manager QM1 is S0000001.LOG")
	f.wantFiles("S0000000 S0000001 S9999998 S9999999")
	f.script(0, "SET LOG ARCHIVED(S9999998.LOG)\nDISPLAY QMSTATUS LOG", "ARCHLOG(S0000000.LOG)")
	f.wantFiles("R9999998 R9999999 S0000000 S0000001")
	f.script(0, "RESET QMGR TYPE(ADVANCELOG)\nRESET QMGR TYPE(ARCHLOG) ARCHIVED(S0000001.LOG)\nDISPLAY QMSTATUS LOG", "ARCHLOG( )")
	f.wantFiles("R0000000 R9999999 S0000001 S0000002")
	f.script(10, "RESET QMGR TYPE(REDUCELOG) REDUCE(MAX)\nRESET QMGR TYPE(REDUCELOG)", "AMQ8005", "AMQ3380")
	f.wantFiles("S0000001 S0000002")
	f.must(f.Damage(engine.Ref{Kind: engine.Queue, Name: "Q"}))
	f.run(0, "rcrmqobj -m QM1 -t q Q")
}

func TestAutomaticImages(t *testing.T) {
	f := newFixture(t, LogSettings{Type: mqini.Linear, Management: mqini.Automatic})
	f.script(0, "ALTER QMGR IMGSCHED(AUTO) IMGINTVL(30)")
	f.must(f.churn(6))
	for _, extent := range []string{"S0000000.LOG", "S0000001.LOG"} {
		f.now = f.now.Add(15 * time.Minute)
		f.must(f.host.Tick())
		f.script(0, "DISPLAY QMSTATUS MEDIALOG", extent)
	}
	f.wantFiles("R0000000 R0000002 S0000001")
	f.logged("0 created. 1 reused. 0 deleted.")
}

func TestNextExtentWithRecordsIsNotOverwritten(t *testing.T) {
	f := newFixture(t, LogSettings{Type: mqini.Linear})
	content, err := fsys.ReadAll(f.host.disk, f.activeFile("S0000000.LOG"))
	f.must(errors.Join(err, fsys.Replace(f.host.disk, f.activeFile("S0000001.LOG"), content)))
	f.script(10, "RESET QMGR TYPE(ADVANCELOG)", "already holds records")
}

func TestControlledEndWaitsForUnits(t *testing.T) {
	f := newFixture(t, LogSettings{})
	u := f.openUnit()
	f.run(exitStopping, "endmqm -w QM1", "still ending")
	f.must(f.host.Tick())
	f.run(0, "dspmq", "STATUS(Quiescing)")
	f.must(errors.Join(u.Commit(), f.host.Tick()))
	f.run(0, "dspmq", "STATUS(Ended normally)")
}

func TestStartAfterBadRestore(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("needs Unix permissions")
	}
	f := newFixture(t, LogSettings{})
	f.run(0, "endmqm -i QM1")
	f.must(os.Chmod(f.host.abs(f.activeFile("S0000000.LOG")), 0o440))
	f.run(exitNotAuthorized, "strmqm QM1", "S0000000.LOG has permissions 0440")
	f.must(os.Remove(f.host.abs(f.dataDir + "/ssl")))
	f.run(exitUnexpected, "strmqm QM1", "AMQ7018", "/ssl")
}

func TestErrorLogRotates(t *testing.T) {
	f := newFixture(t, LogSettings{Type: mqini.Linear})
	f.appendToQMIni("QMErrorLog:\n   ErrorLogSize=32768\n")
	f.must(f.readQMIni())
	for range 90 {
		f.must(f.engine.Checkpoint())
	}
	for _, name := range []string{"AMQERR02.LOG", "AMQERR03.LOG"} {
		if content, err := fsys.ReadAll(f.host.disk, f.dataDir+"/errors/"+name); len(content) < 30_000 || len(content) > 32768 {
			t.Errorf("%s has %d bytes (error %v)", name, len(content), err)
		}
	}
}

func TestDumpShowsResourceManagers(t *testing.T) {
	f := newFixture(t, LogSettings{Type: mqini.Linear})
	f.appendToQMIni("XAResourceManager:\n   Name=Db2\n   SwitchFile=db2swit\n   XAOpenString=db=PAY\n   XACloseString=bye\n")
	u := f.openUnit()
	f.must(errors.Join(u.Prepare("ab"), u.Commit()))
	f.run(0, "endmqm -w QM1")
	f.run(0, "dmpmqlog -m QM1 -b",
		"Transaction Participants\nXTranid  . . . . : TranType: XA    XID{6162}\n",
		"RMName . . . . . : Db2\nRMID . . . . . . : 1\nSwitchFile . . . : db2swit\nXAOpenString . . : db=PAY\nXACloseString  . : bye\n",
		"Transaction Prepared\n", "RMID . . . . . . : 0\nRMID . . . . . . : 1\n", "Transaction Forget\n",
		"00320:  20 20 20 20 68 65 6C 64                              held\n")
}

func TestCommandLines(t *testing.T) {
	f := newFixture(t, LogSettings{})
	f.run(exitCommandNotFound, "migmqlog -m QM1", "the simulator has amqsbcg, amqsget, amqsput, crtmqm")
	f.run(exitBadParameter, "strmqm -r QM1", "-r is unknown or is not simulated", "Usage: strmqm")
	f.run(exitBadParameter, "endmqm -i -p QM1", "only one of")
	f.run(exitBadParameter, "endmqm -i", "a name is missing")
	f.run(exitBadArguments, "rcdmqimg -m QM1 -t all a b", "in quotes")
	f.run(exitBadArguments, "dspmq -m", "requires a value")
	f.run(exitBadLogSize, "crtmqm -lp 1 QM2")
	f.run(exitBadLogLocation, "crtmqm -ld /elsewhere QM2", "outside")
	f.run(exitExists, "crtmqm QM1")
	f.run(exitRunning, "dltmqm QM1")
	f.run(0, "crtmqm -q -lla -lf 64 -c mine -md "+f.host.abs("data")+" QM.2", filepath.FromSlash("/data/QM!2' created"))
	f.run(0, "dspmqinf -o command QM.2", "addmqinf -s QueueManager -v Name=QM.2 -v Prefix=", "-v DataPath=")
	f.run(0, "strmqm", "'QM.2' started")
	f.run(0, "dmpmqcfg -mQM.2", "DESCR('mine')")
	f.run(0, "dspmqver -b -f 2", "9.4.0.0")
	f.run(0, "endmqm -p QM.2")
	f.run(0, "dltmqm QM.2")
	f.run(exitNameError, "strmqm", "AMQ7069")
	f.run(0, "dspmq -m QM1", "Running")
}

func TestTemporaryQueueHasNoImageAndEndsWithTheQueueManager(t *testing.T) {
	f := newFixture(t, LogSettings{Type: mqini.Linear})
	f.run(0, "amqsget SYSTEM.DEFAULT.MODEL.QUEUE QM1")
	f.script(0, "DISPLAY QLOCAL(AMQ.*)", "QUEUE(AMQ.")
	f.run(0, "endmqm -i QM1")
	f.run(0, "strmqm QM1")
	f.script(10, "DISPLAY QLOCAL(AMQ.*)", "AMQ8147E")

	name := f.host.Run([]string{"amqsget", modelQueue, "QM1"}, nil).TemporaryQueue
	f.run(exitTemporaryObject, "rcdmqimg -m QM1 -t qlocal "+name, "AMQ7087E")
}

func TestAmqsgetRemovesMessages(t *testing.T) {
	f := newFixture(t, LogSettings{})
	f.host.Run([]string{"amqsput", "Q", "QM1"}, []byte("first\nsecond\n"))
	f.run(0, "amqsget Q QM1", "message <first>", "message <second>", "no more messages")
	f.script(0, "DISPLAY QLOCAL(Q) CURDEPTH", "CURDEPTH(0)")
}
