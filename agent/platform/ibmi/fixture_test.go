package ibmi

import (
	"crypto/sha256"
	"encoding/csv"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	simconn "github.com/mqhk/mqhk/agent/connect/sim"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/ibmi/qmgr"
	_ "github.com/mqhk/mqhk/internal/testutil/testrun" // seeds rapid
	"github.com/mqhk/mqhk/plugins"
)

// vault is a store with the save file library MQVAULT.
var vault = connect.Store{Kind: "savf", Library: "MQVAULT"}

// fixture is a simulated IBM i system and a gate in apply mode.
type fixture struct {
	t    *testing.T
	dir  string
	gate connect.Gate
}

// newFixture creates the named queue managers. Each has the unsaved, detached receivers
// AMQA000000 to AMQA000002, which hold messages, and the attached receiver AMQA000003.
// The estate is left closed.
func newFixture(t *testing.T, names ...string) *fixture {
	t.Helper()
	fx := &fixture{t: t, dir: filepath.Join(t.TempDir(), "estate")}
	start := time.Date(2026, 3, 10, 6, 0, 0, 0, time.UTC)
	e, err := sim.Create(t.Context(), fx.dir, sim.Settings{Zone: "Europe/Berlin", Start: start, NoSync: true})
	fx.must(err)
	dialers, estates := map[string]connect.Dialer{}, simconn.NewEstates()
	for _, name := range names {
		fx.must(e.Add(t.Context(), sim.IBMi{Spec: qmgr.Spec{Name: name, Threshold: 512}, System: "SYS1"}))
		fx.must(e.Manager(name).DefineQueue(t.Context(), "WORK", nil))
		for range 3 {
			fx.putMessages(e, name, 20)
			fx.runCL(e, name, "CHGJRN JRN(QM"+name+"/AMQAJRN) JRNRCV(*GEN)")
		}
		dialers[name] = Dial(estates.Transport(fx.dir, name))
	}
	fx.runCL(e, names[0], "CRTLIB LIB(MQVAULT)")
	fx.must(e.Close(t.Context()))
	fx.gate = connect.NewGate(connect.Apply, dialers)
	return fx
}

func (s *fixture) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *fixture) putMessages(e *sim.Estate, name string, n int) {
	s.t.Helper()
	for i := range n {
		_, err := e.Manager(name).Put(s.t.Context(), "WORK", engine.Message{Persistent: true, Body: fmt.Appendf(nil, "%s %d", name, i)})
		s.must(err)
	}
}

func (s *fixture) runCL(e *sim.Estate, name, text string) {
	s.t.Helper()
	if _, err := e.CL(s.t.Context(), name, e.Job(), text); err != nil {
		s.t.Fatalf("%s: %v", text, err)
	}
}

// withEstate calls do with exclusive access to the estate.
func (s *fixture) withEstate(do func(*sim.Estate)) {
	s.t.Helper()
	e, err := sim.Open(s.t.Context(), s.dir)
	s.must(err)
	do(e)
	s.must(e.Close(s.t.Context()))
}

func (s *fixture) target(name string) mq.Target {
	return mq.Target{Name: name, Platform: mq.IBMi, Library: "QM" + name}
}

// writer returns a writer that is closed when the test ends.
func (s *fixture) writer(name string) connect.Writer {
	s.t.Helper()
	w, err := s.gate.Writer(s.t.Context(), s.target(name), anyScope{})
	s.must(err)
	s.t.Cleanup(func() {
		if err := w.Close(); err != nil {
			s.t.Error(err)
		}
	})
	return w
}

// query sends one query over a new reader.
func (s *fixture) query(name string, language mq.Language, text string) string {
	s.t.Helper()
	r, err := s.gate.Reader(s.t.Context(), s.target(name))
	s.must(err)
	response, err := r.Query(s.t.Context(), mq.Query{Language: language, QueueManager: name, Text: text})
	s.must(err)
	s.must(r.Close())
	return string(response.Body)
}

// receivers summarizes a queue manager's receivers, oldest first, by the last digit of
// the name and the first letter of the status (Online, Saved or Attached). In "2O 3A",
// AMQA000002 is detached and unsaved, and AMQA000003 is attached.
func (s *fixture) receivers(name string) string {
	s.t.Helper()
	text := s.query(name, mq.SQL, "QSYS2.JOURNAL_RECEIVER_INFO JOURNAL_LIBRARY='QM"+name+"'")
	records, err := csv.NewReader(strings.NewReader(text)).ReadAll()
	s.must(err)
	column, status := slices.Index(records[0], "JOURNAL_RECEIVER_NAME"), slices.Index(records[0], "STATUS")
	var summary []string
	for _, record := range records[1:] {
		summary = append(summary, record[column][len(record[column])-1:]+record[status][:1])
	}
	return strings.Join(summary, " ")
}

// saveFiles returns the names of the save files in a library.
func (s *fixture) saveFiles(library string) string {
	s.t.Helper()
	names, err := filepath.Glob(filepath.Join(s.dir, "systems/SYS1/QSYS.LIB", library+".LIB", "*.SAVF*"))
	s.must(err)
	for i := range names {
		names[i] = filepath.Base(names[i])
	}
	return strings.Join(names, " ")
}

// digest returns a hash of all files of the estate.
func (s *fixture) digest() string {
	s.t.Helper()
	sum := sha256.New()
	s.must(filepath.WalkDir(s.dir, func(path string, d os.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		content, err := os.ReadFile(path)
		fmt.Fprintf(sum, "%s %d %x\n", path, len(content), sha256.Sum256(content))
		return err
	}))
	return fmt.Sprintf("%x", sum.Sum(nil))
}

func receiverID(name string, n int) recovery.SegmentID {
	return recovery.SegmentID{QueueManager: name, Library: "QM" + name, Name: fmt.Sprintf("AMQA%06d", n)}
}

// save returns the content of a receiver's save file.
func (s *fixture) save(w connect.Writer, id recovery.SegmentID) []byte {
	s.t.Helper()
	content, err := w.Save(s.t.Context(), id, vault)
	s.must(err)
	data, err := io.ReadAll(content)
	s.must(err)
	if int64(len(data)) != content.Bytes || !content.SaveFile || content.Origin != "MQVAULT/"+saveFileName(id) || content.LocalPath != s.dir {
		s.t.Fatalf("%d bytes read of %+v", len(data), content)
	}
	s.must(content.Close())
	return data
}

// anyScope accepts every command. See scope_test.go for the scope rules.
type anyScope struct{}

func (anyScope) CheckScope(mq.Target, string, plugins.Command) error { return nil }
