package recovery

import (
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/finding"
)

// See verdictLetters for the notation.
func TestRemover(t *testing.T) {
	conservative := RetentionRule{Strategy: Conservative, Unsaved: DeleteUnsaved}
	fast := RetentionRule{Strategy: FastStartup, Unsaved: SaveUnsaved}
	aggressive := RetentionRule{Strategy: Aggressive, Unsaved: SaveUnsaved}
	backup := func(inv *Inventory) { inv.Required = append(inv.Required, rangeAt(DataBackup, 1)) }
	requires := func(kind RangeKind, more ...func(*Inventory)) func(*Inventory) {
		return func(inv *Inventory) {
			inv.Required = append(inv.Required, rangeAt(kind, 1))
			for _, change := range more {
				change(inv)
			}
		}
	}
	damaged := func(inv *Inventory) { withCopies(1, 2, 3, 4)(inv); inv.Copies[1].Verified = false }
	held := func(inv *Inventory) {
		inv.Required = append(inv.Required, RequiredRange{Kind: Hold, From: 1, Source: "hold 7"})
	}
	fromErrorLog := func(inv *Inventory) { inv.Required[1].FromErrorLog = true }
	tests := []struct {
		name     string
		chain    string
		remover  Remover
		rule     RetentionRule
		change   func(*Inventory)
		want     string
		findings string
	}{
		{"manual, conservative", "oooooc", ByHousekeeper, conservative, nil, "ddkkkk", ""},
		{"manual, fast-startup", "oooooc", ByHousekeeper, fast, nil, "aaaakk", ""},
		{"manual, aggressive is only reported", "oooooc", ByHousekeeper, aggressive, nil, "hhhhhk", "report-only"},
		{"automatic, conservative", "oooooc", ByManager, conservative, nil, "kkkkkk", ""},
		{"automatic, held as never saved", "oooooc", ByManager, RetentionRule{Strategy: Conservative}, nil, "kkkkkk", ""},
		{"automatic, fast-startup", "oooooc", ByManager, fast, nil, "kkkkkk", ""},
		{"automatic, aggressive", "oooooc", ByManager, aggressive, nil, "kkkkkk", ""},
		{"archive: all unreported segments, needed or not", "ssoooc", ByManagerOnceArchived, conservative, nil, "kkxxxk", ""},
		{"archive: any strategy", "ssoooc", ByManagerOnceArchived, aggressive, nil, "kkxxxk", ""},
		{"archive: a critical finding blocks notifications", "ssoooc", ByManagerOnceArchived, conservative,
			func(inv *Inventory) { inv.Findings = []finding.Finding{finding.New(finding.NoResponse, "x")} }, "hhkkkk", ""},
		{"a data backup requires a copy", "oooooc", ByHousekeeper, conservative, backup, "dakkkk", ""},
		{"a data backup, copied", "oooooc", ByHousekeeper, conservative, func(inv *Inventory) { backup(inv); withCopies(1)(inv) }, "ddkkkk", ""},
		{"archive: a data backup requires copies of reported segments", "sssooc", ByManagerOnceArchived, conservative, backup, "kxxxxk", ""},
		{"archive: a replay requires copies of reported segments", "sssooc", ByManagerOnceArchived, conservative, requires(Replay), "kxxxxk", ""},
		{"archive: existing copies are not repeated", "sssooc", ByManagerOnceArchived, conservative, requires(DataBackup, withCopies(1, 2)), "kkkxxk", ""},
		{"archive: a copy that became damaged is made again", "sssssc", ByManagerOnceArchived, conservative, requires(DataBackup, damaged), "kkxkkk", ""},
		{"archive: incomplete segments are not copied", "spssoc", ByManagerOnceArchived, conservative, requires(Hold), "khxxxk", "on-hold"},
		{"automatic: a data backup", "oooooc", ByManager, conservative, backup, "kxxxxk", ""},
		{"automatic: under any strategy", "oooooc", ByManager, aggressive, backup, "kxxxxk", ""},
		{"automatic: a recovery set", "oooooc", ByManager, fast, requires(RecoverySet), "kxxxxk", ""},
		{"automatic: copied", "oooooc", ByManager, conservative, requires(DataBackup, withCopies(1, 2, 3, 4)), "kkkkkk", ""},
		{"automatic: all is held", "oooooc", ByManager, conservative, held, "xxxxxk", ""},
		{"automatic: a unit of work requires no copy", "oooooc", ByManager, conservative, requires(UnitOfWork), "kkkkkk", ""},
		{"automatic: segment needed by a backup is missing", "oaoooc", ByManager, conservative, backup, "hLkkkk", "receiver-lost"},
		{"automatic: current segment inferred from the error log", "oooooc", ByManager, RetentionRule{Strategy: Conservative, TrustErrorLog: true},
			requires(DataBackup, func(inv *Inventory) { inv.Required[0].FromErrorLog = true }), "kxxxkk", ""},
		{"archive: segment needed by a backup is missing", "sasooc", ByManagerOnceArchived, conservative, backup, "hLkkkk", "receiver-lost"},
		{"automatic: a critical finding blocks copies", "oooooc", ByManager, conservative,
			requires(DataBackup, func(inv *Inventory) { inv.Findings = []finding.Finding{finding.New(finding.NoResponse, "x")} }), "hkkkkk", ""},
		{"a point of the error log is not trusted", "oooooc", ByHousekeeper, conservative, fromErrorLog, "hhkkkk", "error-log-not-trusted"},
		{"a point of the error log is trusted", "oooooc", ByHousekeeper, RetentionRule{Strategy: Conservative, Unsaved: DeleteUnsaved, TrustErrorLog: true}, fromErrorLog, "ddkkkk", ""},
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
				t.Errorf("%s, want %s", got, test.want)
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

// Segments that were already reported, or that the queue manager removes without
// notification, are only copied.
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
			if guard.AllowNotify(s.ID, s.Fingerprint) == nil {
				allowed += s.ID.Name
			}
			if guard.AllowOnceSaved(s.ID, s.Fingerprint) == nil {
				t.Errorf("remover %d: %s may be deleted", remover, s.ID)
			}
		}
		if got != want || allowed != want {
			t.Errorf("remover %d: to report %q, allowed %q, want %q", remover, got, allowed, want)
		}
		if why := manager.Verdicts[1].Why; why != "needed by a test and not in a store; the queue manager may remove or reuse it at any time" {
			t.Error(why)
		}
	}
}

// SET LOG lets the queue manager remove a segment immediately, so holds, replays, counts
// and ages apply to it as they do to a delete. In want, x is copied and r is copied and
// reported.
func TestNotifyDelayed(t *testing.T) {
	conservative := RetentionRule{Strategy: Conservative}
	with := func(change func(*RetentionRule)) RetentionRule {
		p := conservative
		change(&p)
		return p
	}
	requires := func(kind RangeKind, index int) func(*Inventory) {
		return func(inv *Inventory) { inv.Required = append(inv.Required, rangeAt(kind, index)) }
	}
	aged := func(inv *Inventory) {
		inv.Observed = time.Date(2026, 5, 28, 2, 0, 0, 0, time.UTC)
		inv.Segments[0].UnneededSince = inv.Observed.Add(-2 * time.Hour)
		inv.Segments[1].UnneededSince = inv.Observed.Add(-time.Minute)
	}
	tests := []struct {
		name     string
		rule     RetentionRule
		change   func(*Inventory)
		want     string
		why      string // the guard's refusal for the newest complete segment
		findings string
	}{
		{"all unreported segments, needed or not", conservative, nil, "rrrrrk", "", ""},
		{"a hold", conservative, requires(Hold, 0), "xxxxxk", "conservative: held: ", ""},
		{"a hold from segment 3", conservative, requires(Hold, 3), "rrrxxk", "conservative: held: ", ""},
		{"a hold older than all segments", conservative, func(inv *Inventory) {
			inv.Required = append(inv.Required, RequiredRange{Kind: Hold, From: 1, Source: "hold 7"})
		},
			"xxxxxk", "conservative: held: hold 7", ""},
		{"a hold on copied segments", conservative, func(inv *Inventory) { requires(Hold, 0)(inv); withCopies(0, 1, 2, 3, 4)(inv) }, "hhhhhk", "held", "on-hold"},
		{"another queue manager replays it", conservative, requires(Replay, 2), "rrxxxk", "needed by a test", ""},
		{"a data backup needs only a copy", conservative, requires(DataBackup, 0), "rrrrrk", "", ""},
		{"a margin", with(func(p *RetentionRule) { p.Margin = 1 }), nil, "rxxxxk", "margin of 1 kept beyond", ""},
		{"a margin under fast-startup", RetentionRule{Strategy: FastStartup, Margin: 1}, nil, "rrrxxk", "margin of 1 kept beyond", ""},
		{"a margin, copied", with(func(p *RetentionRule) { p.Margin = 1 }), withCopies(1, 2, 3, 4), "rkkkkk", "margin of 1 kept beyond", ""},
		{"keep_newest", with(func(p *RetentionRule) { p.KeepNewest = 3 }), nil, "rrrxxk", "one of the 3 newest", ""},
		{"min_age", with(func(p *RetentionRule) { p.MinAge = time.Hour }), aged, "rxxxxk", "unneeded for 1h", ""},
		{"max_deletes", with(func(p *RetentionRule) { p.MaxDeletes = 2 }), nil, "rrxxxk", "not among the oldest 2", "limit-reached"},
		{"max_deletes, copied", with(func(p *RetentionRule) { p.MaxDeletes = 2 }), withCopies(2, 3, 4), "rrhhhk", "not among the oldest 2", "limit-reached"},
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
				t.Errorf("%s, want %s", got, test.want)
			}
			if err := guard.AllowNotify(inv.Segments[4].ID, "f4"); test.why != "" && (err == nil || !strings.Contains(err.Error(), test.why)) {
				t.Errorf("%v, want %s", err, test.why)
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

// If both a hold and a count apply, the verdict names the hold.
func TestNotifyDelayReason(t *testing.T) {
	inv := Inventory{QueueManager: "QM", Ordered: true, Segments: chain("oc"), Remover: ByManagerOnceArchived,
		Required: []RequiredRange{rangeAt(Restart, 1), rangeAt(Media, 1), {Kind: Hold, From: 1, Source: "hold 1"}}}
	v := Decide([]Inventory{inv}, RetentionRule{Strategy: Conservative, KeepNewest: 50}).Managers[0].Verdicts[0]
	want := Verdict{Archive, string(finding.OnHold), "held: hold 1; copied, but not yet reported to the queue manager as archived"}
	if v != want {
		t.Errorf("%+v, want %+v", v, want)
	}
}
