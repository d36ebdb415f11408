package os400

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// A crash either undoes an unforced deletion completely or not at all, and never undoes a
// forced one. Deletions take effect oldest first.
func TestCrashAmongDeletions(t *testing.T) {
	crashModes := map[string]func(*crashtest.Disk, int){
		"killed":    func(d *crashtest.Disk, _ int) { d.Kill() },
		"crashed":   func(d *crashtest.Disk, _ int) { d.Crash() },
		"torn":      func(d *crashtest.Disk, n int) { d.CrashAfter(int64(n*37) % (d.Unsynced() + 1)) },
		"scattered": func(d *crashtest.Disk, n int) { d.CrashScattered(rand.New(rand.NewPCG(3, uint64(n)))) },
	}
	for name, crash := range crashModes {
		t.Run(name, func(t *testing.T) {
			for n, ended := 0, false; !ended; n++ {
				fx := newFixture(t, JournalSpec{}, Settings{})
				fx.fill(8)
				fx.stop()
				remaining := n
				fx.disk.Fault(func(op crashtest.Op) error {
					if remaining--; remaining < 0 {
						return crashtest.ErrPower
					}
					return nil
				})
				forced, err := deleteInBatches(fx, 8, 3)
				ended = err == nil
				fx.disk.Fault(nil)
				crash(fx.disk, n)
				fx.checkAfterCrash(fmt.Sprintf("crash at %d", n), forced)
			}
		})
	}
}

// deleteInBatches deletes the n oldest receivers and returns how many deletions were
// durable before the first error.
func deleteInBatches(fx *fixture, n, batchSize int) (forced int, err error) {
	for i := range n {
		if err := fx.sys.DeleteReceiverLater(fx.t.Context(), batchJob, rcv(fmt.Sprintf("AMQA%06d", i)), ignoreInquiry); err != nil {
			return forced, err
		}
		if (i+1)%batchSize == 0 || i == n-1 {
			if err := fx.sys.Force(); err != nil {
				return forced, err
			}
			forced = i + 1
		}
	}
	return forced, nil
}

// checkAfterCrash reopens the system and checks that at least the forced deletions
// persisted and that the remaining receivers have their files.
func (fx *fixture) checkAfterCrash(when string, forced int) {
	fx.t.Helper()
	sys, err := Open(fx.opts)
	if err != nil {
		fx.t.Fatalf("%s: %v", when, err)
	}
	fx.sys = sys
	all := sys.Receivers(jrn)
	if lost := 9 - len(all); lost < forced || all[0].Name != fmt.Sprintf("AMQA%06d", lost) {
		fx.t.Fatalf("%s: %d deletions were forced, but the directory is %s", when, forced, fx.directory())
	}
	for _, r := range all {
		if fx.sys.asp.FileSize(fx.sys.FileOf(r.ID)) == 0 {
			fx.t.Fatalf("%s: %s is listed but has no file", when, r.ID)
		}
	}
	fx.start()
	if _, err := fx.w.read(); err != nil {
		fx.t.Fatalf("%s: %v", when, err)
	}
	fx.switchReceiver() // the first change also removes leftover files
	listed, err := fx.disk.List(libraryDir(library))
	fx.must(err)
	files := slices.DeleteFunc(listed, func(n string) bool { return !strings.HasSuffix(n, ".JRNRCV") })
	if len(files) != len(fx.sys.Receivers(jrn)) {
		fx.t.Fatalf("%s: %s, and files %v", when, fx.directory(), files)
	}
}

func TestChangeLogIsCompacted(t *testing.T) {
	fx := newFixture(t, JournalSpec{}, Settings{})
	fx.fill(2)
	size := func(name string) int64 { return fx.sys.asp.FileSize(name) }
	peak := int64(0)
	for i := range 2000 {
		before := size(changesFileName)
		fx.must(fx.sys.Lock(rcv("AMQA000000"), fmt.Sprint("JOB", i%7)))
		fx.must(fx.sys.Unlock(rcv("AMQA000000"), fmt.Sprint("JOB", i%7)))
		if after := size(changesFileName); after > before && after-before > 400 {
			t.Fatalf("lock and unlock used %d bytes", after-before)
		}
		peak = max(peak, size(changesFileName))
	}
	if peak > maxChangesSize || peak < maxChangesSize/2 {
		t.Errorf("change log peaked at %d bytes", peak)
	}
	want := fx.sys.state()
	fx.reopen()
	if diff := cmp.Diff(slices.Collect(want.receivers.all()), slices.Collect(fx.sys.state().receivers.all()), cmp.AllowUnexported(receiver{})); diff != "" && !strings.Contains(diff, "Counted") {
		t.Error(diff)
	}
}

func TestReplayStopsAtInvalidLine(t *testing.T) {
	fx := newFixture(t, JournalSpec{}, Settings{})
	older := fx.readFile(changesFileName)
	fx.must(fx.sys.CreateReceiver(rcv("X1"), 64))
	fx.must(fx.sys.CreateReceiver(rcv("X2"), 64))
	complete := fx.readFile(changesFileName)
	lines := bytes.SplitAfter(complete[len(older):], []byte("\n"))
	if len(lines) != 3 {
		t.Fatalf("%d changes in %s", len(lines)-1, complete)
	}
	for _, c := range []struct {
		name    string
		content []byte
		want    string
	}{
		{"complete", complete, "X1 X2"},
		{"the last is torn", complete[:len(complete)-1], "X1"},
		{"all are torn", append(slices.Clone(older), bytes.Repeat([]byte{0}, 300)...), ""},
		{"one is missing", append(slices.Clone(older), lines[1]...), ""},
		{"one is damaged", bytes.Replace(complete, []byte("X1"), []byte("X3"), 1), ""},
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

// A failed write leaves nothing that a later crash could bring back.
func TestFailedWriteIsRolledBack(t *testing.T) {
	for _, kind := range []crashtest.Kind{crashtest.Write, crashtest.Sync, crashtest.Open} {
		t.Run(string(kind), func(t *testing.T) {
			fx := newFixture(t, JournalSpec{}, Settings{})
			fx.must(fx.sys.CreateReceiver(rcv("X1"), 64))
			fx.disk.Fault(func(op crashtest.Op) error {
				if op.Kind == kind && op.Name == changesFileName {
					return errPower
				}
				return nil
			})
			if err := fx.sys.CreateReceiver(rcv("X2"), 64); !errors.Is(err, errPower) {
				t.Fatalf("got %v", err)
			}
			fx.disk.Fault(nil)
			fx.must(fx.sys.CreateReceiver(rcv("X3"), 64))
			fx.disk.Crash()
			sys, err := Open(fx.opts)
			fx.must(err)
			if _, err := sys.Receiver(rcv("X2")); err == nil {
				t.Error("receiver exists although creating it failed")
			}
			if _, err := sys.Receiver(rcv("X3")); err != nil {
				t.Error(err)
			}
		})
	}
}

// Applying the delta between two states to the first yields the second.
func TestDeltaRoundTrip(t *testing.T) {
	testrun.Checks(t, 25, 300)
	rapid.Check(t, func(rt *rapid.T) {
		old := stateWithReceivers(rapid.IntRange(1, 600).Draw(rt, "receivers"))
		content, err := old.encode()
		if err != nil {
			rt.Fatal(err)
		}
		current := old.clone()
		for range rapid.IntRange(1, 20).Draw(rt, "edits") {
			randomEdit(rt, current)
		}
		c := diffStates(old, current)
		copied, err := decodeState(content)
		if err != nil {
			rt.Fatal(err)
		}
		if err := c.apply(copied); err != nil {
			rt.Fatal(err)
		}
		got, err := copied.encode()
		want, err2 := current.encode()
		if err := errors.Join(err, err2); err != nil {
			rt.Fatal(err)
		}
		if !bytes.Equal(got, want) {
			rt.Fatalf("delta %+v results in\n%s\nwant\n%s", c, got, want)
		}
		if reencoded, _ := old.encode(); !bytes.Equal(reencoded, content) {
			rt.Fatal("editing the clone modified the original")
		}
	})
}

// randomEdit changes st as a command might.
func randomEdit(rt *rapid.T, st *state) {
	j := st.journals[jrn]
	anyReceiver := func() ID { return rapid.SampledFrom(slices.Collect(st.receivers.all())).Draw(rt, "receiver").ID }
	switch rapid.IntRange(0, 7).Draw(rt, "edit") {
	case 0:
		if len(j.Directory) > 1 {
			st.discard(j.Directory[0])
		}
	case 1:
		if id := anyReceiver(); st.receivers.get(id).Status != Attached {
			st.discard(id)
		}
	case 2:
		st.receivers.put(receiver{ID: rcv(fmt.Sprintf("B%03d", rapid.IntRange(0, 999).Draw(rt, "name"))), Status: Empty, Threshold: 1})
	case 3:
		st.lock(anyReceiver(), fmt.Sprint("JOB", rapid.IntRange(0, 2).Draw(rt, "job")))
	case 4:
		st.unlock(anyReceiver(), func(string) bool { return true })
	case 5:
		j.Suspended = !j.Suspended
		st.journals[jrn] = j
	case 6:
		st.Replies = appended(st.Replies, ReplyEntry{len(st.Replies), "CPA7025", "I"})
	case 7:
		id := ID{library, "OTHER"}
		if _, exists := st.journals[id]; exists {
			delete(st.journals, id)
		} else {
			st.journals[id] = journal{JournalSpec: JournalSpec{ID: id}, Remote: true}
		}
	}
}

// An unexported state field is persisted only if stateDelta handles it explicitly.
func TestDeltaCoversAllStateFields(t *testing.T) {
	for _, field := range reflect.VisibleFields(reflect.TypeFor[state]()) {
		if !field.IsExported() && !slices.Contains([]string{"journals", "receivers", "locks"}, field.Name) {
			t.Errorf("state field %s is not persisted", field.Name)
		}
	}
}

func TestReceiverMap(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		var c receiverMap
		want := map[ID]receiver{}
		for range rapid.IntRange(0, 1500).Draw(rt, "steps") {
			id := ID{rapid.SampledFrom([]string{"A", "B"}).Draw(rt, "library"), fmt.Sprint(rapid.IntRange(0, 800).Draw(rt, "name"))}
			before := c.clone()
			n := before.count()
			if rapid.IntRange(0, 2).Draw(rt, "drop") == 0 {
				c.remove(id)
				delete(want, id)
			} else {
				r := receiver{ID: id, Threshold: rapid.Int64().Draw(rt, "threshold")}
				c.put(r)
				want[id] = r
			}
			if before.count() != n {
				rt.Fatal("clone was modified")
			}
		}
		if got := slices.Collect(c.all()); !slices.Equal(got, sortedValues(want)) {
			rt.Fatalf("got %d receivers, want %d, or the order differs", len(got), len(want))
		}
		bulk, duplicate := newReceiverMap(slices.Collect(maps.Values(want)))
		if duplicate != (ID{}) || !slices.Equal(slices.Collect(bulk.all()), sortedValues(want)) || bulk.count() != len(want) {
			rt.Fatal("bulk-loaded map differs")
		}
		for id, r := range want {
			if got, ok := c.find(id); !ok || got != r || !bulk.has(id) {
				rt.Fatalf("%v is not found", id)
			}
		}
	})
}

func FuzzChanges(f *testing.F) {
	st := stateWithReceivers(3)
	head, err := st.encode()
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
		st, err := decodeState(head)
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
		if _, err := st.encode(); err != nil && !strings.Contains(err.Error(), "Time") {
			t.Fatal(err)
		}
	})
}

// BenchmarkDeleteLater measures the in-memory cost of deleting one of 10,000 receivers.
func BenchmarkDeleteLater(b *testing.B) {
	const n = 10_000
	d := crashtest.New()
	sys, err := Create(Options{Disk: d, Now: time.Now}, Settings{Name: "SYS1"})
	if err != nil {
		b.Fatal(err)
	}
	for remaining := 0; b.Loop(); remaining-- {
		if remaining <= 1 {
			b.StopTimer()
			st := stateWithReceivers(n)
			sys.current.Store(st)
			sys.store.staged, sys.store.buffer, remaining = st, nil, n
			b.StartTimer()
		}
		if remaining%256 == 0 {
			sys.store.buffer = nil // simulate a force
		}
		if err := sys.DeleteReceiverLater(b.Context(), batchJob, oldestReceiver(sys.state().journals[jrn].Directory), ignoreInquiry); err != nil {
			b.Fatal(err)
		}
	}
}
