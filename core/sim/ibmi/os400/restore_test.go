// This file tests restoring journal receivers from a save file (an IBM i archive file).
//
// A chain is an unbroken sequence of receivers, and a receiver is associated if it is
// part of one; see directory.go. The journal's writer stands in for the queue manager:
// its put method writes one entry with the given text. An IPL is a restart of the system.
//
// writeReceivers(n) creates n detached receivers with two entries each and writes one
// entry to the attached receiver, so 2n+1 entries in all. wantDirectory("000000:SAVED")
// expects the single receiver AMQA000000 with status SAVED. A FREED receiver has lost its
// entries to a save with the option Free, and a PARTIAL one was saved while still
// attached.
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

// directory.go describes receiver chains and associated receivers. In these tests,
// writeReceivers(n) creates n detached receivers with two entries each and writes one
// entry to the attached receiver. See fixture.directory for the notation of
// wantDirectory.

// restoreAll restores every receiver in the save file. It ignores CPF3773, which reports
// that some of the receivers already exist.
func (fx *fixture) restoreAll() {
	fx.t.Helper()
	var e *Error
	if err := fx.restore("AMQA*"); err != nil && (!errors.As(err, &e) || e.ID != "CPF3773") {
		fx.t.Fatal(err)
	}
}

// checkSingleChain checks that the journal's receivers form one unbroken chain, in the
// order in which they were attached.
func (fx *fixture) checkSingleChain() error {
	all := fx.sys.Receivers(testJournal)
	for i, r := range all {
		if !r.Associated || r.Number.Chain != all[0].Number.Chain {
			return fmt.Errorf("%s is in a chain of its own: %s", r.Name, fx.describeReceivers(all))
		}
		if i > 0 && (r.Attach.Before(all[i-1].Attach) || all[i-1].Next != r.ID || r.Previous != all[i-1].ID) {
			return fmt.Errorf("%s does not follow %s: %s", r.Name, all[i-1].Name, fx.describeReceivers(all))
		}
	}
	return fx.checkInvariants()
}

func (fx *fixture) describeReceivers(all []Receiver) (out string) {
	for _, r := range all {
		out += fmt.Sprintf("\n%s %v %s %d..%d, %s to %s, then %s", r.Name, r.Number, r.Status, r.Start, r.End,
			r.Attach.Format(time.TimeOnly), r.Detach.Format(time.TimeOnly), r.Next.Name)
	}
	return out
}

// An empty receiver has the same start position as the next one. Restoring it must not
// break the receiver chain.
func TestRestoreEmptyReceivers(t *testing.T) {
	for _, lost := range [][]string{
		{"AMQA000000"}, {"AMQA000001"}, {"AMQA000002"}, {"AMQA000003"}, {"AMQA000001", "AMQA000003"},
		{"AMQA000000", "AMQA000001", "AMQA000002", "AMQA000003"},
	} {
		t.Run(fmt.Sprint(lost), func(t *testing.T) {
			fx := newFixture(t, JournalSpec{}, Settings{})
			fx.writeReceivers(1)
			for range 3 {
				fx.switchReceiver() // the last one is attached and has no entries either
			}
			fx.must(fx.sys.CreateSaveFile(testSaveFile))
			_, err := fx.sys.SaveReceivers(library, []string{"AMQA*"}, testSaveFile, SaveOptions{})
			fx.must(err)
			for _, name := range lost {
				fx.must(fx.sys.Remove(receiverID(name)))
			}
			fx.restoreAll()
			fx.wantDirectory("000000:SAVED 000001:SAVED 000002:SAVED 000003:SAVED 000004:ATTACHED")
			fx.must(fx.checkSingleChain())
			fx.must(fx.writer.put("on"))
			if n, err := fx.writer.countReadable(); n != 4 || err != nil {
				t.Errorf("read %d entries, error %v; want 4 entries", n, err)
			}
		})
	}
}

// An IPL (system restart) detaches a receiver, but its end position is recorded only when
// the journal's writer next starts. A copy saved in between has no end position and must
// still rejoin the chain when restored.
func TestRestoreReceiverSavedBeforeRestart(t *testing.T) {
	for _, ipls := range []int{1, 2, 4} {
		for _, lost := range []string{"AMQA000001", "AMQA000000"} {
			t.Run(fmt.Sprintf("%d IPLs, %s lost", ipls, lost), func(t *testing.T) {
				fx := newFixture(t, JournalSpec{}, Settings{})
				fx.writeReceivers(1)
				fx.stopWriter()
				for range ipls {
					fx.must(fx.sys.IPL(t.Context()))
				}
				fx.must(fx.sys.CreateSaveFile(testSaveFile))
				n, err := fx.sys.SaveReceivers(library, []string{"AMQA*"}, testSaveFile, SaveOptions{})
				if n != ipls+2 || err != nil {
					t.Fatalf("%d receivers saved, error %v; want %d", n, err, ipls+2)
				}
				fx.startWriter()
				fx.must(fx.writer.put("on"))
				fx.must(fx.sys.Remove(receiverID(lost)))
				fx.restoreAll()
				fx.must(fx.checkSingleChain())
				if n, err := fx.writer.countReadable(); n != 4 || err != nil {
					t.Errorf("read %d entries, error %v; want 4 entries", n, err)
				}
				// AMQA000001 was attached until the first IPL and holds only the third
				// entry.
				if r := fx.receiver("AMQA000001"); r.End == 0 || r.First != 3 || r.Last != 3 {
					t.Errorf("receiver: %+v, want entries 3 to 3 and an end position", r)
				}
			})
		}
	}
}

// If the last receiver with entries is lost while the journal has no writer, the next
// writer reuses its log positions. When that receiver is restored, it must not join the
// chain or damage the new entries.
func TestRestoreReceiverLostBeforeRestart(t *testing.T) {
	fx := newFixture(t, JournalSpec{}, Settings{})
	fx.writeReceivers(2)
	fx.stopWriter()
	fx.must(fx.sys.IPL(t.Context()))
	fx.must(fx.sys.CreateSaveFile(testSaveFile))
	_, err := fx.sys.SaveReceivers(library, []string{"AMQA*"}, testSaveFile, SaveOptions{})
	fx.must(err)
	fx.must(fx.sys.Remove(receiverID("AMQA000002")))
	end := fx.receiver("AMQA000001").End
	fx.startWriter()
	fx.must(fx.writer.put("on"))
	if got := fx.receiver("AMQA000001").End; got != end {
		t.Errorf("end position changed from %s to %s", end, got)
	}
	fx.restoreAll()
	if n, err := fx.sys.Associate(testJournal); n != 0 || err != nil {
		t.Errorf("%d receivers associated, error %v; want none", n, err)
	}
	fx.must(fx.checkInvariants())
	if n, err := fx.writer.countReadable(); n != 5 || err != nil {
		t.Errorf("read %d entries, error %v; want 5 entries", n, err)
	}
	fx.reopen()
}

// After two IPLs in a row, the receiver attached by the first has been detached without
// ever being opened by a writer. It can be saved, freed and restored like any other.
func TestRestoreUnstartedReceiver(t *testing.T) {
	fx := newFixture(t, JournalSpec{}, Settings{})
	fx.writeReceivers(1)
	fx.stopWriter()
	fx.must(fx.sys.IPL(t.Context()))
	fx.must(fx.sys.IPL(t.Context()))
	fx.must(fx.sys.CreateSaveFile(testSaveFile))
	_, err := fx.sys.SaveReceivers(library, []string{"AMQA*"}, testSaveFile, SaveOptions{Free: true})
	fx.must(err)
	fx.wantDirectory("000000:FREED 000001:FREED 000002:FREED 000003:ATTACHED")
	fx.restoreAll()
	fx.wantDirectory("000000:SAVED 000001:SAVED 000002:SAVED 000003:ATTACHED")
	fx.must(fx.checkSingleChain())
	fx.reopen()
	fx.startWriter()
	fx.must(fx.writer.put("on"))
	if n, err := fx.writer.countReadable(); n != 4 || err != nil {
		t.Errorf("read %d entries, error %v; want 4 entries", n, err)
	}
	for _, name := range []string{"AMQA000000", "AMQA000001", "AMQA000002"} {
		fx.must(fx.delete(name, DeleteOptions{})) // Deleting an unsaved receiver would need an operator's reply, but these are saved.
	}
	fx.restoreAll()
	fx.must(fx.checkSingleChain())
}

// A restore replaces an existing receiver only with a more complete copy of the same
// receiver. Having the same name is not enough.
func TestCopiesOfOneReceiver(t *testing.T) {
	older, complete := ID{"QGPL", "OLDER"}, ID{"QGPL", "WHOLE"}
	prepare := func(t *testing.T) *fixture {
		fx := newFixture(t, JournalSpec{}, Settings{})
		fx.must(fx.sys.CreateSaveFile(older))
		fx.must(fx.sys.CreateSaveFile(complete))
		fx.writeReceivers(1)
		_, err := fx.sys.SaveReceivers(library, []string{"AMQA000001"}, older, SaveOptions{}) // saved while attached, so this copy is partial
		fx.must(err)
		fx.must(fx.writer.put("not in the older save"))
		fx.switchReceiver()
		fx.must(fx.writer.put("newest"))
		_, err = fx.sys.SaveReceivers(library, []string{"AMQA000001"}, complete, SaveOptions{Free: true})
		fx.must(err)
		fx.wantDirectory("000000:ONLINE 000001:FREED 000002:ATTACHED")
		return fx
	}
	restoreFrom := func(fx *fixture, file ID) error {
		_, err := fx.sys.RestoreReceivers([]string{"AMQA000001"}, library, file, library)
		return err
	}
	t.Run("complete copy replaces partial copy", func(t *testing.T) {
		fx := prepare(t)
		fx.must(restoreFrom(fx, older))
		fx.wantDirectory("000000:ONLINE 000001:PARTIAL 000002:ATTACHED")
		if r := fx.receiver("AMQA000001"); r.Associated || r.Entries() != 1 {
			t.Errorf("restored partial receiver: %+v", r)
		}
		fx.wantEscape(restoreFrom(fx, older), "CPF3773")
		fx.must(restoreFrom(fx, complete))
		fx.wantDirectory("000000:ONLINE 000001:SAVED 000002:ATTACHED")
		fx.must(fx.checkSingleChain())
		if n, err := fx.writer.countReadable(); n != 5 || err != nil {
			t.Errorf("read %d entries, error %v; want 5 entries", n, err)
		}
	})
	t.Run("partial copy does not replace complete copy", func(t *testing.T) {
		fx := prepare(t)
		fx.must(restoreFrom(fx, complete))
		fx.wantEscape(restoreFrom(fx, older), "CPF3773")
		fx.wantDirectory("000000:ONLINE 000001:SAVED 000002:ATTACHED")
		fx.must(fx.checkSingleChain())
	})
	t.Run("different receiver with the same name", func(t *testing.T) {
		fx := prepare(t)
		err := fx.sys.update(func(st *state) error {
			r := st.receivers.get(receiverID("AMQA000001"))
			r.Attach = r.Attach.Add(-time.Second)
			st.receivers.put(r)
			return nil
		})
		fx.must(err)
		fx.wantEscape(restoreFrom(fx, complete), "CPF3773")
		fx.wantDirectory("000000:ONLINE 000001:FREED 000002:ATTACHED")
	})
}

// writeRandomHistory creates a random mix of receivers: with entries, empty, and never
// opened by a writer.
func (fx *fixture) writeRandomHistory(rt *rapid.T) {
	fx.startWriter()
	for range rapid.IntRange(1, 12).Draw(rt, "steps") {
		switch rapid.IntRange(0, 4).Draw(rt, "step") {
		case 0, 1:
			fx.must(fx.writer.put("entry"))
		case 2, 3:
			fx.switchReceiver()
		case 4:
			fx.stopWriter()
			for range rapid.IntRange(0, 3).Draw(rt, "IPLs") {
				fx.must(fx.sys.IPL(fx.t.Context()))
			}
			fx.startWriter()
			if rapid.Bool().Draw(rt, "first entry") {
				fx.must(fx.writer.put("first"))
			}
		}
		if rapid.Bool().Draw(rt, "advance the clock") {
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
		fx.must(fx.sys.CreateSaveFile(testSaveFile))
		fx.writeRandomHistory(rt)
		entries, err := fx.writer.countReadable()
		fx.must(err)
		// The writer may be stopped during the save.
		if rapid.Bool().Draw(rt, "writer stopped") {
			fx.stopWriter()
			for range rapid.IntRange(0, 3).Draw(rt, "IPLs") {
				fx.must(fx.sys.IPL(fx.t.Context()))
			}
		}
		before := fx.sys.Receivers(testJournal)
		_, err = fx.sys.SaveReceivers(library, []string{"AMQA*"}, testSaveFile, SaveOptions{Free: rapid.Bool().Draw(rt, "free")})
		fx.must(err)
		startBeforeRestore := fx.writer == nil && rapid.Bool().Draw(rt, "start before the restore") && !slices.ContainsFunc(fx.sys.Receivers(testJournal), isFreed)
		if startBeforeRestore {
			fx.startWriter()
		}
		for _, r := range before[:len(before)-1] {
			if rapid.Bool().Draw(rt, "lost") {
				fx.must(fx.sys.Remove(r.ID))
			}
		}
		fx.restoreAll()
		if err := fx.checkSingleChain(); err != nil {
			rt.Fatal(err)
		}
		if fx.writer == nil {
			fx.startWriter()
		}
		if err := fx.checkSingleChain(); err != nil {
			rt.Fatal("after starting the writer: ", err)
		}
		if n, err := fx.writer.countReadable(); n != entries || err != nil {
			rt.Fatalf("%d entries of %d, %v: %s", n, entries, err, fx.describeReceivers(fx.sys.Receivers(testJournal)))
		}
		for i, r := range fx.sys.Receivers(testJournal)[:len(before)] {
			if r.ID != before[i].ID {
				rt.Fatalf("got receiver %s, want %s", r.Name, before[i].Name)
			}
		}
	})
}

func isFreed(r Receiver) bool { return r.Status == Freed }
