package qmgr

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/sim/multi/objects"
)

// A media image is a copy of an object in the log, from which the object can be
// recreated. MEDIALOG is the oldest extent required for media recovery. Recording an
// image of one queue advances MEDIALOG only if that queue had the oldest image.
//
// In these tests, advanceLog(n) fills about n extents by using the queue FILL. An
// object's field Media is the log position of its image.
func TestImageAdvancesMediaLog(t *testing.T) {
	fx := newMemoryFixture(t, Spec{Log: smallLog(extents.Linear, extents.Manual)})
	fx.start()
	fx.define("FILL", "OLD")
	fx.put("OLD", "never read")
	fx.advanceLog(2)
	fx.define("YOUNG")
	fx.put("YOUNG", "y")
	fx.advanceLog(2)
	// recordImage records the selected images and returns the new MEDIALOG.
	recordImage := func(selection Selection) string {
		t.Helper()
		got, err := fx.manager.Image(fx.ctx, selection)
		fx.must(err)
		for _, result := range got {
			if result.Outcome != Recorded {
				t.Errorf("Image returned %+v, want the image recorded", result)
			}
		}
		_, media := fx.loggedRecoveryPoints()
		if shown := fx.manager.Status().MediaLog; shown != media {
			t.Errorf("the status shows MEDIALOG(%s), but the error log (AMQ7468) names %s", shown, media)
		}
		return media
	}
	for _, o := range fx.manager.Objects() { // record images of all objects except OLD and YOUNG
		if name := o.Ref.Name; name != "OLD" && name != "YOUNG" && o.Recoverable {
			fx.must(fx.manager.Engine().RecordImages(fx.ctx, o.Ref))
		}
	}
	fx.must(fx.manager.Checkpoint(fx.ctx))
	before := fx.manager.Status().MediaLog
	if before != "S0000000.LOG" {
		t.Fatalf("initial MEDIALOG = %s, want S0000000.LOG", before)
	}
	if got := recordImage(Selection{"qlocal", "YOUNG"}); got != before {
		t.Errorf("an image of YOUNG moved MEDIALOG to %s", got)
	}
	queues := fx.manager.QueueStatus()
	i := slices.IndexFunc(queues, func(q QueueStatus) bool { return q.Name == "OLD" })
	if queues[i].MediaLog != before {
		t.Errorf("status of queue OLD = %+v, want its image in the first extent", queues[i])
	}
	if got := recordImage(Selection{"qlocal", "OLD"}); got == before {
		t.Error("an image of OLD left MEDIALOG where it was")
	}
}

// Image and Recreate return the outcome that fits the type and state of each object.
func TestImageOutcomes(t *testing.T) {
	fx := newMemoryFixture(t, Spec{Log: smallLog(extents.Linear, extents.Manual)})
	fx.start()
	fx.define("Q", "BROKEN")
	fx.must(fx.manager.DefineObject(fx.ctx, engine.Ref{Kind: objects.Queue, Name: "OUT"}, map[string]string{"IMGRCOVQ": "NO"}))
	fx.must(fx.manager.DefineObject(fx.ctx, engine.Ref{Kind: objects.Channel, Name: "C"}, map[string]string{"CHLTYPE": "SDR"}))
	fx.must(fx.manager.DefineObject(fx.ctx, engine.Ref{Kind: objects.Queue, Name: "DYN"}, map[string]string{"DEFTYPE": "TEMPDYN"}))
	fx.must(fx.manager.Damage(fx.ctx, queueRef("BROKEN")))
	for _, test := range []struct {
		selection Selection
		want      Outcome
	}{
		{Selection{"queue", "Q"}, Recorded},
		{Selection{"q", "BROKEN"}, Damaged},
		{Selection{"ql", "OUT"}, NotRecoverable},
		{Selection{"channel", "C"}, NotRecoverable},
		{Selection{"queue", "DYN"}, Temporary},
		{Selection{"qmgr", ""}, Recorded},
		{Selection{"catalog", ""}, Recorded},
		{Selection{"syncfile", ""}, Recorded},
	} {
		got, err := fx.manager.Image(fx.ctx, test.selection)
		if err != nil || len(got) != 1 || got[0].Outcome != test.want {
			t.Errorf("%v: Image returned %+v, error %v", test.selection, got, err)
		}
	}
	_, err := fx.manager.Image(fx.ctx, Selection{"queue", "NOBODY"})
	fx.wantError(err, engine.ErrNoObject)
	_, err = fx.manager.Image(fx.ctx, Selection{"cube", "*"})
	fx.wantError(err, ErrObjectType)
	// A queue that is not recoverable cannot be recreated.
	fx.must(fx.manager.Damage(fx.ctx, queueRef("OUT")))
	got, err := fx.manager.Recreate(fx.ctx, Selection{"queue", "OUT"})
	if err != nil || got[0].Outcome != NotRecoverable {
		t.Errorf("Recreate returned %+v, error %v", got, err)
	}
	if got, err := fx.manager.Recreate(fx.ctx, Selection{"queue", "Q"}); err != nil || got[0].Outcome != NotDamaged {
		t.Errorf("Recreate returned %+v, error %v", got, err)
	}

	for _, kind := range logKinds { // these two files are recreated without an image, for both log types
		other := newMemoryFixture(t, Spec{Log: smallLog(kind, extents.Manual)})
		other.start()
		for _, ref := range []engine.Ref{syncFile, channelTable} {
			other.must(other.manager.Damage(other.ctx, ref))
			got, err := other.manager.Recreate(other.ctx, Selection{objects.TypeName(ref.Kind), ""})
			if err != nil || len(got) != 1 || got[0].Outcome != Recreated {
				t.Errorf("%s: Recreate returned %+v, error %v", ref, got, err)
			}
			if o, err := other.manager.Object(ref); err != nil || o.Damaged {
				t.Errorf("object = %+v (error %v), want it undamaged", o, err)
			}
		}
		other.end()
	}
	circular := newMemoryFixture(t, Spec{Log: smallLog(extents.Circular, extents.Manual)})
	circular.start()
	_, err = circular.manager.Image(circular.ctx, Selection{"all", "*"})
	circular.wantError(err, ErrLogType)
	circular.wantMessageID(err, "AMQ7044")
}

// A clean end records images only of processes, non-local queues and empty local queues.
func TestImagesAtEnd(t *testing.T) {
	fx := newMemoryFixture(t, Spec{Log: smallLog(extents.Linear, extents.Manual)})
	fx.start()
	fx.define("FILL", "EMPTY", "FULL")
	fx.put("FULL", "x")
	for _, kind := range []engine.Kind{objects.Process, objects.RemoteQueue, objects.AliasQueue, objects.ModelQueue, objects.Namelist} {
		fx.must(fx.manager.DefineObject(fx.ctx, engine.Ref{Kind: kind, Name: "X." + strings.ToUpper(strings.ReplaceAll(string(kind), "-", "."))}, nil))
	}
	fx.advanceLog(1)
	before := map[engine.Ref]engine.LogPoint{}
	for _, o := range fx.manager.Objects() {
		before[o.Ref] = o.Media
	}
	fx.end()
	fx.start()
	for _, o := range fx.manager.Objects() {
		recorded := o.Media != before[o.Ref]
		want := false
		switch o.Ref.Kind {
		case objects.Process, objects.RemoteQueue, objects.AliasQueue, objects.ModelQueue:
			want = true
		case objects.Queue:
			want = o.Ref.Name != "FULL"
		}
		if recorded != want {
			t.Errorf("%s: image recorded at the end = %v, want the opposite", o.Ref, recorded)
		}
	}
}

// With IMGSCHED(AUTO), the queue manager records a new image of an object after IMGINTVL
// minutes (default 60) or after IMGLOGLN MB of log.
func TestAutomaticImages(t *testing.T) {
	for _, test := range []struct {
		name       string
		attributes map[string]string
		minutes    int  // time that passes
		extents    int  // extents of 256 KiB that are written
		want       bool // an image is recorded
	}{
		{"automatic images are off", nil, 300, 6, false},
		{"60 minutes have passed", map[string]string{"IMGSCHED": "AUTO"}, 61, 1, true},
		{"only 30 minutes have passed", map[string]string{"IMGSCHED": "AUTO"}, 30, 1, false},
		{"1 MB was logged", map[string]string{"IMGSCHED": "AUTO", "IMGINTVL": "OFF", "IMGLOGLN": "1"}, 0, 5, true},
		{"less than 1 MB was logged", map[string]string{"IMGSCHED": "AUTO", "IMGINTVL": "OFF", "IMGLOGLN": "1"}, 300, 2, false},
		{"both triggers are off", map[string]string{"IMGSCHED": "AUTO", "IMGINTVL": "OFF", "IMGLOGLN": "OFF"}, 300, 6, false},
	} {
		t.Run(test.name, func(t *testing.T) {
			fx := newMemoryFixture(t, Spec{Log: smallLog(extents.Linear, extents.Automatic)})
			fx.start()
			fx.define("FILL", "Q")
			fx.put("Q", "kept")
			if test.attributes != nil {
				attributes := fx.manager.Attributes()
				for name, value := range test.attributes {
					attributes[name] = value
				}
				fx.must(fx.manager.AlterManager(fx.ctx, attributes))
			}
			fx.end() // the attributes must survive a restart
			fx.start()
			q, err := fx.manager.Object(queueRef("Q"))
			fx.must(err)
			fx.advanceLog(test.extents)
			fx.clock.advance(time.Duration(test.minutes) * time.Minute)
			fx.must(fx.manager.Tick(fx.ctx))
			after, err := fx.manager.Object(queueRef("Q"))
			fx.must(err)
			if recorded := after.Media != q.Media; recorded != test.want {
				t.Errorf("image recorded = %v, want %v", recorded, test.want)
			}
			// MEDIALOG is checked only in the cases that write more than one extent.
			if media := fx.manager.Status().MediaLog; (media != "S0000000.LOG") != (test.want && test.extents > 1) && test.extents > 1 {
				t.Errorf("MEDIALOG = %s, want it to advance only if an image was recorded", media)
			}
		})
	}
}

// Objects for which media recovery is turned off (IMGRCOVO and IMGRCOVQ) do not keep
// MEDIALOG from advancing.
func TestUnrecoverableObjectsReleaseMediaLog(t *testing.T) {
	fx := newMemoryFixture(t, Spec{Log: smallLog(extents.Linear, extents.Manual)})
	fx.start()
	fx.define("FILL", "Q")
	fx.put("Q", "x")
	fx.advanceLog(2)
	attributes := fx.manager.Attributes()
	attributes["IMGRCOVO"], attributes["IMGRCOVQ"] = "NO", "NO"
	fx.must(fx.manager.AlterManager(fx.ctx, attributes))
	for _, o := range fx.manager.Objects() {
		if o.Recoverable {
			fx.must(fx.manager.Engine().RecordImages(fx.ctx, o.Ref))
		}
	}
	fx.must(fx.manager.Checkpoint(fx.ctx))
	if got := fx.manager.Status().MediaLog; got == "S0000000.LOG" {
		t.Errorf("MEDIALOG = %s, want a later extent", got)
	}
	if _, media := fx.loggedRecoveryPoints(); media == "S0000000.LOG" {
		t.Errorf("the error log names %s for media recovery, want a later extent", media)
	}
}
