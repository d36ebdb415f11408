package os400

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// restoreAll restores every receiver in the save file, skipping those that exist.
func (b *fixture) restoreAll() {
	b.t.Helper()
	var e *Error
	if err := b.restore("AMQA*"); err != nil && (!errors.As(err, &e) || e.ID != "CPF3773") {
		b.t.Fatal(err)
	}
}

// checkSingleChain checks that the directory is one valid chain in attach order.
func (b *fixture) checkSingleChain() error {
	all := b.sys.Receivers(jrn)
	for i, r := range all {
		if !r.Associated || r.Number.Chain != all[0].Number.Chain {
			return fmt.Errorf("%s is in a chain of its own: %s", r.Name, b.listing(all))
		}
		if i > 0 && (r.Attach.Before(all[i-1].Attach) || all[i-1].Next != r.ID || r.Previous != all[i-1].ID) {
			return fmt.Errorf("%s does not follow %s: %s", r.Name, all[i-1].Name, b.listing(all))
		}
	}
	return b.checkInvariants()
}

func (b *fixture) listing(all []Receiver) (out string) {
	for _, r := range all {
		out += fmt.Sprintf("\n%s %v %s %d..%d, %s to %s, then %s", r.Name, r.Number, r.Status, r.Start, r.End,
			r.Attach.Format(time.TimeOnly), r.Detach.Format(time.TimeOnly), r.Next.Name)
	}
	return out
}

// An empty receiver starts where its successor starts. Restoring it must not break the
// chain.
func TestRestoreWithoutEntries(t *testing.T) {
	for _, lost := range [][]string{
		{"AMQA000000"}, {"AMQA000001"}, {"AMQA000002"}, {"AMQA000003"}, {"AMQA000001", "AMQA000003"},
		{"AMQA000000", "AMQA000001", "AMQA000002", "AMQA000003"},
	} {
		t.Run(fmt.Sprint(lost), func(t *testing.T) {
			b := newFixture(t, JournalSpec{}, Settings{})
			b.fill(1)
			for range 3 {
				b.switchReceiver() // the last one is attached and has no entries either
			}
			b.must(b.sys.CreateSaveFile(savf))
			_, err := b.sys.SaveReceivers(library, []string{"AMQA*"}, savf, SaveOptions{})
			b.must(err)
			for _, name := range lost {
				b.must(b.sys.Remove(rcv(name)))
			}
			b.restoreAll()
			b.wantDirectory("000000S 000001S 000002S 000003S 000004A")
			b.must(b.checkSingleChain())
			b.must(b.w.put("on"))
			if n, err := b.w.read(); n != 4 || err != nil {
				t.Errorf("%d entries, %v", n, err)
			}
		})
	}
}

// A receiver saved between an IPL and STRMQM has no end position yet.
func TestRestoreReceiverSavedBeforeRestart(t *testing.T) {
	for _, ipls := range []int{1, 2, 4} {
		for _, lost := range []string{"AMQA000001", "AMQA000000"} {
			t.Run(fmt.Sprint(ipls, lost), func(t *testing.T) {
				b := newFixture(t, JournalSpec{}, Settings{})
				b.fill(1)
				b.stop()
				for range ipls {
					b.must(b.sys.IPL(t.Context()))
				}
				b.must(b.sys.CreateSaveFile(savf))
				n, err := b.sys.SaveReceivers(library, []string{"AMQA*"}, savf, SaveOptions{})
				if n != ipls+2 || err != nil {
					t.Fatalf("%d saved, %v", n, err)
				}
				b.start()
				b.must(b.w.put("on"))
				b.must(b.sys.Remove(rcv(lost)))
				b.restoreAll()
				b.must(b.checkSingleChain())
				if n, err := b.w.read(); n != 4 || err != nil {
					t.Errorf("%d entries, %v", n, err)
				}
				if r := b.receiver("AMQA000001"); r.End == 0 || r.First != 3 || r.Last != 3 {
					t.Errorf("%+v", r)
				}
			})
		}
	}
}

// If a receiver is lost while there is no writer, the log restarts at its position. When
// restored, the receiver must not join or damage the new log.
func TestRestoreReceiverLostBeforeRestart(t *testing.T) {
	b := newFixture(t, JournalSpec{}, Settings{})
	b.fill(2)
	b.stop()
	b.must(b.sys.IPL(t.Context()))
	b.must(b.sys.CreateSaveFile(savf))
	_, err := b.sys.SaveReceivers(library, []string{"AMQA*"}, savf, SaveOptions{})
	b.must(err)
	b.must(b.sys.Remove(rcv("AMQA000002")))
	end := b.receiver("AMQA000001").End
	b.start()
	b.must(b.w.put("on"))
	if got := b.receiver("AMQA000001").End; got != end {
		t.Errorf("end position changed from %s to %s", end, got)
	}
	b.restoreAll()
	if n, err := b.sys.Associate(jrn); n != 0 || err != nil {
		t.Errorf("%d associated, %v", n, err)
	}
	b.must(b.checkInvariants())
	if n, err := b.w.read(); n != 5 || err != nil {
		t.Errorf("%d entries, %v", n, err)
	}
	b.reopen()
}

// A second IPL detaches a receiver that was never started. It can be saved, freed and
// restored like any other.
func TestRestoreUnstartedReceiver(t *testing.T) {
	b := newFixture(t, JournalSpec{}, Settings{})
	b.fill(1)
	b.stop()
	b.must(b.sys.IPL(t.Context()))
	b.must(b.sys.IPL(t.Context()))
	b.must(b.sys.CreateSaveFile(savf))
	_, err := b.sys.SaveReceivers(library, []string{"AMQA*"}, savf, SaveOptions{Free: true})
	b.must(err)
	b.wantDirectory("000000F 000001F 000002F 000003A")
	b.restoreAll()
	b.wantDirectory("000000S 000001S 000002S 000003A")
	b.must(b.checkSingleChain())
	b.reopen()
	b.start()
	b.must(b.w.put("on"))
	if n, err := b.w.read(); n != 4 || err != nil {
		t.Errorf("%d entries, %v", n, err)
	}
	for _, name := range []string{"AMQA000000", "AMQA000001", "AMQA000002"} {
		b.must(b.delete(name, DeleteOptions{})) // saved, so no inquiry
	}
	b.restoreAll()
	b.must(b.checkSingleChain())
}

// Whether a copy replaces a receiver depends on its content, not its name.
func TestCopiesOfOneReceiver(t *testing.T) {
	older, complete := ID{"QGPL", "OLDER"}, ID{"QGPL", "WHOLE"}
	prepare := func(t *testing.T) *fixture {
		b := newFixture(t, JournalSpec{}, Settings{})
		b.must(b.sys.CreateSaveFile(older))
		b.must(b.sys.CreateSaveFile(complete))
		b.fill(1)
		_, err := b.sys.SaveReceivers(library, []string{"AMQA000001"}, older, SaveOptions{}) // it is attached
		b.must(err)
		b.must(b.w.put("not in the older save"))
		b.switchReceiver()
		b.must(b.w.put("newest"))
		_, err = b.sys.SaveReceivers(library, []string{"AMQA000001"}, complete, SaveOptions{Free: true})
		b.must(err)
		b.wantDirectory("000000O 000001F 000002A")
		return b
	}
	restoreFrom := func(b *fixture, file ID) error {
		_, err := b.sys.RestoreReceivers([]string{"AMQA000001"}, library, file, library)
		return err
	}
	t.Run("complete copy replaces partial copy", func(t *testing.T) {
		b := prepare(t)
		b.must(restoreFrom(b, older))
		b.wantDirectory("000000O 000001P 000002A")
		if r := b.receiver("AMQA000001"); r.Associated || r.Entries() != 1 {
			t.Errorf("%+v", r)
		}
		b.wantEscape(restoreFrom(b, older), "CPF3773")
		b.must(restoreFrom(b, complete))
		b.wantDirectory("000000O 000001S 000002A")
		b.must(b.checkSingleChain())
		if n, err := b.w.read(); n != 5 || err != nil {
			t.Errorf("%d entries, %v", n, err)
		}
	})
	t.Run("partial copy does not replace complete copy", func(t *testing.T) {
		b := prepare(t)
		b.must(restoreFrom(b, complete))
		b.wantEscape(restoreFrom(b, older), "CPF3773")
		b.wantDirectory("000000O 000001S 000002A")
		b.must(b.checkSingleChain())
	})
	t.Run("different receiver with the same name", func(t *testing.T) {
		b := prepare(t)
		err := b.sys.change(func(st *state) error {
			r := st.receivers.get(rcv("AMQA000001"))
			r.Attach = r.Attach.Add(-time.Second)
			st.receivers.put(r)
			return nil
		})
		b.must(err)
		b.wantEscape(restoreFrom(b, complete), "CPF3773")
		b.wantDirectory("000000O 000001F 000002A")
	})
}

// writeRandomHistory creates a random mix of filled, empty and unstarted receivers.
func (b *fixture) writeRandomHistory(rt *rapid.T) {
	b.start()
	for range rapid.IntRange(1, 12).Draw(rt, "steps") {
		switch rapid.IntRange(0, 4).Draw(rt, "step") {
		case 0, 1:
			b.must(b.w.put("entry"))
		case 2, 3:
			b.switchReceiver()
		case 4:
			b.stop()
			for range rapid.IntRange(0, 3).Draw(rt, "IPLs") {
				b.must(b.sys.IPL(b.t.Context()))
			}
			b.start()
			if rapid.Bool().Draw(rt, "first entry") {
				b.must(b.w.put("first"))
			}
		}
		if rapid.Bool().Draw(rt, "later") {
			b.now = b.now.Add(time.Second)
		}
	}
}

// Restoring a complete save in one command yields a single chain, whenever the save was
// made and whichever receivers were lost.
func TestRestoreRebuildsChain(t *testing.T) {
	testrun.Checks(t, 20, 300)
	rapid.Check(t, func(rt *rapid.T) {
		b := newFixture(t, JournalSpec{}, Settings{})
		b.must(b.sys.CreateSaveFile(savf))
		b.writeRandomHistory(rt)
		entries, err := b.w.read()
		b.must(err)
		// The queue manager may be down during the save.
		if rapid.Bool().Draw(rt, "down") {
			b.stop()
			for range rapid.IntRange(0, 3).Draw(rt, "IPLs") {
				b.must(b.sys.IPL(b.t.Context()))
			}
		}
		before := b.sys.Receivers(jrn)
		_, err = b.sys.SaveReceivers(library, []string{"AMQA*"}, savf, SaveOptions{Free: rapid.Bool().Draw(rt, "free")})
		b.must(err)
		startFirst := b.w == nil && rapid.Bool().Draw(rt, "start first") && !slices.ContainsFunc(b.sys.Receivers(jrn), isFreed)
		if startFirst {
			b.start()
		}
		for _, r := range before[:len(before)-1] {
			if rapid.Bool().Draw(rt, "gone") {
				b.must(b.sys.Remove(r.ID))
			}
		}
		b.restoreAll()
		if err := b.checkSingleChain(); err != nil {
			rt.Fatal(err)
		}
		if b.w == nil {
			b.start()
		}
		if err := b.checkSingleChain(); err != nil {
			rt.Fatal("started: ", err)
		}
		if n, err := b.w.read(); n != entries || err != nil {
			rt.Fatalf("%d entries of %d, %v: %s", n, entries, err, b.listing(b.sys.Receivers(jrn)))
		}
		for i, r := range b.sys.Receivers(jrn)[:len(before)] {
			if r.ID != before[i].ID {
				rt.Fatalf("got receiver %s, want %s", r.Name, before[i].Name)
			}
		}
	})
}

func isFreed(r Receiver) bool { return r.Status == Freed }
