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

	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/sim/multi/qmgr"
	"github.com/mqhk/mqhk/internal/fsys"
)

// simManager is a full simulated queue manager, QM1, in a temporary directory.
type simManager struct {
	*testing.T
	root string
	site qmgr.Site
	now  time.Time
	m    *qmgr.Manager
}

func newSimManager(t *testing.T, release string, log extents.Settings) *simManager {
	t.Helper()
	s := &simManager{T: t, root: t.TempDir(), now: now}
	s.site = qmgr.Site{
		Disk: fsys.NoSync(fsys.At(s.root)), Root: s.root, NoSync: true, Host: "h1", Release: release,
		Now: func() time.Time { s.now = s.now.Add(time.Millisecond); return s.now },
	}
	m, err := qmgr.Create(t.Context(), s.site, qmgr.Spec{Name: "QM1", Log: log, DeadQ: "SYSTEM.DEAD.LETTER.QUEUE"})
	if err != nil {
		t.Fatal(err)
	}
	s.m = m
	s.start()
	t.Cleanup(func() {
		if m.State() == qmgr.Running {
			_ = m.Crash()
		}
	})
	return s
}

func (s *simManager) start() {
	s.Helper()
	_, err := s.m.Start(s.Context())
	s.must(err)
}

func (s *simManager) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

// mustRun runs commands that must all succeed.
func (s *simManager) mustRun(commands ...string) runResult {
	s.Helper()
	got := run(s, s.m, commands...)
	if got.code != ExitOK {
		s.Fatal(got.text)
	}
	return got
}

// mustFail runs a command that must fail with the message id.
func (s *simManager) mustFail(id, command string) {
	s.Helper()
	if got := run(s, s.m, command); got.ids() != id || got.code != ExitSomeFailed {
		s.Errorf("%s: %s", command, got.text)
	}
}

// fill puts and gets messages until the log has advanced by a number of extents.
func (s *simManager) fill(queue string, extents int) {
	s.Helper()
	body := make([]byte, 20_000)
	for last := s.m.Status().Log.Current; extents > 0; {
		_, err := s.m.Put(s.Context(), queue, engine.Message{Persistent: true, Body: body})
		s.must(err)
		_, err = s.m.Get(s.Context(), queue)
		s.must(err)
		if current := s.m.Status().Log.Current; current != last {
			last = current
			extents--
		}
	}
}

func linear(management extents.Management) extents.Settings {
	return extents.Settings{Kind: extents.Linear, Management: management, Primary: 3, Secondary: 2, FilePages: 64}
}

// Every default object can be displayed with all attributes in every release.
func TestDisplayDefaultObjects(t *testing.T) {
	for _, release := range []string{"7.5.0.9", "9.1.0.0", "9.4.2.0"} {
		s := newSimManager(t, release, extents.Settings{Kind: extents.Circular, Primary: 3, Secondary: 2, FilePages: 64})
		shown := 0
		for _, kind := range []string{"QUEUE", "PROCESS", "NAMELIST", "CHANNEL", "LISTENER", "SERVICE", "TOPIC", "SUB", "AUTHINFO", "COMMINFO"} {
			shown += len(s.mustRun("DISPLAY " + kind + "(*) ALL").response.Objects)
		}
		if want := len(s.m.Objects()) - 4; shown != want { // excludes the queue manager, catalog, sync file and channel table
			t.Errorf("%s: %d of %d objects", release, shown, want)
		}
		got := s.mustRun("DISPLAY QMGR")
		if got.get(0, "DEADQ") != "SYSTEM.DEAD.LETTER.QUEUE" || got.get(0, "QMID") != "QM1_2026-05-28_02.00.03" {
			t.Error(got.text)
		}
	}
}

func TestDefinitionsSurviveCrash(t *testing.T) {
	s := newSimManager(t, "9.4.0.0", linear(extents.Manual))
	s.mustRun("DEFINE QLOCAL(A) DESCR('x') MAXDEPTH(7)", "DEFINE QLOCAL(B)", "ALTER QLOCAL(A) PUT(DISABLED)", "ALTER QMGR IMGSCHED(AUTO) DESCR('ours')", "DELETE QLOCAL(B)",
		"DEFINE CHANNEL(TO.QM2) CHLTYPE(SDR) CONNAME('host(1414)') XMITQ(A)")
	before := s.mustRun("DISPLAY QLOCAL(A)", "DISPLAY CHANNEL(TO.QM2)", "DISPLAY QMGR").response.Objects
	s.must(s.m.Crash())
	if got := run(t, s.m, "DISPLAY QMGR"); got.code != ExitNotRun || got.ids() != "AMQ8146E" {
		t.Error(got.text)
	}
	s.start()
	after := s.mustRun("DISPLAY QLOCAL(A)", "DISPLAY CHANNEL(TO.QM2)", "DISPLAY QMGR").response.Objects
	if fmt.Sprint(before) != fmt.Sprint(after) {
		t.Errorf("before %v, after %v", before, after)
	}
	s.mustFail("AMQ8147E", "DISPLAY QLOCAL(B)")
	s.mustFail("AMQ8150E", "DEFINE QALIAS(A)")
}

// Commands reflect messages, units of work and damage.
func TestQueueCommands(t *testing.T) {
	s := newSimManager(t, "9.4.0.0", linear(extents.Manual))
	s.mustRun("DEFINE QLOCAL(A)")
	for range 3 {
		_, err := s.m.Put(t.Context(), "A", engine.Message{Persistent: true, Body: []byte("hello")})
		s.must(err)
	}
	unit, err := s.m.Begin("APPLONG")
	s.must(err)
	_, err = unit.Put(t.Context(), "A", engine.Message{Persistent: true, Body: []byte("later")})
	s.must(err)
	got := s.mustRun("DISPLAY QSTATUS(A) CURDEPTH UNCOM MEDIALOG", "DISPLAY CONN(*) TYPE(CONN) APPLTAG UOWLOG UOWLOGDA UOWSTATE WHERE(APPLTAG EQ APPLONG)")
	// CURDEPTH includes uncommitted puts (MQIA_CURRENT_Q_DEPTH).
	if got.get(0, "CURDEPTH") != "4" || got.get(0, "UNCOM") != "YES" || got.get(0, "MEDIALOG") != "S0000000.LOG" {
		t.Error(got.text)
	}
	if got.get(1, "UOWLOG") != "S0000000.LOG" || got.get(1, "UOWLOGDA") != "2026-05-28" || got.get(1, "UOWSTATE") != "ACTIVE" {
		t.Error(got.text)
	}
	s.mustFail("AMQ8148E", "CLEAR QLOCAL(A)")
	s.must(unit.Commit(t.Context()))
	s.mustFail("AMQ8143E", "DELETE QLOCAL(A)")
	s.mustRun("CLEAR QLOCAL(A)")
	s.must(s.m.Damage(t.Context(), engine.Ref{Kind: engine.Queue, Name: "A"}))
	s.mustFail("AMQ8149S", "DISPLAY QLOCAL(A)")
	s.mustFail("AMQ8149S", "ALTER QLOCAL(A) PUT(DISABLED)")
	if _, err := s.m.Recreate(t.Context(), qmgr.Selection{Type: "qlocal", Name: "A"}); err != nil {
		t.Fatal(err)
	}
	if got := s.mustRun("DISPLAY QLOCAL(A) CURDEPTH"); got.get(0, "CURDEPTH") != "0" {
		t.Error(got.text)
	}
}

func TestDisplayDetectsMissingQueueFile(t *testing.T) {
	s := newSimManager(t, "9.4.0.0", linear(extents.Manual))
	s.mustRun("DEFINE QLOCAL(A)", "DEFINE QLOCAL(B)")
	s.must(s.m.End(t.Context(), qmgr.EndOptions{}))
	s.start()
	s.must(os.Remove(filepath.Join(s.root, "var/mqm/qmgrs/QM1/queues/A/q")))
	got := run(t, s.m, "DISPLAY QUEUE(*)")
	if damaged, found := got.response.Message("AMQ8149"); !found || !strings.Contains(strings.Join(damaged.Lines, " "), "[2016, A]") || got.code != ExitSomeFailed {
		t.Error(got.text)
	}
}

// SET LOG and RESET QMGR succeed or fail depending on the log type and management.
func TestLogCommandsByLogType(t *testing.T) {
	s := newSimManager(t, "9.4.0.0", linear(extents.Archive))
	s.mustRun("DEFINE QLOCAL(A)")
	s.fill("A", 3)
	s.mustRun("RESET QMGR TYPE(ADVANCELOG)")
	if got := s.mustRun("DISPLAY QMSTATUS CURRLOG ARCHLOG"); got.get(0, "CURRLOG") != "S0000004.LOG" || got.get(0, "ARCHLOG") != "S0000000.LOG" {
		t.Error(got.text)
	}
	s.mustRun("SET LOG ARCHIVED(S0000001.LOG)", "SET LOG ARCHIVED(S0000001.LOG)", "RESET QMGR TYPE(ARCHLOG) ARCHIVED(S0000002.LOG)")
	if got := s.mustRun("DISPLAY QMSTATUS LOG"); got.get(0, "ARCHLOG") != "S0000003.LOG" {
		t.Error(got.text)
	}
	s.mustFail("AMQ3378E", "SET LOG ARCHIVED(S0000004.LOG)")
	s.mustFail("AMQ3379E", "SET LOG ARCHIVED(S0009999.LOG)")
	s.mustFail("AMQ3381E", "SET LOG ARCHIVED(X)")
	s.mustFail("AMQ3381E", "SET LOG ARCHIVED(R0000001.LOG)")
	manual := newSimManager(t, "9.4.0.0", linear(extents.Manual))
	manual.mustFail("AMQ3175E", "SET LOG ARCHIVED(S0000000.LOG)")
	manual.mustFail("AMQ3175E", "RESET QMGR TYPE(ARCHLOG) ARCHIVED(S0000000.LOG)")
	manual.mustFail("AMQ3175E", "RESET QMGR TYPE(REDUCELOG)")
	circular := newSimManager(t, "9.4.0.0", extents.Settings{Kind: extents.Circular, Primary: 3, Secondary: 2, FilePages: 64})
	circular.mustFail("AMQ3175E", "RESET QMGR TYPE(ADVANCELOG)")
	circular.mustFail("AMQ8518E", "ALTER QMGR LOGGEREV(ENABLED)")
	if got := circular.mustRun("DISPLAY QMSTATUS ALL"); got.get(0, "CURRLOG") != "" || got.get(0, "LOGTYPE") != "CIRCULAR" || !strings.Contains(got.text, "MEDIALOG( )") {
		t.Error(got.text)
	}
}

// snapshot returns the contents of all files.
func (s *simManager) snapshot() map[string]string {
	s.Helper()
	all := map[string]string{}
	s.must(filepath.WalkDir(s.root, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		body, err := os.ReadFile(path)
		all[path] = string(body)
		return err
	}))
	return all
}

// A suspended queue manager that is opened for inspection responds to DISPLAY, rejects
// changes and modifies no file.
func TestInspectSuspendedManager(t *testing.T) {
	s := newSimManager(t, "9.4.0.0", linear(extents.Archive))
	s.mustRun("DEFINE QLOCAL(A)")
	running := s.mustRun("DISPLAY QMSTATUS LOG", "DISPLAY QUEUE(A)", "DISPLAY QSTATUS(A)", "DISPLAY CONN(*)").response.Objects
	s.must(s.m.Suspend(t.Context()))
	inspected, err := qmgr.Open(s.site, "QM1", s.m.DataDir())
	s.must(err)
	before := s.snapshot()
	got := run(t, inspected, "DISPLAY QMSTATUS LOG", "DISPLAY QUEUE(A)", "DISPLAY QSTATUS(A)", "DISPLAY CONN(*)")
	if got.code != ExitOK || fmt.Sprint(got.response.Objects) != fmt.Sprint(running) {
		t.Error(got.text)
	}
	for _, command := range []string{
		"DEFINE QLOCAL(B)", "ALTER QLOCAL(A) PUT(DISABLED)", "DELETE QLOCAL(A)", "CLEAR QLOCAL(A)", "ALTER QMGR DESCR('x')",
		"SET LOG ARCHIVED(S0000000.LOG)", "RESET QMGR TYPE(ADVANCELOG)", "RESET QMGR TYPE(ARCHLOG) ARCHIVED(S0000000.LOG)", "RESET QMGR TYPE(REDUCELOG)",
	} {
		if got := run(t, inspected, command); got.code != ExitNotRun || got.ids() != "AMQ8145E" {
			t.Errorf("%s\n%s", command, got.text)
		}
	}
	if diff := cmp.Diff(before, s.snapshot()); diff != "" {
		t.Error(diff)
	}
}

func TestQueueStatusOfActiveQueue(t *testing.T) {
	s := newSimManager(t, "9.4.0.0", linear(extents.Manual))
	s.mustRun("DEFINE QLOCAL(A) MAXFSIZE(20)")
	unit, err := s.m.Begin("APP")
	s.must(err)
	for range 15 {
		_, err = s.m.Put(t.Context(), "A", engine.Message{Persistent: true, Body: make([]byte, 100_000)})
		s.must(err)
		s.must(s.m.Checkpoint(t.Context()))
	}
	_, err = unit.Put(t.Context(), "A", engine.Message{Persistent: true, Body: []byte("x")})
	s.must(err)
	got := s.mustRun("DISPLAY QSTATUS(A) CURFSIZE CURMAXFS IPPROCS OPPROCS")
	for name, want := range map[string]string{"CURFSIZE": "2", "CURMAXFS": "20", "IPPROCS": "0", "OPPROCS": "1"} {
		if value := got.get(0, name); value != want {
			t.Errorf("%s(%s), want %s", name, value, want)
		}
	}
}
