package os400

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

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
		delta := diffStates(old, current)
		copied, err := decodeState(content)
		if err != nil {
			rt.Fatal(err)
		}
		if err := delta.apply(copied); err != nil {
			rt.Fatal(err)
		}
		got, err := copied.encode()
		want, wantErr := current.encode()
		if err := errors.Join(err, wantErr); err != nil {
			rt.Fatal(err)
		}
		if !bytes.Equal(got, want) {
			rt.Fatalf("delta %+v results in\n%s\nwant\n%s", delta, got, want)
		}
		if reencoded, _ := old.encode(); !bytes.Equal(reencoded, content) {
			rt.Fatal("editing the clone modified the original")
		}
	})
}

// randomEdit makes one random change to st. It deletes or creates a receiver, locks or
// unlocks a receiver, changes a journal attribute, adds a reply list entry, or creates or
// deletes a journal.
func randomEdit(rt *rapid.T, st *state) {
	j := st.journals[testJournal]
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
		st.receivers.put(receiver{ID: receiverID(fmt.Sprintf("B%03d", rapid.IntRange(0, 999).Draw(rt, "name"))), Status: Empty, Threshold: 1})
	case 3:
		st.lock(anyReceiver(), fmt.Sprint("JOB", rapid.IntRange(0, 2).Draw(rt, "job")))
	case 4:
		st.unlock(anyReceiver(), func(string) bool { return true })
	case 5:
		j.Suspended = !j.Suspended
		st.journals[testJournal] = j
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
