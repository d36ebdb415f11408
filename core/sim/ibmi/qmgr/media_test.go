package qmgr

import (
	"errors"
	"slices"
	"testing"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
)

// Restart must recover a damaged queue manager object (*MQM) or object catalogue (*CTLG),
// so it also needs the receiver with that object's media image. The test records new
// images only of the local queues (*LCLQ), so that this image stays in an old receiver,
// and then removes that receiver.
func TestStartRecoversManagerObjects(t *testing.T) {
	for _, object := range []string{"*MQM", "*CTLG"} {
		for _, stopMethod := range []string{"crash", "end"} {
			t.Run(object+" "+stopMethod, func(t *testing.T) {
				fx := newDefaultFixture(t)
				obj, err := fx.manager.Engine().Object(managerObjectRef(object))
				fx.must(err)
				receiver, imageTime := fx.receiverHolding(obj.Media), obj.Media.Time
				fx.fillReceivers("A", 2)
				_, err = fx.manager.RecordImages(t.Context(), Selection{Name: "*ALL", Type: "*LCLQ"})
				fx.must(err)
				fx.fillReceivers("B", 1)
				fx.must(fx.manager.Tick(t.Context()))
				fx.must(fx.manager.Damage(t.Context(), object))
				if stopMethod == "crash" {
					fx.powerFail()
				} else {
					fx.must(fx.manager.End(t.Context(), EndOptions{Immediate: true}))
				}
				restore := fx.saveAndRemove(receiver)
				_, err = fx.manager.Start(t.Context())
				logErr := fx.wantUnavailable(err, receiver, imageTime)
				if logErr.Object != managerObjectRef(object) || logErr.Purpose != engine.ForMediaRecovery {
					t.Errorf("log error names the wrong object or purpose: %+v", logErr)
				}
				restore()
				restart := fx.start()
				if !slices.Equal(restart.Recovered, []engine.Ref{managerObjectRef(object)}) || len(restart.Damaged) != 0 || len(fx.sentMessages("AMQ7461")) != 1 {
					t.Errorf("restart = %+v; want only the damaged object re-created, and one AMQ7461 that reports it", restart)
				}
				fx.recoverAllQueues()
			})
		}
	}
}

// managerObjectRef returns the queue manager object for "*MQM" and the object catalogue
// for any other type.
func managerObjectRef(object string) engine.Ref {
	if object == "*MQM" {
		return engine.Ref{Kind: kindManager, Name: "TEST"}
	}
	return engine.Ref{Kind: kindCatalogue, Name: catalogueName}
}

// Recreate recovers a damaged queue manager object (*MQM) or catalogue (*CTLG) without a
// restart. AMQ7472 reports each damaged object, and AMQ7461 each re-created one.
func TestRecreateManagerObjects(t *testing.T) {
	fx := newDefaultFixture(t)
	for _, object := range []string{"*MQM", "*ctlg"} {
		fx.must(fx.manager.Damage(t.Context(), object))
	}
	if sent := fx.sentMessages("AMQ7472"); len(sent) != 2 || sent[0].Text != DamagedMessage(managerObjectRef("*MQM")).Text {
		t.Errorf("AMQ7472 messages: %+v", sent)
	}
	if n, err := fx.manager.Recreate(t.Context(), Selection{Name: "*ALL", Type: "*MQM"}); n != 1 || err != nil {
		t.Errorf("Recreate of *MQM = %d, %v; want 1 object", n, err)
	}
	if n, err := fx.manager.Recreate(t.Context(), Selection{Name: "*ALL", Type: "*ALL"}); n != 1 || err != nil {
		t.Errorf("Recreate of the remaining objects = %d, %v; want 1 object", n, err)
	}
	if sent := fx.sentMessages("AMQ7461"); len(sent) != 2 || sent[1].Text != RecreatedMessage(managerObjectRef("*CTLG")).Text {
		t.Errorf("AMQ7461 messages: %+v", sent)
	}
}

func TestCountNonPersistent(t *testing.T) {
	fx := newDefaultFixture(t)
	fx.put("A", textMessage("kept"))
	fx.put("A", engine.Message{Body: []byte("1")})
	fx.put("B", engine.Message{Body: []byte("2")})
	if n := fx.manager.CountNonPersistent(); n != 2 {
		t.Errorf("%d non-persistent messages, want 2", n)
	}
	fx.must(fx.manager.Damage(t.Context(), "B"))
	if n := fx.manager.CountNonPersistent(); n != 1 {
		t.Errorf("%d non-persistent messages with queue B damaged, want 1", n)
	}
	fx.crash()
	if n := fx.manager.CountNonPersistent(); n != 0 {
		t.Errorf("%d non-persistent messages after the crash, want 0", n)
	}
	fx.start()
	if got := fx.bodies("A"); !slices.Equal(got, []string{"kept"}) {
		t.Errorf("messages on A after the restart: %q", got)
	}
}

// The media image of a queue that holds many messages spans several receivers.
func TestImageSpansReceivers(t *testing.T) {
	fx := newDefaultFixture(t)
	fx.fillReceivers("A", 5)
	receiversBefore, messagesBefore := len(fx.receivers()), len(fx.sentMessages("AMQ7460"))
	fx.recordAllImages()
	if n := len(fx.receivers()); n < receiversBefore+4 {
		t.Errorf("image of five receivers of messages filled only %d receivers", n-receiversBefore)
	}
	if n := len(fx.sentMessages("AMQ7460")) - messagesBefore; n != 1 {
		t.Errorf("the message with the recovery points (AMQ7460) was sent %d times, want 1", n)
	}
	for _, receiver := range fx.receiversBefore(fx.manager.Points().Media.Receiver) {
		fx.must(fx.sys.Remove(fx.receiverID(receiver)))
	}
	fx.recoverAllQueues()
	fx.powerFail()
	fx.start()
	fx.checkEntryCounts()
}

// RecordImages returns the number of objects that match the name and type. Besides the
// system queues, the fixture has queues A and B, the queue manager object and the
// catalogue.
func TestRecordImagesSelection(t *testing.T) {
	fx := newDefaultFixture(t)
	for _, c := range []struct {
		name, kind string
		want       int
		err        error
	}{
		{"*ALL", "*ALL", len(systemQueues) + 4, nil},
		{"*ALL", "*Q", len(systemQueues) + 2, nil},
		{"*ALL", "*MQM", 1, nil},
		{"*ALL", "*CTLG", 1, nil},
		{"SYSTEM.*", "*LCLQ", len(systemQueues), nil},
		{"*ALL", "*TOPIC", 0, nil},
		{"B", "*Q", 1, nil},
		{"C", "*Q", 0, engine.ErrNoObject},
		{"C*", "*Q", 0, nil},
		{"A", "*NONSENSE", 0, ErrSelection},
		{"", "*ALL", 0, ErrSelection},
	} {
		n, err := fx.manager.RecordImages(t.Context(), Selection{Name: c.name, Type: c.kind})
		if n != c.want || !errors.Is(err, c.err) || (err == nil) != (c.err == nil) {
			t.Errorf("OBJ(%s) OBJTYPE(%s): got %d, %v; want %d, %v", c.name, c.kind, n, err, c.want, c.err)
		}
	}
	fx.must(fx.manager.Damage(t.Context(), "A"))
	n, err := fx.manager.RecordImages(t.Context(), Selection{Name: "*ALL", Type: "*ALL", Checkpoint: true})
	var damaged *DamagedError
	if n != len(systemQueues)+3 || !errors.Is(err, engine.ErrDamaged) || !errors.As(err, &damaged) ||
		len(damaged.Objects) != 1 || err.Error() != "recording media images: A *LCLQ: the object is damaged" {
		t.Errorf("with queue A damaged: got %d, %v; want images of all other objects and a DamagedError for A", n, err)
	}
}
