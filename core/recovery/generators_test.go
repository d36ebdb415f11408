package recovery

import (
	"time"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/finding"
)

// testFingerprint is the fingerprint of every generated segment.
const testFingerprint = "f"

// upTo draws a number uniformly from 0 to n by scrambling a random value with splitmix64.
// rapid's own generators favour small numbers, which would rarely produce a deletable
// segment.
func upTo(t *rapid.T, n int, label string) int {
	x := rapid.Uint64().Draw(t, label) + 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return int((x ^ x>>31) % uint64(n+1))
}

// oneIn returns true with probability 1/n.
func oneIn(t *rapid.T, n int, label string) bool { return upTo(t, n-1, label) == 0 }

// drawInventory draws an inventory, usually a valid one so that some segments are
// deletable. The segments are named A, B, C, ... and hold the positions 10 to 19, 20 to
// 29, and so on.
func drawInventory(t *rapid.T) Inventory {
	n := upTo(t, 12, "segments")
	inv := Inventory{QueueManager: "QM", Ordered: oneIn(t, 2, "ordered"), Observed: time.Date(2026, 5, 28, 2, 0, 0, 0, time.UTC)}
	states := []State{Saved, Saved, Saved, Saved, Online, Online, Empty, Reuse}
	if oneIn(t, 3, "has unusual states") {
		states = append(states, Freed, Partial, Absent, StateUnknown)
	}
	for i := range n {
		s := Segment{ID: SegmentID{"QM", "LIB", string(rune('A' + i))}, From: Position(10 * (i + 1)), To: Position(10*i + 19), Bytes: 1, Fingerprint: testFingerprint}
		s.State = states[upTo(t, len(states)-1, "state")]
		if oneIn(t, 20, "pinned") {
			s.Pin = "behind"
		}
		// One segment in five has a verified copy, and one in five an unverified copy.
		if copied := upTo(t, 4, "copy"); copied < 2 {
			inv.Copies = append(inv.Copies, Copy{Segment: s.ID, Store: "vault", Verified: copied == 0})
		}
		inv.Segments = append(inv.Segments, s)
	}
	if n > 0 {
		drawRanges(t, &inv, n)
		index := 0
		for hours := upTo(t, 6, "age of the oldest backup point"); hours > 0; hours-- {
			index = max(index, upTo(t, n-1, "backup point"))
			addBackupPoint(&inv, time.Duration(hours)*time.Hour, index)
		}
	}
	if oneIn(t, 8, "removed by the queue manager") {
		inv.Remover = ByManager + Remover(upTo(t, 1, "remover"))
	}
	if oneIn(t, 8, "has weakest strategy") {
		inv.WeakestStrategy = Conservative + Strategy(upTo(t, 2, "weakest strategy"))
	}
	if oneIn(t, 20, "has finding") {
		codes := []finding.Code{finding.NoResponse, finding.RecoveryPointUncertain}
		inv.Findings = append(inv.Findings, finding.New(codes[upTo(t, 1, "code")], "x"))
	}
	return inv
}

// drawRanges draws the current segment and the required ranges of an inventory with n
// segments.
func drawRanges(t *rapid.T, inv *Inventory, n int) {
	if !oneIn(t, 20, "no current") {
		inv.Segments[n-1].State = Current
	}
	if oneIn(t, 20, "one more current") {
		inv.Segments[upTo(t, n-1, "second current segment")].State = Current
	}
	for _, kind := range []RangeKind{Restart, Media, Restart, Media, Published, UnitOfWork, Hold, Structure, DataBackup, RecoverySet, Replay} {
		chancesInFour := 3 // restart and media points are present three times in four, other kinds less often
		if kind > Media {
			chancesInFour = 1
		}
		isRare := kind == RecoverySet || kind == Replay
		if upTo(t, 3, "has "+kind.String()) >= chancesInFour || isRare && !oneIn(t, 3, "has rare kind") {
			continue
		}
		from := 10 + max(upTo(t, 10*n-1, "from"), upTo(t, 10*n-1, "from, second draw")) // the larger of two draws favours recent points
		if oneIn(t, 60, "before all") {
			from = 1 // before the oldest segment
		}
		inv.Required = append(inv.Required, RequiredRange{Kind: kind, From: Position(from), FromErrorLog: oneIn(t, 40, "from error log")})
	}
}

// drawRule draws a rule in which each limit is set half of the time.
func drawRule(t *rapid.T) RetentionRule {
	zeroOrUpTo := func(limit int, label string) int { return max(0, upTo(t, 2*limit, label)-limit) }
	rule := RetentionRule{
		Strategy:   Conservative + Strategy(upTo(t, 2, "strategy")),
		Margin:     zeroOrUpTo(3, "margin"),
		KeepNewest: zeroOrUpTo(6, "keep newest"),
		Unsaved:    Unsaved(upTo(t, 2, "unsaved")),
		MaxDeletes: zeroOrUpTo(6, "max deletes"),
		MaxPercent: zeroOrUpTo(100, "max percent"),
	}
	rule.RecoveryWindow = time.Duration(zeroOrUpTo(4, "recovery window")) * time.Hour
	rule.HasStore = oneIn(t, 2, "has store")
	rule.TrustErrorLog = oneIn(t, 2, "trust")
	if oneIn(t, 20, "no strategy") {
		rule.Strategy = NoStrategy
	}
	return rule
}
