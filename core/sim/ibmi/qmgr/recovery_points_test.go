package qmgr

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
)

// checkpointState is the last checkpoint and the number of publications.
type checkpointState struct {
	checkpoint engine.Mark
	published  int
}

func (s *fixture) checkpointState() checkpointState {
	return checkpointState{s.marks().Checkpoint, len(s.messages("AMQ7460"))}
}

// expect checks whether a checkpoint and a publication occurred since before.
func (s *fixture) expect(desc string, before checkpointState, checkpoint, publication bool) {
	s.t.Helper()
	after := s.checkpointState()
	if got := after.checkpoint != before.checkpoint; got != checkpoint {
		s.t.Errorf("%s: checkpoint %v, want %v", desc, got, checkpoint)
	}
	want := before.published
	if publication {
		want++
	}
	if media := len(s.messages("AMQ7462")); after.published != want || media != want {
		s.t.Errorf("%s: %d AMQ7460 and %d AMQ7462, want %d", desc, after.published, media, want)
	}
}

// writeRecords puts messages until the log has n records since the last checkpoint.
func (s *fixture) writeRecords(n uint64) {
	s.t.Helper()
	for s.m.Engine().Status().Records < n {
		s.put("A", textMessage("x"))
	}
}

func TestPeriodicCheckpoints(t *testing.T) {
	s := newFixture(t, t, Spec{Threshold: defaultThreshold})
	s.recordAllImages()
	before := s.checkpointState()
	s.clock.advance(31 * time.Minute)
	s.writeRecords(100 - 1)
	s.must(s.m.Tick(t.Context()))
	s.expect("31 minutes and 99 records", before, false, false)
	s.put("A", textMessage("x"))
	s.expect("31 minutes and 100 records", before, true, false)

	before = s.checkpointState()
	s.writeRecords(100 + 50)
	s.clock.advance(29 * time.Minute)
	s.must(s.m.Tick(t.Context()))
	s.expect("29 minutes and 150 records", before, false, false)
	s.clock.advance(2 * time.Minute)
	s.must(s.m.Tick(t.Context()))
	s.expect("31 minutes and 150 records", before, true, false)

	before = s.checkpointState()
	u := s.begin("BATCH")
	for range 10_000 - 1 {
		s.unitPut(u, "A", "x")
	}
	s.expect("9999 records", before, false, false)
	s.unitPut(u, "A", "x")
	s.expect("10000 records", before, true, false)
}

func TestCommandCheckpoints(t *testing.T) {
	s := newFixture(t, t, Spec{Threshold: defaultThreshold})
	ctx := t.Context()
	for _, c := range []struct {
		Selection
		want bool
	}{
		{Selection{"*ALL", "*ALL", true}, true},
		{Selection{"*ALL", "*ALL", false}, false},
		{Selection{"*ALL", "*Q", true}, false},
		{Selection{"A", "*ALL", true}, false},
		{Selection{"S*", "*LCLQ", true}, false},
		{Selection{"*ALL", "*CTLG", true}, false},
		{Selection{"*ALL", "*CHL", true}, false},
	} {
		before := s.checkpointState()
		_, err := s.m.RecordImages(ctx, c.Selection)
		s.must(err)
		s.expect(fmt.Sprintf("RCDMQMIMG %+v", c.Selection), before, c.want, c.want)
	}
	before := s.checkpointState()
	s.must(s.sys.ChangeJournal(ctx, s.m.Journal(), os400.Change{Receiver: "*GEN"}))
	s.must(s.m.Tick(ctx))
	s.put("A", textMessage("x"))
	s.expect("manual CHGJRN", before, false, false)

	before = s.checkpointState()
	s.must(s.m.Damage(ctx, "B"))
	_, err := s.m.Recreate(ctx, Selection{Name: "*ALL", Type: "*ALL"})
	s.must(err)
	s.must(s.m.AlterQueue(ctx, "A", nil))
	s.must(s.m.DeleteQueue(ctx, "B", true))
	s.expect("RCRMQMOBJ and others", before, false, false)

	published := s.checkpointState().published
	s.must(s.m.End(ctx, EndOptions{Images: true}))
	if n := len(s.messages("AMQ7460")); n != published {
		t.Errorf("the end published %d times", n-published)
	}
	s.start()
	if n := len(s.messages("AMQ7460")); n != published+1 {
		t.Errorf("the start published %d times", n-published)
	}
}

func TestAutomaticChangePublishes(t *testing.T) {
	s := defaultFixture(t)
	s.recordAllImages()
	before, receivers := s.checkpointState(), len(s.receivers())
	s.fill("A", 1)
	if n := len(s.receivers()); n != receivers+1 {
		t.Fatalf("%d receivers were begun", n-receivers)
	}
	s.expect("automatic change of receivers", before, true, true)
}

func TestUserSpaceCreatedAtFirstStart(t *testing.T) {
	s := defaultFixture(t)
	m, err := Create(t.Context(), s.sys, Spec{Name: "pluto.queue.manager"})
	s.must(err)
	if m.Library() != "QMPLUTO.QU" || m.Status().State != string(Ended) || m.Points() != (Points{}) {
		t.Errorf("%s, %+v", m.Library(), m.Status())
	}
	if _, err := s.sys.Space(m.Space()); err == nil {
		t.Error("AMQJRNINF exists before the first start")
	}
	_, err = m.Start(t.Context())
	s.must(err)
	content, err := s.sys.Space(m.Space())
	if err != nil || len(content) != spaceLength {
		t.Errorf("AMQJRNINF holds %d bytes: %v", len(content), err)
	}
	names, err := List(s.sys)
	if err != nil || fmt.Sprint(names) != "[TEST pluto.queue.manager]" {
		t.Errorf("mqs.ini lists %q, %v", names, err)
	}
}

// The published points match the engine's marks, and AMQJRNINF holds the older one.
func TestPublishedMarks(t *testing.T) {
	s := defaultFixture(t)
	check := func(desc string, mediaIsOlder bool) {
		t.Helper()
		p, marks := s.m.Points(), s.marks()
		if p.Startup.Receiver != s.receiverHolding(marks.Restart) || p.Media.Receiver != s.receiverHolding(marks.Media) {
			t.Errorf("%s: published %+v, the marks are in %s and %s", desc, p, s.receiverHolding(marks.Restart), s.receiverHolding(marks.Media))
		}
		older := p.Startup
		if mediaIsOlder {
			older = p.Media
		}
		if (marks.Media.LSN < marks.Restart.LSN) != mediaIsOlder {
			t.Errorf("%s: media mark %v, startup mark %v", desc, marks.Media, marks.Restart)
		}
		content, err := s.sys.Space(s.m.Space())
		if err != nil || !bytes.Equal(content, encodeJournalInfo(older)) {
			t.Errorf("%s: AMQJRNINF %X, want %+v: %v", desc, content, older, err)
		}
		status := s.m.Status()
		if status.RecLog != p.Startup.Receiver || status.MediaLog != p.Media.Receiver || status.CurrLog != s.receivers()[len(s.receivers())-1] {
			t.Errorf("%s: status %+v", desc, status)
		}
		for id, point := range map[string]Point{"AMQ7460": p.Startup, "AMQ7462": p.Media} {
			sent := s.messages(id)
			newest := sent[len(sent)-1]
			if newest.Tokens != char10(point.Receiver)+char10(point.Library)+point.Time.Format("20060102150405")+milliseconds(point.Time) {
				t.Errorf("%s: %s carries %q", desc, id, newest.Tokens)
			}
			if newest.Program != "AMQALMPX" || !strings.HasSuffix(newest.Job, "/QMQM/AMQALMPX") || newest.Severity != 0 {
				t.Errorf("%s: %s is %+v", desc, id, newest)
			}
		}
	}
	s.fill("A", 2)
	check("automatic change", true)
	u := s.begin("LONG")
	s.unitPut(u, "B", "holds the startup mark")
	s.fill("A", 2)
	s.recordAllImages()
	check("images with a long unit of work", false)
	if startup := s.m.Points().Startup; len(s.receiversBefore(startup.Receiver)) == 0 || s.m.Transactions()[0].Receiver != startup.Receiver {
		t.Errorf("%+v does not hold %+v", s.m.Transactions(), startup)
	}
}

func TestPointsUnchangedBetweenPublications(t *testing.T) {
	s := newFixture(t, t, Spec{Threshold: defaultThreshold})
	s.recordAllImages()
	before, space := s.m.Points(), mustBytes(s.sys.Space(s.m.Space()))
	s.clock.advance(31 * time.Minute)
	s.writeRecords(100)
	_, err := s.m.RecordImages(t.Context(), Selection{Name: "A", Type: "*Q"})
	s.must(err)
	if s.m.Points() != before || !bytes.Equal(space, mustBytes(s.sys.Space(s.m.Space()))) {
		t.Errorf("%+v became %+v", before, s.m.Points())
	}
	if actual := s.marks().Restart.Time; !actual.After(before.Startup.Time) {
		t.Errorf("the startup mark itself stayed at %v", actual)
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
	s := newAgedFixture(t)
	s.must(s.sys.Remove(s.id(s.receiverHolding(s.marks().Media))))
	s.fill("B", 1)
	p := s.m.Points()
	if p.Media.Receiver != MissingReceiver || p.Media.Library != s.m.Library() {
		t.Errorf("%+v", p)
	}
	sent := s.messages("AMQ7462")
	if !strings.HasPrefix(sent[len(sent)-1].Tokens, MissingReceiver) || !strings.Contains(sent[len(sent)-1].Text, MissingReceiver) {
		t.Errorf("%+v", sent[len(sent)-1])
	}
	if content := mustBytes(s.sys.Space(s.m.Space())); !bytes.Equal(content[:10], bytes.Repeat([]byte{0x5C}, 10)) {
		t.Errorf("AMQJRNINF: %X", content)
	}
}

func TestPublishOldFormat(t *testing.T) {
	s := newFixture(t, t, Spec{OldMessages: true, Letter: 'B'})
	if s.m.Journal().Name != "AMQBJRN" || s.receivers()[0] != "AMQB000000" {
		t.Errorf("journal %s, receivers %q", s.m.Journal(), s.receivers())
	}
	for _, id := range []string{"AMQ7460", "AMQ7462"} {
		for _, m := range s.messages(id) {
			if strings.Contains(m.Text+m.Help+m.Tokens, "AMQB") || len(m.Tokens) != 17 {
				t.Errorf("%+v", m)
			}
		}
	}
}

// When the clock goes back, the older recovery point is still the one that comes first in
// the journal.
func TestClockGoesBack(t *testing.T) {
	s := defaultFixture(t)
	s.recordAllImages()
	media := s.marks().Media
	s.clock.advance(-time.Hour)
	s.fill("A", 2)
	marks, p := s.marks(), s.m.Points()
	if marks.Media != media || !marks.Restart.Time.Before(media.Time) {
		t.Fatalf("%+v", marks)
	}
	if content := mustBytes(s.sys.Space(s.m.Space())); !bytes.Equal(content, encodeJournalInfo(p.Media)) {
		t.Errorf("AMQJRNINF: %X, want %+v", content, p.Media)
	}
}

func TestEventRules(t *testing.T) {
	want := map[event][2]bool{ // checkpoint, publication
		onStart: {true, true}, onEnd: {true, false}, onInterval: {true, false}, onRecords: {true, false},
		onAutoChange: {true, true}, onAllImages: {true, true}, onSomeImages: {false, false}, onManualChange: {false, false},
	}
	for _, rule := range eventRules {
		if w, ok := want[rule.name]; !ok || w != [2]bool{rule.checkpoint, rule.publish} || rule.source == "" {
			t.Errorf("%+v", rule)
		}
		delete(want, rule.name)
	}
	if len(want) > 0 {
		t.Errorf("no rows for %v", want)
	}
}
