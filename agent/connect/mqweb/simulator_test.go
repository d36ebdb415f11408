package mqweb

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/agent/internal/rest"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/platform/zosdriver"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/observe/zos/archives"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/server"
	"github.com/mqhk/mqhk/internal/testutil/servetest"
	"github.com/mqhk/mqhk/plugins/cfbackup"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/plugintest"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
	"github.com/mqhk/mqhk/plugins/smdsexpand"
)

var simulated = mq.Target{Name: "QSG1", Platform: mq.ZOS, Group: true, Members: []string{"QM01", "QM02", "QMBK"}, Backup: "QMBK", Zone: "Europe/Berlin"}

// startSimulator serves an estate in which a backup ends only when the test advances the
// clock. The client authenticates with a certificate.
func startSimulator(t *testing.T, specs ...sim.Spec) (*servetest.Server, Server) {
	t.Helper()
	s := servetest.Start(t, servetest.NewEstate(t, specs...), func(o *server.Options) { o.BackupDelay = time.Hour })
	return s, newServer(t, rest.Settings{URL: s.URL, CAFile: s.CAFile, CertFile: s.CertFile, KeyFile: s.KeyFile}, false)
}

func plan(t *testing.T, p sdk.Plugin, querier mq.Querier) sdk.Plan {
	t.Helper()
	config, err := schema.New(p.Describe().Schema, nil)
	if err != nil {
		t.Fatal(err)
	}
	request := sdk.Request{Round: 1, Target: simulated, Config: config, Retention: recovery.RetentionRule{Strategy: recovery.Conservative}}
	outcome := plugintest.Start(t, p).Plan(t.Context(), request, querier)
	if outcome.Err != nil {
		t.Fatal(outcome.Err)
	}
	return outcome.Plan
}

func TestBackupWithoutZOSMF(t *testing.T) {
	served, server := startSimulator(t)
	s := open(t, server, simulated)
	actions := plan(t, cfbackup.Plugin{}, s).Actions
	if len(actions) == 0 {
		t.Fatal("no backup is planned")
	}
	if slices.ContainsFunc(served.Requests(), func(r servetest.Request) bool { return r.Changes }) {
		t.Errorf("planning changed the group: %v", served.Requests())
	}
	for _, action := range actions {
		if _, err := s.Submit(t.Context(), action.Command); err != nil {
			t.Fatal(err)
		}
		served.Update(t, func(e *sim.Estate) error {
			_, err := e.Advance(t.Context(), 5*time.Minute, nil)
			return err
		})
		confirmed := plugintest.Start(t, cfbackup.Plugin{}).Confirm(t.Context(), action, s)
		if confirmed.Result.State != sdk.Done || !strings.Contains(confirmed.Result.Evidence, "backup is QMBK") {
			t.Fatalf("%s: %+v, %v", action.Command.Text, confirmed.Result, confirmed.Err)
		}
	}
	for _, p := range []sdk.Plugin{cfbackup.Plugin{}, smdsexpand.Plugin{}} {
		mentions := 0
		for _, f := range plan(t, p, s).Findings {
			if f.Severity != finding.Info && f.Code != finding.RecoverabilityUnknown {
				t.Errorf("%s: %v", p.Describe().Name, f)
			}
			mentions += strings.Count(f.Message, `Add connection "zosmf"`)
		}
		if mentions != 1 {
			t.Errorf("%s: %d findings say to add z/OSMF, want 1", p.Describe().Name, mentions)
		}
	}
}

// zosmfDown is a querier on which z/OSMF does not respond.
type zosmfDown struct{ mq.Querier }

func (z zosmfDown) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	response, err := z.Querier.Query(ctx, q)
	if e, ok := errors.AsType[*mq.NoResponseError](err); ok && e.Needs == mq.NeedsZOSMF {
		err = &mq.TimeoutError{Query: q, After: time.Minute}
	}
	return response, err
}

func TestBackupWhileZOSMFIsDown(t *testing.T) {
	_, server := startSimulator(t)
	if p := plan(t, cfbackup.Plugin{}, zosmfDown{open(t, server, simulated)}); len(p.Actions) == 0 {
		t.Errorf("no backup is planned: %v", p.Findings)
	}
}

func TestDeletionIsBlockedWithoutZOSMF(t *testing.T) {
	_, server := startSimulator(t)
	g, err := zos.Read(t.Context(), open(t, server, simulated), simulated, zos.Everything)
	if err != nil {
		t.Fatal(err)
	}
	for _, log := range archives.Build(&g, archives.RulesFor(recovery.RetentionRule{Strategy: recovery.Conservative}, 0)).Logs {
		if !slices.ContainsFunc(log.Inventory.Findings, func(f finding.Finding) bool { return f.Code == finding.ListIncomplete }) {
			t.Errorf("%s: %v", log.Inventory.QueueManager, log.Inventory.Findings)
		}
	}
}

func TestCheckFailsOnlyIfATaskDeletes(t *testing.T) {
	_, server := startSimulator(t)
	s := open(t, server, simulated)
	for use, want := range map[platform.Use]int{platform.ForBackup: 0, platform.ForDelete: 2} {
		results := zosdriver.Driver{}.Preflight(t.Context(), s, simulated, platform.Needs{Uses: []platform.Use{platform.ForPlan, use}})
		failed := slices.DeleteFunc(results, func(r platform.CheckResult) bool { return r.Verdict != platform.No })
		if len(failed) != want || want > 0 && !strings.Contains(failed[0].Detail, `add connection "zosmf"`) {
			t.Errorf("%s: failed checks %+v, want %d", use, failed, want)
		}
	}
}

func TestOtherTargets(t *testing.T) {
	_, server := startSimulator(t,
		sim.ZOS{Name: "QSG1", Members: []string{"QM01", "QM02"}}, sim.ZOS{Name: "SOLO"},
		sim.Multi{Name: "PAY.1"})
	list, err := server.ListQueueManagers(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	slices.SortFunc(list, func(a, b QueueManager) int { return strings.Compare(a.Name, b.Name) })
	members := []string{"QM01", "QM02"}
	if diff := cmp.Diff([]QueueManager{
		{Name: "PAY.1", State: "running", Problem: "it is not on z/OS, and mqweb cannot reach its log; use its address ssh://USER@HOST"},
		{Name: "QM01", State: "running", Platform: mq.ZOS, Group: "QSG1", Members: members},
		{Name: "QM02", State: "running", Platform: mq.ZOS, Group: "QSG1", Members: members},
		{Name: "SOLO", State: "running", Platform: mq.ZOS},
	}, list); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}

	standalone := mq.Target{Name: "SOLO", Platform: mq.ZOS}
	if g, err := zos.Read(t.Context(), open(t, server, standalone), standalone, zos.Logs|zos.Usage); err != nil || len(g.Findings) > 0 || !g.Members[0].Usage.Known {
		t.Errorf("stand-alone queue manager: %v, %v", g.Findings, err)
	}
}
