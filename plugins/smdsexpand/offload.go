package smdsexpand

import (
	"fmt"

	"github.com/mqhk/mqhk/core/observe/zos"
)

const (
	unusedSize      = 64 << 10 // OFFLDnSZ(64K): the rule is not used
	unusedThreshold = 100      // OFFLDnTH(100): likewise
)

// rule is an enabled offload rule.
type rule struct {
	number          int // 1 to 3
	size, threshold int64
}

// String formats the rule as in DEFINE CFSTRUCT.
func (r rule) String() string {
	return fmt.Sprintf("OFFLD%dSZ(%dK) OFFLD%dTH(%d)", r.number, r.size>>10, r.number, r.threshold)
}

// offload describes which offload rules apply at a structure's current usage. MQ
// evaluates them on each put, so data sets grow faster as the structure fills.
type offload struct {
	percentUsed zos.Number
	active      *rule // the rule that offloads the smallest messages; nil if only those over 63 KB are offloaded
	next        *rule // the next rule to take effect, if any
}

// structureUsage returns the higher of a structure's space and entry usage, in percent.
// Puts fail with reason 2192 when either runs out.
func structureUsage(s zos.Structure) zos.Number {
	percent := s.SizeUsed
	if s.EntriesUsed.Known && s.EntriesMax.Known && s.EntriesMax.Value > 0 {
		if entries := s.EntriesUsed.Value * 100 / s.EntriesMax.Value; !percent.Known || entries > percent.Value {
			percent = zos.KnownNumber(entries)
		}
	}
	return percent
}

// offloadOf returns the active and the next rule. A rule that offloads fewer messages
// than the active one has no effect.
func offloadOf(s zos.Structure) offload {
	o := offload{percentUsed: structureUsage(s)}
	if !o.percentUsed.Known {
		return o
	}
	rules := enabledRules(s.Defined)
	for i := range rules {
		if r := &rules[i]; r.threshold <= o.percentUsed.Value && (o.active == nil || r.size < o.active.size) {
			o.active = r
		}
	}
	for i := range rules {
		r := &rules[i]
		offloadsMore := o.active == nil || r.size < o.active.size
		isSooner := o.next == nil || r.threshold < o.next.threshold || r.threshold == o.next.threshold && r.size < o.next.size
		if r.threshold > o.percentUsed.Value && offloadsMore && isSooner {
			o.next = r
		}
	}
	return o
}

// enabledRules returns the rules that can offload messages to data sets; there are none
// with OFFLOAD(DB2).
func enabledRules(d zos.Definition) []rule {
	var rules []rule
	for i, r := range d.Rules {
		if d.Offload == "DB2" || !r.Size.Known || !r.Threshold.Known || r.Size.Value >= unusedSize || r.Threshold.Value >= unusedThreshold {
			continue
		}
		rules = append(rules, rule{i + 1, r.Size.Value, r.Threshold.Value})
	}
	return rules
}

// defaultRules are the defaults of DEFINE CFSTRUCT.
const defaultRules = "OFFLD1SZ(32K) OFFLD1TH(70) OFFLD2SZ(4K) OFFLD2TH(80) OFFLD3SZ(0K) OFFLD3TH(90)"

// defaultThreshold is the threshold of the first default rule, in percent.
const defaultThreshold = 70

// lacksRules reports whether a structure is filling up with all offload rules disabled.
func (o offload) lacksRules(d zos.Definition) bool {
	return o.percentUsed.Known && o.percentUsed.Value >= defaultThreshold && d.Offload == "SMDS" && d.Rules[0].Size.Known && len(enabledRules(d)) == 0
}

// describeActive describes which messages are offloaded now.
func (o offload) describeActive() string {
	switch {
	case !o.percentUsed.Known:
		return "not known"
	case o.active == nil:
		return "messages over 63 KB"
	case o.active.size == 0:
		return "all messages, by " + o.active.String()
	default:
		return fmt.Sprintf("messages of %d KB or more, by %s", o.active.size>>10, *o.active)
	}
}

func (o offload) describeNext() string {
	switch {
	case !o.percentUsed.Known:
		return "not known"
	case o.next == nil:
		return "none"
	default:
		return fmt.Sprintf("%s, %d percentage points away", *o.next, o.next.threshold-o.percentUsed.Value)
	}
}
