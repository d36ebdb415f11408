package archive

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos/archives"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/sim/zossim/zostest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/internal/plantest"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

// retentionCase is a combination of retention strategy and generations setting.
type retentionCase struct {
	strategy recovery.Strategy
	// generations is the number of page set backups that the site retains per member. A
	// page set holds a member's private queues. 0 means every backup that is still
	// recorded in the agent's ledger.
	generations int64
}

// retentionCases all keep the log that is needed to recover from the newest two page set
// backups, which is what History.Verify restores. Conservative and fast-startup keep the
// log for generations + 1 backups. If generations is 0, historyQuerier reports only the
// newest two backups.
var retentionCases = []retentionCase{
	{strategy: recovery.Aggressive},
	{strategy: recovery.Aggressive, generations: 2},
	{strategy: recovery.Conservative, generations: 1},
	{strategy: recovery.FastStartup, generations: 1},
}

// historyQuerier answers the plugin's queries about a simulated queue-sharing group that
// goes through a random sequence of events, called a history.
type historyQuerier struct {
	*zostest.History
	retentionCase
}

// Query passes queries for z/OS to the simulator and answers those for the agent's ledger
// itself. An operator records each page set backup in the ledger as a note, so an mq.Note
// query for a member returns the backups taken so far. All other ledger data is empty.
func (h historyQuerier) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	if !q.Language.ServedByAgent() {
		return h.Group.Query(ctx, q)
	}
	var response mq.Response
	if q.Language == mq.Note && q.QueueManager != "QSG1" {
		response.Body = []byte("ID,AT,KIND,POSITION,TEXT\n")
		for i, b := range h.PageSetBackups {
			if h.generations == 0 && i < len(h.PageSetBackups)-2 {
				continue // as if the operator had withdrawn the notes of all but the newest two
			}
			response.Body = fmt.Appendf(response.Body, "%d,%s,pageset-backup,%016X,restart=%016[3]X\n", i+1, b.At.Format(time.RFC3339), b.RestartRBA[q.QueueManager])
		}
	}
	return response, nil
}

// prune runs the plugin and then deletes or migrates every archive log in its plan. It
// returns how many there were. It bypasses the agent's deletion guard, which could hide a
// mistake of the plugin. z/OS writes each archive log in two copies, and a plan covers
// only one of them, so prune plans twice.
func (h historyQuerier) prune(t *testing.T) (deleted int) {
	config, err := schema.New(Plugin{}.Describe().Schema, map[string]any{archives.GenerationsSetting: h.generations})
	if err != nil {
		t.Fatal(err)
	}
	for range 2 {
		plan, err := Plugin{}.Plan(t.Context(), sdk.Request{
			Target: h.Group.Target(), Config: config, Round: 1,
			Retention: recovery.RetentionRule{Strategy: h.strategy, Unsaved: recovery.DeleteUnsaved},
		}, plantest.NewHost(h))
		if err != nil {
			t.Fatal(err)
		}
		if len(plan.Actions) == 0 {
			break
		}
		for _, action := range plan.Actions {
			statement, _ := idcams.Delete(action.Segment.Name, false /* migrated */)
			language, successMessageID := mq.IDCAMS, "IDC0550I"
			if action.Kind == sdk.KindArchive {
				language, statement, successMessageID = mq.TSO, "HMIGRATE '"+action.Segment.Name+"'", "ARC1000I"
			}
			response, err := h.Group.Submit(mq.Query{Language: language, QueueManager: action.QueueManager, Text: statement})
			if err != nil || !strings.Contains(string(response.Body), successMessageID) {
				t.Fatalf("%s: %v\n%s", statement, err, response.Body)
			}
		}
		deleted += len(plan.Actions)
	}
	return deleted
}

// Each subtest alternates random activity on a simulated group with pruning, and then
// verifies that the group can still be recovered from the remaining logs.
func TestRecoveryAfterPruning(t *testing.T) {
	testrun.Integration(t)
	histories, historiesWithDeletion, deleted, recoveredMessages := testrun.Pick(8, 1000), 0, 0, 0
	for i := range histories {
		t.Run(strconv.Itoa(i), func(t *testing.T) {
			r := testrun.Rand(i)
			h := historyQuerier{History: zostest.New(t, r), retentionCase: retentionCases[i%len(retentionCases)]}
			deletedBefore := deleted
			for range 8 {
				h.Run(20 + r.IntN(60))
				if r.IntN(3) > 0 { // otherwise members may be down and structures failed
					h.Repair()
					h.Advance(time.Minute)
				}
				deleted += h.prune(t)
			}
			if deleted > deletedBefore {
				historiesWithDeletion++
			}
			recoveredMessages += h.Verify()
		})
	}
	t.Logf("%d archive logs deleted or migrated in %d of %d histories; %d messages recovered", deleted, historiesWithDeletion, histories, recoveredMessages)
	if historiesWithDeletion < histories/2 {
		t.Error("too few histories had a deletion")
	}
}
