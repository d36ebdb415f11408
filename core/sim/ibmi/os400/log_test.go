package os400

import (
	"errors"
	"syscall"
	"testing"

	"github.com/mqhk/mqhk/core/wal"
)

// crashBeforeRecordStart simulates a crash in the middle of a receiver change. The
// journal's writer reserves the next receiver (which is then "pending") and writes one
// entry to it, but is killed before it reports this with Log.RecordStart. The system is
// then reopened.
func crashBeforeRecordStart(fx *fixture) {
	fx.t.Helper()
	w := fx.writer
	layout, err := w.log.NextSegment(fx.t.Context())
	fx.must(err)
	fx.must(w.wal.Rotate(fx.t.Context(), layout))
	_, err = w.wal.Commit(fx.t.Context(), []byte("nobody was told where this is"))
	fx.must(err)
	fx.must(w.wal.Abandon())
	fx.writer = nil
	fx.disk.Kill()
	fx.sys, err = Open(fx.opts)
	fx.must(err)
}

// A writer crashes after writing to the next receiver without telling the system.
// Whichever operation runs first afterwards must detect this, so that no entry is lost
// and the receiver is not attached twice. An IPL is a system restart. want lists each
// receiver's name, without the prefix AMQA, and its status.
func TestUnreportedStartOfPendingReceiver(t *testing.T) {
	for name, c := range map[string]struct {
		afterCrash func(*fixture)
		want       string
	}{
		"open the journal": {func(*fixture) {}, "000000:ONLINE 000001:ONLINE 000002:ATTACHED"},
		"change journal":   {(*fixture).switchReceiver, "000000:ONLINE 000001:ONLINE 000002:ONLINE 000003:ATTACHED"},
		"IPL":              {func(fx *fixture) { fx.must(fx.sys.IPL(fx.t.Context())) }, "000000:ONLINE 000001:ONLINE 000002:ONLINE 000003:ATTACHED"},
		"attach by name":   {attachByName, "000000:ONLINE 000001:ONLINE 000002:ONLINE 000009:ATTACHED"},
		"restore":          {deleteAndRestore, "000000:ONLINE 000001:ONLINE 000002:ONLINE 100002:ATTACHED"},
	} {
		t.Run(name, func(t *testing.T) {
			fx := newFixture(t, JournalSpec{}, Settings{})
			fx.writeReceivers(1)
			crashBeforeRecordStart(fx)
			c.afterCrash(fx)
			fx.startWriter()
			fx.must(fx.writer.put("on"))
			fx.wantDirectory(c.want)
			// Entries 1 to 3 are from writeReceivers, 4 is the unreported one, and 5 is
			// "on".
			if n, err := fx.writer.countReadable(); n != 5 || err != nil {
				t.Errorf("read %d entries, error %v; want 5 entries", n, err)
			}
			if r := fx.receiver("AMQA000002"); r.First != 4 || r.Entries() == 0 {
				t.Errorf("receiver has status %v and first sequence number %d; want entries from number 4 on", r.Status, r.First)
			}
		})
	}
}

// An IPL (system restart) attaches a receiver, and the next writer crashes after writing
// to it without telling the system. The entry must survive a later receiver change.
func TestUnreportedStartOfAttachedReceiver(t *testing.T) {
	fx := newFixture(t, JournalSpec{}, Settings{})
	fx.writeReceivers(1)
	fx.stopWriter()
	fx.must(fx.sys.IPL(t.Context()))
	// Start the next writer by hand: read the log to its end, resume there, and write to
	// the attached receiver without calling Log.RecordStart.
	w := &fakeWriter{sys: fx.sys}
	log, err := fx.sys.OpenJournal(testJournal, w)
	fx.must(err)
	r, err := wal.NewReader(log.Open, log.Segments(), wal.ReadOptions{})
	fx.must(err)
	for err == nil {
		_, err = r.Next()
	}
	tail, _ := r.Tail()
	w.wal, err = wal.Resume(fx.sys.Disk(), tail, wal.Options{})
	fx.must(err)
	layout, err := log.NextSegment(t.Context())
	fx.must(err)
	fx.must(w.wal.Rotate(t.Context(), layout))
	_, err = w.wal.Commit(t.Context(), []byte("nobody was told where this is"))
	fx.must(err)
	fx.must(w.wal.Abandon())
	fx.disk.Kill()
	fx.sys, err = Open(fx.opts)
	fx.must(err)
	fx.switchReceiver()
	fx.startWriter()
	fx.must(fx.writer.put("on"))
	fx.wantDirectory("000000:ONLINE 000001:ONLINE 000002:ONLINE 000003:ATTACHED")
	if n, err := fx.writer.countReadable(); n != 5 || err != nil {
		t.Errorf("read %d entries, error %v; want 5 entries", n, err)
	}
	if r := fx.receiver("AMQA000002"); r.Entries() != 1 || r.End == 0 {
		t.Errorf("receiver: %+v, want one entry and an end position", r)
	}
}

// attachByName creates the receiver AMQA000009 and attaches it.
func attachByName(fx *fixture) {
	fx.must(fx.sys.CreateReceiver(receiverID("AMQA000009"), 64))
	fx.must(fx.sys.ChangeJournal(fx.t.Context(), testJournal, Change{Receiver: "AMQA000009"}))
}

// deleteAndRestore deletes the journal and restores it from a save of another journal
// with the same name, whose receiver is OTHER00000. It then attaches AMQA100002.
func deleteAndRestore(fx *fixture) {
	fx.must(fx.sys.CreateSaveFile(testSaveFile))
	fx.must(fx.sys.DeleteJournal(testJournal))
	// there is no journal to save
	fx.wantEscape(fx.saveJournal(testSaveFile), "CPF3770")
	fx.must(fx.sys.CreateJournal(JournalSpec{ID: testJournal, First: receiverID("OTHER00000"), Threshold: 64}))
	fx.must(fx.saveJournal(testSaveFile))
	fx.must(fx.sys.DeleteJournal(testJournal))
	fx.must(fx.sys.DeleteReceiver(fx.t.Context(), batchJob, receiverID("OTHER00000"), ignoreInquiry))
	// The restore would attach OTHER10000 (see restoredName). That name is taken, so it
	// attaches OTHER20000. The AMQA receivers that are still on the system return to the
	// directory, although the saved journal did not have them.
	fx.must(fx.sys.CreateReceiver(receiverID("OTHER10000"), 64))
	fx.must(fx.restoreJournal(testSaveFile))
	fx.must(fx.sys.CreateReceiver(receiverID("AMQA100002"), 64))
	fx.must(fx.sys.ChangeJournal(fx.t.Context(), testJournal, Change{Receiver: "AMQA100002"}))
	fx.must(fx.delete("OTHER20000", ignoreInquiry))
}

// A receiver that has been reserved but cannot be written to, because the auxiliary
// storage pool (ASP) is full, is not attached. Neither it nor the receiver that is still
// attached can be deleted.
func TestPendingReceiverOnFullASP(t *testing.T) {
	fx := newFixture(t, JournalSpec{}, Settings{})
	fx.writeReceivers(1)
	fx.must(fx.sys.SetCapacity(fx.sys.Storage().Used))
	if err := fx.sys.ChangeJournal(t.Context(), testJournal, Change{Receiver: "*GEN"}); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("got %v, want ENOSPC", err)
	}
	fx.wantDirectory("000000:ONLINE 000001:ATTACHED")
	// CPF7022: the receiver is attached and cannot be deleted
	fx.wantEscape(fx.delete("AMQA000001", ignoreInquiry), "CPF7022")
	fx.wantEscape(fx.delete("AMQA000002", ignoreInquiry), "CPF7022")
	fx.wantEscape(fx.sys.Remove(receiverID("AMQA000002")), "CPF7022")
	// A capacity of 0 removes the limit.
	fx.must(fx.sys.SetCapacity(0))
	fx.must(fx.sys.CreateReceiver(receiverID("AMQA000009"), 64))
	fx.must(fx.sys.ChangeJournal(t.Context(), testJournal, Change{Receiver: "AMQA000009"}))
	fx.wantDirectory("000000:ONLINE 000001:ONLINE 000009:ATTACHED")
	if _, err := fx.sys.Receiver(receiverID("AMQA000002")); err == nil {
		t.Error("superseded pending receiver still exists")
	}
	fx.must(fx.sys.CreateReceiver(receiverID("AMQA000002"), 64)) // This succeeds only if the old receiver's file was removed too.
	fx.must(fx.sys.ChangeJournal(t.Context(), testJournal, Change{Receiver: "AMQA000002"}))
	fx.must(fx.writer.put("on"))
	if n, err := fx.writer.countReadable(); n != 4 || err != nil {
		t.Errorf("read %d entries, error %v; want 4 entries", n, err)
	}
}
