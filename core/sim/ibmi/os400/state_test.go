package os400

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"
)

func stateWithReceivers(n int) *state {
	st := &state{
		Settings: Settings{Name: "SYS1"}, Libraries: []string{"QGPL", "QMTEST", "QSYS"},
		journals: map[ID]journal{}, locks: map[ID][]string{},
	}
	j := journal{JournalSpec: JournalSpec{ID: jrn, Threshold: 64}}
	at := time.Date(2026, 5, 28, 2, 0, 0, 0, time.UTC)
	for i := range n {
		r := receiver{
			ID: rcv(fmt.Sprintf("AMQA%06d", i)), Journal: jrn, Number: Number{0, i + 1}, Status: Saved, Threshold: 64,
			Attach: at, Detach: at, Save: at, Associated: true, Count: 10, Counted: true, Sequence: 1, Size: 73728,
		}
		if i == n-1 {
			r.Status, j.Attached = Attached, r.ID
		}
		st.receivers.put(r)
		j.Directory = append(j.Directory, r.ID)
	}
	st.journals[jrn] = j
	return st
}

func TestStateRoundTrip(t *testing.T) {
	fx := newSavedFixture(t, 3, SaveOptions{Free: true})
	fx.must(fx.sys.AddRemote(jrn, Remote{ID: ID{library, "AMQBJRN"}, Active: true}))
	fx.must(fx.sys.AddReplyEntry(ReplyEntry{1, "CPA7025", "C"}))
	fx.must(fx.sys.Lock(rcv("AMQA000001"), "A/B/C"))
	content, err := fx.sys.state().encode()
	fx.must(err)
	st, err := decodeState(content)
	fx.must(err)
	reencoded, err := st.encode()
	fx.must(err)
	if !bytes.Equal(content, reencoded) {
		t.Errorf("read back as\n%s\nwritten as\n%s", reencoded, content)
	}
}

func TestInvalidStateIsRejected(t *testing.T) {
	good, err := stateWithReceivers(3).encode()
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ name, old, new string }{
		{"truncated", `"Receivers":[`, ``},
		{"lock on an unknown receiver", `"Locks":null`, `"Locks":[{"Library":"A","Name":"B"}]`},
		{"format", `"Format":2`, `"Format":9`},
		{"two attached", `"Status":"SAVED"`, `"Status":"ATTACHED"`},
		{"none attached", `"Status":"ATTACHED"`, `"Status":"ONLINE"`},
		{"path traversal in a name", `"Name":"AMQA000000","Journal"`, `"Name":"../X","Journal"`},
		{"duplicate receiver", `"Name":"AMQA000000","Journal"`, `"Name":"AMQA000001","Journal"`},
		{"reclaimed file is in use", `"Reclaim":null`, `"Reclaim":["QSYS.LIB/QMTEST.LIB/AMQA000001.JRNRCV"]`},
		{"reclaimed file is not a receiver", `"Reclaim":null`, `"Reclaim":["system.json"]`},
		{"empty directory", `"Directory":[`, `"Directory":null,"X":[`},
	} {
		bad := strings.Replace(string(good), c.old, c.new, 1)
		st, err := decodeState([]byte(bad))
		if err == nil {
			err = st.check()
		}
		if err == nil || bad == string(good) {
			t.Errorf("%s: accepted", c.name)
		}
	}
}

func FuzzState(f *testing.F) {
	good, err := stateWithReceivers(3).encode()
	if err != nil {
		f.Fatal(err)
	}
	f.Add(good)
	f.Add([]byte(`{"Format":2,"Settings":{"Name":"SYS1"},"Journals":[{"Library":"A","Name":"B","Remote":true}]}`))
	f.Add([]byte(`{}`))
	f.Fuzz(func(t *testing.T, content []byte) {
		st, err := decodeState(content)
		if err != nil || st.check() != nil {
			return
		}
		reencoded, err := st.encode()
		if err != nil {
			t.Skip("time cannot be encoded as JSON")
		}
		if _, err := decodeState(reencoded); err != nil {
			t.Fatalf("decoding the encoded state: %v\n%s", err, reencoded)
		}
	})
}

func FuzzSaveFile(f *testing.F) {
	x := saveIndex{Library: library, Objects: []saveEntry{{Receiver: &receiver{ID: rcv("AMQA000000")}, Size: 3}}}
	head, err := x.encode()
	if err != nil {
		f.Fatal(err)
	}
	f.Add(append(head, "abc"...))
	f.Add(head)
	f.Add([]byte("00000002 00000000\n{}"))
	f.Fuzz(func(t *testing.T, b []byte) {
		x, at, err := readIndex(bytes.NewReader(b), int64(len(b)))
		if err != nil {
			return
		}
		reader := &saveFileReader{saveIndex: x, dataOffset: at, size: int64(len(b))}
		for _, i := range reader.find([]string{"*ALL"}, ObjectTypes{Receivers: true, Journals: true}) {
			if s := reader.section(i); s.Size() > int64(len(b)) {
				t.Fatalf("object %d has %d bytes of %d", i, s.Size(), len(b))
			}
		}
	})
}

func BenchmarkState(b *testing.B) {
	st := stateWithReceivers(2000)
	for b.Loop() {
		content, err := st.encode()
		if err != nil {
			b.Fatal(err)
		}
		b.SetBytes(int64(len(content)))
	}
}

func BenchmarkDecode(b *testing.B) {
	content, err := stateWithReceivers(2000).encode()
	if err != nil {
		b.Fatal(err)
	}
	for b.Loop() {
		if _, err := decodeState(content); err != nil {
			b.Fatal(err)
		}
	}
}
