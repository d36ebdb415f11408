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

// These tests save receivers and journals to a save file (an IBM i archive) and restore
// them.
//
// A chain is an unbroken sequence of receivers. A receiver's entries can be read only
// while it is associated, that is, part of a chain; see directory.go.
//
// wantDirectory lists the journal's receivers, oldest first: "000000:SAVED" is the
// receiver AMQA000000 with the status SAVED. wantEscape expects an error with the given
// IBM i message ID.

// newSavedFixture returns a fixture with n detached receivers and an attached one, all
// saved to testSaveFile. Each detached receiver has two entries, and the attached
// receiver has one.
func newSavedFixture(t *testing.T, n int, o SaveOptions) *fixture {
	t.Helper()
	fx := newFixture(t, JournalSpec{}, Settings{})
	fx.writeReceivers(n)
	fx.must(fx.sys.CreateSaveFile(testSaveFile))
	got, err := fx.sys.SaveReceivers(library, []string{"AMQA*"}, testSaveFile, o)
	fx.must(err)
	if got != n+1 {
		t.Fatalf("%d saved, want %d", got, n+1)
	}
	return fx
}

// restore restores the named receivers from testSaveFile.
func (fx *fixture) restore(names ...string) error {
	_, err := fx.sys.RestoreReceivers(names, library, testSaveFile, library)
	return err
}

func (fx *fixture) saveJournal(file ID) error {
	_, err := fx.sys.SaveObjects(library, []string{testJournal.Name}, ObjectTypes{Journals: true}, file, SaveOptions{})
	return err
}

func (fx *fixture) restoreJournal(file ID) error {
	_, err := fx.sys.RestoreObjects([]string{testJournal.Name}, ObjectTypes{Journals: true}, library, file, library)
	return err
}

// A save marks the detached receivers as saved and lists all saved receivers in the save
// file. It fails if the save file has data (CPA4067), no object matches (CPF3770) or the
// save file does not exist (CPF9801).
func TestSave(t *testing.T) {
	fx := newSavedFixture(t, 2, SaveOptions{})
	fx.wantDirectory("000000:SAVED 000001:SAVED 000002:ATTACHED")
	if r := fx.receiver("AMQA000000"); r.Save.IsZero() || r.Save.Nanosecond() != 0 {
		t.Errorf("save time is missing or has a fraction: %+v", r)
	}
	_, err := fx.sys.SaveReceivers(library, []string{"AMQA000000"}, testSaveFile, SaveOptions{})
	fx.wantEscape(err, "CPA4067")
	_, err = fx.sys.SaveReceivers(library, []string{"X*"}, testSaveFile, SaveOptions{Clear: true})
	fx.wantEscape(err, "CPF3770")
	_, err = fx.sys.SaveReceivers(library, []string{"AMQA*"}, ID{"QGPL", "NONE"}, SaveOptions{})
	fx.wantEscape(err, "CPF9801")
	fx.must(fx.delete("AMQA000000", DeleteOptions{})) // it is saved, so the operator is not asked to confirm
	f, err := fx.sys.SaveFile(testSaveFile)
	fx.must(err)
	if f.Library != library || len(f.Objects) != 3 || f.Objects[0].Receiver.Status != Online || f.Objects[2].Receiver.Status != Attached {
		t.Errorf("save file: %+v", f)
	}
	fx.wantEscape(fx.sys.CreateSaveFile(testSaveFile), "CPF7010")
	if all := fx.sys.SaveFiles("QGPL"); len(all) != 1 || all[0].ID != testSaveFile {
		t.Errorf("save files: %+v", all)
	}
	fx.must(fx.sys.DeleteSaveFile(testSaveFile))
	fx.wantEscape(fx.sys.DeleteSaveFile(testSaveFile), "CPF2105")
}

// A save with SaveOptions.Free deletes the data of the detached receivers. They cannot be
// read or saved again until they are restored.
func TestFreedStorage(t *testing.T) {
	fx := newSavedFixture(t, 2, SaveOptions{Free: true})
	fx.wantDirectory("000000:FREED 000001:FREED 000002:ATTACHED")
	r := fx.receiver("AMQA000000")
	if _, err := fx.writer.log.Open(fx.sys.FileOf(r.ID)); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("opening a freed receiver: got %v, want fs.ErrNotExist", err)
	}
	if _, err := fx.sys.CountEntries(r.ID); err == nil {
		t.Error("counting a freed receiver succeeded")
	}
	if _, ok := fx.sys.ReceiverAt(testJournal, r.Start); ok || r.Size != 0 {
		t.Errorf("freed receiver still has data: %+v", r)
	}
	fx.reopen()
	_, err := fx.sys.SaveReceivers(library, []string{"AMQA000000"}, testSaveFile, SaveOptions{Clear: true})
	fx.wantEscape(err, "CPF3770")
	fx.must(fx.restore("AMQA000000"))
	fx.must(fx.restore("AMQA000001"))
	fx.wantDirectory("000000:SAVED 000001:SAVED 000002:ATTACHED")
	fx.startWriter()
	if n, err := fx.writer.countReadable(); n != 5 || err != nil {
		t.Errorf("read %d entries, error %v; want 5 entries", n, err)
	}
}

// Receivers restored newest first rejoin the receiver chain at once. Those restored
// oldest first rejoin it only after a call to Associate.
func TestRestoreOrder(t *testing.T) {
	deleteOldestThree := func(t *testing.T) *fixture {
		fx := newSavedFixture(t, 4, SaveOptions{})
		for _, name := range []string{"AMQA000000", "AMQA000001", "AMQA000002"} {
			fx.must(fx.delete(name, DeleteOptions{}))
		}
		return fx
	}
	checkComplete := func(fx *fixture) {
		fx.t.Helper()
		fx.wantDirectory("000000:SAVED 000001:SAVED 000002:SAVED 000003:SAVED 000004:ATTACHED")
		for i, r := range fx.sys.Receivers(testJournal) {
			if !r.Associated || r.Number != (Number{Chain: 0, Place: i + 1}) {
				fx.t.Errorf("receiver is not at its place in the chain: %+v", r)
			}
		}
		if n, err := fx.writer.countReadable(); n != 9 || err != nil { // two entries in each of four detached receivers, and one in the attached one
			fx.t.Errorf("read %d entries, error %v; want 9 entries", n, err)
		}
		fx.reopen()
		fx.wantDirectory("000000:SAVED 000001:SAVED 000002:SAVED 000003:SAVED 000004:ATTACHED")
	}
	t.Run("newest first", func(t *testing.T) {
		fx := deleteOldestThree(t)
		for _, name := range []string{"AMQA000002", "AMQA000001", "AMQA000000"} {
			fx.must(fx.restore(name))
		}
		checkComplete(fx)
	})
	t.Run("in one command", func(t *testing.T) {
		fx := deleteOldestThree(t)
		fx.wantEscape(fx.restore("AMQA*"), "CPF3773") // two receivers still exist
		checkComplete(fx)
	})
	t.Run("oldest first", func(t *testing.T) {
		fx := deleteOldestThree(t)
		for _, name := range []string{"AMQA000000", "AMQA000001", "AMQA000002"} {
			fx.must(fx.restore(name))
		}
		if fx.receiver("AMQA000001").Associated || !fx.receiver("AMQA000002").Associated {
			t.Error("want only AMQA000002 to be associated")
		}
		if _, ok := fx.sys.ReceiverAt(testJournal, fx.receiver("AMQA000001").Start); ok {
			t.Error("found an entry in an unassociated receiver")
		}
		if ids := fx.sys.Associable(testJournal); len(ids) != 2 || fx.receiver("AMQA000001").Associated {
			t.Errorf("Associable = %v, want two receivers that are still unassociated", ids)
		}
		n, err := fx.sys.Associate(testJournal)
		if n != 2 || err != nil || fx.sys.Associable(testJournal) != nil {
			t.Errorf("%d receivers associated, error %v; want 2", n, err)
		}
		checkComplete(fx)
	})
	t.Run("with a gap", func(t *testing.T) {
		fx := deleteOldestThree(t)
		fx.must(fx.restore("AMQA000000"))
		n, err := fx.sys.Associate(testJournal)
		if n != 0 || err != nil {
			t.Errorf("%d receivers associated, error %v; want none", n, err)
		}
		fx.wantDirectory("000000:SAVED 000003:SAVED 000004:ATTACHED")
		if fx.receiver("AMQA000000").Number.Chain == fx.receiver("AMQA000003").Number.Chain {
			t.Error("receivers on both sides of the gap are in one chain")
		}
		fx.must(fx.delete("AMQA000000", DeleteOptions{}))
	})
	t.Run("damaged receiver replaced", func(t *testing.T) {
		fx := newSavedFixture(t, 4, SaveOptions{})
		fx.must(fx.sys.MarkDamaged(receiverID("AMQA000002")))
		fx.must(fx.delete("AMQA000002", DeleteOptions{}))
		fx.must(fx.restore("AMQA000002"))
		checkComplete(fx)
	})
}

// A restore fails if the target is another library (CPF707F), no object matches
// (CPF3770), the receiver exists (CPF3773) or the save file is empty (CPF3707).
func TestRestoreRefused(t *testing.T) {
	fx := newSavedFixture(t, 2, SaveOptions{})
	fx.must(fx.sys.CreateLibrary("OTHER"))
	_, err := fx.sys.RestoreReceivers([]string{"AMQA000000"}, library, testSaveFile, "OTHER")
	fx.wantEscape(err, "CPF707F")
	_, err = fx.sys.RestoreReceivers([]string{"AMQA000000"}, "OTHER", testSaveFile, "OTHER")
	fx.wantEscape(err, "CPF3770")
	fx.wantEscape(fx.restore("AMQA000000"), "CPF3773")
	empty := ID{"QGPL", "EMPTY"}
	fx.must(fx.sys.CreateSaveFile(empty))
	_, err = fx.sys.RestoreReceivers([]string{"AMQA000000"}, library, empty, library)
	fx.wantEscape(err, "CPF3707")
}

// A receiver saved while attached does not count as saved, and its copy is partial: it
// lacks the entries written after the save. When that copy is restored, it cannot join
// the chain, and deleting it needs an operator's confirmation (an inquiry).
func TestRestorePartialReceiver(t *testing.T) {
	fx := newSavedFixture(t, 1, SaveOptions{Free: true})
	fx.must(fx.writer.put("not in the save"))
	fx.switchReceiver()
	if r := fx.receiver("AMQA000001"); r.Status != Online || r.Save.IsZero() {
		t.Errorf("receiver saved while attached: %+v", r)
	}
	fx.must(fx.sys.Remove(receiverID("AMQA000001")))
	fx.must(fx.restore("AMQA000001"))
	if r := fx.receiver("AMQA000001"); r.Status != Partial || r.Associated || r.Entries() != 1 {
		t.Errorf("restored receiver: %+v", r)
	}
	if n, _ := fx.sys.Associate(testJournal); n != 0 {
		t.Error("partial receiver was associated")
	}
	if _, ok := fx.sys.ReceiverAt(testJournal, fx.receiver("AMQA000001").Start); ok {
		t.Error("found an entry in a partial receiver")
	}
	deleteErr := fx.delete("AMQA000001", DeleteOptions{})
	var waitErr *WaitError
	if !errors.As(deleteErr, &waitErr) {
		t.Errorf("deleting a partial receiver: got %v, want an inquiry", deleteErr)
	}
}

// A restored journal lists its remaining receivers again, and they stay readable. It
// attaches a new receiver, which starts a new chain. That receiver's name is the last
// attached one's with the first digit incremented: AMQA000002 is followed by AMQA100002.
func TestRestoreJournal(t *testing.T) {
	fx := newSavedFixture(t, 2, SaveOptions{})
	file := ID{"QGPL", "JOURNAL"}
	fx.must(fx.sys.CreateSaveFile(file))
	fx.must(fx.saveJournal(file))
	fx.stopWriter()
	fx.must(fx.sys.DeleteJournal(testJournal))
	if got := fx.sys.ReceiversIn(library); len(got) != 3 || got[2].Status != Online || len(fx.sys.Receivers(testJournal)) != 0 {
		t.Fatalf("receivers after deleting the journal: %+v", got)
	}
	fx.now = fx.now.Add(time.Hour)
	_, err := fx.sys.SaveReceivers(library, []string{"*ALL"}, testSaveFile, SaveOptions{Clear: true})
	fx.must(err)
	fx.must(fx.sys.Remove(receiverID("AMQA000002")))
	fx.must(fx.restoreJournal(file))
	fx.wantEscape(fx.restoreJournal(file), "CPF3773")
	fx.wantDirectory("000000:SAVED 000001:SAVED 100002:ATTACHED")
	if r := fx.receiver("AMQA100002"); r.Number != (Number{Chain: 1, Place: 1}) || r.Previous != (ID{}) {
		t.Errorf("receiver does not start a new chain: %+v", r)
	}
	fx.reopen()
	fx.must(fx.restore("AMQA000002"))
	fx.wantDirectory("000000:SAVED 000001:SAVED 000002:SAVED 100002:ATTACHED")
	fx.startWriter()
	fx.must(fx.writer.put("on"))
	if n, err := fx.writer.countReadable(); n != 6 || err != nil {
		t.Errorf("read %d entries, error %v; want 6 entries", n, err)
	}
	fx.switchReceiver()
	fx.wantDirectory("000000:SAVED 000001:SAVED 000002:SAVED 100002:ONLINE 100003:ATTACHED")
}

// A save with SaveOptions.NoHistory, which leaves the objects' save history unchanged,
// does not mark receivers as saved, unless it also frees their storage.
func TestSaveWithoutHistory(t *testing.T) {
	fx := newSavedFixture(t, 2, SaveOptions{NoHistory: true})
	fx.wantDirectory("000000:ONLINE 000001:ONLINE 000002:ATTACHED")
	for _, r := range fx.sys.Receivers(testJournal) {
		if !r.Save.IsZero() {
			t.Errorf("%s was saved at %s", r.Name, r.Save)
		}
	}
	_, err := fx.sys.SaveReceivers(library, []string{"AMQA000000"}, testSaveFile, SaveOptions{NoHistory: true, Free: true, Clear: true})
	fx.must(err)
	fx.wantDirectory("000000:FREED 000001:ONLINE 000002:ATTACHED")
	if fx.receiver("AMQA000000").Save.IsZero() {
		t.Error("freed receiver has no save time")
	}
}

// OBJTYPE(*ALL) saves the journal and its receivers to one file and restores them in an
// order that rebuilds the chain.
func TestSaveAndRestoreAll(t *testing.T) {
	fx := newFixture(t, JournalSpec{}, Settings{})
	fx.writeReceivers(2)
	all := ObjectTypes{Receivers: true, Journals: true}
	fx.must(fx.sys.CreateSaveFile(testSaveFile))
	fx.stopWriter()
	n, err := fx.sys.SaveObjects(library, []string{"*ALL"}, all, testSaveFile, SaveOptions{})
	if n != 4 || err != nil {
		t.Fatalf("%d objects saved, error %v; want the journal and 3 receivers", n, err)
	}
	n, err = fx.sys.RestoreObjects([]string{"*ALL"}, all, library, testSaveFile, library)
	fx.wantEscape(err, "CPF3773")
	if n != 0 || !strings.Contains(err.Error(), "0 objects restored. 4 not restored to QMTEST because they already exist: AMQAJRN, ") {
		t.Errorf("%d objects restored, error %v; want none, because all 4 exist", n, err)
	}
	fx.must(fx.sys.DeleteJournal(testJournal))
	for _, name := range []string{"AMQA000000", "AMQA000001"} {
		fx.must(fx.delete(name, ignoreInquiry))
	}
	n, err = fx.sys.RestoreObjects([]string{"*ALL"}, all, library, testSaveFile, library)
	fx.wantEscape(err, "CPF3773") // AMQA000002 still exists
	if n != 3 {
		t.Errorf("%d objects restored, want 3", n)
	}
	fx.wantDirectory("000000:SAVED 000001:SAVED 000002:ONLINE 100002:ATTACHED")
	fx.startWriter()
	if got, err := fx.writer.countReadable(); got != 5 || err != nil {
		t.Errorf("read %d entries, error %v; want 5 entries", got, err)
	}
}

// A corrupt save file is rejected with CPF3782 until a save overwrites it.
func TestCorruptSaveFile(t *testing.T) {
	fx := newSavedFixture(t, 1, SaveOptions{})
	f, err := fx.sys.Disk().OpenWrite(objectFile(testSaveFile, "SAVF"))
	fx.must(err)
	_, err = f.WriteAt([]byte("nonsense"), 0)
	fx.must(errors.Join(err, f.Close()))
	_, err = fx.sys.SaveFile(testSaveFile)
	fx.wantEscape(err, "CPF3782")
	fx.wantEscape(fx.restore("AMQA*"), "CPF3782")
	_, err = fx.sys.SaveReceivers(library, []string{"AMQA*"}, testSaveFile, SaveOptions{})
	fx.wantEscape(err, "CPF3782")
	_, err = fx.sys.SaveReceivers(library, []string{"AMQA*"}, testSaveFile, SaveOptions{Clear: true})
	fx.must(err)
}

// A save file can be downloaded (FetchSaveFile) and uploaded again (SendSaveFile), and
// then restored from. An upload needs an existing save file (CPF9801). Invalid content is
// accepted, but is rejected when it is used (CPF3782).
func TestSaveFileTransferRoundTrip(t *testing.T) {
	fx := newSavedFixture(t, 1, SaveOptions{})
	reader, size, err := fx.sys.FetchSaveFile(testSaveFile)
	fx.must(err)
	fx.must(fx.sys.DeleteSaveFile(testSaveFile)) // does not affect the open reader
	content, err := io.ReadAll(reader)
	fx.must(err)
	fx.must(reader.Close())
	if int64(len(content)) != size || size == 0 {
		t.Fatalf("%d bytes read of %d", len(content), size)
	}
	fx.must(fx.delete("AMQA000000", DeleteOptions{}))
	fx.wantEscape(fx.sys.SendSaveFile(testSaveFile, bytes.NewReader(content)), "CPF9801")
	fx.must(fx.sys.CreateSaveFile(testSaveFile))
	fx.must(fx.sys.SendSaveFile(testSaveFile, strings.NewReader("of no use")))
	fx.wantEscape(fx.restore("AMQA000000"), "CPF3782")
	_, _, err = fx.sys.FetchSaveFile(testSaveFile)
	fx.wantEscape(err, "CPF3782")
	fx.must(fx.sys.SendSaveFile(testSaveFile, bytes.NewReader(content)))
	fx.must(fx.restore("AMQA000000"))
	fx.wantDirectory("000000:SAVED 000001:ATTACHED")
}

func TestFailedSendLeavesSaveFileUnchanged(t *testing.T) {
	fx := newSavedFixture(t, 1, SaveOptions{})
	before, err := fx.sys.SaveFile(testSaveFile)
	fx.must(err)
	broken := errors.New("the line is broken")
	if err := fx.sys.SendSaveFile(testSaveFile, io.MultiReader(strings.NewReader("half"), failingReader{broken})); !errors.Is(err, broken) {
		t.Errorf("sending from a failing reader: got %v, want the reader's error", err)
	}
	fx.must(fx.sys.SetCapacity(1))
	if err := fx.sys.SendSaveFile(testSaveFile, strings.NewReader("too much")); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("sending to a full disk: got %v, want ENOSPC", err)
	}
	after, err := fx.sys.SaveFile(testSaveFile)
	fx.must(err)
	if after.Size != before.Size || len(fx.sys.SaveFiles("QGPL")) != 1 {
		t.Errorf("save file is %+v, was %+v", after, before)
	}
	if _, _, err := fx.sys.FetchSaveFile(ID{"QGPL", "../X"}); err == nil {
		t.Error("fetched a name with path traversal")
	}
}

type failingReader struct{ err error }

func (f failingReader) Read([]byte) (int, error) { return 0, f.err }

// In any save file that readIndex accepts, no object is larger than the file.
func FuzzSaveFile(f *testing.F) {
	index := saveIndex{Library: library, Objects: []saveEntry{{Receiver: &receiver{ID: receiverID("AMQA000000")}, Size: 3}}}
	head, err := index.encode()
	if err != nil {
		f.Fatal(err)
	}
	f.Add(append(head, "abc"...))
	f.Add(head)
	f.Add([]byte("00000002 00000000\n{}"))
	f.Fuzz(func(t *testing.T, b []byte) {
		index, dataOffset, err := readIndex(bytes.NewReader(b), int64(len(b)))
		if err != nil {
			return
		}
		reader := &saveFileReader{saveIndex: index, dataOffset: dataOffset, size: int64(len(b))}
		for _, i := range reader.find([]string{"*ALL"}, ObjectTypes{Receivers: true, Journals: true}) {
			if s := reader.section(i); s.Size() > int64(len(b)) {
				t.Fatalf("object %d has %d bytes of %d", i, s.Size(), len(b))
			}
		}
	})
}
