package archive

import (
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/internal/plantest"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Each transcript describes its scenario in its comments, and is planned under the three
// bundled policies: conservative, fast-startup and aggressive, in that order. In the
// verdicts, "000-004 delete" means that the extents whose numbers end in 000 to 004 are
// deleted (see [plantest.Verdicts]). "defer" means that the policy's strategy does not
// need an extent but its deletion is withheld. Here, aggressive works as fast-startup.
func TestScenarios(t *testing.T) {
	// Frequent finding codes: the queue manager removes extents itself; a queue keeps the
	// media recovery point from advancing.
	const managerRemovesCode, mediaLagCodes = "deletion-skipped", "media-point-not-moving recovery-point-pinned"
	tests := []struct {
		file string
		// verdicts, one entry per policy; an empty entry is not checked
		wantVerdicts [3]string
		wantCodes    [3]string // space-separated finding codes, one entry per policy; if the second or third is empty, the first applies
	}{
		{"media_lag.mqt", [3]string{"000-065 keep", "000-055 archive+delete, 056-065 keep", "000-055 archive+delete, 056-065 keep"},
			[3]string{mediaLagCodes + " recovery-point-pinned"}},
		{"media_lag_seen_earlier.mqt", [3]string{"000-065 keep"}, [3]string{mediaLagCodes + " recovery-point-pinned"}},
		{"media_lag_new_log.mqt", [3]string{"000-065 keep"}, [3]string{}},
		{"media_lag_automatic.mqt", [3]string{"000-065 keep", "000-065 keep", "000-065 keep"}, [3]string{managerRemovesCode + " " + mediaLagCodes + " recovery-point-pinned"}},
		{"other_files.mqt", [3]string{"000-004 delete, 005-009 keep", "000-006 archive+delete, 007-009 keep", "000-006 archive+delete, 007-009 keep"}, [3]string{"others-may-delete"}},
		{"native_ha.mqt", [3]string{"000-009 keep", "000-009 keep", "000-009 keep"}, [3]string{managerRemovesCode}},
		{"number_wrap.mqt", [3]string{"995-997 delete, 998-003 keep", "995-000 archive+delete, 001-003 keep", "995-000 archive+delete, 001-003 keep"}, [3]string{}},
		{"long_unit_of_work.mqt", [3]string{"100-111 delete, 112-130 keep", "100-111 archive+delete, 112-130 keep", "100-111 archive+delete, 112-130 keep"},
			[3]string{"recovery-point-pinned"}},
		{"file_times_out_of_order.mqt", [3]string{"100-103 delete, 104-130 keep", "100-127 archive+delete, 128-130 keep", "100-127 archive+delete, 128-130 keep"},
			[3]string{mediaLagCodes}},
		{"log_type_linear.mqt", [3]string{"100-103 delete, 104-130 keep", "100-127 archive+delete, 128-130 keep", "100-127 archive+delete, 128-130 keep"}, [3]string{mediaLagCodes}},
		{"log_type_replicated.mqt", [3]string{"100-130 keep", "100-130 keep", "100-130 keep"}, [3]string{managerRemovesCode}},
		{"log_type_missing.mqt", [3]string{"100-103 defer, 104-130 keep", "100-103 defer, 104-130 keep", "100-103 defer, 104-130 keep"}, [3]string{"log-not-identified " + mediaLagCodes}},
		{"awaiting_archive.mqt", [3]string{"125-126 keep, 127-129 archive, 130 keep", "125-126 keep, 127-129 archive, 130 keep", "125-126 keep, 127-129 archive, 130 keep"},
			[3]string{managerRemovesCode + " store-unusable", managerRemovesCode, managerRemovesCode}},
	}
	for _, test := range tests {
		for i, request := range plantest.Bundled {
			t.Run(test.file+"/"+request.Retention.Strategy.String(), func(t *testing.T) {
				plan := planTranscript(t, openTestdata(t, test.file), request, nil)
				if got := plantest.Verdicts(plan); test.wantVerdicts[i] != "" && got != test.wantVerdicts[i] {
					t.Errorf("verdicts\n got %s\nwant %s", got, test.wantVerdicts[i])
				}
				want := test.wantCodes[i]
				if want == "" && i > 0 {
					want = test.wantCodes[0]
				}
				if got := plantest.Codes(plan); got != want {
					t.Errorf("findings\n got %s\nwant %s", got, want)
				}
				for _, a := range plan.Actions {
					checkAction(t, plan, a)
				}
				if t.Failed() {
					for _, f := range append(plan.Decision.Findings, plan.Findings...) {
						t.Logf("%s %s: %s", f.Severity, f.Code, f.Message)
					}
				}
			})
		}
	}
}

// checkAction checks that an action has its extent's full path and fingerprint and
// matches the extent's verdict. No action may touch the current extent, an empty extent,
// a control file or an extent awaiting reuse (Rnnnnnnn.LOG).
func checkAction(t *testing.T, plan sdk.Plan, a sdk.Action) {
	t.Helper()
	manager := plan.Decision.Managers[0]
	for i, s := range manager.Inventory.Segments {
		if s.ID != a.Segment {
			continue
		}
		kind := manager.Verdicts[i].Kind
		matchesVerdict := map[sdk.Kind]bool{
			sdk.KindDelete:       kind.Deletes(),
			sdk.KindArchive:      kind == recovery.ArchiveDelete || kind == recovery.Archive,
			sdk.KindMarkArchived: kind == recovery.Archive,
		}
		if !matchesVerdict[a.Kind] || s.State == recovery.Current || s.State == recovery.Reuse || s.State == recovery.Empty {
			t.Errorf("%s of %s, which is %s: %s", a.Kind, s.ID, s.State, kind)
		}
		if a.Fingerprint == "" || a.Fingerprint != s.Fingerprint || a.Object != "/var/mqm/log/QM1/active/"+s.ID.Name ||
			a.QueueManager != "QM1" || a.Reason == "" || (a.Store != "") != (a.Kind == sdk.KindArchive) {
			t.Errorf("action does not match its extent: %+v", a)
		}
		return
	}
	t.Errorf("%s acts on unknown segment %s", a.ID, a.Segment)
}

// An archive action waits for no other action. A delete waits for the archiving of its
// extent and for the previous delete; mark-archived waits only for the archiving of its
// extent. "delete-2 996 after delete-1" is the action with ID delete-2, on the extent
// whose number ends in 996, which waits for delete-1.
func TestScenarioActions(t *testing.T) {
	conservative, fastStartup, aggressive := plantest.Bundled[0], plantest.Bundled[1], plantest.Bundled[2]
	conservativeWithStore := fastStartup
	conservativeWithStore.Retention.Strategy = recovery.Conservative
	tests := []struct {
		file    string
		request sdk.Request
		want    string
	}{
		{"number_wrap.mqt", conservative, "delete-1 995; delete-2 996 after delete-1; delete-3 997 after delete-2"},
		{"number_wrap.mqt", conservativeWithStore, "archive-1 995; delete-2 995 after archive-1; archive-3 996; delete-4 996 after archive-3 delete-2; archive-5 997; delete-6 997 after archive-5 delete-4"},
		{"media_lag_automatic.mqt", fastStartup, ""},
		{"native_ha.mqt", fastStartup, ""},
		{"log_type_missing.mqt", fastStartup, ""},
		{"log_type_replicated.mqt", fastStartup, ""},
		{"awaiting_archive.mqt", conservative, ""},
		{"awaiting_archive.mqt", fastStartup, "archive-1 127; mark-archived-2 127 after archive-1; archive-3 128; mark-archived-4 128 after archive-3; archive-5 129; mark-archived-6 129 after archive-5"},
		{"awaiting_archive_copied.mqt", fastStartup, "mark-archived-1 127; archive-2 128; mark-archived-3 128 after archive-2; archive-4 129; mark-archived-5 129 after archive-4"},
		{"awaiting_archive.mqt", aggressive, "archive-1 127; mark-archived-2 127 after archive-1; archive-3 128; mark-archived-4 128 after archive-3; archive-5 129; mark-archived-6 129 after archive-5"},
	}
	for _, test := range tests {
		t.Run(test.file+"/"+test.request.Retention.Strategy.String(), func(t *testing.T) {
			if got := plantest.Actions(planTranscript(t, openTestdata(t, test.file), test.request, nil)); got != test.want {
				t.Errorf("\n got %s\nwant %s", got, test.want)
			}
		})
	}
}

// recovery_window counts from when an extent stopped being needed, not from its modification
// time. The gap of six days in the history does not count.
func TestRecoveryWindowIgnoresFileTime(t *testing.T) {
	request := plantest.Bundled[0] // conservative
	request.Retention.RecoveryWindow = 2 * day
	plan := planTranscript(t, openTestdata(t, "file_times_out_of_order.mqt"), request, nil)
	if got, want := plantest.Verdicts(plan), "100 delete, 101-130 keep"; got != want {
		t.Errorf("\n got %s\nwant %s", got, want)
	}
}

// The findings of each scenario must contain the given text under the conservative
// policy.
func TestScenarioMessages(t *testing.T) {
	tests := []struct {
		file string
		code finding.Code
		want string
	}{
		{"media_lag.mqt", finding.MediaPointNotMoving, "QM1: the media recovery point is 57 extents behind the current extent (S0000000.LOG, MEDIALOG"},
		{"media_lag.mqt", finding.MediaPointNotMoving, "no run has seen it move, and the queue manager was created at 2026-01-10T08:00:00+01:00"},
		{"media_lag.mqt", finding.RecoveryPointPinned, "QM1: the media recovery point is kept at S0000000.LOG by queue ORDERS.PARKED (depth 418)"},
		{"media_lag.mqt", finding.RecoveryPointPinned, "QM1: queues with no media image since the oldest extent: ORDERS.PARKED (depth 418)"},
		{"media_lag_automatic.mqt", finding.DeletionSkipped, "QM1: LogManagement=Automatic: the queue manager removes and reuses extents itself, regardless of the conservative strategy"},
		{"native_ha.mqt", finding.DeletionSkipped, "the log is REPLICATED"},
		{"long_unit_of_work.mqt", finding.RecoveryPointPinned, "QM1: the restart recovery point is kept at S0000112.LOG by unit of work of connection 414D5143514D3120 (payments.batch, started 2026-05-27 21.14.03)"},
		{"awaiting_archive.mqt", finding.DeletionSkipped, "LogManagement=Archive: the queue manager removes and reuses extents itself once they are superfluous and marked as archived, regardless of the"},
		{"awaiting_archive.mqt", finding.StoreUnusable, "QM1: the queue manager is waiting for 3 of its extents to be archived, but the task has no store"},
	}
	for _, test := range tests {
		got := plantest.Findings(planTranscript(t, openTestdata(t, test.file), plantest.Bundled[0], nil))
		if !slices.ContainsFunc(got, func(f finding.Finding) bool { return f.Code == test.code && strings.Contains(f.Message, test.want) }) {
			t.Errorf("%s %s:\n got %v\nwant %s", test.file, test.code, got, test.want)
		}
	}
}
