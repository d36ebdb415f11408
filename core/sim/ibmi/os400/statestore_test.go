package os400

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

// These tests cover how the simulated system stores its state: as a snapshot and a change
// log with one line per later change (see statestore.go).
//
// In this test, the system crashes while it deletes receivers. Each deletion that was not
// yet synced is then either complete or undone, and no synced deletion is undone. The
// receivers that remain are always the newest ones.
func TestCrashAmongDeletions(t *testing.T) {
	// The modes differ in how much unsynced data survives: all of it (killed), none
	// (crashed), a prefix (torn) or a random part (scattered). n is the number of disk
	// operations that succeed before the crash; it also varies the surviving part.
	crashModes := map[string]func(*crashtest.Disk, int){
		"killed":    func(d *crashtest.Disk, _ int) { d.Kill() },
		"crashed":   func(d *crashtest.Disk, _ int) { d.Crash() },
		"torn":      func(d *crashtest.Disk, n int) { d.CrashAfter(int64(n*37) % (d.Unsynced() + 1)) }, // 37 is an arbitrary factor that spreads the prefix lengths
		"scattered": func(d *crashtest.Disk, n int) { d.CrashScattered(rand.New(rand.NewPCG(3, uint64(n)))) },
	}
	for name, crash := range crashModes {
		t.Run(name, func(t *testing.T) {
			for n, completed := 0, false; !completed; n++ {
				fx := newFixture(t, JournalSpec{}, Settings{})
				fx.writeReceivers(8)
				fx.stopWriter()
				remaining := n
				fx.disk.Fault(func(op crashtest.Op) error {
					if remaining--; remaining < 0 {
						return crashtest.ErrPower
					}
					return nil
				})
				// Delete 8 receivers, syncing after every third.
				synced, err := deleteInBatches(fx, 8, 3)
				completed = err == nil
				fx.disk.Fault(nil)
				crash(fx.disk, n)
				fx.checkAfterCrash(fmt.Sprintf("crash at %d", n), synced)
			}
		})
	}
}

// deleteInBatches deletes the n oldest receivers, syncing after every batchSize
// deletions. It returns how many were synced before the first error.
func deleteInBatches(fx *fixture, n, batchSize int) (synced int, err error) {
	for i := range n {
		if err := fx.sys.DeleteReceiverNoSync(fx.t.Context(), batchJob, receiverID(fmt.Sprintf("AMQA%06d", i)), ignoreInquiry); err != nil {
			return synced, err
		}
		if (i+1)%batchSize == 0 || i == n-1 {
			if err := fx.sys.Sync(); err != nil {
				return synced, err
			}
			synced = i + 1
		}
	}
	return synced, nil
}

// checkAfterCrash reopens the system, which had 9 receivers, and checks that at least the
// synced deletions persisted and that the remaining receivers have their files.
func (fx *fixture) checkAfterCrash(when string, synced int) {
	fx.t.Helper()
	sys, err := Open(fx.opts)
	if err != nil {
		fx.t.Fatalf("%s: %v", when, err)
	}
	fx.sys = sys
	all := sys.Receivers(testJournal)
	if deleted := 9 - len(all); deleted < synced || all[0].Name != fmt.Sprintf("AMQA%06d", deleted) {
		fx.t.Fatalf("%s: %d deletions were synced, but the directory is %s", when, synced, fx.directory())
	}
	for _, r := range all {
		if fx.sys.asp.FileSize(fx.sys.FileOf(r.ID)) == 0 {
			fx.t.Fatalf("%s: %s is listed but has no file", when, r.ID)
		}
	}
	fx.startWriter()
	if _, err := fx.writer.countReadable(); err != nil {
		fx.t.Fatalf("%s: %v", when, err)
	}
	fx.switchReceiver() // the first change also removes leftover files
	listed, err := fx.disk.List(libraryDir(library))
	fx.must(err)
	files := slices.DeleteFunc(listed, func(n string) bool { return !strings.HasSuffix(n, ".JRNRCV") })
	if len(files) != len(fx.sys.Receivers(testJournal)) {
		fx.t.Fatalf("%s: directory %s does not match the files %v", when, fx.directory(), files)
	}
}

// Each change adds only a short line to the change log. The log is merged into the
// snapshot before it exceeds maxChangesSize, without losing changes.
func TestChangeLogIsCompacted(t *testing.T) {
	fx := newFixture(t, JournalSpec{}, Settings{})
	fx.writeReceivers(2)
	size := func(name string) int64 { return fx.sys.asp.FileSize(name) }
	peak := int64(0)
	for i := range 2000 {
		before := size(changesFileName)
		fx.must(fx.sys.Lock(receiverID("AMQA000000"), fmt.Sprint("JOB", i%7)))
		fx.must(fx.sys.Unlock(receiverID("AMQA000000"), fmt.Sprint("JOB", i%7)))
		if after := size(changesFileName); after > before && after-before > 400 {
			t.Fatalf("lock and unlock used %d bytes, want at most 400", after-before)
		}
		peak = max(peak, size(changesFileName))
	}
	if peak > maxChangesSize || peak < maxChangesSize/2 {
		t.Errorf("change log peaked at %d bytes, want %d to %d", peak, maxChangesSize/2, maxChangesSize)
	}
	want := fx.sys.state()
	fx.reopen()
	before, after := slices.Collect(want.receivers.all()), slices.Collect(fx.sys.state().receivers.all())
	// reopen stops the writer, which updates the entry count of the attached receiver.
	for _, receivers := range [][]receiver{before, after} {
		attached := &receivers[len(receivers)-1]
		attached.Count, attached.IsCountExact = 0, false
	}
	if diff := cmp.Diff(before, after, cmp.AllowUnexported(receiver{})); diff != "" {
		t.Error(diff)
	}
}

// Open replays the change log only up to the first invalid line. Here the log records the
// creation of receivers X1 and X2; want lists those that exist after the replay.
func TestReplayStopsAtInvalidLine(t *testing.T) {
	fx := newFixture(t, JournalSpec{}, Settings{})
	initial := fx.readFile(changesFileName)
	fx.must(fx.sys.CreateReceiver(receiverID("X1"), 64))
	fx.must(fx.sys.CreateReceiver(receiverID("X2"), 64))
	complete := fx.readFile(changesFileName)
	lines := bytes.SplitAfter(complete[len(initial):], []byte("\n"))
	// Two lines, and the empty string after the last newline.
	if len(lines) != 3 {
		t.Fatalf("%d changes in %s", len(lines)-1, complete)
	}
	for _, c := range []struct {
		name    string
		content []byte
		want    string
	}{
		{"log is complete", complete, "X1 X2"},
		{"last line is torn", complete[:len(complete)-1], "X1"},
		{"all lines are torn", append(slices.Clone(initial), bytes.Repeat([]byte{0}, 300)...), ""},
		{"a line is missing", append(slices.Clone(initial), lines[1]...), ""},
		{"a line is damaged", bytes.Replace(complete, []byte("X1"), []byte("X3"), 1), ""},
		{"trailing garbage", append(slices.Clone(complete), "00000000 {}\n"...), "X1 X2"},
	} {
		t.Run(c.name, func(t *testing.T) {
			fx.disk.Put(changesFileName, c.content)
			sys, err := Open(fx.opts)
			if err != nil {
				t.Fatal(err)
			}
			var got []string
			for _, r := range sys.ReceiversIn(library) {
				if r.Name[0] == 'X' {
					got = append(got, r.Name)
				}
			}
			if strings.Join(got, " ") != c.want {
				t.Errorf("receivers %s, want %s", got, c.want)
			}
		})
	}
	if err := fx.disk.Remove(changesFileName); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(fx.opts); !errors.Is(err, fs.ErrNotExist) || !strings.Contains(err.Error(), changesFileName) {
		t.Errorf("opening without the change log: got %v, want fs.ErrNotExist", err)
	}
}

func (fx *fixture) readFile(name string) []byte {
	fx.t.Helper()
	content, err := fsys.ReadAll(fx.disk, name)
	fx.must(err)
	return content
}

// An operation that fails to write the change log must not take effect later, when the
// log is replayed after a crash.
func TestFailedWriteIsRolledBack(t *testing.T) {
	for _, kind := range []crashtest.Kind{crashtest.Write, crashtest.Sync, crashtest.Open} {
		t.Run(string(kind), func(t *testing.T) {
			fx := newFixture(t, JournalSpec{}, Settings{})
			fx.must(fx.sys.CreateReceiver(receiverID("X1"), 64))
			fx.disk.Fault(func(op crashtest.Op) error {
				if op.Kind == kind && op.Name == changesFileName {
					return errPowerFailure
				}
				return nil
			})
			if err := fx.sys.CreateReceiver(receiverID("X2"), 64); !errors.Is(err, errPowerFailure) {
				t.Fatalf("got %v, want the injected error", err)
			}
			fx.disk.Fault(nil)
			fx.must(fx.sys.CreateReceiver(receiverID("X3"), 64))
			fx.disk.Crash()
			sys, err := Open(fx.opts)
			fx.must(err)
			if _, err := sys.Receiver(receiverID("X2")); err == nil {
				t.Error("receiver exists although creating it failed")
			}
			if _, err := sys.Receiver(receiverID("X3")); err != nil {
				t.Error(err)
			}
		})
	}
}

// Replaying any change log line that has a valid checksum either fails or consumes
// exactly that line, but not the incomplete line after it. Each checksum continues from
// the previous one; the first one here, 7, is arbitrary. The seeds use the JSON field
// names of the change log, such as "Gone" for deleted receivers.
func FuzzChanges(f *testing.F) {
	st := stateWithReceivers(3)
	snapshot, err := st.encode()
	if err != nil {
		f.Fatal(err)
	}
	for _, text := range []string{
		`{"Gone":[{"Library":"QMTEST","Name":"AMQA000000"}],"Journals":[{"Library":"QMTEST","Name":"AMQAJRN","Directory":{"Gone":1}}]}`,
		`{"Reclaim":{"Came":["QSYS.LIB/QMTEST.LIB/X.JRNRCV"]}}`, `{"Rest":{"Settings":{"Name":"SYS2"}}}`, `{"NoMore":[{}]}`, `{`,
		`{"Journals":[{"Directory":{"At":-1}}]}`, `{"Locks":[{"Library":"QMTEST","Name":"AMQA000001","Jobs":["J"]}]}`,
	} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		if bytes.IndexByte(text, '\n') >= 0 {
			t.Skip("more than one line")
		}
		line, _ := addChecksum(7, text)
		st, err := decodeState(snapshot)
		if err != nil {
			t.Fatal(err)
		}
		size, _, err := replay(st, append(line, "torn"...), 7)
		if err != nil || st.check() != nil {
			return
		}
		if size != int64(len(line)) {
			t.Fatalf("%d of %d bytes were replayed", size, len(line))
		}
		// JSON cannot encode every time value that it can decode.
		if _, err := st.encode(); err != nil && !strings.Contains(err.Error(), "Time") {
			t.Fatal(err)
		}
	})
}

// BenchmarkDeleteNoSync measures the in-memory cost of deleting one of 10,000 receivers.
func BenchmarkDeleteNoSync(b *testing.B) {
	const n = 10_000
	d := crashtest.New()
	sys, err := Create(Options{Disk: d, Now: time.Now}, Settings{Name: "SYS1"})
	if err != nil {
		b.Fatal(err)
	}
	for remaining := 0; b.Loop(); remaining-- {
		// Refill the system when only the attached receiver is left.
		if remaining <= 1 {
			b.StopTimer()
			st := stateWithReceivers(n)
			sys.current.Store(st)
			sys.store.staged, sys.store.buffer, remaining = st, nil, n
			b.StartTimer()
		}
		if remaining%256 == 0 {
			sys.store.buffer = nil // simulate a sync
		}
		if err := sys.DeleteReceiverNoSync(b.Context(), batchJob, oldestReceiver(sys.state().journals[testJournal].Directory), ignoreInquiry); err != nil {
			b.Fatal(err)
		}
	}
}
