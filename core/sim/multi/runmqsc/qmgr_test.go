package runmqsc

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/sim/multi/qmgr"
	"github.com/mqhk/mqhk/internal/fsys"
)

// simManager is a complete simulated queue manager, QM1, in a temporary directory. The
// tests in this file use it instead of the fakeManager of helpers_test.go. The texts of
// the message IDs that they expect are in the catalog of package amqerr. got.attribute(i,
// name) returns an attribute of the i-th displayed object.
type simManager struct {
	*testing.T
	root    string
	site    qmgr.Site
	now     time.Time
	manager *qmgr.Manager
}

func newSimManager(t *testing.T, release string, log extents.Settings) *simManager {
	t.Helper()
	sim := &simManager{T: t, root: t.TempDir(), now: testTime}
	sim.site = qmgr.Site{
		Disk: fsys.NoSync(fsys.Dir(sim.root)), Root: sim.root, NoSync: true, Host: "h1", Release: release,
		Now: func() time.Time { sim.now = sim.now.Add(time.Millisecond); return sim.now },
	}
	m, err := qmgr.Create(t.Context(), sim.site, qmgr.Spec{Name: "QM1", Log: log, DeadQ: "SYSTEM.DEAD.LETTER.QUEUE"})
	if err != nil {
		t.Fatal(err)
	}
	sim.manager = m
	sim.start()
	t.Cleanup(func() {
		if m.State() == qmgr.Running {
			_ = m.Crash()
		}
	})
	return sim
}

func (sim *simManager) start() {
	sim.Helper()
	_, err := sim.manager.Start(sim.Context())
	sim.must(err)
}

func (sim *simManager) must(err error) {
	sim.Helper()
	if err != nil {
		sim.Fatal(err)
	}
}

// mustRun runs commands that must all succeed.
func (sim *simManager) mustRun(commands ...string) runResult {
	sim.Helper()
	got := run(sim, sim.manager, commands...)
	if got.code != ExitOK {
		sim.Fatalf("a command failed:\n%s", got.text)
	}
	return got
}

// mustFail runs a command that must fail with the message id.
func (sim *simManager) mustFail(id, command string) {
	sim.Helper()
	if got := run(sim, sim.manager, command); got.messageIDs() != id || got.code != ExitSomeFailed {
		sim.Errorf("%s: want failure %s, got:\n%s", command, id, got.text)
	}
}

// advanceLog puts and gets messages until the log has advanced by a number of extents.
func (sim *simManager) advanceLog(queue string, extentCount int) {
	sim.Helper()
	body := make([]byte, 20_000)
	for last := sim.manager.Status().Log.Current; extentCount > 0; {
		_, err := sim.manager.Put(sim.Context(), queue, engine.Message{Persistent: true, Body: body})
		sim.must(err)
		_, err = sim.manager.Get(sim.Context(), queue)
		sim.must(err)
		if current := sim.manager.Status().Log.Current; current != last {
			last = current
			extentCount--
		}
	}
}

func linearLog(management extents.Management) extents.Settings {
	return extents.Settings{Kind: extents.Linear, Management: management, Primary: 3, Secondary: 2, FilePages: 64}
}

// Every default object can be displayed with all attributes in every release.
func TestDisplayDefaultObjects(t *testing.T) {
	for _, release := range []string{"7.5.0.9", "9.1.0.0", "9.4.2.0"} {
		sim := newSimManager(t, release, extents.Settings{Kind: extents.Circular, Primary: 3, Secondary: 2, FilePages: 64})
		shown := 0
		for _, kind := range []string{"QUEUE", "PROCESS", "NAMELIST", "CHANNEL", "LISTENER", "SERVICE", "TOPIC", "SUB", "AUTHINFO", "COMMINFO"} {
			shown += len(sim.mustRun("DISPLAY " + kind + "(*) ALL").response.Objects)
		}
		if want := len(sim.manager.Objects()) - 4; shown != want { // excludes the queue manager, catalog, sync file and channel table
			t.Errorf("%s: displayed %d objects, want %d", release, shown, want)
		}
		got := sim.mustRun("DISPLAY QMGR")
		if got.attribute(0, "DEADQ") != "SYSTEM.DEAD.LETTER.QUEUE" || got.attribute(0, "QMID") != "QM1_2026-05-28_02.00.03" {
			t.Errorf("want the DEADQ and QMID from creation, got:\n%s", got.text)
		}
	}
}

func TestDefinitionsSurviveCrash(t *testing.T) {
	sim := newSimManager(t, "9.4.0.0", linearLog(extents.Manual))
	sim.mustRun("DEFINE QLOCAL(A) DESCR('x') MAXDEPTH(7)", "DEFINE QLOCAL(B)", "ALTER QLOCAL(A) PUT(DISABLED)", "ALTER QMGR IMGSCHED(AUTO) DESCR('ours')", "DELETE QLOCAL(B)",
		"DEFINE CHANNEL(TO.QM2) CHLTYPE(SDR) CONNAME('host(1414)') XMITQ(A)")
	before := sim.mustRun("DISPLAY QLOCAL(A)", "DISPLAY CHANNEL(TO.QM2)", "DISPLAY QMGR").response.Objects
	sim.must(sim.manager.Crash())
	if got := run(t, sim.manager, "DISPLAY QMGR"); got.code != ExitNotRun || got.messageIDs() != "AMQ8146E" {
		t.Errorf("want the crashed queue manager to be unavailable, got:\n%s", got.text)
	}
	sim.start()
	after := sim.mustRun("DISPLAY QLOCAL(A)", "DISPLAY CHANNEL(TO.QM2)", "DISPLAY QMGR").response.Objects
	if fmt.Sprint(before) != fmt.Sprint(after) {
		t.Errorf("objects changed in the crash: before %v, after %v", before, after)
	}
	sim.mustFail("AMQ8147E", "DISPLAY QLOCAL(B)") // B is not found
	sim.mustFail("AMQ8150E", "DEFINE QALIAS(A)")  // A already exists
}

// The output of MQSC commands reflects the queue manager's messages, open units of work
// and damaged objects.
func TestQueueCommands(t *testing.T) {
	sim := newSimManager(t, "9.4.0.0", linearLog(extents.Manual))
	sim.mustRun("DEFINE QLOCAL(A)")
	for range 3 {
		_, err := sim.manager.Put(t.Context(), "A", engine.Message{Persistent: true, Body: []byte("hello")})
		sim.must(err)
	}
	unit, err := sim.manager.Begin("APPLONG")
	sim.must(err)
	_, err = unit.Put(t.Context(), "A", engine.Message{Persistent: true, Body: []byte("later")})
	sim.must(err)
	got := sim.mustRun("DISPLAY QSTATUS(A) CURDEPTH UNCOM MEDIALOG", "DISPLAY CONN(*) TYPE(CONN) APPLTAG UOWLOG UOWLOGDA UOWSTATE WHERE(APPLTAG EQ APPLONG)")
	// CURDEPTH includes uncommitted puts (MQIA_CURRENT_Q_DEPTH).
	if got.attribute(0, "CURDEPTH") != "4" || got.attribute(0, "UNCOM") != "YES" || got.attribute(0, "MEDIALOG") != "S0000000.LOG" {
		t.Errorf("want the uncommitted put in the queue status, got:\n%s", got.text)
	}
	if got.attribute(1, "UOWLOG") != "S0000000.LOG" || got.attribute(1, "UOWLOGDA") != "2026-05-28" || got.attribute(1, "UOWSTATE") != "ACTIVE" {
		t.Errorf("want the active unit of work of APPLONG, got:\n%s", got.text)
	}
	sim.mustFail("AMQ8148E", "CLEAR QLOCAL(A)") // the queue is in use
	sim.must(unit.Commit(t.Context()))
	sim.mustFail("AMQ8143E", "DELETE QLOCAL(A)") // the queue is not empty
	sim.mustRun("CLEAR QLOCAL(A)")
	sim.must(sim.manager.Damage(t.Context(), engine.Ref{Kind: engine.Queue, Name: "A"}))
	sim.mustFail("AMQ8149S", "DISPLAY QLOCAL(A)") // the queue is damaged
	sim.mustFail("AMQ8149S", "ALTER QLOCAL(A) PUT(DISABLED)")
	if _, err := sim.manager.Recreate(t.Context(), qmgr.Selection{Type: "qlocal", Name: "A"}); err != nil {
		t.Fatal(err)
	}
	if got := sim.mustRun("DISPLAY QLOCAL(A) CURDEPTH"); got.attribute(0, "CURDEPTH") != "0" {
		t.Errorf("want the re-created queue to be empty, got:\n%s", got.text)
	}
}

func TestDisplayDetectsMissingQueueFile(t *testing.T) {
	sim := newSimManager(t, "9.4.0.0", linearLog(extents.Manual))
	sim.mustRun("DEFINE QLOCAL(A)", "DEFINE QLOCAL(B)")
	sim.must(sim.manager.End(t.Context(), qmgr.EndOptions{}))
	sim.start()
	sim.must(os.Remove(filepath.Join(sim.root, "var/mqm/qmgrs/QM1/queues/A/q")))
	got := run(t, sim.manager, "DISPLAY QUEUE(*)")
	if damaged, found := got.response.Message("AMQ8149"); !found || !strings.Contains(strings.Join(damaged.Lines, " "), "[2016, A]") || got.code != ExitSomeFailed {
		t.Errorf("want queue A to be reported as damaged, got:\n%s", got.text)
	}
}

// SET LOG and RESET QMGR succeed or fail depending on the log type and management.
// ARCHLOG is the oldest extent that has not been marked as archived, and AMQ3175 means
// that the command does not apply to this kind of log.
func TestLogCommandsByLogType(t *testing.T) {
	sim := newSimManager(t, "9.4.0.0", linearLog(extents.Archive))
	sim.mustRun("DEFINE QLOCAL(A)")
	sim.advanceLog("A", 3)
	sim.mustRun("RESET QMGR TYPE(ADVANCELOG)")
	if got := sim.mustRun("DISPLAY QMSTATUS CURRLOG ARCHLOG"); got.attribute(0, "CURRLOG") != "S0000004.LOG" || got.attribute(0, "ARCHLOG") != "S0000000.LOG" {
		t.Errorf("want current extent 4 and nothing archived, got:\n%s", got.text)
	}
	sim.mustRun("SET LOG ARCHIVED(S0000001.LOG)", "SET LOG ARCHIVED(S0000001.LOG)", "RESET QMGR TYPE(ARCHLOG) ARCHIVED(S0000002.LOG)")
	if got := sim.mustRun("DISPLAY QMSTATUS LOG"); got.attribute(0, "ARCHLOG") != "S0000003.LOG" {
		t.Errorf("want extents 0 to 2 to be archived, got:\n%s", got.text)
	}
	sim.mustFail("AMQ3378E", "SET LOG ARCHIVED(S0000004.LOG)") // the current extent
	sim.mustFail("AMQ3379E", "SET LOG ARCHIVED(S0009999.LOG)") // no such extent
	sim.mustFail("AMQ3381E", "SET LOG ARCHIVED(X)")            // not an extent name
	sim.mustFail("AMQ3381E", "SET LOG ARCHIVED(R0000001.LOG)") // an extent that is set aside for reuse
	manual := newSimManager(t, "9.4.0.0", linearLog(extents.Manual))
	manual.mustFail("AMQ3175E", "SET LOG ARCHIVED(S0000000.LOG)")
	manual.mustFail("AMQ3175E", "RESET QMGR TYPE(ARCHLOG) ARCHIVED(S0000000.LOG)")
	manual.mustFail("AMQ3175E", "RESET QMGR TYPE(REDUCELOG)")
	circular := newSimManager(t, "9.4.0.0", extents.Settings{Kind: extents.Circular, Primary: 3, Secondary: 2, FilePages: 64})
	circular.mustFail("AMQ3175E", "RESET QMGR TYPE(ADVANCELOG)")
	circular.mustFail("AMQ8518E", "ALTER QMGR LOGGEREV(ENABLED)") // the attribute needs a linear log
	if got := circular.mustRun("DISPLAY QMSTATUS ALL"); got.attribute(0, "CURRLOG") != "" || got.attribute(0, "LOGTYPE") != "CIRCULAR" || !strings.Contains(got.text, "MEDIALOG( )") {
		t.Errorf("want a circular log with blank extent names, got:\n%s", got.text)
	}
}

// snapshot returns the contents of all files.
func (sim *simManager) snapshot() map[string]string {
	sim.Helper()
	all := map[string]string{}
	sim.must(filepath.WalkDir(sim.root, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		body, err := os.ReadFile(path)
		all[path] = string(body)
		return err
	}))
	return all
}

// A running queue manager that was suspended (saved to disk) and then opened read-only
// responds to DISPLAY, rejects changes and modifies no file.
func TestInspectSuspendedManager(t *testing.T) {
	sim := newSimManager(t, "9.4.0.0", linearLog(extents.Archive))
	sim.mustRun("DEFINE QLOCAL(A)")
	running := sim.mustRun("DISPLAY QMSTATUS LOG", "DISPLAY QUEUE(A)", "DISPLAY QSTATUS(A)", "DISPLAY CONN(*)").response.Objects
	sim.must(sim.manager.Suspend(t.Context()))
	inspected, err := qmgr.Open(sim.site, "QM1", sim.manager.DataDir())
	sim.must(err)
	before := sim.snapshot()
	got := run(t, inspected, "DISPLAY QMSTATUS LOG", "DISPLAY QUEUE(A)", "DISPLAY QSTATUS(A)", "DISPLAY CONN(*)")
	if got.code != ExitOK || fmt.Sprint(got.response.Objects) != fmt.Sprint(running) {
		t.Errorf("want the same objects as before the suspension, got:\n%s", got.text)
	}
	for _, command := range []string{
		"DEFINE QLOCAL(B)", "ALTER QLOCAL(A) PUT(DISABLED)", "DELETE QLOCAL(A)", "CLEAR QLOCAL(A)", "ALTER QMGR DESCR('x')",
		"SET LOG ARCHIVED(S0000000.LOG)", "RESET QMGR TYPE(ADVANCELOG)", "RESET QMGR TYPE(ARCHLOG) ARCHIVED(S0000000.LOG)", "RESET QMGR TYPE(REDUCELOG)",
	} {
		if got := run(t, inspected, command); got.code != ExitNotRun || got.messageIDs() != "AMQ8145E" {
			t.Errorf("%s: want a broken connection (AMQ8145E), got:\n%s", command, got.text)
		}
	}
	if diff := cmp.Diff(before, sim.snapshot()); diff != "" {
		t.Error(diff)
	}
}

// DISPLAY QSTATUS shows the current and maximum size of the queue's file in MB (CURFSIZE,
// CURMAXFS), and how many applications have it open for input and output (IPPROCS,
// OPPROCS).
func TestQueueStatusOfActiveQueue(t *testing.T) {
	sim := newSimManager(t, "9.4.0.0", linearLog(extents.Manual))
	sim.mustRun("DEFINE QLOCAL(A) MAXFSIZE(20)")
	unit, err := sim.manager.Begin("APP")
	sim.must(err)
	for range 15 {
		_, err = sim.manager.Put(t.Context(), "A", engine.Message{Persistent: true, Body: make([]byte, 100_000)})
		sim.must(err)
		sim.must(sim.manager.Checkpoint(t.Context()))
	}
	_, err = unit.Put(t.Context(), "A", engine.Message{Persistent: true, Body: []byte("x")})
	sim.must(err)
	got := sim.mustRun("DISPLAY QSTATUS(A) CURFSIZE CURMAXFS IPPROCS OPPROCS")
	for name, want := range map[string]string{"CURFSIZE": "2", "CURMAXFS": "20", "IPPROCS": "0", "OPPROCS": "1"} {
		if value := got.attribute(0, name); value != want {
			t.Errorf("%s(%s), want %s", name, value, want)
		}
	}
}
