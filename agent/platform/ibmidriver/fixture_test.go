package ibmidriver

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
	"github.com/mqhk/mqhk/agent/connect/simconn"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/ibmisim"
	_ "github.com/mqhk/mqhk/internal/testutil/testrun" // fixes the random seed of property tests
	"github.com/mqhk/mqhk/plugins/sdk"
)

// vault is a store that copies receivers through save files (IBM i archive files) in
// library MQVAULT.
var vault = connect.Store{Kind: "directory", Library: "MQVAULT"}

// fixture is a simulated IBM i system, with a gate that opens readers and writers for its
// queue managers.
type fixture struct {
	t    *testing.T
	dir  string
	gate connect.Gate
}

// newFixture creates an estate (a directory of simulated systems) with the named queue
// managers. Each has the unsaved, detached receivers AMQA000000 to AMQA000002, with 20
// messages each, and the attached receiver AMQA000003. The estate is left closed.
func newFixture(t *testing.T, names ...string) *fixture {
	t.Helper()
	fx := &fixture{t: t, dir: filepath.Join(t.TempDir(), "estate")}
	start := time.Date(2026, 3, 10, 6, 0, 0, 0, time.UTC)
	e, err := sim.Create(t.Context(), fx.dir, sim.Settings{Zone: "Europe/Berlin", Start: start, NoSync: true})
	fx.must(err)
	dialers, estates := map[string]connect.Dialer{}, simconn.NewEstates()
	for _, name := range names {
		fx.must(e.Add(t.Context(), sim.IBMi{Name: name, Threshold: 512, System: "SYS1"}))
		fx.must(ibmiManager(e, name).Engine().Define(engine.Ref{Kind: engine.Queue, Name: "WORK"}, nil))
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

func (f *fixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) putMessages(e *sim.Estate, name string, n int) {
	f.t.Helper()
	for i := range n {
		err := ibmiManager(e, name).Engine().Put(nil, "WORK", engine.Message{Persistent: true, Body: fmt.Appendf(nil, "%s %d", name, i)})
		f.must(err)
	}
}

func (f *fixture) runCL(e *sim.Estate, name, text string) {
	f.t.Helper()
	if _, err := e.CL(f.t.Context(), name, e.NewJob(), text); err != nil {
		f.t.Fatalf("%s: %v", text, err)
	}
}

// withEstate calls do with exclusive access to the estate.
func (f *fixture) withEstate(do func(*sim.Estate)) {
	f.t.Helper()
	e, err := sim.Open(f.t.Context(), f.dir)
	f.must(err)
	do(e)
	f.must(e.Close(f.t.Context()))
}

func (f *fixture) target(name string) mq.Target {
	return mq.Target{Name: name, Platform: mq.IBMi, Library: "QM" + name}
}

// writer returns a writer that is closed when the test ends.
func (f *fixture) writer(name string) connect.Writer {
	f.t.Helper()
	w, err := f.gate.Writer(f.t.Context(), f.target(name), anyScope{})
	f.must(err)
	f.t.Cleanup(func() {
		if err := w.Close(); err != nil {
			f.t.Error(err)
		}
	})
	return w
}

// query sends one query over a new reader.
func (f *fixture) query(name string, language mq.Language, text string) string {
	f.t.Helper()
	r, err := f.gate.Reader(f.t.Context(), f.target(name))
	f.must(err)
	response, err := r.Query(f.t.Context(), mq.Query{Language: language, QueueManager: name, Text: text})
	f.must(err)
	f.must(r.Close())
	return string(response.Body)
}

// receivers summarizes a queue manager's receivers, oldest first, by the last digit of
// the name and the status. In "1:saved 2:online 3:attached", AMQA000001 is detached and
// saved, AMQA000002 is detached and unsaved, and AMQA000003 is attached (being written).
func (f *fixture) receivers(name string) string {
	f.t.Helper()
	text := f.query(name, mq.SQL, "QSYS2.JOURNAL_RECEIVER_INFO JOURNAL_LIBRARY='QM"+name+"'")
	records, err := csv.NewReader(strings.NewReader(text)).ReadAll()
	f.must(err)
	column, status := slices.Index(records[0], "JOURNAL_RECEIVER_NAME"), slices.Index(records[0], "STATUS")
	var summary []string
	for _, record := range records[1:] {
		summary = append(summary, record[column][len(record[column])-1:]+":"+strings.ToLower(record[status]))
	}
	return strings.Join(summary, " ")
}

// saveFiles returns the names of the save files in a library.
func (f *fixture) saveFiles(library string) string {
	f.t.Helper()
	names, err := filepath.Glob(filepath.Join(f.dir, "systems/SYS1/QSYS.LIB", library+".LIB", "*.SAVF*"))
	f.must(err)
	for i := range names {
		names[i] = filepath.Base(names[i])
	}
	return strings.Join(names, " ")
}

// digest returns a hash of all files of the estate.
func (f *fixture) digest() string {
	f.t.Helper()
	sum := sha256.New()
	f.must(filepath.WalkDir(f.dir, func(path string, d os.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		content, err := os.ReadFile(path)
		fmt.Fprintf(sum, "%s %d %x\n", path, len(content), sha256.Sum256(content))
		return err
	}))
	return fmt.Sprintf("%x", sum.Sum(nil))
}

// receiverID returns the ID of receiver number n of the named queue manager.
func receiverID(name string, n int) recovery.SegmentID {
	return recovery.SegmentID{QueueManager: name, Library: "QM" + name, Name: fmt.Sprintf("AMQA%06d", n)}
}

// save saves a receiver through w and returns the content of the save file.
func (f *fixture) save(w connect.Writer, id recovery.SegmentID) []byte {
	f.t.Helper()
	content, err := w.Save(f.t.Context(), id, vault)
	f.must(err)
	data, err := io.ReadAll(content)
	f.must(err)
	if int64(len(data)) != content.Bytes || !content.SaveFile || content.Origin != "MQVAULT/"+saveFileName(id) || content.LocalPath != "" {
		f.t.Fatalf("read %d bytes; the content's description does not match: %+v", len(data), content)
	}
	f.must(content.Close())
	return data
}

// anyScope accepts every command. See scope_test.go for the scope rules.
type anyScope struct{}

func (anyScope) CheckScope(mq.Target, string, sdk.Command) error { return nil }

// ibmiManager returns an IBM i queue manager that is known to exist.
func ibmiManager(e *sim.Estate, name string) *ibmisim.Manager {
	m, _ := e.IBMiManager(name)
	return m
}
