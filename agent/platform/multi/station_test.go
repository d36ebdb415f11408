package multi

import (
	"context"
	"errors"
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
	"github.com/mqhk/mqhk/plugins"
)

func TestMain(m *testing.M) {
	fakemq.Main()
	remove := fakemq.Prepare()
	code := m.Run()
	remove()
	os.Exit(code)
}

// station is a machine of stand-ins with one queue manager, and a connection to
// it.
type station struct {
	t    *testing.T
	host *fakemq.Host
	dial connect.Dialer
	name string
	log  string // folder of the extents
}

// case18 is the log of case 18: restart older than media.
func case18() fakemq.Manager {
	return fakemq.Manager{Name: "QM.1", First: 100, Current: 130, Restart: 112, Media: 120}
}

func newStation(t *testing.T, m fakemq.Manager, settings ...func(*local.Settings)) *station {
	t.Helper()
	host, err := fakemq.New(filepath.Join(t.TempDir(), "with blanks"))
	if err != nil {
		t.Fatal(err)
	}
	m, err = host.Create(m)
	if err != nil {
		t.Fatal(err)
	}
	with := local.Settings{Bin: host.Bin, DataRoot: host.Root, Timeout: 20 * time.Second}
	for _, set := range settings {
		set(&with)
	}
	return &station{t, host, Dial(local.New(with)), m.Name, m.Active()}
}

func within(d time.Duration) func(*local.Settings) { return func(s *local.Settings) { s.Timeout = d } }

func (s *station) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *station) ask(language mq.Language, text string) ([]byte, error) {
	s.t.Helper()
	reader, err := s.dial.Reader(s.t.Context())
	s.must(err)
	answer, err := reader.Ask(s.t.Context(), mq.Question{Language: language, QueueManager: s.name, Text: text})
	s.must(reader.Close())
	return answer.Body, err
}

func (s *station) writer() connect.Writer {
	s.t.Helper()
	w, err := s.dial.Writer(s.t.Context())
	s.must(err)
	s.t.Cleanup(func() { s.must(w.Close()) })
	return w
}

func (s *station) id(number int) recovery.SegmentID {
	return recovery.SegmentID{QueueManager: s.name, Name: mq.ExtentName(number)}
}

// removal is an extent with the fingerprint that the listing gives it.
func (s *station) removal(number int) connect.Removal {
	s.t.Helper()
	info, err := os.Lstat(s.path(number))
	s.must(err)
	return connect.Removal{Segment: s.id(number), Fingerprint: fingerprintOf(info)}
}

func (s *station) path(number int) string { return filepath.Join(s.log, mq.ExtentName(number)) }

func (s *station) there(number int) bool {
	_, err := os.Lstat(s.path(number))
	return err == nil
}

// names gives what is in the folder of the extents.
func (s *station) names() []string {
	s.t.Helper()
	entries, err := os.ReadDir(s.log)
	s.must(err)
	var names []string
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names
}

func (s *station) change(f func(*fakemq.Manager)) {
	s.t.Helper()
	s.must(s.host.Change(s.name, f))
}

func (s *station) calls() []string {
	s.t.Helper()
	calls, err := s.host.Calls()
	s.must(err)
	return calls
}

func mqscCommand(name, text string) plugins.Command {
	return plugins.Command{Language: mq.MQSC, QueueManager: name, Text: text}
}

// gated gives the writer as a run has it.
func (s *station) gated() connect.Writer {
	s.t.Helper()
	target := mq.Target{Name: s.name, Platform: mq.Multiplatforms}
	w, err := connect.New(connect.Apply, map[string]connect.Dialer{s.name: s.dial}).Writer(context.Background(), target, Driver{})
	s.must(err)
	s.t.Cleanup(func() { s.must(w.Close()) })
	return w
}

// A dry run never gets to the connection.
func TestDryRunHasNoWriter(t *testing.T) {
	s := newStation(t, case18())
	target := mq.Target{Name: s.name, Platform: mq.Multiplatforms}
	for _, mode := range []connect.Mode{connect.NoMode, connect.Plan} {
		if _, err := connect.New(mode, map[string]connect.Dialer{s.name: s.dial}).Writer(t.Context(), target, Driver{}); !errors.Is(err, connect.ErrDryRun) {
			t.Errorf("mode %d: %v", mode, err)
		}
	}
	if calls := s.calls(); len(calls) > 0 {
		t.Errorf("it ran %q", calls)
	}
}

// contains tells whether an error's text holds all of some words.
func contains(err error, words ...string) bool {
	return err != nil && !slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(err.Error(), w) })
}

func openSession(t testing.TB, settings local.Settings) *machine {
	t.Helper()
	m, err := Dial(local.New(settings)).(dialer).open(t.Context(), connect.Apply)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func fingerprintOf(info fs.FileInfo) string {
	return multi.Extent{Bytes: info.Size(), Modified: info.ModTime()}.Fingerprint()
}
