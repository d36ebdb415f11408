package storeadmin

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/core/format/qmconfig"
)

// FindDocument returns the version of a target's document that NAME[@VERSION] selects. It never
// takes an earlier version in place of a newest one that is lost.
func (s Stores) FindDocument(ctx context.Context, only, target, selector string) (Copy, error) {
	var list CopyList
	s.addDocuments(ctx, &list, only)
	for _, problem := range list.Problems {
		s.Log.Warn("some versions cannot be listed", "err", problem)
	}
	const advice = "to restore an earlier version, name it as NAME@VERSION from `mqhk archive list`"
	if selector == qmconfig.Document {
		if err := s.checkNewestConfiguration(ctx, &list, only, target); err != nil {
			return Copy{}, fmt.Errorf("%w; %s", err, advice)
		}
	}
	c, err := selectVersion(list.Documents, target, selector)
	if err != nil || strings.Contains(selector, "@") {
		return c, err
	}
	for _, bad := range list.badManifests { // the ledger may be lost too
		if bad.VersionOf(c.Manifest) > c.Document.Version {
			return Copy{}, fmt.Errorf("%s of %s is not the newest version: %w; %s", c.Document, target, bad, advice)
		}
	}
	return c, nil
}

// selectVersion returns the newest of the sorted versions that NAME[@VERSION] selects. It does
// not choose between stores or QMIDs: the newest backup of a re-created queue manager is empty.
func selectVersion(versions []Copy, target, selector string) (Copy, error) {
	const digits = 12 // of the SHA-256; two agents can use the same number at the same time
	name, version, hasVersion := strings.Cut(selector, "@")
	var found []Copy
	for _, c := range slices.Backward(versions) {
		if c.target == target && c.Document.Name == name && (!hasVersion || version == strconv.Itoa(c.Document.Version) || version == c.SHA256[:digits]) {
			found = append(found, c)
		}
	}
	found = slices.CompactFunc(found, func(a, b Copy) bool { return a.Store == b.Store && a.Document.QMID == b.Document.QMID })
	if len(found) == 0 {
		return Copy{}, requestErrorf("no readable store has the document %s of %s; see mqhk archive list", selector, target)
	}
	if !slices.ContainsFunc(found, func(c Copy) bool { return c.SHA256 != found[0].SHA256 }) {
		return found[0], nil
	}
	var choices strings.Builder
	for _, c := range found {
		fmt.Fprintf(&choices, "\n  --document %s@%s  (version %d in store %s, QMID %q, saved %s)",
			name, c.SHA256[:digits], c.Document.Version, c.Store, c.Document.QMID, c.Created.Format(time.RFC3339))
	}
	return Copy{}, requestErrorf("several stores or queue managers have the document %s of %s; choose one:%s", selector, target, &choices)
}

// Extract writes the files of a version to a local directory.
func (s Stores) Extract(ctx context.Context, version Copy, dir string) error {
	return s.documentStores(version.Store)[0].Extract(ctx, version.stored, dir)
}

// Verify reads a copy in full, and returns the alarms that this raises.
func (c Copy) Verify(ctx context.Context) []ledger.Alarm {
	var result CopyList
	result.verify(ctx, []Copy{c}, nil)
	return result.Alarms
}
