package os400

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"strings"
	"syscall"
	"testing"
	"time"
)

// newSavedFixture returns a fixture with n detached receivers and the attached one saved
// to savf.
func newSavedFixture(t *testing.T, n int, o SaveOptions) *fixture {
	t.Helper()
	b := newFixture(t, JournalSpec{}, Settings{})
	b.fill(n)
	b.must(b.sys.CreateSaveFile(savf))
	got, err := b.sys.SaveReceivers(library, []string{"AMQA*"}, savf, o)
	b.must(err)
	if got != n+1 {
		t.Fatalf("%d saved, want %d", got, n+1)
	}
	return b
}

func (b *fixture) restore(names ...string) error {
	_, err := b.sys.RestoreReceivers(names, library, savf, library)
	return err
}

func (b *fixture) saveJournal(file ID) error {
	_, err := b.sys.SaveObjects(library, []string{jrn.Name}, ObjectTypes{Journals: true}, file, SaveOptions{})
	return err
}

func (b *fixture) restoreJournal(file ID) error {
	_, err := b.sys.RestoreObjects([]string{jrn.Name}, ObjectTypes{Journals: true}, library, file, library)
	return err
}

func TestSave(t *testing.T) {
	b := newSavedFixture(t, 2, SaveOptions{})
	b.wantDirectory("000000S 000001S 000002A")
	if r := b.receiver("AMQA000000"); r.Save.IsZero() || r.Save.Nanosecond() != 0 {
		t.Errorf("%+v", r)
	}
	_, err := b.sys.SaveReceivers(library, []string{"AMQA000000"}, savf, SaveOptions{})
	b.wantEscape(err, "CPA4067")
	_, err = b.sys.SaveReceivers(library, []string{"X*"}, savf, SaveOptions{Clear: true})
	b.wantEscape(err, "CPF3770")
	_, err = b.sys.SaveReceivers(library, []string{"AMQA*"}, ID{"QGPL", "NONE"}, SaveOptions{})
	b.wantEscape(err, "CPF9801")
	b.must(b.delete("AMQA000000", DeleteOptions{})) // saved, so no inquiry
	f, err := b.sys.SaveFile(savf)
	b.must(err)
	if f.Library != library || len(f.Objects) != 3 || f.Objects[0].Receiver.Status != Online || f.Objects[2].Receiver.Status != Attached {
		t.Errorf("%+v", f)
	}
	b.wantEscape(b.sys.CreateSaveFile(savf), "CPF7010")
	if all := b.sys.SaveFiles("QGPL"); len(all) != 1 || all[0].ID != savf {
		t.Errorf("%+v", all)
	}
	b.must(b.sys.DeleteSaveFile(savf))
	b.wantEscape(b.sys.DeleteSaveFile(savf), "CPF2105")
}

func TestFreedStorage(t *testing.T) {
	b := newSavedFixture(t, 2, SaveOptions{Free: true})
	b.wantDirectory("000000F 000001F 000002A")
	r := b.receiver("AMQA000000")
	if _, err := b.w.log.Open(b.sys.FileOf(r.ID)); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("got %v", err)
	}
	if _, err := b.sys.CountEntries(r.ID); err == nil {
		t.Error("counting a freed receiver succeeded")
	}
	if _, ok := b.sys.Holding(jrn, r.Start); ok || r.Size != 0 {
		t.Errorf("freed receiver still has data: %+v", r)
	}
	b.reopen()
	_, err := b.sys.SaveReceivers(library, []string{"AMQA000000"}, savf, SaveOptions{Clear: true})
	b.wantEscape(err, "CPF3770")
	b.must(b.restore("AMQA000000"))
	b.must(b.restore("AMQA000001"))
	b.wantDirectory("000000S 000001S 000002A")
	b.start()
	if n, err := b.w.read(); n != 5 || err != nil {
		t.Errorf("%d entries, %v", n, err)
	}
}

// Receivers restored newest first join the chain at once. Restored oldest first, they
// must be associated.
func TestRestoreOrder(t *testing.T) {
	deleteOldestThree := func(t *testing.T) *fixture {
		b := newSavedFixture(t, 4, SaveOptions{})
		for _, name := range []string{"AMQA000000", "AMQA000001", "AMQA000002"} {
			b.must(b.delete(name, DeleteOptions{}))
		}
		return b
	}
	checkComplete := func(b *fixture) {
		b.t.Helper()
		b.wantDirectory("000000S 000001S 000002S 000003S 000004A")
		for i, r := range b.sys.Receivers(jrn) {
			if !r.Associated || r.Number != (Number{0, i + 1}) {
				b.t.Errorf("%+v", r)
			}
		}
		if n, err := b.w.read(); n != 9 || err != nil {
			b.t.Errorf("%d entries, %v", n, err)
		}
		b.reopen()
		b.wantDirectory("000000S 000001S 000002S 000003S 000004A")
	}
	t.Run("newest first", func(t *testing.T) {
		b := deleteOldestThree(t)
		for _, name := range []string{"AMQA000002", "AMQA000001", "AMQA000000"} {
			b.must(b.restore(name))
		}
		checkComplete(b)
	})
	t.Run("in one command", func(t *testing.T) {
		b := deleteOldestThree(t)
		b.wantEscape(b.restore("AMQA*"), "CPF3773") // two receivers still exist
		checkComplete(b)
	})
	t.Run("oldest first", func(t *testing.T) {
		b := deleteOldestThree(t)
		for _, name := range []string{"AMQA000000", "AMQA000001", "AMQA000002"} {
			b.must(b.restore(name))
		}
		if b.receiver("AMQA000001").Associated || !b.receiver("AMQA000002").Associated {
			t.Error("want only AMQA000002 to be associated")
		}
		if _, ok := b.sys.Holding(jrn, b.receiver("AMQA000001").Start); ok {
			t.Error("found an entry in an unassociated receiver")
		}
		if ids := b.sys.Associable(jrn); len(ids) != 2 || b.receiver("AMQA000001").Associated {
			t.Errorf("would be associated: %v", ids)
		}
		n, err := b.sys.Associate(jrn)
		if n != 2 || err != nil || b.sys.Associable(jrn) != nil {
			t.Errorf("%d associated, %v", n, err)
		}
		checkComplete(b)
	})
	t.Run("with a gap", func(t *testing.T) {
		b := deleteOldestThree(t)
		b.must(b.restore("AMQA000000"))
		n, err := b.sys.Associate(jrn)
		if n != 0 || err != nil {
			t.Errorf("%d associated, %v", n, err)
		}
		b.wantDirectory("000000S 000003S 000004A")
		if b.receiver("AMQA000000").Number.Chain == b.receiver("AMQA000003").Number.Chain {
			t.Error("receivers on both sides of the gap are in one chain")
		}
		b.must(b.delete("AMQA000000", DeleteOptions{}))
	})
	t.Run("damaged receiver replaced", func(t *testing.T) {
		b := newSavedFixture(t, 4, SaveOptions{})
		b.must(b.sys.MarkDamaged(rcv("AMQA000002")))
		b.must(b.delete("AMQA000002", DeleteOptions{}))
		b.must(b.restore("AMQA000002"))
		checkComplete(b)
	})
}

func TestRestoreRefused(t *testing.T) {
	b := newSavedFixture(t, 2, SaveOptions{})
	b.must(b.sys.CreateLibrary("OTHER"))
	_, err := b.sys.RestoreReceivers([]string{"AMQA000000"}, library, savf, "OTHER")
	b.wantEscape(err, "CPF707F")
	_, err = b.sys.RestoreReceivers([]string{"AMQA000000"}, "OTHER", savf, "OTHER")
	b.wantEscape(err, "CPF3770")
	b.wantEscape(b.restore("AMQA000000"), "CPF3773")
	empty := ID{"QGPL", "EMPTY"}
	b.must(b.sys.CreateSaveFile(empty))
	_, err = b.sys.RestoreReceivers([]string{"AMQA000000"}, library, empty, library)
	b.wantEscape(err, "CPF3707")
}

// A receiver saved while attached does not count as saved, and its copy is partial.
func TestPartial(t *testing.T) {
	b := newSavedFixture(t, 1, SaveOptions{Free: true})
	b.must(b.w.put("not in the save"))
	b.switchReceiver()
	if r := b.receiver("AMQA000001"); r.Status != Online || r.Save.IsZero() {
		t.Errorf("%+v", r)
	}
	b.must(b.sys.Remove(rcv("AMQA000001")))
	b.must(b.restore("AMQA000001"))
	if r := b.receiver("AMQA000001"); r.Status != Partial || r.Associated || r.Entries() != 1 {
		t.Errorf("%+v", r)
	}
	if n, _ := b.sys.Associate(jrn); n != 0 {
		t.Error("partial receiver was associated")
	}
	if _, ok := b.sys.Holding(jrn, b.receiver("AMQA000001").Start); ok {
		t.Error("found an entry in a partial receiver")
	}
	deleteErr := b.delete("AMQA000001", DeleteOptions{})
	var w *Waiting
	if !errors.As(deleteErr, &w) {
		t.Errorf("got %v", deleteErr)
	}
}

func TestRestoreJournal(t *testing.T) {
	b := newSavedFixture(t, 2, SaveOptions{})
	file := ID{"QGPL", "JOURNAL"}
	b.must(b.sys.CreateSaveFile(file))
	b.must(b.saveJournal(file))
	b.stop()
	b.must(b.sys.DeleteJournal(jrn))
	if got := b.sys.ReceiversIn(library); len(got) != 3 || got[2].Status != Online || len(b.sys.Receivers(jrn)) != 0 {
		t.Fatalf("%+v", got)
	}
	b.now = b.now.Add(time.Hour)
	_, err := b.sys.SaveReceivers(library, []string{"*ALL"}, savf, SaveOptions{Clear: true})
	b.must(err)
	b.must(b.sys.Remove(rcv("AMQA000002")))
	b.must(b.restoreJournal(file))
	b.wantEscape(b.restoreJournal(file), "CPF3773")
	b.wantDirectory("000000S 000001S 100002A")
	if r := b.receiver("AMQA100002"); r.Number != (Number{1, 1}) || r.Previous != (ID{}) {
		t.Errorf("%+v", r)
	}
	b.reopen()
	b.must(b.restore("AMQA000002"))
	b.wantDirectory("000000S 000001S 000002S 100002A")
	b.start()
	b.must(b.w.put("on"))
	if n, err := b.w.read(); n != 6 || err != nil {
		t.Errorf("%d entries, %v", n, err)
	}
	b.switchReceiver()
	b.wantDirectory("000000S 000001S 000002S 100002O 100003A")
}

// UPDHST(*NO) does not record the save, except for receivers that are freed.
func TestSaveWithoutHistory(t *testing.T) {
	b := newSavedFixture(t, 2, SaveOptions{NoHistory: true})
	b.wantDirectory("000000O 000001O 000002A")
	for _, r := range b.sys.Receivers(jrn) {
		if !r.Save.IsZero() {
			t.Errorf("%s was saved at %s", r.Name, r.Save)
		}
	}
	_, err := b.sys.SaveReceivers(library, []string{"AMQA000000"}, savf, SaveOptions{NoHistory: true, Free: true, Clear: true})
	b.must(err)
	b.wantDirectory("000000F 000001O 000002A")
	if b.receiver("AMQA000000").Save.IsZero() {
		t.Error("freed receiver has no save time")
	}
}

// OBJTYPE(*ALL) saves the journal and its receivers to one file and restores them in an
// order that rebuilds the chain.
func TestSaveAndRestoreAll(t *testing.T) {
	b := newFixture(t, JournalSpec{}, Settings{})
	b.fill(2)
	all := ObjectTypes{Receivers: true, Journals: true}
	b.must(b.sys.CreateSaveFile(savf))
	b.stop()
	n, err := b.sys.SaveObjects(library, []string{"*ALL"}, all, savf, SaveOptions{})
	if n != 4 || err != nil {
		t.Fatalf("%d saved, %v", n, err)
	}
	n, err = b.sys.RestoreObjects([]string{"*ALL"}, all, library, savf, library)
	b.wantEscape(err, "CPF3773")
	if n != 0 || !strings.Contains(err.Error(), "0 objects restored. 4 not restored to QMTEST, they are there: AMQAJRN, ") {
		t.Errorf("%d restored, %v", n, err)
	}
	b.must(b.sys.DeleteJournal(jrn))
	for _, name := range []string{"AMQA000000", "AMQA000001"} {
		b.must(b.delete(name, ignoreInquiry))
	}
	n, err = b.sys.RestoreObjects([]string{"*ALL"}, all, library, savf, library)
	b.wantEscape(err, "CPF3773") // AMQA000002 still exists
	if n != 3 {
		t.Errorf("%d restored", n)
	}
	b.wantDirectory("000000S 000001S 000002O 100002A")
	b.start()
	if got, err := b.w.read(); got != 5 || err != nil {
		t.Errorf("%d entries, %v", got, err)
	}
}

func TestCorruptSaveFile(t *testing.T) {
	b := newSavedFixture(t, 1, SaveOptions{})
	f, err := b.sys.Disk().OpenWrite(objectFile(savf, "SAVF"))
	b.must(err)
	_, err = f.WriteAt([]byte("nonsense"), 0)
	b.must(errors.Join(err, f.Close()))
	_, err = b.sys.SaveFile(savf)
	b.wantEscape(err, "CPF3782")
	b.wantEscape(b.restore("AMQA*"), "CPF3782")
	_, err = b.sys.SaveReceivers(library, []string{"AMQA*"}, savf, SaveOptions{})
	b.wantEscape(err, "CPF3782")
	_, err = b.sys.SaveReceivers(library, []string{"AMQA*"}, savf, SaveOptions{Clear: true})
	b.must(err)
}

func TestSaveFileTransferRoundTrip(t *testing.T) {
	b := newSavedFixture(t, 1, SaveOptions{})
	from, size, err := b.sys.FetchSaveFile(savf)
	b.must(err)
	b.must(b.sys.DeleteSaveFile(savf)) // does not affect the open reader
	content, err := io.ReadAll(from)
	b.must(err)
	b.must(from.Close())
	if int64(len(content)) != size || size == 0 {
		t.Fatalf("%d bytes read of %d", len(content), size)
	}
	b.must(b.delete("AMQA000000", DeleteOptions{}))
	b.wantEscape(b.sys.SendSaveFile(savf, bytes.NewReader(content)), "CPF9801")
	b.must(b.sys.CreateSaveFile(savf))
	b.must(b.sys.SendSaveFile(savf, strings.NewReader("of no use")))
	b.wantEscape(b.restore("AMQA000000"), "CPF3782")
	_, _, err = b.sys.FetchSaveFile(savf)
	b.wantEscape(err, "CPF3782")
	b.must(b.sys.SendSaveFile(savf, bytes.NewReader(content)))
	b.must(b.restore("AMQA000000"))
	b.wantDirectory("000000S 000001A")
}

func TestFailedSendLeavesSaveFileUnchanged(t *testing.T) {
	b := newSavedFixture(t, 1, SaveOptions{})
	before, err := b.sys.SaveFile(savf)
	b.must(err)
	broken := errors.New("the line is broken")
	if err := b.sys.SendSaveFile(savf, io.MultiReader(strings.NewReader("half"), failingReader{broken})); !errors.Is(err, broken) {
		t.Error(err)
	}
	b.must(b.sys.SetCapacity(1))
	if err := b.sys.SendSaveFile(savf, strings.NewReader("too much")); !errors.Is(err, syscall.ENOSPC) {
		t.Error(err)
	}
	after, err := b.sys.SaveFile(savf)
	b.must(err)
	if after.Size != before.Size || len(b.sys.SaveFiles("QGPL")) != 1 {
		t.Errorf("%+v, before %+v", after, before)
	}
	if _, _, err := b.sys.FetchSaveFile(ID{"QGPL", "../X"}); err == nil {
		t.Error("fetched a name with path traversal")
	}
}

type failingReader struct{ err error }

func (f failingReader) Read([]byte) (int, error) { return 0, f.err }
