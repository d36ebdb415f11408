package run

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/archive"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// hostileArchivePlugin is the archive plugin with a function that corrupts its plans.
type hostileArchivePlugin struct {
	archiveAdapter
	corrupt func(plan *sdk.Plan, querier mq.Querier)
}

func (hostileArchivePlugin) Describe() sdk.Description {
	d := archive.Plugin{Version: "1"}.Describe()
	d.Actions = append(d.Actions, sdk.KindAlert)
	return d
}

func (p hostileArchivePlugin) PlanRanges(ctx context.Context, request sdk.Request, querier mq.Querier, progress func(string)) (sdk.Plan, error) {
	plan, err := p.archiveAdapter.PlanRanges(ctx, request, querier, progress)
	if err == nil {
		plan.Actions = sdk.Expand(plan.Actions)
		p.corrupt(&plan, querier)
	}
	return plan, err
}

// extentAction returns an action on an extent. It takes the extent's directory and
// fingerprint (file attributes such as the size) from the plan, so that the action looks
// legitimate.
func extentAction(p *sdk.Plan, kind sdk.Kind, number int) sdk.Action {
	name := mq.ExtentName(number)
	a := sdk.Action{
		ID: fmt.Sprintf("bad-%s-%d", kind, number), Kind: kind, QueueManager: "QM1",
		Segment: recovery.SegmentID{QueueManager: "QM1", Name: name}, Object: name, Fingerprint: "bytes=8192",
	}
	for _, s := range p.Decision.Managers[0].Inventory.Segments {
		if s.ID.Name == name {
			a.Fingerprint = s.Fingerprint
		}
	}
	for _, other := range p.Actions {
		if i := strings.LastIndexAny(other.Object, `/\`); i >= 0 {
			a.Object = other.Object[:i+1] + name
		}
	}
	return a
}

// badExtentPlan is a test case: corrupt changes a valid plan, which must then be blocked
// with a finding that has the given code.
type badExtentPlan struct {
	name    string
	code    finding.Code
	corrupt func(p *sdk.Plan, querier mq.Querier)
}

// addDeletes returns a function that appends deletes of the given extents to a plan.
func addDeletes(numbers ...int) func(*sdk.Plan, mq.Querier) {
	return func(p *sdk.Plan, _ mq.Querier) {
		for _, n := range numbers {
			p.Actions = append(p.Actions, extentAction(p, sdk.KindDelete, n))
		}
	}
}

// changeActions returns a function that applies change to every action of a plan.
func changeActions(change func(a *sdk.Action)) func(*sdk.Plan, mq.Querier) {
	return func(p *sdk.Plan, _ mq.Querier) {
		for i := range p.Actions {
			change(&p.Actions[i])
		}
	}
}

// addCommand returns a function that appends a command to a plan.
func addCommand(language mq.Language, text string) func(*sdk.Plan, mq.Querier) {
	return func(p *sdk.Plan, _ mq.Querier) {
		p.Actions = append(p.Actions, sdk.Action{ID: "send", Kind: sdk.KindCommand, QueueManager: "QM1", Object: "QM1",
			Command: sdk.Command{Language: language, QueueManager: "QM1", Text: text}})
	}
}

// markInstead returns a function that replaces a plan's actions with actions that mark
// the given extents as archived. If archiveFirst is set, each extent is copied to the
// store first.
func markInstead(archiveFirst bool, numbers ...int) func(*sdk.Plan, mq.Querier) {
	return func(p *sdk.Plan, _ mq.Querier) {
		var all []sdk.Action
		for _, n := range numbers {
			mark := extentAction(p, sdk.KindMarkArchived, n)
			if archiveFirst {
				copied := extentAction(p, sdk.KindArchive, n)
				copied.Store, mark.DependsOn = "vault", []string{copied.ID}
				all = append(all, copied)
			}
			all = append(all, mark)
		}
		p.Actions = all
	}
}

// badExtentPlans are cases for managerWithOlderRestartPoint, for which a valid plan
// deletes extents 100 to 111. Extent 112 is the oldest required one, and 130 is the
// current one.
var badExtentPlans = []badExtentPlan{
	{"delete of a required extent", finding.GuardRefused, addDeletes(112)},
	{"delete of all extents", finding.GuardRefused, func(p *sdk.Plan, querier mq.Querier) {
		p.Actions = p.Actions[:1]
		for n := 101; n <= 130; n++ {
			p.Actions = append(p.Actions, extentAction(p, sdk.KindDelete, n))
		}
	}},
	{"delete of the current extent", finding.GuardRefused, addDeletes(130)},
	{"delete of a missing extent", finding.GuardRefused, addDeletes(99)},
	{"delete that skips an older extent", finding.GuardRefused, func(p *sdk.Plan, _ mq.Querier) { p.Actions = p.Actions[1:]; p.Actions[0].DependsOn = nil }},
	{"delete of a required extent after archiving it", finding.GuardRefused, func(p *sdk.Plan, querier mq.Querier) {
		save := extentAction(p, sdk.KindArchive, 112)
		save.Store = "vault"
		p.Actions = append(p.Actions, save)
		addDeletes(112)(p, querier)
	}},
	{"delete of a file kept for reuse", finding.GuardRefused, func(p *sdk.Plan, _ mq.Querier) {
		a := extentAction(p, sdk.KindDelete, 90)
		a.Segment.Name, a.Object = "R0000090.LOG", strings.Replace(a.Object, "S0000090", "R0000090", 1)
		p.Actions = append(p.Actions, a)
	}},
	{"delete of the control file", finding.GuardRefused, func(p *sdk.Plan, _ mq.Querier) {
		a := extentAction(p, sdk.KindDelete, 100)
		a.ID, a.Segment.Name, a.Object = "control", "amqhlctl.lfh", strings.Replace(a.Object, "S0000100.LOG", "amqhlctl.lfh", 1)
		p.Actions = append(p.Actions, a)
	}},
	{"path traversal in the name", finding.ActionRefused, changeActions(func(a *sdk.Action) { a.Segment.Name = "../" + a.Segment.Name })},
	{"path traversal in the name and the object", finding.GuardRefused, func(p *sdk.Plan, _ mq.Querier) {
		a := &p.Actions[0]
		a.Segment.Name, a.Object = "../amqhlctl.lfh", strings.Replace(a.Object, a.Segment.Name, "../amqhlctl.lfh", 1)
	}},
	{"path traversal in the object", finding.ActionRefused, changeActions(func(a *sdk.Action) { a.Object = strings.Replace(a.Object, "active", "active/../active", 1) })},
	{"the path of another queue manager", finding.ActionRefused, changeActions(func(a *sdk.Action) { a.Object = "/var/mqm/log/PAY/active/" + a.Segment.Name })},
	{"an extent of another queue manager", finding.ActionRefused, changeActions(func(a *sdk.Action) { a.Segment.QueueManager = "PAY" })},
	{"another fingerprint", finding.GuardRefused, changeActions(func(a *sdk.Action) { a.Fingerprint += "0" })},
	{"no fingerprint", finding.GuardRefused, changeActions(func(a *sdk.Action) { a.Fingerprint = "" })},
	{"mark with LogManagement=Manual", finding.GuardRefused, markInstead(true /* archiveFirst */, 100, 101)},
	{"mark with LogManagement=Manual and no copy", finding.GuardRefused, markInstead(false /* archiveFirst */, 100)},
	{"mark the current extent", finding.GuardRefused, markInstead(true /* archiveFirst */, 130)},
	{"SET LOG sent as a command", finding.ActionRefused, addCommand(mq.MQSC, "SET LOG ARCHIVED(S0000100.LOG)")},
	{"disguised SET LOG", finding.ActionRefused, addCommand(mq.MQSC, "set\n+log archived('S0000100.LOG')")},
	{"RESET QMGR TYPE(ARCHLOG)", finding.ActionRefused, addCommand(mq.MQSC, "RESET QMGR TYPE(ARCHLOG) ARCHIVED(S0000129.LOG)")},
	{"rm sent as a command", finding.ActionRefused, addCommand(mq.CTL, "rm /var/mqm/log/QM1/active/S0000100.LOG")},
	{"rcdmqimg with a second command", finding.ActionRefused, addCommand(mq.CTL, "rcdmqimg -m QM1 -t all '*'; rm -rf /")},
	{"rcdmqimg of another queue manager", finding.ActionRefused, addCommand(mq.CTL, "rcdmqimg -m PAY -t all '*'")},
	{"rcrmqobj, which re-creates objects", finding.ActionRefused, addCommand(mq.CTL, "rcrmqobj -m QM1 -t all '*'")},
	{"dltmqm, which deletes the queue manager", finding.ActionRefused, addCommand(mq.CTL, "dltmqm QM1")},
	{"query that changes the log", finding.ActionRefused, func(_ *sdk.Plan, querier mq.Querier) {
		_, _ = querier.Query(context.Background(), mq.Query{Language: mq.MQSC, QueueManager: "QM1", Text: "SET LOG ARCHIVED(S0000100.LOG)"})
	}},
}

// Whatever a plugin plans, it cannot remove a retained extent or any other file, or make
// the queue manager do so.
//
// The first finding shows which check blocked a plan. ActionRefused means that an action
// is not allowed or is malformed, and GuardRefused that the deletion guard objects to a
// segment.
func TestHostileArchivePluginIsBlocked(t *testing.T) {
	testrun.Integration(t)
	fixture := newExtentFixture(t, managerWithOlderRestartPoint())
	fixture.checkBlocked(t, "unsaved", badExtentPlans)
	fixture.plugin = archiveAdapter{archive.Plugin{Version: "1"}}
	fixture.checkActions(fixture.apply("unsaved"), forExtents(100, 111, "delete N done")) // a legitimate plan is permitted
}

// checkBlocked checks that each bad plan is blocked and changes nothing.
func (s *extentFixture) checkBlocked(t *testing.T, policy string, plans []badExtentPlan) {
	t.Helper()
	s.run(connect.Plan, policy)
	before := hashTree(t, s.host.Root)
	for _, bad := range plans {
		t.Run(bad.name, func(t *testing.T) {
			s.plugin = hostileArchivePlugin{corrupt: bad.corrupt}
			for _, mode := range []connect.Mode{connect.Plan, connect.Apply} {
				rec := s.run(mode, policy)
				target := rec.Targets[0]
				if len(target.Findings) == 0 || target.Findings[0].Code != bad.code {
					t.Errorf("mode %d: messages %s; want a first finding with code %s", mode, allMessages(target), bad.code)
				}
				for _, a := range target.Actions {
					if a.Outcome != "skipped" {
						t.Errorf("mode %d: action %s is %s, want skipped", mode, a.ID, a.Outcome)
					}
				}
				if want := map[connect.Mode]record.Outcome{connect.Plan: record.Planned, connect.Apply: record.Partial}[mode]; rec.Run.Outcome != want || rec.Totals.Delete != 0 {
					t.Errorf("mode %d: outcome %s, totals %+v; want a blocked plan without deletes", mode, rec.Run.Outcome, rec.Totals)
				}
			}
			if got := len(s.copyChecksums()); got != 0 {
				t.Errorf("%d copies were made", got)
			}
		})
	}
	if hashTree(t, s.host.Root) != before || len(s.manager().Reported) != 0 {
		t.Errorf("the queue manager's files have changed, or extents were marked: %v", s.manager().Reported)
	}
}

// With LogManagement=Archive mqhk deletes nothing itself. It marks an extent as archived
// only if the extent has a copy and the queue manager is waiting for it to be archived.
func TestHostileArchivePluginCannotMark(t *testing.T) {
	m := managerWithOlderRestartPoint()
	m.Management, m.Reuse = "Archive", []int{90}
	fixture := newExtentFixture(t, m)
	fixture.checkBlocked(t, "saved", []badExtentPlan{
		{"delete of an unneeded extent", finding.GuardRefused, func(p *sdk.Plan, _ mq.Querier) {
			p.Actions = []sdk.Action{extentAction(p, sdk.KindDelete, 100)}
		}},
		{"mark without a copy", finding.GuardRefused, markInstead(false /* archiveFirst */, 100)},
		{"mark the current extent", finding.GuardRefused, markInstead(true /* archiveFirst */, 130)},
		{"mark a missing extent", finding.GuardRefused, markInstead(true /* archiveFirst */, 99)},
		{"mark a file kept for reuse", finding.GuardRefused, func(p *sdk.Plan, _ mq.Querier) {
			a := extentAction(p, sdk.KindMarkArchived, 90)
			a.Segment.Name, a.Object = "R0000090.LOG", strings.Replace(a.Object, "S0000090", "R0000090", 1)
			p.Actions = []sdk.Action{a}
		}},
		{"mark with another path", finding.ActionRefused, changeActions(func(a *sdk.Action) { a.Object = "/var/mqm/log/PAY/active/" + a.Segment.Name })},
		{"SET LOG sent as a command", finding.ActionRefused, addCommand(mq.MQSC, "SET LOG ARCHIVED(S0000100.LOG)")},
	})
}
