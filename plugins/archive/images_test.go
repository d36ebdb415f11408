package archive

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/internal/plantest"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// These tests cover the record_images setting. A media image is a copy of a queue that
// rcdmqimg writes to the log. New images advance the media recovery point, so that older
// extents can be deleted.
//
// In images.mqt the log has extents 100 to 130, with the media recovery point in 104 and
// the restart recovery point in 128. images_after.mqt is the same queue manager after the
// images were recorded.

// mustReplace replaces all occurrences of old in text. It fails the test if there is
// none.
func mustReplace(t *testing.T, text, old, replacement string) string {
	t.Helper()
	if !strings.Contains(text, old) {
		t.Fatalf("transcript does not contain %q", old)
	}
	return strings.ReplaceAll(text, old, replacement)
}

// withoutBlock removes from a transcript the query with the given ">>>" header line and
// its response.
func withoutBlock(t *testing.T, text, header string) string {
	t.Helper()
	head, rest, ok := strings.Cut(text, ">>> "+header+"\n")
	if !ok {
		t.Fatalf("no block %s", header)
	}
	_, rest, more := strings.Cut(rest, "\n>>> ")
	if !more {
		return head
	}
	return head + ">>> " + rest
}

// planWithImages plans the transcript in text under the conservative policy, with
// record_images set. round is 1 for the first plan of a run, and 2 for the plan that
// follows the media images.
func planWithImages(t *testing.T, text string, round int, settings map[string]any, previousResults ...sdk.Result) sdk.Plan {
	t.Helper()
	allSettings := map[string]any{"record_images": true}
	maps.Copy(allSettings, settings)
	request := plantest.Bundled[conservativePolicy]
	request.Retention.MaxPercent = 0 // max_percent is not under test
	request.Round, request.PreviousResults = round, previousResults
	return planTranscript(t, plantest.Parse(t, text), request, allSettings)
}

// imageFindings returns the findings of plan that are about media images.
func imageFindings(plan sdk.Plan) []finding.Finding {
	return slices.DeleteFunc(slices.Clone(plan.Findings), func(f finding.Finding) bool {
		return !slices.Contains([]finding.Code{finding.ImagesPlanned, finding.ImagesNotRecorded}, f.Code)
	})
}

// In the expected actions, "delete-2 101 after delete-1" is the action with ID delete-2, on
// extent 101, which waits for delete-1.
func TestDeletesPrecedeImages(t *testing.T) {
	plan := planWithImages(t, readTestdata(t, "images.mqt"), 1, nil)
	if got, want := plantest.Actions(plan), "delete-1 100; delete-2 101 after delete-1; delete-3 102 after delete-2; delete-4 103 after delete-3; command-1 after delete-4"; got != want || !plan.Replan {
		t.Fatalf("replan %v\n got %s\nwant %s", plan.Replan, got, want)
	}
	imageAction := plan.Actions[4]
	if imageAction.Command != (sdk.Command{Language: mq.CTL, QueueManager: "QM1", Text: `rcdmqimg -m QM1 -l -t all '*'`}) || imageAction.Timeout != time.Hour ||
		imageAction.Object != "QM1" || !slices.Equal(imageAction.Items, []string{"media S0000104.LOG", "current S0000130.LOG", "zone Europe/Berlin"}) {
		t.Errorf("image action: %+v", imageAction)
	}
	if class, _, err := classify.Classify(imageAction.Command.Language, imageAction.Command.Text); class != classify.Change || err != nil {
		t.Errorf("%s is %s, %v", imageAction.Command.Text, class, err)
	}
	const reason = "advances the media recovery point, which is 26 extents behind the current extent (S0000104.LOG); " +
		"writes up to 48.1 MiB (estimate); 2 queues have messages: ORDERS.PARKED (depth 61000), ORDERS.IN (depth 12)"
	if imageAction.Reason != reason {
		t.Errorf("\n got %s\nwant %s", imageAction.Reason, reason)
	}
	const wantFinding = "QM1: media images write up to 48.1 MiB, and advance the media recovery point"
	if found := imageFindings(plan); len(found) != 1 || found[0] != finding.New(finding.ImagesPlanned, wantFinding) {
		t.Errorf("%v\nwant %s", found, wantFinding)
	}
}

// After recording media images, a run plans a second time (round 2) to delete the extents
// that the images freed. That round never plans images again. If the images failed, it
// reports the failure and explains the exit code of rcdmqimg.
func TestNoImagesInSecondRound(t *testing.T) {
	plan := planWithImages(t, readTestdata(t, "images_after.mqt"), 2, nil, sdk.Result{Action: "command-1", State: sdk.Done, Evidence: "the media recovery point is in S0000130.LOG"})
	if got := plantest.Verdicts(plan); got != "100-129 delete, 130-133 keep" || plan.Replan || len(imageFindings(plan)) > 0 {
		t.Errorf("replan %v, verdicts %s, findings %v", plan.Replan, got, imageFindings(plan))
	}
	for exitCode, want := range map[int]string{
		132: "QM1: rcdmqimg: failed: AMQ7047S: an object is damaged",
		999: "QM1: rcdmqimg: failed: AMQ7047S",
	} {
		failed := sdk.Result{Action: "command-1", State: sdk.Failed, Evidence: "AMQ7047S", ExitCode: exitCode}
		plan := planWithImages(t, readTestdata(t, "images.mqt"), 2, nil, sdk.Result{Action: "delete-1", State: sdk.Failed}, failed)
		if found := imageFindings(plan); len(found) != 1 || found[0].Code != finding.ImagesNotRecorded || found[0].Message != want || plan.Replan {
			t.Errorf("replan %v, findings %v", plan.Replan, found)
		}
		if got := plantest.Verdicts(plan); got != "100-103 delete, 104-130 keep" {
			t.Errorf("verdicts: %s", got)
		}
	}
}

// Each case edits the transcript or a setting so that no media images are planned, and
// gives the finding that must explain why.
func TestImagesSkipped(t *testing.T) {
	text := readTestdata(t, "images.mqt")
	const emptyUOWLog = "UOWLOG( )"
	withoutQueueSizes := mustReplace(t, mustReplace(t, withoutBlock(t, text, "MQSC QM1: DISPLAY QLOCAL"), "CURFSIZE(40)", ""), "CURFSIZE(1)", "")
	smallLog := mustReplace(t, mustReplace(t, text, "LOGPRIM(40)", "LOGPRIM(6)"), "LogPrimaryFiles=40", "LogPrimaryFiles=6")
	// In withHistory, earlier runs saw the media recovery point move to extent 104 when
	// the log had reached extent 128, two before the current extent.
	withHistory := text + ">>> HISTORY QM1: segments\nAT,KIND,LIBRARY,SEGMENT,POSITION\n" +
		"2026-05-26T00:00:00Z,media,,S0000090.LOG,\n2026-05-26T00:00:00Z,restart,,S0000103.LOG,\n" +
		"2026-05-27T00:00:00Z,media,,S0000104.LOG,\n2026-05-27T00:00:00Z,restart,,S0000128.LOG,\n"
	tests := []struct {
		name     string
		text     string
		settings map[string]any
		code     finding.Code
		want     string
	}{
		{"record_images is false", text, map[string]any{"record_images": false}, "", ""},
		// "Lag" is the number of extents by which the media recovery point is behind the
		// current extent. The setting images_when_behind is the threshold for it.
		{"lag below the threshold", text, map[string]any{"images_when_behind": int64(27)}, finding.ImagesNotRecorded, "the media recovery point is 26 extents behind the current extent, 26 of them new since it last moved; images_when_behind is 27"},
		{"too few extents written since the previous images", withHistory, map[string]any{"images_when_behind": int64(3)}, finding.ImagesNotRecorded, "26 extents behind the current extent, 2 of them new since"},
		{"the images are up to date", mustReplace(t, text, "MEDIALOG(S0000104.LOG)", "MEDIALOG(S0000130.LOG)"), nil, finding.ImagesNotRecorded, "the media recovery point is 0 extents behind"},
		{"the restart recovery point is older", mustReplace(t, text, "RECLOG(S0000128.LOG)", "RECLOG(S0000103.LOG)"), nil, finding.ImagesNotRecorded, "free 0 B, because of the restart recovery point (S0000103.LOG)"},
		{"a unit of work needs the same extent", mustReplace(t, mustReplace(t, text, "RECLOG(S0000128.LOG)", "RECLOG(S0000104.LOG)"), emptyUOWLog, "UOWLOG(S0000104.LOG)"), nil,
			finding.ImagesNotRecorded, "free 0 B, because of the unit of work of connection A1B2C3D4"},
		{"a hold keeps the oldest needed extent", text + ">>> HOLD QM1: holds\nID,SINCE,UNTIL,LIBRARY,SEGMENT,REASON\n7,2026-05-20T08:00:00Z,,,S0000104.LOG,case 4711\n", nil, finding.ImagesNotRecorded, `hold 7 "case 4711" keeps the`},
		{"there is a critical finding", withoutBlock(t, text, "LOGDIR QM1: /var/mqm/log/QM1/active"), nil, finding.ImagesNotRecorded, " first ("},
		{"a unit of work leaves no room in the active log", mustReplace(t, mustReplace(t, smallLog, "RECLOG(S0000128.LOG)", "RECLOG(S0000106.LOG)"), emptyUOWLog, "UOWLOG(S0000106.LOG)"), nil,
			finding.ImagesNotRecorded, "MQ could roll back the unit of work"},
		{"the log is replicated", mustReplace(t, mustReplace(t, text, "LOGTYPE(LINEAR)", "LOGTYPE(REPLICATED)"), "LogType=LINEAR", "LogType=REPLICATED"), nil, finding.ImagesNotRecorded, "the log is REPLICATED"},
		{"not enough space", mustReplace(t, mustReplace(t, text, "free 85899345920", "free 41943040"), "MEDIALOG(S0000104.LOG)", "MEDIALOG(S0000100.LOG)"), nil, finding.ImagesNotRecorded,
			"they would write up to 48.1 MiB, but only 40.0 MiB is free; 2 queues have messages"},
		{"queue depths are unknown", withoutBlock(t, text, "MQSC QM1: DISPLAY QSTATUS"), nil, finding.ImagesNotRecorded, "DISPLAY QSTATUS(*) TYPE(QUEUE) ALL"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			plan := planWithImages(t, test.text, 1, test.settings)
			found := imageFindings(plan)
			if plan.Replan || slices.ContainsFunc(plan.Actions, func(a sdk.Action) bool { return a.Kind == sdk.KindCommand }) {
				t.Errorf("images were planned: %v", found)
			}
			if test.code == "" {
				if len(found) > 0 {
					t.Errorf("unexpected findings: %v", found)
				}
				return
			}
			if len(found) != 1 || found[0].Code != test.code || !strings.Contains(found[0].Message, test.want) || !strings.HasPrefix(found[0].Message, "QM1: media images skipped: ") {
				t.Errorf("%v\nwant %s: %s", found, test.code, test.want)
			}
		})
	}
	if plan := planWithImages(t, mustReplace(t, text, "LOGINUSE(12)", "LOGINUSE(93)"), 1, nil); !plan.Replan {
		t.Errorf("a small primary log stops the images: %v", imageFindings(plan))
	}
	// Missing queue sizes do not prevent the images: the size of the log since the media
	// recovery point then serves as an upper bound on their size.
	if plan := planWithImages(t, withoutQueueSizes, 1, nil); !plan.Replan {
		t.Errorf("no images without queue sizes: %v", imageFindings(plan))
	}
}

// Images are also planned if the queue manager removes extents itself, but the finding
// then has no estimate of the space freed.
func TestImagesUnderAutomaticLogManagement(t *testing.T) {
	plan := planWithImages(t, mustReplace(t, readTestdata(t, "images.mqt"), "LogManagement=Manual", "LogManagement=Automatic"), 1, nil)
	found := imageFindings(plan)
	if plantest.Actions(plan) != "command-1" || len(found) != 1 || found[0].Code != finding.ImagesPlanned || !strings.Contains(found[0].Message, "the queue manager itself removes") {
		t.Errorf("got actions %s and findings %v; want only the image command and its finding", plantest.Actions(plan), found)
	}
}

// Confirm reports the images as pending while the media recovery point has not moved
// (images.mqt), as done once it has (images_after.mqt), and as unknown if the state of
// the log cannot be determined.
func TestConfirm(t *testing.T) {
	planned := planWithImages(t, readTestdata(t, "images.mqt"), 1, nil).Actions[4]
	for file, want := range map[string]sdk.State{"images.mqt": sdk.Pending, "images_after.mqt": sdk.Done} {
		result, err := Plugin{}.Confirm(t.Context(), planned, plantest.NewHost(openTestdata(t, file).Player()))
		if err != nil || result.State != want || result.Action != planned.ID {
			t.Errorf("%s: %+v, %v", file, result, err)
		}
	}
	ahead := regexp.MustCompile(`MEDIALOG\(S\d+`).ReplaceAllString(readTestdata(t, "images.mqt"), "MEDIALOG(S0000999")
	result, err := Plugin{}.Confirm(t.Context(), planned, plantest.NewHost(plantest.Parse(t, ahead).Player()))
	if err != nil || result.State != sdk.Unknown {
		t.Errorf("MEDIALOG after CURRLOG: %+v, %v", result, err)
	}
}

// If the log that images release must be archived, they wait until archiving has worked.
func TestImagesUnderFastStartup(t *testing.T) {
	request := plantest.Bundled[fastStartupPolicy]
	request.Storage.CanArchive = true
	plan := planTranscript(t, openTestdata(t, "images.mqt"), request, map[string]any{"record_images": true})
	if !plan.Replan || plan.Decision.Rule.Strategy != recovery.FastStartup {
		t.Fatalf("no images: %v", imageFindings(plan))
	}
	if got := plantest.Actions(plan); !strings.HasSuffix(got, "command-1 after delete-56") {
		t.Errorf("actions: %s", got)
	}
}
