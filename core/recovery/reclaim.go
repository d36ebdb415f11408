package recovery

import (
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/finding"
)

// Cost is what a step of [PlanReclaim] gives up. Higher values give up more.
type Cost uint8

// Costs. Those up to CostMargin affect no restart or media recovery. MaxDeletes, MinAge and the
// other settings are fields of [RetentionRule].
const (
	CostNothing       Cost = iota // the rule already allows the deletion
	CostImages                    // media images are recorded, which takes time and writes log
	CostLimits                    // MaxDeletes and MaxPercent are lifted
	CostMinAge                    // MinAge is lifted
	CostWindow                    // RecoveryWindow is shortened
	CostKeepNewest                // KeepNewest is lifted
	CostMargin                    // Margin is lifted
	CostStore                     // the rule allows the deletion after archiving, which must be made possible
	CostUnsaved                   // unneeded segments that were never saved are archived first
	CostMediaRecovery             // FastStartup: media recovery first needs segments restored from a store
)

var costNames = [...]string{"nothing", "images", "limits", "min-age", "recovery-window", "keep-newest", "margin", "store", "unsaved", "media-recovery"}

// String returns the name used in reports.
func (c Cost) String() string {
	if int(c) < len(costNames) {
		return costNames[c]
	}
	return ""
}

// Step lists the additional segments that become deletable at a given cost.
type Step struct {
	Cost                Cost
	Rule                RetentionRule    // the least relaxed rule that allows this step and all earlier ones
	Segments            []SegmentID      // oldest first within each inventory; each is in only one step
	ToArchive           int              // how many of Segments must be archived first
	Bytes               int64            // bytes freed, less those that images write; unknown sizes count as 0
	Total               int64            // bytes freed including earlier steps
	SegmentsToReachGoal int              // how many of Segments must be deleted to reach the goal; 0 unless this step reaches it
	Recoverability      []Recoverability // for each inventory, which recoveries can start after this step and the earlier ones
}

// Retained is a group of segments that no step frees, all for the same reason.
type Retained struct {
	Verdict     Verdict // verdict of the first segment, under the rule of the last step
	Needed      bool    // a recovery reads these segments; always false if an operator's hold keeps them
	First, Last SegmentID
	Segments    int // number of segments
	Bytes       int64
}

// ReclaimPlan is the result of [PlanReclaim].
type ReclaimPlan struct {
	Blocked  string     // why deletion is blocked in every step; empty if it is not
	Steps    []Step     // steps that free something, by increasing cost
	Retained []Retained // segments kept in any case, oldest first
	Met      bool       // the steps together reach the goal
}

// ReclaimOptions says which steps are open to [PlanReclaim].
type ReclaimOptions struct {
	// CannotArchive is set if there is no usable store, or no room for a save file.
	CannotArchive bool
	// AfterImages has the inventories as media images of ImageBytes would leave them. It is nil
	// if images would not fit or not help.
	AfterImages []Inventory
	ImageBytes  int64
	// ImageSegments is how many of the oldest segments a queue manager that removes them itself
	// then releases.
	ImageSegments int
	// ImagesNeedLimitsLifted puts the images after the steps for the limits and the windows.
	ImagesNeedLimitsLifted bool
}

// PlanReclaim reports how to free goal bytes while weakening the rule as little as
// possible. Media images weaken nothing, so they follow what the rule already allows.
// Each further step is the result of [Decide] with one more setting relaxed: first the
// limits per run, then the windows, KeepNewest and Margin, then the handling of unsaved
// segments, and finally the strategy, down to FastStartup. No step gives up the log that
// the rule keeps on the system for a restart: the queue manager could not start on a full disk.
//
// A critical finding under the original rule blocks all steps, even if the disk is
// filling up. Exceeding MaxPercent does not block them, because MaxPercent is one of the
// limits to relax.
//
// PlanReclaim is advisory. Runs always apply the configured rule.
//
// A weaker strategy keeps fewer segments on the system and has a higher value:
// Conservative < FastStartup < Aggressive.
func PlanReclaim(inventories []Inventory, rule RetentionRule, goal int64, options ReclaimOptions) ReclaimPlan {
	planner := reclaimPlanner{options: options, original: rule, inventories: inventories, goal: goal, freed: make([][]bool, len(inventories))}
	for i, inv := range inventories {
		planner.freed[i] = make([]bool, len(inv.Segments))
	}
	for i, relaxed := range relaxations(inventories, rule, options) {
		if relaxed.cost == CostImages {
			inventories = options.AfterImages
		}
		deciders, blockedReason := decideAll(inventories, relaxed.rule)
		if blockedReason != "" && i == 0 {
			return ReclaimPlan{Blocked: blockedReason}
		}
		if blockedReason == "" {
			planner.addStep(relaxed, inventories, deciders)
		}
	}
	planner.collectRetained()
	planner.plan.Met = planner.total >= goal
	return planner.plan
}

// TightenedTo returns r with each setting of other that keeps more log on the system.
func (r RetentionRule) TightenedTo(other RetentionRule) RetentionRule {
	if other.Window() > 0 && !other.HasStore {
		r.HasStore = false
	}
	r.Strategy = min(r.Strategy, other.Strategy)
	r.Unsaved = min(r.Unsaved, other.Unsaved)
	r.Margin = max(r.Margin, other.Margin)
	r.KeepNewest = max(r.KeepNewest, other.KeepNewest)
	r.MinAge = max(r.MinAge, other.MinAge)
	r.RecoveryWindow = max(r.RecoveryWindow, other.RecoveryWindow)
	r.MaxDeletes = lowerLimit(r.MaxDeletes, other.MaxDeletes)
	r.MaxPercent = lowerLimit(r.MaxPercent, other.MaxPercent)
	return r
}

// lowerLimit returns the lower of two limits. 0 is no limit.
func lowerLimit(a, b int) int {
	if a == 0 || b == 0 {
		return max(a, b)
	}
	return min(a, b)
}

// RelaxedTo returns r with each setting that a [Step] with the rule relaxed has changed.
func (r RetentionRule) RelaxedTo(relaxed RetentionRule) RetentionRule {
	r.Strategy = max(r.Strategy, relaxed.Strategy)
	r.Unsaved = max(r.Unsaved, relaxed.Unsaved)
	r.Margin = min(r.Margin, relaxed.Margin)
	r.KeepNewest = min(r.KeepNewest, relaxed.KeepNewest)
	r.MinAge = min(r.MinAge, relaxed.MinAge)
	r.RecoveryWindow = min(r.RecoveryWindow, relaxed.RecoveryWindow)
	if relaxed.MaxDeletes == 0 {
		r.MaxDeletes = 0
	}
	if relaxed.MaxPercent == 0 {
		r.MaxPercent = 0
	}
	return r
}

// reclaimPlanner holds the working state of [PlanReclaim].
type reclaimPlanner struct {
	options      ReclaimOptions
	original     RetentionRule
	inventories  []Inventory
	goal, total  int64      // bytes to free, and bytes freed by the steps so far
	freed        [][]bool   // by inventory and segment: already in a step
	lastDeciders []*decider // for each inventory, the verdicts under the latest rule that did not block deletion
	plan         ReclaimPlan
}

// relaxedRule is a rule with the cost of its latest relaxation.
type relaxedRule struct {
	cost Cost
	rule RetentionRule
}

// relaxations returns rule, followed by successively weaker rules.
func relaxations(inventories []Inventory, rule RetentionRule, options ReclaimOptions) []relaxedRule {
	weakest := weakestStrategy(inventories, rule)
	rules := []relaxedRule{{CostNothing, rule}}
	relax := func(cost Cost, applies bool, change func(*RetentionRule)) {
		if applies {
			change(&rule)
			rules = append(rules, relaxedRule{cost, rule})
		}
	}
	hasImages := options.AfterImages != nil
	relax(CostImages, hasImages && !options.ImagesNeedLimitsLifted, func(*RetentionRule) {})
	relax(CostLimits, rule.MaxDeletes > 0 || rule.MaxPercent > 0, func(p *RetentionRule) {
		p.MaxDeletes = 0
		p.MaxPercent = 0
	})
	relax(CostMinAge, rule.MinAge > 0, func(p *RetentionRule) { p.MinAge = 0 })
	for _, shorter := range shorterWindows(inventories, rule.RecoveryWindow) {
		relax(CostWindow, true, func(p *RetentionRule) { p.RecoveryWindow = shorter })
	}
	relax(CostImages, hasImages && options.ImagesNeedLimitsLifted, func(*RetentionRule) {})
	relax(CostKeepNewest, rule.KeepNewest > 0, func(p *RetentionRule) { p.KeepNewest = 0 })
	relax(CostMargin, rule.Margin > 0, func(p *RetentionRule) { p.Margin = 0 })
	relax(CostStore, options.CannotArchive, func(*RetentionRule) {})
	relax(CostUnsaved, rule.Unsaved == DeferUnsaved, func(p *RetentionRule) { p.Unsaved = SaveUnsaved })
	relax(CostMediaRecovery, rule.Strategy < FastStartup && FastStartup <= weakest, func(p *RetentionRule) { p.Strategy = FastStartup })
	return rules
}

// shorterWindows returns a few shorter windows, longest first, and then 0. Each is the longest that
// releases its log, in whole days or, for a short window, hours.
func shorterWindows(inventories []Inventory, window time.Duration) []time.Duration {
	const maxChoices = 4
	if window <= 0 {
		return nil
	}
	unit := 24 * time.Hour
	if window < 2*unit {
		unit = time.Hour
	}
	var all []time.Duration
	longer := window
	for shorter := (window - 1).Truncate(unit); shorter > 0; shorter -= unit {
		releasesMore := func(inv Inventory) bool { return inv.Backups.keptFrom(shorter) > inv.Backups.keptFrom(longer) }
		if slices.ContainsFunc(inventories, releasesMore) {
			all = append(all, shorter)
		}
		longer = shorter
	}
	var choices []time.Duration
	for group := range slices.Chunk(all, max((len(all)+maxChoices-1)/maxChoices, 1)) {
		choices = append(choices, group[len(group)-1])
	}
	return append(choices, 0)
}

// weakestStrategy returns the weakest strategy that all inventories support. If a queue
// manager removes segments itself, instead of mqhk (the "housekeeper"), the result is no
// weaker than the rule's strategy, because a weaker one would free nothing.
func weakestStrategy(inventories []Inventory, rule RetentionRule) Strategy {
	weakest := Aggressive
	for _, inv := range inventories {
		if inv.WeakestStrategy != NoStrategy {
			weakest = min(weakest, inv.WeakestStrategy)
		}
	}
	for _, inv := range inventories {
		if inv.Remover != ByHousekeeper {
			weakest = min(weakest, rule.Strategy)
		}
	}
	return weakest
}

// decideAll evaluates one rule on all inventories and returns a decider, which holds the
// verdicts, for each. It also returns why deletion is blocked, or "" if it is not.
func decideAll(inventories []Inventory, rule RetentionRule) ([]*decider, string) {
	deciders := make([]*decider, len(inventories))
	blockedReason := ""
	for i, inv := range inventories {
		deciders[i] = newDecider(inv, rule)
		deciders[i].decide()
		if d := deciders[i]; d.blocked != nil && blockedReason == "" {
			blockedReason = d.blockedBy.Message
		}
	}
	return deciders, blockedReason
}

// undoNeedlessRelaxations restores each setting of the original rule whose relaxation
// does not affect the deletions, so that the operator changes no more of the policy than
// necessary.
func undoNeedlessRelaxations(inventories []Inventory, relaxed, original RetentionRule) RetentionRule {
	deciders, _ := decideAll(inventories, relaxed)
	for _, restore := range []func(*RetentionRule){
		func(p *RetentionRule) { p.RecoveryWindow = original.RecoveryWindow },
		func(p *RetentionRule) { p.Unsaved = original.Unsaved },
		func(p *RetentionRule) { p.Margin = original.Margin },
		func(p *RetentionRule) { p.KeepNewest = original.KeepNewest },
		func(p *RetentionRule) { p.MinAge = original.MinAge },
		func(p *RetentionRule) { p.MaxPercent = original.MaxPercent },
		func(p *RetentionRule) { p.MaxDeletes = original.MaxDeletes },
	} {
		tighter := relaxed
		restore(&tighter)
		if tighter == relaxed {
			continue
		}
		if others, _ := decideAll(inventories, tighter); sameDeletions(deciders, others) {
			relaxed = tighter
		}
	}
	return relaxed
}

// sameDeletions reports whether two results delete and archive the same segments.
func sameDeletions(a, b []*decider) bool {
	for m := range a {
		for i, v := range a[m].verdicts {
			w := b[m].verdicts[i]
			if v.Kind != w.Kind && (v.Kind.Deletes() || w.Kind.Deletes()) {
				return false
			}
		}
	}
	return true
}

// addStep adds a step for the segments that a rule frees beyond the earlier steps.
func (p *reclaimPlanner) addStep(relaxed relaxedRule, inventories []Inventory, deciders []*decider) {
	step := Step{Cost: relaxed.cost, Total: p.total}
	wasMet := p.total >= p.goal
	if step.Cost == CostImages {
		step.Bytes = -p.options.ImageBytes
		step.Total += step.Bytes
	}
	for manager, d := range deciders {
		for i, s := range p.inventories[manager].Segments {
			isReleased := step.Cost == CostImages && d.Remover != ByHousekeeper && d.isOnSystem(i) && len(step.Segments) < p.options.ImageSegments
			if !d.verdicts[i].Kind.Deletes() && !isReleased || p.freed[manager][i] {
				continue
			}
			if d.verdicts[i].Kind == ArchiveDelete && p.options.CannotArchive && step.Cost < CostStore {
				break // segments are deleted oldest first
			}
			p.freed[manager][i] = true
			alreadyMet := wasMet || step.Total >= p.goal
			step.Segments = append(step.Segments, s.ID)
			step.Bytes += s.Bytes
			step.Total += s.Bytes
			if d.verdicts[i].Kind == ArchiveDelete {
				step.ToArchive++
			}
			if !alreadyMet && step.Total >= p.goal {
				step.SegmentsToReachGoal = len(step.Segments)
			}
		}
		step.Recoverability = append(step.Recoverability, d.recoverability())
	}
	p.lastDeciders = deciders
	if len(step.Segments) > 0 {
		p.total = step.Total
		step.Rule = undoNeedlessRelaxations(inventories, relaxed.rule, p.original)
		p.plan.Steps = append(p.plan.Steps, step)
	}
}

// collectRetained groups the segments that no step frees by reason. Each operator's hold
// gets its own group, because it can be released separately.
func (p *reclaimPlanner) collectRetained() {
	type key struct {
		manager, reason, hold string
		needed                bool
	}
	groups := make(map[key]int)
	for manager, d := range p.lastDeciders {
		for i, s := range p.inventories[manager].Segments {
			if p.freed[manager][i] || s.State == Absent {
				continue
			}
			v := d.verdicts[i]
			k := key{manager: d.QueueManager, reason: v.Reason, needed: i >= d.firstNeeded}
			if v.Reason == string(finding.OnHold) {
				k.hold = v.Explanation
				k.needed = false
			}
			index, ok := groups[k]
			if !ok {
				index = len(p.plan.Retained)
				groups[k] = index
				p.plan.Retained = append(p.plan.Retained, Retained{Verdict: v, Needed: k.needed, First: s.ID})
			}
			group := &p.plan.Retained[index]
			group.Last = s.ID
			group.Segments++
			group.Bytes += s.Bytes
		}
	}
}
