package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/connect/simconn"
	"github.com/mqhk/mqhk/agent/internal/drivers"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/storeadmin"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/policies"
)

// Source says where targets come from. The zero value means the configuration.
type Source struct {
	Transcript string // path of a transcript
	Estate     string // directory of a simulated estate
}

func (s Source) selecting(patterns ...string) Selection {
	return Selection{Source: s, Targets: patterns}
}

// args returns the flags of a command with this source.
func (s Source) args() []string {
	switch {
	case s.Transcript != "":
		return []string{"--transcript", s.Transcript}
	case s.Estate != "":
		return []string{"--estate", s.Estate}
	}
	return nil
}

// Selection selects policies and targets.
type Selection struct {
	Source
	Policies []string // names or files; see SelectPolicies for the default
	Targets  []string // patterns, as platform/name or name; default all
}

// Session holds the configuration, policies, targets, stores and ledger of one operation.
type Session struct {
	*Service
	Config   *policies.Configuration
	Policies []policies.Policy

	selection   Selection
	checkConfig func() error // see [run.Config.CheckConfig]
	whole       *Session     // of which [Session.Only] made this one; may be nil
	targets     targetSet
	target      mq.Target      // set with oneTarget
	state       run.AgentState // the stores, and the ledger once it is attached
	storeInfos  map[string]connect.Store
	storeAccess []record.Store

	// namesOutsideConfig are unknown, unless the ledger knows them; see [Session.unknownNames].
	namesOutsideConfig []policies.UnknownName

	// These add to the stores that a target reads; see [Session.readsStore].
	namedStore     string
	readsAllStores bool
}

// openFlags say what an operation needs from [Service.open].
type openFlags int

const (
	emergency      openFlags = 1 << iota // use the valid targets and stores of an invalid configuration
	withPolicies                         // select policies
	thisHost                             // leave out the targets that are local to other hosts
	oneTarget                            // require exactly one target
	noTargets                            // resolve no targets
	withLedger                           // attach the ledger for reading, if there is one; the caller must call close
	optionalLedger                       // like withLedger, but only warn if it cannot be read

	// forAgent also reads the secrets of notify blocks. Configured transcripts are read for each
	// run instead of being kept in memory; the job that collects them may also replace them.
	forAgent
	// deferRemoteErrors makes an unusable setting of a remote connection, such as a missing
	// file, an error of its dialer, so that the other targets are not affected.
	deferRemoteErrors
)

// NewAgentSession reads the configuration, and resolves the selected policies and targets. It
// starts no plugin, because all runs wait for a reload. It does not open the ledger; see
// [Session.AttachLedger].
func (s *Service) NewAgentSession(ctx context.Context, selection Selection) (*Session, error) {
	return s.open(ctx, selection, withPolicies|thisHost|forAgent)
}

// open starts an operation. It connects to no target or store.
func (s *Service) open(ctx context.Context, selection Selection, flags openFlags) (_ *Session, err error) {
	if err := s.CheckConfigUser(); err != nil { // even an emergency command would find no target
		return nil, err
	}
	s.warnIfPackageIsHidden()
	scoped := *s
	scoped.ignoreSimulatorState = selection.Transcript != ""
	scoped.hasEstate = selection.Estate != ""
	fingerprint := s.ConfigFingerprint(selection.Policies) // before reading, so that a concurrent edit counts as a change
	sess := &Session{Service: &scoped, selection: selection}
	sess.checkConfig = func() error {
		if s.ConfigFingerprint(selection.Policies) != fingerprint {
			return errors.New("the configuration files have changed since this command started; all actions are blocked")
		}
		return sess.CheckStoreSecrets()
	}
	if flags&emergency != 0 {
		sess.Config = s.LoadEmergencyConfig()
		sess.checkConfig = nil
	} else {
		checks := s.Checks()
		checks.ChannelSecrets = flags&forAgent != 0
		sess.Config, err = s.loadConfigWith(checks)
	}
	if err == nil && flags&withPolicies != 0 {
		sess.Policies, err = SelectPolicies(sess.Config, selection.Policies)
	}
	for _, policy := range sess.Policies {
		s.logWarnings(policy.Warnings)
	}
	if err == nil && flags&forAgent != 0 {
		s.warnUnreadFiles(sess.Config, sess.Policies)
	}
	if selection.Transcript != "" {
		sess.useTranscriptsForFiles(true)
	}
	if err == nil && flags&noTargets == 0 {
		sess.targets, err = sess.resolveTargets(ctx, sess.Config, selection, flags)
	}
	if err == nil && flags&thisHost != 0 {
		err = sess.skipOtherHosts(selection.Targets)
	}
	if err != nil {
		return nil, err
	}
	sess.findNamesOutsideConfig()
	sess.targets.list = sess.withWindows(sess.targets.list)
	sess.targets.onOtherHosts = sess.withWindows(sess.targets.onOtherHosts)
	if flags&oneTarget != 0 {
		if len(sess.targets.list) != 1 {
			return nil, InvalidErrorf("this command needs one target: name one of %s", mq.JoinTargets(sess.targets.list))
		}
		sess.target = sess.targets.list[0]
	}
	checksums := &storeadmin.Checksums{
		Ledger:     sess.attachedLedger,
		IsOptional: flags&(emergency|optionalLedger) != 0,
		Log:        s.Log,
	}
	sess.state.Stores, sess.storeInfos, err = newStores(checksums, simconn.MeasureWith(sess.targets.estateDirs()), sess.Config.Stores...)
	sess.state.StateStore = sess.newStateStore()
	if err == nil {
		sess.storeAccess, err = storeAccess(sess.Config.Stores)
	}
	if err == nil && flags&withLedger != 0 {
		sess.state.Ledger, err = sess.openLedgerReadOnly(ctx)
	}
	if err == nil && flags&optionalLedger != 0 {
		sess.state.Ledger = sess.openOptionalLedger(ctx)
	}
	return sess, InvalidError(err)
}

// CheckStoreSecrets returns an error if a store's key has changed on disk. A copy that is made
// with the key in memory could then never be restored.
func (s *Session) CheckStoreSecrets() error {
	if s.Config.StoreInputs.Changed() {
		return errors.New("a secret file of a store has changed since this run started; all actions are blocked")
	}
	return nil
}

// AttachLedger sets the ledger that answers queries about holds, notes and history.
func (s *Session) AttachLedger(l *ledger.Ledger) {
	s.state.Ledger = l
	s.recordHostName()
}

// HasLedger reports whether a ledger is attached.
func (s *Session) HasLedger() bool { return s.state.Ledger != nil }

func (s *Session) attachedLedger() *ledger.Ledger { return s.state.Ledger }

func (s *Session) close() { s.CloseLedger(s.state.Ledger) }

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

// gate returns the connections to the targets. Queries about stores, holds, notes and
// history go to state.
func (s *Session) gate(mode connect.Mode, state run.AgentState) connect.Gate {
	return s.gateWith(mode, state, nil)
}

// gateWith is like gate. The history of each target also has what other targets know about its log.
func (s *Session) gateWith(mode connect.Mode, state run.AgentState, sameLogs *operation.SameLogs) connect.Gate {
	dialers := make(map[string]connect.Dialer, len(s.targets.list))
	for _, target := range s.targets.list {
		conn := s.targets.connections[target.Name]
		if conn.reopen != nil {
			var err error
			conn, err = conn.reopen()
			if err != nil {
				conn.dialer = failingDialer{err}
			}
		}
		state.Clock = conn.clock
		state.ReadsStore = func(ctx context.Context, name string) bool { return s.readsSegmentsIn(ctx, target, name) }
		state.ReportsClock = !conn.isTranscript
		state.SameLog = func(ctx context.Context, querier mq.Querier) []string { return sameLogs.Find(ctx, querier, target) }
		state.Label = ""
		if target.Manager != "" {
			state.Label = target.Name
		}
		dialer := connect.WithAgentState(conn.dialer, state)
		if conn.hasAgentState {
			dialer = connect.MergeAgentState(conn.dialer, state)
		}
		if s.WrapDialer != nil {
			dialer = s.WrapDialer(dialer)
		}
		dialers[target.Name] = dialer
	}
	gate := connect.NewGate(mode, dialers)
	dir := s.dirForCache(state.Ledger)
	if dir == "" {
		return gate
	}
	return gate.WithCache(connect.Cache{StateDir: dir, IsReadOnly: state.Ledger.IsReadOnly(), Log: s.Log})
}

// dirForCache returns the state directory, or "" without a ledger: opening that checks who can change the directory.
func (s *Session) dirForCache(l *ledger.Ledger) string {
	dir, err := s.findStateDir()
	if err != nil || l == nil {
		return ""
	}
	return dir
}

// queryTimeout limits the queries outside a run, such as those for a hold or note.
const queryTimeout = 20 * time.Second

// Query calls read with a read-only connection to the session's one target.
func (s *Session) Query(ctx context.Context, read func(context.Context, mq.Querier) error) error {
	timeout := queryTimeout
	if s.target.Platform == mq.ZOS { // reading the log takes several batch jobs
		timeout = 3 * time.Minute
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	reader, err := s.gate(connect.Plan, s.state).Reader(ctx, s.target)
	if err != nil {
		return err
	}
	return errors.Join(read(ctx, reader), reader.Close())
}

// observe reads the log of the session's one target.
func (s *Session) observe(ctx context.Context) (snapshot platform.Snapshot, err error) {
	err = s.Query(ctx, func(ctx context.Context, querier mq.Querier) (err error) {
		snapshot, err = drivers.For(s.target).Observe(ctx, querier, s.target, platform.Retention{})
		return err
	})
	return snapshot, err
}

// RunOptions returns the options for package run. It is the only place that builds
// them, so that every operation is subject to [Session.retentionConstraints] and
// [Session.bindingWindows].
func (s *Session) RunOptions(mode connect.Mode) run.Options {
	host, _ := os.Hostname() // optional in reports
	state := run.AgentState{Ledger: s.state.Ledger, Stores: s.state.Stores, StateStore: s.state.StateStore}
	sameLogs := operation.NewSameLogs(operation.Env{Ledger: s.state.Ledger, Log: s.Log, Now: time.Now, Clock: s.targets.now, OtherTargets: otherTargets{s}})
	options := run.Options{
		Env: operation.Env{
			ID:            NewRunID(time.Now()),
			Host:          host,
			User:          userName(),
			EstateOf:      s.EstateDir,
			Gate:          s.gateWith(mode, state, sameLogs),
			Log:           s.Log,
			Now:           time.Now,
			Clock:         s.targets.now,
			Ledger:        s.state.Ledger,
			Backends:      state.Stores,
			ReadsStore:    s.readsSegmentsIn,
			StoreUsers:    s.storeUsers,
			StateStore:    state.StateStore,
			StateDir:      s.dirForCache(s.state.Ledger),
			Stores:        s.storeInfos,
			Machines:      map[string]string{},
			LoginFindings: s.loginFindings,
			OtherTargets:  otherTargets{s},
			SameLogs:      sameLogs,
			By:            CurrentUser(),
			ShowProgress:  s.Hooks.Progress,
		},
		Config: run.Config{
			Policies:         s.Policies,
			Targets:          s.targets.list,
			Plugins:          pluginStarter{s},
			Program:          s.registryFor(s.Config).Program,
			CheckDirectory:   s.registryFor(s.Config).CheckDirectory,
			Sandbox:          s.registryFor(s.Config).SandboxStatus,
			Constraints:      s.retentionConstraints,
			Windows:          s.bindingWindows,
			ConfiguredWindow: s.configuredWindow,
			Suspensions:      s.suspensions,
			SourceArgs:       s.selection.Source.args(),
			Editor:           s.editor(),
			Prunes:           s.announcesPrune,
			Builtins:         s.Builtins.Names(),
			HostOf:           s.hostOf,
			SameHost:         s.sameHost,
			LocalDisks:       s.localDisks,
			Managed:          s.selection.Source == Source{},
			PlannedStops:     s.PlannedStops(),
			StoreAccess:      s.storeAccess,
			CheckConfig:      s.checkConfig,
		},
		Request: run.Request{RecordLogSpace: true},
	}
	if s.Now != nil {
		options.Now = s.Now
		options.After = s.After
	}
	for _, t := range s.targets.all {
		if !s.IsTranscript(t) {
			options.Machines[t.Name] = cmp.Or(s.targets.connections[t.Name].remoteHost, host)
		}
	}
	for _, t := range s.targets.list {
		if len(s.Policies) > 0 && !s.hasTaskFor(t) { // a restore or prune has no policies
			continue
		}
		if s.EstateDir(t) != "" {
			options.Simulated = append(options.Simulated, t.Name)
		}
		if s.IsTranscript(t) {
			options.Transcripts = append(options.Transcripts, t.Name)
		}
	}
	for _, task := range s.UnmatchedTasks() {
		s.Log.Warn("task matches no target", "task", task)
	}
	return options
}

// UnmatchedTasks returns the selected tasks, as POLICY/TASK, that match no target. Targets
// count even if --target leaves them out or they are on another host.
func (s *Session) UnmatchedTasks() (names []string) {
	for _, policy := range s.Policies {
		for _, task := range policy.UnmatchedTasks(s.targets.all) {
			names = append(names, policy.Name+"/"+task)
		}
	}
	return names
}

// NewRunID returns an ID that sorts by time. A random suffix distinguishes runs
// that start in the same millisecond.
func NewRunID(now time.Time) string {
	return fmt.Sprintf("%s-%06x", now.UTC().Format("20060102T150405.000Z"), rand.N(1<<24))
}

var runIDStart = lazyregexp.New(`^\d{8}T\d{6}\.`)

// IsRunID reports whether text begins like a result of [NewRunID].
func IsRunID(text string) bool { return runIDStart.MatchString(text) }

// WarnUnmatchedTargets logs the targets that no task of the selected policies matches.
func (s *Session) WarnUnmatchedTargets() {
	unmatched := slices.Clone(s.targets.list)
	for _, policy := range s.Policies {
		for _, task := range policy.Tasks {
			if !policy.IsExtra(task) {
				unmatched = slices.DeleteFunc(unmatched, task.Matches)
			}
		}
	}
	if withoutLog := slices.DeleteFunc(slices.Clone(unmatched), func(t mq.Target) bool { return !s.hasTaskFor(t) }); len(withoutLog) > 0 {
		s.Log.Warn("no task of the selected policies manages the log", "target", mq.JoinTargets(withoutLog))
	}
	unmatched = slices.DeleteFunc(unmatched, func(t mq.Target) bool { return s.hasTaskFor(t) || policies.LeavesAlone(s.Policies, t) })
	if len(unmatched) > 0 {
		s.Log.Warn("target skipped: no task of the selected policies matches it", "target", mq.JoinTargets(unmatched))
	}
}

func (s *Session) hasTaskFor(target mq.Target) bool { return len(tasksOn(target, s.Policies...)) > 0 }

// Targets returns the selected targets on this host.
func (s *Session) Targets() []mq.Target { return s.targets.list }

// OtherHostTargets returns the targets on other hosts if the ledger is shared, and so has
// their runs.
func (s *Session) OtherHostTargets() []mq.Target {
	if s.Config.Ledger.URL.Reveal() == "" {
		return nil
	}
	return s.targets.onOtherHosts
}

// EstateDir returns the directory of the target's estate, or "" if it is not simulated.
func (s *Session) EstateDir(target mq.Target) string {
	return s.targets.connections[target.Name].estateDir
}

// IsTranscript reports whether the target's responses come from a transcript.
func (s *Session) IsTranscript(t mq.Target) bool { return s.targets.connections[t.Name].isTranscript }

// Only returns a copy of s for one of its targets and the given policies.
func (s *Session) Only(target mq.Target, selected ...policies.Policy) *Session {
	only := *s
	only.whole = s.wholeSession()
	only.Policies = selected
	only.target = target
	only.targets.list = []mq.Target{target}
	return &only
}

// wholeSession returns the session from which [Session.Only] made s, or else s itself.
func (s *Session) wholeSession() *Session {
	if s.whole != nil {
		return s.whole
	}
	return s
}
