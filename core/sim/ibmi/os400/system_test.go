package os400

import (
	"errors"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/internal/fsys"
)

// Creating a system, library or journal twice fails, and so does creating a receiver in a
// missing library. Receivers, user spaces (IBM i objects that hold arbitrary bytes) and
// stream files (ordinary files) survive reopening the system. wantEscape checks that an
// error is the IBM i escape message with the given ID.
func TestCreateAndOpen(t *testing.T) {
	fx := newFixture(t, JournalSpec{}, Settings{Capacity: 0})
	if _, err := Create(fx.opts, Settings{Name: "SYS1"}); err == nil {
		t.Error("second Create succeeded")
	}
	fx.wantEscape(fx.sys.CreateLibrary(library), "CPF2111")
	fx.wantEscape(fx.sys.CreateJournal(JournalSpec{ID: testJournal, First: receiverID("X"), Threshold: 1}), "CPF7010")
	fx.wantEscape(fx.sys.CreateReceiver(ID{"NOLIB", "A"}, 1), "CPF9810")
	fx.writeReceivers(3)
	id := ID{library, "AMQJRNINF"}
	fx.must(fx.sys.WriteUserSpace(id, []byte("AMQA000000")))
	fx.must(fx.sys.WriteFile("/QIBM/UserData/mqm/mqs.ini", []byte("x")))
	before := fx.sys.Receivers(testJournal)
	fx.reopen()
	if diff := cmp.Diff(before, fx.sys.Receivers(testJournal)); diff != "" {
		t.Error(diff)
	}
	got, err := fx.sys.ReadUserSpace(id)
	if err != nil || string(got) != "AMQA000000" {
		t.Errorf("user space %q, %v", got, err)
	}
	if got, err := fx.sys.ReadFile("/QIBM/UserData/mqm/mqs.ini"); err != nil || string(got) != "x" {
		t.Errorf("stream file %q, %v", got, err)
	}
	_, err = fx.sys.ReadUserSpace(ID{library, "NONE"})
	fx.wantEscape(err, "CPF9801")
}

// A system on a read-only disk can be queried but not changed.
func TestReadOnly(t *testing.T) {
	fx := newFixture(t, JournalSpec{}, Settings{})
	fx.writeReceivers(2)
	fx.stopWriter()
	opts := fx.opts
	opts.Disk = fsys.ReadOnly(fx.disk)
	sys, err := Open(opts)
	fx.must(err)
	if len(sys.Receivers(testJournal)) != 3 {
		t.Error("wrong number of receivers")
	}
	if err := sys.CreateLibrary("NEW"); !errors.Is(err, fsys.ErrReadOnly) {
		t.Errorf("creating a library: got %v, want ErrReadOnly", err)
	}
	if _, err := sys.Send(operatorQueue, Message{}); !errors.Is(err, fsys.ErrReadOnly) {
		t.Errorf("sending a message: got %v, want ErrReadOnly", err)
	}
}

// When the auxiliary storage pool (ASP, the disk space) is full, writes that need more
// space fail with ENOSPC until space is freed. A capacity of 0 means no limit.
func TestFullASP(t *testing.T) {
	fx := newFixture(t, JournalSpec{}, Settings{})
	fx.writeReceivers(1)
	before := fx.sys.Storage()
	// Each of the two receivers has a file of 73728 bytes.
	if before.Total != 0 || before.Used < 2*73728 {
		t.Errorf("storage without a limit: %+v, want no total and the usage of two receivers", before)
	}
	fx.must(fx.sys.SetCapacity(before.Used + 30_000))
	fx.must(fx.writer.put("there is room in the receiver"))
	if err := fx.writer.put(string(make([]byte, 100_000))); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("writing a large entry: got %v, want ENOSPC", err)
	}
	err := fx.sys.ChangeJournal(t.Context(), testJournal, Change{Receiver: "*GEN"})
	if !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("attaching a receiver: got %v, want ENOSPC", err)
	}
	// wantDirectory checks the number and status of each of the journal's receivers.
	fx.wantDirectory("000000:ONLINE 000001:ATTACHED")
	fx.must(fx.writer.put("it goes on"))
	if err := fx.sys.WriteFile("/tmp/file", make([]byte, 40_000)); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("writing a stream file: got %v, want ENOSPC", err)
	}
	if _, err := fx.sys.ReadFile("/tmp/file"); err == nil {
		t.Error("the failed write created the file")
	}
	fx.must(fx.sys.CreateSaveFile(testSaveFile))
	if _, err := fx.sys.SaveReceivers(library, []string{"*ALL"}, testSaveFile, SaveOptions{}); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("saving receivers: got %v, want ENOSPC", err)
	}
	if _, err := fx.sys.Send(operatorQueue, Message{ID: "CPF0907"}); err != nil {
		t.Error(err) // system files are exempt from the limit
	}
	fx.must(fx.delete("AMQA000000", ignoreInquiry))
	fx.switchReceiver() // succeeds now that space is free
	fx.wantDirectory("000001:ONLINE 000002:ATTACHED")
	after := fx.sys.Storage()
	if after.Free < 0 || after.Free+after.Used < after.Total {
		t.Errorf("storage after the deletion: %+v", after)
	}
	fx.reopen()
	fx.wantDirectory("000001:ONLINE 000002:ATTACHED")
	if fx.sys.Settings().Capacity != after.Total || fx.sys.Storage().Total != after.Total {
		t.Error("capacity was lost on reopening")
	}
	fx.must(fx.sys.SetCapacity(0))
	fx.startWriter()
	fx.must(fx.writer.put(string(make([]byte, 100_000))))
}

// The disk usage that the system tracks with each write equals the size of the files on
// the disk.
func TestTrackedUsageMatchesDisk(t *testing.T) {
	fx := newFixture(t, JournalSpec{}, Settings{Capacity: 10 << 20})
	fx.writeReceivers(3)
	fx.must(fx.sys.WriteFile("/a/b", make([]byte, 1000)))
	fx.must(fx.sys.WriteFile("/a/b", make([]byte, 500)))
	fx.must(fx.delete("AMQA000000", ignoreInquiry))
	d := fx.sys.Disk()
	f, err := d.Create("a/c")
	fx.must(err)
	_, err = f.WriteAt(make([]byte, 300), 100)
	fx.must(err)
	fx.must(f.Truncate(200))
	fx.must(f.Truncate(250))
	fx.must(f.Close())
	fx.must(fsys.Replace(d, "a/d", make([]byte, 77)))
	fx.must(d.Rename("a/d", "a/c"))
	fx.must(d.Remove("a/c"))
	if err := d.Remove("a/none"); err == nil {
		t.Error("removing a missing file succeeded")
	}
	free, _ := fx.sys.asp.CachedFree(".")
	tracked := fx.sys.asp.Size() - free
	if counted := fx.sys.Storage().Used; counted != tracked {
		t.Errorf("tracked %d bytes, disk has %d", tracked, counted)
	}
}
