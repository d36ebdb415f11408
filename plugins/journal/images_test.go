package journal

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/transcript"
	"github.com/mqhk/mqhk/plugins/internal/plantest"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

// These tests cover the setting record_images. A media image is a copy of an object in
// the journal; recording new images advances the media recovery point, so that older
// receivers can be deleted. testdata/images.mqt has the receivers AMQA000043 to
// AMQA000050, with the media recovery point in 44 and the startup recovery point in 49.
// images_after.mqt shows the system after the images.

// readTestdata returns the content of a file in testdata.
func readTestdata(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", file))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// planWithImages plans the transcript in text with the record_images setting. round is 1
// for the first plan of a run, and 2 for the plan made after the images.
func planWithImages(t *testing.T, text string, round int, settings map[string]any) sdk.Plan {
	t.Helper()
	tr, err := transcript.Parse("images.mqt", strings.NewReader(text), nil)
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]any{"record_images": true}
	maps.Copy(all, settings)
	config, err := schema.New(Plugin{}.Describe().Schema, all)
	if err != nil {
		t.Fatal(err)
	}
	plan, err := Plugin{}.Plan(t.Context(), sdk.Request{
		Round: round, PreviousResults: resultsBefore(round), Target: tr.Targets()[0], Retention: recovery.RetentionRule{Strategy: recovery.Conservative}, Config: config,
	}, plantest.NewHost(tr.Player()))
	if err != nil {
		t.Fatal(err)
	}
	return plantest.Expand(plan)
}

// resultsBefore returns the results that a run which records images has before a round.
func resultsBefore(round int) []sdk.Result {
	if round == 1 {
		return nil
	}
	return []sdk.Result{{Action: "command-1", State: sdk.Done}, {Action: "command-2", State: sdk.Done}}
}

// imageFindings returns the plan's findings about media images.
func imageFindings(plan sdk.Plan) []finding.Finding {
	return slices.DeleteFunc(slices.Clone(plan.Findings), func(f finding.Finding) bool {
		return !slices.Contains([]finding.Code{finding.ImagesPlanned, finding.ImagesNotRecorded}, f.Code)
	})
}

// After the deletes, CHGJRN attaches a new receiver, and RCDMQMIMG records the media images.
func TestDeletesPrecedeImages(t *testing.T) {
	plan := planWithImages(t, readTestdata(t, "images.mqt"), 1, nil)
	if len(plan.Actions) != 3 || !plan.Replan {
		t.Fatalf("replan %v, actions %+v", plan.Replan, plan.Actions)
	}
	remove, attach, record := plan.Actions[0], plan.Actions[1], plan.Actions[2]
	items := []string{"journal QMQM1/AMQAJRN", "attached QMQM1/AMQA000050", "since 2026-05-21 06:00:00", "zone Europe/Berlin"}
	for _, a := range []sdk.Action{attach, record} {
		if a.Kind != sdk.KindCommand || a.Command.Language != mq.CL || a.Command.QueueManager != "QM1" || a.QueueManager != "QM1" || !slices.Equal(a.Items, items) {
			t.Errorf("command action: %+v", a)
		}
		if class, _, err := classify.Classify(a.Command.Language, a.Command.Text); class != classify.Change || err != nil {
			t.Errorf("%s is classified as %s, %v; want a change command", a.Command.Text, class, err)
		}
	}
	if attach.ID != "command-1" || attach.Command.Text != "CHGJRN JRN(QMQM1/AMQAJRN) JRNRCV(*GEN)" || attach.Object != "QMQM1/AMQAJRN" || !slices.Equal(attach.DependsOn, []string{remove.ID}) {
		t.Errorf("CHGJRN action: %+v", attach)
	}
	if record.ID != "command-2" || record.Command.Text != "RCDMQMIMG OBJ(*ALL) OBJTYPE(*ALL) MQMNAME(QM1) DSPJRNDTA(*YES)" ||
		!slices.Equal(record.DependsOn, []string{attach.ID}) || record.Timeout != time.Hour {
		t.Errorf("RCDMQMIMG action: %+v", record)
	}
	const reason = "advances the media recovery point, which is 6 receivers behind the attached receiver (AMQA000044); " +
		"writes up to 22.2 MiB (estimate); 2 queues have messages: ORDERS.PARKED (depth 61), ORDERS.IN (depth 12)"
	if record.Reason != reason {
		t.Errorf("\n got %s\nwant %s", record.Reason, reason)
	}
	if remove.ID != "delete-1" || remove.Segment.Name != "AMQA000043" || len(remove.DependsOn) > 0 {
		t.Errorf("delete action: %+v", remove)
	}
	const after = "QM1: media images write up to 22.2 MiB, and advance the media recovery point"
	if found := imageFindings(plan); len(found) != 1 || found[0] != finding.New(finding.ImagesPlanned, after) {
		t.Errorf("findings: %v", found)
	}
}

// After recording media images, a run plans a second time (round 2). That round only
// deletes receivers, whether or not the images succeeded.
func TestNoImagesInSecondRound(t *testing.T) {
	for _, file := range []string{"images.mqt", "images_after.mqt"} {
		plan := planWithImages(t, readTestdata(t, file), 2, nil)
		want := map[string]string{"images.mqt": "043 delete, 044-050 keep", "images_after.mqt": "043-049 delete, 050 defer, 051 keep"}[file]
		if got := plantest.Verdicts(plan); got != want || plan.Replan || len(imageFindings(plan)) > 0 {
			t.Errorf("%s: replan %v, verdicts %s, want %s", file, plan.Replan, got, want)
		}
		if slices.ContainsFunc(plan.Actions, func(a sdk.Action) bool { return a.Kind != sdk.KindDelete }) {
			t.Errorf("%s: actions %+v, want only deletes", file, plan.Actions)
		}
	}
}

// Each case edits the transcript or a setting so that no media images are planned, and
// gives the finding that must explain why.
func TestImagesSkipped(t *testing.T) {
	text := readTestdata(t, "images.mqt")
	// withoutBlock returns the transcript without the block that has the given header.
	withoutBlock := func(block string) string {
		t.Helper()
		head, rest, ok := strings.Cut(text, ">>> "+block+"\n")
		if !ok {
			t.Fatalf("no block %s", block)
		}
		_, rest, _ = strings.Cut(rest, ">>> ")
		return head + strings.TrimSuffix(">>> "+rest, ">>> ")
	}
	// noSizes is the transcript without the sizes of the queue files.
	noSizes := strings.ReplaceAll(strings.ReplaceAll(withoutBlock("MQSC QM1: DISPLAY QLOCAL"), "CURFSIZE(20)", ""), "CURFSIZE(1)", "")
	tests := []struct {
		name     string
		text     string
		settings map[string]any
		code     finding.Code
		want     string
	}{
		{"record_images is off", text, map[string]any{"record_images": false}, "", ""},
		{"lag below the threshold", text, map[string]any{"images_when_behind": int64(7)}, finding.ImagesNotRecorded, "the media recovery point is 6 receivers behind the attached receiver, 6 of them new since it last moved; images_when_behind is 7"},
		{"lag caused by the previous images", text + ">>> HISTORY QM1: segments\nAT,KIND,LIBRARY,SEGMENT,POSITION\n2026-05-19T22:30:00Z,media,QMQM1,AMQA000040,\n2026-05-20T22:30:00Z,media,QMQM1,AMQA000044,\n2026-05-21T03:00:00Z,media,QMQM1,AMQA000044,\n", nil,
			finding.ImagesNotRecorded, "6 receivers behind the attached receiver, 1 of them new since"},
		{"the images are already recorded", readTestdata(t, "images_after.mqt"), nil, finding.ImagesNotRecorded, "the media recovery point is 0 receivers behind"},
		{"the startup recovery point is older", edit(t, text, "AMQA000049QMQM1     20260521053000000", "AMQA000043QMQM1     20260519120500000"), nil, finding.ImagesNotRecorded, "free 0 B, because of the startup recovery point (AMQA000043)"},
		{"unit of work in the same receiver", edit(t, edit(t, text, "AMQA000049QMQM1     20260521053000000", "AMQA000044QMQM1     20260519181100000"), "UOWLOG( )", "UOWLOG(AMQA000044)"), nil,
			finding.ImagesNotRecorded, "free 0 B, because of the unit of work of connection A1B2"},
		{"a hold keeps the oldest needed receiver", text + ">>> HOLD QM1: holds\nID,SINCE,UNTIL,LIBRARY,SEGMENT,REASON\n7,2026-05-20T08:00:00Z,,QMQM1,AMQA000044,case 4711\n", nil, finding.ImagesNotRecorded, `hold 7 "case 4711" keeps the`},
		{"critical finding", edit(t, text, "QSYS,NO,", "QSYS,YES,"), nil, finding.ImagesNotRecorded, "resolve others-may-delete first"},
		{"a damaged object", edit(t, withoutBlock("MQSC QM1: DISPLAY QLOCAL"), "QMQM1,QMQMMSG,AMQ7462", "QMQM1,QMQMMSG,AMQ7472,2026-05-21-07.00.00.000000,object Q1 damaged,\nQMQM1,QMQMMSG,AMQ7462"), nil, finding.ImagesNotRecorded, "resolve object-damaged first"},
		{"not enough space", edit(t, edit(t, text, "free 32212254720", "free 1048576"), "AMQA000043,1,SAVED,100400", "AMQA000043,1,SAVED,1024"), nil, finding.ImagesNotRecorded,
			"they would write up to 22.2 MiB, but only 2.0 MiB is free"},
		{"queue depths unknown", withoutBlock("MQSC QM1: DISPLAY QSTATUS"), nil, finding.ImagesNotRecorded, "no response: MQSC QM1: DISPLAY QSTATUS(*) TYPE(QUEUE) ALL"},
		{"queue and receiver sizes unknown", strings.ReplaceAll(noSizes, "AMQA000045,1,SAVED,100400", "AMQA000045,1,SAVED,"), nil, finding.ImagesNotRecorded, "neither queue file sizes (CURFSIZE) nor"},
		{"storage pool unknown", edit(t, text, "JOURNAL_RECEIVER_ASP_NUMBER", "OTHER"), nil, finding.ImagesNotRecorded, "auxiliary storage pool is not known"},
		{"free space unknown", withoutBlock("SPACE QM1: *SYSTEM"), nil, finding.ImagesNotRecorded, "no response: SPACE QM1: *SYSTEM"},
		{"space not readable", edit(t, text, "free 32212254720", "free much"), nil, finding.ImagesNotRecorded, "free space \"much\""},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			plan := planWithImages(t, test.text, 1, test.settings)
			found := imageFindings(plan)
			if plan.Replan || slices.ContainsFunc(plan.Actions, func(a sdk.Action) bool { return a.Kind == sdk.KindCommand }) {
				t.Errorf("images were planned: replan %v, actions %+v", plan.Replan, plan.Actions)
			}
			if test.code == "" && len(found) == 0 {
				return
			}
			if len(found) != 1 || found[0].Code != test.code || !strings.Contains(found[0].Message, test.want) {
				t.Errorf("%v\nwant %s: %s", found, test.code, test.want)
			}
		})
	}
	// Images are still planned if the missing data is available from another source.
	if plan := planWithImages(t, noSizes, 1, nil); !plan.Replan || !strings.Contains(plan.Actions[2].Reason, "up to 70") {
		t.Errorf("the journal size was not used as an upper bound: %+v", plan.Actions[2])
	}
	pool := withoutBlock("SPACE QM1: *SYSTEM") + ">>> SQL QM1: QSYS2.ASP_INFO\nASP_NUMBER,TOTAL_CAPACITY,TOTAL_CAPACITY_AVAILABLE\n1,100000,30000\n"
	if plan := planWithImages(t, pool, 1, nil); !plan.Replan || plan.Space.Disk.Free != 30000*1e6 {
		t.Errorf("free space was not read from ASP_INFO: %v", imageFindings(plan))
	}
}
