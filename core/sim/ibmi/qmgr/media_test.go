package qmgr

import (
	"slices"
	"testing"

	"github.com/mqhk/mqhk/core/sim/engine"
)

// Restart must recover a damaged queue manager object or catalogue, so it also needs the
// receiver with that object's image.
func TestStartRecoversManagerObjects(t *testing.T) {
	for _, object := range []string{"*MQM", "*CTLG"} {
		for _, end := range []string{"crash", "end"} {
			t.Run(object+" "+end, func(t *testing.T) {
				s := defaultFixture(t)
				obj, err := s.m.Engine().Object(managerObjectRef(object))
				s.must(err)
				receiver, media := s.receiverHolding(obj.Media), obj.Media.Time
				s.fill("A", 2)
				_, err = s.m.RecordImages(t.Context(), Selection{Name: "*ALL", Type: "*LCLQ"})
				s.must(err)
				s.fill("B", 1)
				s.must(s.m.Tick(t.Context()))
				s.must(s.m.Damage(t.Context(), object))
				if end == "crash" {
					s.powerFail()
				} else {
					s.must(s.m.End(t.Context(), EndOptions{Immediate: true}))
				}
				restore := s.saveAndRemove(receiver)
				_, err = s.m.Start(t.Context())
				logErr := s.wantUnavailable(err, receiver, media)
				if logErr.Object != managerObjectRef(object) || logErr.Purpose != engine.ForRebuild {
					t.Errorf("%+v", logErr)
				}
				restore()
				restart := s.start()
				if !slices.Equal(restart.Rebuilt, []engine.Ref{managerObjectRef(object)}) || len(restart.Damaged) != 0 || len(s.messages("AMQ7461")) != 1 {
					t.Errorf("%+v", restart)
				}
				s.recoverAllQueues()
			})
		}
	}
}

func managerObjectRef(object string) engine.Ref {
	if object == "*MQM" {
		return engine.Ref{Kind: kindManager, Name: "TEST"}
	}
	return engine.Ref{Kind: kindCatalogue, Name: catalogueName}
}

// RCRMQMOBJ recovers them without a restart.
func TestRecreateManagerObjects(t *testing.T) {
	s := defaultFixture(t)
	for _, object := range []string{"*MQM", "*ctlg"} {
		s.must(s.m.Damage(t.Context(), object))
	}
	if sent := s.messages("AMQ7472"); len(sent) != 2 || sent[0].Text != Damaged(managerObjectRef("*MQM")).Text {
		t.Errorf("%+v", sent)
	}
	if n, err := s.m.Recreate(t.Context(), Selection{Name: "*ALL", Type: "*MQM"}); n != 1 || err != nil {
		t.Errorf("re-created %d, %v", n, err)
	}
	if n, err := s.m.Recreate(t.Context(), Selection{Name: "*ALL", Type: "*ALL"}); n != 1 || err != nil {
		t.Errorf("re-created %d, %v", n, err)
	}
	if sent := s.messages("AMQ7461"); len(sent) != 2 || sent[1].Text != Recreated(managerObjectRef("*CTLG")).Text {
		t.Errorf("%+v", sent)
	}
}

func TestCountNonPersistent(t *testing.T) {
	s := defaultFixture(t)
	s.put("A", textMessage("kept"))
	s.put("A", engine.Message{Body: []byte("1")})
	s.put("B", engine.Message{Body: []byte("2")})
	if n := s.m.MemoryOnly(); n != 2 {
		t.Errorf("%d messages", n)
	}
	s.must(s.m.Damage(t.Context(), "B"))
	if n := s.m.MemoryOnly(); n != 1 {
		t.Errorf("%d messages, one queue damaged", n)
	}
	s.crash()
	if n := s.m.MemoryOnly(); n != 0 {
		t.Errorf("%d messages after the crash", n)
	}
	s.start()
	if got := s.bodies("A"); !slices.Equal(got, []string{"kept"}) {
		t.Errorf("%q", got)
	}
}
