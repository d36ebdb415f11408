package storeadmin

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/qmconfig"
)

// savedConfigurations returns what the ledger records of the targets' configurations. A restore
// must work without it.
func (s Stores) savedConfigurations(ctx context.Context) []ledger.SavedVersion {
	if s.Ledger == nil {
		return nil
	}
	var all []ledger.SavedVersion
	for _, target := range s.Targets {
		versions, err := s.Ledger.SavedVersions(ctx, target.Name, qmconfig.Document)
		if err != nil {
			s.Log.Warn("cannot check that the stores have the newest configuration", "err", err)
			break
		}
		all = append(all, versions...)
	}
	if s.BackupStores != nil {
		env := operation.Env{Ledger: s.Ledger, Backends: s.ByName, StateStore: s.State}
		env.FollowRenamedStores(ctx, all, s.BackupStores)
	}
	return all
}

// isReplaced reports whether an apply has found a version unreadable, and has saved another.
func (l *CopyList) isReplaced(storeName, manifestPath string) bool {
	return slices.ContainsFunc(l.saved, func(v ledger.SavedVersion) bool {
		return v.Store == storeName && slices.Contains(v.Replaces, manifestPath)
	})
}

func (l *CopyList) isNewestConfiguration(c Copy) bool {
	return c.Document != nil && slices.ContainsFunc(l.saved, func(v ledger.SavedVersion) bool {
		return v.IsNewest && v.Target == c.target && v.Store == c.Store && v.Version == c.Document.String()
	})
}

func withSaveAdvice(err error, target string) error {
	return fmt.Errorf("%w; to save the configuration again, run `mqhk run --apply --target %s` and then `mqhk archive verify`", err, target)
}

// addLostConfigurations adds a problem for each newest configuration that a store has lost.
func (s Stores) addLostConfigurations(ctx context.Context, list *CopyList, only string) {
	for _, v := range list.saved {
		if !v.IsNewest || list.outageOf(v.Store) != nil {
			continue
		}
		if watch, err := s.Ledger.Watch(ctx, v.Target); err == nil && watch.Retired != nil { // no apply could end the alarm
			continue
		}
		if err := s.checkNotLost(ctx, list, only, v); err != nil {
			list.addProblem(v.Store, v.Target, withSaveAdvice(err, v.Target))
		}
	}
}

// checkNewestConfiguration returns an error if the list lacks a target's newest configuration.
func (s Stores) checkNewestConfiguration(ctx context.Context, list *CopyList, only, target string) error {
	var errs []error
	for _, v := range list.saved {
		if v.Target == target {
			errs = append(errs, s.checkNotLost(ctx, list, only, v))
		}
	}
	return errors.Join(errs...)
}

func (s Stores) checkNotLost(ctx context.Context, list *CopyList, only string, v ledger.SavedVersion) error {
	wasListed := slices.ContainsFunc(s.documentStores(only), func(d *store.Documents) bool { return d.Name() == v.Store })
	if !wasListed || v.Store == StateStoreName && s.Ledger.IsShared() { // each host has its own
		return nil
	}
	var listed []store.Document
	for i := range list.Documents {
		if c := &list.Documents[i]; c.Store == v.Store && c.target == v.Target {
			listed = append(listed, *c.Document)
		}
	}
	err := operation.CheckNotLost(ctx, s.Ledger, v, listed)
	if outage := list.outageOf(v.Store); err != nil && outage != nil { // the version may well be there
		return outage
	}
	return err
}

// outageOf returns why a store could not be listed, or nil.
func (l *CopyList) outageOf(storeName string) error {
	for _, a := range l.Alarms {
		if a.Store == storeName && a.Code == finding.StoreUnreadable {
			return errors.New(a.Error)
		}
	}
	return nil
}
