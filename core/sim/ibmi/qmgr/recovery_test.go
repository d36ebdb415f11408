package qmgr

import (
	"errors"
	"slices"
	"testing"

	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
)

// Restart and media recovery work without the receivers before the older recovery point.
func TestOlderReceiversNotNeeded(t *testing.T) {
	s := newAgedFixture(t)
	points := s.m.Points()
	for _, receiver := range s.receiversBefore(points.Media.Receiver) {
		s.must(s.sys.Remove(s.id(receiver)))
	}
	want := s.contents()
	s.powerFail()
	if state := s.m.Status().State; state != string(Crashed) {
		t.Errorf("after the crash it is %s", state)
	}
	s.start()
	if got := s.contents(); len(got["A"]) != len(want["A"]) || len(got["B"]) != len(want["B"]) {
		t.Errorf("messages were lost")
	}
	s.recoverAllQueues()
}

// Without the media recovery receiver, restart works but RCRMQMOBJ fails with AMQ7432 and
// the entry's time, until the receiver is restored.
func TestMediaReceiverMissing(t *testing.T) {
	s := newAgedFixture(t)
	mark := s.marks().Media
	receiver := s.receiverHolding(mark)
	restore := s.saveAndRemove(receiver)
	s.crash()
	s.start()
	if p := s.m.Points(); p.Media.Receiver != MissingReceiver || p.Startup.Receiver == MissingReceiver {
		t.Errorf("published %+v", p)
	}
	i := slices.IndexFunc(s.m.Queues(), func(q Queue) bool { return q.MediaReceiver == MissingReceiver })
	queue := s.m.Queues()[i]
	s.must(s.m.Damage(t.Context(), queue.Name))
	if len(s.messages("AMQ7472")) != 1 {
		t.Errorf("no AMQ7472")
	}
	selection := Selection{Name: queue.Name, Type: "*LCLQ"}
	n, err := s.m.Recreate(t.Context(), selection)
	logErr := s.wantUnavailable(err, receiver, queue.MediaTime)
	if n != 0 || logErr.Object.Name != queue.Name {
		t.Errorf("re-created %d, %v", n, logErr)
	}
	restore()
	if n, err := s.m.Recreate(t.Context(), selection); n != 1 || err != nil {
		t.Errorf("after restoring the receiver: re-created %d, %v", n, err)
	}
	if sent := s.messages("AMQ7461"); len(sent) != 1 {
		t.Errorf("AMQ7461: %+v", sent)
	}
	if n, err := s.m.Recreate(t.Context(), selection); n != 0 || err != nil {
		t.Errorf("undamaged queue: re-created %d, %v", n, err)
	}
}

// Without the startup recovery receiver, STRMQM fails with AMQ7432 until it is restored.
func TestStartupReceiverMissing(t *testing.T) {
	s := newAgedFixture(t)
	s.unitPut(s.begin("LONG"), "A", "keeps the startup mark")
	s.fill("B", 2)
	mark, want := s.marks().Restart, s.contents()
	receiver := s.receiverHolding(mark)
	restore := s.saveAndRemove(receiver)
	s.powerFail()
	_, err := s.m.Start(t.Context())
	s.wantUnavailable(err, receiver, mark.Time)
	if state := s.m.Status().State; state != string(Crashed) {
		t.Errorf("state after the failed start = %s", state)
	}
	restore()
	s.start()
	if got := s.contents(); len(got["A"]) != len(want["A"]) || len(got["B"]) != len(want["B"]) {
		t.Errorf("messages were lost")
	}
	s.recoverAllQueues()
}

// Restart opens exactly the receivers from the startup recovery point on.
func TestRestartOpensOnlyNeededReceivers(t *testing.T) {
	s := newAgedFixture(t)
	needed := s.receivers()[len(s.receiversBefore(s.receiverHolding(s.marks().Restart))):]
	s.crash()
	s.reopen()
	s.tracer.reset()
	s.start()
	opened := slices.Clone(s.tracer.opened)
	slices.Sort(opened)
	if !slices.Equal(opened, needed) || len(needed) == len(s.receivers()) {
		t.Errorf("opened %q, want %q", opened, needed)
	}
}

// If a damaged queue has uncommitted persistent work, restart needs the receiver with its
// image.
func TestDamagedWithUncommittedWork(t *testing.T) {
	s := defaultFixture(t)
	s.put("A", sizedMessage(100))
	_, err := s.m.RecordImages(t.Context(), Selection{Name: "A", Type: "*Q"})
	s.must(err)
	s.fill("B", 3)
	u := s.begin("PAYROLL")
	s.unitPut(u, "A", "uncommitted")
	s.must(s.m.Damage(t.Context(), "A"))
	i := slices.IndexFunc(s.m.Queues(), func(q Queue) bool { return q.Name == "A" })
	receiver, media := s.m.Queues()[i].MediaReceiver, s.m.Queues()[i].MediaTime
	restore := s.saveAndRemove(receiver)
	s.powerFail()
	_, err = s.m.Start(t.Context())
	if logErr := s.wantUnavailable(err, receiver, media); logErr.Object.Name != "A" {
		t.Errorf("error is for object %v", logErr.Object)
	}
	restore()
	restart := s.start()
	if len(restart.Rebuilt) != 1 || len(s.bodies("A")) != 1 || len(s.messages("AMQ7461")) != 1 {
		t.Errorf("%+v, queue A has %d messages", restart, len(s.bodies("A")))
	}
}

// A corrupt byte in a needed receiver makes STRMQM fail, naming the receiver and offset.
// In any other receiver it is harmless.
func TestFlippedByte(t *testing.T) {
	s := newAgedFixture(t)
	s.unitPut(s.begin("LONG"), "A", "keeps the startup mark")
	s.fill("B", 2)
	all := s.receivers()
	needed, notNeeded := all[len(all)-2], s.receiversBefore(s.m.Points().Media.Receiver)[0]
	s.powerFail()
	const at = 8192 + 3000 // in the first record
	flip := func(receiver string) (restore func()) {
		name := s.sys.FileOf(s.id(receiver))
		content, err := s.disk.Contents(name)
		s.must(err)
		corrupted := slices.Clone(content)
		corrupted[at] ^= 4
		s.disk.Put(name, corrupted)
		return func() { s.disk.Put(name, content) }
	}
	flip(notNeeded)
	restore := flip(needed)
	_, err := s.m.Start(t.Context())
	logErr := s.wantUnavailable(err, needed, zeroTime)
	var escape *os400.Error
	if errors.As(err, &escape); !slices.ContainsFunc(numbersIn(escape.Text), func(n int64) bool { return n == logErr.Offset }) ||
		logErr.Offset < 8192 || logErr.Offset > at {
		t.Errorf("%q does not name offset %d", escape.Text, logErr.Offset)
	}
	restore()
	s.start()
}

// Restart fails if a needed receiver was freed, or restored from a save made while it was
// attached.
func TestFreedAndPartial(t *testing.T) {
	for _, c := range []struct {
		name    string
		corrupt func(s *fixture, receiver string)
		status  os400.Status
	}{
		{"freed", func(s *fixture, receiver string) {
			file := os400.ID{Library: "QGPL", Name: "FREED"}
			s.must(s.sys.CreateSaveFile(file))
			_, err := s.sys.SaveReceivers(s.m.Library(), []string{receiver}, file, os400.SaveOptions{Free: true})
			s.must(err)
		}, os400.Freed},
		{"partial", func(s *fixture, receiver string) {
			s.must(s.sys.Remove(s.id(receiver)))
			_, err := s.sys.RestoreReceivers([]string{receiver}, s.m.Library(), os400.ID{Library: "QGPL", Name: "EARLY"}, s.m.Library())
			s.must(err)
			_, err = s.sys.Associate(s.m.Journal())
			s.must(err)
		}, os400.Partial},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := defaultFixture(t)
			s.fill("A", 1)
			early := os400.ID{Library: "QGPL", Name: "EARLY"}
			receiver := s.m.Status().CurrLog
			s.put("A", sizedMessage(5000))
			s.must(s.sys.CreateSaveFile(early))
			_, err := s.sys.SaveReceivers(s.m.Library(), []string{receiver}, early, os400.SaveOptions{})
			s.must(err)
			u := s.begin("LONG")
			s.unitPut(u, "B", "keeps the mark") // makes all later receivers needed
			s.fill("A", 2)
			s.crash()
			c.corrupt(s, receiver)
			r, err := s.sys.Receiver(s.id(receiver))
			if err != nil || r.Status != c.status {
				t.Fatalf("%+v, %v", r, err)
			}
			_, err = s.m.Start(t.Context())
			s.wantUnavailable(err, receiver, zeroTime)
		})
	}
}

// When receiver names wrap around, journal order still applies.
func TestNamesWrap(t *testing.T) {
	s := newFixture(t, t, Spec{FirstReceiver: "AMQA099998"})
	s.fill("A", 3)
	s.recordAllImages()
	s.fill("B", 1)
	if all := s.receivers(); !slices.Equal(all[:4], []string{"AMQA099998", "AMQA099999", "AMQA000000", "AMQA000001"}) {
		t.Fatalf("%q", all)
	}
	for _, receiver := range s.receiversBefore(s.m.Points().Media.Receiver) {
		s.must(s.sys.Remove(s.id(receiver)))
	}
	s.powerFail()
	s.start()
	s.recoverAllQueues()
}
