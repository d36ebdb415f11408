package run

import (
	"context"
	"errors"
	"io"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/querycache"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/ibmi"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// spyStore wraps a store and records the metadata and size of each copy that is put into
// it. If discards is set, Put reports success without storing anything.
type spyStore struct {
	store.Store
	discards bool
	metadata map[recovery.SegmentID]store.Metadata
	length   map[recovery.SegmentID]int64
}

// spyOnStore makes the fixture's later runs use a spyStore, and returns it.
func (s *journalFixture) spyOnStore() *spyStore {
	spy := &spyStore{Store: s.store, metadata: map[recovery.SegmentID]store.Metadata{}, length: map[recovery.SegmentID]int64{}}
	s.store = spy
	return spy
}

func (s *spyStore) Put(ctx context.Context, segment recovery.Segment, metadata store.Metadata, content io.Reader) (recovery.Copy, error) {
	s.metadata[segment.ID] = metadata
	if s.discards {
		_, err := io.Copy(io.Discard, content)
		return recovery.Copy{Segment: segment.ID, Store: s.Name(), Bytes: metadata.Bytes, Verified: true}, err
	}
	counted := &byteCountingReader{Reader: content}
	saved, err := s.Store.Put(ctx, segment, metadata, counted)
	s.length[segment.ID] = counted.bytes
	return saved, err
}

type byteCountingReader struct {
	io.Reader
	bytes int64
}

func (c *byteCountingReader) Read(b []byte) (int, error) {
	n, err := c.Reader.Read(b)
	c.bytes += int64(n)
	return n, err
}

// journalState observes the journal and its receivers as a run would.
func (s *journalFixture) journalState() ibmi.JournalState {
	s.t.Helper()
	r := newRunner(s.options(connect.Plan, "conservative"))
	var state ibmi.JournalState
	s.must(r.Observe(s.t.Context(), s.target, func(cache *querycache.Cache) (err error) {
		state, err = ibmi.ReadJournal(s.t.Context(), cache.View(), s.target)
		return err
	}))
	return state
}

// A copy's manifest records the receiver's metadata, the recovery points, the run and the
// source of the copy. The attach and detach times matter because MQ sometimes reports a
// recovery point with asterisks in place of the receiver's name. The receiver can then be
// found only by time.
func TestManifestRecordsObservedMetadata(t *testing.T) {
	fixture := newDeletableFixture(t)
	fixture.run(connect.Plan, "conservative")
	spy := fixture.spyOnStore()
	journalState := fixture.journalState()
	rec := fixture.run(connect.Apply, "conservative")
	if rec.Run.Outcome != record.Done || len(spy.metadata) == 0 || len(spy.metadata) != rec.Targets[0].ReadBack.Deleted {
		t.Fatalf("outcome %s, %d receivers archived, read-back %+v", rec.Run.Outcome, len(spy.metadata), rec.Targets[0].ReadBack)
	}
	recoveryPoints := store.RecoveryPoints(journalState.Inventory.Required)
	if len(recoveryPoints) < 2 {
		t.Fatalf("recovery points %v, want at least 2", recoveryPoints)
	}
	for _, r := range journalState.Receivers {
		got, saved := spy.metadata[r.ID]
		if !saved {
			continue
		}
		want := store.Metadata{
			Run: rec.Run.ID, Opened: r.Attach.String(), Closed: r.Detach.String(), First: strconv.FormatUint(r.First, 10), Last: strconv.FormatUint(r.Last, 10),
			Bytes: spy.length[r.ID], Form: store.SaveFile, RecoveryPoints: recoveryPoints, Origin: got.Origin,
			Incarnation: journalState.Inventory.Incarnation, Time: got.Time,
		}
		if diff := cmp.Diff(want, got); diff != "" || got.Bytes == 0 || got.Opened == "" || got.Closed == "" || got.First == "" || got.Last == "" {
			t.Errorf("%s (-want +got):\n%s", r.ID, diff)
		}
		if !strings.HasPrefix(got.Origin, "MQVAULT/") {
			t.Errorf("the origin of %s is %q, want a save file in library MQVAULT", r.ID, got.Origin)
		}
	}
}

// The deletion guard looks for the copy itself, so a store that falsely reports success
// causes no deletion.
func TestGuardDetectsDiscardedCopy(t *testing.T) {
	for _, policy := range []string{"conservative", "aggressive"} {
		fixture := newDeletableFixture(t)
		fixture.run(connect.Plan, policy)
		spy := fixture.spyOnStore()
		spy.discards = true
		before := fixture.receivers()
		rec := fixture.run(connect.Apply, policy)
		target := rec.Targets[0]
		if len(spy.metadata) == 0 || !hasFinding(target, finding.GuardRefused) || rec.Run.Outcome != record.Partial {
			t.Errorf("%s: %d receivers archived, outcome %s, findings %v", policy, len(spy.metadata), rec.Run.Outcome, target.Findings)
		}
		if after := fixture.receivers(); !slices.Equal(before, after) {
			t.Errorf("%s: receivers after the run = %v, want %v unchanged", policy, after, before)
		}
	}
}

// IBM i sends inquiry message CPA7025 before it deletes a receiver that was never saved.
// mqhk suppresses the inquiry only for receivers that it knows to be unsaved, so that the
// system can still object if a supposedly saved one is not.
func TestOnlyUnsavedReceiversSuppressInquiry(t *testing.T) {
	fixture := newDeletableFixture(t)
	receivers := fixture.receivers()
	// Only the oldest receiver is saved.
	fixture.runCommands("CRTSAVF FILE(MQVAULT/SITE)", "SAVOBJ OBJ("+receivers[0]+") LIB(QMORDERS) DEV(*SAVF) OBJTYPE(*JRNRCV) SAVF(MQVAULT/SITE)")
	writerSpy := fixture.spyOnWriter()
	unsaved := map[string]bool{}
	writerSpy.remove = func(_ context.Context, id recovery.SegmentID, isUnsaved bool) { unsaved[id.Name] = isUnsaved }
	if rec := fixture.run(connect.Apply, "unsaved"); rec.Run.Outcome != record.Done {
		t.Errorf("outcome %s, findings %v", rec.Run.Outcome, rec.Targets[0].Findings)
	}
	if len(unsaved) < 2 {
		t.Fatalf("deleted receivers %v, want at least 2", unsaved)
	}
	for name, isUnsaved := range unsaved {
		if isUnsaved != (name != receivers[0]) {
			t.Errorf("%s was deleted with Unsaved = %v, want the opposite", name, isUnsaved)
		}
	}
}

func TestUnreadableStoreBlocksDelete(t *testing.T) {
	fixture := newInterruptedFixture(t)
	before := fixture.receivers()
	opts := fixture.options(connect.Apply, "aggressive") // the copies are still listed, but cannot be read
	opts.Backends = map[string]store.Store{}
	rec, err := Run(t.Context(), opts)
	fixture.must(err)
	if f := rec.Targets[0].Findings[0]; f.Code != finding.CopyDamaged || len(fixture.receivers()) != len(before) {
		t.Errorf("first finding %v, %d of %d receivers left", f, len(fixture.receivers()), len(before))
	}
}

// newInterruptedFixture returns a fixture whose run was interrupted after archiving and
// before deleting.
func newInterruptedFixture(t *testing.T) *journalFixture {
	t.Helper()
	fixture := newDeletableFixture(t)
	fixture.run(connect.Plan, "aggressive")
	ctx, cancel := context.WithCancel(t.Context())
	fixture.wrapDialer = func(d connect.Dialer) connect.Dialer {
		faulty := newFaultyDialer(d)
		faulty.remove = func(_ int, next func() (mq.Response, sdk.State, error)) (mq.Response, sdk.State, error) {
			cancel()
			return mq.Response{}, sdk.Failed, errors.New("ended")
		}
		return faulty
	}
	_, err := Run(ctx, fixture.options(connect.Apply, "aggressive"))
	if !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	fixture.wrapDialer = nil
	return fixture
}
