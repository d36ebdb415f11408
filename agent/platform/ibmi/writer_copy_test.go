package ibmi

import (
	"bytes"
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/plugins"
)

// A restart fails without the deleted receivers (AMQ7432), and recovers every message
// once they are restored.
func TestSaveRemoveRestore(t *testing.T) {
	s := newFixture(t, "ORDERS")
	w := s.writer("ORDERS")
	copies := map[int][]byte{}
	for n := range 3 {
		copies[n] = s.save(w, receiverID("ORDERS", n))
		if got := s.saveFiles("MQVAULT"); got != "" {
			t.Fatalf("save file %s was not deleted", got)
		}
	}
	s.must(w.Close())
	s.withEstate(func(e *sim.Estate) {
		if _, err := e.Fault(t.Context(), "ORDERS", "crash"); err != nil {
			t.Fatal(err)
		}
	})
	w = s.writer("ORDERS")
	for n := range 3 {
		if _, state, err := w.Remove(t.Context(), connect.Removal{Segment: receiverID("ORDERS", n), Unsaved: true}); state != plugins.Done {
			t.Fatalf("state %s, error %v", state, err)
		}
	}
	s.must(w.Close())
	s.withEstate(func(e *sim.Estate) {
		if _, err := e.CL(t.Context(), "ORDERS", e.Job(), "STRMQM MQMNAME(ORDERS)"); err == nil || !strings.Contains(err.Error(), "AMQ7432") {
			t.Errorf("started without its receivers: %v", err)
		}
	})
	w = s.writer("ORDERS")
	for n := 2; n >= 0; n-- {
		response, err := w.Restore(t.Context(), recovery.Copy{Segment: receiverID("ORDERS", n)}, vault, bytes.NewReader(copies[n]))
		if err != nil || !strings.Contains(string(response.Body), "CPC3703") {
			t.Fatalf("%v, answer %q", err, response.Body)
		}
	}
	if got := s.receivers("ORDERS"); got != "0S 1S 2S 3A" || s.saveFiles("MQVAULT") != "" {
		t.Errorf("receivers %s, save files %s", got, s.saveFiles("MQVAULT"))
	}
	s.must(w.Close())
	s.withEstate(func(e *sim.Estate) {
		s.runCL(e, "ORDERS", "STRMQM MQMNAME(ORDERS)")
		found := 0
		s.must(e.Manager("ORDERS").Browse("WORK", func(engine.Message) bool { found++; return true }))
		if found != 60 {
			t.Errorf("%d messages of 60", found)
		}
	})
}

// Receivers restored out of order are still associated with the journal.
func TestRestoreOldestFirst(t *testing.T) {
	s := newFixture(t, "ORDERS")
	w := s.writer("ORDERS")
	copies := map[int][]byte{}
	for n := range 2 {
		copies[n] = s.save(w, receiverID("ORDERS", n))
	}
	for n := range 2 {
		if _, _, err := w.Remove(t.Context(), connect.Removal{Segment: receiverID("ORDERS", n), Unsaved: true}); err != nil {
			t.Fatal(err)
		}
	}
	for n := range 2 {
		if _, err := w.Restore(t.Context(), recovery.Copy{Segment: receiverID("ORDERS", n)}, vault, bytes.NewReader(copies[n])); err != nil {
			t.Fatal(err)
		}
	}
	s.must(w.Close())
	s.withEstate(func(e *sim.Estate) {
		s.runCL(e, "ORDERS", "DLTJRNRCV JRNRCV(QMORDERS/AMQA000000)") // the oldest of an unbroken chain
		if _, err := e.CL(t.Context(), "ORDERS", e.Job(), "DLTJRNRCV JRNRCV(QMORDERS/AMQA000002) DLTOPT(*IGNINQMSG)"); err == nil || !strings.Contains(err.Error(), "CPF7021") {
			t.Errorf("AMQA000001 did not join the chain: %v", err)
		}
	})
}

func TestSaveFails(t *testing.T) {
	s := newFixture(t, "ORDERS")
	w := s.writer("ORDERS")
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	for _, test := range []struct {
		name      string
		ctx       context.Context
		id        recovery.SegmentID
		store     connect.Store
		want      error // nil if a message is expected
		messageID string
	}{
		{"directory store without a library", t.Context(), receiverID("ORDERS", 0), connect.Store{Kind: "directory"}, connect.ErrNoLibrary, ""},
		{"command store without a library", t.Context(), receiverID("ORDERS", 0), connect.Store{Kind: "command"}, connect.ErrNoLibrary, ""},
		{"no store", t.Context(), receiverID("ORDERS", 0), connect.Store{}, connect.ErrNoLibrary, ""},
		{"external store", t.Context(), receiverID("ORDERS", 0), connect.Store{Kind: "external", Library: "MQVAULT"}, connect.ErrExternalStore, ""},
		{"canceled", canceled, receiverID("ORDERS", 0), vault, connect.ErrNotSent, ""},
		{"no such library", t.Context(), receiverID("ORDERS", 0), connect.Store{Kind: "savf", Library: "NOWHERE"}, nil, "CPF9810"},
		{"no such receiver", t.Context(), receiverID("ORDERS", 7), vault, nil, "CPF3770"},
	} {
		_, err := w.Save(test.ctx, test.id, test.store)
		var message *connect.MessageError
		switch {
		case test.want != nil && !errors.Is(err, test.want):
			t.Errorf("%s: %v", test.name, err)
		case test.want == nil && (!errors.As(err, &message) || message.ID != test.messageID):
			t.Errorf("%s: %v, want %s", test.name, err, test.messageID)
		}
	}
	if _, err := w.Save(t.Context(), recovery.SegmentID{QueueManager: "ORDERS", Library: "Q) X(", Name: "A"}, vault); err == nil {
		t.Error("an invalid library name was accepted")
	}
	if got := s.saveFiles("MQVAULT"); got != "" || s.receivers("ORDERS") != "0O 1O 2O 3A" {
		t.Errorf("save files %s, receivers %s", got, s.receivers("ORDERS"))
	}
}

// Closing the content deletes the save file, even after a partial read or with a canceled
// context. Discard deletes a leftover.
func TestSaveFileCleanup(t *testing.T) {
	s := newFixture(t, "ORDERS")
	w := s.writer("ORDERS")
	ctx, cancel := context.WithCancel(t.Context())
	content, err := w.Save(ctx, receiverID("ORDERS", 0), connect.Store{Kind: "directory", Library: "MQVAULT"})
	s.must(err)
	if _, err := io.CopyN(io.Discard, content, 10); err != nil || s.saveFiles("MQVAULT") != saveFileName(receiverID("ORDERS", 0))+".SAVF" {
		t.Errorf("%v, save files %s", err, s.saveFiles("MQVAULT"))
	}
	cancel()
	s.must(content.Close())
	s.must(content.Close())
	if got := s.saveFiles("MQVAULT"); got != "" {
		t.Errorf("save files %s", got)
	}
	s.must(w.Close())
	s.withEstate(func(e *sim.Estate) {
		s.runCL(e, "ORDERS", "CRTSAVF FILE(MQVAULT/"+saveFileName(receiverID("ORDERS", 0))+")")
	})
	w = s.writer("ORDERS")
	for _, store := range []connect.Store{vault, vault, {Kind: "directory"}, {Kind: "external"}} {
		if err := w.Discard(t.Context(), receiverID("ORDERS", 0), store); err != nil || s.saveFiles("MQVAULT") != "" {
			t.Errorf("%+v: %v, save files %s", store, err, s.saveFiles("MQVAULT"))
		}
	}
	if err := w.Discard(ctx, receiverID("ORDERS", 0), vault); !errors.Is(err, connect.ErrNotSent) {
		t.Error(err)
	}
}

// Leftovers of interrupted runs are replaced. A site's save file named after a receiver
// is kept.
func TestLeftoverSaveFiles(t *testing.T) {
	s := newFixture(t, "ORDERS")
	createLeftover := func() {
		s.withEstate(func(e *sim.Estate) {
			s.runCL(e, "ORDERS", "CRTSAVF FILE(MQVAULT/"+saveFileName(receiverID("ORDERS", 0))+")")
		})
	}
	s.withEstate(func(e *sim.Estate) { s.runCL(e, "ORDERS", "CRTSAVF FILE(MQVAULT/AMQA000000)") })
	createLeftover()
	w := s.writer("ORDERS")
	copied := s.save(w, receiverID("ORDERS", 0))
	if _, state, err := w.Remove(t.Context(), connect.Removal{Segment: receiverID("ORDERS", 0), Unsaved: true}); state != plugins.Done {
		t.Fatal(err)
	}
	s.must(w.Close())
	createLeftover()
	w = s.writer("ORDERS")
	if _, err := w.Restore(t.Context(), recovery.Copy{Segment: receiverID("ORDERS", 0)}, vault, bytes.NewReader(copied)); err != nil {
		t.Fatal(err)
	}
	s.must(w.Discard(t.Context(), receiverID("ORDERS", 0), vault))
	if got := s.saveFiles("MQVAULT"); got != "AMQA000000.SAVF" || s.receivers("ORDERS") != "0S 1O 2O 3A" {
		t.Errorf("save files %s, receivers %s", got, s.receivers("ORDERS"))
	}
}

// Receivers of two queue managers have the same names but different save files.
func TestSharedLibrary(t *testing.T) {
	s := newFixture(t, "ORDERS", "PAY")
	var open []connect.Content
	for _, name := range []string{"ORDERS", "PAY"} {
		content, err := s.writer(name).Save(t.Context(), receiverID(name, 0), vault)
		s.must(err)
		open = append(open, content)
	}
	if got := strings.Fields(s.saveFiles("MQVAULT")); len(got) != 2 {
		t.Errorf("save files %v", got)
	}
	for _, content := range open {
		s.must(content.Close())
	}
	if got := s.saveFiles("MQVAULT"); got != "" {
		t.Errorf("save files %s", got)
	}
}

func TestRestoreFails(t *testing.T) {
	s := newFixture(t, "ORDERS", "PAY")
	w := s.writer("ORDERS")
	copied := s.save(w, receiverID("ORDERS", 0))
	other := s.save(s.writer("PAY"), receiverID("PAY", 0))
	for _, test := range []struct {
		name    string
		store   connect.Store
		content []byte
		want    error
	}{
		{"receiver exists", vault, copied, connect.ErrExists},
		{"other library", vault, other, errInvalidCopy},
		{"not a save file", vault, []byte("of no use"), errInvalidCopy},
		{"truncated", vault, copied[:len(copied)-1], errInvalidCopy},
		{"empty", vault, nil, errInvalidCopy},
		{"no library", connect.Store{Kind: "directory"}, copied, connect.ErrNoLibrary},
		{"external store", connect.Store{Kind: "external"}, copied, connect.ErrExternalStore},
	} {
		_, err := w.Restore(t.Context(), recovery.Copy{Segment: receiverID("ORDERS", 0)}, test.store, bytes.NewReader(test.content))
		if !errors.Is(err, test.want) || s.saveFiles("MQVAULT") != "" {
			t.Errorf("%s: %v, save files %s", test.name, err, s.saveFiles("MQVAULT"))
		}
	}
	broken := errors.New("store unavailable")
	_, err := w.Restore(t.Context(), recovery.Copy{Segment: receiverID("ORDERS", 0)}, vault, io.MultiReader(bytes.NewReader(copied[:20]), iotest.ErrReader(broken)))
	if !errors.Is(err, broken) || s.saveFiles("MQVAULT") != "" {
		t.Errorf("%v, save files %s", err, s.saveFiles("MQVAULT"))
	}
	if got := s.receivers("ORDERS"); got != "0O 1O 2O 3A" {
		t.Errorf("receivers %s", got)
	}
}
