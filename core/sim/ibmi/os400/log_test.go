package os400

import (
	"errors"
	"syscall"
	"testing"

	"github.com/mqhk/mqhk/core/wal"
)

// crashBeforeBegun kills the writer after it has written to the next receiver but before
// it calls Log.Begun.
func crashBeforeBegun(b *fixture) {
	b.t.Helper()
	w := b.w
	layout, err := w.log.Next(b.t.Context())
	b.must(err)
	b.must(w.w.Rotate(b.t.Context(), layout))
	_, err = w.w.Commit(b.t.Context(), []byte("nobody was told where this is"))
	b.must(err)
	b.must(w.w.Abandon())
	b.w = nil
	b.disk.Kill()
	b.sys, err = Open(b.opts)
	b.must(err)
}

// Whichever operation comes first detects the started receiver: no entry is lost and the
// receiver is not attached twice.
func TestUnreportedStartOfPendingReceiver(t *testing.T) {
	for name, c := range map[string]struct {
		do   func(*fixture)
		want string
	}{
		"start":          {func(*fixture) {}, "000000O 000001O 000002A"},
		"change journal": {(*fixture).switchReceiver, "000000O 000001O 000002O 000003A"},
		"IPL":            {func(b *fixture) { b.must(b.sys.IPL(b.t.Context())) }, "000000O 000001O 000002O 000003A"},
		"attach by name": {attachByName, "000000O 000001O 000002O 000009A"},
		"restore":        {deleteAndRestore, "000000O 000001O 000002O 100002A"},
	} {
		t.Run(name, func(t *testing.T) {
			b := newFixture(t, JournalSpec{}, Settings{})
			b.fill(1)
			crashBeforeBegun(b)
			c.do(b)
			b.start()
			b.must(b.w.put("on"))
			b.wantDirectory(c.want)
			if n, err := b.w.read(); n != 5 || err != nil {
				t.Errorf("%d entries, %v", n, err)
			}
			if r := b.receiver("AMQA000002"); r.First != 4 || r.Entries() == 0 {
				t.Errorf("%+v of %d", r.Status, r.First)
			}
		})
	}
}

func TestUnreportedStartOfAttachedReceiver(t *testing.T) {
	b := newFixture(t, JournalSpec{}, Settings{})
	b.fill(1)
	b.stop()
	b.must(b.sys.IPL(t.Context()))
	w := &writer{sys: b.sys}
	log, err := b.sys.OpenJournal(jrn, w)
	b.must(err)
	r, err := wal.NewReader(log.Open, log.Segments(), wal.ReadOptions{})
	b.must(err)
	for err == nil {
		_, err = r.Next()
	}
	tail, _ := r.Tail()
	w.w, err = wal.Resume(b.sys.Disk(), tail, wal.Options{})
	b.must(err)
	layout, err := log.Next(t.Context())
	b.must(err)
	b.must(w.w.Rotate(t.Context(), layout))
	_, err = w.w.Commit(t.Context(), []byte("nobody was told where this is"))
	b.must(err)
	b.must(w.w.Abandon())
	b.disk.Kill()
	b.sys, err = Open(b.opts)
	b.must(err)
	b.switchReceiver()
	b.start()
	b.must(b.w.put("on"))
	b.wantDirectory("000000O 000001O 000002O 000003A")
	if n, err := b.w.read(); n != 5 || err != nil {
		t.Errorf("%d entries, %v", n, err)
	}
	if r := b.receiver("AMQA000002"); r.Entries() != 1 || r.End == 0 {
		t.Errorf("%+v", r)
	}
}

func attachByName(b *fixture) {
	b.must(b.sys.CreateReceiver(rcv("AMQA000009"), 64))
	b.must(b.sys.ChangeJournal(b.t.Context(), jrn, Change{Receiver: "AMQA000009"}))
}

func deleteAndRestore(b *fixture) {
	b.must(b.sys.CreateSaveFile(savf))
	b.must(b.sys.DeleteJournal(jrn))
	b.wantEscape(b.saveJournal(savf), "CPF3770")
	b.must(b.sys.CreateJournal(JournalSpec{ID: jrn, First: rcv("OTHER00000"), Threshold: 64}))
	b.must(b.saveJournal(savf))
	b.must(b.sys.DeleteJournal(jrn))
	b.must(b.sys.DeleteReceiver(b.t.Context(), batchJob, rcv("OTHER00000"), ignoreInquiry))
	// The saved journal names a different last receiver; the receivers on the system take
	// precedence.
	b.must(b.sys.CreateReceiver(rcv("OTHER10000"), 64))
	b.must(b.restoreJournal(savf))
	b.must(b.sys.CreateReceiver(rcv("AMQA100002"), 64))
	b.must(b.sys.ChangeJournal(b.t.Context(), jrn, Change{Receiver: "AMQA100002"}))
	b.must(b.delete("OTHER20000", ignoreInquiry))
}

// A receiver that cannot be started because the ASP is full is not attached, and neither
// it nor its predecessor can be deleted.
func TestPendingReceiverOnFullASP(t *testing.T) {
	b := newFixture(t, JournalSpec{}, Settings{})
	b.fill(1)
	b.must(b.sys.SetCapacity(b.sys.Storage().Used))
	if err := b.sys.ChangeJournal(t.Context(), jrn, Change{Receiver: "*GEN"}); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("got %v", err)
	}
	b.wantDirectory("000000O 000001A")
	b.wantEscape(b.delete("AMQA000001", ignoreInquiry), "CPF7022")
	b.wantEscape(b.delete("AMQA000002", ignoreInquiry), "CPF7022")
	b.wantEscape(b.sys.Remove(rcv("AMQA000002")), "CPF7022")
	b.must(b.sys.SetCapacity(0))
	b.must(b.sys.CreateReceiver(rcv("AMQA000009"), 64))
	b.must(b.sys.ChangeJournal(t.Context(), jrn, Change{Receiver: "AMQA000009"}))
	b.wantDirectory("000000O 000001O 000009A")
	if _, err := b.sys.Receiver(rcv("AMQA000002")); err == nil {
		t.Error("superseded pending receiver still exists")
	}
	b.must(b.sys.CreateReceiver(rcv("AMQA000002"), 64)) // its file is gone too
	b.must(b.sys.ChangeJournal(t.Context(), jrn, Change{Receiver: "AMQA000002"}))
	b.must(b.w.put("on"))
	if n, err := b.w.read(); n != 4 || err != nil {
		t.Errorf("%d entries, %v", n, err)
	}
}
