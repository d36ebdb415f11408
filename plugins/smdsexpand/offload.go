package smdsexpand

import (
	"fmt"

	"github.com/mqhk/mqhk/core/observe/zos"
)

// MQ offloads large messages: it stores them in a shared message data set instead of the
// coupling facility structure. Messages over 63 KB are always offloaded. A structure also
// has three offload rules. Each offloads messages from a given size (OFFLDnSZ) once the
// structure's usage reaches a threshold (OFFLDnTH).

// Either of these values disables a rule.
const (
	unusedSize      = 64 << 10 // OFFLDnSZ(64K)
	unusedThreshold = 100      // OFFLDnTH(100)
)

// offloadRule is an enabled offload rule.
type offloadRule struct {
	number    int   // 1 to 3
	size      int64 // size in bytes from which messages are offloaded
	threshold int64 // structure usage in percent from which the rule applies
}

// String formats the rule as in DEFINE CFSTRUCT.
func (r offloadRule) String() string {
	return fmt.Sprintf("OFFLD%dSZ(%dK) OFFLD%dTH(%d)", r.number, r.size>>10, r.number, r.threshold)
}

// offloadState describes which offload rules apply at a structure's current usage. MQ
// evaluates them on each put, so data sets grow faster as the structure fills.
type offloadState struct {
	percentUsed zos.Number
	active      *offloadRule // the rule that offloads the smallest messages; nil if only those over 63 KB are offloaded
	next        *offloadRule // the next rule to take effect, if any
}

// structureUsage returns the higher of two percentages: how much of a structure's space
// and how many of its entries are in use. Puts fail when either runs out.
func structureUsage(s zos.Structure) zos.Number {
	percent := s.SizeUsed
	if s.EntriesUsed.Known && s.EntriesMax.Known && s.EntriesMax.Value > 0 {
		if entries := s.EntriesUsed.Value * 100 / s.EntriesMax.Value; !percent.Known || entries > percent.Value {
			percent = zos.KnownNumber(entries)
		}
	}
	return percent
}

// offloadStateOf finds a structure's active rule and its next rule. A rule that would
// offload fewer messages than the active one has no effect and is ignored.
func offloadStateOf(s zos.Structure) offloadState {
	o := offloadState{percentUsed: structureUsage(s)}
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

// enabledRules returns the rules that can offload messages to data sets. There are none
// with OFFLOAD(DB2), which offloads to a database instead.
func enabledRules(d zos.Definition) []offloadRule {
	var rules []offloadRule
	for i, r := range d.Rules {
		if d.Offload == "DB2" || !r.Size.Known || !r.Threshold.Known || r.Size.Value >= unusedSize || r.Threshold.Value >= unusedThreshold {
			continue
		}
		rules = append(rules, offloadRule{i + 1, r.Size.Value, r.Threshold.Value})
	}
	return rules
}

// defaultRules are the defaults of DEFINE CFSTRUCT.
const defaultRules = "OFFLD1SZ(32K) OFFLD1TH(70) OFFLD2SZ(4K) OFFLD2TH(80) OFFLD3SZ(0K) OFFLD3TH(90)"

// defaultThreshold is the threshold of the first default rule, in percent.
const defaultThreshold = 70

// lacksRules reports whether a structure is filling up with all offload rules disabled.
func (o offloadState) lacksRules(d zos.Definition) bool {
	return o.percentUsed.Known && o.percentUsed.Value >= defaultThreshold && d.Offload == "SMDS" && d.Rules[0].Size.Known && len(enabledRules(d)) == 0
}

// describeActive describes which messages are offloaded now.
func (o offloadState) describeActive() string {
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

// describeNext describes the next rule and how far away its threshold is.
func (o offloadState) describeNext() string {
	switch {
	case !o.percentUsed.Known:
		return "not known"
	case o.next == nil:
		return "none"
	default:
		return fmt.Sprintf("%s, %d percentage points away", *o.next, o.next.threshold-o.percentUsed.Value)
	}
}
