package storeadmin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/mqhk/mqhk/agent/internal/drivers"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/progress"
	"github.com/mqhk/mqhk/internal/repeat"
)

// Verify reads each copy and document in full, in the targets' stores or only in the named one,
// and compares it with its manifest. The only error is that of ctx.
func (s Stores) Verify(ctx context.Context, only string) (CopyList, error) {
	return s.verify(ctx, s.listSegments(ctx, only), only)
}

// VerifyOnRequest is like [Stores.Verify], and also reports a missing store of which the ledger
// knows nothing: an operator may have named the wrong one.
func (s Stores) VerifyOnRequest(ctx context.Context, only string) (CopyList, error) {
	list := s.listSegments(ctx, only)
	for _, catalog := range s.catalogs(only) {
		if !slices.ContainsFunc(s.Targets, func(t mq.Target) bool { return s.Reads.Selects(ctx, t, catalog.Name()) }) {
			continue
		}
		switch err := catalog.CheckExists(ctx, ""); {
		case err == nil || list.hasAlarm(catalog):
		case operation.CheckDocuments(ctx, s.Ledger, catalog.Documents(), s.Targets[0]) != nil: // verify reports it
		case s.Ledger != nil && errors.Is(err, store.ErrEmpty): // verify reports what it should have
			s.Log.Warn("the store has nothing to verify", "store", catalog.Name(), "err", err)
		case s.Ledger == nil || only != "":
			list.addProblem(catalog.Name(), s.Targets[0].Name, err)
		default: // the first copy creates the directory, so a new installation has none
			s.Log.Warn("store not verified: the ledger records no copy in it", "store", catalog.Name(), "err", err)
		}
	}
	return s.verify(ctx, list, only)
}

func (l *CopyList) hasAlarm(catalog store.Catalog) bool {
	return slices.ContainsFunc(l.Alarms, func(a ledger.Alarm) bool { return a.Store == catalog.Name() })
}

// verify verifies the listed copies and the documents.
func (s Stores) verify(ctx context.Context, list CopyList, only string) (CopyList, error) {
	s.addMissingCopies(ctx, &list, only)
	s.addDocuments(ctx, &list, only) // afterwards, so that their problems hide no missing segment
	s.addLostConfigurations(ctx, &list, only)
	s.warnOfUnauthenticated(list)
	var total int64
	for _, c := range slices.Concat(list.Copies, list.Documents) {
		total += c.Bytes
	}
	meter := s.Progress.Start("verifying", total, progress.Bytes)
	defer meter.Finish()
	list.Copies = list.verify(ctx, list.Copies, meter)
	list.Documents = list.verify(ctx, list.Documents, meter)
	s.reportOffline(ctx, &list)
	s.addLosses(ctx, &list)
	return list, ctx.Err()
}

// verify returns the copies that still exist, with their results, and records failures in l.
func (l *CopyList) verify(ctx context.Context, copies []Copy, meter *progress.Meter) []Copy {
	checked := copies[:0]
	for _, c := range copies {
		if c.Offline && c.Problem == "" {
			meter.Add(c.Bytes)
			checked = append(checked, c)
			continue
		}
		err := c.catalog.Verify(ctx, c.stored)
		meter.Add(c.Bytes)
		c.problem = err
		c.Cause = store.CauseOf(c.Store, err)
		switch {
		case ctx.Err() != nil:
			return nil
		case err == nil:
			c.Problem = ""
			c.Damage = nil
		case errors.Is(err, store.ErrNotFound) && c.catalog.CheckExists(ctx, c.QueueManager) == nil:
			continue // pruned or replaced since it was listed
		case c.Document != nil && l.isReplaced(c.Store, c.Path()) && !errors.Is(err, store.ErrUntrusted):
			continue // nothing more can be done about it
		default:
			if l.isNewestConfiguration(c) && !errors.Is(err, store.ErrUntrusted) && !errors.Is(err, store.ErrNoKey) {
				err = withSaveAdvice(err, c.target)
			}
			code := finding.TaskFailed
			if isDamage(err) {
				code = finding.CopyDamaged
				l.Damaged = true
			} else {
				l.Incomplete = true
			}
			c.Problem = err.Error()
			l.addAlarm(code, c.Store, c.target, err)
		}
		checked = append(checked, c)
	}
	return checked
}

// reportOffline raises an alarm for the offline copies that the last run has needed. The others may
// stay offline until they are pruned.
func (s Stores) reportOffline(ctx context.Context, list *CopyList) {
	needed := map[string]map[string]bool{} // by target
	for i, c := range list.Copies {
		if !c.Offline || c.Problem != "" {
			continue
		}
		if needed[c.target] == nil && s.Ledger != nil {
			names, err := neededCopies(ctx, s.Ledger, c.target)
			list.addProblem(c.Store, c.target, err)
			needed[c.target] = names
		}
		if s.Ledger != nil && !needed[c.target][c.ID().String()] {
			continue
		}
		err := fmt.Errorf("store %s: verifying %s: %w", c.Store, c.stored.Segment, store.ErrOffline)
		list.Copies[i].Problem = err.Error()
		list.Copies[i].Cause = store.CauseOf(c.Store, err)
		list.Incomplete = true
		list.addAlarm(finding.CopyOffline, c.Store, c.target, err)
	}
}

func isDamage(err error) bool {
	return errors.Is(err, store.ErrDamaged) || errors.Is(err, store.ErrBadManifest) || errors.Is(err, store.ErrUntrusted)
}

// addMissingCopies looks in the ledger for copies that were removed with their manifests.
// It reports only those that a recovery needs: an operator may remove a damaged copy, and
// the alarm must end when it no longer matters.
func (s Stores) addMissingCopies(ctx context.Context, list *CopyList, only string) {
	checked := make(map[string]bool)
	for _, catalog := range s.catalogs(only) {
		if s.Ledger == nil || list.hasAlarm(catalog) {
			continue
		}
		for _, selected := range s.Targets {
			targets, err := s.Ledger.ArchivedTargets(ctx, catalog.Name(), selected.Name)
			list.addProblem(catalog.Name(), selected.Name, err)
			for _, target := range targets {
				if !checked[target.Name] {
					checked[target.Name] = true
					list.addProblem(catalog.Name(), target.Name, s.checkNeededCopies(ctx, target))
				}
			}
		}
	}
}

// checkNeededCopies returns an error if no store has a copy that the target needs.
func (s Stores) checkNeededCopies(ctx context.Context, target mq.Target) error {
	missing, err := neededCopies(ctx, s.Ledger, target.Name)
	if err != nil || len(missing) == 0 {
		return err
	}
	all := s.only(target).listSegments(ctx, "")
	if all.Damaged {
		return nil // reported when that store is verified
	}
	log, err := s.Ledger.LogLocation(ctx, target.Name)
	if err != nil {
		return err
	}
	for _, c := range all.Copies {
		// The extents of an earlier queue manager of this name do not count. A restore accepts the others.
		if drivers.SameLog(mq.Multiplatforms, log.Incarnation, c.Incarnation, c.Segment) != recovery.Different || log.Path == "" {
			delete(missing, c.ID().String())
		}
	}
	stillNeeded, err := neededCopies(ctx, s.Ledger, target.Name) // a prune may have run meanwhile
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(missing)), func(name string) bool { return !stillNeeded[name] })
	if err != nil || len(names) == 0 {
		return err
	}
	return fmt.Errorf("%s: %w of %s, which a recovery needs according to the last run; restore the content and "+
		"manifest files from a backup of the store, or record new media images and run again", target.Name, errNoCopy, joinFirstNames(names))
}

// Verifications counts the results for each target in a list that has just been verified. It has
// none if a part could not be listed, because that was not read.
func (l *CopyList) Verifications(targets []mq.Target) []ledger.Verification {
	if len(l.Problems) > 0 {
		return nil
	}
	var results []ledger.Verification
	for _, copies := range repeat.Group(slices.Concat(l.Copies, l.Documents), func(c Copy) [2]string { return [2]string{c.Store, c.QueueManager} }) {
		result := ledger.Verification{Store: copies[0].Store}
		for _, c := range copies {
			if c.Problem != "" {
				result.Failed++
			} else if !c.Offline {
				result.Intact++
			}
		}
		for _, t := range targets {
			if t.ManagerName() == copies[0].QueueManager {
				result.Target = t.Name
				results = append(results, result)
			}
		}
	}
	return results
}
