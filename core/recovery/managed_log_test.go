package recovery

import (
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/finding"
)

// The tests of managed logs write a log as one state letter per segment, starting with
// segment 0:
//
//	o online   s saved   a absent   p partial (incomplete)   c current
//
// They write the expected result (want) as one verdict letter per segment. These letters
// are unrelated to the state letters:
//
//	k keep        d delete       x copy to a store   a copy, then delete
//	h hold back   L needed but lost
//
// For example, "ddkkkk" for the log "oooooc" deletes segments 0 and 1 and keeps the rest.
// withCopies(1, 2) gives segments 1 and 2 a copy in a store, and rangeAt(kind, 1) is a
// required range that starts in segment 1. These helpers are in decide_test.go.
//
// TestRemover checks the verdicts for each value of [Remover]. In its case names,
// "manual", "automatic" and "archive" are the queue manager's LogManagement setting. With
// "archive", a segment is saved once it has been reported to the queue manager as
// archived. The media recovery point is in segment 2 and the restart point in segment 4.
// Backups and other extra ranges start in segment 1. A replay is the log that a backup
// queue manager has yet to replay.
func TestRemover(t *testing.T) {
	conservative := RetentionRule{Strategy: Conservative, Unsaved: DeleteUnsaved}
	fast := RetentionRule{Strategy: FastStartup, Unsaved: SaveUnsaved}
	aggressive := RetentionRule{Strategy: Aggressive, Unsaved: SaveUnsaved}
	withDataBackup := func(inv *Inventory) { inv.Required = append(inv.Required, rangeAt(DataBackup, 1)) }
	withRange := func(kind RangeKind, more ...func(*Inventory)) func(*Inventory) {
		return func(inv *Inventory) {
			inv.Required = append(inv.Required, rangeAt(kind, 1))
			for _, change := range more {
				change(inv)
			}
		}
	}
	withDamagedCopy := func(inv *Inventory) { withCopies(1, 2, 3, 4)(inv); inv.Copies[1].Verified = false }
	withHoldOnAll := func(inv *Inventory) {
		inv.Required = append(inv.Required, RequiredRange{Kind: Hold, From: 1, Source: "hold 7"}) // position 1 is before segment 0
	}
	withMediaPointFromErrorLog := func(inv *Inventory) { inv.Required[1].FromErrorLog = true }
	tests := []struct {
		name     string
		chain    string
		remover  Remover
		rule     RetentionRule
		change   func(*Inventory)
		want     string
		findings string // the codes of the expected findings
	}{
		{"manual, conservative", "oooooc", ByHousekeeper, conservative, nil, "ddkkkk", ""},
		{"manual, fast-startup", "oooooc", ByHousekeeper, fast, nil, "aaaakk", ""},
		{"manual, aggressive works as fast-startup", "oooooc", ByHousekeeper, aggressive, nil, "aaaakk", ""},
		{"automatic, conservative", "oooooc", ByManager, conservative, nil, "kkkkkk", ""},
		{"automatic, segments were never saved", "oooooc", ByManager, RetentionRule{Strategy: Conservative}, nil, "kkkkkk", ""},
		{"automatic, fast-startup", "oooooc", ByManager, fast, nil, "kkkkkk", ""},
		{"automatic, aggressive", "oooooc", ByManager, aggressive, nil, "kkkkkk", ""},
		{"archive: all unreported segments are copied, needed or not", "ssoooc", ByManagerOnceArchived, conservative, nil, "kkxxxk", ""},
		{"archive: the strategy makes no difference", "ssoooc", ByManagerOnceArchived, aggressive, nil, "kkxxxk", ""},
		{"archive: a critical finding blocks notifications", "ssoooc", ByManagerOnceArchived, conservative,
			func(inv *Inventory) { inv.Findings = []finding.Finding{finding.New(finding.NoResponse, "x")} }, "hhkkkk", ""},
		{"manual: a data backup requires a copy", "oooooc", ByHousekeeper, conservative, withDataBackup, "dakkkk", ""},
		{"manual: a segment that a data backup needs is deleted once copied", "oooooc", ByHousekeeper, conservative, func(inv *Inventory) { withDataBackup(inv); withCopies(1)(inv) }, "ddkkkk", ""},
		{"archive: a data backup requires copies of reported segments", "sssooc", ByManagerOnceArchived, conservative, withDataBackup, "kxxxxk", ""},
		{"archive: a replay requires copies of reported segments", "sssooc", ByManagerOnceArchived, conservative, withRange(Replay), "kxxxxk", ""},
		{"archive: existing copies are not repeated", "sssooc", ByManagerOnceArchived, conservative, withRange(DataBackup, withCopies(1, 2)), "kkkxxk", ""},
		{"archive: a copy that became damaged is made again", "sssssc", ByManagerOnceArchived, conservative, withRange(DataBackup, withDamagedCopy), "kkxkkk", ""},
		{"archive: incomplete segments are not copied", "spssoc", ByManagerOnceArchived, conservative, withRange(Hold), "khxxxk", "on-hold"},
		{"automatic: a data backup requires copies", "oooooc", ByManager, conservative, withDataBackup, "kxxxxk", ""},
		{"automatic: a data backup requires copies under any strategy", "oooooc", ByManager, aggressive, withDataBackup, "kxxxxk", ""},
		{"automatic: a recovery set requires copies", "oooooc", ByManager, fast, withRange(RecoverySet), "kxxxxk", ""},
		{"automatic: a data backup whose segments are already copied", "oooooc", ByManager, conservative, withRange(DataBackup, withCopies(1, 2, 3, 4)), "kkkkkk", ""},
		{"automatic: a hold on all segments", "oooooc", ByManager, conservative, withHoldOnAll, "xxxxxk", ""},
		{"automatic: a unit of work requires no copy", "oooooc", ByManager, conservative, withRange(UnitOfWork), "kkkkkk", ""},
		{"automatic: segment needed by a backup is missing", "oaoooc", ByManager, conservative, withDataBackup, "hLkkkk", "segment-missing"},
		{"automatic: current segment inferred from the error log", "oooooc", ByManager, RetentionRule{Strategy: Conservative, TrustErrorLog: true},
			withRange(DataBackup, func(inv *Inventory) { inv.Required[0].FromErrorLog = true }), "kxxxkk", ""},
		{"archive: segment needed by a backup is missing", "sasooc", ByManagerOnceArchived, conservative, withDataBackup, "hLkkkk", "segment-missing"},
		{"automatic: a critical finding blocks copies", "oooooc", ByManager, conservative,
			withRange(DataBackup, func(inv *Inventory) { inv.Findings = []finding.Finding{finding.New(finding.NoResponse, "x")} }), "hkkkkk", ""},
		{"manual: an untrusted recovery point from the error log blocks deletion", "oooooc", ByHousekeeper, conservative, withMediaPointFromErrorLog, "hhkkkk", "recovery-point-missing"},
		{"manual: a trusted recovery point from the error log allows deletion", "oooooc", ByHousekeeper, RetentionRule{Strategy: Conservative, Unsaved: DeleteUnsaved, TrustErrorLog: true}, withMediaPointFromErrorLog, "ddkkkk", ""},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			inv := Inventory{QueueManager: "QM", Ordered: true, Segments: chain(test.chain), Remover: test.remover, WeakestStrategy: FastStartup,
				Required: []RequiredRange{rangeAt(Restart, 4), rangeAt(Media, 2)}}
			if test.change != nil {
				test.change(&inv)
			}
			decision := Decide([]Inventory{inv}, test.rule)
			if got := verdictLetters(decision.Managers[0].Verdicts); got != test.want {
				t.Errorf("verdicts = %s, want %s", got, test.want)
			}
			codes := ""
			for _, f := range decision.Findings {
				codes += string(f.Code)
			}
			if codes != test.findings {
				t.Errorf("findings %q, want %q", codes, test.findings)
			}
		})
	}
}

// Only segments that the queue manager is waiting for are reported to it as archived.
// Segments that were already reported (state saved), or that it removes without
// notification, are only copied. want lists the names of the reported segments: "34"
// means segments 3 and 4.
func TestNotifyOnlyAwaitedSegments(t *testing.T) {
	for remover, want := range map[Remover]string{ByManager: "", ByManagerOnceArchived: "34"} {
		inv := Inventory{QueueManager: "QM", Ordered: true, Segments: chain("sssooc"), Remover: remover,
			Required: []RequiredRange{rangeAt(Restart, 4), rangeAt(Media, 2), rangeAt(DataBackup, 1)}}
		manager := Decide([]Inventory{inv}, RetentionRule{Strategy: Conservative}).Managers[0]
		guard := NewGuard([]Inventory{inv}, []RetentionRule{{Strategy: Conservative}, {Strategy: FastStartup}})
		got, allowed := "", ""
		for i, s := range inv.Segments {
			if manager.ShouldNotify(i) {
				got += s.ID.Name
			}
			if err := guard.AllowNotify(s.ID, s.Fingerprint); err == nil {
				allowed += s.ID.Name
			} else if !strings.Contains(err.Error(), "not waiting for it") {
				t.Errorf("remover %d: %v, want a refusal because the queue manager is not waiting", remover, err)
			}
			if guard.AllowOnceArchived(s.ID, s.Fingerprint) == nil {
				t.Errorf("remover %d: the guard allows deleting %s, want a refusal", remover, s.ID)
			}
		}
		if got != want || allowed != want {
			t.Errorf("remover %d: ShouldNotify selects %q and the guard allows %q, want %q", remover, got, allowed, want)
		}
		if why := manager.Verdicts[1].Explanation; why != "needed by a test and not in a store; the queue manager may remove or reuse it at any time" {
			t.Errorf("remover %d: reason for segment 1 = %q, want it to name the data backup's source", remover, why)
		}
	}
}

// Reporting a segment as archived (SET LOG) lets the queue manager remove it immediately.
// Holds, replays by a backup queue manager, and the rule's settings therefore delay the
// report as they delay a delete. In want, x means copied only, and r means copied and
// reported.
func TestNotifyDelayed(t *testing.T) {
	conservative := RetentionRule{Strategy: Conservative}
	conservativeWith := func(change func(*RetentionRule)) RetentionRule {
		rule := conservative
		change(&rule)
		return rule
	}
	withRange := func(kind RangeKind, index int) func(*Inventory) {
		return func(inv *Inventory) { inv.Required = append(inv.Required, rangeAt(kind, index)) }
	}
	withAges := func(inv *Inventory) {
		inv.Observed = time.Date(2026, 5, 28, 2, 0, 0, 0, time.UTC)
		addBackupPoint(inv, 2*time.Hour, 1)
		addBackupPoint(inv, time.Minute, 2)
	}
	tests := []struct {
		name     string
		rule     RetentionRule
		change   func(*Inventory)
		want     string
		refusal  string // part of the guard's refusal for segment 4, the newest complete segment
		findings string
	}{
		{"no delay: all complete segments are reported", conservative, nil, "rrrrrk", "", ""},
		{"a hold", conservative, withRange(Hold, 0), "xxxxxk", "conservative: held: ", ""},
		{"a hold from segment 3", conservative, withRange(Hold, 3), "rrrxxk", "conservative: held: ", ""},
		{"a hold older than all segments", conservative, func(inv *Inventory) {
			inv.Required = append(inv.Required, RequiredRange{Kind: Hold, From: 1, Source: "hold 7"})
		},
			"xxxxxk", "conservative: held: hold 7", ""},
		{"a hold on copied segments", conservative, func(inv *Inventory) { withRange(Hold, 0)(inv); withCopies(0, 1, 2, 3, 4)(inv) }, "hhhhhk", "held", "on-hold"},
		{"a backup queue manager has not replayed the segments", conservative, withRange(Replay, 2), "rrxxxk", "needed by a test", ""},
		{"a data backup needs only a copy", conservative, withRange(DataBackup, 0), "rrrrrk", "", ""},
		{"a margin", conservativeWith(func(p *RetentionRule) { p.Margin = 1 }), nil, "rxxxxk", "margin of 1 kept beyond", ""},
		{"a margin under fast-startup", RetentionRule{Strategy: FastStartup, Margin: 1}, nil, "rrrxxk", "margin of 1 kept beyond", ""},
		{"a margin, with the segments already copied", conservativeWith(func(p *RetentionRule) { p.Margin = 1 }), withCopies(1, 2, 3, 4), "rkkkkk", "margin of 1 kept beyond", ""},
		{"keep_newest", conservativeWith(func(p *RetentionRule) { p.KeepNewest = 3 }), nil, "rrrxxk", "one of the 3 newest", ""},
		{"a recovery window needs only a copy", RetentionRule{Strategy: Conservative, RecoveryWindow: time.Hour, HasStore: true}, withAges, "rrrrrk", "", ""},
		{"max_deletes", conservativeWith(func(p *RetentionRule) { p.MaxDeletes = 2 }), nil, "rrxxxk", "not among the oldest 2", "limit-reached"},
		{"max_deletes does not count held segments", conservativeWith(func(p *RetentionRule) { p.MaxDeletes = 2 }), withRange(Hold, 2), "rrxxxk", "held", ""},
		{"the first of two holds is named", conservative, withRanges(RequiredRange{Kind: Hold, Source: "hold 7"}, rangeAt(Hold, 0)), "xxxxxk", "held: hold 7", ""},
		{"max_deletes, with the segments already copied", conservativeWith(func(p *RetentionRule) { p.MaxDeletes = 2 }), withCopies(2, 3, 4), "rrhhhk", "not among the oldest 2", "limit-reached"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			inv := Inventory{QueueManager: "QM", Ordered: true, Segments: chain("oooooc"), Remover: ByManagerOnceArchived, WeakestStrategy: FastStartup,
				Required: []RequiredRange{rangeAt(Restart, 4), rangeAt(Media, 2)}}
			if test.change != nil {
				test.change(&inv)
			}
			decision := Decide([]Inventory{inv}, test.rule)
			manager := decision.Managers[0]
			guard := NewGuard([]Inventory{inv}, []RetentionRule{conservative, test.rule})
			got := []byte(verdictLetters(manager.Verdicts))
			for i, s := range inv.Segments {
				if manager.ShouldNotify(i) {
					got[i] = 'r'
				}
				if allowed := guard.AllowNotify(s.ID, s.Fingerprint) == nil; allowed != manager.ShouldNotify(i) {
					t.Errorf("%s: ShouldNotify is %t, but the guard allows: %t", s.ID, manager.ShouldNotify(i), allowed)
				}
			}
			if string(got) != test.want {
				t.Errorf("verdicts = %s, want %s", got, test.want)
			}
			if err := guard.AllowNotify(inv.Segments[4].ID, "f4" /* its fingerprint */); test.refusal != "" && (err == nil || !strings.Contains(err.Error(), test.refusal)) {
				t.Errorf("AllowNotify = %v, want a refusal that contains %q", err, test.refusal)
			}
			codes := ""
			for _, f := range decision.Findings {
				codes += string(f.Code)
			}
			if codes != test.findings {
				t.Errorf("findings %q, want %q", codes, test.findings)
			}
		})
	}
}

// If both a hold and KeepNewest delay the report to the queue manager, the verdict names
// the hold.
func TestNotifyDelayReason(t *testing.T) {
	inv := Inventory{QueueManager: "QM", Ordered: true, Segments: chain("oc"), Remover: ByManagerOnceArchived,
		Required: []RequiredRange{rangeAt(Restart, 1), rangeAt(Media, 1), {Kind: Hold, From: 1, Source: "hold 1"}}}
	v := Decide([]Inventory{inv}, RetentionRule{Strategy: Conservative, KeepNewest: 50}).Managers[0].Verdicts[0]
	want := Verdict{Archive, Reason(finding.OnHold), "held: hold 1; copied, but not yet reported to the queue manager as archived"}
	if v != want {
		t.Errorf("verdict = %+v, want %+v", v, want)
	}
}
