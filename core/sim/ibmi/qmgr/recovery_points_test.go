package qmgr

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
	"github.com/mqhk/mqhk/core/sim/legacy/engine"
)

// These tests check when the queue manager takes a checkpoint and when it publishes its
// recovery points. There are two: the oldest journal entry that a restart needs (Startup,
// which the engine calls Restart) and the oldest that media recovery needs (Media). The
// engine always knows the true points. To publish them is to send them in the messages
// AMQ7460 (Startup) and AMQ7462 (Media), and to write the older one to AMQJRNINF, a user
// space (an IBM i object that holds raw bytes).

// checkpointState holds the position of the last checkpoint and the number of times the
// recovery points were published.
type checkpointState struct {
	checkpoint engine.LogPoint
	published  int
}

func (fx *fixture) checkpointState() checkpointState {
	return checkpointState{fx.enginePoints().Checkpoint, len(fx.sentMessages("AMQ7460"))}
}

// expectedEvents says whether a checkpoint and a publication must have occurred.
type expectedEvents struct{ checkpoint, publication bool }

// wantEvents checks whether a checkpoint and a publication occurred since before.
func (fx *fixture) wantEvents(desc string, before checkpointState, expected expectedEvents) {
	fx.t.Helper()
	after := fx.checkpointState()
	if got := after.checkpoint != before.checkpoint; got != expected.checkpoint {
		fx.t.Errorf("%s: checkpoint %v, want %v", desc, got, expected.checkpoint)
	}
	want := before.published
	if expected.publication {
		want++
	}
	if media := len(fx.sentMessages("AMQ7462")); after.published != want || media != want {
		fx.t.Errorf("%s: %d AMQ7460 and %d AMQ7462, want %d", desc, after.published, media, want)
	}
}

// writeRecords puts messages until the log has n records since the last checkpoint.
func (fx *fixture) writeRecords(n uint64) {
	fx.t.Helper()
	for fx.manager.Engine().Status().Records < n {
		fx.put("A", textMessage("x"))
	}
}

// A checkpoint is taken after 30 minutes if at least 100 records were written, or after
// 10,000 records. Neither kind publishes the recovery points.
func TestPeriodicCheckpoints(t *testing.T) {
	fx := newFixture(t, t, Spec{Threshold: defaultThreshold})
	fx.recordAllImages()
	before := fx.checkpointState()
	fx.clock.advance(31 * time.Minute)
	fx.writeRecords(100 - 1)
	fx.must(fx.manager.Tick(t.Context()))
	fx.wantEvents("31 minutes and 99 records", before, expectedEvents{})
	fx.put("A", textMessage("x"))
	fx.wantEvents("31 minutes and 100 records", before, expectedEvents{checkpoint: true})

	before = fx.checkpointState()
	fx.writeRecords(100 + 50)
	fx.clock.advance(29 * time.Minute)
	fx.must(fx.manager.Tick(t.Context()))
	fx.wantEvents("29 minutes and 150 records", before, expectedEvents{})
	fx.clock.advance(2 * time.Minute)
	fx.must(fx.manager.Tick(t.Context()))
	fx.wantEvents("31 minutes and 150 records", before, expectedEvents{checkpoint: true})

	before = fx.checkpointState()
	u := fx.begin("BATCH")
	for range 10_000 - 1 {
		fx.putInUnitOfWork(u, "A", "x")
	}
	fx.wantEvents("9999 records", before, expectedEvents{})
	fx.putInUnitOfWork(u, "A", "x")
	fx.wantEvents("10000 records", before, expectedEvents{checkpoint: true})
}

// Of the operations run here, only two publish the recovery points: a start, and
// recording the images of all objects with Selection.Checkpoint set.
func TestCommandCheckpoints(t *testing.T) {
	fx := newFixture(t, t, Spec{Threshold: defaultThreshold})
	ctx := t.Context()
	for _, c := range []struct {
		Selection
		// whether a checkpoint and a publication are expected
		want bool
	}{
		{Selection{Name: "*ALL", Type: "*ALL", Checkpoint: true}, true},
		{Selection{Name: "*ALL", Type: "*ALL", Checkpoint: false}, false},
		{Selection{Name: "*ALL", Type: "*Q", Checkpoint: true}, false},
		{Selection{Name: "A", Type: "*ALL", Checkpoint: true}, false},
		{Selection{Name: "S*", Type: "*LCLQ", Checkpoint: true}, false},
		{Selection{Name: "*ALL", Type: "*CTLG", Checkpoint: true}, false},
		{Selection{Name: "*ALL", Type: "*CHL", Checkpoint: true}, false},
	} {
		before := fx.checkpointState()
		_, err := fx.manager.RecordImages(ctx, c.Selection)
		fx.must(err)
		fx.wantEvents(fmt.Sprintf("RCDMQMIMG %+v", c.Selection), before, expectedEvents{checkpoint: c.want, publication: c.want})
	}
	before := fx.checkpointState()
	fx.must(fx.sys.ChangeJournal(ctx, fx.manager.Journal(), os400.Change{Receiver: "*GEN"}))
	fx.must(fx.manager.Tick(ctx))
	fx.put("A", textMessage("x"))
	fx.wantEvents("manual CHGJRN", before, expectedEvents{})

	before = fx.checkpointState()
	fx.must(fx.manager.Damage(ctx, "B"))
	_, err := fx.manager.Recreate(ctx, Selection{Name: "*ALL", Type: "*ALL"})
	fx.must(err)
	fx.must(fx.manager.AlterQueue(ctx, "A", nil))
	fx.must(fx.manager.DeleteQueue(ctx, "B", true))
	fx.wantEvents("RCRMQMOBJ and others", before, expectedEvents{})

	published := fx.checkpointState().published
	fx.must(fx.manager.End(ctx, EndOptions{Images: true}))
	if n := len(fx.sentMessages("AMQ7460")); n != published {
		t.Errorf("End published the recovery points %d times, want 0", n-published)
	}
	fx.start()
	if n := len(fx.sentMessages("AMQ7460")); n != published+1 {
		t.Errorf("Start published the recovery points %d times, want 1", n-published)
	}
}

func TestAutomaticReceiverChangePublishes(t *testing.T) {
	fx := newDefaultFixture(t)
	fx.recordAllImages()
	before, receivers := fx.checkpointState(), len(fx.receivers())
	fx.fillReceivers("A", 1)
	if n := len(fx.receivers()); n != receivers+1 {
		t.Fatalf("%d receivers were added, want 1", n-receivers)
	}
	fx.wantEvents("automatic change of receivers", before, expectedEvents{checkpoint: true, publication: true})
}

// A new queue manager has no recovery points, and no AMQJRNINF until it is first started.
func TestUserSpaceCreatedAtFirstStart(t *testing.T) {
	fx := newDefaultFixture(t)
	m, err := Create(t.Context(), fx.sys, Spec{Name: "pluto.queue.manager"})
	fx.must(err)
	if m.Library() != "QMPLUTO.QU" || m.Status().State != string(Ended) || m.Points() != (Points{}) {
		t.Errorf("new queue manager has library %s and status %+v", m.Library(), m.Status())
	}
	if _, err := fx.sys.ReadUserSpace(m.Space()); err == nil {
		t.Error("AMQJRNINF exists before the first start")
	}
	_, err = m.Start(t.Context())
	fx.must(err)
	content, err := fx.sys.ReadUserSpace(m.Space())
	if err != nil || len(content) != journalInfoSize {
		t.Errorf("AMQJRNINF holds %d bytes: %v", len(content), err)
	}
	names, err := List(fx.sys)
	if err != nil || fmt.Sprint(names) != "[TEST pluto.queue.manager]" {
		t.Errorf("mqs.ini lists %q, %v", names, err)
	}
}

// The published recovery points match the engine's, and the user space AMQJRNINF holds
// the older of the two.
func TestPublishedPointsMatchEngine(t *testing.T) {
	fx := newDefaultFixture(t)
	// mediaIsOlder says which recovery point must be the older one: media (true) or startup.
	check := func(desc string, mediaIsOlder bool) {
		t.Helper()
		published, actual := fx.manager.Points(), fx.enginePoints()
		if published.Startup.Receiver != fx.receiverHolding(actual.Restart) || published.Media.Receiver != fx.receiverHolding(actual.Media) {
			t.Errorf("%s: published %+v, the engine's points are in %s and %s", desc, published, fx.receiverHolding(actual.Restart), fx.receiverHolding(actual.Media))
		}
		older := published.Startup
		if mediaIsOlder {
			older = published.Media
		}
		if (actual.Media.LSN < actual.Restart.LSN) != mediaIsOlder {
			t.Errorf("%s: media recovery point %v, startup recovery point %v", desc, actual.Media, actual.Restart)
		}
		content, err := fx.sys.ReadUserSpace(fx.manager.Space())
		if err != nil || !bytes.Equal(content, encodeJournalInfo(older)) {
			t.Errorf("%s: AMQJRNINF %X, want %+v: %v", desc, content, older, err)
		}
		status := fx.manager.Status()
		if status.RecLog != published.Startup.Receiver || status.MediaLog != published.Media.Receiver || status.CurrLog != fx.receivers()[len(fx.receivers())-1] {
			t.Errorf("%s: status %+v", desc, status)
		}
		for id, point := range map[string]Point{"AMQ7460": published.Startup, "AMQ7462": published.Media} {
			sent := fx.sentMessages(id)
			newest := sent[len(sent)-1]
			// Tokens is the message data: receiver and library, 10 characters each, then
			// the time.
			if newest.Tokens != char10(point.Receiver)+char10(point.Library)+point.Time.Format("20060102150405")+milliseconds(point.Time) {
				t.Errorf("%s: %s carries %q", desc, id, newest.Tokens)
			}
			if newest.Program != "AMQALMPX" || !strings.HasSuffix(newest.Job, "/QMQM/AMQALMPX") || newest.Severity != 0 {
				t.Errorf("%s: %s is %+v", desc, id, newest)
			}
		}
	}
	fx.fillReceivers("A", 2)
	check("automatic change", true)
	u := fx.begin("LONG")
	fx.putInUnitOfWork(u, "B", "holds the startup mark")
	fx.fillReceivers("A", 2)
	fx.recordAllImages()
	check("images with a long unit of work", false)
	if startup := fx.manager.Points().Startup; len(fx.receiversBefore(startup.Receiver)) == 0 || fx.manager.Transactions()[0].Receiver != startup.Receiver {
		t.Errorf("units of work %+v do not determine the startup recovery point %+v", fx.manager.Transactions(), startup)
	}
}

// A periodic checkpoint and a single media image move the engine's recovery points, but
// not the published ones.
func TestPointsUnchangedBetweenPublications(t *testing.T) {
	fx := newFixture(t, t, Spec{Threshold: defaultThreshold})
	fx.recordAllImages()
	before, space := fx.manager.Points(), mustBytes(fx.sys.ReadUserSpace(fx.manager.Space()))
	fx.clock.advance(31 * time.Minute)
	fx.writeRecords(100)
	_, err := fx.manager.RecordImages(t.Context(), Selection{Name: "A", Type: "*Q"})
	fx.must(err)
	if fx.manager.Points() != before || !bytes.Equal(space, mustBytes(fx.sys.ReadUserSpace(fx.manager.Space()))) {
		t.Errorf("published recovery points changed from %+v to %+v", before, fx.manager.Points())
	}
	if actual := fx.enginePoints().Restart.Time; !actual.After(before.Startup.Time) {
		t.Errorf("the engine's startup recovery point stayed at %v", actual)
	}
}

func mustBytes(b []byte, err error) []byte {
	if err != nil {
		panic(err)
	}
	return b
}

// The messages and AMQJRNINF show asterisks for a missing receiver.
func TestPublishMissingReceiver(t *testing.T) {
	fx := newMultiReceiverFixture(t)
	fx.must(fx.sys.Remove(fx.receiverID(fx.receiverHolding(fx.enginePoints().Media))))
	fx.fillReceivers("B", 1)
	p := fx.manager.Points()
	if p.Media.Receiver != MissingReceiver || p.Media.Library != fx.manager.Library() {
		t.Errorf("published points: %+v", p)
	}
	sent := fx.sentMessages("AMQ7462")
	if !strings.HasPrefix(sent[len(sent)-1].Tokens, MissingReceiver) || !strings.Contains(sent[len(sent)-1].Text, MissingReceiver) {
		t.Errorf("last AMQ7462: %+v", sent[len(sent)-1])
	}
	// 0x5C is an asterisk in EBCDIC.
	if content := mustBytes(fx.sys.ReadUserSpace(fx.manager.Space())); !bytes.Equal(content[:10], bytes.Repeat([]byte{0x5C}, 10)) {
		t.Errorf("AMQJRNINF: %X", content)
	}
}

// In the old format, the data of AMQ7460 and AMQ7462 is only a 17-character timestamp,
// without the receiver name.
func TestPublishOldFormat(t *testing.T) {
	fx := newFixture(t, t, Spec{OldMessages: true, Letter: 'B'})
	if fx.manager.Journal().Name != "AMQBJRN" || fx.receivers()[0] != "AMQB000000" {
		t.Errorf("journal %s, receivers %q", fx.manager.Journal(), fx.receivers())
	}
	for _, id := range []string{"AMQ7460", "AMQ7462"} {
		for _, m := range fx.sentMessages(id) {
			if strings.Contains(m.Text+m.Help+m.Tokens, "AMQB") || len(m.Tokens) != 17 {
				t.Errorf("message is not in the old format: %+v", m)
			}
		}
	}
}

// When the clock goes back, AMQJRNINF still holds the recovery point that comes first in
// the journal, although the other point has the earlier time.
func TestClockGoesBack(t *testing.T) {
	fx := newDefaultFixture(t)
	fx.recordAllImages()
	media := fx.enginePoints().Media
	fx.clock.advance(-time.Hour)
	fx.fillReceivers("A", 2)
	actual, published := fx.enginePoints(), fx.manager.Points()
	if actual.Media != media || !actual.Restart.Time.Before(media.Time) {
		t.Fatalf("want an unchanged media recovery point and an earlier restart time: %+v", actual)
	}
	if content := mustBytes(fx.sys.ReadUserSpace(fx.manager.Space())); !bytes.Equal(content, encodeJournalInfo(published.Media)) {
		t.Errorf("AMQJRNINF: %X, want %+v", content, published.Media)
	}
}

// eventRules has exactly one rule for each event, with the expected effects and a source.
func TestEventRules(t *testing.T) {
	want := map[event][2]bool{ // checkpoint, publication
		onStart: {true, true}, onEnd: {true, false}, onInterval: {true, false}, onRecords: {true, false},
		onAutoReceiverChange: {true, true}, onAllImages: {true, true}, onSomeImages: {false, false}, onManualReceiverChange: {false, false},
	}
	for _, rule := range eventRules {
		if w, ok := want[rule.name]; !ok || w != [2]bool{rule.takesCheckpoint, rule.publishes} || rule.source == "" {
			t.Errorf("unexpected rule: %+v", rule)
		}
		delete(want, rule.name)
	}
	if len(want) > 0 {
		t.Errorf("no rules for %v", want)
	}
}
