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
func (fx *fixture) restoreAll() {
	fx.t.Helper()
	var e *Error
	if err := fx.restore("AMQA*"); err != nil && (!errors.As(err, &e) || e.ID != "CPF3773") {
		fx.t.Fatal(err)
	}
}

// checkSingleChain checks that the directory is one valid chain in attach order.
func (fx *fixture) checkSingleChain() error {
	all := fx.sys.Receivers(jrn)
	for i, r := range all {
		if !r.Associated || r.Number.Chain != all[0].Number.Chain {
			return fmt.Errorf("%s is in a chain of its own: %s", r.Name, fx.listing(all))
		}
		if i > 0 && (r.Attach.Before(all[i-1].Attach) || all[i-1].Next != r.ID || r.Previous != all[i-1].ID) {
			return fmt.Errorf("%s does not follow %s: %s", r.Name, all[i-1].Name, fx.listing(all))
		}
	}
	return fx.checkInvariants()
}

func (fx *fixture) listing(all []Receiver) (out string) {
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
			fx := newFixture(t, JournalSpec{}, Settings{})
			fx.fill(1)
			for range 3 {
				fx.switchReceiver() // the last one is attached and has no entries either
			}
			fx.must(fx.sys.CreateSaveFile(savf))
			_, err := fx.sys.SaveReceivers(library, []string{"AMQA*"}, savf, SaveOptions{})
			fx.must(err)
			for _, name := range lost {
				fx.must(fx.sys.Remove(rcv(name)))
			}
			fx.restoreAll()
			fx.wantDirectory("000000S 000001S 000002S 000003S 000004A")
			fx.must(fx.checkSingleChain())
			fx.must(fx.w.put("on"))
			if n, err := fx.w.read(); n != 4 || err != nil {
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
				fx := newFixture(t, JournalSpec{}, Settings{})
				fx.fill(1)
				fx.stop()
				for range ipls {
					fx.must(fx.sys.IPL(t.Context()))
				}
				fx.must(fx.sys.CreateSaveFile(savf))
				n, err := fx.sys.SaveReceivers(library, []string{"AMQA*"}, savf, SaveOptions{})
				if n != ipls+2 || err != nil {
					t.Fatalf("%d saved, %v", n, err)
				}
				fx.start()
				fx.must(fx.w.put("on"))
				fx.must(fx.sys.Remove(rcv(lost)))
				fx.restoreAll()
				fx.must(fx.checkSingleChain())
				if n, err := fx.w.read(); n != 4 || err != nil {
					t.Errorf("%d entries, %v", n, err)
				}
				if r := fx.receiver("AMQA000001"); r.End == 0 || r.First != 3 || r.Last != 3 {
					t.Errorf("%+v", r)
				}
			})
		}
	}
}

// If a receiver is lost while there is no writer, the log restarts at its position. When
// restored, the receiver must not join or damage the new log.
func TestRestoreReceiverLostBeforeRestart(t *testing.T) {
	fx := newFixture(t, JournalSpec{}, Settings{})
	fx.fill(2)
	fx.stop()
	fx.must(fx.sys.IPL(t.Context()))
	fx.must(fx.sys.CreateSaveFile(savf))
	_, err := fx.sys.SaveReceivers(library, []string{"AMQA*"}, savf, SaveOptions{})
	fx.must(err)
	fx.must(fx.sys.Remove(rcv("AMQA000002")))
	end := fx.receiver("AMQA000001").End
	fx.start()
	fx.must(fx.w.put("on"))
	if got := fx.receiver("AMQA000001").End; got != end {
		t.Errorf("end position changed from %s to %s", end, got)
	}
	fx.restoreAll()
	if n, err := fx.sys.Associate(jrn); n != 0 || err != nil {
		t.Errorf("%d associated, %v", n, err)
	}
	fx.must(fx.checkInvariants())
	if n, err := fx.w.read(); n != 5 || err != nil {
		t.Errorf("%d entries, %v", n, err)
	}
	fx.reopen()
}

// A second IPL detaches a receiver that was never started. It can be saved, freed and
// restored like any other.
func TestRestoreUnstartedReceiver(t *testing.T) {
	fx := newFixture(t, JournalSpec{}, Settings{})
	fx.fill(1)
	fx.stop()
	fx.must(fx.sys.IPL(t.Context()))
	fx.must(fx.sys.IPL(t.Context()))
	fx.must(fx.sys.CreateSaveFile(savf))
	_, err := fx.sys.SaveReceivers(library, []string{"AMQA*"}, savf, SaveOptions{Free: true})
	fx.must(err)
	fx.wantDirectory("000000F 000001F 000002F 000003A")
	fx.restoreAll()
	fx.wantDirectory("000000S 000001S 000002S 000003A")
	fx.must(fx.checkSingleChain())
	fx.reopen()
	fx.start()
	fx.must(fx.w.put("on"))
	if n, err := fx.w.read(); n != 4 || err != nil {
		t.Errorf("%d entries, %v", n, err)
	}
	for _, name := range []string{"AMQA000000", "AMQA000001", "AMQA000002"} {
		fx.must(fx.delete(name, DeleteOptions{})) // saved, so no inquiry
	}
	fx.restoreAll()
	fx.must(fx.checkSingleChain())
}

// Whether a copy replaces a receiver depends on its content, not its name.
func TestCopiesOfOneReceiver(t *testing.T) {
	older, complete := ID{"QGPL", "OLDER"}, ID{"QGPL", "WHOLE"}
	prepare := func(t *testing.T) *fixture {
		fx := newFixture(t, JournalSpec{}, Settings{})
		fx.must(fx.sys.CreateSaveFile(older))
		fx.must(fx.sys.CreateSaveFile(complete))
		fx.fill(1)
		_, err := fx.sys.SaveReceivers(library, []string{"AMQA000001"}, older, SaveOptions{}) // it is attached
		fx.must(err)
		fx.must(fx.w.put("not in the older save"))
		fx.switchReceiver()
		fx.must(fx.w.put("newest"))
		_, err = fx.sys.SaveReceivers(library, []string{"AMQA000001"}, complete, SaveOptions{Free: true})
		fx.must(err)
		fx.wantDirectory("000000O 000001F 000002A")
		return fx
	}
	restoreFrom := func(fx *fixture, file ID) error {
		_, err := fx.sys.RestoreReceivers([]string{"AMQA000001"}, library, file, library)
		return err
	}
	t.Run("complete copy replaces partial copy", func(t *testing.T) {
		fx := prepare(t)
		fx.must(restoreFrom(fx, older))
		fx.wantDirectory("000000O 000001P 000002A")
		if r := fx.receiver("AMQA000001"); r.Associated || r.Entries() != 1 {
			t.Errorf("%+v", r)
		}
		fx.wantEscape(restoreFrom(fx, older), "CPF3773")
		fx.must(restoreFrom(fx, complete))
		fx.wantDirectory("000000O 000001S 000002A")
		fx.must(fx.checkSingleChain())
		if n, err := fx.w.read(); n != 5 || err != nil {
			t.Errorf("%d entries, %v", n, err)
		}
	})
	t.Run("partial copy does not replace complete copy", func(t *testing.T) {
		fx := prepare(t)
		fx.must(restoreFrom(fx, complete))
		fx.wantEscape(restoreFrom(fx, older), "CPF3773")
		fx.wantDirectory("000000O 000001S 000002A")
		fx.must(fx.checkSingleChain())
	})
	t.Run("different receiver with the same name", func(t *testing.T) {
		fx := prepare(t)
		err := fx.sys.change(func(st *state) error {
			r := st.receivers.get(rcv("AMQA000001"))
			r.Attach = r.Attach.Add(-time.Second)
			st.receivers.put(r)
			return nil
		})
		fx.must(err)
		fx.wantEscape(restoreFrom(fx, complete), "CPF3773")
		fx.wantDirectory("000000O 000001F 000002A")
	})
}

// writeRandomHistory creates a random mix of filled, empty and unstarted receivers.
func (fx *fixture) writeRandomHistory(rt *rapid.T) {
	fx.start()
	for range rapid.IntRange(1, 12).Draw(rt, "steps") {
		switch rapid.IntRange(0, 4).Draw(rt, "step") {
		case 0, 1:
			fx.must(fx.w.put("entry"))
		case 2, 3:
			fx.switchReceiver()
		case 4:
			fx.stop()
			for range rapid.IntRange(0, 3).Draw(rt, "IPLs") {
				fx.must(fx.sys.IPL(fx.t.Context()))
			}
			fx.start()
			if rapid.Bool().Draw(rt, "first entry") {
				fx.must(fx.w.put("first"))
			}
		}
		if rapid.Bool().Draw(rt, "later") {
			fx.now = fx.now.Add(time.Second)
		}
	}
}

// Restoring a complete save in one command yields a single chain, whenever the save was
// made and whichever receivers were lost.
func TestRestoreRebuildsChain(t *testing.T) {
	testrun.Checks(t, 20, 300)
	rapid.Check(t, func(rt *rapid.T) {
		fx := newFixture(t, JournalSpec{}, Settings{})
		fx.must(fx.sys.CreateSaveFile(savf))
		fx.writeRandomHistory(rt)
		entries, err := fx.w.read()
		fx.must(err)
		// The queue manager may be down during the save.
		if rapid.Bool().Draw(rt, "down") {
			fx.stop()
			for range rapid.IntRange(0, 3).Draw(rt, "IPLs") {
				fx.must(fx.sys.IPL(fx.t.Context()))
			}
		}
		before := fx.sys.Receivers(jrn)
		_, err = fx.sys.SaveReceivers(library, []string{"AMQA*"}, savf, SaveOptions{Free: rapid.Bool().Draw(rt, "free")})
		fx.must(err)
		startFirst := fx.w == nil && rapid.Bool().Draw(rt, "start first") && !slices.ContainsFunc(fx.sys.Receivers(jrn), isFreed)
		if startFirst {
			fx.start()
		}
		for _, r := range before[:len(before)-1] {
			if rapid.Bool().Draw(rt, "gone") {
				fx.must(fx.sys.Remove(r.ID))
			}
		}
		fx.restoreAll()
		if err := fx.checkSingleChain(); err != nil {
			rt.Fatal(err)
		}
		if fx.w == nil {
			fx.start()
		}
		if err := fx.checkSingleChain(); err != nil {
			rt.Fatal("started: ", err)
		}
		if n, err := fx.w.read(); n != entries || err != nil {
			rt.Fatalf("%d entries of %d, %v: %s", n, entries, err, fx.listing(fx.sys.Receivers(jrn)))
		}
		for i, r := range fx.sys.Receivers(jrn)[:len(before)] {
			if r.ID != before[i].ID {
				rt.Fatalf("got receiver %s, want %s", r.Name, before[i].Name)
			}
		}
	})
}

func isFreed(r Receiver) bool { return r.Status == Freed }
