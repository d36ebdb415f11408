package multi

import (
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/connect/local"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/multi"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/fakemq"
	_ "github.com/mqhk/mqhk/internal/testutil/testrun" // seeds rapid
	_ "github.com/mqhk/mqhk/internal/testutil/testrun" // seeds rapid
)

func TestMain(m *testing.M) {
	fakemq.Main()
	remove := fakemq.Prepare()
	code := m.Run()
	remove()
	os.Exit(code)
}

// fixture is a fake host with one queue manager, and a dialer for it.
type fixture struct {
	t      *testing.T
	host   *fakemq.Host
	dialer connect.Dialer
	name   string
	log    string // the directory of the extents
}

// defaultManager returns a log whose restart point is older than its media recovery
// point.
func defaultManager() fakemq.Manager {
	return fakemq.Manager{Name: "QM.1", First: 100, Current: 130, Restart: 112, Media: 120}
}

func newFixture(t *testing.T, m fakemq.Manager, options ...func(*local.Settings)) *fixture {
	t.Helper()
	host, err := fakemq.New(filepath.Join(t.TempDir(), "with blanks"))
	if err != nil {
		t.Fatal(err)
	}
	m, err = host.Create(m)
	if err != nil {
		t.Fatal(err)
	}
	settings := local.Settings{Bin: host.Bin, DataRoot: host.Root, Timeout: 20 * time.Second}
	for _, option := range options {
		option(&settings)
	}
	return &fixture{t, host, Dial(local.New(settings)), m.Name, m.ActiveDir()}
}

func withTimeout(d time.Duration) func(*local.Settings) {
	return func(s *local.Settings) { s.Timeout = d }
}

func (s *fixture) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *fixture) query(language mq.Language, text string) ([]byte, error) {
	s.t.Helper()
	reader, err := s.dialer.Reader(s.t.Context())
	s.must(err)
	response, err := reader.Query(s.t.Context(), mq.Query{Language: language, QueueManager: s.name, Text: text})
	s.must(reader.Close())
	return response.Body, err
}

func (s *fixture) writer() connect.Writer {
	s.t.Helper()
	w, err := s.dialer.Writer(s.t.Context())
	s.must(err)
	s.t.Cleanup(func() { s.must(w.Close()) })
	return w
}

func (s *fixture) id(number int) recovery.SegmentID {
	return recovery.SegmentID{QueueManager: s.name, Name: mq.ExtentName(number)}
}

// removal returns the request to delete an extent in its current state.
func (s *fixture) removal(number int) connect.Removal {
	s.t.Helper()
	info, err := os.Lstat(s.path(number))
	s.must(err)
	return connect.Removal{Segment: s.id(number), Fingerprint: fingerprintOf(info)}
}

func (s *fixture) path(number int) string { return filepath.Join(s.log, mq.ExtentName(number)) }

func (s *fixture) exists(number int) bool {
	_, err := os.Lstat(s.path(number))
	return err == nil
}

// names returns the entries of the log directory.
func (s *fixture) names() []string {
	s.t.Helper()
	entries, err := os.ReadDir(s.log)
	s.must(err)
	var names []string
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names
}

func (s *fixture) change(f func(*fakemq.Manager)) {
	s.t.Helper()
	s.must(s.host.Change(s.name, f))
}

func (s *fixture) calls() []string {
	s.t.Helper()
	calls, err := s.host.Calls()
	s.must(err)
	return calls
}

// gatedWriter returns a writer behind a gate, as a run uses it.
func (s *fixture) gatedWriter() connect.Writer {
	s.t.Helper()
	target := mq.Target{Name: s.name, Platform: mq.Multiplatforms}
	w, err := connect.NewGate(connect.Apply, map[string]connect.Dialer{s.name: s.dialer}).Writer(context.Background(), target, Driver{})
	s.must(err)
	s.t.Cleanup(func() { s.must(w.Close()) })
	return w
}

// errorContains reports whether err's text contains all the parts.
func errorContains(err error, parts ...string) bool {
	return err != nil && !slices.ContainsFunc(parts, func(w string) bool { return !strings.Contains(err.Error(), w) })
}

func openSession(tb testing.TB, settings local.Settings) *session {
	tb.Helper()
	m, err := Dial(local.New(settings)).(dialer).open(tb.Context(), connect.Apply)
	if err != nil {
		tb.Fatal(err)
	}
	return m
}

func fingerprintOf(info fs.FileInfo) string {
	return multi.Extent{Bytes: info.Size(), Modified: info.ModTime()}.Fingerprint()
}

// forEachFS runs test with direct file access, and again through a prefix as in a
// container.
func forEachFS(t *testing.T, m fakemq.Manager, test func(*testing.T, *fixture)) {
	t.Helper()
	for name, prefix := range map[string][]string{"direct": nil, "prefix": {"env"}} {
		t.Run(name, func(t *testing.T) {
			test(t, newFixture(t, m, func(s *local.Settings) { s.Prefix = prefix }))
		})
	}
}

// forEachFSUnlessShort is forEachFS for tests that hardly depend on file access. With
// -short it skips the prefix, because starting the fake commands is slow under the race
// detector.
func forEachFSUnlessShort(t *testing.T, m fakemq.Manager, test func(*testing.T, *fixture)) {
	t.Helper()
	if testing.Short() {
		withDirectFS(t, m, test)
		return
	}
	forEachFS(t, m, test)
}

// withDirectFS runs test with direct file access only.
func withDirectFS(t *testing.T, m fakemq.Manager, test func(*testing.T, *fixture)) {
	t.Helper()
	test(t, newFixture(t, m))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
