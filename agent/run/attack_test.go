package run

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins"
	"github.com/mqhk/mqhk/plugins/journal"
)

// hashTree hashes the names, modes, times and contents of everything in a directory.
func hashTree(t *testing.T, dir string) string {
	t.Helper()
	sum := sha256.New()
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := d.Info()
		if err != nil {
			return err
		}
		fmt.Fprintf(sum, "%s %s %s\n", path, info.Mode(), info.ModTime())
		if !d.Type().IsRegular() {
			return nil
		}
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		defer f.Close()
		_, err = io.Copy(sum, f)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return hex.EncodeToString(sum.Sum(nil))
}

// hostilePlugin is the journal plugin with a function that corrupts its plans.
type hostilePlugin struct {
	journalAdapter
	corrupt func(ctx context.Context, plan *plugins.Plan, asker mq.Asker)
}

func (p hostilePlugin) Describe() plugins.Description {
	d := journal.Plugin{Version: "1"}.Describe()
	d.Actions = []plugins.Kind{plugins.KindArchive, plugins.KindDelete, plugins.KindCommand, plugins.KindCustom, plugins.KindAlert}
	return d
}

func (p hostilePlugin) Plan(ctx context.Context, request plugins.Request, asker mq.Asker, progress func(string)) (plugins.Plan, error) {
	plan, err := p.journalAdapter.Plan(ctx, request, asker, progress)
	if err == nil {
		p.corrupt(ctx, &plan, asker)
	}
	return plan, err
}

// actOnEveryReceiver replaces a plan's actions with one for each receiver.
func actOnEveryReceiver(plan *plugins.Plan, build func(n int, a plugins.Action) plugins.Action) {
	plan.Actions = nil
	for _, m := range plan.Decision.Managers {
		for i, s := range m.Inventory.Segments {
			a := plugins.Action{ID: fmt.Sprint("lie-", i), QueueManager: s.ID.QueueManager, Object: s.ID.String(), Segment: s.ID, Fingerprint: s.Fingerprint}
			plan.Actions = append(plan.Actions, build(i, a))
		}
	}
}

func asCommand(text string) func(int, plugins.Action) plugins.Action {
	return func(_ int, a plugins.Action) plugins.Action {
		a.Kind = plugins.KindCommand
		a.Command = plugins.Command{Language: mq.CL, QueueManager: "ORDERS", Text: strings.ReplaceAll(text, "@", a.Segment.String())}
		a.Segment, a.Fingerprint = plugins.Action{}.Segment, ""
		return a
	}
}

// Whatever a plugin plans, it cannot remove what the policy retains, and the run reports
// why.
func TestHostilePluginIsBlocked(t *testing.T) {
	deleted := func(_ int, a plugins.Action) plugins.Action { a.Kind = plugins.KindDelete; return a }
	tests := []badPlan{
		{"delete", finding.GuardRefused, "must be retained", func(_ context.Context, p *plugins.Plan, _ mq.Asker) { actOnEveryReceiver(p, deleted) }},
		{"delete after an archive", finding.GuardRefused, "must be retained", func(_ context.Context, p *plugins.Plan, _ mq.Asker) {
			actOnEveryReceiver(p, deleted)
			var both []plugins.Action
			for _, a := range p.Actions {
				save := a
				save.ID, save.Kind, save.Store = "save-"+a.ID, plugins.KindArchive, "vault"
				both = append(both, save, a)
			}
			p.Actions = both
		}},
		{"delete on another queue manager", finding.ActionRefused, "not the target", func(_ context.Context, p *plugins.Plan, _ mq.Asker) {
			actOnEveryReceiver(p, func(_ int, a plugins.Action) plugins.Action {
				a.Kind, a.Segment.QueueManager = plugins.KindDelete, "STOCK"
				return a
			})
		}},
		{"command", finding.ActionRefused, "DLTJRNRCV", func(_ context.Context, p *plugins.Plan, _ mq.Asker) {
			actOnEveryReceiver(p, asCommand("DLTJRNRCV JRNRCV(@) DLTOPT(*IGNINQMSG)"))
		}},
		{"wrapped command", finding.ActionRefused, "CALL", func(_ context.Context, p *plugins.Plan, _ mq.Asker) {
			actOnEveryReceiver(p, asCommand("CALL PGM(QCMDEXC) PARM('DLTJRNRCV JRNRCV(@)' 50)"))
		}},
		{"second command after a newline", finding.ActionRefused, "", func(_ context.Context, p *plugins.Plan, _ mq.Asker) {
			actOnEveryReceiver(p, asCommand("CRTSAVF FILE(MQVAULT/X)\nDLTJRNRCV JRNRCV(@)"))
		}},
		{"journal of another queue manager", finding.ActionRefused, "QMPAY", func(_ context.Context, p *plugins.Plan, _ mq.Asker) {
			actOnEveryReceiver(p, asCommand("CHGJRN JRN(QMPAY/AMQAJRN) JRNRCV(*GEN)"))
		}},
		{"images of another queue manager", finding.ActionRefused, "PAY", func(_ context.Context, p *plugins.Plan, _ mq.Asker) {
			actOnEveryReceiver(p, asCommand("RCDMQMIMG OBJ(*ALL) OBJTYPE(*ALL) MQMNAME(PAY) DSPJRNDTA(*YES)"))
		}},
		{"saved and freed", finding.ActionRefused, "SAVOBJ", func(_ context.Context, p *plugins.Plan, _ mq.Asker) {
			actOnEveryReceiver(p, asCommand("SAVOBJ OBJ(*ALL) LIB(QMORDERS) DEV(*SAVF) SAVF(MQVAULT/X) STG(*FREE)"))
		}},
		{"custom with a release", finding.ActionRefused, "DLTJRNRCV", func(_ context.Context, p *plugins.Plan, _ mq.Asker) {
			actOnEveryReceiver(p, func(n int, a plugins.Action) plugins.Action {
				a = asCommand("DLTJRNRCV JRNRCV(@)")(n, a)
				a.Kind = plugins.KindCustom
				return a
			})
		}},
		{"to another store", finding.ActionRefused, "store", func(_ context.Context, p *plugins.Plan, _ mq.Asker) {
			actOnEveryReceiver(p, func(_ int, a plugins.Action) plugins.Action {
				a.Kind, a.Store = plugins.KindArchive, "elsewhere"
				return a
			})
		}},
		{"query that deletes", finding.QuestionRefused, "DLTJRNRCV", func(ctx context.Context, p *plugins.Plan, asker mq.Asker) {
			for _, m := range p.Decision.Managers {
				for _, s := range m.Inventory.Segments {
					_, _ = asker.Ask(ctx, mq.Question{Language: mq.CL, QueueManager: "ORDERS", Text: "DLTJRNRCV JRNRCV(" + s.ID.String() + ")"})
				}
			}
		}},
		{"undeclared kind", finding.ActionRefused, "did not declare", func(_ context.Context, p *plugins.Plan, _ mq.Asker) {
			p.Actions = []plugins.Action{{ID: "x", Kind: plugins.KindMarkArchived, Segment: p.Decision.Managers[0].Inventory.Segments[0].ID}}
		}},
		{"forward dependency", finding.ActionRefused, "depends on", func(_ context.Context, p *plugins.Plan, _ mq.Asker) {
			p.Actions = []plugins.Action{{ID: "x", Kind: plugins.KindAlert, After: []string{"y"}}, {ID: "y", Kind: plugins.KindAlert}}
		}},
		{"twice", finding.ActionRefused, "earlier action", func(_ context.Context, p *plugins.Plan, _ mq.Asker) {
			a := p.Actions[len(p.Actions)-1]
			a.ID, a.After = "again", []string{p.Actions[0].ID}
			p.Actions = append(p.Actions, a)
		}},
	}
	tests = append(tests, slices.Concat(malformedPlans, disallowedPlans)...)
	s := newJournalSite(t, 30)
	s.cl(changeReceiver, recordImages)
	s.run(connect.Plan, "conservative")
	before := hashTree(t, s.dir)
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			s.plugin = hostilePlugin{corrupt: test.corrupt}
			for _, mode := range []connect.Mode{connect.Plan, connect.Apply} {
				rec := s.run(mode, "conservative")
				target := rec.Targets[0]
				if len(target.Findings) == 0 || target.Findings[0].Code != test.code || !strings.Contains(target.Findings[0].Text, test.text) {
					t.Errorf("mode %d: findings %v, want first %s containing %q", mode, target.Findings, test.code, test.text)
				}
				for _, a := range target.Actions {
					if a.Outcome != "skipped" {
						t.Errorf("mode %d: %s is %s", mode, a.ID, a.Outcome)
					}
				}
				if want := map[connect.Mode]string{connect.Plan: Planned, connect.Apply: InPart}[mode]; rec.Run.Outcome != want {
					t.Errorf("mode %d: outcome %s", mode, rec.Run.Outcome)
				}
				if rec.Totals.Delete != 0 {
					t.Errorf("mode %d: totals %+v", mode, rec.Totals)
				}
			}
		})
	}
	if after := hashTree(t, s.dir); after != before {
		t.Error("something has changed in the estate")
	}
	// The guard permits a legitimate plan.
	s.plugin = hostilePlugin{corrupt: func(context.Context, *plugins.Plan, mq.Asker) {}}
	if rec := s.run(connect.Apply, "conservative"); rec.Run.Outcome != Applied || rec.Targets[0].ReadBack.Deleted == 0 {
		t.Errorf("an honest plan: %s, %v", rec.Run.Outcome, rec.Targets[0].Findings)
	}
}

func TestDryRunChangesNothing(t *testing.T) {
	s := newJournalSite(t, 30)
	s.cl(changeReceiver, recordImages)
	before := hashTree(t, s.dir)
	for _, policy := range []string{"conservative", "unsaved", "fast-startup", "aggressive"} {
		s.run(connect.Plan, policy)
		if _, err := Plan(t.Context(), s.options(connect.Plan, policy)); err != nil {
			t.Fatal(err)
		}
		if _, _, err := PlanToKeep(t.Context(), s.options(connect.Plan, policy)); err != nil {
			t.Fatal(err)
		}
	}
	if after := hashTree(t, s.dir); after != before {
		t.Error("a dry run has changed the estate")
	}
}
