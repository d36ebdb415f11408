package recovery

import (
	"slices"
	"sort"
	"time"

	"github.com/mqhk/mqhk/core/finding"
)

// Cost is what a step of [PlanReclaim] takes or gives up, in the order of the steps.
type Cost uint8

// Costs. Those up to CostMediaRecovery give up no log that the rule keeps. MaxDeletes, Margin and the
// other settings are fields of [RetentionRule].
const (
	CostNothing       Cost = iota // the rule already allows the deletion
	CostImages                    // media images are recorded, which takes time and writes log
	CostLimits                    // MaxDeletes and MaxPercent are lifted
	CostStore                     // the log that waits for a copy, and that of the window, moves to a store
	CostMediaRecovery             // FastStartup: the log for media recovery moves there too
	CostKeepNewest                // KeepNewest is lifted
	CostMargin                    // Margin is lifted
	CostDeleteUnsaved             // unneeded segments are deleted without a copy
	CostWindow                    // backups of the recovery window are given up; see [GiveUp]
)

var costNames = [...]string{"nothing", "images", "limits", "store", "media-recovery", "keep-newest", "margin", "delete-unsaved", "recovery-window"}

// String returns the name used in reports.
func (c Cost) String() string {
	if int(c) < len(costNames) {
		return costNames[c]
	}
	return ""
}

// Step is one way to free space. It builds on some of the steps before it, and its Rule includes what
// it needs from them. A step that gives something up builds on no step with a store, if it can do without.
type Step struct {
	Cost                Cost
	Rule                RetentionRule    // the least relaxed rule that frees Total
	Segments            []SegmentID      // what it frees beyond the steps on which it builds; oldest first within each inventory
	ToArchive           int              // how many of Segments must be archived first
	Bytes               int64            // what it adds to the Total of the steps on which it builds
	Total               int64            // the size of all segments that it frees, less what images write; unknown sizes count as 0
	SegmentsToReachGoal int              // how many of Segments must be deleted to reach the goal; 0 unless this step reaches it
	Recoverability      []Recoverability // for each inventory, which recoveries can start afterwards

	// These include the steps on which it builds.
	Copies     []SegmentID // the segments to archive
	FreedFirst int64       // the bytes that are deleted before the first of Copies is made
	HasImages  bool        // media images must be recorded
	// UsesStore is set if the step counts on a store that the rule may not have, or cannot use now.
	UsesStore bool
	// Inventories have the log as the step's images and give-up leave it, before any segment is removed.
	Inventories []Inventory

	// GiveUpBefore is the time for the give-up of a step with CostWindow. It is zero for "now". Such a give-up
	// keeps the log from the present recovery points, so it must follow the images of its step.
	GiveUpBefore time.Time
	// FreesBeforeImages is set if the step frees some log even without its images, which makes room for them.
	FreesBeforeImages bool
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
	Steps    []Step     // steps that free something, those that give up least first
	Retained []Retained // segments kept in any case, oldest first
	Met      bool       // some step reaches the goal
}

// ReclaimOptions says which steps are open to [PlanReclaim].
type ReclaimOptions struct {
	// StatedWindow is the recovery window of the policies. That of the rule is longer while a promise binds.
	StatedWindow time.Duration
	// CannotArchive is set if there is no usable store, or no room for a save file.
	CannotArchive bool
	// AfterImages has the inventories as media images would leave them. It may be nil without images.
	AfterImages []Inventory

	// OffersImages is set if images of ImageBytes fit and help, so that they can be a step.
	OffersImages bool
	ImageBytes   int64
	// ImageSegments is how many of the oldest segments a queue manager that removes them itself
	// then releases.
	ImageSegments int
	// ImagesNeedLimitsLifted is set if the images free log only once the limits and the window no longer keep it.
	ImagesNeedLimitsLifted bool

	// DueImageBytes is the size of the images that an apply records by itself, even if they free nothing,
	// once it has freed DueImagesFrom bytes. They take some of the space that a step frees.
	DueImageBytes, DueImagesFrom int64
}

// PlanReclaim lists the ways to free goal bytes. Each is the result of [Decide] with some settings relaxed.
//
// The first steps give up no log that the rule keeps: what the rule already allows, media images, no
// limits per run, moving the log of the window to a store, and moving the log for media recovery there.
// The other steps are for a site that cannot use a store: no spare segments, deleting unneeded segments
// without a copy, and one give-up of backups. No step gives up the log that the rule keeps on the system for
// a restart: the queue manager could not start on a full disk.
//
// A critical finding under the original rule blocks all steps, even if the disk is
// filling up. Exceeding MaxPercent does not block them, because MaxPercent is one of the
// limits to relax.
//
// PlanReclaim is advisory. Runs always apply the configured rule.
func PlanReclaim(inventories []Inventory, rule RetentionRule, goal int64, options ReclaimOptions) ReclaimPlan {
	if _, blockedReason := decideAll(inventories, rule); blockedReason != "" {
		return ReclaimPlan{Blocked: blockedReason}
	}
	planner := reclaimPlanner{options: options, original: rule, goal: goal}

	common := planner.extend(reclaimPath{rule: rule, beforeImages: inventories, afterImages: options.AfterImages}, CostNothing)
	if !options.ImagesNeedLimitsLifted {
		common = planner.withImages(common, CostImages)
	}
	common.rule.MaxDeletes = 0
	common.rule.MaxPercent = 0
	common = planner.withImages(planner.extend(common, CostLimits), CostImages)

	withStore := planner.moveToStore(common)
	withoutStore := planner.dropSpares(common)
	if len(withoutStore.steps) == len(common.steps) { // the spares may be log that only a store frees
		withStore = planner.dropSpares(withStore)
	}
	withoutStore = planner.giveUp(planner.deleteUnsaved(withoutStore))

	steps := slices.Concat(withStore.steps, withoutStore.steps[len(common.steps):])
	return ReclaimPlan{
		Steps:    steps,
		Retained: retained(withStore, withoutStore),
		Met:      max(withStore.total(), withoutStore.total()) >= goal,
	}
}

// keepsWindowOnSystem reports whether the rule has a window whose log does not move to a store.
func (r RetentionRule) keepsWindowOnSystem() bool { return r.RecoveryWindow > 0 && !r.ArchivesWindow() }

// withStore returns the rule that protects the same backups as r, but keeps their log in a store.
func (r RetentionRule) withStore() RetentionRule {
	r.HasStore = r.RecoveryWindow > 0
	if r.Unsaved == DeferUnsaved || r.keepsWindowOnSystem() {
		r.Unsaved = SaveUnsaved
	}
	return r
}

// reclaimPlanner holds the input of [PlanReclaim].
type reclaimPlanner struct {
	options  ReclaimOptions
	original RetentionRule
	goal     int64
}

// reclaimPath is a series of steps, each of which builds on the one before. The methods of
// [reclaimPlanner] return a longer path, and leave the given one as it is.
type reclaimPath struct {
	rule      RetentionRule // with all relaxations so far, even those that have freed nothing
	hasImages bool
	usesStore bool
	// These have the path's give-up, if it has one.
	beforeImages, afterImages []Inventory
	giveUpBefore              time.Time

	steps    []Step
	freed    map[segmentPlace]bool
	deciders []*decider // for each inventory, the verdicts under the latest rule that did not block deletion
}

func (p reclaimPath) inventories() []Inventory {
	if p.hasImages {
		return p.afterImages
	}
	return p.beforeImages
}

func (p reclaimPath) total() int64 {
	if len(p.steps) == 0 {
		return 0
	}
	return p.steps[len(p.steps)-1].Total
}

// segmentPlace has the index of an inventory, and that of a segment in it.
type segmentPlace struct{ inventory, segment int }

func (p reclaimPlanner) moveToStore(path reclaimPath) reclaimPath {
	path.usesStore = true
	path.rule = path.rule.withStore()
	path = p.extend(path, CostStore)
	if path.rule.Strategy >= FastStartup || weakestStrategy(path.beforeImages, path.rule) < FastStartup {
		return path
	}
	path.rule.Strategy = FastStartup
	return p.extend(path, CostMediaRecovery)
}

func (p reclaimPlanner) dropSpares(path reclaimPath) reclaimPath {
	if path.rule.KeepNewest > 0 {
		path.rule.KeepNewest = 0
		path = p.extend(path, CostKeepNewest)
	}
	if path.rule.Margin > 0 {
		path.rule.Margin = 0
		path = p.extend(path, CostMargin)
	}
	return path
}

// deleteUnsaved adds the step for unneeded segments that wait for a copy.
func (p reclaimPlanner) deleteUnsaved(path reclaimPath) reclaimPath {
	isWaiting := path.rule.Unsaved == DeferUnsaved || path.rule.Unsaved == SaveUnsaved && p.options.CannotArchive
	if !isWaiting {
		return path
	}
	path.rule.Unsaved = DeleteUnsaved
	return p.withImages(p.extend(path, CostDeleteUnsaved), CostDeleteUnsaved)
}

// giveUp adds the earliest give-up that reaches the goal. If none does, it adds the earliest of those
// that free the most.
func (p reclaimPlanner) giveUp(path reclaimPath) reclaimPath {
	if path.rule.RecoveryWindow == 0 {
		return path
	}
	best := path
	consider := func(candidate reclaimPath) {
		if best.total() < p.goal && candidate.total() > best.total() {
			best = candidate
		}
	}
	if times := giveUpTimes(path.beforeImages); len(times) > 0 {
		enough := min(p.goal, p.withGiveUp(path, times[len(times)-1]).total())
		// A later give-up frees all that an earlier one does.
		earliest := sort.Search(len(times)-1, func(i int) bool { return p.withGiveUp(path, times[i]).total() >= enough })
		consider(p.withGiveUp(path, times[earliest]))
	}
	now := p.withGiveUp(path, time.Time{})
	consider(now)

	// The window keeps the log that images release, unless the give-up follows them.
	if !path.hasImages && p.options.OffersImages {
		path.hasImages = true
		withImages := p.withGiveUp(path, time.Time{})
		if len(withImages.steps) > len(path.steps) {
			withImages.steps[len(path.steps)].FreesBeforeImages = len(now.freed) > 0
			consider(withImages)
		}
	}
	return best
}

// giveUpTimes returns the times of the recorded backup points, oldest first, as a command names them.
func giveUpTimes(inventories []Inventory) []time.Time {
	var times []time.Time
	for _, inv := range inventories {
		for _, point := range inv.Backups.Past {
			if !point.At.After(inv.Backups.Now) { // otherwise a clock was wrong
				times = append(times, point.At.Add(time.Second-1).Truncate(time.Second))
			}
		}
	}
	slices.SortFunc(times, time.Time.Compare)
	return slices.CompactFunc(times, time.Time.Equal)
}

// withGiveUp adds the step that gives up the backups from before a time, if that frees anything. The zero
// time stands for now.
func (p reclaimPlanner) withGiveUp(path reclaimPath, before time.Time) reclaimPath {
	giveUp, err := NewGiveUp(path.inventories(), before, p.options.StatedWindow)
	if err != nil { // the command would fail too
		return path
	}
	path.giveUpBefore = before
	path.beforeImages = giveUp.ApplyTo(path.beforeImages)
	path.afterImages = giveUp.ApplyTo(path.afterImages)
	path.rule.RecoveryWindow = CutoffOf(path.inventories(), p.options.StatedWindow).Window // it may have ended a promise
	path.rule.HasStore = path.rule.HasStore && path.rule.RecoveryWindow > 0
	return p.extend(path, CostWindow)
}

// withImages adds a step with media images, if the path has none yet and they free more than they write.
func (p reclaimPlanner) withImages(path reclaimPath, cost Cost) reclaimPath {
	if path.hasImages || !p.options.OffersImages {
		return path
	}
	after := path
	after.hasImages = true
	after = p.extend(after, cost)
	if after.total() <= path.total() {
		return path
	}
	return after
}

// extend adds a step for the segments that the rule of a path frees beyond its earlier steps, if any.
func (p reclaimPlanner) extend(path reclaimPath, cost Cost) reclaimPath {
	inventories := path.inventories()
	deciders, blockedReason := decideAll(inventories, path.rule)
	if blockedReason != "" {
		return path
	}
	path.deciders = deciders
	removals := p.removals(path, deciders)
	added := slices.DeleteFunc(slices.Clone(removals), func(r removal) bool { return path.freed[r.place] })
	step := Step{Cost: cost, HasImages: path.hasImages, UsesStore: path.usesStore, Inventories: inventories, GiveUpBefore: path.giveUpBefore}
	step.Total = sizeOf(removals) - p.imageBytes(path, sizeOf(removals))
	step.Bytes = step.Total - path.total()
	if len(added) == 0 || step.Bytes < 0 {
		return path
	}

	path.freed = map[segmentPlace]bool{}
	for _, r := range removals {
		path.freed[r.place] = true
		if r.needsCopy {
			step.Copies = append(step.Copies, r.ID)
		} else if len(step.Copies) == 0 {
			step.FreedFirst += r.Bytes
		}
	}
	total := step.Total - sizeOf(added)
	for _, r := range added {
		step.Segments = append(step.Segments, r.ID)
		if r.needsCopy {
			step.ToArchive++
		}
		total += r.Bytes
		if step.SegmentsToReachGoal == 0 && path.total() < p.goal && total >= p.goal {
			step.SegmentsToReachGoal = len(step.Segments)
		}
	}
	for _, d := range deciders {
		step.Recoverability = append(step.Recoverability, d.recoverability())
	}
	step.Rule = undoNeedlessRelaxations(inventories, path.rule, p.original)
	path.steps = append(slices.Clip(path.steps), step)
	return path
}

// removal is a segment that leaves the disk.
type removal struct {
	*Segment
	place     segmentPlace
	needsCopy bool
}

func sizeOf(removals []removal) (bytes int64) {
	for _, r := range removals {
		bytes += r.Bytes
	}
	return bytes
}

// removals returns all present segments that leave the disk under the verdicts of a path.
func (p reclaimPlanner) removals(path reclaimPath, deciders []*decider) []removal {
	var removals []removal
	for manager, d := range deciders {
		releasedByImages := 0
		if path.hasImages && d.Remover != ByHousekeeper {
			releasedByImages = p.options.ImageSegments
		}
		for i := range d.Segments {
			isFreed, needsCopy := d.frees(i)
			if releasedByImages > 0 && d.isOnSystem(i) {
				releasedByImages--
				isFreed = true
			}
			if !isFreed {
				continue
			}
			if needsCopy && p.options.CannotArchive && !path.usesStore {
				break // segments are deleted oldest first
			}
			removals = append(removals, removal{&d.Segments[i], segmentPlace{manager, i}, needsCopy})
		}
	}
	return removals
}

// imageBytes returns the space that media images take from the bytes that a path frees.
func (p reclaimPlanner) imageBytes(path reclaimPath, freed int64) int64 {
	if path.hasImages {
		return p.options.ImageBytes
	}
	if p.options.DueImageBytes == 0 || freed < p.options.DueImagesFrom {
		return 0
	}
	deciders, _ := decideAll(path.afterImages, path.rule)
	freedByImages := max(sizeOf(p.removals(path, deciders))-freed, 0)
	return max(p.options.DueImageBytes-freedByImages, 0)
}

// frees reports whether segment i leaves the disk under its verdict, and whether it is archived first.
// A queue manager that waits for copies removes an unneeded segment when it is told of the copy.
func (d *decider) frees(i int) (isFreed, needsCopy bool) {
	verdict, waitsForStore := d.withStore[i]
	if !waitsForStore {
		verdict = d.verdicts[i]
	}
	if verdict.Kind == Archive && verdict.Reason == reasonNotArchived {
		return i < min(d.recoveryStart(Restart), d.recoveryStart(Media)), true
	}
	return verdict.Kind.Deletes(), verdict.Kind == ArchiveDelete || waitsForStore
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
	for _, s := range settings {
		if !mayRestore(s, relaxed, inventories[0].Remover) {
			continue
		}
		tighter := s.With(relaxed, s.Value(original))
		if tighter == relaxed {
			continue
		}
		if others, _ := decideAll(inventories, tighter); sameDeletions(deciders, others) {
			relaxed = tighter
		}
	}
	return relaxed
}

// mayRestore reports whether [undoNeedlessRelaxations] tries the original value of a setting.
func mayRestore(s Setting, relaxed RetentionRule, remover Remover) bool {
	switch s.Name {
	case SettingStrategy: // no step changes it without need
		return false
	case SettingUnsaved: // the log of the window must go on moving to the store when the strategy has been set back
		return relaxed.Unsaved != SaveUnsaved || relaxed.RecoveryWindow == 0 || remover != ByHousekeeper
	}
	return true
}

// sameDeletions reports whether two results delete and archive the same segments.
func sameDeletions(a, b []*decider) bool {
	for m := range a {
		for i := range a[m].verdicts {
			isFreed, needsCopy := a[m].frees(i)
			isFreedToo, needsCopyToo := b[m].frees(i)
			if isFreed != isFreedToo || isFreed && needsCopy != needsCopyToo {
				return false
			}
		}
	}
	return true
}

// retained groups the segments that neither path frees by their reason in the first. Each operator's hold
// gets its own group, because it can be released separately.
func retained(first, second reclaimPath) []Retained {
	type key struct {
		manager, hold string
		reason        Reason
		needed        bool
	}
	var all []Retained
	groups := make(map[key]int)
	for manager, d := range first.deciders {
		for i, s := range d.Segments {
			place := segmentPlace{manager, i}
			if first.freed[place] || second.freed[place] || s.State == Absent {
				continue
			}
			v := d.verdicts[i]
			k := key{manager: d.QueueManager, reason: v.Reason, needed: i >= d.firstNeeded}
			if v.Reason == Reason(finding.OnHold) {
				k.hold = v.Explanation
				k.needed = false
			}
			index, ok := groups[k]
			if !ok {
				index = len(all)
				groups[k] = index
				all = append(all, Retained{Verdict: v, Needed: k.needed, First: s.ID})
			}
			group := &all[index]
			group.Last = s.ID
			group.Segments++
			group.Bytes += s.Bytes
		}
	}
	return all
}
