package collector

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/collector/jobtest"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/sim/zos/zostest"
	"github.com/mqhk/mqhk/core/transcript"
)

// asked are the facts that a job asks for when it is given all names.
const askedFor = zos.Everything &^ (zos.Allocations | zos.Notes | zos.Holds | zos.History)

// group makes the facts of a group, of which each member has messages.
func group(members, structures int) zos.Group {
	return zostest.Group(zostest.Size{Members: members, Structures: structures, Archives: 2})
}

// site gives a system on which the group runs, and what it would answer plainly.
func site(t *testing.T, g zos.Group) (*jobtest.Site, *transcript.Transcript) {
	t.Helper()
	plain, err := transcript.Parse("plain.mqt", bytes.NewReader(zostest.Transcript(g, zostest.CommandServer)), nil)
	if err != nil {
		t.Fatal(err)
	}
	return &jobtest.Site{Facts: g, Asker: plain.Player(), Now: g.Observed}, plain
}

// named gives the options of a job with all names of a group.
func named(t *testing.T, g zos.Group) Options {
	t.Helper()
	o := Options{Zone: "Europe/Berlin", Output: "/u/mqadm/qsg1.mqt", Group: Group{Name: g.Name}}
	if err := o.Group.Learn(&g); err != nil {
		t.Fatal(err)
	}
	o.Group.Repository = "MQP.QSG1.STRBACK"
	for _, m := range g.Members {
		o.Group.Syslog = with(o.Group.Syslog, m.Name, "MQP."+m.Name+".LOG")
	}
	return o
}

// submit runs the job and reads the file that it wrote.
func submit(t *testing.T, s *jobtest.Site, o Options) *transcript.Transcript {
	t.Helper()
	if err := s.Submit(t.Context(), jcl(t, o)); err != nil {
		t.Fatal(err)
	}
	written, err := transcript.Parse("written.mqt", bytes.NewReader(s.Files[o.Output]), nil)
	if err != nil {
		t.Fatalf("%v in\n%.4000s", err, s.Files[o.Output])
	}
	return written
}

func facts(t *testing.T, script *transcript.Transcript, wanted zos.Wanted) zos.Group {
	t.Helper()
	g, err := zos.Read(t.Context(), script.Player(), script.Targets()[0], wanted)
	if err != nil {
		t.Fatal(err)
	}
	return g
}

// sameFacts compares groups without what only says where a fact stood.
var sameFacts = []cmp.Option{
	cmp.Comparer(func(a, b bsds.RBA) bool { return a == b }),
	cmp.Comparer(func(a, b bsds.LRSN) bool { return a == b }),
	cmp.Comparer(func(a, b mq.Stamp) bool { return a.Equal(b.Time) }),
	cmp.Comparer(func(a, b time.Time) bool { return a.Equal(b) }),
	cmpopts.IgnoreFields(bsds.Log{}, "Line"), cmpopts.IgnoreFields(idcams.NonVSAM{}, "Line"), cmpopts.IgnoreFields(idcams.Cluster{}, "Line"),
	cmpopts.IgnoreFields(zos.Event{}, "Line"), cmpopts.IgnoreFields(zos.BackupRow{}, "Line"), cmpopts.IgnoreFields(idcams.Listing{}, "Messages"),
	cmpopts.SortSlices(func(a, b idcams.NonVSAM) bool { return a.Name < b.Name }),
	cmpopts.EquateEmpty(),
}

// The prints of a job hold the facts that the answers themselves hold, of a small
// group and of one that takes several jobs.
func TestJobGivesTheFacts(t *testing.T) {
	for _, size := range [][2]int{{2, 2}, {5, 63}} {
		g := group(size[0], size[1])
		s, plain := site(t, g)
		got, want := facts(t, submit(t, s, named(t, g)), askedFor), facts(t, plain, askedFor)
		if diff := cmp.Diff(want, got, sameFacts...); diff != "" {
			t.Error(diff)
		}
		if len(got.Open) > 0 || len(got.DataSets) == 0 || got.Members[0].BSDS == nil || len(got.Members[0].Archives.NonVSAM) != 8 || len(got.Log) != len(g.Log) {
			t.Errorf("%v, %d data sets, %d events", got.Open, len(got.DataSets), len(got.Log))
		}
		if slices.Max(s.Codes) != 0 {
			t.Errorf("condition codes %v", s.Codes)
		}
	}
}

// What is not catalogued is that, and no step that failed: LISTCAT says so
// (IDC3012I), and ends with 4.
func TestJobFindsNoEntry(t *testing.T) {
	g := group(2, 2)
	o := named(t, g)
	g.DataSets[1].Catalog, g.DataSets[1].NotCatalogued = nil, true
	m := &g.Members[0]
	gone := m.Archives.NonVSAM[0].Name
	m.Archives.NonVSAM, m.Archives.Missing = m.Archives.NonVSAM[1:], []string{gone}
	s, plain := site(t, g)
	got, want := facts(t, submit(t, s, o), askedFor), facts(t, plain, askedFor)
	if diff := cmp.Diff(want, got, sameFacts...); diff != "" {
		t.Error(diff)
	}
	if !got.DataSets[1].NotCatalogued || !slices.Equal(got.Members[0].Archives.Missing, []string{gone}) || slices.Max(s.Codes) != 4 || len(got.Open) > 0 {
		t.Errorf("%v, %v, codes %v, %v", got.DataSets[1].NotCatalogued, got.Members[0].Archives.Missing, s.Codes, got.Open)
	}
}

// asking keeps the questions that were put.
type asking struct {
	mq.Asker
	questions []string
}

func (a *asking) Ask(ctx context.Context, q mq.Question) (mq.Answer, error) {
	a.questions = append(a.questions, asked(q.Language, q.QueueManager, classify.Fold(q.Text)))
	return a.Asker.Ask(ctx, q)
}

// Each question that a plan has for a group stands in a header of its job, and no
// header is there for nothing. Only the data sets have a header that answers every
// form of their question.
func TestJobAsksWhatPlansAsk(t *testing.T) {
	g := group(3, 4)
	_, plain := site(t, g)
	a := &asking{Asker: plain.Player()}
	if _, err := zos.Read(t.Context(), a, plain.Targets()[0], askedFor); err != nil {
		t.Fatal(err)
	}
	var headers []string
	for _, q := range named(t, g).Group.questions() {
		headers = append(headers, q.Header)
	}
	for i, question := range a.questions {
		if strings.HasPrefix(question, "IDCAMS QSG1: LISTCAT ENTRIES(") {
			a.questions[i] = "IDCAMS QSG1: LISTCAT"
		}
	}
	slices.Sort(headers)
	slices.Sort(a.questions)
	if diff := cmp.Diff(headers, a.questions); diff != "" {
		t.Error(diff)
	}
}

// Who is connected to the member that takes the backups is asked by the command that
// the reader of the answer has, folded to the width of the job.
func TestJobAsksForApplications(t *testing.T) {
	g := group(2, 2)
	_, plain := site(t, g)
	target := plain.Targets()[0]
	target.Backup = g.Members[1].Name
	a := &asking{Asker: plain.Player()}
	if _, err := zos.Read(t.Context(), a, target, zos.Applications); err != nil {
		t.Fatal(err)
	}
	q := Group{Name: g.Name, Backup: target.Backup}.applications()
	text := asked(mq.MQSC, g.Name, classify.Fold(strings.ReplaceAll(strings.Join(q.Input, " "), "+", "")))
	if !slices.Contains(a.questions, text) || !strings.HasPrefix(text, q.Header) {
		t.Errorf("the job asks %s under %s, the reader %q", text, q.Header, a.questions)
	}
}

// The first job needs no names, and what it learns is enough for the second. Names
// of bootstrap data sets no command shows.
func TestFirstJobTeachesTheSecond(t *testing.T) {
	g := group(3, 4)
	s, _ := site(t, g)
	first := Options{Zone: "Europe/Berlin", Output: "/u/mqadm/first.mqt", Group: Group{Name: "QSG1"}}
	learned := facts(t, submit(t, s, first), zos.Structures|zos.Archives)
	if len(learned.Open) > 0 {
		t.Error(learned.Open)
	}
	got, want := Group{Name: "QSG1"}, named(t, g).Group
	want.BSDS, want.Syslog, want.Repository = nil, nil, ""
	if err := got.Learn(&learned); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, got); diff != "" || len(want.DataSets) != 12 {
		t.Error(diff)
	}
	again := named(t, g).Group // a whole transcript tells these too
	if diff := cmp.Diff(map[string]string{"QMA1": "MQ.QMA1.BSDS01", "QMA2": "MQ.QMA2.BSDS01", "QMBK": "MQ.QMBK.BSDS01"}, again.BSDS); diff != "" {
		t.Error(diff)
	}
}

// What was named by hand goes before what is learned.
func TestLearnKeepsWhatWasNamed(t *testing.T) {
	g := group(2, 2)
	got := Group{Name: "QSG1", Members: []string{"QMX9"}, BSDS: map[string]string{"QMA1": "MY.BSDS"}, Archives: map[string][]string{"QMA1": {"MY.ARC"}}}
	if err := got.Learn(&g); err != nil {
		t.Fatal(err)
	}
	if got.BSDS["QMA1"] != "MY.BSDS" || got.Archives["QMA1"][0] != "MY.ARC" || !slices.Equal(got.Members, []string{"QMA1", "QMBK", "QMX9"}) {
		t.Errorf("%+v", got)
	}
	g.Structures[0].Defined.DSGroup = "MQP.SMDS"
	if err := got.Learn(&g); err == nil || !strings.Contains(err.Error(), "no asterisk") {
		t.Error(err)
	}
}

// Whatever step fails, and however, the plan learns which: a finding or a question
// that nobody answered names it. It never takes the lack of an answer for facts.
func TestFailedStepIsNamed(t *testing.T) {
	g := group(2, 2)
	o := named(t, g)
	whole, plain := site(t, g)
	want := facts(t, submit(t, whole, o), askedFor)
	_ = plain
	for _, q := range o.Group.questions() {
		failures := map[string]jobtest.Failure{"abend": jobtest.Abend, "torn": jobtest.Torn}
		switch q.Proc {
		case "ASK":
			maps.Copy(failures, map[string]jobtest.Failure{"not connected": jobtest.NotConnected, "refused": jobtest.Refused})
		case "COPY": // of what the site saved nobody knows how long it is
			if delete(failures, "torn"); strings.HasPrefix(q.Header, "SYSLOG ") {
				failures = nil
			}
		}
		for name, failure := range failures {
			t.Run(name+" "+q.Header, func(t *testing.T) {
				s, _ := site(t, g)
				s.Fails = map[string]jobtest.Failure{q.Header: failure}
				got := facts(t, submit(t, s, o), askedFor)
				if !slices.ContainsFunc(says(got), func(text string) bool { return tells(text, q.Header) }) {
					t.Errorf("nothing names it: %q", says(got))
				}
				for _, m := range got.Members {
					if m.HasArchives && len(m.Archives.Missing) > 0 {
						t.Errorf("%s: %v are said not to be catalogued", m.Name, m.Archives.Missing)
					}
				}
				if len(got.Members) != len(want.Members) {
					t.Errorf("%d members", len(got.Members))
				}
			})
		}
	}
}

// says gives what a reading says of what it could not learn.
func says(g zos.Group) []string {
	all := slices.Clone(g.Unanswered)
	for _, f := range g.Open {
		if f.Severity == finding.Critical || f.Severity == finding.Warning {
			all = append(all, f.Text)
		}
	}
	return all
}

// tells says whether a text names a question: word for word, or as a member is
// asked it for itself.
func tells(text, header string) bool {
	header = strings.TrimSuffix(header, everywhere)
	if strings.Contains(text, header) {
		return true
	}
	_, question, _ := strings.Cut(header, ": ")
	return strings.Contains(text, question)
}

// The file is made anew: where there is one already nothing is written to it.
func TestJobWritesOverNothing(t *testing.T) {
	g := group(2, 2)
	s, _ := site(t, g)
	o := named(t, g)
	s.Files = map[string][]byte{o.Output: []byte("yesterday")}
	if err := s.Submit(t.Context(), jcl(t, o)); !errors.Is(err, jobtest.ErrAllocation) || string(s.Files[o.Output]) != "yesterday" {
		t.Errorf("%v: %s", err, s.Files[o.Output])
	}
}
