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
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/platform/drivers"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/policies"
)

// Session holds the configuration, policies, targets, stores and ledger of one
// operation.
type Session struct {
	*Service
	Config      *policies.Configuration
	checkConfig func() error // see [run.Options.CheckConfig]
	Policies    []policies.Policy
	targets     targetSet
	state       run.AgentState // the stores and the ledger; the ledger is nil until AttachLedger is called
}

// NewSession reads the configuration and resolves the selected policies and targets. It
// does not open the ledger; see [Session.AttachLedger].
func (s *Service) NewSession(ctx context.Context, selection Selection) (*Session, error) {
	fingerprint := s.ConfigFingerprint(selection.Policies) // before reading, so that a concurrent edit counts as a change
	load := s.LoadConfig
	if selection.reopenTranscripts = selection.ForAgent; selection.ForAgent {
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
	sess.Policies = selected
	sess.checkConfig = func() error {
		if s.ConfigFingerprint(selection.Policies) != fingerprint {
			return errors.New("the configuration files have changed since this command started; all actions are blocked")
		}
		return nil
	}
	return sess, nil
}

// RequireChosenPolicies returns an error if the bundled policies were selected only because
// the configuration has none. That is also what a lost policy file looks like, so they must
// not decide what is deleted. names are the values of --policy.
func (s *Session) RequireChosenPolicies(names []string) error {
	if len(names) > 0 || len(SitePolicies(s.Config)) > 0 {
		return nil
	}
	problem := "no configuration directory was found; name it with --config"
	if path, ok := s.FindConfig(); ok {
		problem = fmt.Sprintf("%s defines no policy (only *.hcl files are read); restore or write the policy file", path)
	}
	return InvalidErrorf("no policy was chosen: %s, or name a bundled policy, as in --policy conservative", problem)
}

// newTargetSession resolves the selected targets and the stores, but no policies.
func (s *Service) newTargetSession(ctx context.Context, config *policies.Configuration, selection Selection) (*Session, error) {
	sess := &Session{Service: s.forSource(selection.Source), Config: config}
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
// AttachLedger.
func (s *Session) attachLedgerReadOnly(ctx context.Context) error {
	l, err := s.openLedgerReadOnly(ctx)
	if err == nil {
		s.AttachLedger(l)
	}
	return err
}

// attachLedgerWritable opens the ledger for writing and calls AttachLedger.
func (s *Session) attachLedgerWritable(ctx context.Context) error {
	l, err := s.OpenLedger(ctx)
	if err == nil {
		s.AttachLedger(l)
	}
	return err
}

// AttachLedger sets the session's ledger to l, which may be nil. From then on, the
// targets' connections answer queries about holds, notes, history and stores from l and
// the session's stores. It must be called at most once.
func (s *Session) AttachLedger(l *ledger.Ledger) {
	s.state.Ledger = l
	s.targets = s.targets.withAgentState(s.state)
}

func (s *Session) close() { s.CloseLedger(s.state.Ledger) }

// RunOptions returns the options for package run. It is the only place that builds
// them, so that every operation is subject to [retentionConstraints].
func (s *Session) RunOptions(mode connect.Mode) (run.Options, error) {
	host, _ := os.Hostname() // optional in reports
	targets, stores := s.limitRemoteStores()
	dialers := targets.dialers()
	if s.WrapDialer != nil {
		for name, dialer := range dialers {
			dialers[name] = s.WrapDialer(dialer)
		}
	}
	options := run.Options{
		ID:          NewRunID(time.Now()),
		Host:        host,
		Policies:    s.Policies,
		Targets:     s.targets.list,
		Gate:        connect.NewGate(mode, dialers),
		Plugins:     pluginStarter{s.Builtins, s.registryFor(s.Config), s.Log.Handler()},
		Log:         s.Log,
		Progress:    func(target, step string) { s.Log.Debug("planning", "target", target, "doing", step) },
		Now:         time.Now,
		Clock:       s.targets.now,
		Ledger:      s.state.Ledger,
		Backends:    stores,
		Constraints: retentionConstraints(s.Config),
		By:          CurrentUser(),

		RecordLogSpace: true,
		ShowProgress:   s.Hooks.Progress,
		CheckConfig:    s.checkConfig,
	}
	if s.Now != nil {
		options.Now, options.After = s.Now, s.After
	}
	var err error
	if options.Stores, err = storeInfos(s.Config); err != nil {
		return options, err
	}
	for _, t := range s.targets.list {
		if len(s.Policies) > 0 && !s.hasTaskFor(t) { // a restore or prune has no policies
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
	for _, policy := range s.Policies {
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
				if taskSchedule != nil && taskSchedule.Mode == policies.Apply && target.Matches(task.Targets) && MayDelete(task) {
					constraints = append(constraints, run.ConstraintOf(policy, task))
				}
			}
		}
		return constraints
	}
}

// MayDelete reports whether a task allows its plugin to remove segments, directly or
// by telling the queue manager that it may remove them.
func MayDelete(task policies.Task) bool {
	return slices.ContainsFunc(policies.Actions(
		policies.AllowDelete, policies.AllowMarkArchived, policies.AllowDeleteArchiveLogs, policies.AllowMigrateArchiveLogs), task.Allow.Has)
}

// NewRunID returns an ID that sorts by time. A random suffix distinguishes runs
// that start in the same millisecond.
func NewRunID(now time.Time) string {
	suffix := make([]byte, 3)
	_, _ = rand.Read(suffix) // crypto/rand never fails
	return now.UTC().Format("20060102T150405.000Z") + "-" + hex.EncodeToString(suffix)
}

// WarnUnmatchedTargets logs the targets that no task of the selected policies matches.
func (s *Session) WarnUnmatchedTargets() {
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

func (s *Session) hasTaskFor(target mq.Target) bool {
	for _, policy := range s.Policies {
		for _, task := range policy.Tasks {
			if target.Matches(task.Targets) {
				return true
			}
		}
	}
	return false
}

// checkStoreName returns an error unless name is empty or a configured store.
func (s *Session) checkStoreName(name string) error {
	if _, ok := s.state.Stores[name]; name != "" && !ok {
		return InvalidErrorf("--store %q is not in the configuration", name)
	}
	return nil
}

// Targets returns the selected targets on this host.
func (s *Session) Targets() []mq.Target { return s.targets.list }

// IsTranscript reports whether the target's responses come from a transcript.
func (s *Session) IsTranscript(target mq.Target) bool { return s.targets.isTranscript(target) }

// EstateDir returns the directory of the target's estate, or "" if it is not simulated.
func (s *Session) EstateDir(target mq.Target) string {
	return s.targets.connections[target.Name].estateDir
}

// Only returns a copy of s for one of its targets and the given policies.
func (s *Session) Only(target mq.Target, selected ...policies.Policy) *Session {
	only := *s
	only.Policies, only.targets = selected, s.targets.only(target, s.state)
	return &only
}

// ActiveHolds returns the holds on a target that have not expired or been lifted.
func (s *Session) ActiveHolds(ctx context.Context, target string) ([]Hold, error) {
	holds, err := readHolds(ctx, s.state.Ledger, s.targets, mq.Target{Name: target})
	return slices.DeleteFunc(holds, func(h Hold) bool { return !h.Active }), err
}

// CheckPlugins validates the settings of the selected tasks that use third-party plugins.
func (s *Session) CheckPlugins(ctx context.Context) error {
	return s.checkThirdPartyTasks(ctx, s.registryFor(s.Config), s.Policies)
}

// UsedPercent returns the usage of the file system or ASP that holds a target's log,
// rounded down. It is 0 if there is no limit.
func (s *Session) UsedPercent(ctx context.Context, target mq.Target) (int, error) {
	driver, ok := drivers.For(target).(platform.SpaceReader)
	if !ok {
		return 0, fmt.Errorf("%s has no log file system or ASP", target)
	}
	if _, ok := s.targets.connections[target.Name]; !ok {
		return 0, nil // a reload has just removed it
	}
	reader, err := connect.NewGate(connect.Plan, s.targets.only(target, s.state).dialers()).Reader(ctx, target)
	if err != nil {
		return 0, err
	}
	space, err := driver.LogSpace(ctx, reader, target)
	if err := errors.Join(err, reader.Close()); err != nil || space.Size == 0 {
		return 0, err
	}
	return int(float64(space.Size-space.Free) * 100 / float64(space.Size)), nil
}
