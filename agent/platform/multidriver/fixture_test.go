package multidriver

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
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// TestMain lets the test binary act as the fake MQ commands; see package fakemq.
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
	// the queue manager's name
	name   string
	logDir string // the directory of the extents
}

// defaultManager returns a queue manager with the extents 100 to 130. Its restart point
// (extent 112) is older than its media recovery point (extent 120).
func defaultManager() fakemq.Manager {
	return fakemq.Manager{Name: "QM.1", First: 100, Current: 130, Restart: 112, Media: 120}
}

func newFixture(t *testing.T, m fakemq.Manager, options ...func(*local.Settings)) *fixture {
	t.Helper()
	testrun.Unix(t)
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
	if len(settings.Prefix) > 0 {
		testrun.Linux(t)
	}
	return &fixture{t, host, Dial(local.New(settings)), m.Name, m.ActiveDir()}
}

func withTimeout(d time.Duration) func(*local.Settings) {
	return func(s *local.Settings) { s.Timeout = d }
}

func (fx *fixture) must(err error) {
	fx.t.Helper()
	if err != nil {
		fx.t.Fatal(err)
	}
}

func (fx *fixture) query(language mq.Language, text string) ([]byte, error) {
	fx.t.Helper()
	reader, err := fx.dialer.Reader(fx.t.Context())
	fx.must(err)
	response, err := reader.Query(fx.t.Context(), mq.Query{Language: language, QueueManager: fx.name, Text: text})
	fx.must(reader.Close())
	return response.Body, err
}

func (fx *fixture) writer() connect.Writer {
	fx.t.Helper()
	w, err := fx.dialer.Writer(fx.t.Context())
	fx.must(err)
	fx.t.Cleanup(func() { fx.must(w.Close()) })
	return w
}

// extentID returns the ID of the extent with the given number.
func (fx *fixture) extentID(number int) recovery.SegmentID {
	return recovery.SegmentID{QueueManager: fx.name, Name: mq.ExtentName(number)}
}

// removal returns the request to delete an extent in its current state.
func (fx *fixture) removal(number int) connect.Removal {
	fx.t.Helper()
	info, err := os.Lstat(fx.path(number))
	fx.must(err)
	return connect.Removal{Segment: fx.extentID(number), Fingerprint: fingerprintOf(info)}
}

func (fx *fixture) path(number int) string { return filepath.Join(fx.logDir, mq.ExtentName(number)) }

func (fx *fixture) exists(number int) bool {
	_, err := os.Lstat(fx.path(number))
	return err == nil
}

// listLogDir returns the names in the log directory.
func (fx *fixture) listLogDir() []string {
	fx.t.Helper()
	entries, err := os.ReadDir(fx.logDir)
	fx.must(err)
	var names []string
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names
}

func (fx *fixture) changeManager(f func(*fakemq.Manager)) {
	fx.t.Helper()
	fx.must(fx.host.Change(fx.name, f))
}

// calls returns the command lines of the fake MQ commands that were run.
func (fx *fixture) calls() []string {
	fx.t.Helper()
	calls, err := fx.host.Calls()
	fx.must(err)
	return calls
}

// gatedWriter returns a writer that is opened through a [connect.Gate], as in a real run.
// Unlike [fixture.writer], it also checks the class and scope of each command.
func (fx *fixture) gatedWriter() connect.Writer {
	fx.t.Helper()
	target := mq.Target{Name: fx.name, Platform: mq.Multiplatforms}
	w, err := connect.NewGate(connect.Apply, map[string]connect.Dialer{fx.name: fx.dialer}).Writer(context.Background(), target, Driver{})
	fx.must(err)
	fx.t.Cleanup(func() { fx.must(w.Close()) })
	return w
}

// errorContains reports whether err's text contains all the parts.
func errorContains(err error, parts ...string) bool {
	return err != nil && !slices.ContainsFunc(parts, func(w string) bool { return !strings.Contains(err.Error(), w) })
}

func openSession(tb testing.TB, settings local.Settings) *session {
	tb.Helper()
	s, err := Dial(local.New(settings)).(dialer).open(tb.Context(), connect.Apply)
	if err != nil {
		tb.Fatal(err)
	}
	return s
}

func fingerprintOf(info fs.FileInfo) string {
	return multi.Extent{Bytes: info.Size(), Modified: info.ModTime()}.Fingerprint()
}

// forEachFS runs test twice: with direct file access, and with shell commands behind a
// command prefix. The prefix "env" stands in for one like "docker exec".
func forEachFS(t *testing.T, m fakemq.Manager, test func(*testing.T, *fixture)) {
	t.Helper()
	for name, prefix := range map[string][]string{"direct": nil, "prefix": {"env"}} {
		t.Run(name, func(t *testing.T) {
			test(t, newFixture(t, m, func(s *local.Settings) { s.Prefix = prefix }))
		})
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
