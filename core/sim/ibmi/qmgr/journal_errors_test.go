package qmgr

import (
	"errors"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
)

// newDamagedFixture returns a fixture in which queue A is damaged. Its media image is in
// the receiver named first, and second is the next receiver; media recovery needs both.
//
// All receivers were saved twice: to the save file early while second was still attached,
// so that this copy is incomplete, and to the save file late after both were detached.
func newDamagedFixture(t *testing.T) (fx *fixture, late, early os400.ID, first, second string) {
	t.Helper()
	fx = newDefaultFixture(t)
	fx.put("A", sizedMessage(100))
	_, err := fx.manager.RecordImages(t.Context(), Selection{Name: "A", Type: "*Q"})
	fx.must(err)
	first = fx.manager.Status().CurrLog
	fx.fillReceivers("B", 1)
	second = fx.manager.Status().CurrLog
	// A save file is an IBM i object that holds saved copies of other objects.
	late, early = os400.ID{Library: "QGPL", Name: "LATE"}, os400.ID{Library: "QGPL", Name: "EARLY"}
	save := func(file os400.ID) {
		fx.must(fx.sys.CreateSaveFile(file))
		_, err = fx.sys.SaveReceivers(fx.manager.Library(), []string{"*ALL"}, file, os400.SaveOptions{})
		fx.must(err)
	}
	save(early)
	fx.fillReceivers("B", 2)
	save(late)
	fx.must(fx.manager.Damage(t.Context(), "A"))
	return fx, late, early, first, second
}

// When media recovery cannot read a receiver, which breaks the chain of receivers, the
// error AMQ7432 names the oldest unreadable receiver and the reason. See
// newDamagedFixture for the receivers "first" and "second" and the save files.
func TestChainBreak(t *testing.T) {
	type savedFixture struct {
		*fixture
		late, early os400.ID
	}
	restore := func(fx savedFixture, file os400.ID, receiver string) {
		_, err := fx.sys.RestoreReceivers([]string{receiver}, fx.manager.Library(), file, fx.manager.Library())
		fx.must(err)
	}
	for _, c := range []struct {
		name       string
		breakChain func(fx savedFixture, first, second string)
		wantSecond bool // the error names the second receiver instead of the first
		wantDetail string
	}{
		{"both receivers are deleted", func(fx savedFixture, first, second string) {
			fx.must(fx.sys.Remove(fx.receiverID(second)))
			fx.must(fx.sys.Remove(fx.receiverID(first)))
		}, false, "is not on the system"},
		{"second receiver is deleted", func(fx savedFixture, _, second string) {
			fx.must(fx.sys.Remove(fx.receiverID(second)))
		}, true, "is not on the system"},
		{"first receiver is restored but second is deleted", func(fx savedFixture, first, second string) {
			fx.must(fx.sys.Remove(fx.receiverID(second)))
			fx.must(fx.sys.Remove(fx.receiverID(first)))
			restore(fx, fx.late, first)
		}, true, "is not on the system"},
		{"second receiver is restored from an incomplete save", func(fx savedFixture, first, second string) {
			fx.must(fx.sys.Remove(fx.receiverID(second)))
			fx.must(fx.sys.Remove(fx.receiverID(first)))
			restore(fx, fx.early, second)
			restore(fx, fx.late, first)
		}, true, "is PARTIAL"},
		{"receivers are restored oldest first and not associated", func(fx savedFixture, first, second string) {
			fx.must(fx.sys.Remove(fx.receiverID(second)))
			fx.must(fx.sys.Remove(fx.receiverID(first)))
			restore(fx, fx.late, first)
			restore(fx, fx.late, second)
		}, false, "is not associated with its journal"},
		{"second receiver is marked as damaged", func(fx savedFixture, _, second string) {
			fx.must(fx.sys.MarkDamaged(fx.receiverID(second)))
		}, true, "is marked as damaged (CPF8136)"},
		{"file of the second receiver is deleted", func(fx savedFixture, _, second string) {
			fx.must(fx.disk.Remove(fx.sys.FileOf(fx.receiverID(second))))
		}, true, "has no data on the disk"},
		{"a bit is flipped in the second receiver", func(fx savedFixture, _, second string) {
			name := fx.sys.FileOf(fx.receiverID(second))
			content, err := fx.disk.Contents(name)
			fx.must(err)
			// Flip a bit in the first record, which follows the 8192-byte file header.
			content[8192+3000] ^= 4
			fx.disk.Put(name, content)
		}, true, "is damaged at byte 8192 of its file"},
	} {
		t.Run(c.name, func(t *testing.T) {
			fx, late, early, first, second := newDamagedFixture(t)
			c.breakChain(savedFixture{fx, late, early}, first, second)
			reported, other := first, second
			if c.wantSecond {
				reported, other = second, first
			}
			_, err := fx.manager.Recreate(t.Context(), Selection{Name: "A", Type: "*Q"})
			fx.wantUnavailable(err, reported, anyEntryTime)
			var escape *os400.Error
			errors.As(err, &escape)
			if escape.Object.Name != reported || !strings.Contains(escape.Text, "receiver "+reported+" in library QMTEST "+c.wantDetail) ||
				strings.Contains(escape.Text, other) {
				t.Errorf("AMQ7432 text = %q, want it to name only %s and to say %q", escape.Text, reported, c.wantDetail)
			}
		})
	}
}

// An empty receiver has the same start position as the receiver after it. If that next
// receiver is unreadable, AMQ7432 must name it and not the empty receiver.
func TestChainBreakAfterEmptyReceiver(t *testing.T) {
	fx := newDefaultFixture(t)
	fx.put("A", sizedMessage(100))
	_, err := fx.manager.RecordImages(t.Context(), Selection{Name: "A", Type: "*Q"})
	fx.must(err)
	for range 3 {
		// *GEN attaches a new receiver. Nothing is written in between, so the detached
		// ones stay empty.
		fx.must(fx.sys.ChangeJournal(t.Context(), fx.manager.Journal(), os400.Change{Receiver: "*GEN"}))
	}
	next := fx.manager.Status().CurrLog
	fx.fillReceivers("B", 1)
	fx.must(fx.manager.Damage(t.Context(), "A"))
	if all := fx.sys.Receivers(fx.manager.Journal()); all[len(all)-3].Entries() != 0 || all[len(all)-2].Name != next {
		t.Fatalf("want an empty receiver before the damaged one: %+v", all)
	}
	fx.must(fx.sys.MarkDamaged(fx.receiverID(next)))
	_, err = fx.manager.Recreate(t.Context(), Selection{Name: "A", Type: "*Q"})
	fx.wantUnavailable(err, next, anyEntryTime)
	if !strings.Contains(err.Error(), "marked as damaged") {
		t.Error(err)
	}
	fx.must(fx.sys.Remove(fx.receiverID(next)))
	_, err = fx.manager.Recreate(t.Context(), Selection{Name: "A", Type: "*Q"})
	fx.wantUnavailable(err, next, anyEntryTime)
	if !strings.Contains(err.Error(), "not on the system") {
		t.Error(err)
	}
}

// A restored receiver is usable only if it is associated with its journal, that is,
// listed in the journal's directory. Restoring receivers oldest first leaves one of them
// unassociated. Media recovery works again once Associate has added it.
func TestChainBreakRepaired(t *testing.T) {
	fx, late, _, first, second := newDamagedFixture(t)
	for _, receiver := range []string{second, first} {
		fx.must(fx.sys.Remove(fx.receiverID(receiver)))
	}
	for _, receiver := range []string{first, second} {
		_, err := fx.sys.RestoreReceivers([]string{receiver}, fx.manager.Library(), late, fx.manager.Library())
		fx.must(err)
	}
	if n, err := fx.sys.Associate(fx.manager.Journal()); n != 1 || err != nil {
		t.Fatalf("Associate = %d, %v; want 1 receiver", n, err)
	}
	if n, err := fx.manager.Recreate(t.Context(), Selection{Name: "A", Type: "*Q"}); n != 1 || err != nil {
		t.Errorf("Recreate = %d, %v; want 1 object", n, err)
	}
}
