package ibmidriver

import (
	"bytes"
	"context"
	"errors"
	"io"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/format/cl"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// mqhk copies a journal receiver through a temporary save file, IBM i's archive file. See
// fixture_test.go for the fixture and for the notation "0:saved 1:online 2:attached".

// Save file names are stable and distinct, even for IDs whose concatenated fields are
// equal.
func TestSaveFileNames(t *testing.T) {
	seen := map[string]recovery.SegmentID{}
	for _, id := range []recovery.SegmentID{
		{QueueManager: "ORDERS", Library: "QMORDERS", Name: "AMQA000004"}, {QueueManager: "ORDERS", Library: "QMORDERS", Name: "AMQA000005"},
		{QueueManager: "PAY", Library: "QMORDERS", Name: "AMQA000004"}, {QueueManager: "ORDERS", Library: "QMPAY", Name: "AMQA000004"},
		{QueueManager: "A", Library: "BC", Name: "D"}, {QueueManager: "AB", Library: "C", Name: "D"}, {QueueManager: "A", Library: "B", Name: "CD"},
	} {
		name := saveFileName(id)
		if other, isDuplicate := seen[name]; isDuplicate || !reservedSaveFileName.MatchString(name) || cl.CheckName(name) != nil || saveFileName(id) != name {
			t.Errorf("name %s of %v is invalid, unstable or also the name of %v", name, id, other)
		}
		seen[name] = id
	}
}

// The TEXT description of a save file names the receiver, and is truncated to the 50
// characters that IBM i allows.
func TestSaveFileTexts(t *testing.T) {
	for _, test := range []struct {
		id   recovery.SegmentID
		want string
	}{
		{receiverID("ORDERS", 4), "mqhk: QMORDERS/AMQA000004 of ORDERS"},
		{recovery.SegmentID{QueueManager: strings.Repeat("long.name/", 5)[:48], Library: "QMLONG.NAM", Name: "AMQA000004"}, "mqhk: QMLONG.NAM/AMQA000004 of long.name/long.name"},
	} {
		savf, err := saveFileFor(test.id, vault)
		if err != nil {
			t.Fatal(err)
		}
		parsed, err := cl.Parse(savf.create.Text)
		text, _ := parsed.Get("TEXT")
		if err != nil || text.Text != test.want {
			t.Errorf("%s: %v, want %q", savf.create.Text, err, test.want)
		}
		if class, _, err := classify.Classify(mq.CL, savf.create.Text); class != classify.Change || err != nil {
			t.Errorf("%s: classified as %s, %v; want a change", savf.create.Text, class, err)
		}
	}
}

// flakyJob is a [connect.CLJob] that tracks save files and fails on demand.
type flakyJob struct {
	connect.CLJob
	t *rapid.T
	// the existing save files, as LIBRARY/NAME
	files map[string]bool
	fails []bool // whether each of the next calls fails; later calls succeed
}

func (fx *flakyJob) shouldFail() bool {
	if len(fx.fails) == 0 {
		return false
	}
	failed := fx.fails[0]
	fx.fails = fx.fails[1:]
	return failed
}

func (fx *flakyJob) Run(_ context.Context, c sdk.Command) (mq.Response, error) {
	command, err := cl.Parse(c.Text)
	if err != nil {
		fx.t.Fatalf("%q: %v", c.Text, err)
	}
	if fx.shouldFail() {
		return mq.Response{}, errors.New("connection lost")
	}
	file, _ := command.Get("FILE")
	switch exists := fx.files[file.Text]; {
	case command.Name == "CRTSAVF" && exists:
		return mq.Response{}, &connect.MessageError{ID: "CPF7302", Request: c.Text}
	case command.Name == "CRTSAVF":
		fx.files[file.Text] = true
	case command.Name == "DLTF" && !exists:
		return mq.Response{}, &connect.MessageError{ID: "CPF2105", Request: c.Text}
	case command.Name == "DLTF":
		delete(fx.files, file.Text)
	}
	return mq.Response{}, nil
}

func (fx *flakyJob) ReadSaveFile(_ context.Context, _ string, _ cl.Qualified) (io.ReadCloser, int64, error) {
	if fx.shouldFail() {
		return nil, 0, errors.New("connection lost")
	}
	return io.NopCloser(bytes.NewReader(nil)), 0, nil
}

func (fx *flakyJob) WriteSaveFile(_ context.Context, _ string, file cl.Qualified, _ io.Reader) error {
	if !fx.files[file.String()] || fx.shouldFail() {
		return errors.New("connection lost")
	}
	return nil
}
func (fx *flakyJob) AssociateReceiver(context.Context, string, cl.Qualified) error { return nil }
func (fx *flakyJob) Close() error                                                  { return nil }

// No sequence of operations and failures deletes a foreign save file, that is, one that
// mqhk did not create. The save files that mqhk leaves behind after a failure never block
// a later save.
func TestForeignSaveFilesAreNeverDeleted(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		names := rapid.StringMatching(`AMQA00000[0-9]|MQHK[A-Z2-7]{6}|[A-Z$#@][A-Z0-9_]{0,9}`)
		libraries := rapid.SampledFrom([]string{"MQVAULT", "QGPL"})
		ids := rapid.Custom(func(t *rapid.T) recovery.SegmentID {
			return recovery.SegmentID{QueueManager: rapid.SampledFrom([]string{"ORDERS", "PAY"}).Draw(t, "queue manager"),
				Library: rapid.SampledFrom([]string{"QMORDERS", "QMPAY"}).Draw(t, "library"), Name: names.Draw(t, "receiver")}
		})
		mqhkFiles, foreignFiles := map[string]bool{}, map[string]bool{}
		receivers := rapid.SliceOfN(ids, 1, 4).Draw(t, "receivers")
		for _, id := range receivers {
			mqhkFiles["MQVAULT/"+saveFileName(id)], mqhkFiles["QGPL/"+saveFileName(id)] = true, true
		}
		fileNames := append(rapid.SliceOfN(names, 0, 6).Draw(t, "files"), receivers[0].Name)
		for _, name := range fileNames {
			if file := libraries.Draw(t, "foreign library") + "/" + name; !mqhkFiles[file] || !reservedSaveFileName.MatchString(name) {
				foreignFiles[file] = true
			}
		}
		job := &flakyJob{t: t, files: maps.Clone(foreignFiles)}
		w := newWriter(job)
		for range rapid.IntRange(1, 12).Draw(t, "steps") {
			id, store := rapid.SampledFrom(receivers).Draw(t, "receiver"), connect.Store{Kind: "directory", Library: libraries.Draw(t, "store")}
			job.fails = rapid.SliceOfN(rapid.Bool(), 0, 5).Draw(t, "fails")
			runOperation(w, id, store, rapid.IntRange(opSave, opDiscard).Draw(t, "operation"))
			for file := range foreignFiles {
				if !job.files[file] {
					t.Fatalf("%s was deleted", file)
				}
			}
		}
		job.fails = nil
		for _, id := range receivers {
			for _, library := range []string{"MQVAULT", "QGPL"} {
				if err := runOperation(w, id, connect.Store{Kind: "directory", Library: library}, opSave); err != nil {
					t.Fatalf("a leftover blocked the save: %v", err)
				}
			}
		}
		if !maps.Equal(job.files, foreignFiles) {
			t.Fatalf("remaining save files: %v, want only the foreign ones", slices.Sorted(maps.Keys(job.files)))
		}
	})
}

// The operations of runOperation.
const (
	opSave = iota
	opSaveWithoutClose
	opRestore
	opDiscard
)

func runOperation(w *writer, id recovery.SegmentID, store connect.Store, operation int) error {
	ctx := context.Background()
	switch operation {
	case opRestore:
		_, err := w.Restore(ctx, recovery.Copy{Segment: id}, store, strings.NewReader(""))
		return err
	case opDiscard:
		return w.Discard(ctx, id, store)
	}
	content, err := w.Save(ctx, id, store)
	if err != nil || operation == opSaveWithoutClose {
		return err
	}
	return content.Close()
}

// Receivers are normally restored newest first. If they are restored oldest first, they
// must still join the journal's receiver chain. The test detects this by deleting a later
// receiver, which IBM i refuses (CPF7021) only if an older one is in the chain.
func TestRestoreOldestFirst(t *testing.T) {
	fx := newFixture(t, "ORDERS")
	w := fx.writer("ORDERS")
	copies := map[int][]byte{}
	for n := range 2 {
		copies[n] = fx.save(w, receiverID("ORDERS", n))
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
	fx.must(w.Close())
	fx.withEstate(func(estate *sim.Estate) {
		fx.runCL(estate, "ORDERS", "DLTJRNRCV JRNRCV(QMORDERS/AMQA000000)") // allowed: it is the oldest in the chain
		if _, err := estate.CL(t.Context(), "ORDERS", estate.NewJob(), "DLTJRNRCV JRNRCV(QMORDERS/AMQA000002) DLTOPT(*IGNINQMSG)"); err == nil || !strings.Contains(err.Error(), "CPF7021") {
			t.Errorf("AMQA000001 did not join the chain: %v", err)
		}
	})
}

// A failed Save returns the cause, leaves no save file and does not change the receivers.
func TestSaveFails(t *testing.T) {
	fx := newFixture(t, "ORDERS")
	w := fx.writer("ORDERS")
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	for _, test := range []struct {
		name      string
		ctx       context.Context
		id        recovery.SegmentID
		store     connect.Store
		want      error // if nil, the error must be the IBM i message messageID
		messageID string
	}{
		{"directory store without a library", t.Context(), receiverID("ORDERS", 0), connect.Store{Kind: "directory"}, connect.ErrNoLibrary, ""},
		{"command store without a library", t.Context(), receiverID("ORDERS", 0), connect.Store{Kind: "command"}, connect.ErrNoLibrary, ""},
		{"no store", t.Context(), receiverID("ORDERS", 0), connect.Store{}, connect.ErrNoLibrary, ""},
		{"external store", t.Context(), receiverID("ORDERS", 0), connect.Store{Kind: "external", Library: "MQVAULT"}, connect.ErrExternalStore, ""},
		{"canceled", canceled, receiverID("ORDERS", 0), vault, connect.ErrNotSent, ""},
		{"no such library", t.Context(), receiverID("ORDERS", 0), connect.Store{Kind: "directory", Library: "NOWHERE"}, nil, "CPF9810"},
		{"no such receiver", t.Context(), receiverID("ORDERS", 7), vault, nil, "CPF3770"},
	} {
		_, err := w.Save(test.ctx, test.id, test.store)
		var message *connect.MessageError
		switch {
		case test.want != nil && !errors.Is(err, test.want):
			t.Errorf("%s: got %v, want %v", test.name, err, test.want)
		case test.want == nil && (!errors.As(err, &message) || message.ID != test.messageID):
			t.Errorf("%s: %v, want %s", test.name, err, test.messageID)
		}
	}
	if _, err := w.Save(t.Context(), recovery.SegmentID{QueueManager: "ORDERS", Library: "Q) X(", Name: "A"}, vault); err == nil {
		t.Error("an invalid library name was accepted")
	}
	if got := fx.saveFiles("MQVAULT"); got != "" || fx.receivers("ORDERS") != "0:online 1:online 2:online 3:attached" {
		t.Errorf("after the failed saves: save files %s, receivers %s; want no change", got, fx.receivers("ORDERS"))
	}
}

// Closing the reader that Save returns deletes the save file, even after a partial read
// or with a canceled context. Discard deletes a save file that an interrupted run left
// behind.
func TestSaveFileCleanup(t *testing.T) {
	fx := newFixture(t, "ORDERS")
	w := fx.writer("ORDERS")
	ctx, cancel := context.WithCancel(t.Context())
	content, err := w.Save(ctx, receiverID("ORDERS", 0), connect.Store{Kind: "directory", Library: "MQVAULT"})
	fx.must(err)
	if _, err := io.CopyN(io.Discard, content, 10); err != nil || fx.saveFiles("MQVAULT") != saveFileName(receiverID("ORDERS", 0))+".SAVF" {
		t.Errorf("while reading: error %v, save files %s; want the receiver's save file", err, fx.saveFiles("MQVAULT"))
	}
	cancel()
	fx.must(content.Close())
	fx.must(content.Close())
	if got := fx.saveFiles("MQVAULT"); got != "" {
		t.Errorf("save files after Close: %s, want none", got)
	}
	fx.must(w.Close())
	fx.withEstate(func(estate *sim.Estate) {
		fx.runCL(estate, "ORDERS", "CRTSAVF FILE(MQVAULT/"+saveFileName(receiverID("ORDERS", 0))+")")
	})
	w = fx.writer("ORDERS")
	for _, store := range []connect.Store{vault, vault, {Kind: "directory"}, {Kind: "external"}} {
		if err := w.Discard(t.Context(), receiverID("ORDERS", 0), store); err != nil || fx.saveFiles("MQVAULT") != "" {
			t.Errorf("Discard with store %+v: %v, save files %s; want no error and no save files", store, err, fx.saveFiles("MQVAULT"))
		}
	}
	if err := w.Discard(ctx, receiverID("ORDERS", 0), vault); !errors.Is(err, connect.ErrNotSent) {
		t.Errorf("Discard with a canceled context: got %v, want ErrNotSent", err)
	}
}

// Save and Restore replace a save file that an interrupted run left behind. A save file
// that mqhk did not create is kept, even if it is named after the receiver.
func TestLeftoverSaveFiles(t *testing.T) {
	fx := newFixture(t, "ORDERS")
	createLeftover := func() {
		fx.withEstate(func(estate *sim.Estate) {
			fx.runCL(estate, "ORDERS", "CRTSAVF FILE(MQVAULT/"+saveFileName(receiverID("ORDERS", 0))+")")
		})
	}
	fx.withEstate(func(estate *sim.Estate) { fx.runCL(estate, "ORDERS", "CRTSAVF FILE(MQVAULT/AMQA000000)") })
	createLeftover()
	w := fx.writer("ORDERS")
	copied := fx.save(w, receiverID("ORDERS", 0))
	if _, state, err := w.Remove(t.Context(), connect.Removal{Segment: receiverID("ORDERS", 0), Unsaved: true}); state != sdk.Done {
		t.Fatal(err)
	}
	fx.must(w.Close())
	createLeftover()
	w = fx.writer("ORDERS")
	if _, err := w.Restore(t.Context(), recovery.Copy{Segment: receiverID("ORDERS", 0)}, vault, bytes.NewReader(copied)); err != nil {
		t.Fatal(err)
	}
	fx.must(w.Discard(t.Context(), receiverID("ORDERS", 0), vault))
	if got := fx.saveFiles("MQVAULT"); got != "AMQA000000.SAVF" || fx.receivers("ORDERS") != "0:saved 1:online 2:online 3:attached" {
		t.Errorf("save files %s, receivers %s; want only the foreign save file, and receiver 0 restored", got, fx.receivers("ORDERS"))
	}
}

// A failed Restore returns the cause, leaves no save file and does not change the
// receivers.
func TestRestoreFails(t *testing.T) {
	fx := newFixture(t, "ORDERS", "PAY")
	w := fx.writer("ORDERS")
	copied := fx.save(w, receiverID("ORDERS", 0))
	other := fx.save(fx.writer("PAY"), receiverID("PAY", 0))
	for _, test := range []struct {
		name    string
		store   connect.Store
		content []byte
		want    error
	}{
		{"receiver exists", vault, copied, connect.ErrExists},
		{"copy of another queue manager's receiver", vault, other, errInvalidCopy},
		{"not a save file", vault, []byte("of no use"), errInvalidCopy},
		{"truncated copy", vault, copied[:len(copied)-1], errInvalidCopy},
		{"empty copy", vault, nil, errInvalidCopy},
		{"no library", connect.Store{Kind: "directory"}, copied, connect.ErrNoLibrary},
		{"external store", connect.Store{Kind: "external"}, copied, connect.ErrExternalStore},
	} {
		_, err := w.Restore(t.Context(), recovery.Copy{Segment: receiverID("ORDERS", 0)}, test.store, bytes.NewReader(test.content))
		if !errors.Is(err, test.want) || fx.saveFiles("MQVAULT") != "" {
			t.Errorf("%s: got %v, save files %s; want %v and no save files", test.name, err, fx.saveFiles("MQVAULT"), test.want)
		}
	}
	errBroken := errors.New("store unavailable")
	_, err := w.Restore(t.Context(), recovery.Copy{Segment: receiverID("ORDERS", 0)}, vault, io.MultiReader(bytes.NewReader(copied[:20]), iotest.ErrReader(errBroken)))
	if !errors.Is(err, errBroken) || fx.saveFiles("MQVAULT") != "" {
		t.Errorf("unreadable copy: got %v, save files %s; want the read error and no save files", err, fx.saveFiles("MQVAULT"))
	}
	if got := fx.receivers("ORDERS"); got != "0:online 1:online 2:online 3:attached" {
		t.Errorf("receivers after the failed restores: %s, want no change", got)
	}
}
