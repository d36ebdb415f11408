package smdsexpand

import (
	"testing"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/observe/zos"
)

// offloadRules builds three rules. Its arguments are the message size in KB and the
// threshold in percent of the first rule, then of the second and of the third.
func offloadRules(values ...int64) [3]zos.OffloadRule {
	var all [3]zos.OffloadRule
	for i := range all {
		all[i] = zos.OffloadRule{Size: zos.KnownNumber(values[2*i] << 10), Threshold: zos.KnownNumber(values[2*i+1])}
	}
	return all
}

// An offload rule moves messages of at least a given size from the structure to the data
// sets once the structure's usage reaches a threshold. The default rules are 32 KB at
// 70%, 4 KB at 80% and all messages at 90%. A size of 64 KB or a threshold of 100%
// disables a rule; 0 KB at 0% always applies.
func TestOffloadRules(t *testing.T) {
	defaults := offloadRules(32, 70, 4, 80, 0, 90)
	tests := []struct {
		name        string
		rules       [3]zos.OffloadRule
		percentUsed int64
		// numbers (1 to 3) of the rule in effect and of the next to take effect; 0 for
		// none
		active, next int
	}{
		{"below the first threshold", defaults, 69, 0, 1},
		{"at the first threshold", defaults, 70, 1, 2},
		{"at the second threshold", defaults, 80, 2, 3},
		{"at the third threshold", defaults, 90, 3, 0},
		{"structure is full", defaults, 100, 3, 0},
		{"all disabled by size", offloadRules(64, 70, 64, 80, 64, 90), 95, 0, 0},
		{"one disabled by threshold", offloadRules(32, 100, 4, 80, 0, 90), 75, 0, 2},
		{"first rule offloads everything", offloadRules(0, 0, 4, 80, 0, 90), 0, 1, 0},
		{"rules in reverse order", offloadRules(0, 90, 4, 80, 32, 70), 75, 3, 2},
		{"a later rule that offloads less", offloadRules(4, 70, 32, 80, 0, 90), 75, 1, 3},
		{"two rules with the same threshold", offloadRules(32, 70, 4, 70, 64, 100), 50, 0, 2},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			o := offloadStateOf(zos.Structure{SizeUsed: zos.KnownNumber(test.percentUsed), Defined: zos.Definition{Offload: "SMDS", Rules: test.rules}})
			number := func(r *offloadRule) int {
				if r == nil {
					return 0
				}
				return r.number
			}
			if number(o.active) != test.active || number(o.next) != test.next {
				t.Errorf("active %d, next %d, want %d, %d", number(o.active), number(o.next), test.active, test.next)
			}
		})
	}
	if o := offloadStateOf(zos.Structure{Defined: zos.Definition{Rules: defaults}}); o.active != nil || o.next != nil || o.describeActive() != notKnown {
		t.Error("a rule applies although usage is unknown")
	}
	if o := offloadStateOf(zos.Structure{SizeUsed: zos.KnownNumber(95), Defined: zos.Definition{Offload: "DB2", Rules: defaults}}); o.active != nil {
		t.Error("a rule applies with OFFLOAD(DB2)")
	}
}

// A structure's usage is the higher of the percentages of its size and of its entries
// that are in use.
func TestStructureUsage(t *testing.T) {
	tests := []struct {
		sizeUsed, entriesUsed, entriesMax, want zos.Number
	}{
		{zos.KnownNumber(43), zos.KnownNumber(78084), zos.KnownNumber(211480), zos.KnownNumber(43)},
		{zos.KnownNumber(43), zos.KnownNumber(200000), zos.KnownNumber(211480), zos.KnownNumber(94)},
		{zos.Number{}, zos.KnownNumber(50), zos.KnownNumber(100), zos.KnownNumber(50)},
		{zos.KnownNumber(43), zos.KnownNumber(50), zos.KnownNumber(0), zos.KnownNumber(43)},
		{zos.Number{}, zos.Number{}, zos.KnownNumber(100), zos.Number{}},
	}
	for _, test := range tests {
		if got := structureUsage(zos.Structure{SizeUsed: test.sizeUsed, EntriesUsed: test.entriesUsed, EntriesMax: test.entriesMax}); got != test.want {
			t.Errorf("case %v: structureUsage = %v, want the last value", test, got)
		}
	}
}

// Among the rules whose threshold is reached, the active rule is the one with the
// smallest message size. The next rule must have a higher threshold and a smaller size
// still.
func TestOffloadRulesInOrder(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		draw := func(label string, limit int64) int64 { return rapid.Int64Range(0, limit).Draw(t, label) }
		all := offloadRules(draw("size 1", 64), draw("threshold 1", 100), draw("size 2", 64), draw("threshold 2", 100), draw("size 3", 64), draw("threshold 3", 100))
		s := zos.Structure{SizeUsed: zos.KnownNumber(draw("percent used", 100)), Defined: zos.Definition{Offload: "SMDS", Rules: all}}
		o := offloadStateOf(s)
		smallest := int64(unusedSize) // 64 KB, the size of a disabled rule; remains if no threshold is reached
		for _, r := range enabledRules(s.Defined) {
			if r.threshold <= s.SizeUsed.Value {
				smallest = min(smallest, r.size)
			}
		}
		if (o.active == nil) != (smallest == unusedSize) || o.active != nil && o.active.size != smallest {
			t.Fatalf("active rule %+v, want size %d", o.active, smallest)
		}
		if o.next != nil && (o.next.threshold <= s.SizeUsed.Value || o.next.size >= smallest) {
			t.Fatalf("next rule %+v is already reached or offloads no more than the active rule", o.next)
		}
	})
}
