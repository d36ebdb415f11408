package zos

import (
	"context"
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/core/finding"
	observezos "github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/observe/zos/archives"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins"
)

// Plan plans the archive logs of a queue-sharing group. A stand-alone queue manager is
// treated as a group with one member and no structures.
func Plan(ctx context.Context, request plugins.Request, host plugins.Host) (plugins.Plan, error) {
	host.Progress(0, 0, "reading the logs of "+request.Target.Name)
	group, err := observezos.Read(ctx, host, request.Target, archives.Wanted|observezos.FailureFacts)
	if err != nil {
		return plugins.Plan{}, err
	}
	facts := archives.Of(&group, backupRules(request))
	host.Log().Debug("group read", "members", len(group.Members), "logs", len(facts.Logs), "frozen", len(facts.Frozen), "open", len(group.Open))
	plan := buildPlan(&group, facts, request)
	host.Progress(1, 1, "planned")
	return plan, ctx.Err()
}

// backupRules returns the rules that select the page set backups to retain.
func backupRules(request plugins.Request) archives.Rules {
	return archives.RulesFor(request.Promise.Strategy, int(request.Config.Int(generationsSetting)))
}

// buildPlan computes the plan from the observed data, without further queries.
func buildPlan(group *observezos.Group, facts archives.Facts, request plugins.Request) plugins.Plan {
	p := newPlanner(group, facts, request)
	p.collectFindings()
	p.decide()
	return plugins.Plan{
		Decision: p.decision,
		Objects:  p.objects(),
		Actions:  p.actions(),
		Findings: append(slices.Clone(p.findings), p.keptFindings()...),
		Pictures: p.charts(),
	}
}

// planner holds the observed group and the decisions made for one plan.
type planner struct {
	group   *observezos.Group
	facts   archives.Facts
	request plugins.Request

	findings    []finding.Finding   // raised before the decision
	expiries    []rangeExpiries     // per log: when each required range ends
	inventories []inventoryLifetime // per log: how long the BSDS retains an archive log entry
	decision    recovery.Decision   // one ManagerDecision per log, in the same order
	logCopy     int                 // the log copy (1 or 2) pruned in this run; 0 if none
}

func newPlanner(group *observezos.Group, facts archives.Facts, request plugins.Request) *planner {
	return &planner{group: group, facts: facts, request: request}
}

// collectFindings gathers the findings that precede the decision. A critical one blocks
// all deletion.
func (p *planner) collectFindings() {
	addNew := func(open []finding.Finding) {
		for _, f := range open { // group-wide findings are repeated in every log
			if !slices.Contains(p.findings, f) {
				p.findings = append(p.findings, f)
			}
		}
	}
	addNew(p.group.Open)
	addNew(p.group.Failures())
	addNew(p.facts.Frozen)
	for i := range p.facts.Logs {
		log := &p.facts.Logs[i]
		p.expiries = append(p.expiries, p.estimateExpiries(log))
		p.inventories = append(p.inventories, p.inventoryLifetimeOf(log.Member))
		addNew(log.Inventory.Open)
		p.findings = append(p.findings, p.catalogFindings(log)...)
		p.findings = append(p.findings, p.expiryFindings(log, p.expiries[i])...)
		p.findings = append(p.findings, p.inventoryFindings(log.Member, p.inventories[i])...)
	}
	if p.request.Promise.MinAge > 0 {
		p.findings = append(p.findings, p.newFinding(finding.NotChecked,
			"min_age = %s blocks all deletion: on z/OS, mqhk does not record when an archive log stopped being needed", p.request.Promise.MinAge))
	}
}

func (p *planner) newFinding(code finding.Code, format string, args ...any) finding.Finding {
	return finding.About(p.group.Name, code, format, args...)
}

// findingWithSeverity is like newFinding but overrides the code's default severity.
func (p *planner) findingWithSeverity(severity finding.Severity, code finding.Code, format string, args ...any) finding.Finding {
	f := p.newFinding(code, "%s", fmt.Sprintf(format, args...))
	f.Severity = severity
	return f
}

// migrates reports whether unneeded data sets are migrated by DFSMShsm instead of
// deleted.
func (p *planner) migrates() bool {
	return archives.OperationFor(p.request.Promise.Strategy) == archives.Migrate
}
