package service

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/policies"
)

// session holds the configuration, policies, targets, stores and ledger of one
// operation.
type session struct {
	*Service
	config      *policies.Configuration
	checkConfig func() error // see [run.Options.CheckConfig]
	policies    []policies.Policy
	targets     targetSet
	state       run.AgentState // the stores and the ledger; the ledger is nil until attachLedger is called
}

// newSession reads the configuration and resolves the selected policies and targets. It
// does not open the ledger; see [session.attachLedger].
func (s *Service) newSession(ctx context.Context, selection Selection) (*session, error) {
	fingerprint := s.configFingerprint(selection.Policies) // before reading, so that a concurrent edit counts as a change
	load := s.LoadConfig
	if selection.channelSecrets {
		load = s.LoadConfigWithChannelSecrets
	}
	config, err := load()
	if err != nil {
		return nil, err
	}
	selected, err := SelectPolicies(config, selection.Policies)
	if err != nil {
		return nil, err
	}
	sess, err := s.newTargetSession(ctx, config, selection)
	if err != nil {
		return nil, err
	}
	sess.policies = selected
	sess.checkConfig = func() error {
		if s.configFingerprint(selection.Policies) != fingerprint {
			return errors.New("the configuration files have changed since this command started; all actions are blocked")
		}
		return nil
	}
	return sess, nil
}

// requireChosenPolicies returns an error if the bundled policies were selected only because
// the configuration has none. That is also what a lost policy file looks like, so they must
// not decide what is deleted. names are the values of --policy.
func (s *session) requireChosenPolicies(names []string) error {
	if len(names) > 0 || len(SitePolicies(s.config)) > 0 {
		return nil
	}
	problem := "no configuration directory was found; name it with --config"
	if path, ok := s.FindConfig(); ok {
		problem = fmt.Sprintf("%s defines no policy (only *.hcl files are read); restore or write the policy file", path)
	}
	return invalidErrorf("no policy was chosen: %s, or name a bundled policy, as in --policy conservative", problem)
}

// newTargetSession resolves the selected targets and the stores, but no policies.
func (s *Service) newTargetSession(ctx context.Context, config *policies.Configuration, selection Selection) (*session, error) {
	sess := &session{Service: s.forSource(selection.Source), config: config}
	var err error
	if sess.targets, err = s.resolveTargets(ctx, config, selection.Source, selection.Targets); err != nil {
		return nil, err
	}
	selected := len(sess.targets.list)
	if sess.targets, err = sess.targets.onThisHost(selection.Targets); err != nil {
		return nil, err
	}
	if skipped := selected - len(sess.targets.list); skipped > 0 {
		s.Log.Info("targets skipped: they are on other hosts", "count", skipped)
	}
	if sess.state.Stores, err = newStores(config, selection.NoRateLimit); err != nil {
		return nil, err
	}
	return sess, nil
}

// attachLedgerReadOnly opens the ledger for reading, if there is one, and calls
// attachLedger.
func (s *session) attachLedgerReadOnly(ctx context.Context) error {
	l, err := s.openLedgerReadOnly(ctx)
	if err == nil {
		s.attachLedger(l)
	}
	return err
}

// attachLedgerWritable opens the ledger for writing and calls attachLedger.
func (s *session) attachLedgerWritable(ctx context.Context) error {
	l, err := s.openLedger(ctx)
	if err == nil {
		s.attachLedger(l)
	}
	return err
}

// attachLedger sets the session's ledger to l, which may be nil. From then on, the
// targets' connections answer queries about holds, notes, history and stores from l and
// the session's stores. It must be called at most once.
func (s *session) attachLedger(l *ledger.Ledger) {
	s.state.Ledger = l
	s.targets = s.targets.withAgentState(s.state)
}

func (s *session) close() { s.closeLedger(s.state.Ledger) }

// runOptions returns the options for package run. It is the only place that builds
// them, so that every operation is subject to [retentionConstraints].
func (s *session) runOptions(mode connect.Mode) (run.Options, error) {
	host, _ := os.Hostname() // optional in reports
	targets, stores := s.limitRemoteStores()
	dialers := targets.dialers()
	if s.WrapDialer != nil {
		for name, dialer := range dialers {
			dialers[name] = s.WrapDialer(dialer)
		}
	}
	options := run.Options{
		ID:          newRunID(time.Now()),
		Host:        host,
		Policies:    s.policies,
		Targets:     s.targets.list,
		Gate:        connect.NewGate(mode, dialers),
		Plugins:     pluginStarter{s.Builtins, s.registryFor(s.config), s.Log.Handler()},
		Log:         s.Log,
		Progress:    func(target, step string) { s.Log.Debug("planning", "target", target, "doing", step) },
		Now:         time.Now,
		Clock:       s.targets.now,
		Ledger:      s.state.Ledger,
		Backends:    stores,
		Constraints: retentionConstraints(s.config),
		By:          currentUser(),

		RecordLogSpace: true,
		ShowProgress:   s.Hooks.Progress,
		CheckConfig:    s.checkConfig,
	}
	if s.Now != nil {
		options.Now, options.After = s.Now, s.After
	}
	var err error
	if options.Stores, err = storeInfos(s.config); err != nil {
		return options, err
	}
	for _, t := range s.targets.list {
		if len(s.policies) > 0 && !s.hasTaskFor(t) { // a restore or prune has no policies
			continue
		}
		if s.targets.connections[t.Name].isLocal {
			options.Local = append(options.Local, t.Name)
		}
		if s.targets.isSimulated(t) {
			options.Simulated = append(options.Simulated, t.Name)
		}
		if s.targets.isTranscript(t) {
			options.Transcripts = append(options.Transcripts, t.Name)
		}
	}
	for _, policy := range s.policies {
		for _, task := range policy.UnmatchedTasks(s.targets.list) {
			s.Log.Warn("task matches no target", "task", policy.Name+"/"+task)
		}
	}
	return options, nil
}

// retentionConstraints returns a function that lists the retention rules of all
// tasks that are scheduled in apply mode and may delete on a target. A segment is
// deleted only if each of them permits it, including tasks outside the current run.
func retentionConstraints(config *policies.Configuration) func(mq.Target) []run.Constraint {
	return func(target mq.Target) []run.Constraint {
		var constraints []run.Constraint
		for _, policy := range config.Policies {
			for _, task := range policy.Tasks {
				taskSchedule := policy.ScheduleOf(task)
				if taskSchedule != nil && taskSchedule.Mode == policies.Apply && target.Matches(task.Targets) && mayDelete(task) {
					constraints = append(constraints, run.ConstraintOf(policy, task))
				}
			}
		}
		return constraints
	}
}

// mayDelete reports whether a task allows its plugin to remove segments, directly or
// by telling the queue manager that it may remove them.
func mayDelete(task policies.Task) bool {
	return slices.ContainsFunc(policies.Actions(
		policies.AllowDelete, policies.AllowMarkArchived, policies.AllowDeleteArchiveLogs, policies.AllowMigrateArchiveLogs), task.Allow.Has)
}

// newRunID returns an ID that sorts by time. A random suffix distinguishes runs
// that start in the same millisecond.
func newRunID(now time.Time) string {
	suffix := make([]byte, 3)
	_, _ = rand.Read(suffix) // crypto/rand never fails
	return now.UTC().Format("20060102T150405.000Z") + "-" + hex.EncodeToString(suffix)
}

// warnUnmatchedTargets logs the targets that no task of the selected policies matches.
func (s *session) warnUnmatchedTargets() {
	var unmatched []string
	for _, t := range s.targets.list {
		if !s.hasTaskFor(t) {
			unmatched = append(unmatched, t.String())
		}
	}
	if len(unmatched) > 0 {
		s.Log.Warn("target skipped: no task of the selected policies matches it", "target", strings.Join(unmatched, ","))
	}
}

func (s *session) hasTaskFor(target mq.Target) bool {
	for _, policy := range s.policies {
		for _, task := range policy.Tasks {
			if target.Matches(task.Targets) {
				return true
			}
		}
	}
	return false
}

// checkStoreName returns an error unless name is empty or a configured store.
func (s *session) checkStoreName(name string) error {
	if _, ok := s.state.Stores[name]; name != "" && !ok {
		return invalidErrorf("--store %q is not in the configuration", name)
	}
	return nil
}
