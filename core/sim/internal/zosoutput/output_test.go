package zosoutput_test

import (
	"context"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/sim/internal/mqscsim"
	"github.com/mqhk/mqhk/core/sim/internal/zosoutput"
	"github.com/mqhk/mqhk/core/transcript"
)

// formattedData selects the kinds of data about a group that package output can format,
// for zos.Read.
const formattedData = zos.Everything &^ (zos.Allocations | zos.Notes | zos.Holds | zos.History)

// readExampleGroup returns the group recorded in examples/qsg1.mqt.
func readExampleGroup(t *testing.T) (zos.Group, mq.Target) {
	t.Helper()
	file, err := os.Open("../../../../examples/qsg1.mqt")
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	recorded, err := transcript.Parse(file.Name(), file, nil)
	if err != nil {
		t.Fatal(err)
	}
	target := recorded.Targets()[0]
	target.Backup = "QMBK"
	g, err := zos.Read(t.Context(), recorded.Player(), target, formattedData)
	if err != nil {
		t.Fatal(err)
	}
	return g, target
}

func parse(t *testing.T, text string) mqsc.Command {
	t.Helper()
	cmd, err := mqsc.ParseCommand(text)
	if err != nil {
		t.Fatal(err)
	}
	return cmd
}

// printer is an [mq.Querier] that responds by formatting a group's observed state with
// the package under test.
type printer struct {
	t       *testing.T
	group   *zos.Group
	console bool // format MQSC replies as on the console, not as the command server does
}

func (p printer) Query(_ context.Context, q mq.Query) (mq.Response, error) {
	g := p.group
	var lines []string
	switch q.Language {
	case mq.MQSC:
		lines = p.display(parse(p.t, q.Text))
	case mq.IDCAMS:
		var catalog idcams.Listing
		for _, m := range g.Members {
			catalog.NonVSAM = append(catalog.NonVSAM, m.Archives.NonVSAM...)
		}
		for _, d := range g.DataSets {
			catalog.Clusters = append(catalog.Clusters, *d.Catalog)
		}
		lines = zosoutput.Listcat(catalog, q.Text, g.Observed)
	case mq.DB2:
		lines = zosoutput.BackupTable(g.Name, g.Repository)
	case mq.Syslog:
		lines = zosoutput.Syslog(slices.DeleteFunc(slices.Clone(g.Events), func(e zos.Event) bool { return e.Member != q.QueueManager }))
	default: // the job CSQJU004, which prints the bootstrap data set
		m, _ := g.Member(q.QueueManager)
		lines = []string{m.BSDS.String()}
	}
	return mq.Response{At: g.Observed, Body: []byte(strings.Join(lines, "\n"))}, nil
}

// display formats the response to a DISPLAY command. A command with CMDSCOPE is routed to
// the members that it names; any other is answered by the first member.
func (p printer) display(cmd mqsc.Command) []string {
	scope, routed := cmd.Get("CMDSCOPE")
	if routed {
		cmd.Params = cmd.Params[:len(cmd.Params)-1] // remove CMDSCOPE, which comes last
	}
	var replies []zosoutput.Reply
	for i := range p.group.Members {
		if m := &p.group.Members[i]; !routed || mqsc.MatchName(scope[0], m.Name) {
			replies = append(replies, zosoutput.Display(p.group, m, cmd))
		}
	}
	if !routed {
		return zosoutput.Direct(replies[0], p.console)
	}
	return zosoutput.Routed(p.group.Members[0].Prefix, cmd, scope[0], replies, p.console)
}

// Formatting a group's state and parsing the result with the production parsers must
// yield the same state.
func TestOutputRoundTrip(t *testing.T) {
	want, target := readExampleGroup(t)
	target.IsTranscript = true // the example has no BSDS copies to look up
	// Add some state that the example lacks.
	for i := range want.Members {
		pages := zos.Number{Value: 2000, Known: true}
		want.Members[i].PageSets = []zos.PageSet{{ID: 0, Pages: pages}, {ID: 1, Pages: pages}}
	}
	backup, _ := want.Member(target.Backup)
	backup.ApplicationsKnown = true
	backup.Applications = []zos.Application{{Type: "BATCH", Name: "PAYROLL", Count: 2}, {Type: "CHINIT", Name: "QMBKCHIN", Channel: "APP.SVRCONN", Count: 1}}
	backup.Log.Suspended, backup.Log.Offload = zos.Yes, "BUSY, ALLOCATING ARCHIVE DATA SET"
	// ARCPFX2 is the name prefix of the second copies of archive logs. Searched lists the
	// prefixes under which the catalog was searched for archive logs.
	backup.Archive["ARCPFX2"], backup.Searched[1] = "UNUSED.PREFIX", "UNUSED.PREFIX"
	for _, console := range []bool{false, true} {
		got, err := zos.Read(t.Context(), printer{t, &want, console}, target, formattedData|zos.PageSets)
		if err != nil {
			t.Fatal(err)
		}
		// The fields named Line, which hold line numbers in the response, are ignored.
		diff := cmp.Diff(want, got, cmpopts.EquateComparable(bsds.RBA{}, bsds.LRSN{}), cmpopts.EquateEmpty(),
			cmp.Comparer(func(a, b mq.Timestamp) bool { return a.Equal(b.Time) }),
			cmpopts.SortSlices(func(a, b idcams.NonVSAM) bool { return a.Name < b.Name }),
			cmp.FilterPath(func(p cmp.Path) bool { return p.Last().String() == ".Line" }, cmp.Ignore()))
		if diff != "" {
			t.Errorf("state after formatting and parsing, console=%t (-want +got):\n%s", console, diff)
		}
	}
}

// The reply to an invalid command has two lines: a message that gives the reason, and
// CSQ9023E (abnormal completion).
func TestDisplayRejectsBadCommands(t *testing.T) {
	g, _ := readExampleGroup(t)
	standalone := zos.Group{}
	for _, tc := range []struct {
		group       *zos.Group
		command, id string // the command, and the message ID with which it must be rejected
	}{
		{&g, "DISPLAY PLANET(*)", "CSQ9001E"},
		{&g, "DISPLAY LOG VERBOSE", "CSQ9001E"},
		{&g, "DISPLAY LOG(1)", "CSQ9011E"},
		{&g, "DISPLAY CFSTRUCT", "CSQ9010E"},
		{&g, "DISPLAY CFSTRUCT(A,B)", "CSQ9014E"},
		{&g, "DISPLAY CFSTRUCT(*A)", "CSQ9006E"},
		{&g, "DISPLAY CFSTRUCT(*) ALL ALL", "CSQ9000E"},
		{&g, "DISPLAY CFSTRUCT(*) CFLEVEL(5)", "CSQ9011E"},
		{&g, "DISPLAY CFSTATUS(*) TYPE(FULL)", "CSQ9015E"},
		{&g, "DISPLAY CFSTATUS(*) WHERE(BKUPSIZE GT 1)", "CSQ9015E"},
		{&g, "DISPLAY CFSTATUS(*) WHERE(STATUS IS ACTIVE)", "CSQ9015E"},
		{&g, "DISPLAY CFSTATUS(*) SMDS(QMBK)", "CSQ9001E"},
		{&g, "DISPLAY SMDS(*)", "CSQ9009E"},
		{&g, "DISPLAY SMDSCONN(*) CFSTRUCT(NONE)", "CSQM125I"},
		{&g, "DISPLAY USAGE TYPE(SMDS) PSID(1)", "CSQI003I"},
		{&g, "DISPLAY USAGE PSID(100)", "CSQ9015E"},
		{&standalone, "DISPLAY GROUP", "CSQ5113I"},
		{&standalone, "DISPLAY CFSTRUCT(*)", "CSQN136E"},
	} {
		reply := zosoutput.Display(tc.group, &g.Members[0], parse(t, tc.command))
		lines, ok := reply.Lines, reply.OK
		if ok || len(lines) != 2 || !strings.HasPrefix(lines[0], tc.id) || !strings.HasPrefix(lines[1], "CSQ9023E") {
			t.Errorf("%s: ok=%t, reply %q; want %s and CSQ9023E", tc.command, ok, lines, tc.id)
		}
	}
}

// A reply lists only the queues that the command selects, with the requested attributes.
// If no queue matches, the reply starts with CSQM297I.
func TestObjectsSelection(t *testing.T) {
	// Each queue is a list of alternating attribute names and values.
	queues := []mqscsim.Object{
		{"QUEUE", "APP.IN", "TYPE", "QLOCAL", "QSGDISP", "SHARED", "CURDEPTH", "10", "DESCR", ""},
		{"QUEUE", "APP.OUT", "TYPE", "QLOCAL", "QSGDISP", "QMGR", "CURDEPTH", "9", "DESCR", ""},
	}
	schema := mqscsim.Schema{Attributes: queues[0].Names(), Selectors: []string{"QSGDISP"}, Always: []string{"TYPE", "QSGDISP"}}
	const in, out = "QUEUE(APP.IN) TYPE(QLOCAL) QSGDISP(SHARED)", "QUEUE(APP.OUT) TYPE(QLOCAL) QSGDISP(QMGR)"
	for command, want := range map[string]string{
		"DISPLAY QUEUE(APP*) QSGDISP(ALL)":        in + " " + out,
		"DISPLAY QUEUE(APP.IN)":                   in + " CURDEPTH(10) DESCR( )",
		"DISPLAY QUEUE(APP.IN) DESCR":             in + " DESCR( )",
		"DISPLAY QUEUE(*) QSGDISP(QMGR) ALL":      out + " CURDEPTH(9) DESCR( )",
		"DISPLAY QUEUE(*) WHERE(CURDEPTH GT 9)":   in + " CURDEPTH(10)",
		"DISPLAY QUEUE(APP) WHERE(CURDEPTH GT 0)": "",
	} {
		c := &mqscsim.Call{Command: parse(t, command)}
		c.PrintDetails("!QM01", schema.Select(c, queues))
		lines, ok := c.Lines, c.Err == nil
		// Keep only the attributes, which have the form NAME(value).
		got := strings.Join(slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return !strings.HasSuffix(line, ")") }), " ")
		if !ok || got != want || (want == "") != strings.HasPrefix(lines[0], "CSQM297I") {
			t.Errorf("%s: ok=%t, reply %q; want %s", command, ok, lines, want)
		}
	}
}

// Of two members that receive a command, QM02 rejects it. The parser must attribute the
// failure to QM02 only.
func TestRoutedFailureIsAttributedToItsMember(t *testing.T) {
	cmd := parse(t, "ARCHIVE LOG NOW")
	lines := zosoutput.Routed("!QM01", cmd, "*", []zosoutput.Reply{
		zosoutput.Rejected("QM02", "!QM02", "CSQJC001", cmd, mqscsim.Errorf("CSQ9001E", "'NOW' is invalid")),
		{Member: "QM03", Lines: []string{zosoutput.Completion("!QM03", "CSQJC001", cmd, true)}, OK: true},
	}, false /* console */)
	got, err := mqsc.ParseReplies([]byte(strings.Join(lines, "\n")))
	if err != nil || !got.Failed || got.More || got.SentTo != 2 {
		t.Fatalf("got replies %+v, error %v; want a complete, failed response from 2 members", got, err)
	}
	failed := map[string]bool{}
	for _, r := range got.Replies {
		failed[r.QueueManager] = failed[r.QueueManager] || r.Failed
	}
	if !failed["QM02"] || failed["QM03"] {
		t.Errorf("failed members: %v; want only QM02", failed)
	}
}

// LISTCAT is the z/OS command that lists data sets in the catalog. LEVEL selects those
// whose names continue after the given prefix, and ENTRIES selects them by name.
func TestListcatSelection(t *testing.T) {
	catalog := idcams.Listing{
		Clusters: []idcams.Cluster{{Name: "MQ.QM01.SMDS"}},
		NonVSAM:  []idcams.NonVSAM{{Name: "MQ.ARC1.A1"}, {Name: "MQ.ARC10.A1"}},
	}
	for _, tc := range []struct {
		// command must list exactly the data sets in names, which are separated by
		// spaces.
		command, names string
		// code is the expected condition code: 0 for success, 4 for not found, 12 for a
		// syntax error.
		code int
	}{
		{"LISTCAT", "MQ.QM01.SMDS MQ.ARC1.A1 MQ.ARC10.A1", 0},
		{"LISTCAT LEVEL(MQ.ARC1) ALL", "MQ.ARC1.A1", 0},
		{"listc lvl(mq) cluster", "MQ.QM01.SMDS", 0},
		{"LISTCAT LEVEL(MQ.ARC1.A1)", "", 4},
		{"LISTCAT ENTRIES(MQ.*.A1)", "MQ.ARC1.A1 MQ.ARC10.A1", 0},
		{"LISTCAT ENTRIES('MQ.ARC1' -\n 'MQ.QM01.SMDS') ALL", "MQ.QM01.SMDS", 4},
		{"LISTCAT EVERYTHING", "", 12},
	} {
		got, err := idcams.Parse([]byte(strings.Join(zosoutput.Listcat(catalog, tc.command, time.Time{}), "\n")))
		var names []string
		for _, c := range got.Clusters {
			names = append(names, c.Name)
		}
		for _, e := range got.NonVSAM {
			names = append(names, e.Name)
		}
		if err != nil || strings.Join(names, " ") != tc.names || got.Code != tc.code {
			t.Errorf("%s: entries %q, code %d, error %v; want %q, code %d", tc.command, names, got.Code, err, tc.names, tc.code)
		}
	}
}
