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
	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/sim/multi/qmgr"
	"github.com/mqhk/mqhk/internal/fsys"
)

// testHost is a simulated host in a directory on the real file system. Like the simulator
// command, it suspends the host (saves its state to disk and closes it) after each command
// and resumes it for the next.
type testHost struct {
	*testing.T
	root string
	now  time.Time
}

func newTestHost(t *testing.T, settings Settings) *testHost {
	t.Helper()
	host := &testHost{T: t, root: filepath.ToSlash(t.TempDir()), now: time.Date(2026, 3, 10, 22, 0, 0, 0, time.FixedZone("CET", 3600))}
	if settings.Name == "" {
		settings.Name = "lnx1"
	}
	if _, err := Create(host.options(), settings); err != nil {
		t.Fatal(err)
	}
	return host
}

func (host *testHost) options() Options {
	return Options{Disk: fsys.NoSync(fsys.Dir(host.root)), Root: host.root, Now: host.tick, NoSync: true}
}

// tick advances the clock by a millisecond and returns the time.
func (host *testHost) tick() time.Time {
	host.now = host.now.Add(time.Millisecond)
	return host.now
}

// withHost resumes the host, calls fn and suspends the host again.
func (host *testHost) withHost(fn func(*Host)) {
	host.Helper()
	h, err := Open(host.options())
	if err != nil {
		host.Fatal(err)
	}
	for _, manager := range h.Managers() {
		if !manager.Suspended() {
			continue
		}
		if err := manager.Resume(host.Context()); err != nil {
			host.Logf("resume failed: %v", err)
			if manager.Suspended() {
				host.must(manager.Crash())
			}
		}
	}
	fn(h)
	host.must(h.Suspend(host.Context()))
}

func (host *testHost) must(err error) {
	host.Helper()
	if err != nil {
		host.Fatal(err)
	}
}

func (host *testHost) run(stdin string, argv ...string) (result Result) {
	host.Helper()
	host.withHost(func(h *Host) { result = h.Run(host.Context(), argv, []byte(stdin)) })
	return result
}

// mustRun runs a command that must succeed and returns its output.
func (host *testHost) mustRun(argv ...string) string {
	host.Helper()
	result := host.run("", argv...)
	if result.Code != 0 {
		host.Fatalf("%q: exit code %d\n%s%s", argv, result.Code, result.Out, result.Err)
	}
	return string(result.Out)
}

// mustFail runs a command that must exit with code and print message to standard error.
func (host *testHost) mustFail(code int, message string, argv ...string) {
	host.Helper()
	result := host.run("", argv...)
	if result.Code != code || !strings.Contains(string(result.Err), message) {
		host.Fatalf("%q: exit code %d, want %d and %s\n%s%s", argv, result.Code, code, message, result.Out, result.Err)
	}
}

// mqsc runs MQSC commands on QM1 and returns their output. All commands must succeed.
func (host *testHost) mqsc(script ...string) string {
	host.Helper()
	result := host.run(strings.Join(script, "\n")+"\n", "runmqsc", "QM1")
	if result.Code != 0 {
		host.Fatalf("%q: exit code %d\n%s%s", script, result.Code, result.Out, result.Err)
	}
	return string(result.Out)
}

// withManager calls fn with QM1.
func (host *testHost) withManager(fn func(*qmgr.Manager) error) {
	host.Helper()
	host.withHost(func(h *Host) {
		host.Helper()
		host.must(fn(h.Manager("QM1")))
	})
}

// put puts one persistent message for each body on a queue of QM1.
func (host *testHost) put(queue string, bodies ...string) {
	host.Helper()
	host.withManager(func(manager *qmgr.Manager) error {
		for _, body := range bodies {
			if _, err := manager.Put(host.Context(), queue, engine.Message{Persistent: true, Body: []byte(body)}); err != nil {
				return fmt.Errorf("putting on %s: %w", queue, err)
			}
		}
		return nil
	})
}

// bodies returns the bodies of the messages on a queue.
func (host *testHost) bodies(queue string) []string {
	host.Helper()
	all := []string{}
	host.withManager(func(manager *qmgr.Manager) error {
		return manager.Browse(queue, func(msg engine.Message) bool {
			all = append(all, string(msg.Body))
			return true
		})
	})
	return all
}

// wantMessages checks that a queue of QM1 holds exactly the given messages, in order.
func (host *testHost) wantMessages(queue string, want ...string) {
	host.Helper()
	if got := host.bodies(queue); !slices.Equal(got, want) {
		host.Fatalf("%s holds %d messages %.60q, want %d %.60q", queue, len(got), got, len(want), want)
	}
}

// numberedMessages returns messages of 10,000 bytes each, numbered from first to end-1.
// About 25 of them fill one extent of [newRunningHost].
func numberedMessages(first, end int) []string {
	var all []string
	for n := first; n < end; n++ {
		all = append(all, fmt.Sprintf("%06d ", n)+strings.Repeat("x", 9_993))
	}
	return all
}

// state returns the status of QM1 according to dspmq.
func (host *testHost) state() string {
	host.Helper()
	out := host.mustRun("dspmq", "-m", "QM1", "-o", "status")
	return attributeValue(out, "STATUS")
}

func (host *testHost) wantState(state string) {
	host.Helper()
	if got := host.state(); got != state {
		host.Fatalf("state is %s, want %s", got, state)
	}
}

// dataPath returns the absolute path of a file in the data directory of QM1.
func (host *testHost) dataPath(name string) string {
	return filepath.Join(host.root, "var/mqm/qmgrs/QM1", filepath.FromSlash(name))
}

func (host *testHost) extentPath(name string) string {
	return filepath.Join(host.root, "var/mqm/log/QM1/active", name)
}

// extents returns the file names of QM1's log extents.
func (host *testHost) extents() []string {
	host.Helper()
	entries, err := os.ReadDir(filepath.Join(host.root, "var/mqm/log/QM1/active"))
	host.must(err)
	var names []string
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names
}

// corrupt overwrites a file with garbage.
func (host *testHost) corrupt(name string) { host.must(os.WriteFile(name, []byte("rubbish"), 0o600)) }

// deleteTemporarily deletes a file and returns a function that restores it.
func (host *testHost) deleteTemporarily(name string) (restore func()) {
	host.Helper()
	content, err := os.ReadFile(name)
	host.must(err)
	info, err := os.Stat(name)
	host.must(err)
	host.must(os.Remove(name))
	return func() {
		host.Helper()
		host.must(os.WriteFile(name, content, info.Mode().Perm()))
	}
}

// loggedIDs returns the message IDs in the error log, without severity letters and
// without the first skip entries.
func (host *testHost) loggedIDs(skip int) []string {
	host.Helper()
	log, err := os.Open(host.dataPath("errors/AMQERR01.LOG"))
	host.must(err)
	defer func() { _ = log.Close() }()
	ids := []string{}
	for entry, err := range errlog.Scan(log) {
		host.must(err)
		ids = append(ids, entry.ID[:len("AMQ7467")])
	}
	return ids[min(skip, len(ids)):]
}

// wantLogged checks that the error log has a message with the given ID after its first
// skip entries.
func (host *testHost) wantLogged(skip int, id string) {
	host.Helper()
	if ids := host.loggedIDs(skip); !slices.Contains(ids, id) {
		host.Errorf("%s is not in the error log: %v", id, ids)
	}
}

// oldestRequired returns the oldest extents required for restart (RECLOG) and for media
// recovery (MEDIALOG).
func (host *testHost) oldestRequired() (restart, media string) {
	host.Helper()
	out := host.mqsc("DISPLAY QMSTATUS RECLOG MEDIALOG")
	return attributeValue(out, "RECLOG"), attributeValue(out, "MEDIALOG")
}

// attributeValue returns the value of NAME(value) in out.
func attributeValue(out, name string) string {
	_, after, _ := strings.Cut(out, name+"(")
	text, _, _ := strings.Cut(after, ")")
	return text
}

// logTypeFlag returns the flag of crtmqm and migmqlog that selects a log type.
func logTypeFlag(kind extents.Kind) string {
	return map[extents.Kind]string{extents.Circular: "-lc", extents.Linear: "-ll"}[kind]
}

var logKinds = []extents.Kind{extents.Circular, extents.Linear}

// forEachLogKind runs test twice, on a [newRunningHost] with a circular log and on one
// with a linear log.
func forEachLogKind(t *testing.T, test func(*testHost, extents.Kind)) {
	for _, kind := range logKinds {
		t.Run(string(kind), func(t *testing.T) { test(newRunningHost(t, kind), kind) })
	}
}

// newRunningHost returns a host with a running queue manager QM1 whose queue Q holds the
// message "kept". The log has 3 primary and 2 secondary extents of 64 pages (256 KiB)
// each.
func newRunningHost(t *testing.T, kind extents.Kind) *testHost {
	t.Helper()
	host := newTestHost(t, Settings{})
	host.mustRun("crtmqm", logTypeFlag(kind), "-lf", "64", "-lp", "3", "-ls", "2", "QM1")
	host.mustRun("strmqm", "QM1")
	host.mqsc("DEFINE QLOCAL(Q) MAXDEPTH(100000)")
	host.put("Q", "kept")
	return host
}

// copyTree copies a directory like tar -p, preserving empty directories, permissions and,
// if allowed, ownership.
func copyTree(t *testing.T, from, to string) {
	t.Helper()
	var permissionUpdates []func() error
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
		permissionUpdates = append(permissionUpdates, func() error { return copyPermissions(target, info) })
		if entry.IsDir() {
			return os.MkdirAll(target, 0o700)
		}
		content, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		return os.WriteFile(target, content, 0o600)
	})
	for _, update := range slices.Backward(permissionUpdates) {
		err = errors.Join(err, update())
	}
	if err != nil {
		t.Fatal(err)
	}
}

// restoreTree replaces the directory to with a copy of the directory backup.
func restoreTree(t *testing.T, backup, to string) {
	t.Helper()
	if err := os.RemoveAll(to); err != nil {
		t.Fatal(err)
	}
	copyTree(t, backup, to)
}

// backup copies the data and log directories of QM1 and returns the paths of the copies.
func (host *testHost) backup() (data, log string) {
	host.Helper()
	dir := host.TempDir()
	data, log = filepath.Join(dir, "data"), filepath.Join(dir, "log")
	copyTree(host.T, host.dataPath("."), data)
	copyTree(host.T, filepath.Join(host.root, "var/mqm/log/QM1"), log)
	return data, log
}

func (host *testHost) restoreData(data string) {
	host.Helper()
	restoreTree(host.T, data, host.dataPath("."))
}
func (host *testHost) restoreLog(log string) {
	host.Helper()
	restoreTree(host.T, log, filepath.Join(host.root, "var/mqm/log/QM1"))
}

// begin starts a unit of work that puts one message and stays open, or in doubt if
// prepared is set.
func (host *testHost) begin(queue, body string, prepared bool) (number uint64) {
	host.Helper()
	host.withManager(func(manager *qmgr.Manager) error {
		u, err := manager.Begin("APP")
		if err != nil {
			return err
		}
		number = u.Number()
		if _, err = u.Put(host.Context(), queue, engine.Message{Persistent: true, Body: []byte(body)}); err == nil && prepared {
			err = u.Prepare(host.Context(), []byte("xid"))
		}
		return err
	})
	return number
}

// crash kills the queue manager.
func (host *testHost) crash() {
	host.Helper()
	host.withManager(func(manager *qmgr.Manager) error { return manager.Crash() })
}

func (host *testHost) checkpoint() {
	host.Helper()
	host.withManager(func(manager *qmgr.Manager) error { return manager.Checkpoint(context.WithoutCancel(host.Context())) })
}

// beginActive starts a unit of work that puts one message and stays open.
func (host *testHost) beginActive(queue, body string) (number uint64) {
	host.Helper()
	return host.begin(queue, body, false)
}

// beginInDoubt starts a unit of work that puts one message and is then prepared.
func (host *testHost) beginInDoubt(queue, body string) (number uint64) {
	host.Helper()
	return host.begin(queue, body, true)
}

// editFile replaces text in a configuration file.
func (host *testHost) editFile(name, from, to string) {
	host.Helper()
	file := filepath.Join(host.root, name)
	content, err := os.ReadFile(file)
	host.must(err)
	if !strings.Contains(string(content), from) {
		host.Fatalf("%s is not in %s\n%s", from, name, content)
	}
	host.must(os.WriteFile(file, []byte(strings.ReplaceAll(string(content), from, to)), 0o600))
}
