package multi

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/format/errlog"
	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/sim/multi/qmgr"
	"github.com/mqhk/mqhk/internal/fsys"
)

// testHost is a host on real files. As in an estate, it is suspended between commands.
type testHost struct {
	*testing.T
	root string
	now  time.Time
}

func newTestHost(t *testing.T, set Settings) *testHost {
	t.Helper()
	m := &testHost{T: t, root: filepath.ToSlash(t.TempDir()), now: time.Date(2026, 3, 10, 22, 0, 0, 0, time.FixedZone("CET", 3600))}
	if set.Name == "" {
		set.Name = "lnx1"
	}
	if _, err := Create(m.options(), set); err != nil {
		t.Fatal(err)
	}
	return m
}

func (m *testHost) options() Options {
	return Options{Disk: fsys.NoSync(fsys.At(m.root)), Root: m.root, Now: m.tick, NoSync: true}
}

// tick advances the clock by a millisecond and returns the time.
func (m *testHost) tick() time.Time {
	m.now = m.now.Add(time.Millisecond)
	return m.now
}

// withHost resumes the host, calls do and suspends the host again.
func (m *testHost) withHost(do func(*Host)) {
	m.Helper()
	h, err := Open(m.options())
	if err != nil {
		m.Fatal(err)
	}
	for _, q := range h.Managers() {
		if !q.Suspended() {
			continue
		}
		if err := q.Resume(m.Context()); err != nil {
			m.Logf("resume failed: %v", err)
			if q.Suspended() {
				m.must(q.Crash())
			}
		}
	}
	do(h)
	m.must(h.Suspend(m.Context()))
}

func (m *testHost) must(err error) {
	m.Helper()
	if err != nil {
		m.Fatal(err)
	}
}

func (m *testHost) run(stdin string, argv ...string) (result Result) {
	m.Helper()
	m.withHost(func(h *Host) { result = h.Run(m.Context(), argv, []byte(stdin)) })
	return result
}

// mustRun runs a command that must succeed and returns its output.
func (m *testHost) mustRun(argv ...string) string {
	m.Helper()
	r := m.run("", argv...)
	if r.Code != 0 {
		m.Fatalf("%q: exit code %d\n%s%s", argv, r.Code, r.Out, r.Err)
	}
	return string(r.Out)
}

// mustFail runs a command that must exit with code and print message to standard error.
func (m *testHost) mustFail(code int, message string, argv ...string) {
	m.Helper()
	r := m.run("", argv...)
	if r.Code != code || !strings.Contains(string(r.Err), message) {
		m.Fatalf("%q: exit code %d, want %d and %s\n%s%s", argv, r.Code, code, message, r.Out, r.Err)
	}
}

// mqsc runs MQSC commands that must succeed.
func (m *testHost) mqsc(script ...string) string {
	m.Helper()
	r := m.run(strings.Join(script, "\n")+"\n", "runmqsc", "QM1")
	if r.Code != 0 {
		m.Fatalf("%q: exit code %d\n%s%s", script, r.Code, r.Out, r.Err)
	}
	return string(r.Out)
}

// withManager calls do with QM1.
func (m *testHost) withManager(do func(*qmgr.Manager) error) {
	m.Helper()
	m.withHost(func(h *Host) {
		m.Helper()
		m.must(do(h.Manager("QM1")))
	})
}

// put puts persistent messages.
func (m *testHost) put(queue string, bodies ...string) {
	m.Helper()
	m.withManager(func(q *qmgr.Manager) error {
		for _, body := range bodies {
			if _, err := q.Put(m.Context(), queue, engine.Message{Persistent: true, Body: []byte(body)}); err != nil {
				return fmt.Errorf("putting on %s: %w", queue, err)
			}
		}
		return nil
	})
}

// bodies returns the bodies of the messages on a queue.
func (m *testHost) bodies(queue string) []string {
	m.Helper()
	all := []string{}
	m.withManager(func(q *qmgr.Manager) error {
		return q.Browse(queue, func(msg engine.Message) bool {
			all = append(all, string(msg.Body))
			return true
		})
	})
	return all
}

func (m *testHost) wantMessages(queue string, want ...string) {
	m.Helper()
	if got := m.bodies(queue); !slices.Equal(got, want) {
		m.Fatalf("%s holds %d messages %.60q, want %d %.60q", queue, len(got), got, len(want), want)
	}
}

// numberedMessages returns distinct messages of 10,000 bytes each.
func numberedMessages(from, to int) []string {
	var all []string
	for n := from; n < to; n++ {
		all = append(all, fmt.Sprintf("%06d ", n)+strings.Repeat("x", 9_993))
	}
	return all
}

// state returns the status of QM1 according to dspmq.
func (m *testHost) state() string {
	m.Helper()
	out := m.mustRun("dspmq", "-m", "QM1", "-o", "status")
	return attributeValue(out, "STATUS")
}

func (m *testHost) wantState(state string) {
	m.Helper()
	if got := m.state(); got != state {
		m.Fatalf("state is %s, want %s", got, state)
	}
}

// dataPath returns the absolute path of a file in the data directory of QM1.
func (m *testHost) dataPath(name string) string {
	return filepath.Join(m.root, "var/mqm/qmgrs/QM1", filepath.FromSlash(name))
}

func (m *testHost) extentPath(name string) string {
	return filepath.Join(m.root, "var/mqm/log/QM1/active", name)
}

// extents lists the log's active directory.
func (m *testHost) extents() []string {
	m.Helper()
	entries, err := os.ReadDir(filepath.Join(m.root, "var/mqm/log/QM1/active"))
	m.must(err)
	var names []string
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names
}

// corrupt overwrites a file with garbage.
func (m *testHost) corrupt(name string) { m.must(os.WriteFile(name, []byte("rubbish"), 0o600)) }

// hideFile deletes a file and returns a function that restores it.
func (m *testHost) hideFile(name string) (restore func()) {
	m.Helper()
	content, err := os.ReadFile(name)
	m.must(err)
	info, err := os.Stat(name)
	m.must(err)
	m.must(os.Remove(name))
	return func() {
		m.Helper()
		m.must(os.WriteFile(name, content, info.Mode().Perm()))
	}
}

// loggedIDs returns the message IDs in the error log from index from on, without severity
// letters.
func (m *testHost) loggedIDs(from int) []string {
	m.Helper()
	log, err := os.Open(m.dataPath("errors/AMQERR01.LOG"))
	m.must(err)
	defer func() { _ = log.Close() }()
	ids := []string{}
	for r, err := range errlog.Scan(log) {
		m.must(err)
		ids = append(ids, r.ID[:7])
	}
	return ids[min(from, len(ids)):]
}

func (m *testHost) wantLogged(from int, id string) {
	m.Helper()
	if ids := m.loggedIDs(from); !slices.Contains(ids, id) {
		m.Errorf("%s is not in the error log: %v", id, ids)
	}
}

// oldestRequired returns RECLOG and MEDIALOG.
func (m *testHost) oldestRequired() (restart, media string) {
	m.Helper()
	out := m.mqsc("DISPLAY QMSTATUS RECLOG MEDIALOG")
	return attributeValue(out, "RECLOG"), attributeValue(out, "MEDIALOG")
}

// attributeValue returns the value of NAME(value) in out.
func attributeValue(out, name string) string {
	_, after, _ := strings.Cut(out, name+"(")
	text, _, _ := strings.Cut(after, ")")
	return text
}

var logKinds = []extents.Kind{extents.Circular, extents.Linear}

// forEachLogKind runs test with a circular and a linear log.
func forEachLogKind(t *testing.T, test func(*testHost, extents.Kind)) {
	for _, kind := range logKinds {
		t.Run(string(kind), func(t *testing.T) { test(newRunningHost(t, kind), kind) })
	}
}

// newRunningHost returns a host with a running queue manager QM1 whose queue Q holds one
// message. Its extents are 256 KiB.
func newRunningHost(t *testing.T, kind extents.Kind) *testHost {
	t.Helper()
	m := newTestHost(t, Settings{})
	flag := map[extents.Kind]string{extents.Circular: "-lc", extents.Linear: "-ll"}[kind]
	m.mustRun("crtmqm", flag, "-lf", "64", "-lp", "3", "-ls", "2", "QM1")
	m.mustRun("strmqm", "QM1")
	m.mqsc("DEFINE QLOCAL(Q) MAXDEPTH(100000)")
	m.put("Q", "kept")
	return m
}

// copyTree copies a directory like tar -p, preserving empty directories, permissions and,
// if allowed, ownership.
func copyTree(t *testing.T, from, to string) {
	t.Helper()
	var after []func() error
	err := filepath.WalkDir(from, func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}
		rel, err := filepath.Rel(from, name)
		if err != nil {
			return err
		}
		target := filepath.Join(to, rel)
		after = append(after, func() error { return copyPermissions(target, info) })
		if entry.IsDir() {
			return os.MkdirAll(target, 0o700)
		}
		content, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		return os.WriteFile(target, content, 0o600)
	})
	for _, do := range slices.Backward(after) {
		err = errors.Join(err, do())
	}
	if err != nil {
		t.Fatal(err)
	}
}

// restoreTree replaces a directory with a copy.
func restoreTree(t *testing.T, copied, to string) {
	t.Helper()
	if err := os.RemoveAll(to); err != nil {
		t.Fatal(err)
	}
	copyTree(t, copied, to)
}

// backup copies the data and log of QM1.
func (m *testHost) backup() (data, log string) {
	m.Helper()
	dir := m.TempDir()
	data, log = filepath.Join(dir, "data"), filepath.Join(dir, "log")
	copyTree(m.T, m.dataPath("."), data)
	copyTree(m.T, filepath.Join(m.root, "var/mqm/log/QM1"), log)
	return data, log
}

func (m *testHost) restoreData(data string) { m.Helper(); restoreTree(m.T, data, m.dataPath(".")) }
func (m *testHost) restoreLog(log string) {
	m.Helper()
	restoreTree(m.T, log, filepath.Join(m.root, "var/mqm/log/QM1"))
}

// begin starts a unit of work that puts one message and stays open, or in doubt if
// prepared is set.
func (m *testHost) begin(queue, body string, prepared bool) (number uint64) {
	m.Helper()
	m.withManager(func(q *qmgr.Manager) error {
		u, err := q.Begin("APP")
		if err != nil {
			return err
		}
		number = u.Number()
		if _, err = u.Put(m.Context(), queue, engine.Message{Persistent: true, Body: []byte(body)}); err == nil && prepared {
			err = u.Prepare(m.Context(), []byte("xid"))
		}
		return err
	})
	return number
}

// crash kills the queue manager.
func (m *testHost) crash() {
	m.Helper()
	m.withManager(func(q *qmgr.Manager) error { return q.Crash() })
}

func (m *testHost) checkpoint() {
	m.Helper()
	m.withManager(func(q *qmgr.Manager) error { return q.Checkpoint(context.WithoutCancel(m.Context())) })
}
