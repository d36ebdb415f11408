package operation

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/format/qmconfig"
)

// ErrVersionLost means that a store does not list the newest configuration that the ledger records.
var ErrVersionLost = errors.New("the newest configuration backup is missing, or its manifest is damaged")

// CheckNotLost returns an error wrapping [ErrVersionLost] if v is the newest configuration, and is
// neither among the documents that its store lists nor pruned. A later version counts too, because
// a failover partner with its own ledger may have expired v.
func CheckNotLost(ctx context.Context, l *ledger.Ledger, v ledger.SavedVersion, listed []store.Document) error {
	isAsNew := func(d store.Document) bool {
		return d.Name == qmconfig.Document && d.Target == v.Target && (v.QMID == "" || d.QMID == v.QMID) && d.Version >= v.Number
	}
	if !v.IsNewest || slices.ContainsFunc(listed, isAsNew) {
		return nil
	}
	if wasPruned, err := l.WasPruned(ctx, v); err != nil || wasPruned {
		return err
	}
	return fmt.Errorf("store %s: %s of %s: %w", v.Store, v.Version, v.Target, ErrVersionLost)
}

// savedConfigurations returns the ledger's versions of d, if that is the configuration.
func (e Env) savedConfigurations(ctx context.Context, d Document) ([]ledger.SavedVersion, error) {
	if e.Ledger == nil || d.Name != qmconfig.Document {
		return nil, nil
	}
	versions, err := e.Ledger.SavedVersions(ctx, d.Target.Name, d.Name)
	e.FollowRenamedStores(ctx, versions, func(string) []string { return []string{d.Store} })
	return versions, err
}

// FollowRenamedStores changes the store of each newest version whose own has left the configuration.
// The version is expected in the one of its target's backupStores whose name is new to the ledger.
func (e Env) FollowRenamedStores(ctx context.Context, versions []ledger.SavedVersion, backupStores func(target string) []string) {
	for i, v := range versions {
		if !v.IsNewest || e.Backends[v.Store] != nil || e.StateStore != nil && v.Store == e.StateStore.Name() {
			continue
		}
		for _, name := range backupStores(v.Target) {
			isThere := func(other ledger.SavedVersion) bool { return other.Target == v.Target && other.Store == name }
			if e.Backends[name] != nil && !slices.ContainsFunc(versions, isThere) && e.wasSavedHere(ctx, v) {
				versions[i].Store = name
				break
			}
		}
	}
}

// wasSavedHere reports whether this host has saved v. Another may have other stores.
func (e Env) wasSavedHere(ctx context.Context, v ledger.SavedVersion) bool {
	if !e.Ledger.IsShared() {
		return true
	}
	host, _ := os.Hostname() // as in the record
	rec, err := e.Ledger.Run(ctx, v.Run)
	return err == nil && rec.Run.Host == host
}

// checkNewest is [CheckNotLost] for whichever store has got the newest version. That need not be
// the store of d, but only a new version ends the alarm.
func (e Env) checkNewest(ctx context.Context, d Document) error {
	saved, err := e.savedConfigurations(ctx, d)
	if err != nil {
		return err
	}
	for _, v := range saved {
		var documents *store.Documents
		if catalog, ok := e.Backends[v.Store].(store.Catalog); ok {
			documents = catalog.Documents()
		} else if e.StateStore != nil && v.Store == e.StateStore.Name() && !e.Ledger.IsShared() { // each host has its own
			documents = e.StateStore
		}
		if documents == nil || !v.IsNewest {
			continue
		}
		var listed []store.Document
		for entry, err := range documents.Entries(ctx, d.Target.ManagerName()) {
			if err == nil {
				listed = append(listed, *entry.Manifest.Document)
			} else if !errors.Is(err, store.ErrBadManifest) { // a store that is down has lost nothing
				return ctx.Err()
			}
		}
		if err := CheckNotLost(ctx, e.Ledger, v, listed); err != nil {
			return err
		}
	}
	return nil
}

// saveVersion saves a version under a number that no lost one has. If the newest configuration
// could not be read, it also returns the versions that the new one replaces.
func (e Env) saveVersion(ctx context.Context, documents *store.Documents, d Document, id store.DocumentID, meta store.Metadata, write store.WriteFunc) (store.Manifest, []string, error) {
	saved, err := e.savedConfigurations(ctx, d)
	if err != nil {
		return store.Manifest{}, nil, err
	}
	if i := slices.IndexFunc(saved, func(v ledger.SavedVersion) bool { return v.Store == documents.Name() }); i >= 0 {
		documents = documents.After(saved[i].Number)
	}
	isRepair := false
	if d.Name == qmconfig.Document {
		_, err := e.readNewest(ctx, documents, d, id)
		isRepair = err != nil
	}
	m, err := documents.Save(ctx, d.Target.ManagerName(), id, meta, write)
	if err != nil || !isRepair {
		return m, nil, err
	}
	return m, documents.Unreadable(ctx, m), nil
}
