package recovery

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/finding"
)

// A decision with offline copies is compared with the one for the same copies online. If a needed or
// held copy is offline, needed log does not move to that store. Nothing else changes.
func TestOfflineCopies(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		online := drawInventory(t)
		if !online.Requires(Media) { // then all log counts as needed
			online.Required = append(online.Required, RequiredRange{Kind: Media, From: Position(10 * len(online.Segments))})
		}
		rule := drawRule(t)
		rule.RecoveryWindow = 0
		rule.MaxDeletes = 0
		rule.MaxPercent = 0
		rule.Store = rapid.SampledFrom([]string{"vault", "other"}).Draw(t, "store")
		isNeeded := func(s Segment) bool {
			return slices.ContainsFunc(online.Required, func(r RequiredRange) bool { return r.Kind != Hold && r.From <= s.To })
		}
		isRequired := func(s Segment) bool {
			return slices.ContainsFunc(online.Required, func(r RequiredRange) bool { return r.From <= s.To })
		}
		offline := online
		offline.Copies = slices.Clone(online.Copies)
		hasNeeded := false
		hasCopy := map[SegmentID]bool{}
		for i, c := range offline.Copies {
			offline.Copies[i].Offline = oneIn(t, 2, "offline")
			segment := online.Segments[slices.IndexFunc(online.Segments, func(s Segment) bool { return s.ID == c.Segment })]
			hasNeeded = hasNeeded || c.Verified && offline.Copies[i].Offline && isRequired(segment)
			hasCopy[c.Segment] = c.Verified
		}
		before := Decide([]Inventory{online}, rule)
		after := Decide([]Inventory{offline}, rule)
		if !slices.ContainsFunc(before.Managers[0].Verdicts, func(v Verdict) bool { return v.Kind.Deletes() }) {
			return // it may be blocked, and then cannot tell what is needed
		}
		if finding.Has(after.Findings, finding.CopyOffline) != hasNeeded {
			t.Fatalf("a needed copy is offline: %t, but got %v", hasNeeded, after.Findings)
		}
		isBehind := false
		for i, s := range online.Segments {
			was, is := before.Managers[0].Verdicts[i], after.Managers[0].Verdicts[i]
			mustStay := hasNeeded && isNeeded(s) && (rule.Store == "vault" || hasCopy[s.ID]) && was.Kind.Deletes()
			isBehind = isBehind || mustStay && online.Ordered
			if mustStay && is.Kind != Defer || !mustStay && !isBehind && (is.Kind != was.Kind || is.Reason != was.Reason) {
				t.Fatalf("%s: got %v, and %v with all copies online", s.ID, is, was)
			}
		}
	})
}

// Once a store has that finding, no log of the recovery window moves there either.
func TestOfflineCopiesKeepWindow(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		inv := drawInventory(t)
		for i := range inv.Copies {
			inv.Copies[i].Offline = true
		}
		rule := drawRule(t)
		rule.Store = "vault"
		decision := Decide([]Inventory{inv}, rule)
		for i, v := range decision.Managers[0].Verdicts {
			reliesOnCopy := v.Kind.Deletes() && v.Reason == "in-store"
			movesWindow := v.Kind == ArchiveDelete && v.Reason == ReasonWindow
			if reliesOnCopy || movesWindow && finding.Has(decision.Findings, finding.CopyOffline) {
				t.Fatalf("%s: got %v", inv.Segments[i].ID, v)
			}
		}
	})
}
