package zosdriver

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/observe/zos/logmap"
	"github.com/mqhk/mqhk/core/runbook"
)

// responses is a connection like mqweb: it cannot run a job for which it has no response.
type responses map[string]string

func (r responses) Query(_ context.Context, q mq.Query) (mq.Response, error) {
	if body, ok := r[q.Text]; ok {
		return mq.Response{Body: []byte(body)}, nil
	}
	err := &mq.NoResponseError{Query: q}
	if q.Language == mq.Job {
		err.Needs = mq.NeedsZOSMF
	}
	return mq.Response{}, err
}

func readSet(t *testing.T, r responses, method runbook.Method) (platform.RecoverySet, error) {
	return Driver{}.RecoverySet(t.Context(), r, mq.Target{Name: "QMA2", Platform: mq.ZOS}, method, &fakeAgent{})
}

func TestRecoverySetNeedsPrint(t *testing.T) {
	if _, err := readSet(t, nil, runbook.Logs); err == nil || !strings.Contains(err.Error(), `add connection "zosmf"`) {
		t.Errorf("error = %v, want advice to add z/OSMF", err)
	}
	if _, err := readSet(t, responses{"CSQJU004": "ACTIVE LOG COPY 1 DATA SETS"}, runbook.Logs); err == nil || !strings.Contains(err.Error(), "line 1: report is truncated") {
		t.Errorf("error = %v, want the line of the truncation", err)
	}
	if _, err := readSet(t, nil, runbook.Mirror); err != nil {
		t.Errorf("mirroring needs no print, but: %v", err)
	}
}

func TestRecoverySetPageSets(t *testing.T) {
	logMap, err := os.ReadFile("../../../core/runbook/testdata/mqm2.txt")
	if err != nil {
		t.Fatal(err)
	}
	const rows = `CSQI010I +QMA2 Page set usage ...
Page Buffer   Total   Unused  Persistent NonPersist Expansion    Encr-
 set  pool    pages    pages  data pages data pages        count   ypt
_  0     0     2000     1950          50          0 USER       0   NO
_ 12     1   720000   719000        1000          0 USER       3   NO
`
	const completion = "CSQ9022I +QMA2 CSQIDUSE ' DISPLAY USAGE' NORMAL COMPLETION\n"
	for usage, want := range map[string][]runbook.PageSet{
		rows + " End of page set report\n": {{DataSet: "MQM2.PSID00", Pages: 2000}, {DataSet: "MQM2.PSID12", Pages: 720000}},
		rows:                               nil, // further page sets may be missing
	} {
		set, err := readSet(t, responses{"CSQJU004": string(logMap), "DISPLAY USAGE TYPE(PAGESET)": usage + completion}, runbook.Logs)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(want, set.Members[0].PageSets, cmp.Comparer(func(a, b runbook.PageSet) bool { return a == b })); diff != "" {
			t.Error(diff)
		}
	}
}

// The other site has only the page set copies from before the last shipment.
func TestRecoverySetChoosesNotes(t *testing.T) {
	copied := func(n uint64) agentstate.Note { return noteOf("A", agentstate.PageSetBackup, n) }
	shipped := func(n uint64) agentstate.Note { return noteOf("A", agentstate.Shipped, n) }
	for i, test := range []struct {
		active, ended []agentstate.Note
		want          runbook.Backup
	}{
		{nil, []agentstate.Note{copied(1)}, runbook.Backup{}},
		{[]agentstate.Note{copied(2), copied(1), noteOf("B", agentstate.PageSetBackup, 3), {On: "A", Kind: agentstate.PageSetBackup, At: day(4)}}, nil, runbook.Backup{Start: rba(2), At: day(2)}},
		{[]agentstate.Note{copied(1), shipped(3), copied(4)}, []agentstate.Note{copied(2), shipped(5)}, runbook.Backup{Start: rba(3), At: day(1)}},
		{[]agentstate.Note{copied(4)}, []agentstate.Note{copied(1), shipped(2), copied(3), ofOtherGroup(shipped(5))}, runbook.Backup{Start: rba(2), At: day(1)}},
	} {
		b := setBuilder{group: &zos.Group{Name: "QSG1", Notes: test.active}, history: &fakeAgent{notes: test.ended}}
		if got := b.pageSetBackup(t.Context(), "A"); got != test.want {
			t.Errorf("case %d: got %v, want %v", i, got, test.want)
		}
	}
}

// builderOfThree has members whose oldest LRSNs are 4, 3 and 5. Member A has four archive
// logs, which end at the LRSNs 2 to 5, and the backups of two structures.
func builderOfThree(history *fakeAgent) *setBuilder {
	group := &zos.Group{Observed: day(20)}
	for i, n := range []uint64{4, 3, 5} {
		group.Members = append(group.Members, zos.Member{Name: "ABC"[i : i+1], BSDS: &bsds.Report{HighestWritten: rba(99)}, Usage: zos.LogUsage{Structures: zos.OldestLRSN{From: lrsn(n)}}})
	}
	logs := &group.Members[0].BSDS.Archive[0]
	for n := uint64(2); n <= 5; n++ {
		*logs = append(*logs, bsds.Log{DataSet: fmt.Sprintf("MQ.A%07d", n), Start: rba(10 * n), End: rba(10*n + 9), StartLRSN: lrsn(n - 1), EndLRSN: lrsn(n)})
	}
	for _, date := range []string{"2026-05-01", "2026-05-10"} {
		at, _ := mq.ParseTimestamp(date + " 00:00:00")
		group.Structures = append(group.Structures, zos.Structure{Backup: zos.Backup{Known: true, QueueManager: "A", Start: rba(50), End: rba(51), EndedAt: at}})
	}
	group.Structures = append(group.Structures, zos.Structure{Backup: zos.Backup{Known: true, Status: zos.None}})
	b := &setBuilder{group: group, history: history, maps: logmap.NewGroup(group).Members}
	b.Group = "QSG1"
	b.Method = runbook.Logs
	return b
}

func TestRecoverySetStructures(t *testing.T) {
	b := builderOfThree(&fakeAgent{
		notes:   []agentstate.Note{noteOf("A", agentstate.Shipped, 6), noteOf("B", agentstate.Shipped, 3), noteOf("C", agentstate.Shipped, 5)},
		deleted: map[string]time.Time{"MQ.A0000002": day(11), "MQ.A0000003": day(13), "MQ.A0000004": day(12), "MQ.A0000005": day(14)},
	})
	b.group.Members[0].BSDS.Active[0] = []bsds.Log{{Start: rba(40), End: rba(99)}} // lost with the site
	for _, m := range b.group.Members {
		b.addMember(t.Context(), &m)
	}
	for _, size := range []int64{9, 7} {
		d := zos.DataSet{Catalog: new(idcams.Cluster)}
		d.Catalog.Allocated.Value = size
		b.group.DataSets = append(b.group.DataSets, d)
	}
	b.addStructures(t.Context())
	want := []runbook.Structure{
		{Recoverable: true, SMDSBytes: 9, Backup: runbook.Backup{Member: "A", Start: rba(50), End: rba(51), StartLRSN: lrsn(3), At: day(1)}},
		{Recoverable: true, SMDSBytes: 9, Backup: runbook.Backup{Member: "A", Start: rba(30), StartLRSN: lrsn(3)}}, // its current backup was not shipped
		{Recoverable: true, SMDSBytes: 9, NeverBackedUp: true},
	}
	if !slices.Equal(b.Structures, want) || !b.TableCopied.Equal(day(6)) || !b.Pruned.Equal(day(12)) {
		t.Errorf("got %v, table of %s, pruned %s", b.Structures, b.TableCopied, b.Pruned)
	}
	b.shippedLRSN = lrsn(0)
	if got := b.shippedBackup("A"); got.Start != rba(0) {
		t.Errorf("a backup from before the oldest log starts at %s", got.Start)
	}
}

func TestRecoverySetShowsWhatIsMissing(t *testing.T) {
	m := &builderOfThree(nil).group.Members[0]
	m.BSDS.Archive[1] = m.BSDS.Archive[0][3:]
	m.BSDS.Archive[0] = m.BSDS.Archive[0][:1]
	m.Searched = []string{"MQ"}
	m.Archives.Missing = []string{"MQ.A0000005"}
	if got := missingDataSets(logmap.New(m)); !slices.Equal(got, []string{"MQ.B0000002", "MQ.A0000005", "MQ.B0000005"}) {
		t.Errorf("got %v", got)
	}
	querier, target := exampleGroup(t, ">>> MQSC QSG1: DISPLAY CFSTATUS", ">>> ERROR MQSC QSG1: DISPLAY CFSTATUS")
	set, err := Driver{}.RecoverySet(t.Context(), querier, target, runbook.Logs, &fakeAgent{})
	if err != nil || !strings.Contains(fmt.Sprint(set.Unchecked), "CFSTATUS") {
		t.Errorf("got %q, %v; want the failed query", set.Unchecked, err)
	}
}
