package ibmi

import (
	"encoding/csv"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/ibmi/qmgr"
	"github.com/mqhk/mqhk/plugins"
)

// vault is a store whose save files are made in the library MQVAULT.
var vault = connect.Store{Kind: "savf", Library: "MQVAULT"}

// station is an estate in a folder with IBM i queue managers on one system,
// and a gate through which they are changed.
type station struct {
	t    *testing.T
	dir  string
	gate connect.Gate
}

// newStation makes an estate whose queue managers have detached receivers
// AMQA000000 to AMQA000002, none saved, messages in each, and AMQA000003
// attached. Nobody has it open.
func newStation(t *testing.T, names ...string) *station {
	t.Helper()
	s := &station{t: t, dir: filepath.Join(t.TempDir(), "estate")}
	at := time.Date(2026, 3, 10, 6, 0, 0, 0, time.UTC)
	e, err := sim.Create(t.Context(), s.dir, sim.Settings{Zone: "Europe/Berlin", Start: at, NoSync: true})
	s.must(err)
	dial, estates := map[string]connect.Dialer{}, connect.NewEstates()
	for _, name := range names {
		s.must(e.Add(t.Context(), sim.IBMi{Spec: qmgr.Spec{Name: name, Threshold: 512}, System: "SYS1"}))
		s.must(e.Manager(name).DefineQueue(t.Context(), "WORK", nil))
		for range 3 {
			s.put(e, name, 20)
			s.cl(e, name, "CHGJRN JRN(QM"+name+"/AMQAJRN) JRNRCV(*GEN)")
		}
		dial[name] = estates.At(s.dir)
	}
	s.cl(e, names[0], "CRTLIB LIB(MQVAULT)")
	s.must(e.Close(t.Context()))
	s.gate = connect.New(connect.Apply, dial)
	return s
}

func (s *station) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *station) put(e *sim.Estate, name string, n int) {
	s.t.Helper()
	for i := range n {
		_, err := e.Manager(name).Put(s.t.Context(), "WORK", engine.Message{Persistent: true, Body: fmt.Appendf(nil, "%s %d", name, i)})
		s.must(err)
	}
}

func (s *station) cl(e *sim.Estate, name, text string) {
	s.t.Helper()
	if _, err := e.CL(s.t.Context(), name, e.Job(), text); err != nil {
		s.t.Fatalf("%s: %v", text, err)
	}
}

// on does something with the estate alone.
func (s *station) on(do func(*sim.Estate)) {
	s.t.Helper()
	e, err := sim.Open(s.t.Context(), s.dir)
	s.must(err)
	do(e)
	s.must(e.Close(s.t.Context()))
}

func (s *station) target(name string) mq.Target {
	return mq.Target{Name: name, Platform: mq.IBMi, Library: "QM" + name}
}

// ask asks a target, beside whoever changes it.
func (s *station) ask(name string, language mq.Language, text string) string {
	s.t.Helper()
	r, err := s.gate.Reader(s.t.Context(), s.target(name))
	s.must(err)
	answer, err := r.Ask(s.t.Context(), mq.Question{Language: language, QueueManager: name, Text: text})
	s.must(err)
	s.must(r.Close())
	return string(answer.Body)
}

// receivers gives the receivers of a queue manager, oldest first, as the last
// digit of their names and the first letter of their status.
func (s *station) receivers(name string) string {
	s.t.Helper()
	text := s.ask(name, mq.SQL, "QSYS2.JOURNAL_RECEIVER_INFO JOURNAL_LIBRARY='QM"+name+"'")
	rows, err := csv.NewReader(strings.NewReader(text)).ReadAll()
	s.must(err)
	column, status := slices.Index(rows[0], "JOURNAL_RECEIVER_NAME"), slices.Index(rows[0], "STATUS")
	var all []string
	for _, row := range rows[1:] {
		all = append(all, row[column][len(row[column])-1:]+row[status][:1])
	}
	return strings.Join(all, " ")
}

func command(name, text string) plugins.Command {
	return plugins.Command{Language: mq.CL, QueueManager: name, Text: text}
}
