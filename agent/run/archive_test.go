package run

import (
	"context"
	"io"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/observe/ibmi"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins"
)

// spyStore records the metadata and size of each copy. If discards is set, it reports
// success without storing anything.
type spyStore struct {
	store.Store
	discards bool
	facts    map[recovery.SegmentID]store.Facts
	length   map[recovery.SegmentID]int64
}

func (s *testSite) spyOnStore() *spyStore {
	n := &spyStore{Store: s.store, facts: map[recovery.SegmentID]store.Facts{}, length: map[recovery.SegmentID]int64{}}
	s.store = n
	return n
}

func (n *spyStore) Put(ctx context.Context, segment recovery.Segment, facts store.Facts, content io.Reader) (recovery.Copy, error) {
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

func (s *testSite) journalFacts() ibmi.JournalFacts {
	s.t.Helper()
	r := newRunner(s.options(connect.Plan, "conservative"))
	var facts ibmi.JournalFacts
	s.must(r.Observe(s.t.Context(), s.target, func(o *QueryCache) {
		var err error
		facts, err = ibmi.ReadJournal(s.t.Context(), o.View(), s.target)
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
	marks := store.MarksOf(journalFacts.Inventory.Needs)
	if len(marks) < 2 {
		t.Fatalf("marks %v", marks)
	}
	for _, r := range journalFacts.Receivers {
		got, saved := n.facts[r.ID]
		if !saved {
			continue
		}
		want := store.Facts{
			Run: rec.Run.ID, Opened: r.Attach.String(), Closed: r.Detach.String(), First: strconv.FormatUint(r.First, 10), Last: strconv.FormatUint(r.Last, 10),
			Bytes: n.length[r.ID], Form: store.SaveFile, Log: s.dir, Marks: marks, Origin: got.Origin,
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
		if len(n.facts) == 0 || !hasFinding(target, finding.GuardRefused) || rec.Run.Outcome != InPart {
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
	seen, err := a.takeSnapshot(t.Context())
	s.must(err)
	a.guard = &deletionGuard{snapshot: seen}
	first := seen.Inventories[0].Segments[0]
	for _, other := range []plugins.Action{
		{Segment: first.ID, Fingerprint: first.Fingerprint + " and again", Store: "vault"},
		{Segment: ReceiverID(999), Fingerprint: first.Fingerprint, Store: "vault"},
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
