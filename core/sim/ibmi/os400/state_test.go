package os400

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"
)

// stateWithReceivers returns a valid state of a simulated IBM i system in which
// testJournal has n receivers. The last is attached and the others are saved.
func stateWithReceivers(n int) *state {
	st := &state{
		Settings: Settings{Name: "SYS1"}, Libraries: []string{"QGPL", "QMTEST", "QSYS"},
		journals: map[ID]journal{}, locks: map[ID][]string{},
	}
	j := journal{JournalSpec: JournalSpec{ID: testJournal, Threshold: 64}}
	timestamp := time.Date(2026, 5, 28, 2, 0, 0, 0, time.UTC)
	for i := range n {
		r := receiver{
			ID: receiverID(fmt.Sprintf("AMQA%06d", i)), Journal: testJournal, Number: Number{Chain: 0, Place: i + 1}, Status: Saved, Threshold: 64,
			Attach: timestamp, Detach: timestamp, Save: timestamp, Associated: true, Count: 10, IsCountExact: true, FirstSequence: 1, Size: 73728,
		}
		if i == n-1 {
			r.Status, j.Attached = Attached, r.ID
		}
		st.receivers.put(r)
		j.Directory = append(j.Directory, r.ID)
	}
	st.journals[testJournal] = j
	return st
}

func TestStateRoundTrip(t *testing.T) {
	fx := newSavedFixture(t, 3, SaveOptions{Free: true})
	fx.must(fx.sys.AddRemote(testJournal, Remote{ID: ID{library, "AMQBJRN"}, Active: true}))
	fx.must(fx.sys.AddReplyEntry(ReplyEntry{Sequence: 1, Message: "CPA7025", Reply: "C"}))
	fx.must(fx.sys.Lock(receiverID("AMQA000001"), "A/B/C"))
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

// Each case corrupts a valid encoded state by replacing old with new. Reclaim lists the
// files of deleted receivers that are still to be removed, and Directory lists a
// journal's receivers.
func TestInvalidStateIsRejected(t *testing.T) {
	valid, err := stateWithReceivers(3).encode()
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ name, old, new string }{
		{"invalid JSON", `"Receivers":[`, ``},
		{"lock on an unknown receiver", `"Locks":null`, `"Locks":[{"Library":"A","Name":"B"}]`},
		{"unsupported format", `"Format":2`, `"Format":9`},
		{"two receivers are attached", `"Status":"SAVED"`, `"Status":"ATTACHED"`},
		{"no receiver is attached", `"Status":"ATTACHED"`, `"Status":"ONLINE"`},
		{"path traversal in a name", `"Name":"AMQA000000","Journal"`, `"Name":"../X","Journal"`},
		{"duplicate receiver", `"Name":"AMQA000000","Journal"`, `"Name":"AMQA000001","Journal"`},
		{"reclaimed file is in use", `"Reclaim":null`, `"Reclaim":["QSYS.LIB/QMTEST.LIB/AMQA000001.JRNRCV"]`},
		{"reclaimed file is not a receiver", `"Reclaim":null`, `"Reclaim":["system.json"]`},
		{"journal without receivers", `"Directory":[`, `"Directory":null,"X":[`},
	} {
		bad := strings.Replace(string(valid), c.old, c.new, 1)
		st, err := decodeState([]byte(bad))
		if err == nil {
			err = st.check()
		}
		if err == nil || bad == string(valid) {
			t.Errorf("%s: the state was accepted, or the replacement did not match", c.name)
		}
	}
}

// Any state that decodes and is valid can be encoded and decoded again.
func FuzzState(f *testing.F) {
	valid, err := stateWithReceivers(3).encode()
	if err != nil {
		f.Fatal(err)
	}
	f.Add(valid)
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

func BenchmarkEncodeState(b *testing.B) {
	st := stateWithReceivers(2000)
	for b.Loop() {
		content, err := st.encode()
		if err != nil {
			b.Fatal(err)
		}
		b.SetBytes(int64(len(content)))
	}
}

func BenchmarkDecodeState(b *testing.B) {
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
