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
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/queries"
	"github.com/mqhk/mqhk/core/sim/zossim/zostest"
	"github.com/mqhk/mqhk/core/transcript"
	"github.com/mqhk/mqhk/internal/testutil/jobtest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// collectedData is the data that a job collects when it is given the names of all
// members, structures and data sets. No job collects coupling facility allocations or the
// agent's own state (notes, holds and history).
const collectedData = zos.Everything &^ (zos.Allocations | zos.Notes | zos.Holds | zos.History)

// testGroup returns a generated queue-sharing group with the given numbers of members and
// structures.
func testGroup(members, structures int) zos.Group {
	return zostest.Group(zostest.Size{Members: members, Structures: structures, Archives: 2})
}

// newFakeSystem returns a fake z/OS system that hosts g and can run jobs. It also returns
// a transcript of the responses that a direct connection to g would get, for comparison
// with a job's output.
func newFakeSystem(t *testing.T, g zos.Group) (*jobtest.System, *transcript.Transcript) {
	t.Helper()
	direct, err := transcript.Parse("plain.mqt", bytes.NewReader(zostest.Transcript(g, zostest.CommandServer)), nil)
	if err != nil {
		t.Fatal(err)
	}
	return &jobtest.System{Group: g, Querier: direct.Player(), Now: g.Observed}, direct
}

// optionsFor returns job options with all the names of g.
func optionsFor(t *testing.T, g zos.Group) Options {
	t.Helper()
	o := Options{Zone: "Europe/Berlin", Output: "/u/mqadm/qsg1.mqt", Group: Group{Name: g.Name}}
	if err := o.Group.AddObserved(&g); err != nil {
		t.Fatal(err)
	}
	o.Group.Repository = "MQP.QSG1.STRBACK"
	for _, m := range g.Members {
		o.Group.Syslog = setEntry(o.Group.Syslog, m.Name, "MQP."+m.Name+".LOG")
	}
	return o
}

// submit runs the job and parses its output file.
func submit(t *testing.T, s *jobtest.System, o Options) *transcript.Transcript {
	t.Helper()
	if err := s.Submit(t.Context(), mustJCL(t, o)); err != nil {
		t.Fatal(err)
	}
	written, err := transcript.Parse("written.mqt", bytes.NewReader(s.Files[o.Output]), nil)
	if err != nil {
		t.Fatalf("%v in\n%.4000s", err, s.Files[o.Output])
	}
	return written
}

// readGroup reads the wanted kinds of data about the group from a transcript.
func readGroup(t *testing.T, source *transcript.Transcript, wanted zos.DataKinds) zos.Group {
	t.Helper()
	g, err := zos.Read(t.Context(), source.Player(), source.Targets()[0], wanted)
	if err != nil {
		t.Fatal(err)
	}
	return g
}

// groupCmpOptions compares groups, ignoring line numbers and listing order.
var groupCmpOptions = []cmp.Option{
	cmp.Comparer(func(a, b bsds.RBA) bool { return a == b }),
	cmp.Comparer(func(a, b bsds.LRSN) bool { return a == b }),
	cmp.Comparer(func(a, b mq.Timestamp) bool { return a.Equal(b.Time) }),
	cmp.Comparer(func(a, b time.Time) bool { return a.Equal(b) }),
	cmpopts.IgnoreFields(bsds.Log{}, "Line"), cmpopts.IgnoreFields(bsds.Report{}, "NameLine"), cmpopts.IgnoreFields(idcams.NonVSAM{}, "Line"), cmpopts.IgnoreFields(idcams.Cluster{}, "Line"),
	cmpopts.IgnoreFields(zos.Event{}, "Line"), cmpopts.IgnoreFields(zos.BackupRow{}, "Line"), cmpopts.IgnoreFields(idcams.Listing{}, "Messages"),
	cmpopts.SortSlices(func(a, b idcams.NonVSAM) bool { return a.Name < b.Name }),
	cmpopts.EquateEmpty(),
}

// A job's output yields the same data as direct responses, both for a small group and for
// one that needs several jobs.
func TestJobCollectsSameData(t *testing.T) {
	testrun.Integration(t)
	for _, size := range []struct{ members, structures int }{{2, 2}, {5, 63}} {
		g := testGroup(size.members, size.structures)
		s, direct := newFakeSystem(t, g)
		got, want := readGroup(t, submit(t, s, optionsFor(t, g)), collectedData), readGroup(t, direct, collectedData)
		if diff := cmp.Diff(want, got, groupCmpOptions...); diff != "" {
			t.Error(diff)
		}
		if len(got.Findings) > 0 || len(got.DataSets) == 0 || got.Members[0].BSDS == nil || len(got.Members[0].Archives.NonVSAM) != 8 || len(got.Events) != len(g.Events) {
			t.Errorf("want no findings and complete data; got findings %v, %d data sets, %d system log events", got.Findings, len(got.DataSets), len(got.Events))
		}
		if slices.Max(s.ConditionCodes) != 0 {
			t.Errorf("condition codes = %v, want 0", s.ConditionCodes)
		}
	}
}

// A data set that is missing from the catalog is reported as such, not as a failed job
// step: LISTCAT prints IDC3012I and ends with condition code 4.
func TestJobWithUncatalogedDataSets(t *testing.T) {
	g := testGroup(2, 2)
	o := optionsFor(t, g)
	g.DataSets[1].Catalog, g.DataSets[1].NotCatalogued = nil, true
	m := &g.Members[0]
	missing := m.Archives.NonVSAM[0].Name
	m.Archives.NonVSAM, m.Archives.Missing = m.Archives.NonVSAM[1:], []string{missing}
	s, direct := newFakeSystem(t, g)
	got, want := readGroup(t, submit(t, s, o), collectedData), readGroup(t, direct, collectedData)
	if diff := cmp.Diff(want, got, groupCmpOptions...); diff != "" {
		t.Error(diff)
	}
	if !got.DataSets[1].NotCatalogued || !slices.Equal(got.Members[0].Archives.Missing, []string{missing}) || slices.Max(s.ConditionCodes) != 4 || len(got.Findings) > 0 {
		t.Errorf("NotCatalogued = %v, missing archive logs %v, condition codes %v, findings %v; want true, one log, code 4 and no findings",
			got.DataSets[1].NotCatalogued, got.Members[0].Archives.Missing, s.ConditionCodes, got.Findings)
	}
}

// queryLogger records the queries that it forwards.
type queryLogger struct {
	mq.Querier
	queries []string
}

func (l *queryLogger) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	l.queries = append(l.queries, blockHeader(q.Language, q.QueueManager, classify.Fold(q.Text)))
	return l.Querier.Query(ctx, q)
}

// The job writes a transcript header for exactly the queries that a plan sends. The
// exception is LISTCAT ENTRIES(...), whose header is just LISTCAT because the data set
// names do not fit.
func TestJobMatchesPlanQueries(t *testing.T) {
	g := testGroup(3, 4)
	_, direct := newFakeSystem(t, g)
	logger := &queryLogger{Querier: direct.Player()}
	if _, err := zos.Read(t.Context(), logger, direct.Targets()[0], collectedData); err != nil {
		t.Fatal(err)
	}
	var headers []string
	for _, q := range optionsFor(t, g).Group.queries() {
		headers = append(headers, q.Header)
	}
	for i, query := range logger.queries {
		if strings.HasPrefix(query, "IDCAMS QSG1: LISTCAT ENTRIES(") {
			logger.queries[i] = "IDCAMS QSG1: LISTCAT"
		}
	}
	logger.queries = append(logger.queries, plainUsage)
	slices.Sort(headers)
	slices.Sort(logger.queries)
	if diff := cmp.Diff(headers, logger.queries); diff != "" {
		t.Error(diff)
	}
}

// The job lists the applications connected to the member that backs up structures. It
// must use the same command as zos.Read, wrapped to the JCL width.
func TestJobQueriesApplications(t *testing.T) {
	g := testGroup(2, 2)
	_, direct := newFakeSystem(t, g)
	target := direct.Targets()[0]
	target.Backup = g.Members[1].Name
	logger := &queryLogger{Querier: direct.Player()}
	if _, err := zos.Read(t.Context(), logger, target, zos.Applications); err != nil {
		t.Fatal(err)
	}
	q := Group{Name: g.Name, Backup: target.Backup}.backupMemberQuery(queries.Applications)
	// Join the job's input lines, which end in + where the command continues.
	text := blockHeader(mq.MQSC, g.Name, classify.Fold(strings.ReplaceAll(strings.Join(q.Input, " "), "+", "")))
	if !slices.Contains(logger.queries, text) || !strings.HasPrefix(text, q.Header) {
		t.Errorf("the job sends %s under header %s, the observer sends %q", text, q.Header, logger.queries)
	}
}

// An administrator can first run a job that knows only the group's name. Its output
// supplies the member, structure and data set names for a second, complete job. Only the
// bootstrap data set (BSDS) names are missing, because no command shows them.
func TestFirstJobSuppliesNames(t *testing.T) {
	g := testGroup(3, 4)
	s, _ := newFakeSystem(t, g)
	first := Options{Zone: "Europe/Berlin", Output: "/u/mqadm/first.mqt", Group: Group{Name: "QSG1"}}
	observed := readGroup(t, submit(t, s, first), zos.Structures|zos.Archives)
	if len(observed.Findings) > 0 {
		t.Error(observed.Findings)
	}
	got, want := Group{Name: "QSG1"}, optionsFor(t, g).Group
	want.BSDS, want.Syslog, want.Repository = nil, nil, ""
	if err := got.AddObserved(&observed); err != nil {
		t.Fatal(err)
	}
	// 3 members with 4 structures have 12 shared message data sets.
	if diff := cmp.Diff(want, got); diff != "" || len(want.DataSets) != 12 {
		t.Error(diff)
	}
	full := optionsFor(t, g).Group // a complete transcript includes the BSDS names
	if diff := cmp.Diff(map[string]string{"QMA1": "MQ.QMA1.BSDS01", "QMA2": "MQ.QMA2.BSDS01", "QMBK": "MQ.QMBK.BSDS01"}, full.BSDS); diff != "" {
		t.Error(diff)
	}
}

// AddObserved keeps the names that the user gave, and rejects a data set pattern
// (DSGROUP) without an asterisk.
func TestAddObservedKeepsExplicitNames(t *testing.T) {
	g := testGroup(2, 2)
	got := Group{Name: "QSG1", Members: []string{"QMX9"}, BSDS: map[string]string{"QMA1": "MY.BSDS"}, Archives: map[string][]string{"QMA1": {"MY.ARC"}}}
	if err := got.AddObserved(&g); err != nil {
		t.Fatal(err)
	}
	if got.BSDS["QMA1"] != "MY.BSDS" || got.Archives["QMA1"][0] != "MY.ARC" || !slices.Equal(got.Members, []string{"QMA1", "QMBK", "QMX9"}) {
		t.Errorf("group after AddObserved: %+v", got)
	}
	g.Structures[0].Defined.DSGroup = "MQP.SMDS"
	if err := got.AddObserved(&g); err == nil || !strings.Contains(err.Error(), "exactly one asterisk") {
		t.Error(err)
	}
}

// plainUsage is read only if DISPLAY USAGE TYPE(DATASET) lacks the restart RBA.
const plainUsage = "MQSC QSG1: DISPLAY USAGE CMDSCOPE(*)"

// Each step of the job is made to fail in each possible way. Reading the output must
// report the failed query, as a finding or as unanswered, and must not mistake the
// missing response for data.
func TestFailedStepIsReported(t *testing.T) {
	testrun.Integration(t)
	g := testGroup(2, 2)
	o := optionsFor(t, g)
	healthy, _ := newFakeSystem(t, g)
	want := readGroup(t, submit(t, healthy, o), collectedData)
	for _, q := range o.Group.queries() {
		if q.Header == plainUsage {
			continue
		}
		failures := map[string]jobtest.Failure{"abend": jobtest.Abend, "truncated": jobtest.Truncated}
		switch q.Proc { // the JCL procedure of the step
		case "ASK": // sends an MQSC command with the utility CSQUTIL
			maps.Copy(failures, map[string]jobtest.Failure{"not connected": jobtest.NotConnected, "refused": jobtest.Refused})
		case "COPY": // copies a data set that the administrator prepared; its truncation cannot be detected
			delete(failures, "truncated")
			if strings.HasPrefix(q.Header, "SYSLOG ") { // no failure is tested for the system log
				failures = nil
			}
		}
		for name, failure := range failures {
			t.Run(name+" "+q.Header, func(t *testing.T) {
				s, _ := newFakeSystem(t, g)
				s.Failures = map[string]jobtest.Failure{q.Header: failure}
				got := readGroup(t, submit(t, s, o), collectedData)
				if !slices.ContainsFunc(reportedProblems(got), func(text string) bool { return mentionsQuery(text, q.Header) }) {
					t.Errorf("failure was not reported: %q", reportedProblems(got))
				}
				for _, m := range got.Members {
					if m.HasArchives && len(m.Archives.Missing) > 0 {
						t.Errorf("%s: %v are wrongly reported as uncataloged", m.Name, m.Archives.Missing)
					}
				}
				if len(got.Members) != len(want.Members) {
					t.Errorf("got %d members, want %d", len(got.Members), len(want.Members))
				}
			})
		}
	}
}

// reportedProblems returns the unanswered queries and the warning and critical findings.
func reportedProblems(g zos.Group) []string {
	all := slices.Clone(g.Unanswered)
	for _, f := range g.Findings {
		if f.Severity == finding.Critical || f.Severity == finding.Warning {
			all = append(all, f.Message)
		}
	}
	return all
}

// mentionsQuery reports whether text names the query with the given transcript header,
// such as "MQSC QSG1: DISPLAY LOG CMDSCOPE(*)". It is enough that text has the command,
// "DISPLAY LOG", because the query may have been repeated for one member.
func mentionsQuery(text, header string) bool {
	header = strings.TrimSuffix(header, allMembers)
	if strings.Contains(text, header) {
		return true
	}
	_, query, _ := strings.Cut(header, ": ")
	return strings.Contains(text, query)
}

func TestJobNeverOverwritesOutput(t *testing.T) {
	g := testGroup(2, 2)
	s, _ := newFakeSystem(t, g)
	o := optionsFor(t, g)
	s.Files = map[string][]byte{o.Output: []byte("yesterday")}
	if err := s.Submit(t.Context(), mustJCL(t, o)); !errors.Is(err, jobtest.ErrAllocation) || string(s.Files[o.Output]) != "yesterday" {
		t.Errorf("Submit() = %v, file = %s; want ErrAllocation and an unchanged file", err, s.Files[o.Output])
	}
}
