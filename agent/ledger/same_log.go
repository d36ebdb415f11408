package ledger

import (
	"cmp"
	"context"
	"slices"
)

// SameLog returns the other targets that have the log of target, by their stored watches.
//
// Each of these targets adopts a hold or note from the sidecar as an entry with an ID of its own. The
// entries have the same key, and are one hold or note, which is active while any of them is. So the
// methods that read or end holds and notes take these names as sameLog. The key alone proves nothing,
// because a clone has the keys of its original.
func (l *Ledger) SameLog(ctx context.Context, target string) ([]string, error) {
	own, err := l.Watch(ctx, target)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, name := range own.OtherInstances() {
		other, err := l.Watch(ctx, name)
		if err != nil {
			return nil, err
		}
		if own.HasSameLog(other) {
			names = append(names, name)
		}
	}
	return names, nil
}

// entry is a [Hold] or a [Note].
type entry interface {
	identity() entryIdentity
}

type entryIdentity struct {
	id  int64
	key string // empty if the entry was written into a sidecar by hand
}

func (e entryIdentity) isSame(other entryIdentity) bool {
	if e.key == "" {
		return e == other
	}
	return e.key == other.key
}

// readEntries returns what read returns for a target, followed by what it returns for each of sameLog.
func readEntries[E any](ctx context.Context, q querier, target string, sameLog []string,
	read func(context.Context, querier, string) ([]E, error),
) ([]E, error) {
	all, err := read(ctx, q, target)
	if err != nil {
		return nil, err
	}
	for _, name := range sameLog {
		entries, err := read(ctx, q, name)
		if err != nil {
			return nil, err
		}
		all = append(all, entries...)
	}
	return all, nil
}

// distinct keeps the first entry of each hold or note, and sorts the result by ID. It changes entries.
func distinct[E entry](entries []E) []E {
	seen := map[string]bool{}
	entries = slices.DeleteFunc(entries, func(e E) bool {
		key := e.identity().key
		isRepeated := key != "" && seen[key]
		seen[key] = true
		return isRepeated
	})
	slices.SortFunc(entries, func(a, b E) int { return cmp.Compare(a.identity().id, b.identity().id) })
	return entries
}
