package cli

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/agent/store"
)

func (a *app) archiveCommand() *cobra.Command {
	cmd := group("archive", "The stores: what is saved, whether it is whole, and how it comes back")
	cmd.AddCommand(a.archiveListCommand(), a.archiveVerifyCommand(), a.archiveRestoreCommand(), a.archivePruneCommand())
	return cmd
}

// filed is which copies are meant.
type filed struct {
	source
	store string
}

func (f *filed) flags(cmd *cobra.Command) {
	f.estateFlag(cmd)
	cmd.Flags().StringVar(&f.store, "store", "", "only store `NAME` of the configuration")
}

func (a *app) archiveListCommand() *cobra.Command {
	var f filed
	cmd := &cobra.Command{
		Use:   "list [TARGET]",
		Short: "List the copies in the stores, oldest first",
		Args:  cobra.MaximumNArgs(1),
		RunE:  func(cmd *cobra.Command, args []string) error { return a.archiveList(cmd.Context(), f, args) },
	}
	f.flags(cmd)
	return cmd
}

// entry is a copy with the store that it is in.
type entry struct {
	store.Entry
	in store.Catalogue
}

// verifyCommand names archive verify in alarms.
const verifyCommand = "archive verify"

// storeContents is what the selected stores hold for the selected targets.
type storeContents struct {
	targets  []string       // a single empty name selects all
	entries  []entry        // oldest first
	problems []ledger.Alarm // missing stores and unreadable manifests
}

func (c storeContents) listing() archiveListing {
	result := archiveListing{Copies: []archiveCopy{}, Problems: []string{}}
	for _, p := range c.problems {
		result.Problems = append(result.Problems, p.Error)
	}
	return result
}

// readStores lists the selected copies. Only the ledger can tell a missing store
// from an unused one; without it, mustExist decides.
func (a *app) readStores(ctx context.Context, f filed, args []string, mustExist bool) (storeContents, error) {
	contents := storeContents{targets: []string{""}}
	configuration, err := a.configuration()
	if err != nil {
		return contents, err
	}
	stores, err := keepers(configuration, false)
	if err != nil {
		return contents, err
	}
	if _, known := stores[f.store]; f.store != "" && !known {
		return contents, usage("--store %q is none of %s", f.store, strings.Join(slices.Sorted(maps.Keys(stores)), ", "))
	}
	if len(args) > 0 {
		found, err := a.targets(ctx, configuration, f.source, args)
		if err != nil {
			return contents, err
		}
		contents.targets = nil
		for _, t := range found.targets {
			contents.targets = append(contents.targets, t.Name)
		}
	}
	state := run.Knowledge{Ledger: a.optionalLedger(ctx), Stores: stores}
	defer a.closeLedger(state.Ledger)
	for _, name := range slices.Sorted(maps.Keys(stores)) {
		if f.store != "" && f.store != name {
			continue
		}
		catalogue, ok := stores[name].(store.Catalogue)
		if !ok {
			a.log.Info("the site saves there itself: mqhk has no list of it", "store", name)
			continue
		}
		for _, target := range contents.targets {
			missing := state.CheckStore(ctx, name, target)
			if state.Ledger == nil && mustExist {
				missing = catalogue.CheckExists("")
			}
			contents.addProblem(name, target, missing)
			for e, err := range catalogue.Entries(ctx, target) {
				contents.addProblem(name, target, err)
				if err == nil {
					contents.entries = append(contents.entries, entry{e, catalogue})
				}
			}
		}
	}
	oldestFirst(contents.entries)
	return contents, ctx.Err()
}

// addProblem does nothing if err is nil.
func (c *storeContents) addProblem(storeName, target string, err error) {
	if err != nil {
		c.problems = append(c.problems, ledger.Alarm{Command: verifyCommand, Target: target, Store: storeName, Error: err.Error()})
	}
}

// recordVerification replaces the alarms that this verification covers with the
// first problem of each target and store.
func (a *app) recordVerification(ctx context.Context, onlyStore string, c storeContents) {
	var raised []ledger.Alarm
	for _, p := range c.problems {
		if !slices.ContainsFunc(raised, func(r ledger.Alarm) bool { return r.Target == p.Target && r.Store == p.Store }) {
			raised = append(raised, p)
		}
	}
	a.updateAlarms(ctx, func(old ledger.Alarm) bool {
		return old.Command == verifyCommand && (onlyStore == "" || old.Store == onlyStore) &&
			(c.targets[0] == "" || slices.Contains(c.targets, old.Target))
	}, raised)
}

func (a *app) archiveList(ctx context.Context, f filed, args []string) error {
	contents, err := a.readStores(ctx, f, args, false)
	if err != nil {
		return err
	}
	result := contents.listing()
	for _, e := range contents.entries {
		result.Copies = append(result.Copies, copyOf(e, e.Problem))
	}
	if err := a.result(result, func() string { return archiveText(result) }); err != nil {
		return err
	}
	if len(result.Problems) > 0 {
		return &exitError{exitCritical, nil}
	}
	return nil
}

func (a *app) archiveVerifyCommand() *cobra.Command {
	var f filed
	cmd := &cobra.Command{
		Use:   "verify [TARGET]",
		Short: "Read every copy whole and compare it with its manifest",
		Long: `Verify reads copies whole, whatever was found before. A copy that is not what
was saved is marked as damaged: it counts as none from then on, until a later
verify finds it whole or it is saved again. Exit status 3 means that a copy is
damaged or a store is missing. mqhk status reports a failure until a later verify
succeeds.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error { return a.archiveVerify(cmd.Context(), f, args) },
	}
	f.flags(cmd)
	return cmd
}

func (a *app) archiveVerify(ctx context.Context, f filed, args []string) error {
	contents, err := a.readStores(ctx, f, args, true)
	if err != nil {
		return err
	}
	result := contents.listing()
	damaged, failed := len(result.Problems) > 0, false
	for _, e := range contents.entries {
		a.log.Debug("verifying", "store", e.in.Name(), "segment", e.Copy.Segment.String())
		err := e.in.Verify(ctx, e.Copy)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		switch {
		case err == nil:
		case errors.Is(err, store.ErrDamaged), errors.Is(err, store.ErrManifest):
			damaged = true
		default:
			failed = true
		}
		result.Copies = append(result.Copies, copyOf(e, err))
		contents.addProblem(e.in.Name(), e.Manifest.QueueManager, err)
	}
	a.recordVerification(ctx, f.store, contents)
	if err := a.result(result, func() string { return archiveText(result) }); err != nil {
		return err
	}
	switch {
	case failed:
		return &exitError{exitFailed, nil}
	case damaged:
		return &exitError{exitCritical, nil}
	}
	return nil
}
