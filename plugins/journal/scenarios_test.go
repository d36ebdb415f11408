package journal

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/transcript"
	"github.com/mqhk/mqhk/plugins/internal/plantest"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

// planFile plans the first target of a transcript in testdata.
func planFile(t *testing.T, file string, rule recovery.RetentionRule) sdk.Plan {
	t.Helper()
	tr, err := transcript.Open(filepath.Join("testdata", file))
	if err != nil {
		t.Fatal(err)
	}
	config, err := schema.New(Plugin{}.Describe().Schema, nil)
	if err != nil {
		t.Fatal(err)
	}
	plan, err := Plugin{}.Plan(context.Background(), sdk.Request{
		Target: tr.Targets()[0], Retention: rule, Config: config, Store: "vault",
	}, plantest.NewHost(tr.Player()))
	if err != nil {
		t.Fatal(err)
	}
	return plantest.Expand(plan)
}

// Each transcript in testdata describes its scenario in its comments. vector_*.mqt is the
// example published with IBM's jrnmaint sample program. figure1.mqt reproduces Figure 1
// of a published article on MQ journal housekeeping.
//
// Verdicts name receivers by their last three digits: "006-007 delete". "***" stands for
// missing receivers whose names are unknown. "keep" means that a receiver is retained for
// recovery, and "defer" that something else blocks its deletion. wantCodes lists the codes
// of the expected findings.
func TestScenarios(t *testing.T) {
	conservative := recovery.RetentionRule{Strategy: recovery.Conservative}
	fast := recovery.RetentionRule{Strategy: recovery.FastStartup, Unsaved: recovery.SaveUnsaved}
	aggressive := recovery.RetentionRule{Strategy: recovery.Aggressive, Unsaved: recovery.SaveUnsaved}
	deleteUnsaved := recovery.RetentionRule{Strategy: recovery.Conservative, Unsaved: recovery.DeleteUnsaved}
	tests := []struct {
		file         string
		rule         recovery.RetentionRule
		wantVerdicts string
		wantCodes    string
	}{
		{"basic.mqt", conservative, "006-007 delete, 008-010 keep", ""},
		{"same_second_by_time.mqt", conservative, "006-007 delete, 008-010 keep", "recovery-point-uncertain recovery-point-uncertain"},
		{"same_second_by_name.mqt", conservative, "006-007 delete, 008-010 keep", "recovery-point-uncertain"},
		{"clock_back_by_time.mqt", conservative, "009 delete, 010-013 keep", "recovery-point-uncertain recovery-point-uncertain"},
		{"clock_back_known_zone.mqt", conservative, "009 delete, 010-013 keep", "recovery-point-uncertain recovery-point-uncertain"},
		{"clock_back_by_name.mqt", conservative, "009-011 delete, 012-013 keep", "recovery-point-uncertain"},
		{"clock_back_no_links.mqt", conservative, "009 defer, 010-013 keep", "recovery-point-uncertain segment-order-unknown recovery-point-uncertain"},
		{"lost_receiver.mqt", conservative, "*** lost, 006-010 keep", "segment-missing media-point-not-moving"},
		{"name_wrap_v6.mqt", conservative, "998 delete, 999-001 keep", ""},
		{"name_wrap_v9.mqt", conservative, "998 delete, 999-001 keep", ""},
		{"name_wrap_v9_restore_digit.mqt", conservative, "998 delete, 999-001 keep", ""},
		{"name_clash.mqt", conservative, "001 defer, 002-004 keep", "duplicate-segment-name"},
		{"never_saved.mqt", conservative, "001 delete, 002-003 defer, 004-005 keep", "not-saved"},
		{"never_saved.mqt", deleteUnsaved, "001-003 delete, 004-005 keep", ""},
		{"partial_receiver.mqt", recovery.RetentionRule{Strategy: recovery.Conservative, KeepNewest: 2}, "001 delete, 002 defer, 003-006 keep", "not-saved"},
		{"several_eligible.mqt", conservative, "003-006 delete, 007-008 keep", ""},
		{"remote_journal_inactive.mqt", conservative, "003-006 defer, 007-008 keep", "remote-journal-behind"},
		{"only_attached_needed.mqt", aggressive, "003-007 delete, 008 keep", ""},
		{"pinned_by_queue.mqt", conservative, "040-043 delete, 044-121 keep", "media-point-not-moving recovery-point-pinned"},
		{"vector_saved.mqt", conservative, "000-007 delete, 008-010 keep", ""},
		{"vector_online.mqt", conservative, "000-007 defer, 008-010 keep", "not-saved"},
		{"vector_online.mqt", deleteUnsaved, "000-007 delete, 008-010 keep", ""},
		{"figure1.mqt", conservative, "001-002 delete, 003-006 keep", "recovery-point-uncertain"},
		{"figure1.mqt", fast, "001-002 delete, 003 archive+delete, 004-006 keep", "recovery-point-uncertain"},
		{"figure1.mqt", aggressive, "001-002 delete, 003-005 archive+delete, 006 keep", "recovery-point-uncertain"},
	}
	for _, test := range tests {
		t.Run(fmt.Sprintf("%s/%s/%s", test.file, test.rule.Strategy, test.rule.Unsaved), func(t *testing.T) {
			plan := planFile(t, test.file, test.rule)
			if got := plantest.Verdicts(plan); got != test.wantVerdicts {
				t.Errorf("verdicts\n got %s\nwant %s", got, test.wantVerdicts)
			}
			if got := plantest.Codes(plan); got != test.wantCodes {
				t.Errorf("findings\n got %s\nwant %s", got, test.wantCodes)
			}
			if t.Failed() {
				for _, f := range append(plan.Decision.Findings, plan.Findings...) {
					t.Logf("%s %s: %s", f.Severity, f.Code, f.Message)
				}
			}
		})
	}
}

// A missing receiver is listed once, even if several messages or commands refer to it.
// The plan counts the missing receivers separately for a restart and for media recovery.
// "**********" stands for a receiver whose name is unknown.
func TestLostReceivers(t *testing.T) {
	tests := []struct {
		file           string
		verdicts       string
		restart, media int    // how many missing receivers a restart and a media recovery need
		notListed      int    // number of log-gap findings
		lost           string // substring of the segment-missing finding
	}{
		{"lost_two_receivers.mqt", "AMQA000003 lost, AMQA000021 lost, AMQA000022-AMQA000024 keep", 1, 2, 2,
			"at least 2 segments from LIBA/AMQA000003 to LIBA/AMQA000021 are needed by the"},
		{"lost_shared_receiver.mqt", "AMQA000021 lost, AMQA000022-AMQA000024 keep", 1, 1, 1, "LIBA/AMQA000021 is needed by the"},
		{"lost_at_different_times.mqt", "AMQA000003 lost, AMQA000021 lost, AMQA000022-AMQA000024 keep", 1, 2, 2, "at least 2 segments from LIBA/AMQA000003"},
		{"lost_unnamed.mqt", "********** lost, AMQA000021 lost, AMQA000022-AMQA000024 keep", 1, 2, 1, "at least 2 segments from a receiver before LIBA/AMQA000021 to LIBA/AMQA000021"},
		{"lost_named_by_qmstatus.mqt", "AMQA099990 lost, AMQA000021 lost, AMQA000022-AMQA000024 keep", 1, 2, 2, "at least 2 segments from LIBA/AMQA099990 to LIBA/AMQA000021"},
	}
	for _, test := range tests {
		for _, strategy := range []recovery.Strategy{recovery.Conservative, recovery.FastStartup, recovery.Aggressive} {
			t.Run(test.file+"/"+strategy.String(), func(t *testing.T) {
				plan := planFile(t, test.file, recovery.RetentionRule{Strategy: strategy, Unsaved: recovery.SaveUnsaved})
				if got := formatLost(plan.Decision.Managers[0]); got != test.verdicts {
					t.Errorf("verdicts\n got %s\nwant %s", got, test.verdicts)
				}
				recoverability := plan.Decision.Managers[0].Recoverability
				want := fmt.Sprintf("restart: 3 present, %d missing; media recovery: 3 present, %d missing", test.restart, test.media)
				if got := fmt.Sprintf("restart: %d present, %d missing; media recovery: %d present, %d missing", recoverability.Restart.OnSystem, recoverability.Restart.Missing, recoverability.Media.OnSystem, recoverability.Media.Missing); got != want {
					t.Errorf("%s, want %s", got, want)
				}
				notListed, lost := 0, ""
				for _, f := range append(plan.Findings, plan.Decision.Findings...) {
					switch f.Code {
					case finding.LogGap:
						notListed++
					case finding.SegmentMissing:
						lost += f.Message
					}
				}
				if notListed != test.notListed || !strings.Contains(lost, test.lost) || len(plan.Actions) > 0 {
					t.Errorf("%d log-gap findings, %d actions, segment-missing finding %q; want %d, no actions and %q", notListed, len(plan.Actions), lost, test.notListed, test.lost)
				}
			})
		}
	}
}

// formatLost lists each lost receiver, then the range that is kept.
func formatLost(manager recovery.ManagerDecision) string {
	var parts []string
	kept := manager.Inventory.Segments
	for i, v := range manager.Verdicts {
		if v.Kind != recovery.Lost {
			kept = kept[i:]
			break
		}
		parts = append(parts, manager.Inventory.Segments[i].ID.Name+" lost")
	}
	return strings.Join(append(parts, fmt.Sprintf("%s-%s keep", kept[0].ID.Name, kept[len(kept)-1].ID.Name)), ", ")
}
