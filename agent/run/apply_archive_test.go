package run

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/run/internal/logtest"
	"github.com/mqhk/mqhk/agent/run/internal/querycache"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/ibmi"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins"
)

// spyStore records the metadata and size of each copy. If discards is set, it reports
// success without storing anything.
type spyStore struct {
	store.Store
	discards bool
	facts    map[recovery.SegmentID]store.Metadata
	length   map[recovery.SegmentID]int64
}

func (s *testSite) spyOnStore() *spyStore {
	n := &spyStore{Store: s.store, facts: map[recovery.SegmentID]store.Metadata{}, length: map[recovery.SegmentID]int64{}}
	s.store = n
	return n
}

func (n *spyStore) Put(ctx context.Context, segment recovery.Segment, facts store.Metadata, content io.Reader) (recovery.Copy, error) {
	n.facts[segment.ID] = facts
	if n.discards {
		_, err := io.Copy(io.Discard, content)
		return recovery.Copy{Segment: segment.ID, Store: n.Name(), Bytes: facts.Bytes, Verified: true}, err
	}
	counted := &countingStream{Reader: content}
	saved, err := n.Store.Put(ctx, segment, facts, counted)
	n.length[segment.ID] = counted.bytes
	return saved, err
}

type countingStream struct {
	io.Reader
	bytes int64
}

func (c *countingStream) Read(b []byte) (int, error) {
	n, err := c.Reader.Read(b)
	c.bytes += int64(n)
	return n, err
}

func (s *testSite) journalFacts() ibmi.JournalState {
	s.t.Helper()
	r := newRunner(s.options(connect.Plan, "conservative"))
	var facts ibmi.JournalState
	s.must(r.Env().Observe(s.t.Context(), s.target, func(cache *querycache.Cache) {
		var err error
		facts, err = ibmi.ReadJournal(s.t.Context(), cache.View(), s.target)
		s.must(err)
	}))
	return facts
}

// A manifest records the receiver's metadata, the recovery points, the run and the
// source. The times matter: if a later MQ message shows asterisks instead of the
// receiver's name, only a time identifies it.
func TestManifestRecordsObservedMetadata(t *testing.T) {
	s := newReadySite(t)
	s.run(connect.Plan, "conservative")
	n := s.spyOnStore()
	journalFacts := s.journalFacts()
	rec := s.run(connect.Apply, "conservative")
	if rec.Run.Outcome != Applied || len(n.facts) == 0 || len(n.facts) != rec.Targets[0].ReadBack.Deleted {
		t.Fatalf("%s, %d saved of %+v", rec.Run.Outcome, len(n.facts), rec.Targets[0].ReadBack)
	}
	marks := store.RecoveryPoints(journalFacts.Inventory.Required)
	if len(marks) < 2 {
		t.Fatalf("marks %v", marks)
	}
	for _, r := range journalFacts.Receivers {
		got, saved := n.facts[r.ID]
		if !saved {
			continue
		}
		want := store.Metadata{
			Run: rec.Run.ID, Opened: r.Attach.String(), Closed: r.Detach.String(), First: strconv.FormatUint(r.First, 10), Last: strconv.FormatUint(r.Last, 10),
			Bytes: n.length[r.ID], Form: store.SaveFile, LogPath: s.dir, RecoveryPoints: marks, Origin: got.Origin,
		}
		if diff := cmp.Diff(want, got); diff != "" || got.Bytes == 0 || got.Opened == "" || got.Closed == "" || got.First == "" || got.Last == "" {
			t.Errorf("%s (-want +got):\n%s", r.ID, diff)
		}
		if !strings.HasPrefix(got.Origin, "MQVAULT/") {
			t.Errorf("%s was read from %q", r.ID, got.Origin)
		}
	}
}

// The deletion guard looks for the copy itself, so a store that falsely reports success
// causes no deletion.
func TestGuardDetectsDiscardedCopy(t *testing.T) {
	skipSequentialIfShort(t)
	for _, policy := range []string{"conservative", "aggressive"} {
		s := newReadySite(t)
		s.run(connect.Plan, policy)
		n := s.spyOnStore()
		n.discards = true
		before := s.receivers()
		rec := s.run(connect.Apply, policy)
		target := rec.Targets[0]
		if len(n.facts) == 0 || !hasFinding(target, finding.GuardRefused) || rec.Run.Outcome != Partial {
			t.Errorf("%s: %d saved, %s, %v", policy, len(n.facts), rec.Run.Outcome, target.Findings)
		}
		if after := s.receivers(); !slices.Equal(before, after) {
			t.Errorf("%s: %v are left of %v", policy, after, before)
		}
	}
}

func TestArchiveRejectsChangedSegment(t *testing.T) {
	s := newReadySite(t)
	h := s.spyOnWriter()
	n := s.spyOnStore()
	r := newRunner(s.options(connect.Apply, "conservative"))
	a := r.newApplier(job{target: s.target})
	snap, err := a.takeSnapshot(t.Context())
	s.must(err)
	a.guard = &deletionGuard{snapshot: snap}
	first := snap.Inventories[0].Segments[0]
	for _, other := range []plugins.Action{
		{Segment: first.ID, Fingerprint: first.Fingerprint + " and again", Store: "vault"},
		{Segment: logtest.ReceiverID(999), Fingerprint: first.Fingerprint, Store: "vault"},
	} {
		result := a.archive(t.Context(), other)
		if result.State != plugins.Failed || !strings.Contains(result.Evidence, "not the segment that was planned") {
			t.Errorf("%s: %s", result.State, result.Evidence)
		}
	}
	if len(h.saved) > 0 || len(n.facts) > 0 {
		t.Errorf("%v was saved", h.saved)
	}
}

// Only unsaved receivers are deleted with the option that suppresses CPA7025. For saved
// ones, the system can still object.
func TestOnlyUnsavedReceiversSuppressInquiry(t *testing.T) {
	s := newReadySite(t)
	receivers := s.receivers()
	s.cl("CRTSAVF FILE(MQVAULT/SITE)", "SAVOBJ OBJ("+receivers[0]+") LIB(QMORDERS) DEV(*SAVF) OBJTYPE(*JRNRCV) SAVF(MQVAULT/SITE)")
	h := s.spyOnWriter()
	unsaved := map[string]bool{}
	h.remove = func(_ context.Context, id recovery.SegmentID, isUnsaved bool) { unsaved[id.Name] = isUnsaved }
	if rec := s.run(connect.Apply, "unsaved"); rec.Run.Outcome != Applied {
		t.Errorf("%s, %v", rec.Run.Outcome, rec.Targets[0].Findings)
	}
	if len(unsaved) < 2 {
		t.Fatalf("%v were deleted", unsaved)
	}
	for name, isUnsaved := range unsaved {
		if isUnsaved != (name != receivers[0]) {
			t.Errorf("%s: never saved: %v", name, isUnsaved)
		}
	}
}

func TestCopyIsVerifiedBeforeDelete(t *testing.T) {
	s := newInterruptedSite(t)
	before := s.receivers()
	s.corruptReceiverCopy(before[0])
	rec := s.run(connect.Apply, "aggressive")
	if f := rec.Targets[0].Findings[0]; f.Code != finding.CopyDamaged || len(s.receivers()) != len(before) {
		t.Errorf("%v, %d of %d left", f, len(s.receivers()), len(before))
	}
	// The copy is now marked as damaged, so the receiver is archived again and deleted.
	if rec := s.run(connect.Apply, "aggressive"); rec.Run.Outcome != Applied || len(s.receivers()) != 1 {
		t.Errorf("%s, %v, %d left", rec.Run.Outcome, rec.Targets[0].Findings, len(s.receivers()))
	}
}

func TestUnreadableStoreBlocksDelete(t *testing.T) {
	s := newInterruptedSite(t)
	before := s.receivers()
	opts := s.options(connect.Apply, "aggressive") // the STORE query still lists the manifests
	opts.Backends = map[string]store.Store{}
	rec, err := Run(t.Context(), opts)
	s.must(err)
	if f := rec.Targets[0].Findings[0]; f.Code != finding.CopyDamaged || len(s.receivers()) != len(before) {
		t.Errorf("%v, %d of %d left", f, len(s.receivers()), len(before))
	}
}

// newInterruptedSite returns a site whose run was interrupted after archiving and before
// deleting.
func newInterruptedSite(t *testing.T) *testSite {
	t.Helper()
	s := newReadySite(t)
	s.run(connect.Plan, "aggressive")
	ctx, cancel := context.WithCancel(t.Context())
	s.wrap = func(d connect.Dialer) connect.Dialer {
		w := newFaultyDialer(d)
		w.remove = func(_ int, next func() (mq.Response, plugins.State, error)) (mq.Response, plugins.State, error) {
			cancel()
			return mq.Response{}, plugins.Failed, errors.New("ended")
		}
		return w
	}
	_, err := Run(ctx, s.options(connect.Apply, "aggressive"))
	if !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	s.wrap = nil
	return s
}

// corruptReceiverCopy changes a byte in the middle of a receiver's copy.
func (s *testSite) corruptReceiverCopy(name string) {
	s.t.Helper()
	changed := 0
	s.must(filepath.WalkDir(s.storeDir, func(path string, d os.DirEntry, err error) error {
		if err != nil || d.IsDir() || !strings.Contains(filepath.Base(path), name) || strings.HasSuffix(path, ".json") {
			return err
		}
		content, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		content[len(content)/2] ^= 1
		changed++
		return os.WriteFile(path, content, 0o600)
	}))
	if changed != 1 {
		s.t.Fatalf("%d copies of %s", changed, name)
	}
}
