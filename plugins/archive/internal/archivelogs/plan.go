package archivelogs

import (
	"context"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/observe/zos/archives"
	"github.com/mqhk/mqhk/core/observe/zos/logmap"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

// Plan plans the deletion or migration of the archive logs of a queue-sharing group. A
// stand-alone queue manager is treated as a group with one member and no structures.
func Plan(ctx context.Context, request sdk.Request, host sdk.Host) (sdk.Plan, error) {
	host.Progress("reading the logs of " + request.Target.Name)
	group, err := zos.Read(ctx, host, request.Target, archives.RequiredData|zos.FailureData)
	if err != nil {
		return sdk.Plan{}, err
	}
	facts := archives.Build(&group, backupRules(request))
	host.Log().Debug("group read", "members", len(group.Members), "logs", len(facts.Logs), "frozen", len(facts.Blocking), "open", len(group.Findings))
	plan := buildPlan(&group, facts, request)
	host.Progress("planned")
	return plan, ctx.Err()
}

// backupRules returns the rules that select the page set backups to retain.
func backupRules(request sdk.Request) archives.Rules {
	return archives.RulesFor(request.Retention, int(request.Config.Int(generationsSetting)))
}

// buildPlan computes the plan from the observed data, without further queries.
func buildPlan(group *zos.Group, facts archives.Facts, request sdk.Request) sdk.Plan {
	p := newPlanner(group, facts, request)
	if !group.CanQuery(mq.Job) {
		return p.planWithoutBSDS()
	}
	p.collectFindings()
	p.decide()
	return sdk.Plan{
		Decision: p.decision,
		Objects:  p.objects(),
		Actions:  p.actions(),
		Findings: slices.Concat(p.findings, p.keptFindings(), p.unlistedFindings(), p.notRemovedFindings()),
		Charts:   p.charts(),
	}
}

// planWithoutBSDS is the plan for a target without z/OSMF. Only the BSDS lists the archive logs, so
// there are none to decide on. That is an alarm only if the site relies on the task to remove them.
func (p *planner) planWithoutBSDS() sdk.Plan {
	findings := slices.Concat(logmap.BlockingFindings(p.group), p.group.Findings, p.group.Failures())
	for i := range p.facts.Logs {
		findings = append(findings, p.offloadFindings(&p.facts.Logs[i])...)
	}
	if verb, isAllowed := p.permission(); isAllowed {
		f := p.newFinding(finding.DeletionSkipped, "the task can never %s an archive log, because that needs z/OSMF", verb)
		findings = append(findings, f.WithSeverity(finding.Warning).WithRemedy(`Add connection "zosmf" beside "mqweb"; see docs/platforms/mqweb.md.`))
	}
	answer := sdk.Object{
		Kind: sdk.ObjectRecovery, Name: p.group.Name, Recoverable: sdk.RecoverabilityUnverified,
		Verdict: string(sdk.RecoverabilityUnverified), Reason: "the archive logs cannot be listed without z/OSMF",
	}
	return sdk.Plan{Objects: []sdk.Object{answer}, Findings: findings}
}

// planner holds the observed group and the decisions made for one plan. Each member has
// one log. The slices facts.Logs, needs, bsdsLifetimes and decision.Managers all have
// one element per member, in the same order.
type planner struct {
	group   *zos.Group
	facts   archives.Facts
	request sdk.Request

	findings      []finding.Finding // findings that are raised before the decision
	needs         []needs           // what the site relies on, and for how long
	bsdsLifetimes []bsdsLifetime    // how long the bootstrap data set (BSDS) keeps an archive log entry
	decision      recovery.Decision // the verdict for every data set
	logCopy       int               // which of the two log copies (1 or 2) this run prunes; 0 if none
}

func newPlanner(group *zos.Group, facts archives.Facts, request sdk.Request) *planner {
	return &planner{group: group, facts: facts, request: request}
}

// collectFindings gathers the findings that precede the decision, and fills p.needs
// and p.bsdsLifetimes. Those of this package are forecasts and advice, and block nothing.
func (p *planner) collectFindings() {
	addNew := func(findings []finding.Finding) {
		for _, f := range findings { // group-wide findings are repeated in every log
			if !slices.Contains(p.findings, f) {
				p.findings = append(p.findings, f)
			}
		}
	}
	addNew(p.group.Findings)
	addNew(p.group.Failures())
	addNew(p.facts.Blocking)
	for i := range p.facts.Logs {
		log := &p.facts.Logs[i]
		p.needs = append(p.needs, p.estimateNeeds(log))
		p.bsdsLifetimes = append(p.bsdsLifetimes, p.estimateBSDSLifetime(log.Member))
		addNew(log.Inventory.Findings)
		p.findings = append(p.findings, p.unitOfWorkFindings(log.Member)...)
		p.findings = append(p.findings, p.offloadFindings(log)...)
		p.findings = append(p.findings, p.catalogFindings(log, p.needs[i], p.bsdsLifetimes[i])...)
		p.findings = append(p.findings, p.expirationFindings(log, p.needs[i])...)
		p.findings = append(p.findings, p.bsdsFindings(log, p.needs[i], p.bsdsLifetimes[i])...)
	}
	p.findings = append(p.findings, p.latePageSetFindings()...)
	p.findings = append(p.findings, p.neverPrunedFindings()...)
	p.findings = append(p.findings, p.windowFindings()...)
}

// longUnitAge is the age from which a unit of work counts as long-running. A busy member with
// few active logs can fill all of them in minutes.
const longUnitAge = time.Hour

// unitOfWorkFindings reports a long-running unit of work that is older than all active logs.
func (p *planner) unitOfWorkFindings(member string) []finding.Finding {
	m, ok := p.group.Member(member)
	if !ok || m.BSDS == nil || !m.Usage.Unit.From.Known() || m.Usage.Unit.From.Zero() {
		return nil
	}
	unit := m.Usage.Unit
	for _, active := range m.BSDS.Active[0] {
		if !unit.From.Before(active.Start) {
			return nil
		}
	}
	isRecent := func(e bsds.Entry) bool { return p.group.Observed.Sub(e.Log.EndTime).Abs() < longUnitAge }
	if slices.ContainsFunc(m.BSDS.Containing(unit.From), isRecent) {
		return nil
	}
	return []finding.Finding{p.newFinding(finding.RestartPointNotMoving, "%s: a unit of work needs the archive logs from RBA %s", m.Name, unit.From).About(m.Name).
		WithRemedy("Find it with `DISPLAY CONN(*) UOWLOGDA UOWLOGTI` or `DISPLAY THREAD(*) TYPE(INDOUBT)` on that member, and end or resolve it.")}
}

func (p *planner) newFinding(code finding.Code, format string, args ...any) finding.Finding {
	return p.aboutGroup(finding.New(code, format, args...))
}

func (p *planner) aboutGroup(f finding.Finding) finding.Finding {
	f.Message = f.Text(p.group.Name) // it may begin with a member, and a stand-alone one has the target's name
	return f.For(p.group.Name)
}

// migrates reports whether unneeded data sets are moved to secondary storage by DFSMShsm,
// the z/OS storage manager, instead of being deleted.
func (p *planner) migrates() bool {
	return archives.OperationFor(p.request.Retention.Strategy) == archives.Migrate
}

// Names of the task settings.
const (
	generationsSetting       = archives.GenerationsSetting
	pageSetIntervalSetting   = "page_set_interval"
	structureIntervalSetting = "structure_interval"
	deleteCopySetting        = archives.DeleteCopySetting
	switchesPerDaySetting    = "log_switches_per_day"
)

const day = 24 * time.Hour

// Fields returns the task settings that apply to z/OS.
func Fields() []schema.Field {
	return []schema.Field{
		{Name: generationsSetting, Kind: schema.Int, Default: int64(0), Min: 0, Max: 1000,
			Doc: "z/OS: number of page set backups that you keep for each member. With 0, mqhk keeps the log of every backup whose note has not ended. " +
				"Without a recovery window, all strategies except aggressive also keep the log of one spare backup."},
		{Name: pageSetIntervalSetting, Kind: schema.Duration, Default: time.Duration(0), Min: 0, Max: int64(366 * day),
			Doc: "z/OS: interval between your page set backups. mqhk warns if the newest noted backup is older than twice this interval. " +
				"With 0, mqhk works out the interval from the notes. The setting has no effect if the task has a recovery window."},
		{Name: structureIntervalSetting, Kind: schema.Duration, Default: time.Hour, Min: int64(time.Minute), Max: int64(day),
			Doc: "z/OS: interval between structure backups (the interval of " +
				"cfbackup). Used to estimate how long archive logs are needed."},
		{Name: deleteCopySetting, Kind: schema.Int, Default: int64(0), Min: 0, Max: bsds.Copies,
			Doc: "z/OS: which copy of the archive logs (1 or 2) a run deletes. " +
				"With 0, each run chooses the copy with more eligible data sets, or copy 2 if the numbers are equal. One run never deletes from both copies."},
		{Name: switchesPerDaySetting, Kind: schema.Int, Default: int64(0), Min: 0, Max: 24 * 60,
			Doc: "z/OS: number of ARCHIVE LOG commands per member and day that the BSDS does not show yet, such as those of a new job. " +
				"mqhk adds them to the number of archive logs a day that it has measured."},
	}
}
