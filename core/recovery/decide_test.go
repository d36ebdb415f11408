package recovery

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/finding"
)

// chain builds a log for a test, oldest segment first. Each letter gives the state of one
// segment:
//
//	c  current: being written          e  empty: never written
//	o  online: complete, never saved   r  reuse: kept by MQ to be overwritten
//	s  saved by a backup               a  absent: no longer on the system
//	f  freed: saved, its data removed  u  unknown state
//	p  partial: incomplete             z  zeroed: begins with only zeros
//
// Segment i is named LIB/i, has 100 bytes and the fingerprint "fi" (f0, f1, ...). Segment
// 0 covers positions 10 to 19, segment 1 covers 20 to 29, and so on.
func chain(letters string) []Segment {
	states := map[rune]State{'c': Current, 'o': Online, 's': Saved, 'f': Freed, 'p': Partial, 'e': Empty, 'r': Reuse, 'a': Absent, 'u': StateUnknown, 'z': Zeroed}
	var segments []Segment
	for i, letter := range letters {
		segments = append(segments, Segment{
			ID:   SegmentID{"QM", "LIB", fmt.Sprint(i)},
			From: Position(10 * (i + 1)), To: Position(10*(i+1) + 9),
			Bytes: 100, State: states[letter], Fingerprint: fmt.Sprintf("f%d", i),
		})
	}
	return segments
}

// rangeAt returns a required range that starts in the middle of segment i of a log built
// by chain. Its source, which appears in messages, is "a test".
func rangeAt(kind RangeKind, i int) RequiredRange {
	return RequiredRange{Kind: kind, From: Position(10*(i+1) + 5), Source: "a test"}
}

// verdictLetters returns one letter per verdict, oldest segment first:
//
//	k  Keep           x  Archive: copy it to a store and keep it
//	d  Delete         a  ArchiveDelete: copy it to a store, then delete it
//	h  Defer: not needed, but something blocks its deletion
//	A  Archived: needed, and only in a store
//	L  Lost: needed, and neither on the system nor in a store
//
// These letters are unrelated to the state letters of chain. For example, the verdicts
// "dAkk" on the log "sasc" delete segment 0, find the absent segment 1 in a store, and
// keep segments 2 and 3.
func verdictLetters(verdicts []Verdict) string {
	var b strings.Builder
	for _, v := range verdicts {
		b.WriteByte("kxdahAL"[v.Kind])
	}
	return b.String()
}

// Each case builds a log from state letters, places the restart and media recovery
// points in it, and checks the verdict of every segment and the findings. "fast" in a
// name is the fast-startup strategy.
//
// The published point is a third, separate source: IBM i writes the older of the
// restart and media recovery points to AMQJRNINF, without saying which of the two it
// is. It can be known when both of them are unknown, and it can lag behind them.
func TestDecide(t *testing.T) {
	observed := time.Date(2026, 5, 28, 2, 0, 0, 0, time.UTC)
	conservative := RetentionRule{Strategy: Conservative}
	fast := RetentionRule{Strategy: FastStartup}
	aggressive := RetentionRule{Strategy: Aggressive}
	tests := []struct {
		name           string
		chain          string // one state letter per segment; see chain
		restart, media int    // index of the recovery point's segment; -1 if unknown
		rule           RetentionRule
		change         func(*Inventory)
		want           string // one verdict letter per segment; see verdictLetters
		findings       string // space-separated codes
	}{
		{name: "conservative keeps from the older point", chain: "sssssc", restart: 4, media: 2, rule: conservative, want: "ddkkkk"},
		{name: "conservative keeps from the restart point if it is the older", chain: "sssssc", restart: 2, media: 4, rule: conservative, want: "ddkkkk"},
		{name: "fast-startup keeps from restart and archives the media range", chain: "sssssc", restart: 4, media: 2, rule: fast, want: "ddaakk"},
		{name: "fast-startup deletes archived segments", chain: "sssssc", restart: 4, media: 2, rule: fast,
			change: withCopies(2, 3), want: "ddddkk"},
		{name: "aggressive keeps only the current segment", chain: "sssssc", restart: 4, media: 2, rule: aggressive, want: "ddaaak"},
		{name: "unsaved segments are held back by default", chain: "ooosc", restart: 4, media: 3, rule: conservative, want: "hhhkk", findings: "not-saved"},
		{name: "SaveUnsaved archives unsaved segments first", chain: "ooosc", restart: 4, media: 3, rule: RetentionRule{Strategy: Conservative, Unsaved: SaveUnsaved}, want: "aaakk"},
		{name: "DeleteUnsaved deletes unsaved segments", chain: "ooosc", restart: 4, media: 3, rule: RetentionRule{Strategy: Conservative, Unsaved: DeleteUnsaved}, want: "dddkk"},
		{name: "an unsaved segment blocks newer ones", chain: "sossc", restart: 4, media: 4, rule: conservative, want: "dhhhk", findings: "not-saved"},
		{name: "a partial segment counts as unsaved", chain: "spsc", restart: 3, media: 3, rule: conservative, want: "dhhk", findings: "not-saved"},
		{name: "a freed segment is deleted", chain: "sfsc", restart: 3, media: 3, rule: conservative, want: "dddk"},
		{name: "an unknown status is never deleted", chain: "susc", restart: 3, media: 3, rule: conservative, want: "dhhk", findings: "state-unknown"},
		{name: "an unknown status is never deleted, even with DeleteUnsaved", chain: "usc", restart: 2, media: 2,
			rule: RetentionRule{Strategy: Conservative, Unsaved: DeleteUnsaved}, want: "hhk", findings: "state-unknown"},
		{name: "empty segments are kept and block nothing", chain: "sesce", restart: 3, media: 3, rule: conservative, want: "dkdkk"},
		{name: "reuse segments are kept", chain: "rssc", restart: 3, media: 3, rule: conservative, want: "kddk"},
		{name: "a margin keeps extra segments", chain: "sssssc", restart: 4, media: 4, rule: RetentionRule{Strategy: Conservative, Margin: 2}, want: "ddkkkk"},
		{name: "margin does not count absent or empty segments", chain: "ssasesc", restart: 6, media: 6, rule: RetentionRule{Strategy: Conservative, Margin: 3}, want: "dkkkkkk"},
		{name: "margin exceeds the number of segments", chain: "sssc", restart: 2, media: 2, rule: RetentionRule{Strategy: Conservative, Margin: 9}, want: "kkkk"},
		{name: "KeepNewest does not release needed segments", chain: "sssssc", restart: 2, media: 2, rule: RetentionRule{Strategy: Conservative, KeepNewest: 1}, want: "ddkkkk"},
		{name: "KeepNewest keeps unneeded segments", chain: "sssssc", restart: 5, media: 5, rule: RetentionRule{Strategy: Conservative, KeepNewest: 4}, want: "ddkkkk"},
		{name: "KeepNewest does not count absent or empty segments", chain: "ssasce", restart: 4, media: 4,
			rule: RetentionRule{Strategy: Conservative, KeepNewest: 3}, want: "dkkkkk"},
		{name: "KeepNewest exceeds the number of segments", chain: "ssc", restart: 2, media: 2, rule: RetentionRule{Strategy: Aggressive, KeepNewest: 7}, want: "kkk"},
		{name: "RecoveryWindow keeps segments of unknown age", chain: "ssc", restart: 2, media: 2, rule: RetentionRule{Strategy: Conservative, RecoveryWindow: time.Hour}, want: "kkk"},
		{name: "RecoveryWindow keeps a segment that is just too young", chain: "ssc", restart: 2, media: 2, rule: RetentionRule{Strategy: Conservative, RecoveryWindow: time.Hour},
			change: func(inv *Inventory) {
				inv.Observed = observed
				addBackupPoint(inv, time.Hour, 1)
				addBackupPoint(inv, time.Hour-1, 2)
			}, want: "dkk"},
		{name: "MaxDeletes is exceeded", chain: "sssssc", restart: 5, media: 5, rule: RetentionRule{Strategy: Conservative, MaxDeletes: 3}, want: "dddhhk", findings: "limit-reached"},
		{name: "MaxDeletes is reached exactly", chain: "sssc", restart: 3, media: 3, rule: RetentionRule{Strategy: Conservative, MaxDeletes: 3}, want: "dddk"},
		{name: "MaxPercent is exceeded", chain: "ssssc", restart: 4, media: 4, rule: RetentionRule{Strategy: Conservative, MaxPercent: 79}, want: "hhhhk", findings: "percent-limit-exceeded"},
		{name: "MaxPercent is reached exactly", chain: "ssssc", restart: 4, media: 4, rule: RetentionRule{Strategy: Conservative, MaxPercent: 80}, want: "ddddk"},
		{name: "MaxPercent is checked before MaxDeletes", chain: "ssssc", restart: 4, media: 4, rule: RetentionRule{Strategy: Conservative, MaxPercent: 50, MaxDeletes: 1}, want: "hhhhk", findings: "percent-limit-exceeded"},
		{name: "MaxPercent ignores absent segments", chain: "assc", restart: 3, media: 3, rule: RetentionRule{Strategy: Conservative, MaxPercent: 60}, want: "khhk", findings: "percent-limit-exceeded"},
		{name: "a segment that a remote journal needs is held back", chain: "sssc", restart: 3, media: 3, rule: conservative,
			change: func(inv *Inventory) { inv.Segments[1].Pin = "remote journal behind" }, want: "dhhk"},
		{name: "a needed segment is absent, no copy", chain: "sasc", restart: 3, media: 1, rule: conservative, want: "hLkk", findings: "segment-missing"},
		{name: "a needed segment is absent, no copy, fast", chain: "sasc", restart: 2, media: 1, rule: fast, want: "hLkk", findings: "segment-missing"},
		{name: "a needed segment is absent, no copy, aggressive", chain: "sasc", restart: 2, media: 1, rule: aggressive, want: "hLkk", findings: "segment-missing"},
		{name: "needed and only in the store, conservative", chain: "sasc", restart: 3, media: 1, rule: conservative, change: withCopies(1), want: "hAkk", findings: "restore-required"},
		{name: "needed and only in the store, fast", chain: "sasc", restart: 2, media: 1, rule: fast, change: withCopies(1), want: "dAkk", findings: "segment-archived"},
		{name: "the restart range only in the store, fast", chain: "sasc", restart: 1, media: 1, rule: fast, change: withCopies(1), want: "hAkk", findings: "restore-required"},
		{name: "the restart range only in the store, aggressive", chain: "sasc", restart: 1, media: 1, rule: aggressive, change: withCopies(1), want: "dAak", findings: "segment-archived"},
		{name: "unverified copy is ignored", chain: "sasc", restart: 2, media: 1, rule: fast,
			change: func(inv *Inventory) { inv.Copies = []Copy{{Segment: inv.Segments[1].ID}} }, want: "hLkk", findings: "segment-missing"},
		{name: "a needed segment is partial", chain: "spsc", restart: 3, media: 1, rule: conservative, want: "hkkk", findings: "segment-unreadable"},
		{name: "a needed segment is freed but has a copy", chain: "sfsc", restart: 2, media: 1, rule: fast, change: withCopies(1), want: "ddkk", findings: "segment-archived"},
		{name: "a needed segment is freed and has no copy", chain: "sfsc", restart: 2, media: 1, rule: fast, want: "hkkk", findings: "segment-unreadable"},
		{name: "a zeroed segment is kept only if it is needed", chain: "zzsc", restart: 2, media: 1, rule: fast, want: "dhkk"},
		{name: "a damaged object keeps the media range", chain: "sssc", restart: 3, media: 1, rule: fast, change: withFinding(finding.ObjectDamaged), want: "dkkk"},
		{name: "an absent segment may be in an unreadable store", chain: "asc", restart: 2, media: 0, rule: conservative, change: withFinding(finding.StoreUnreadable), want: "kkk"},
		{name: "an unreadable store keeps only what needs a copy", chain: "sssc", restart: 3, media: 1, rule: fast, change: withFinding(finding.StoreUnreadable), want: "dhhk"},
		{name: "an unreadable store keeps all if needed log is absent", chain: "sasc", restart: 3, media: 1, rule: fast, change: withFinding(finding.StoreUnreadable), want: "hkhk"},
		{name: "no copy counts while a store is unreadable", chain: "ssc", restart: 2, media: 0, rule: fast,
			change: func(inv *Inventory) { withCopies(0, 1)(inv); withFinding(finding.StoreUnreadable)(inv) }, want: "hhk"},
		{name: "a failed query explains an unknown state", chain: "suc", restart: 2, media: 1, rule: conservative, change: withFailedCatalogQuery, want: "hkk"},
		{name: "a circular log has nothing to decide", restart: -1, media: -1, rule: conservative, change: withFinding(finding.CircularLog)},
		{name: "a segment with only some of its entries does not replace a lost one", chain: "sac", restart: 2, media: 0, rule: conservative,
			change: func(inv *Inventory) { inv.Segments[1].From = inv.Segments[0].From }, want: "kLk", findings: "segment-missing"},
		{name: "gap before the needed range", chain: "sassc", restart: 3, media: 3, rule: conservative, want: "dkdkk"},
		{name: "no restart point, fast", chain: "sssc", restart: -1, media: 1, rule: fast, want: "hkkk", findings: "recovery-point-missing"},
		{name: "no media point, conservative", chain: "sssc", restart: 2, media: -1, rule: conservative, want: "hhkk", findings: "recovery-point-missing"},
		{name: "no media point, fast-startup archives before every deletion", chain: "sssc", restart: 2, media: -1, rule: fast, want: "aakk"},
		{name: "no media point, aggressive", chain: "sssc", restart: 2, media: -1, rule: aggressive, want: "hhkk", findings: "recovery-point-missing"},
		{name: "the published point is enough for conservative", chain: "sssc", restart: -1, media: -1, rule: conservative,
			change: withRanges(rangeAt(Published, 1)), want: "dkkk"},
		{name: "the published point is enough for aggressive", chain: "sssc", restart: -1, media: -1, rule: aggressive,
			change: withRanges(rangeAt(Published, 1)), want: "daak"},
		{name: "the published point is not enough for fast", chain: "sssc", restart: -1, media: -1, rule: fast,
			change: withRanges(rangeAt(Published, 1)), want: "hkkk", findings: "recovery-point-missing"},
		{name: "fast archives, but does not keep, the segments between a lagging published point and the restart point", chain: "sssc", restart: 2, media: 2, rule: fast,
			change: withRanges(rangeAt(Published, 1)), want: "dakk"},
		{name: "fast-startup keeps the range of a unit of work", chain: "ssssc", restart: 3, media: 3, rule: fast, change: withRanges(rangeAt(UnitOfWork, 2)), want: "ddkkk"},
		{name: "no strategy", chain: "sssc", restart: 2, media: 2, want: "hhkk", findings: "recovery-point-missing"},
		{name: "an operator's hold", chain: "sssc", restart: 3, media: 3, rule: conservative, change: withRanges(RequiredRange{Kind: Hold}), want: "hhhk", findings: "on-hold"},
		{name: "aggressive: a hold on the whole log does not demand the restore of a segment that is only in a store", chain: "asssc", restart: 1, media: 0, rule: aggressive,
			change: func(inv *Inventory) { withCopies(0)(inv); withRanges(RequiredRange{Kind: Hold})(inv) }, want: "Ahhhk", findings: "segment-archived on-hold"},
		{name: "conservative: with a hold on the whole log, the media range still demands a restore", chain: "asssc", restart: 3, media: 0, rule: conservative,
			change: func(inv *Inventory) { withCopies(0)(inv); withRanges(RequiredRange{Kind: Hold})(inv) }, want: "Akkkk", findings: "restore-required"},
		{name: "an operator's hold of one segment, aggressive", chain: "ssssc", restart: 4, media: 4, rule: aggressive, change: withRanges(rangeAt(Hold, 2)), want: "ddhhk", findings: "on-hold"},
		{name: "critical finding blocks", chain: "sssc", restart: 3, media: 3, rule: conservative, change: withFinding(finding.NoResponse), want: "hhhk"},
		{name: "findings that follow from a critical one are suppressed", chain: "ssss", restart: -1, media: -1, rule: conservative, change: withFinding(finding.NoResponse), want: "hhhh"},
		{name: "a warning does not block", chain: "sssc", restart: 3, media: 3, rule: conservative, change: withFinding(finding.ChainLong), want: "dddk"},
		{name: "no current segment", chain: "ssss", restart: 3, media: 3, rule: conservative, want: "hhhk", findings: "segment-order-unknown"},
		{name: "two current segments", chain: "scsc", restart: 3, media: 3, rule: conservative, want: "hkkk", findings: "segment-order-unknown"},
		{name: "two current segments and no others", chain: "cc", restart: 1, media: 1, rule: conservative, want: "kk", findings: "segment-order-unknown"},
		{name: "the oldest segment is current", chain: "cs", restart: 1, media: 1, rule: conservative, want: "kk", findings: "segment-order-unknown"},
		{name: "segment newer than the current one", chain: "sscs", restart: 3, media: 3, rule: aggressive, want: "hhkk", findings: "segment-order-unknown"},
		{name: "point older than all segments", chain: "ssc", restart: 2, media: 2, rule: fast, change: withRanges(RequiredRange{Kind: Media, From: 1}), want: "kkk", findings: "segment-missing"},
		{name: "no segments", chain: "", restart: -1, media: -1, rule: conservative, want: "", findings: "segment-order-unknown recovery-point-missing"},
		{name: "only the current segment", chain: "c", restart: 0, media: 0, rule: aggressive, want: "k"},
		{name: "unordered: an unsaved segment blocks no others", chain: "sossc", restart: 4, media: 4, rule: conservative,
			change: func(inv *Inventory) { inv.Ordered = false }, want: "dhddk", findings: "not-saved"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			inv := Inventory{QueueManager: "QM", Ordered: true, Segments: chain(test.chain)}
			if test.restart >= 0 {
				inv.Required = append(inv.Required, rangeAt(Restart, test.restart))
			}
			if test.media >= 0 {
				inv.Required = append(inv.Required, rangeAt(Media, test.media))
			}
			if test.change != nil {
				test.change(&inv)
			}
			got := Decide([]Inventory{inv}, test.rule)
			if letters := verdictLetters(got.Managers[0].Verdicts); letters != test.want {
				t.Errorf("verdicts %s, want %s\n%+v", letters, test.want, got.Managers[0].Verdicts)
			}
			var codes []string
			for _, f := range got.Findings {
				codes = append(codes, string(f.Code))
			}
			if c := strings.Join(codes, " "); c != test.findings {
				t.Errorf("findings %q, want %q", c, test.findings)
			}
			for i, v := range got.Managers[0].Verdicts {
				if v.Reason == "" || v.Explanation == "" {
					t.Errorf("segment %d has no reason: %+v", i, v)
				}
			}
		})
	}
}

// withCopies returns a function that gives the segments at the indices a verified copy in
// a store.
func withCopies(indices ...int) func(*Inventory) {
	return func(inv *Inventory) {
		for _, i := range indices {
			inv.Copies = append(inv.Copies, Copy{Segment: inv.Segments[i].ID, Store: "vault", Verified: true})
		}
	}
}

// withRanges returns a function that adds required ranges to an inventory.
func withRanges(more ...RequiredRange) func(*Inventory) {
	return func(inv *Inventory) { inv.Required = append(inv.Required, more...) }
}

func withFinding(code finding.Code) func(*Inventory) {
	return func(inv *Inventory) { inv.Findings = append(inv.Findings, finding.New(code, "x")) }
}

func withFailedCatalogQuery(inv *Inventory) {
	inv.SegmentKind = LogDataSets
	withFinding(finding.NoResponse)(inv)
}

func TestWaitsForCopy(t *testing.T) {
	for verdict, want := range map[Verdict]bool{
		{Kind: ArchiveDelete}:                           true,
		{Kind: Defer, Reason: Reason(finding.NotSaved)}: true,
		{Kind: Defer, Reason: Reason(finding.OnHold)}:   false,
	} {
		if got := verdict.WaitsForCopy(); got != want {
			t.Errorf("%+v: got %t", verdict, got)
		}
	}
}

// Each queue manager gets its own verdicts, and a finding names the queue manager that it
// concerns.
func TestDecideMultipleInventories(t *testing.T) {
	first := Inventory{QueueManager: "QM1", Segments: chain("ssc"), Required: []RequiredRange{rangeAt(Restart, 1), rangeAt(Media, 1)}}
	second := Inventory{QueueManager: "QM2", Segments: chain("soc"), Required: []RequiredRange{rangeAt(Restart, 2), rangeAt(Media, 2)}}
	got := Decide([]Inventory{first, second}, RetentionRule{Strategy: Conservative})
	if len(got.Managers) != 2 || verdictLetters(got.Managers[0].Verdicts) != "dkk" || verdictLetters(got.Managers[1].Verdicts) != "dhk" {
		t.Errorf("decisions = %+v, want verdicts dkk and dhk", got.Managers)
	}
	// FirstKept is the index of the oldest segment that the strategy keeps.
	if got.Managers[0].FirstKept != 1 || got.Managers[1].FirstKept != 2 {
		t.Errorf("oldest kept segments = %d and %d, want 1 and 2", got.Managers[0].FirstKept, got.Managers[1].FirstKept)
	}
	if !slices.ContainsFunc(got.Findings, func(f finding.Finding) bool {
		return f.Code == finding.NotSaved && strings.HasPrefix(f.Message, "QM2: LIB/1 is ")
	}) || len(got.Findings) != 1 {
		t.Errorf("findings = %+v, want only not-saved for LIB/1 of QM2", got.Findings)
	}
}
