package zos

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	facts "github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/internal/fsys"
)

// fixture is a group in a temporary directory, with queue Q on APP1.
type fixture struct {
	*Group
	t     testing.TB
	dir   string
	clock time.Time
}

func smallSpec() Spec {
	return Spec{
		Name: "QSG1", Members: []string{"QM01", "QM02"}, BackupMember: "QMBK", LogSize: 64 << 10, ActiveLogs: 3,
		SMDS: SMDSSpec{BlockSize: 64 << 10, Primary: 32 * trackSize}, // 22 data blocks
	}
}

func newFixture(tb testing.TB, spec Spec) *fixture {
	tb.Helper()
	r := &fixture{t: tb, dir: tb.TempDir(), clock: time.Date(2026, 1, 5, 6, 0, 0, 0, time.UTC)}
	var err error
	r.Group, err = Create(r.options(), spec)
	r.check(err)
	tb.Cleanup(func() { r.Abandon() })
	r.check(r.Connect(spec.Name).Define(tb.Context(), "Q"))
	return r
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

func (f *fixture) advance(minutes int) {
	f.t.Helper()
	for range minutes {
		f.clock = f.clock.Add(time.Minute)
		f.check(f.Tick())
	}
}

func (f *fixture) command(ok bool, name, text string, want ...string) {
	f.t.Helper()
	result, err := f.Console(name, text)
	f.check(err)
	got := strings.Join(result.Lines, "\n")
	if result.OK != ok {
		f.t.Fatalf("%s: OK is %v:\n%s", text, result.OK, got)
	}
	f.wantContains(got, want...)
}

func (f *fixture) mustRun(name, text string, want ...string) {
	f.t.Helper()
	f.command(true, name, text, want...)
}

func (f *fixture) expectFailure(name, text string, want ...string) {
	f.t.Helper()
	f.command(false, name, text, want...)
}

func (f *fixture) wantContains(got string, want ...string) {
	f.t.Helper()
	for _, w := range want {
		if !strings.Contains(got, w) {
			f.t.Fatalf("%q is missing from:\n%s", w, got)
		}
	}
}

func (f *fixture) wantSyslog(member string, want ...string) {
	f.t.Helper()
	resp, err := f.Query(f.t.Context(), mq.Query{Language: mq.Syslog, QueueManager: member})
	f.check(err)
	f.wantContains(string(resp.Body), want...)
}

func (f *fixture) tryPut(member, queue string, size int) error {
	return f.Connect(member).Put(f.t.Context(), queue, engine.Message{Persistent: true, Body: bytes.Repeat([]byte{'m'}, size)})
}

func (f *fixture) put(member string, count, size int) {
	f.t.Helper()
	for range count {
		f.check(f.tryPut(member, "Q", size))
	}
}

// wantDepth reads every message on Q and checks their number.
func (f *fixture) wantDepth(want int) {
	f.t.Helper()
	messages, err := f.Connect(f.Spec.Name).Browse("Q")
	if f.check(err); len(messages) != want {
		f.t.Fatalf("Q has %d messages, want %d", len(messages), want)
	}
}

func (f *fixture) backUp() {
	f.t.Helper()
	f.advance(1)
	f.mustRun("QMBK", "BACKUP CFSTRUCT(*)")
	f.advance(1)
}

// file returns the only file on DASD that matches a pattern.
func (f *fixture) file(pattern string) string {
	f.t.Helper()
	found, err := filepath.Glob(filepath.Join(f.dir, dasdDir, pattern))
	if f.check(err); len(found) != 1 {
		f.t.Fatalf("%s matches %v", pattern, found)
	}
	return found[0]
}

// saveCopy returns a function that restores the present content of a data set.
func (f *fixture) saveCopy(pattern string) (restore func()) {
	f.t.Helper()
	name := f.file(pattern)
	content, err := os.ReadFile(name)
	f.check(err)
	return func() { f.check(os.WriteFile(name, content, 0o600)) }
}

// observe reads the group through the production parsers.
func (f *fixture) observe() facts.Group {
	f.t.Helper()
	g, err := facts.Read(f.t.Context(), f.Group, f.Target(), facts.Everything&^(facts.Allocations|facts.Notes|facts.Holds|facts.History))
	f.check(err)
	return g
}

func (f *fixture) smds(owner string) facts.DataSet {
	f.t.Helper()
	g := f.observe()
	d, found := g.DataSet(DefaultStructure, owner)
	if !found {
		f.t.Fatalf("no SMDS of %s in %+v", owner, g.DataSets)
	}
	return *d
}
