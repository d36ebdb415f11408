package restore

import (
	"context"
	"errors"
	"io"
	"iter"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/repeat"
)

// listOnlyStore is a store that can only list its copies.
type listOnlyStore struct {
	store.Store
	copies []recovery.Copy
}

func (l listOnlyStore) List(context.Context, string) iter.Seq2[recovery.Copy, error] {
	return func(yield func(recovery.Copy, error) bool) {
		for _, c := range l.copies {
			if !yield(c, nil) {
				return
			}
		}
	}
}

func (listOnlyStore) Open(context.Context, recovery.Copy) (io.ReadCloser, error) {
	return nil, errors.New("not implemented")
}

// parseCopy parses "NUMBER ATTACH DETACH FIRST LAST" as the copy of a receiver in library
// LIB. For example, "2 09:00 10:00 11 20" is receiver AMQA000002, attached from 09:00 to
// 10:00, with journal entries 11 to 20.
func parseCopy(spec string) recovery.Copy {
	fields := strings.Fields(spec)
	number, attached, detached, first, last := fields[0], fields[1], fields[2], fields[3], fields[4]
	return recovery.Copy{
		Segment: recovery.SegmentID{QueueManager: "Q", Library: "LIB", Name: "AMQA00000" + number}, Store: "vault",
		Opened: "2026-05-27 " + attached + ":00", Closed: "2026-05-27 " + detached + ":00", From: first, To: last, Verified: true,
	}
}

// If several stored receivers have the same name, selectByName selects the one in the
// journal's current chain (sequence) of receivers, which here consists of the copies that
// the snapshot lists. If none of them is in the chain, the operator must give an attach
// or detach time, as NAME@TIME. An argument FIRST..LAST selects a range.
func TestSelectByName(t *testing.T) {
	inChain := []recovery.Copy{parseCopy("1 08:00 09:00 1 10"), parseCopy("2 09:00 10:00 11 20"), parseCopy("3 10:00 04:00 21 30"), parseCopy("4 04:00 05:00 31 40")}
	notInChain := []recovery.Copy{parseCopy("2 09:00 10:30 11 20"), parseCopy("3 10:30 11:00 21 30"), parseCopy("6 12:00 13:00 51 60"), parseCopy("7 13:00 14:00 61 70"), parseCopy("7 13:00 15:00 61 80")}
	snap := snapshot.Snapshot{Incarnations: platform.OpaqueComparer{}, Inventories: []recovery.Inventory{{QueueManager: "Q", Copies: inChain}}}
	copies := listOnlyStore{copies: append(append([]recovery.Copy{}, notInChain...), inChain...)}
	stored, _ := listStored(t.Context(), map[string]store.Store{"vault": copies}, "", "Q", new(repeat.Warnings))
	all := sortStored(stored, snap)
	tests := []struct {
		argument string
		want     string // the selected receivers, newest first, each as "NUMBER to DETACH-TIME"
		err      error
	}{
		{argument: "AMQA000002", want: "2 to 10:00"},
		{argument: "LIB/AMQA000003", want: "3 to 04:00"},
		{argument: "AMQA000001..AMQA000004", want: "4 to 05:00, 3 to 04:00, 2 to 10:00, 1 to 09:00"}, // chain order applies although the clock was set back during receiver 3
		{argument: "AMQA000006", want: "6 to 13:00"},
		{argument: "AMQA000007", err: ErrAmbiguous}, // two receivers have this name, and neither is in the chain
		{argument: "AMQA000007@2026-05-27T15:00:00", want: "7 to 15:00"},
		{argument: "LIB/AMQA000007@2026-05-27-14.00.00", want: "7 to 14:00"},
		{argument: "AMQA000007@2026-05-27T13:00:00", err: ErrAmbiguous}, // both were attached at this time
		{argument: "AMQA000007@2026-05-27T16:00:00", err: ErrNoCopy},
		{argument: "AMQA000003@2026-05-27T11:00:00", want: "3 to 11:00"},
		{argument: "AMQA000006..AMQA000007@2026-05-27T15:00:00", err: ErrAmbiguous},
		{argument: "AMQA000003@2026-05-27T11:00:00..AMQA000004", err: ErrAmbiguous},
		{argument: "AMQA000009", err: ErrNoCopy},
		{argument: "AMQA000001@", err: ErrNoCopy},
		{argument: "AMQA000004..AMQA000002", err: ErrNoRange}, // the range is reversed
	}
	for _, test := range tests {
		list, err := selectByName(all, []string{test.argument})
		var got []string
		for _, seg := range list {
			got = append(got, strings.TrimPrefix(seg.id().Name, "AMQA00000")+" to "+seg.closed.Format("15:04"))
		}
		if text := strings.Join(got, ", "); text != test.want || !errors.Is(err, test.err) {
			t.Errorf("%s: %s, %v; want %s, %v", test.argument, text, err, test.want, test.err)
		}
	}
	_, err := selectByName(all, []string{"AMQA000007"})
	if want := "AMQA000007@2026-05-27T13:00:00 to 2026-05-27T14:00:00; AMQA000007@2026-05-27T13:00:00 to 2026-05-27T15:00:00"; !strings.Contains(err.Error(), want) {
		t.Errorf("error = %v, want it to list %s", err, want)
	}
}

// A segment that is already on the system does not change what a range selects.
func TestRangeAroundPresentSegment(t *testing.T) {
	copies := []recovery.Copy{parseCopy("1 08:00 09:00 1 10"), parseCopy("2 09:00 10:00 11 20"), parseCopy("3 10:00 11:00 21 30"), parseCopy("4 11:00 12:00 31 40")}
	for present := range copies {
		snap := snapshot.Snapshot{Incarnations: platform.OpaqueComparer{}, Inventories: []recovery.Inventory{{QueueManager: "Q", Copies: copies[present : present+1]}}}
		all, _ := listStored(t.Context(), map[string]store.Store{"vault": listOnlyStore{copies: copies}}, "", "Q", new(repeat.Warnings))
		list, err := selectByName(sortStored(all, snap), []string{"AMQA000001..AMQA000003"})
		got := ""
		for _, seg := range list {
			got += strings.TrimPrefix(seg.id().Name, "AMQA00000")
		}
		if got != "321" || err != nil {
			t.Errorf("receiver %d present: selected %q, %v; want 321", present+1, got, err)
		}
	}
}

// Whatever the arguments, selectByName returns only stored segments, newest first and
// without duplicates.
func FuzzSelectByName(f *testing.F) {
	for _, seed := range []string{"AMQA000001", "LIB/AMQA000001..AMQA000003", "..", "../../etc/passwd", "AMQA000003..AMQA000001", "/", "OTHER/AMQA000002..LIB/AMQA000003", "AMQA000001@1970-01-01T00:00:00", "LIB/AMQA000002@.."} {
		f.Add(seed, "AMQA000002")
	}
	var all []storedSegment
	for i, id := range []recovery.SegmentID{
		{QueueManager: "Q", Library: "LIB", Name: "AMQA000001"}, {QueueManager: "Q", Library: "OTHER", Name: "AMQA000002"},
		{QueueManager: "Q", Library: "LIB", Name: "AMQA000002"}, {QueueManager: "Q", Library: "LIB", Name: "AMQA000003"},
	} {
		all = append(all, storedSegment{opened: mq.LocalTimestamp(time.Unix(int64(i), 0)), copies: []recovery.Copy{{Segment: id, Store: "vault"}}})
	}
	f.Fuzz(func(t *testing.T, first, second string) {
		list, err := selectByName(all, []string{first, second})
		if err != nil && list != nil {
			t.Error("selectByName returned both a list and an error")
		}
		for i := 1; i < len(list); i++ {
			if !list[i].opened.Before(list[i-1].opened.Time) {
				t.Errorf("%s comes after %s, want newest first", list[i].id(), list[i-1].id())
			}
		}
	})
}

func TestGapInAnyRangeIsReported(t *testing.T) {
	var stored []storedSegment
	for _, spec := range []string{"1 08:00 09:00 1 10", "3 10:00 11:00 21 30", "5 12:00 13:00 41 50", "6 13:00 14:00 51 60"} {
		stored = append(stored, storedSegment{copies: []recovery.Copy{parseCopy(spec)}})
	}
	if gaps := rangeGaps(stored, snapshot.Snapshot{}, []string{"AMQA000001", "AMQA000001..AMQA000006", "AMQA000006"}); len(gaps) != 2 {
		t.Errorf("got %v, want 2 gaps", gaps)
	}
}

func TestRestartNeedsOpenUnitsOfWork(t *testing.T) {
	inv := recovery.Inventory{Required: []recovery.RequiredRange{{Kind: recovery.Restart}, {Kind: recovery.Media}, {Kind: recovery.UnitOfWork}}}
	if got := filterRanges([]recovery.Inventory{inv}, recovery.Restart)[0]; !got.Requires(recovery.UnitOfWork) || got.Requires(recovery.Media) {
		t.Errorf("got %v", got.Required)
	}
}
