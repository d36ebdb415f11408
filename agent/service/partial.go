package service

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"

	"github.com/mqhk/mqhk/agent/connect/simconn"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/storeadmin"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/acl"
	"github.com/mqhk/mqhk/policies"
)

// selectionError means that --policy or --target names something that a valid configuration lacks.
type selectionError struct{ error }

func (e selectionError) Unwrap() error { return e.error }

// CheckAgentCommand returns an error if an agent cannot load its configuration because of the way it
// was started: its flags, its user or its state directory. loadErr is the error of the load. If the
// result is nil, a change of the configuration files can correct loadErr.
func (s *Service) CheckAgentCommand(selection Selection, loadErr error) error {
	config, found := s.FindConfig()
	if !found || errors.As(loadErr, new(selectionError)) {
		return loadErr
	}
	for _, path := range append(policyFiles(selection.Policies), config) {
		if _, err := os.Stat(path); errors.Is(err, os.ErrNotExist) {
			return InvalidErrorf("%s does not exist; correct --config or --policy", path)
		}
	}
	// The owner of the package's state is the agent's user, even if it cannot read the configuration.
	if _, isAgentUser := acl.Owner(s.Package.State); !isAgentUser && s.CheckConfigUser() != nil {
		return loadErr
	}
	if _, err := s.stateDir(); err != nil {
		return err
	}
	return s.checkLedgerSwitch()
}

// NewPartialSession returns the session of an agent whose configuration is invalid. It has the
// targets, stores and channels that can still be read. It has no policies, and so can run nothing.
func (s *Service) NewPartialSession(selection Selection) *Session {
	checks := s.Checks()
	checks.ChannelSecrets = true
	path, _ := s.FindConfig()
	sess := &Session{Service: s, Config: policies.LoadPartialForAgent(checks, path), selection: selection}
	if block, err := policies.LoadLedger(path); err == nil {
		sess.Config.Ledger = block
	}
	sess.connectReadableTargets()

	// The stores are only measured and listed. The configuration's error covers any that fails here.
	checksums := &storeadmin.Checksums{Ledger: sess.attachedLedger, Log: s.Log}
	sess.state.Stores, sess.storeInfos, _ = newStores(checksums, simconn.MeasureWith(sess.targets.estateDirs()), sess.Config.Stores...)
	sess.state.StateStore = sess.newStateStore()
	return sess
}

// connectReadableTargets selects the targets on this host whose connections can be set up. It
// removes those that cannot from the configuration, as if their blocks were invalid.
func (s *Session) connectReadableTargets() {
	all, connectTo, _ := s.configuredTargets(s.Config, forAgent) // there may be none
	selected, _ := selectTargets(all, s.selection.Targets)       // a pattern may be for an invalid block
	s.targets = newTargetSet(s.Config, all)
	for _, target := range selected {
		if _, seen := s.targets.connections[target.Name]; seen {
			continue
		}
		conn, err := connectTo(target)
		if err != nil {
			s.Config.Targets = slices.DeleteFunc(s.Config.Targets, func(t policies.Target) bool { return t.Name == target.Name })
			continue
		}
		s.targets.list = append(s.targets.list, target)
		s.targets.connections[target.Name] = conn
	}
	_ = s.skipOtherHosts(nil) // no target need remain
}

// OpenAgentLedger opens the ledger of an agent's session. For a partial session, it returns an
// error instead of a ledger that may not be the site's.
func (s *Session) OpenAgentLedger(ctx context.Context) (*ledger.Ledger, error) {
	if !s.Config.IsPartial {
		return s.OpenLedger(ctx)
	}
	stateDir, err := s.stateDir()
	if err != nil {
		return nil, err
	}
	dir := filepath.Join(stateDir, LedgerDirName)
	path, _ := s.FindConfig()
	block, err := policies.LoadLedger(path)
	diags, _ := errors.AsType[policies.Diagnostics](err)
	switch {
	case err == nil && len(s.targets.list) == 0 && !block.IsShared() && !ledger.Exists(dir):
		// The file with the ledger block may be missing together with those of the targets.
		return nil, s.noLedgerError()
	case err == nil:
		return s.OpenLedger(ctx)
	case diags.OnlyUnreadableFiles() && ledger.Exists(dir):
		// Such a file could have a ledger block. But if this host has ever used PostgreSQL, its
		// state directory shows that, and Open refuses SQLite.
		l, openErr := ledger.Open(ctx, dir, ledger.Options{})
		if openErr == nil {
			s.Log.Warn("a configuration file cannot be read; continuing with the ledger that this host has used so far", "ledger", dir)
		}
		return l, ClassifyLedgerError(openErr)
	}
	return nil, InvalidErrorf("cannot tell which ledger to use: %w", err)
}

// HasMalformedLedgerURL reports whether the ledger block has a URL that names no database. Loading
// the configuration does not check that.
func (s *Session) HasMalformedLedgerURL() bool {
	return s.Config.Ledger.IsShared() && !ledger.IsValidURL(s.Config.Ledger.URL.Reveal())
}

// Includes reports whether s has every channel and every selected target of other.
func (s *Session) Includes(other *Session) bool {
	lacksChannel := func(c policies.Channel) bool {
		return !slices.ContainsFunc(s.Config.Channels, func(own policies.Channel) bool { return own.Name == c.Name })
	}
	lacksTarget := func(t mq.Target) bool {
		_, has := s.targets.connections[t.Name]
		return !has
	}
	return !slices.ContainsFunc(other.Config.Channels, lacksChannel) && !slices.ContainsFunc(other.targets.list, lacksTarget)
}
