package qmgr

import (
	"errors"
	"slices"
	"testing"

	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
)

// These tests remove or damage journal receivers. The startup recovery point is the
// oldest journal entry that a restart needs; the engine calls it the restart point. The
// media recovery point is the oldest entry needed to recreate a damaged object.

// Restart and media recovery work without the receivers that precede both recovery
// points.
func TestOlderReceiversNotNeeded(t *testing.T) {
	fx := newMultiReceiverFixture(t)
	points := fx.manager.Points()
	for _, receiver := range fx.receiversBefore(points.Media.Receiver) {
		fx.must(fx.sys.Remove(fx.receiverID(receiver)))
	}
	want := fx.contents()
	fx.powerFail()
	if state := fx.manager.Status().State; state != string(Crashed) {
		t.Errorf("state after the crash = %s", state)
	}
	fx.start()
	if got := fx.contents(); len(got["A"]) != len(want["A"]) || len(got["B"]) != len(want["B"]) {
		t.Errorf("messages were lost")
	}
	fx.recoverAllQueues()
}

// If the receiver that holds the media recovery point is missing, restart works, but
// Recreate fails with AMQ7432 and the time of the needed entry until the receiver is
// restored.
func TestMediaReceiverMissing(t *testing.T) {
	fx := newMultiReceiverFixture(t)
	mediaPoint := fx.enginePoints().Media
	receiver := fx.receiverHolding(mediaPoint)
	restore := fx.saveAndRemove(receiver)
	fx.crash()
	fx.start()
	if p := fx.manager.Points(); p.Media.Receiver != MissingReceiver || p.Startup.Receiver == MissingReceiver {
		t.Errorf("published %+v; want only the media recovery receiver shown as missing", p)
	}
	i := slices.IndexFunc(fx.manager.Queues(), func(q Queue) bool { return q.MediaReceiver == MissingReceiver })
	queue := fx.manager.Queues()[i]
	fx.must(fx.manager.Damage(t.Context(), queue.Name))
	if len(fx.sentMessages("AMQ7472")) != 1 {
		t.Errorf("want exactly one AMQ7472 (object damaged)")
	}
	selection := Selection{Name: queue.Name, Type: "*LCLQ"}
	n, err := fx.manager.Recreate(t.Context(), selection)
	logErr := fx.wantUnavailable(err, receiver, queue.MediaTime)
	if n != 0 || logErr.Object.Name != queue.Name {
		t.Errorf("Recreate = %d, %v; want 0 objects and an error for the damaged queue", n, logErr)
	}
	restore()
	if n, err := fx.manager.Recreate(t.Context(), selection); n != 1 || err != nil {
		t.Errorf("after restoring the receiver: re-created %d, %v", n, err)
	}
	if sent := fx.sentMessages("AMQ7461"); len(sent) != 1 {
		t.Errorf("AMQ7461 (object re-created) messages = %+v, want one", sent)
	}
	if n, err := fx.manager.Recreate(t.Context(), selection); n != 0 || err != nil {
		t.Errorf("undamaged queue: re-created %d, %v", n, err)
	}
}

// If the receiver that holds the startup recovery point is missing, Start fails with
// AMQ7432 until the receiver is restored.
func TestStartupReceiverMissing(t *testing.T) {
	fx := newMultiReceiverFixture(t)
	// The open unit of work keeps the startup recovery point in the current receiver.
	fx.putInUnitOfWork(fx.begin("LONG"), "A", "keeps the startup mark")
	fx.fillReceivers("B", 2)
	startupPoint, want := fx.enginePoints().Restart, fx.contents()
	receiver := fx.receiverHolding(startupPoint)
	restore := fx.saveAndRemove(receiver)
	fx.powerFail()
	_, err := fx.manager.Start(t.Context())
	fx.wantUnavailable(err, receiver, startupPoint.Time)
	if state := fx.manager.Status().State; state != string(Crashed) {
		t.Errorf("state after the failed start = %s", state)
	}
	restore()
	fx.start()
	if got := fx.contents(); len(got["A"]) != len(want["A"]) || len(got["B"]) != len(want["B"]) {
		t.Errorf("messages were lost")
	}
	fx.recoverAllQueues()
}

// Restart opens exactly the receivers from the startup recovery point on.
func TestRestartOpensOnlyNeededReceivers(t *testing.T) {
	fx := newMultiReceiverFixture(t)
	needed := fx.receivers()[len(fx.receiversBefore(fx.receiverHolding(fx.enginePoints().Restart))):]
	fx.crash()
	fx.reopen()
	fx.tracer.reset()
	fx.start()
	opened := slices.Clone(fx.tracer.opened)
	slices.Sort(opened)
	if !slices.Equal(opened, needed) || len(needed) == len(fx.receivers()) {
		t.Errorf("opened %q, want %q", opened, needed)
	}
}

// If a damaged queue has uncommitted persistent work, restart must recover the queue, so
// it needs the receiver with the queue's media image.
func TestDamagedWithUncommittedWork(t *testing.T) {
	fx := newDefaultFixture(t)
	fx.put("A", sizedMessage(100))
	_, err := fx.manager.RecordImages(t.Context(), Selection{Name: "A", Type: "*Q"})
	fx.must(err)
	fx.fillReceivers("B", 3)
	u := fx.begin("PAYROLL")
	fx.putInUnitOfWork(u, "A", "uncommitted")
	fx.must(fx.manager.Damage(t.Context(), "A"))
	i := slices.IndexFunc(fx.manager.Queues(), func(q Queue) bool { return q.Name == "A" })
	receiver, media := fx.manager.Queues()[i].MediaReceiver, fx.manager.Queues()[i].MediaTime
	restore := fx.saveAndRemove(receiver)
	fx.powerFail()
	_, err = fx.manager.Start(t.Context())
	if logErr := fx.wantUnavailable(err, receiver, media); logErr.Object.Name != "A" {
		t.Errorf("error is for object %v", logErr.Object)
	}
	restore()
	restart := fx.start()
	if len(restart.Recovered) != 1 || len(fx.bodies("A")) != 1 || len(fx.sentMessages("AMQ7461")) != 1 {
		t.Errorf("restart = %+v, queue A has %d messages; want A re-created with its one committed message", restart, len(fx.bodies("A")))
	}
}

// A corrupt byte in a needed receiver makes Start fail with an error that names the
// receiver and the offset. A corrupt byte in any other receiver is harmless.
func TestCorruptByteInReceiver(t *testing.T) {
	fx := newMultiReceiverFixture(t)
	// The open unit of work keeps the startup recovery point in the current receiver.
	fx.putInUnitOfWork(fx.begin("LONG"), "A", "keeps the startup mark")
	fx.fillReceivers("B", 2)
	all := fx.receivers()
	needed, obsolete := all[len(all)-2], fx.receiversBefore(fx.manager.Points().Media.Receiver)[0]
	fx.powerFail()
	const offset = 8192 + 3000 // in the first record, after the 8192-byte file header
	flip := func(receiver string) (restore func()) {
		name := fx.sys.FileOf(fx.receiverID(receiver))
		content, err := fx.disk.Contents(name)
		fx.must(err)
		corrupted := slices.Clone(content)
		corrupted[offset] ^= 4
		fx.disk.Put(name, corrupted)
		return func() { fx.disk.Put(name, content) }
	}
	flip(obsolete)
	restore := flip(needed)
	_, err := fx.manager.Start(t.Context())
	logErr := fx.wantUnavailable(err, needed, anyEntryTime)
	var escape *os400.Error
	if errors.As(err, &escape); !slices.ContainsFunc(numbersIn(escape.Text), func(n int64) bool { return n == logErr.Offset }) ||
		logErr.Offset < 8192 || logErr.Offset > offset {
		t.Errorf("%q does not name offset %d", escape.Text, logErr.Offset)
	}
	restore()
	fx.start()
}

// Restart fails if a needed receiver is freed (its data was removed when it was saved) or
// partial (it was restored from a save made while it was still attached).
func TestFreedOrPartialReceiverFailsRestart(t *testing.T) {
	for _, c := range []struct {
		name    string
		corrupt func(fx *fixture, receiver string)
		status  os400.Status
	}{
		{"freed", func(fx *fixture, receiver string) {
			file := os400.ID{Library: "QGPL", Name: "FREED"}
			fx.must(fx.sys.CreateSaveFile(file))
			_, err := fx.sys.SaveReceivers(fx.manager.Library(), []string{receiver}, file, os400.SaveOptions{Free: true})
			fx.must(err)
		}, os400.Freed},
		{"partial", func(fx *fixture, receiver string) {
			fx.must(fx.sys.Remove(fx.receiverID(receiver)))
			_, err := fx.sys.RestoreReceivers([]string{receiver}, fx.manager.Library(), os400.ID{Library: "QGPL", Name: "EARLY"}, fx.manager.Library())
			fx.must(err)
			_, err = fx.sys.Associate(fx.manager.Journal())
			fx.must(err)
		}, os400.Partial},
	} {
		t.Run(c.name, func(t *testing.T) {
			fx := newDefaultFixture(t)
			fx.fillReceivers("A", 1)
			// A save of the receiver while it is still attached. The "partial" case
			// restores it.
			early := os400.ID{Library: "QGPL", Name: "EARLY"}
			receiver := fx.manager.Status().CurrLog
			fx.put("A", sizedMessage(5000))
			fx.must(fx.sys.CreateSaveFile(early))
			_, err := fx.sys.SaveReceivers(fx.manager.Library(), []string{receiver}, early, os400.SaveOptions{})
			fx.must(err)
			u := fx.begin("LONG")
			fx.putInUnitOfWork(u, "B", "keeps the mark") // While this unit of work is open, restart needs its receiver and all later ones.
			fx.fillReceivers("A", 2)
			fx.crash()
			c.corrupt(fx, receiver)
			r, err := fx.sys.Receiver(fx.receiverID(receiver))
			if err != nil || r.Status != c.status {
				t.Fatalf("receiver has the wrong status: %+v, %v", r, err)
			}
			_, err = fx.manager.Start(t.Context())
			fx.wantUnavailable(err, receiver, anyEntryTime)
		})
	}
}

// Receiver names wrap around from AMQA099999 to AMQA000000. Recovery must follow the
// order of attachment, not of the names.
func TestRecoveryAfterReceiverNamesWrap(t *testing.T) {
	fx := newFixture(t, t, Spec{FirstReceiver: "AMQA099998"})
	fx.fillReceivers("A", 3)
	fx.recordAllImages()
	fx.fillReceivers("B", 1)
	if all := fx.receivers(); !slices.Equal(all[:4], []string{"AMQA099998", "AMQA099999", "AMQA000000", "AMQA000001"}) {
		t.Fatalf("receivers: %q", all)
	}
	for _, receiver := range fx.receiversBefore(fx.manager.Points().Media.Receiver) {
		fx.must(fx.sys.Remove(fx.receiverID(receiver)))
	}
	fx.powerFail()
	fx.start()
	fx.recoverAllQueues()
}
