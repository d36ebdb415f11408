package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/store"
)

// documentStores is like catalogs, and includes the state store.
func (s *Session) documentStores(only string) (list []*store.Documents) {
	if s.state.StateStore != nil && (only == "" || only == stateStoreName) {
		list = append(list, s.state.StateStore)
	}
	for _, catalog := range s.catalogs(only) {
		list = append(list, catalog.Documents())
	}
	return list
}

// addDocuments adds the versions of the targets' documents to list, each document's oldest first.
func (s *Session) addDocuments(ctx context.Context, list *CopyList, only string) {
	for _, documents := range s.documentStores(only) {
		for _, target := range s.targets.list {
			addProblem := func(err error) {
				if err != nil && !slices.Contains(list.Problems, err.Error()) { // listing the segments may have failed alike
					list.addProblem(documents.Name(), target.Name, err)
				}
			}
			if documents != s.state.StateStore { // each host of a shared ledger has its own
				addProblem(operation.CheckDocuments(ctx, s.state.Ledger, documents, target))
			}
			for e, err := range documents.Entries(ctx, target.ManagerName()) {
				addProblem(err)
				if err == nil && (target.Name == "" || target.Name == e.Manifest.Document.Target) {
					list.Documents = append(list.Documents, newCopy(documents, e, e.Manifest.Document.Target))
				}
			}
		}
	}
	slices.SortFunc(list.Documents, func(a, b Copy) int {
		x, y := a.Document, b.Document
		return cmp.Or(cmp.Compare(a.Store, b.Store), cmp.Compare(x.Target, y.Target), cmp.Compare(x.Name, y.Name), cmp.Compare(x.QMID, y.QMID), cmp.Compare(x.Version, y.Version))
	})
}

// RestoreDocument writes the files of r.Document to r.To, and returns the version. It needs
// neither the ledger nor the target, which need not be configured any more.
func (s *Service) RestoreDocument(ctx context.Context, r RestoreRequest) (Copy, error) {
	if r.Document == "" || r.To == "" || len(r.Segments) > 0 || r.Needed || r.For != "" || r.Until != "" {
		return Copy{}, InvalidErrorf("use --document and --to together, and without segment names, --needed, --for or --until")
	}
	sess, err := s.openStores(ctx, CopyFilter{Store: r.Store}, emergency|optionalLedger)
	if err != nil {
		return Copy{}, err
	}
	defer sess.close()
	sess.acceptUnauthenticated(ctx, path.Base(r.Target), r.Unauthenticated)
	var list CopyList
	sess.addDocuments(ctx, &list, r.Store)
	for _, problem := range list.Problems {
		s.Log.Warn("some versions cannot be listed", "err", problem)
	}
	c, err := selectVersion(list.Documents, path.Base(r.Target), r.Document) // without the platform
	if err != nil {
		return c, cmp.Or(failedError(ctx.Err()), err)
	}
	for _, name := range c.Document.Files {
		if _, err := os.Lstat(filepath.Join(r.To, name)); err == nil {
			return c, InvalidErrorf("%q already exists; name another directory with --to", filepath.Join(r.To, name))
		}
	}
	if !r.DryRun {
		err = sess.documentStores(c.Store)[0].Extract(ctx, c.stored, r.To)
		if err != nil {
			s.verifyVersion(ctx, c)
		}
	} else if c.Problem != "" {
		err = errors.New(c.Problem)
	}
	if errors.Is(err, store.ErrDamaged) {
		err = fmt.Errorf("%w; find an intact version with mqhk archive verify", err)
	}
	if err != nil {
		return c, failedError(fmt.Errorf("restoring %s of %s: %w", c.Document, c.target, err))
	}
	return c, nil
}

// verifyVersion raises the alarm of [Service.VerifyCopies] if a version cannot be read. A
// restore that failed because of its destination therefore raises none.
func (s *Service) verifyVersion(ctx context.Context, c Copy) {
	var result CopyList
	result.verify(ctx, []Copy{c}, nil)
	if len(result.alarms) == 0 {
		return
	}
	// An alarm about another copy in the store remains.
	isRepeated := func(old ledger.Alarm) bool {
		return old.Command == verifyCommand && old.Target == c.target && old.Error == result.alarms[0].Error
	}
	s.updateAlarms(ctx, alarmUpdate{raised: result.alarms, wasRechecked: isRepeated})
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
		return Copy{}, InvalidErrorf("no readable store has the document %s of %s; see mqhk archive list", selector, target)
	}
	if !slices.ContainsFunc(found, func(c Copy) bool { return c.SHA256 != found[0].SHA256 }) {
		return found[0], nil
	}
	var choices strings.Builder
	for _, c := range found {
		fmt.Fprintf(&choices, "\n  --document %s@%s  (version %d in store %s, QMID %q, saved %s)",
			name, c.SHA256[:digits], c.Document.Version, c.Store, c.Document.QMID, c.Created.Format(time.RFC3339))
	}
	return Copy{}, InvalidErrorf("several stores or queue managers have the document %s of %s; choose one:%s", selector, target, &choices)
}
