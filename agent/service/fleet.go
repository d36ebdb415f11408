package service

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sync/singleflight"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/connect/simconn"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/agent/monitor/fleet"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/storekind"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

// FleetConfig returns what the configuration expects of the selected targets.
func (s *Session) FleetConfig() fleet.Config {
	config := fleet.Config{
		Policies:           s.Policies,
		Editor:             s.editor(),
		Selected:           len(s.selection.Policies) > 0 && !s.Config.IsPartial,
		IsPartial:          s.Config.IsPartial,
		Targets:            s.targets.list,
		OtherHostTargets:   s.OtherHostTargets(),
		IsLocalElsewhere:   map[string]bool{},
		PlannedStops:       s.PlannedStops(),
		Stores:             s.storeChecker(),
		DiskWarningPercent: s.diskWarningPercent,
		StateDisk:          s.stateDisk,
		SetupFindings: func(ctx context.Context) []finding.Finding {
			return append(s.unknownNameFindings(ctx), s.networkLedgerFindings()...)
		},
		Clocks: s.simulatedClocks,
	}
	if s.Config.IsPartial { // a store that it lacks has not been removed
		config.Stores = nil
	}
	for name, conn := range s.targets.connections {
		config.IsLocalElsewhere[name] = conn.otherHost != nil
	}
	if s.selection.Source != (Source{}) {
		return config
	}
	isConfigured := make(map[string]bool, len(s.Config.Targets))
	for _, t := range s.Config.Targets {
		isConfigured[t.Name] = t.Connection != nil
	}
	if !s.Config.IsPartial { // the files may have more targets
		config.Configured = s.Config.Targets
		config.HowToAdd = s.howToAdd
	}
	config.WhyDropped = s.whyDropped
	config.IsMissing = func(target mq.Target) bool {
		if isConfigured[target.Name] {
			return false
		}
		selected, _ := selectTargets([]mq.Target{target}, s.selection.Targets) // other patterns are for other targets
		return len(selected) > 0
	}
	return config
}

// PlannedStops returns those of the configured targets, by name.
func (s *Session) PlannedStops() map[string]policies.PlannedStops {
	stops := map[string]policies.PlannedStops{}
	for _, t := range s.Config.Targets {
		if len(t.PlannedStops) > 0 {
			stops[t.Name] = t.PlannedStops
		}
	}
	return stops
}

// storeChecker implements [fleet.Config.Stores]. It looks only at directories, and does not wait
// for the timeout of one that hangs.
func (s *Session) storeChecker() func(context.Context) []monitor.Store {
	const timeout = 2 * time.Second
	var checks singleflight.Group
	return func(ctx context.Context) []monitor.Store {
		var stores []monitor.Store
		for _, access := range s.storeAccess {
			current := monitor.Store{Store: access}
			catalog, isCatalog := s.state.Stores[access.Name].(store.Catalog)
			if _, isRemote := catalog.(store.Remote); isCatalog && !isRemote {
				check := func() (any, error) { return nil, catalog.CheckExists(context.WithoutCancel(ctx), "") }
				select {
				case result := <-checks.DoChan(access.Name, check):
					current.Missing = result.Err
				case <-time.After(timeout):
					current.Missing = fmt.Errorf("store %q does not respond", access.Name)
				}
			}
			stores = append(stores, current)
		}
		return stores
	}
}

// diskWarningPercent returns the task's setting of that name, or 0 if its plugin has none.
func (s *Session) diskWarningPercent(task policies.Task) int {
	builtin, ok := s.Builtins[task.Plugin]
	if !ok {
		return 0
	}
	settings, _ := policies.DecodeConfig(task.Config, builtin.Plugin.Describe().Schema) // validated with the configuration
	percent, _ := settings.Settings()[sdk.SettingDiskWarningPercent].(int64)
	return int(percent)
}

// simulatedClocks implements [fleet.Config.Clocks]. It does not wait for a run that has an estate open.
func (s *Session) simulatedClocks() map[string]time.Time {
	byEstate := map[string]time.Time{}
	byTarget := map[string]time.Time{}
	for name, conn := range s.targets.connections {
		if conn.estateDir == "" {
			continue
		}
		if _, ok := byEstate[conn.estateDir]; !ok {
			byEstate[conn.estateDir], _ = simconn.ReadTime(conn.estateDir) // the watch reports a damaged estate
		}
		if now := byEstate[conn.estateDir]; !now.IsZero() {
			byTarget[name] = now
		}
	}
	return byTarget
}

// WatchTarget watches a target for an agent, which does so again after interval.
func (s *Session) WatchTarget(ctx context.Context, target mq.Target, interval time.Duration) (record.Watch, error) {
	if _, ok := s.targets.connections[target.Name]; !ok { // a reload has just removed it
		return record.Watch{}, nil
	}
	env := operation.Env{
		Gate:         s.Only(target).gate(connect.Plan, s.state),
		Ledger:       s.state.Ledger,
		Log:          s.Log,
		Now:          time.Now,
		Clock:        s.targets.now,
		EstateOf:     s.EstateDir,
		OtherTargets: otherTargets{s},
	}
	env.Host, _ = os.Hostname() // it matters only in a shared ledger, where hosts have names
	return env.WatchTarget(ctx, operation.WatchRequest{Target: target, Managed: true, Interval: interval, LocalDisks: s.localDisks(ctx, target)})
}

// Acceptance is the result of [Service.AcceptTarget].
type Acceptance struct {
	ledger.LogLocation
	// ForgotQMID is set for a standby. The location then has only the name of the target.
	ForgotQMID bool `json:"forgot_qmid,omitempty"`
}

// AcceptTarget records that the directory to which a target's log path now leads is the right one.
// For a standby, it forgets the QMID that the target had when it was last active.
func (s *Service) AcceptTarget(ctx context.Context, name string) (Acceptance, error) {
	sess, err := s.open(ctx, Source{}.selecting(name), emergency|oneTarget)
	if err != nil {
		return Acceptance{}, err
	}
	var accepted Acceptance
	accepted.Target = sess.target.Name
	err = sess.updateLedger(ctx, func(l *ledger.Ledger) error {
		sess.AttachLedger(l)
		env := sess.RunOptions(connect.Plan)
		accepted.ForgotQMID, err = env.ForgetActivity(ctx, sess.target)
		if err != nil || accepted.ForgotQMID {
			return err
		}
		if sess.target.Platform != mq.Multiplatforms {
			return InvalidErrorf("%s has no log directory; this command is for Multiplatforms, and for standbys that have been active", sess.target)
		}
		accepted.LogLocation, err = env.AcceptLocation(ctx, sess.target)
		return err
	})
	return accepted, err
}

// CheckKeysKept returns an error if next lacks the key with which a store now encrypts. A
// planned change adds the new key and keeps the old one, so the file was probably overwritten.
func (s *Session) CheckKeysKept(next *Session) error {
	for _, before := range s.storeAccess {
		for _, after := range next.storeAccess {
			if after.Location == before.Location && len(before.Keys) > 0 && !slices.Contains(after.Keys, before.Keys[0]) {
				return InvalidErrorf(`store %q: the secret key of %s is no longer in "encryption_identity", so its copies could not be restored; `+
					"put it back, after any new key, or restart the agent if no copy needs it", after.Name, before.Keys[0])
			}
		}
	}
	return nil
}

// storeAccess returns how the configuration reaches the copies of each store.
func storeAccess(blocks []policies.Store) ([]record.Store, error) {
	var all []record.Store
	for _, block := range blocks {
		settings, err := policies.DecodeConfig(block.Settings, storeSchemas()[block.Kind])
		if err != nil {
			return nil, err
		}
		keys, err := parseKeys(block, settings)
		if err != nil {
			return nil, err
		}
		access := record.Store{Name: block.Name, Keys: keys.PublicKeys()}
		if storekind.Of(block.Kind).HasPath {
			access.Location, err = filepath.Abs(block.Path)
			if err != nil {
				return nil, err
			}
		}
		switch block.Kind {
		case storekind.External:
			continue
		case storekind.S3:
			access.Location = settings.String("endpoint") + "/" + settings.String("bucket") + "/" + settings.String("prefix")
			access.Access = shortDigest(settings.String("access_key"), settings.String("secret_key"))
		case storekind.Command:
			access.Access = shortDigest(settings.Strings("restore")...)
		}
		all = append(all, access)
	}
	return all, nil
}

// shortDigest has only 16 bits: enough to notice a change, and useless for guessing a secret.
func shortDigest(values ...string) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", values))
	return fmt.Sprintf("%x", sum[:2])
}
