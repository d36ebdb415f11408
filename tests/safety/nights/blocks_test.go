package nights

import (
	"cmp"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// blockTargets are the queue managers of a site with target blocks, and their tasks for the log.
var blockTargets = map[string]string{"QM1": extentsTask, "QM2": extentsTask, "ORDERS": receiversTask}

const (
	extentsTask   = `"archive" "extents"`
	receiversTask = `"journal" "receivers"`
)

// layer is what a policy, a target block or one of their tasks sets. An empty value is not set.
type layer struct{ mode, store, window, strategy, unsaved, margin, maxDeletes string }

// blockDesign is a policy, with the blocks of some targets.
type blockDesign struct {
	extends      string
	policy, task layer  // task is that of the log on both platforms
	pruneMode    string // of the store task
	hasBlackout  bool
	hasAgent     bool
	blocks       map[string]targetBlock
}

type targetBlock struct{ block, task layer }

func drawBlockDesign(n int, r *rand.Rand) blockDesign {
	mode := func() string { return oneOf(r, "", "", "", "plan", "apply") }
	window := func() string { return oneOf(r, "", "", "0s", "12h", "60h") }
	task := func() layer {
		return layer{
			mode: mode(), store: oneOf(r, "", "", "", "second"), window: window(), strategy: oneOf(r, "", "", "conservative", "fast-startup"),
			unsaved: oneOf(r, "", "", "save", "delete"), margin: oneOf(r, "", "", "0", "3"), maxDeletes: oneOf(r, "", "", "", "2", "5"),
		}
	}
	d := blockDesign{
		extends: bundledPolicies[n%len(bundledPolicies)], hasAgent: n%2 == 0,
		policy: layer{mode: oneOf(r, "apply", "apply", "plan"), store: "vault", window: cmp.Or(window(), "0s")}, task: task(),
		pruneMode: mode(), hasBlackout: r.IntN(2) == 0, blocks: map[string]targetBlock{},
	}
	for _, name := range oneOf(r, []string{"QM1"}, []string{"QM1", "ORDERS"}, []string{"ORDERS", "QM2"}) {
		b := targetBlock{block: layer{mode: oneOf(r, "", "plan", "apply", "apply"), store: oneOf(r, "", "second"), window: window()}}
		if r.IntN(2) == 0 {
			b.task = task()
		}
		d.blocks[name] = b
	}
	return d
}

// resolved returns the policy that a target with a block would need without it. It follows the
// manual, and shares no code with mqhk.
func (d blockDesign) resolved(b targetBlock) blockDesign {
	withBlockMode := func(own string) string {
		if own == "plan" || b.block.mode == "" {
			return own
		}
		return b.block.mode
	}
	d.policy.mode = cmp.Or(b.block.mode, d.policy.mode)
	d.policy.store = cmp.Or(b.block.store, d.policy.store)
	d.pruneMode = withBlockMode(d.pruneMode)
	d.task = layer{
		mode:       cmp.Or(b.task.mode, withBlockMode(d.task.mode)),
		store:      cmp.Or(b.task.store, b.block.store, d.task.store),
		window:     cmp.Or(b.task.window, b.block.window, d.task.window),
		strategy:   cmp.Or(b.task.strategy, d.task.strategy),
		unsaved:    cmp.Or(b.task.unsaved, d.task.unsaved),
		margin:     cmp.Or(b.task.margin, d.task.margin),
		maxDeletes: cmp.Or(b.task.maxDeletes, d.task.maxDeletes),
	}
	return d
}

func (l layer) text(schedule string) string {
	var text string
	add := func(format, value string) {
		if value != "" {
			text += fmt.Sprintf(format, value) + "\n"
		}
	}
	add("store = %q", l.store)
	add("recovery_window = %q", l.window)
	add("strategy = %q", l.strategy)
	add("unsaved = %q", l.unsaved)
	add("margin = %s", l.margin)
	add("limits { max_deletes = %s }", l.maxDeletes)
	add("mode = %q", l.mode)
	add("schedule {\n%s}", schedule)
	return text
}

// text returns a policy. more is added to it, and tasks has those that differ from d.task.
func (d blockDesign) text(name, more string, tasks map[string]layer) string {
	var schedule string
	if d.hasBlackout { // it postpones the applies of the second night, but not the dry runs
		schedule = "blackout {\nfrom = \"2026-01-07 01:00\"\nto = \"2026-01-07 09:00\"\n}\n"
	}
	text := fmt.Sprintf("policy %q {\nextends = %q\n%s", name, d.extends, d.policy.text(schedule))
	for _, task := range []string{extentsTask, receiversTask} {
		text += fmt.Sprintf("task %s {\n%s}\n", task, cmp.Or(tasks[task], d.task).text(""))
	}
	text += fmt.Sprintf("store_task \"prune\" {\n%s}\n", layer{mode: d.pruneMode}.text(""))
	return text + more + "}\n"
}

func (d blockDesign) withBlocks() string {
	var blocks string
	for _, name := range slices.Sorted(maps.Keys(d.blocks)) {
		b := d.blocks[name]
		blocks += fmt.Sprintf("target %q {\n%s", name, b.block.text(""))
		if b.task != (layer{}) {
			blocks += fmt.Sprintf("task %s {\n%s}\n", blockTargets[name], b.task.text(""))
		}
		blocks += "}\n"
	}
	return d.text("nightly", blocks, nil)
}

func (d blockDesign) withOwnPolicies() string {
	names := slices.Sorted(maps.Keys(d.blocks))
	text := d.text("nightly", `exclude = ["`+strings.Join(names, `", "`)+"\"]\n", nil)
	for _, name := range names {
		b := d.blocks[name]
		own := d.resolved(targetBlock{block: b.block})
		own.policy.window = cmp.Or(b.block.window, d.policy.window)
		text += own.text("own-"+name, fmt.Sprintf("targets = [%q]\n", name), map[string]layer{blockTargets[name]: d.resolved(b).task})
	}
	return text
}

func newBlockSite(t *testing.T, policies string, seed uint64) *site {
	s := &site{t: t, rand: rand.New(rand.NewPCG(seed, 0)), dir: t.TempDir()}
	s.targets = slices.Sorted(maps.Keys(blockTargets))
	s.depth = 3
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(strings.Join(s.trace, "\n"))
		}
	})
	s.sim("init", "ORDERS", "--threshold", "128KiB", "--configure", "--no-sync")
	for _, name := range []string{"QM1", "QM2"} {
		s.sim("init", name, "--platform", "multiplatforms", "--pages", "64", "--primaries", "3", "--secondaries", "60", "--configure")
	}
	for _, name := range []string{"vault", "second"} {
		s.check(os.Mkdir(s.path(name), 0o700))
		s.configure(name+".hcl", fmt.Sprintf("store %q {\nkind = \"directory\"\npath = \"../%[1]s\"\nlibrary = \"QGPL\"\ngrace_period = \"1h\"\n}", name))
	}
	s.configure("policy.hcl", policies)
	s.startWorkload()
	s.must("run", "--fail-on", "never")
	return s
}

var anyManifestFile = regexp.MustCompile(`^(\w+/\w+)\.qm/.*(S\d{7}|AMQ[A-Z]\d{6})[^/]*\.json$`)

// describeNight lists the segments on the systems and in the stores, and what the commands say.
func (s *site) describeNight() []string {
	var lines []string
	s.check(fs.WalkDir(os.DirFS(s.dir), ".", func(path string, _ fs.DirEntry, err error) error {
		for _, pattern := range []*regexp.Regexp{extentFile, receiverFile, anyManifestFile} {
			if m := pattern.FindStringSubmatch(path); m != nil {
				lines = append(lines, m[1]+"/"+m[2])
			}
		}
		return err
	}))
	slices.Sort(lines)

	var status struct {
		Targets []struct {
			Name, State, Recoverable string
			Window                   struct{ Seconds int }
			Findings                 []struct{ Code, Severity string }
			Tasks                    []struct{ Mode, State string }
		}
	}
	output, _ := s.mqhk("status", "--format", "json") // its exit status is the state
	s.decode(output, &status)
	lines = append(lines, strings.Split(fmt.Sprintf("%+v", status), "{Name")...)

	for _, name := range s.targets {
		var plan struct {
			Targets []struct {
				Task, Mode, Strategy string
				Prunes               bool
				Segments             []struct{ Name, Verdict, Reason string }
			}
		}
		output, _ := s.mqhk("plan", "--target", name, "--format", "json")
		s.decode(output, &plan)
		lines = append(lines, fmt.Sprintf("%s: %+v", name, plan))
		for _, segment := range plan.Targets[0].Segments[:1] {
			_, err := s.mqhk("eligible", name, segment.Name)
			lines = append(lines, fmt.Sprint(name, " ", segment.Name, " is eligible: ", err == nil))
		}
		restore, _ := s.mqhk("archive", "restore", name, "--needed", "--dry-run")
		lines = append(lines, fmt.Sprint(name, " would restore ", segmentName.FindAllString(restore, -1)))
	}
	return lines
}

var segmentName = regexp.MustCompile(`S\d{7}|AMQ[A-Z]\d{6}`)

// A site with target blocks does the same as one that gives those targets policies of their own.
func TestTargetBlocks(t *testing.T) {
	testrun.Integration(t)
	t.Parallel()
	for _, n := range siteNumbers(t, []int{1, 2, 3, 24}, 40) {
		t.Run(fmt.Sprint(n), func(t *testing.T) {
			t.Parallel()
			r := testrun.Rand(n)
			d := drawBlockDesign(n, r)
			seed := r.Uint64()
			sites := []*site{newBlockSite(t, d.withOwnPolicies(), seed), newBlockSite(t, d.withBlocks(), seed)}
			for night := 1; night <= 4; night++ {
				for _, s := range sites {
					if d.hasAgent {
						s.sim("advance", "24h", "--agent")
						continue
					}
					s.sim("advance", "24h")
					_, _ = s.mqhk("run", "--apply") // all tasks may be in mode plan; the status has any other problem
				}
				if diff := gocmp.Diff(sites[0].describeNight(), sites[1].describeNight()); diff != "" {
					t.Fatalf("night %d (-own policies +blocks):\n%s", night, diff)
				}
			}
		})
	}
}
