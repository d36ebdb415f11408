package recovery

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// These tests cover PlanReclaim, which works out how to free a given number of bytes, the
// goal. Each step of its plan relaxes the retention rule, and the step's [Cost]
// names what is given up. The segments that no step frees are "retained".
//
// chain("sosc") builds a log of 100-byte segments named 0, 1, 2 and 3. Each letter is a
// state: s is saved, o is online but never saved, r is kept for reuse and c is current.

// formatSteps formats each step of a plan as "cost:segments/count", where segments is one
// digit per freed segment and count is the number of them to archive first. It appends "!"
// if the goal is met. For example, "limits:12/0" means that lifting the delete limits frees
// segments 1 and 2, none of which must be archived first.
//
// The cost "nothing" is the unchanged rule. With "store", log moves to a store, and with "media-recovery",
// media recovery needs a restore first. A step without a store may list the same segments again. The other costs name the relaxed setting.
func formatSteps(plan ReclaimPlan) string {
	var list []string
	for _, s := range plan.Steps {
		names := ""
		for _, id := range s.Segments {
			names += id.Name
		}
		list = append(list, fmt.Sprintf("%s:%s/%d", s.Cost, names, s.ToArchive))
	}
	text := strings.Join(list, " ")
	if plan.Met {
		text += " !"
	}
	return text
}

// formatRetained formats each group of segments that no step frees as
// "reason:first-last", with "*" if a recovery needs the group. For example,
// "needed-media:2-3*" means that segments 2 and 3 are kept for media recovery.
func formatRetained(plan ReclaimPlan) string {
	var list []string
	for _, r := range plan.Retained {
		text := string(r.Verdict.Reason) + ":" + r.First.Name + "-" + r.Last.Name
		if r.Needed {
			text += "*"
		}
		list = append(list, text)
	}
	return strings.Join(list, " ")
}

// PlanReclaim must relax the rule one setting at a time, cheapest first, and list the
// segments that each step frees.
func TestPlanReclaim(t *testing.T) {
	conservative := RetentionRule{Strategy: Conservative}
	// From weakest to strongest, the strategies are Aggressive, FastStartup and
	// Conservative. A platform can forbid deletion under the weaker ones.
	forbidAggressive := func(inv *Inventory) { inv.WeakestStrategy = FastStartup }
	tests := []struct {
		name            string
		chain           string // one state letter per segment
		restart, media  int    // indexes of the segments that hold the two recovery points
		rule            RetentionRule
		goal            int64 // bytes to free
		change          func(*Inventory)
		steps, retained string // see formatSteps and formatRetained
	}{
		{name: "the policy alone is enough", chain: "sssssc", restart: 4, media: 2, rule: conservative, goal: 200,
			steps: "nothing:01/0 media-recovery:23/2 !", retained: "needed-restart:4-4* current:5-5*"},
		{name: "restart range is kept if the platform requires it", chain: "sssssc", restart: 4, media: 2, rule: conservative, goal: 500,
			change: forbidAggressive, steps: "nothing:01/0 media-recovery:23/2", retained: "needed-restart:4-4* current:5-5*"},
		{name: "backups are given up last", chain: "sssssssssc", restart: 8, media: 8, goal: 800, change: func(inv *Inventory) {
			forbidAggressive(inv)
			addBackupPoint(inv, 2*time.Hour, 3)
			addBackupPoint(inv, time.Minute, 8)
		}, rule: RetentionRule{Strategy: Conservative, Margin: 1, KeepNewest: 4, RecoveryWindow: time.Hour, MaxDeletes: 1},
			steps: "nothing:0/0 limits:12/0 store:345/3 keep-newest:6/1 margin:7/1 recovery-window:34567/0 !", retained: "needed-restart:8-8* current:9-9*"},
		{name: "percent limit is relaxed", chain: "sssssc", restart: 4, media: 4, rule: RetentionRule{Strategy: Conservative, MaxPercent: 10}, goal: 300,
			change: forbidAggressive, steps: "limits:0123/0 !", retained: "needed-restart:4-4* current:5-5*"},
		{name: "unsaved segments and those they block", chain: "sosooc", restart: 4, media: 4, rule: conservative, goal: 400,
			change: forbidAggressive, steps: "nothing:0/0 store:123/2 delete-unsaved:123/0 !", retained: "needed-restart:4-4* current:5-5*"},
		{name: "archived segments are not saved again", chain: "sssssc", restart: 4, media: 2, rule: conservative, goal: 400,
			change: func(inv *Inventory) { forbidAggressive(inv); withCopies(2, 3)(inv) },
			steps:  "nothing:01/0 media-recovery:23/0 !", retained: "needed-restart:4-4* current:5-5*"},
		{name: "fast-startup deletes the media range at no cost", chain: "sssssc", restart: 4, media: 2, rule: RetentionRule{Strategy: FastStartup}, goal: 400,
			change: forbidAggressive, steps: "nothing:0123/2 !", retained: "needed-restart:4-4* current:5-5*"},
		{name: "a strategy that the platform forbids is replaced with its weakest", chain: "sssssc", restart: 4, media: 2, rule: RetentionRule{Strategy: Aggressive}, goal: 400,
			change: forbidAggressive, steps: "nothing:0123/2 !", retained: "needed-restart:4-4* current:5-5*"},
		{name: "holds apply under every rule", chain: "sssssc", restart: 4, media: 4, rule: conservative, goal: 1,
			change: func(inv *Inventory) {
				forbidAggressive(inv)
				inv.Required = append(inv.Required, RequiredRange{Kind: Hold, From: 25, Source: "hold 7 case 4711"})
			}, steps: "nothing:0/0 !", retained: "on-hold:1-3 needed-restart:4-4* current:5-5*"},
		{name: "a segment that a remote journal needs is never freed", chain: "ssssc", restart: 3, media: 3, rule: conservative, goal: 1,
			change: func(inv *Inventory) { forbidAggressive(inv); inv.Segments[0].Pin = "a remote journal lags" },
			steps:  "", retained: "remote-journal-behind:0-0 behind:1-2 needed-restart:3-3* current:4-4*"},
		{name: "the queue manager removes segments itself", chain: "rooooc", restart: 4, media: 2, rule: conservative, goal: 1,
			change: func(inv *Inventory) { forbidAggressive(inv); inv.Remover = ByManager },
			steps:  "", retained: "reuse:0-0 queue-manager-removes:1-1 needed-media:2-3* needed-restart:4-4* current:5-5*"},
		{name: "the queue manager waits for archiving", chain: "rsoooc", restart: 4, media: 3, rule: conservative, goal: 1,
			change: func(inv *Inventory) { forbidAggressive(inv); inv.Remover = ByManagerOnceArchived },
			steps:  "nothing:2/1 !", retained: "reuse:0-0 queue-manager-removes:1-1 not-archived:3-4* current:5-5*"},
		{name: "goal of zero", chain: "sc", restart: 1, media: 1, rule: conservative, goal: 0,
			steps: "nothing:0/0 !", retained: "current:1-1*"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			inv := Inventory{QueueManager: "QM", Ordered: true, Observed: time.Date(2026, 5, 28, 2, 0, 0, 0, time.UTC),
				Segments: chain(test.chain), Required: []RequiredRange{rangeAt(Restart, test.restart), rangeAt(Media, test.media)}}
			if test.change != nil {
				test.change(&inv)
			}
			plan := PlanReclaim([]Inventory{inv}, test.rule, test.goal, ReclaimOptions{StatedWindow: test.rule.RecoveryWindow})
			if plan.Blocked != "" {
				t.Fatal(plan.Blocked)
			}
			if got := formatSteps(plan); got != test.steps && got != strings.TrimSpace(test.steps) {
				t.Errorf("steps\n got %s\nwant %s", got, test.steps)
			}
			if got := formatRetained(plan); got != test.retained {
				t.Errorf("retained\n got %s\nwant %s", got, test.retained)
			}
		})
	}
}

// Each step must count the bytes that it frees and how many of its segments are needed to
// reach the goal. Segment i has 100*(i+1) bytes.
func TestPlanReclaimStepTotals(t *testing.T) {
	inv := Inventory{QueueManager: "QM", Ordered: true, WeakestStrategy: FastStartup, Segments: chain("ssssssc"),
		Required: []RequiredRange{rangeAt(Restart, 5), rangeAt(Media, 1)}}
	for i := range inv.Segments {
		inv.Segments[i].Bytes = int64(100 * (i + 1))
	}
	// The first step frees segment 0 (100 bytes), and the second segments 1 to 4 (200,
	// 300, 400 and 500 bytes). Step.SegmentsToReachGoal is the number of a step's segments that must
	// be deleted to reach the goal, or 0 if the goal is not reached in that step. The map
	// gives its value in the two steps for each goal in bytes.
	for goal, wantEnough := range map[int64][2]int{0: {0, 0}, 1: {1, 0}, 100: {1, 0}, 101: {0, 1}, 600: {0, 2}, 601: {0, 3}, 1500: {0, 4}, 1501: {0, 0}} {
		plan := PlanReclaim([]Inventory{inv}, RetentionRule{Strategy: Conservative}, goal, ReclaimOptions{})
		if len(plan.Steps) != 2 {
			t.Fatalf("steps = %s, want two steps", formatSteps(plan))
		}
		first, second := plan.Steps[0], plan.Steps[1]
		if got := [2]int{first.SegmentsToReachGoal, second.SegmentsToReachGoal}; got != wantEnough || plan.Met != (goal <= 1500) {
			t.Errorf("goal of %d bytes: SegmentsToReachGoal = %v, Met = %t; want SegmentsToReachGoal = %v, and Met up to 1500 bytes", goal, got, plan.Met, wantEnough)
		}
		if first.Bytes != 100 || first.Total != 100 || second.Bytes != 1400 || second.Total != 1500 || second.ToArchive != 4 {
			t.Errorf("steps = %+v, want 100 and 1400 bytes, with 4 segments to archive in the second", plan.Steps)
		}
		// Recoverability[0] says whether each kind of recovery could start at once after the
		// step.
		if first.Recoverability[0].Media.Readiness != Immediate || second.Recoverability[0].Media.Readiness != RestoreFirst || second.Recoverability[0].Restart.Readiness != Immediate {
			t.Errorf("steps = %+v, want only media recovery after the second step to need a restore", plan.Steps)
		}
	}
}

// The images write 30 bytes, and move the recovery points from segment 3 to segment 5.
func TestPlanReclaimOptions(t *testing.T) {
	for name, test := range map[string]struct {
		chain      string
		remover    Remover
		maxDeletes int
		options    ReclaimOptions
		steps      string
		total      int64
	}{
		"images":                   {"aasssc", ByHousekeeper, 0, ReclaimOptions{OffersImages: true, ImageBytes: 30, ImageSegments: 9}, "nothing:2/0 images:34/0 !", 270},
		"images up to a limit":     {"sssssc", ByHousekeeper, 4, ReclaimOptions{OffersImages: true, ImageBytes: 30}, "nothing:012/0 images:3/0 limits:4/0 !", 470},
		"images after the limits":  {"sssssc", ByHousekeeper, 1, ReclaimOptions{OffersImages: true, ImageBytes: 30, ImagesNeedLimitsLifted: true}, "nothing:0/0 limits:12/0 images:34/0 !", 470},
		"images for a managed log": {"rooooc", ByManager, 0, ReclaimOptions{OffersImages: true, ImageBytes: 30, ImageSegments: 2}, "images:12/0 !", 170},
		"no store":                 {"sosssc", ByHousekeeper, 0, ReclaimOptions{CannotArchive: true}, "nothing:0/0 store:12/1 delete-unsaved:12/0 !", 300},
	} {
		withPointsIn := func(i int) []Inventory {
			return []Inventory{{Ordered: true, Remover: test.remover, WeakestStrategy: Conservative, Segments: chain(test.chain), Required: []RequiredRange{rangeAt(Published, i)}}}
		}
		if test.options.OffersImages {
			test.options.AfterImages = withPointsIn(5)
		}
		plan := PlanReclaim(withPointsIn(3), RetentionRule{Strategy: Conservative, Unsaved: SaveUnsaved, MaxDeletes: test.maxDeletes}, 100, test.options)
		if got := formatSteps(plan); got != test.steps || plan.Steps[len(plan.Steps)-1].Total != test.total {
			t.Fatalf("%s: got %s, want %s and %d bytes\n%+v", name, got, test.steps, test.total, plan.Steps)
		}
		for _, step := range plan.Steps[1:] { // each builds on the first
			if step.SegmentsToReachGoal != 0 {
				t.Errorf("%s: step %s reaches the goal again", name, step.Cost)
			}
		}
	}
}

// Runs have recorded the points of three days, in segments 1, 3 and 5. The recovery points are now in
// segment 6, and images of 30 bytes would move them to segment 9.
func TestPlanReclaimGivesUpTheFewestBackups(t *testing.T) {
	const day = 24 * time.Hour
	now := time.Date(2026, 5, 28, 2, 0, 0, 0, time.UTC)
	for _, test := range []struct {
		name       string
		goal       int64
		stated     time.Duration // a promise keeps 16 days
		wantAge    time.Duration // of the give-up's time; 0 for now
		wantTotal  int64
		wantWindow time.Duration
	}{
		{"oldest point", 100, 16 * day, 3 * day, 100, 16 * day},
		{"later point", 101, 16 * day, 2 * day, 300, 16 * day},
		{"now", 501, 16 * day, 0, 600, 16 * day},
		{"now, after images", 601, 16 * day, 0, 870, 16 * day},
		{"the promise goes on for later backups", 101, day, 2 * day, 300, 16 * day},
		{"now ends the promise", 501, day, 0, 600, day},
	} {
		withPointsIn := func(i int) []Inventory {
			inv := Inventory{Ordered: true, Observed: now, WeakestStrategy: Conservative, Segments: chain("sssssssssc"), Required: []RequiredRange{rangeAt(Published, i)}}
			addBackupPoint(&inv, 3*day, 1)
			addBackupPoint(&inv, 2*day, 3)
			addBackupPoint(&inv, day, 5)
			inv.Backups.Present = BackupPoint{From: inv.Segments[i].From, KeepFrom: inv.Segments[i].From}
			inv.Backups.HasPresent = true
			inv.Backups.Promises = []Promise{{Seconds: int64(16 * day / time.Second), At: now.Add(-day)}}
			return []Inventory{inv}
		}
		options := ReclaimOptions{StatedWindow: test.stated, AfterImages: withPointsIn(9), OffersImages: true, ImageBytes: 30}
		steps := PlanReclaim(withPointsIn(6), RetentionRule{Strategy: Conservative, RecoveryWindow: 16 * day}, test.goal, options).Steps
		got := steps[len(steps)-1]
		var age time.Duration
		if !got.GiveUpBefore.IsZero() {
			age = now.Sub(got.GiveUpBefore)
		}
		if got.Cost != CostWindow || age != test.wantAge || got.Total != test.wantTotal || got.Rule.RecoveryWindow != test.wantWindow {
			t.Errorf("%s: step %s gives up the backups from before %s ago, frees %d bytes and leaves a window of %s", test.name, got.Cost, age, got.Total, got.Rule.RecoveryWindow)
		}
	}
}

// The rule of each step must differ from the original rule only in the settings that
// affect the step's deletions.
func TestPlanReclaimRelaxesMinimally(t *testing.T) {
	inv := Inventory{QueueManager: "QM", Ordered: true, WeakestStrategy: FastStartup, Segments: chain("ssosssc"),
		Required: []RequiredRange{rangeAt(Restart, 5), rangeAt(Media, 4)}}
	original := RetentionRule{Strategy: Conservative, MaxDeletes: 3, MaxPercent: 90, KeepNewest: 2, Margin: 1}
	var rules []RetentionRule
	for _, step := range PlanReclaim([]Inventory{inv}, original, 1, ReclaimOptions{}).Steps {
		rules = append(rules, step.Rule)
	}
	store := original
	store.Unsaved = SaveUnsaved
	fastStartup := store
	fastStartup.Strategy = FastStartup
	fastStartup.MaxDeletes = 0 // only now are there more than three deletions
	noMargin := fastStartup
	noMargin.Margin = 0
	deleteUnsaved := original // it builds on no step with a store
	deleteUnsaved.Unsaved = DeleteUnsaved
	deleteUnsaved.Margin = 0 // frees nothing by itself: segment 3 is blocked by segment 2, which was never saved
	deleteUnsaved.MaxDeletes = 0
	want := []RetentionRule{original, store, fastStartup, noMargin, deleteUnsaved}
	if !reflect.DeepEqual(rules, want) {
		t.Errorf("rules of the steps:\n got %+v\nwant %+v", rules, want)
	}
}

func TestPlanReclaimBlockedByCriticalFinding(t *testing.T) {
	healthy := Inventory{QueueManager: "QM", Ordered: true, Segments: chain("sssc"), Required: []RequiredRange{rangeAt(Restart, 2), rangeAt(Media, 2)}}
	for name, change := range map[string]func(*Inventory, *RetentionRule){
		"missing response": func(inv *Inventory, _ *RetentionRule) {
			inv.Findings = []finding.Finding{finding.New(finding.NoResponse, "x")}
		},
		"no media point":            func(inv *Inventory, _ *RetentionRule) { inv.Required = inv.Required[:1] },
		"needed segment missing":    func(inv *Inventory, _ *RetentionRule) { inv.Segments[2].State = Absent },
		"point only in error log":   func(inv *Inventory, _ *RetentionRule) { inv.Required[0].FromErrorLog = true },
		"no strategy":               func(_ *Inventory, p *RetentionRule) { p.Strategy = NoStrategy },
		"no current segment":        func(inv *Inventory, _ *RetentionRule) { inv.Segments = inv.Segments[:3] },
		"needed, only in the store": func(inv *Inventory, _ *RetentionRule) { inv.Segments[2].State = Absent; withCopies(2)(inv) },
	} {
		inv, rule := healthy, RetentionRule{Strategy: Conservative}
		inv.Segments, inv.Required = append([]Segment{}, healthy.Segments...), append([]RequiredRange{}, healthy.Required...)
		change(&inv, &rule)
		plan := PlanReclaim([]Inventory{healthy, inv, {QueueManager: "LAST"}}, rule, 1, ReclaimOptions{})
		if plan.Blocked == "" || strings.Contains(plan.Blocked, "LAST") || len(plan.Steps) > 0 || len(plan.Retained) > 0 || plan.Met {
			t.Errorf("%s: plan = %+v, want it empty, and blocked for the first reason", name, plan)
		}
	}
}

// A relaxed rule is skipped if its strategy needs a recovery point that is unknown. Here
// fast-startup is skipped because it needs the restart point: the inventory has only a
// Published range, which starts at the older of the restart and media points without
// saying which.
func TestPlanReclaimSkipsBlockedRule(t *testing.T) {
	inv := Inventory{QueueManager: "QM", Ordered: true, Segments: chain("sssc"), Required: []RequiredRange{rangeAt(Published, 1)}}
	if got := formatSteps(PlanReclaim([]Inventory{inv}, RetentionRule{Strategy: Conservative}, 1, ReclaimOptions{})); got != "nothing:0/0 !" {
		t.Errorf("steps = %q, want only the unchanged rule", got)
	}
}

// For random inventories and rules (see generators_test.go), the steps must be ordered by cost,
// and each must add its segments to those of one earlier step, as Decide does under its rule. Their
// totals must be correct, and every segment must be either freed or retained.
func TestPlanReclaimProperties(t *testing.T) {
	multiStepPlans := 0
	testrun.Checks(t, 3000, 30000)
	rapid.Check(t, func(t *rapid.T) {
		inv := drawInventory(t)
		inv.WeakestStrategy = Strategy(upTo(t, 3, "weakest"))
		// Three times out of five this is 0, ByHousekeeper: mqhk itself deletes the
		// segments.
		inv.Remover = Remover(max(0, upTo(t, 4, "remover")-2))
		for i := range inv.Segments {
			inv.Segments[i].Bytes = int64(upTo(t, 5, "bytes"))
		}
		rule, goal := drawRule(t), int64(upTo(t, 40, "goal"))
		plan := PlanReclaim([]Inventory{inv}, rule, goal, ReclaimOptions{StatedWindow: rule.RecoveryWindow})
		if !reflect.DeepEqual(plan, PlanReclaim([]Inventory{inv}, rule, goal, ReclaimOptions{StatedWindow: rule.RecoveryWindow})) {
			t.Fatal("the result is not deterministic")
		}
		checkReclaimPlan(t, inv, rule, goal, plan)
		if len(plan.Steps) > 2 {
			multiStepPlans++
		}
	})
	if multiStepPlans < 5 {
		t.Errorf("too few generated plans had three or more steps: %d", multiStepPlans)
	}
}

// checkReclaimPlan checks the properties that TestPlanReclaimProperties lists. The oracle is
// the tests' own implementation of the retention rule.
func checkReclaimPlan(t *rapid.T, inv Inventory, rule RetentionRule, goal int64, plan ReclaimPlan) {
	if !newOracle(inv, rule).isValid() {
		if plan.Blocked == "" || len(plan.Steps) > 0 {
			t.Fatalf("invalid inventory does not block deletion: %+v", plan)
		}
		return
	}
	freed := make(map[SegmentID]bool)
	earlier := []map[SegmentID]bool{{}} // what no step frees, and what each step so far does
	var most int64
	for n, step := range plan.Steps {
		if n > 0 && step.Cost <= plan.Steps[n-1].Cost {
			t.Fatalf("step %s follows step %s, want increasing cost", step.Cost, plan.Steps[n-1].Cost)
		}
		if step.Rule.RecoveryWindow != rule.RecoveryWindow {
			t.Fatalf("step %s changes the window from %s to %s", step.Cost, rule.RecoveryWindow, step.Rule.RecoveryWindow)
		}
		if step.Cost < CostDeleteUnsaved && step.Rule.Unsaved == DeleteUnsaved && rule.Unsaved != DeleteUnsaved {
			t.Fatalf("step %s deletes segments without a copy", step.Cost)
		}
		all, base := checkStep(t, step.Inventories[0], goal, step)
		if !slices.ContainsFunc(earlier, func(other map[SegmentID]bool) bool { return maps.Equal(other, base) }) {
			t.Fatalf("step %s also frees %v, which is not what an earlier step frees", step.Cost, base)
		}
		earlier = append(earlier, all)
		maps.Copy(freed, all)
		most = max(most, step.Total)
	}
	if plan.Met != (most >= goal) {
		t.Fatalf("Met = %t, but the best step frees %d bytes and the goal is %d", plan.Met, most, goal)
	}
	checkRetained(t, inv, rule, plan, freed)
}

// checkStep compares a step with Decide under its rule. It returns all segments that the rule frees,
// and those of them that the step leaves to the steps on which it builds.
func checkStep(t *rapid.T, inv Inventory, goal int64, step Step) (all, base map[SegmentID]bool) {
	all = make(map[SegmentID]bool)
	base = make(map[SegmentID]bool)
	var added []Segment
	var addedIDs, copies []SegmentID
	var before int64
	toArchive := 0
	for i, v := range Decide([]Inventory{inv}, step.Rule).Managers[0].Verdicts {
		s := inv.Segments[i]
		if !v.Kind.Deletes() && !isRemovedOnceArchived(inv, step.Rule, i, v) {
			continue
		}
		all[s.ID] = true
		needsCopy := v.Kind == ArchiveDelete || v.Kind == Archive
		if needsCopy {
			copies = append(copies, s.ID)
		}
		if !slices.Contains(step.Segments, s.ID) {
			base[s.ID] = true
			before += s.Bytes
			continue
		}
		added = append(added, s)
		addedIDs = append(addedIDs, s.ID)
		if needsCopy {
			toArchive++
		}
	}
	if len(added) == 0 || !slices.Equal(step.Segments, addedIDs) {
		t.Fatalf("step %s has segments %v, but of those its rule frees %v", step.Cost, step.Segments, addedIDs)
	}
	if !slices.Equal(step.Copies, copies) {
		t.Fatalf("step %s copies %v, but its rule copies %v", step.Cost, step.Copies, copies)
	}
	total := before
	toReachGoal := 0
	for k, s := range added {
		if total < goal && total+s.Bytes >= goal {
			toReachGoal = k + 1
		}
		total += s.Bytes
	}
	if step.Bytes != total-before || step.Total != total || step.ToArchive != toArchive || step.SegmentsToReachGoal != toReachGoal {
		t.Fatalf("step %s = %+v, want Bytes %d, Total %d, ToArchive %d, SegmentsToReachGoal %d", step.Cost, step, total-before, total, toArchive, toReachGoal)
	}
	return all, base
}

// isRemovedOnceArchived reports whether a queue manager waits only for the copy of segment i, which
// has the verdict v, and then removes the segment itself.
func isRemovedOnceArchived(inv Inventory, rule RetentionRule, i int, v Verdict) bool {
	d := newDecider(inv, rule)
	d.decide()
	isNeeded := i >= min(d.recoveryStart(Restart), d.recoveryStart(Media))
	return inv.Remover == ByManagerOnceArchived && v.Kind == Archive && v.Reason == reasonNotArchived && !isNeeded
}

// checkRetained verifies that no step frees a segment that the weakest rule keeps, and
// that all other segments are listed as retained.
func checkRetained(t *rapid.T, inv Inventory, rule RetentionRule, plan ReclaimPlan, freed map[SegmentID]bool) {
	weakest := RetentionRule{Strategy: inv.WeakestStrategy, Unsaved: DeleteUnsaved, TrustErrorLog: rule.TrustErrorLog}
	if inv.WeakestStrategy == NoStrategy {
		weakest.Strategy = Aggressive
	}
	weakestIsValid := newOracle(inv, weakest).isValid()
	retainedCount, bytes := 0, int64(0)
	for i, v := range Decide([]Inventory{inv}, weakest).Managers[0].Verdicts {
		s := inv.Segments[i]
		if freed[s.ID] && !v.Kind.Deletes() && !isRemovedOnceArchived(inv, weakest, i, v) && weakestIsValid {
			t.Fatalf("%s is freed, but %s keeps it: %s", s.ID, weakest.Strategy, v.Explanation)
		}
		if s.State != Absent && !freed[s.ID] {
			retainedCount++
			bytes += s.Bytes
		}
	}
	for _, r := range plan.Retained {
		retainedCount -= r.Segments
		bytes -= r.Bytes
	}
	if retainedCount != 0 || bytes != 0 {
		t.Fatalf("%d segments (%d bytes) are unaccounted for in %+v", retainedCount, bytes, plan)
	}
}

func TestCostNames(t *testing.T) {
	seen := map[string]bool{}
	for c := CostNothing; c <= CostWindow; c++ {
		if c.String() == "" || seen[c.String()] {
			t.Errorf("cost %d: name %q is empty or not unique", c, c)
		}
		seen[c.String()] = true
	}
	if s := Cost(len(costNames)).String(); s != "" {
		t.Errorf("name of an invalid cost = %q, want an empty string", s)
	}
}
