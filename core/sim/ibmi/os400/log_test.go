package os400

import (
	"errors"
	"syscall"
	"testing"

	"github.com/mqhk/mqhk/core/wal"
)

// crashBeforeBegun kills the writer after it has written to the next receiver but before
// it calls Log.Begun.
func crashBeforeBegun(fx *fixture) {
	fx.t.Helper()
	w := fx.w
	layout, err := w.log.Next(fx.t.Context())
	fx.must(err)
	fx.must(w.w.Rotate(fx.t.Context(), layout))
	_, err = w.w.Commit(fx.t.Context(), []byte("nobody was told where this is"))
	fx.must(err)
	fx.must(w.w.Abandon())
	fx.w = nil
	fx.disk.Kill()
	fx.sys, err = Open(fx.opts)
	fx.must(err)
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
		"IPL":            {func(fx *fixture) { fx.must(fx.sys.IPL(fx.t.Context())) }, "000000O 000001O 000002O 000003A"},
		"attach by name": {attachByName, "000000O 000001O 000002O 000009A"},
		"restore":        {deleteAndRestore, "000000O 000001O 000002O 100002A"},
	} {
		t.Run(name, func(t *testing.T) {
			fx := newFixture(t, JournalSpec{}, Settings{})
			fx.fill(1)
			crashBeforeBegun(fx)
			c.do(fx)
			fx.start()
			fx.must(fx.w.put("on"))
			fx.wantDirectory(c.want)
			if n, err := fx.w.read(); n != 5 || err != nil {
				t.Errorf("%d entries, %v", n, err)
			}
			if r := fx.receiver("AMQA000002"); r.First != 4 || r.Entries() == 0 {
				t.Errorf("%+v of %d", r.Status, r.First)
			}
		})
	}
}

func TestUnreportedStartOfAttachedReceiver(t *testing.T) {
	fx := newFixture(t, JournalSpec{}, Settings{})
	fx.fill(1)
	fx.stop()
	fx.must(fx.sys.IPL(t.Context()))
	w := &writer{sys: fx.sys}
	log, err := fx.sys.OpenJournal(jrn, w)
	fx.must(err)
	r, err := wal.NewReader(log.Open, log.Segments(), wal.ReadOptions{})
	fx.must(err)
	for err == nil {
		_, err = r.Next()
	}
	tail, _ := r.Tail()
	w.w, err = wal.Resume(fx.sys.Disk(), tail, wal.Options{})
	fx.must(err)
	layout, err := log.Next(t.Context())
	fx.must(err)
	fx.must(w.w.Rotate(t.Context(), layout))
	_, err = w.w.Commit(t.Context(), []byte("nobody was told where this is"))
	fx.must(err)
	fx.must(w.w.Abandon())
	fx.disk.Kill()
	fx.sys, err = Open(fx.opts)
	fx.must(err)
	fx.switchReceiver()
	fx.start()
	fx.must(fx.w.put("on"))
	fx.wantDirectory("000000O 000001O 000002O 000003A")
	if n, err := fx.w.read(); n != 5 || err != nil {
		t.Errorf("%d entries, %v", n, err)
	}
	if r := fx.receiver("AMQA000002"); r.Entries() != 1 || r.End == 0 {
		t.Errorf("%+v", r)
	}
}

func attachByName(fx *fixture) {
	fx.must(fx.sys.CreateReceiver(rcv("AMQA000009"), 64))
	fx.must(fx.sys.ChangeJournal(fx.t.Context(), jrn, Change{Receiver: "AMQA000009"}))
}

func deleteAndRestore(fx *fixture) {
	fx.must(fx.sys.CreateSaveFile(savf))
	fx.must(fx.sys.DeleteJournal(jrn))
	fx.wantEscape(fx.saveJournal(savf), "CPF3770")
	fx.must(fx.sys.CreateJournal(JournalSpec{ID: jrn, First: rcv("OTHER00000"), Threshold: 64}))
	fx.must(fx.saveJournal(savf))
	fx.must(fx.sys.DeleteJournal(jrn))
	fx.must(fx.sys.DeleteReceiver(fx.t.Context(), batchJob, rcv("OTHER00000"), ignoreInquiry))
	// The saved journal names a different last receiver; the receivers on the system take
	// precedence.
	fx.must(fx.sys.CreateReceiver(rcv("OTHER10000"), 64))
	fx.must(fx.restoreJournal(savf))
	fx.must(fx.sys.CreateReceiver(rcv("AMQA100002"), 64))
	fx.must(fx.sys.ChangeJournal(fx.t.Context(), jrn, Change{Receiver: "AMQA100002"}))
	fx.must(fx.delete("OTHER20000", ignoreInquiry))
}

// A receiver that cannot be started because the ASP is full is not attached, and neither
// it nor its predecessor can be deleted.
func TestPendingReceiverOnFullASP(t *testing.T) {
	fx := newFixture(t, JournalSpec{}, Settings{})
	fx.fill(1)
	fx.must(fx.sys.SetCapacity(fx.sys.Storage().Used))
	if err := fx.sys.ChangeJournal(t.Context(), jrn, Change{Receiver: "*GEN"}); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("got %v", err)
	}
	fx.wantDirectory("000000O 000001A")
	fx.wantEscape(fx.delete("AMQA000001", ignoreInquiry), "CPF7022")
	fx.wantEscape(fx.delete("AMQA000002", ignoreInquiry), "CPF7022")
	fx.wantEscape(fx.sys.Remove(rcv("AMQA000002")), "CPF7022")
	fx.must(fx.sys.SetCapacity(0))
	fx.must(fx.sys.CreateReceiver(rcv("AMQA000009"), 64))
	fx.must(fx.sys.ChangeJournal(t.Context(), jrn, Change{Receiver: "AMQA000009"}))
	fx.wantDirectory("000000O 000001O 000009A")
	if _, err := fx.sys.Receiver(rcv("AMQA000002")); err == nil {
		t.Error("superseded pending receiver still exists")
	}
	fx.must(fx.sys.CreateReceiver(rcv("AMQA000002"), 64)) // its file is gone too
	fx.must(fx.sys.ChangeJournal(t.Context(), jrn, Change{Receiver: "AMQA000002"}))
	fx.must(fx.w.put("on"))
	if n, err := fx.w.read(); n != 4 || err != nil {
		t.Errorf("%d entries, %v", n, err)
	}
}
