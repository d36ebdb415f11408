package sequences

import (
	"flag"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

var sequenceRange = flag.String("sequences", "", "the `FIRST-LAST` numbers of the sequences that TestOperatorSequences plays")

// operatorIncidents are the shortest ways to known faults, and reach each check on each platform.
var operatorIncidents = map[string]string{
	"plan mode":          "mode:plan images:1 cron",
	"unscheduled policy": "strict:all:unscheduled images:1 cron by-hand",
	"overlapping policy": "strict:all:scheduled images:1 cron cron",
	"dropped target":     "remove:target2 cron retire:2 cron",
	"excluded target":    "exclude:2 images:2 cron",
	"freeze":             "blackout:on agent:6m fill-disk:1:100 stop:2 agent:6m agent:70m",
	"key overwritten":    "cron overwrite:key repair cron rotate-key agent:new-key",
	"store lost":         "cron lose-copies:unmount dry-run agent:6m cron by-hand",
	"silence":            "cron idle:30h",
	"hidden damage":      "damage:1 dry-run stop:1 dry-run by-hand agent:6m remove:target1",
	"old damage":         "damage:1 dry-run idle:4h agent:6m",
	"new task":           "strict:newest:scheduled exclude:1 agent:30m",
	"lost policy":        "remove:policy dry-run agent:night",
}

func TestOperatorIncidents(t *testing.T) {
	testrun.Integration(t)
	forEachSystem(t, func(t *testing.T, kind systemKind, root string, counts tally) {
		for _, name := range slices.Sorted(maps.Keys(operatorIncidents)) {
			t.Run(name, func(t *testing.T) { operate(t, kind, root, counts, strings.Fields(operatorIncidents[name])) })
		}
		if t.Failed() || counts["sequences"] < len(operatorIncidents) {
			return
		}
		for _, name := range []string{
			"check 1: not ok, because its disk is full", "check 1: not ok, because it is stopped", "check 1: ok, and recovered",
			"check 1: left alone, because it is excluded",
			"check 2: segments were deleted", "check 2: an apply under several policies", "check 3: nothing is wrong, and ok",
			"check 4: the agent has ended an alarm", "check 4: the agent has ended an alarm, given 70 minutes",
			"check 5: the alarm stays for a stop", "check 5: the alarm stays for a full disk",
			"check 5: the alarm stays for a damaged object", "check 5: the alarm stays for lost log",
		} {
			if counts[name] == 0 {
				t.Errorf("no incident leads to %q", name)
			}
		}
	})
}

// Sequence number n is played on one platform, and depends only on n and the seed.
func TestOperatorSequences(t *testing.T) {
	testrun.Integration(t)
	first, last := 1, testrun.Pick(3, 600)
	if *sequenceRange != "" {
		if _, err := fmt.Sscanf(*sequenceRange, "%d-%d", &first, &last); err != nil {
			t.Fatalf("-sequences %s: %v", *sequenceRange, err)
		}
	}
	forEachSystem(t, func(t *testing.T, kind systemKind, root string, counts tally) {
		for n := first; n <= last; n++ {
			if systemKinds[n%len(systemKinds)] == kind {
				t.Run(fmt.Sprint(n), func(t *testing.T) { operate(t, kind, root, counts, drawOperatorSequence(n, kind)) })
			}
		}
	})
}

func TestOperatorReplay(t *testing.T) {
	testrun.Integration(t)
	if *replay == "" {
		return
	}
	forEachSystem(t, func(t *testing.T, kind systemKind, root string, counts tally) {
		t.Log(operate(t, kind, root, counts, strings.Fields(*replay)).script())
	})
}

// tally counts how often each check had something to decide.
type tally map[string]int

func forEachSystem(t *testing.T, test func(t *testing.T, kind systemKind, root string, counts tally)) {
	for _, kind := range systemKinds {
		t.Run(kind.platform(), func(t *testing.T) {
			t.Parallel()
			counts := tally{}
			test(t, kind, filepath.Join(t.TempDir(), "site"), counts)
			var lines []string
			for _, name := range slices.Sorted(maps.Keys(counts)) {
				lines = append(lines, fmt.Sprintf("%6d %s", counts[name], name))
			}
			t.Logf("%s (checks count once for each target and step):\n%s", kind.platform(), strings.Join(lines, "\n"))
		})
	}
}

// drawOperatorSequence returns a few rounds, each of some changes and then a period of time.
// Without the repairs between them, status would rarely be ok after the first round.
func drawOperatorSequence(n int, kind systemKind) []string {
	random := testrun.Rand(n)
	draw := func(from map[string]operatorStep) string {
		var names []string
		for _, name := range slices.Sorted(maps.Keys(from)) {
			names = append(names, slices.Repeat([]string{name}, from[name].weight)...)
		}
		for {
			word := names[random.IntN(len(names))]
			if variants := from[word].variants; variants != nil {
				word += ":" + variants[random.IntN(len(variants))]
			}
			needsStore := strings.Contains(word, "store") || strings.Contains(word, "key")
			if kind.hasStore() || !needsStore {
				return word
			}
		}
	}
	var sequence []string
	for range 3 {
		for range 1 + random.IntN(3) {
			sequence = append(sequence, draw(edits))
		}
		if random.IntN(3) > 0 {
			sequence = append(sequence, draw(mishaps))
		}
		for range 1 + random.IntN(2) {
			sequence = append(sequence, draw(periods))
		}
		if random.IntN(2) > 0 {
			sequence = append(sequence, "repair", draw(periods))
		}
	}
	return sequence
}

// operate plays a sequence on a new site in root. It ends with a repair, after which the
// agent alone must end the alarms.
func operate(t *testing.T, kind systemKind, root string, counts tally, sequence []string) *operator {
	o := newOperator(t, kind, root, counts)
	o.replay = fmt.Sprintf("-run OperatorReplay/%s -steps '%s'", kind.platform(), strings.Join(sequence, " "))
	o.checkStatus()
	for _, word := range slices.Concat(sequence, []string{"repair", "agent:" + shortDelay.String()}) {
		o.play(t, word)
	}
	if slices.ContainsFunc(o.targets, func(t *target) bool { return t.isPending }) {
		o.play(t, "agent:"+(longDelay-shortDelay).String())
	}
	if slices.ContainsFunc(o.targets, func(t *target) bool { return t.wasAlarmed }) {
		counts["sequences with an alarm that the agent need not end"]++
		o.play(t, "cron") // for check 3: what check 4 has accepted must end too
	}
	return o
}

func (o *operator) play(t *testing.T, word string) {
	name, variant, _ := strings.Cut(word, ":")
	o.step++
	o.trace = append(o.trace, fmt.Sprintf("# step %d: %s", o.step, word))
	findOperatorStep(t, name).run(o, variant)
	o.readSystems()
	o.checkStatus()
}

func findOperatorStep(t *testing.T, name string) operatorStep {
	for _, group := range []map[string]operatorStep{edits, mishaps, periods} {
		if step, ok := group[name]; ok {
			return step
		}
	}
	t.Fatalf("unknown step %q", name)
	return operatorStep{}
}
