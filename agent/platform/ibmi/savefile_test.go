package ibmi

import (
	"bytes"
	"context"
	"errors"
	"io"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/format/cl"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins"
)

// Names are stable and distinct, even for IDs whose concatenated fields are equal.
func TestSaveFileNames(t *testing.T) {
	seen := map[string]recovery.SegmentID{}
	for _, id := range []recovery.SegmentID{
		{QueueManager: "ORDERS", Library: "QMORDERS", Name: "AMQA000004"}, {QueueManager: "ORDERS", Library: "QMORDERS", Name: "AMQA000005"},
		{QueueManager: "PAY", Library: "QMORDERS", Name: "AMQA000004"}, {QueueManager: "ORDERS", Library: "QMPAY", Name: "AMQA000004"},
		{QueueManager: "A", Library: "BC", Name: "D"}, {QueueManager: "AB", Library: "C", Name: "D"}, {QueueManager: "A", Library: "B", Name: "CD"},
	} {
		name := saveFileName(id)
		if other, isDuplicate := seen[name]; isDuplicate || !reservedSaveFileName.MatchString(name) || cl.CheckName(name) != nil || saveFileName(id) != name {
			t.Errorf("%s: name of %v and of %v", name, id, other)
		}
		seen[name] = id
	}
}

func TestSaveFileTexts(t *testing.T) {
	for _, test := range []struct {
		id   recovery.SegmentID
		want string
	}{
		{receiverID("ORDERS", 4), "mqhk: QMORDERS/AMQA000004 of ORDERS"},
		{recovery.SegmentID{QueueManager: strings.Repeat("long.name/", 5)[:48], Library: "QMLONG.NAM", Name: "AMQA000004"}, "mqhk: QMLONG.NAM/AMQA000004 of long.name/long.name"},
	} {
		s, err := saveFileFor(test.id, vault)
		if err != nil {
			t.Fatal(err)
		}
		parsed, err := cl.Parse(s.create.Text)
		text, _ := parsed.Get("TEXT")
		if err != nil || text.Text != test.want {
			t.Errorf("%s: %v, want %q", s.create.Text, err, test.want)
		}
		if class, _, err := classify.Classify(mq.CL, s.create.Text); class != classify.Change || err != nil {
			t.Errorf("%s: %s, %v", s.create.Text, class, err)
		}
	}
}

// flakyJob is a [connect.CLJob] that tracks save files and fails on demand.
type flakyJob struct {
	t     *rapid.T
	files map[string]bool
	fails []bool // whether each of the next calls fails; later calls succeed
}

func (s *flakyJob) shouldFail() bool {
	if len(s.fails) == 0 {
		return false
	}
	failed := s.fails[0]
	s.fails = s.fails[1:]
	return failed
}

func (s *flakyJob) Run(_ context.Context, c plugins.Command) (mq.Answer, error) {
	command, err := cl.Parse(c.Text)
	if err != nil {
		s.t.Fatalf("%q: %v", c.Text, err)
	}
	if s.shouldFail() {
		return mq.Answer{}, errors.New("connection lost")
	}
	file, _ := command.Get("FILE")
	switch exists := s.files[file.Text]; {
	case command.Name == "CRTSAVF" && exists:
		return mq.Answer{}, &connect.MessageError{ID: "CPF7010", What: c.Text}
	case command.Name == "CRTSAVF":
		s.files[file.Text] = true
	case command.Name == "DLTF" && !exists:
		return mq.Answer{}, &connect.MessageError{ID: "CPF2105", What: c.Text}
	case command.Name == "DLTF":
		delete(s.files, file.Text)
	}
	return mq.Answer{}, nil
}

func (s *flakyJob) RunUnforced(ctx context.Context, c plugins.Command) (mq.Answer, error) {
	return s.Run(ctx, c)
}
func (s *flakyJob) Force(context.Context) error { return nil }
func (s *flakyJob) ReadSaveFile(_ context.Context, _ string, _ cl.Qualified) (io.ReadCloser, int64, error) {
	if s.shouldFail() {
		return nil, 0, errors.New("connection lost")
	}
	return io.NopCloser(bytes.NewReader(nil)), 0, nil
}

func (s *flakyJob) WriteSaveFile(_ context.Context, _ string, file cl.Qualified, _ io.Reader) error {
	if !s.files[file.String()] || s.shouldFail() {
		return errors.New("connection lost")
	}
	return nil
}
func (s *flakyJob) AssociateReceivers(context.Context, string) error { return nil }
func (s *flakyJob) Close() error                                     { return nil }

// No sequence of operations and failures deletes a save file of the site, and leftovers
// never block a later save.
func TestSiteSaveFilesAreNeverDeleted(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		names := rapid.StringMatching(`AMQA00000[0-9]|MQHK[A-Z2-7]{6}|[A-Z$#@][A-Z0-9_]{0,9}`)
		libraries := rapid.SampledFrom([]string{"MQVAULT", "QGPL"})
		ids := rapid.Custom(func(t *rapid.T) recovery.SegmentID {
			return recovery.SegmentID{QueueManager: rapid.SampledFrom([]string{"ORDERS", "PAY"}).Draw(t, "queue manager"),
				Library: rapid.SampledFrom([]string{"QMORDERS", "QMPAY"}).Draw(t, "library"), Name: names.Draw(t, "receiver")}
		})
		own, siteFiles := map[string]bool{}, map[string]bool{}
		receivers := rapid.SliceOfN(ids, 1, 4).Draw(t, "receivers")
		for _, id := range receivers {
			own["MQVAULT/"+saveFileName(id)], own["QGPL/"+saveFileName(id)] = true, true
		}
		fileNames := append(rapid.SliceOfN(names, 0, 6).Draw(t, "files"), receivers[0].Name)
		for _, name := range fileNames {
			if file := libraries.Draw(t, "site library") + "/" + name; !own[file] || !reservedSaveFileName.MatchString(name) {
				siteFiles[file] = true
			}
		}
		s := &flakyJob{t: t, files: maps.Clone(siteFiles)}
		w := newWriter(s, "")
		for range rapid.IntRange(1, 12).Draw(t, "steps") {
			id, store := rapid.SampledFrom(receivers).Draw(t, "receiver"), connect.Store{Kind: "savf", Library: libraries.Draw(t, "store")}
			s.fails = rapid.SliceOfN(rapid.Bool(), 0, 5).Draw(t, "fails")
			runOperation(w, id, store, rapid.IntRange(0, 3).Draw(t, "operation"))
			for file := range siteFiles {
				if !s.files[file] {
					t.Fatalf("%s was deleted", file)
				}
			}
		}
		s.fails = nil
		for _, id := range receivers {
			for _, library := range []string{"MQVAULT", "QGPL"} {
				if err := runOperation(w, id, connect.Store{Kind: "savf", Library: library}, 0); err != nil {
					t.Fatalf("a leftover blocked the save: %v", err)
				}
			}
		}
		if !maps.Equal(s.files, siteFiles) {
			t.Fatalf("left: %v", slices.Sorted(maps.Keys(s.files)))
		}
	})
}

// runOperation saves and closes (0), saves without closing (1), restores (2) or discards
// (3).
func runOperation(w *writer, id recovery.SegmentID, store connect.Store, operation int) error {
	ctx := context.Background()
	switch operation {
	case 2:
		_, err := w.Restore(ctx, recovery.Copy{Segment: id}, store, strings.NewReader(""))
		return err
	case 3:
		return w.Discard(ctx, id, store)
	}
	content, err := w.Save(ctx, id, store)
	if err != nil || operation == 1 {
		return err
	}
	return content.Close()
}
