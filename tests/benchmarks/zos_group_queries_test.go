package benchmarks

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/cmd/mqhk/mqhktest"
	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/sim/zossim/zostest"
	"github.com/mqhk/mqhk/core/transcript"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/plugintest"
)

// writeGroupConfig writes a transcript of g and a configuration that uses it. It returns
// their directory and the size of the transcript in bytes.
func writeGroupConfig(tb testing.TB, g zos.Group) (dir string, size int) {
	tb.Helper()
	var members []string
	for _, m := range g.Members {
		members = append(members, strconv.Quote(m.Name))
	}
	text := zostest.Transcript(g, zostest.CommandServer)
	config := fmt.Appendf(nil, `sharing_group %q {
  members              = [%s]
  backup_queue_manager = "QMBK"
  zone                 = "Europe/Berlin"
  connection "transcript" { path = "group.mqt" }
}`, g.Name, strings.Join(members, ", "))
	dir = tb.TempDir()
	for name, content := range map[string][]byte{"group.mqt": text, "site.hcl": config} {
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
			tb.Fatal(err)
		}
	}
	return dir, len(text)
}

// moveToLedger moves the history (earlier measurements) and the operator's notes of g
// into the ledger in the state directory, as earlier runs and backup jobs would have
// recorded them. The last data set is recorded with one extent (unit of disk allocation)
// fewer than it has now, so that it appears to have expanded since.
func moveToLedger(tb testing.TB, g *zos.Group, state string) {
	tb.Helper()
	must := func(err error) {
		if err != nil {
			tb.Fatal(err)
		}
	}
	l, err := ledger.Open(tb.Context(), filepath.Join(state, "ledger"), ledger.Options{})
	must(err)
	// Each chunk is one earlier run, with one sample per data set.
	for samples := range slices.Chunk(g.History, len(g.DataSets)) {
		at := samples[0].At.Format(time.RFC3339)
		target := record.Target{Name: g.Name, Platform: "zos", Observed: at, Gauges: []sdk.Gauge{
			{Kind: "data-set", Attribute: "used_blocks", History: "smds-used"},
			{Kind: "data-set", Attribute: "extents", History: "smds-extents"},
		}}
		for i, s := range samples {
			extents := g.DataSets[i].Catalog.Extents.Value
			if i == len(samples)-1 {
				extents--
			}
			target.Objects = append(target.Objects, record.Object{Kind: "data-set", Name: s.Structure, Owner: s.Owner, Attributes: map[string]string{
				"used_blocks": fmt.Sprint(s.Value.Value), "extents": fmt.Sprint(extents), "data_blocks": "9000", "hi_a_rba": "2359296000", "lowest_free": "40",
			}})
		}
		for i, s := range g.Structures {
			target.Objects = append(target.Objects, record.Object{Kind: "structure", Name: s.Name, Attributes: map[string]string{
				"size_used": fmt.Sprint(30 + samples[i].Value.Value%10), "entries_used": "1000", "backup_size": "10",
			}})
		}
		rec := record.Record{Schema: record.Schema, DryRun: true, Run: record.Run{ID: at, Mode: "plan", Started: at}}
		must(l.BeginRun(tb.Context(), rec))
		rec.Run.Finished, rec.Run.Outcome, rec.Targets = at, "planned", []record.Target{target}
		must(l.FinishRun(tb.Context(), rec))
	}
	for _, n := range g.Notes {
		_, err := l.AddNote(tb.Context(), ledger.Note{Target: n.On, At: n.At, Kind: ledger.NoteKind(n.Kind), Position: n.Position, Text: n.Text})
		must(err)
	}
	must(l.Close())
	g.History, g.Notes, g.Holds = nil, nil, nil
}

// historyCounter is a Querier that sends queries about earlier runs (language mq.History)
// to history and counts the rows returned. All other queries go to the embedded Querier.
type historyCounter struct {
	mq.Querier
	history            mq.Querier
	returnsFullHistory bool // replace every history query with one for the full history
	rows               int
}

func (h *historyCounter) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	if q.Language != mq.History {
		return h.Querier.Query(ctx, q)
	}
	if h.returnsFullHistory {
		q.Text = agentstate.SegmentsQuery
	}
	response, err := h.history.Query(ctx, q)
	h.rows += bytes.Count(response.Body, []byte("\n")) - 1 // without the header line
	return response, err
}

// The smdsexpand plugin, which monitors shared message data sets, queries only the parts
// of the history that it needs. Its plan must equal the plan that it makes when given the
// full history. This also holds for a recorded transcript.
func TestPartialHistoryGivesSamePlan(t *testing.T) {
	testrun.Integration(t)
	g, state := zostest.Group(zostest.Size{Members: 8, Structures: 16, Days: 4, Archives: 5}), t.TempDir()
	// Keep one run every six hours.
	g.History = slices.DeleteFunc(g.History, func(s zos.Sample) bool { return g.Observed.Sub(s.At)%(6*time.Hour) != 0 })
	runs := len(g.History) / len(g.DataSets)
	moveToLedger(t, &g, state)
	l, err := ledger.OpenReadOnly(t.Context(), filepath.Join(state, "ledger"), ledger.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	source, err := transcript.Parse("group.mqt", bytes.NewReader(zostest.Transcript(g, zostest.CommandServer)), nil)
	if err != nil {
		t.Fatal(err)
	}
	plan := func(querier mq.Querier) sdk.Plan {
		plugin := mqhktest.Builtins()["smdsexpand"].Plugin
		request := plugintest.Request(t, plugin, source, nil)
		plan, err := plugin.Plan(t.Context(), request, &countingHost{Querier: querier, counts: map[mq.Query]int{}})
		if err != nil {
			t.Fatal(err)
		}
		plan.Decision = recovery.Decision{}
		return plan
	}
	fullHistory, partialHistory := &historyCounter{Querier: source.Player(), history: l, returnsFullHistory: true}, &historyCounter{Querier: source.Player(), history: l}
	want := plan(fullHistory)
	if text := fmt.Sprint(want); !strings.Contains(text, "since the last run") || !strings.Contains(text, "forecast_blocks") {
		t.Fatal("the plan lacks an expansion known only from the history, or a forecast")
	}
	if diff := cmp.Diff(want, plan(partialHistory)); diff != "" {
		t.Errorf("plan on partial history differs: %s", diff)
	}
	// Each run records two series per data set that a plugin can read.
	if total := runs * 2 * len(g.DataSets); fullHistory.rows != total || partialHistory.rows > total/2 {
		t.Errorf("of %d rows, the full queries read %d and the partial ones %d", total, fullHistory.rows, partialHistory.rows)
	}
	// Record a transcript while planning.
	recorder := transcript.NewRecorder(partialHistory, source.Targets())
	plan(recorder)
	var written bytes.Buffer
	if _, err := recorder.Transcript().WriteTo(&written); err != nil {
		t.Fatal(err)
	}
	recorded, err := transcript.Parse("record.mqt", &written, nil)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, plan(recorded.Player())); diff != "" {
		t.Errorf("plan on the transcript differs: %s", diff)
	}
}

// While planning, a plugin sends each query only once. It lists all shared message data
// sets with a single catalog query (IDCAMS) instead of one query each. This holds for
// every layout in which z/OS can format its responses.
func TestGroupQueriesAreSentOnce(t *testing.T) {
	testrun.Integration(t)
	for _, layout := range zostest.Layouts() {
		text := zostest.Transcript(zostest.Group(zostest.Size{Members: 4, Structures: 40, Days: 3}), layout)
		source, err := transcript.Parse("group.mqt", bytes.NewReader(text), nil)
		if err != nil {
			t.Fatal(err)
		}
		for name, entry := range mqhktest.Builtins() {
			plugin := entry.Plugin
			if name == "journal" || name == "script" { // one does not support z/OS, and the other has no queries of its own
				continue
			}
			t.Run(string(layout)+" "+name, func(t *testing.T) {
				host := &countingHost{Querier: source.Player(), counts: map[mq.Query]int{}}
				if _, err := plugin.Plan(t.Context(), plugintest.Request(t, plugin, source, nil), host); err != nil {
					t.Fatal(err)
				}
				listings := 0
				for q, times := range host.counts {
					if times > 1 {
						t.Errorf("sent %d times: %s", times, q)
					}
					if q.Language == mq.IDCAMS && q.QueueManager == "QSG1" {
						listings++
					}
				}
				if listings > 1 {
					t.Errorf("%d queries for the shared message data sets, want one listing", listings)
				}
			})
		}
	}
}

// countingHost is a plugin host that counts queries.
type countingHost struct {
	mq.Querier
	mu     sync.Mutex
	counts map[mq.Query]int
}

func (h *countingHost) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	h.mu.Lock()
	h.counts[q]++
	h.mu.Unlock()
	return h.Querier.Query(ctx, q)
}

func (*countingHost) Progress(string)   {}
func (*countingHost) Log() *slog.Logger { return slog.New(slog.DiscardHandler) }
