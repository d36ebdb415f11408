package zossim

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/internal/fsys"
)

// fixture is a simulated group in a temporary directory, with a clock that the test
// advances. The group has one queue, named Q. In a queue-sharing group, Q is a shared
// queue in structure APP1.
type fixture struct {
	*Group
	t     testing.TB
	dir   string
	clock time.Time
}

// smallSpec describes group QSG1, with application members QM01 and QM02 and backup
// member QMBK. Its logs and shared message data sets (SMDS) are small, so that tests fill
// them quickly.
func smallSpec() Spec {
	return Spec{
		Name: "QSG1", Members: []string{"QM01", "QM02"}, BackupMember: "QMBK", LogSize: 64 << 10, ActiveLogs: 3,
		SMDS: SMDSSpec{BlockSize: 64 << 10, Primary: 32 * trackSize}, // 22 data blocks
	}
}

func newFixture(tb testing.TB, spec Spec) *fixture {
	tb.Helper()
	fx := &fixture{t: tb, dir: tb.TempDir(), clock: time.Date(2026, 1, 5, 6, 0, 0, 0, time.UTC)}
	var err error
	fx.Group, err = Create(fx.options(), spec)
	fx.check(err)
	tb.Cleanup(func() { fx.Abandon() })
	fx.check(fx.Connect(spec.Name).Define(tb.Context(), "Q"))
	return fx
}

func (f *fixture) options() Options {
	return Options{Disk: fsys.NoSync(fsys.Dir(f.dir)), Now: func() time.Time { return f.clock }}
}

func (f *fixture) check(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

// reopenAfter suspends the group, calls fn and resumes the group, as between two
// simulator commands.
func (f *fixture) reopenAfter(fn func()) {
	f.t.Helper()
	f.check(f.Suspend())
	fn()
	var err error
	f.Group, err = Open(f.options())
	f.check(err)
	f.check(f.Resume())
}

func (f *fixture) advanceMinutes(minutes int) {
	f.t.Helper()
	for range minutes {
		f.clock = f.clock.Add(time.Minute)
		f.check(f.Tick())
	}
}

// runCommand issues an MQSC command on a member. It checks that the command succeeds or
// fails as wantOK says, and that its output contains every string in want.
func (f *fixture) runCommand(wantOK bool, member, text string, want ...string) {
	f.t.Helper()
	result, err := f.MQSC(member, text)
	f.check(err)
	got := strings.Join(result.Lines, "\n")
	if result.OK != wantOK {
		f.t.Fatalf("%s: got OK=%v, want the opposite:\n%s", text, result.OK, got)
	}
	f.wantContains(got, want...)
}

// mustRun issues an MQSC command on the named member. The command must succeed, and its
// output must contain every string in want.
func (f *fixture) mustRun(member, text string, want ...string) {
	f.t.Helper()
	f.runCommand(true, member, text, want...)
}

// expectFailure is like mustRun, but the command must fail.
func (f *fixture) expectFailure(member, text string, want ...string) {
	f.t.Helper()
	f.runCommand(false, member, text, want...)
}

func (f *fixture) wantContains(got string, want ...string) {
	f.t.Helper()
	for _, w := range want {
		if !strings.Contains(got, w) {
			f.t.Fatalf("%q is missing from:\n%s", w, got)
		}
	}
}

// wantSyslog checks that the member's system log contains every string in want.
func (f *fixture) wantSyslog(member string, want ...string) {
	f.t.Helper()
	resp, err := f.Query(f.t.Context(), mq.Query{Language: mq.Syslog, QueueManager: member})
	f.check(err)
	f.wantContains(string(resp.Body), want...)
}

// tryPut puts one persistent message of size bytes through the named member or group.
func (f *fixture) tryPut(member, queue string, size int) error {
	return f.Connect(member).Put(f.t.Context(), queue, engine.Message{Persistent: true, Body: bytes.Repeat([]byte{'m'}, size)})
}

// putMessages puts count persistent messages of size bytes each on Q, through the named
// member or group.
func (f *fixture) putMessages(member string, count, size int) {
	f.t.Helper()
	for range count {
		f.check(f.tryPut(member, "Q", size))
	}
}

// wantDepth checks that Q has want messages available and that all of them are readable.
func (f *fixture) wantDepth(want int) {
	f.t.Helper()
	messages, err := f.Connect(f.Spec.Name).Browse("Q")
	if f.check(err); len(messages) != want {
		f.t.Fatalf("Q has %d messages, want %d", len(messages), want)
	}
}

// backUp backs up all structures on QMBK and waits until the backups are complete. It
// first waits a minute, because a backup leaves out the messages that were put just
// before it (the exclusion interval, EXCLINT).
func (f *fixture) backUp() {
	f.t.Helper()
	f.advanceMinutes(1)
	f.mustRun("QMBK", "BACKUP CFSTRUCT(*)")
	f.advanceMinutes(1)
}

// mustFindFile returns the path of the data set whose name matches a glob pattern. It
// fails the test unless exactly one matches.
func (f *fixture) mustFindFile(pattern string) string {
	f.t.Helper()
	found, err := filepath.Glob(filepath.Join(f.dir, dasdDir, pattern))
	if f.check(err); len(found) != 1 {
		f.t.Fatalf("pattern %s matches %v, want exactly one file", pattern, found)
	}
	return found[0]
}

// saveCopy reads the data set that matches a glob pattern, and returns a function that
// writes this content back.
func (f *fixture) saveCopy(pattern string) (restore func()) {
	f.t.Helper()
	name := f.mustFindFile(pattern)
	content, err := os.ReadFile(name)
	f.check(err)
	return func() { f.check(os.WriteFile(name, content, 0o600)) }
}

// observe reads the state of the group with the parsers that are used for real systems.
// It leaves out the data set allocations and the agent's own state: notes, holds and
// history.
func (f *fixture) observe() zos.Group {
	f.t.Helper()
	g, err := zos.Read(f.t.Context(), f.Group, f.Target(), zos.Everything&^(zos.Allocations|zos.Notes|zos.Holds|zos.History))
	f.check(err)
	return g
}

// observeSMDS returns the observed state of a member's shared message data set for APP1.
func (f *fixture) observeSMDS(owner string) zos.DataSet {
	f.t.Helper()
	g := f.observe()
	d, found := g.DataSet(DefaultStructure, owner)
	if !found {
		f.t.Fatalf("no SMDS of %s in %+v", owner, g.DataSets)
	}
	return *d
}
