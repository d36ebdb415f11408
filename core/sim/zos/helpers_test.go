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

func (r *fixture) options() Options {
	return Options{Disk: fsys.NoSync(fsys.At(r.dir)), Now: func() time.Time { return r.clock }}
}

func (r *fixture) check(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

// reopenAfter suspends the group, calls fn and resumes the group, as between two
// simulator commands.
func (r *fixture) reopenAfter(fn func()) {
	r.t.Helper()
	r.check(r.Suspend())
	fn()
	var err error
	r.Group, err = Open(r.options())
	r.check(err)
	r.check(r.Resume())
}

func (r *fixture) advance(minutes int) {
	r.t.Helper()
	for range minutes {
		r.clock = r.clock.Add(time.Minute)
		r.check(r.Tick())
	}
}

func (r *fixture) command(ok bool, name, text string, want ...string) {
	r.t.Helper()
	result, err := r.Console(name, text)
	r.check(err)
	got := strings.Join(result.Lines, "\n")
	if result.OK != ok {
		r.t.Fatalf("%s: OK is %v:\n%s", text, result.OK, got)
	}
	r.wantContains(got, want...)
}

func (r *fixture) mustRun(name, text string, want ...string) {
	r.t.Helper()
	r.command(true, name, text, want...)
}

func (r *fixture) expectFailure(name, text string, want ...string) {
	r.t.Helper()
	r.command(false, name, text, want...)
}

func (r *fixture) wantContains(got string, want ...string) {
	r.t.Helper()
	for _, w := range want {
		if !strings.Contains(got, w) {
			r.t.Fatalf("%q is missing from:\n%s", w, got)
		}
	}
}

func (r *fixture) wantSyslog(member string, want ...string) {
	r.t.Helper()
	resp, err := r.Query(r.t.Context(), mq.Query{Language: mq.Syslog, QueueManager: member})
	r.check(err)
	r.wantContains(string(resp.Body), want...)
}

func (r *fixture) tryPut(member, queue string, size int) error {
	return r.Connect(member).Put(r.t.Context(), queue, engine.Message{Persistent: true, Body: bytes.Repeat([]byte{'m'}, size)})
}

func (r *fixture) put(member string, count, size int) {
	r.t.Helper()
	for range count {
		r.check(r.tryPut(member, "Q", size))
	}
}

// wantDepth reads every message on Q and checks their number.
func (r *fixture) wantDepth(want int) {
	r.t.Helper()
	messages, err := r.Connect(r.Spec.Name).Browse("Q")
	if r.check(err); len(messages) != want {
		r.t.Fatalf("Q has %d messages, want %d", len(messages), want)
	}
}

func (r *fixture) backUp() {
	r.t.Helper()
	r.advance(1)
	r.mustRun("QMBK", "BACKUP CFSTRUCT(*)")
	r.advance(1)
}

// file returns the only file on DASD that matches a pattern.
func (r *fixture) file(pattern string) string {
	r.t.Helper()
	found, err := filepath.Glob(filepath.Join(r.dir, dasdDir, pattern))
	if r.check(err); len(found) != 1 {
		r.t.Fatalf("%s matches %v", pattern, found)
	}
	return found[0]
}

// saveCopy returns a function that restores the present content of a data set.
func (r *fixture) saveCopy(pattern string) (restore func()) {
	r.t.Helper()
	name := r.file(pattern)
	content, err := os.ReadFile(name)
	r.check(err)
	return func() { r.check(os.WriteFile(name, content, 0o600)) }
}

// observe reads the group through the production parsers.
func (r *fixture) observe() facts.Group {
	r.t.Helper()
	g, err := facts.Read(r.t.Context(), r.Group, r.Target(), facts.Everything&^(facts.Allocations|facts.Notes|facts.Holds|facts.History))
	r.check(err)
	return g
}

func (r *fixture) smds(owner string) facts.DataSet {
	r.t.Helper()
	g := r.observe()
	d, found := g.DataSet(DefaultStructure, owner)
	if !found {
		r.t.Fatalf("no SMDS of %s in %+v", owner, g.DataSets)
	}
	return *d
}
