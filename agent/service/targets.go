package service

import (
	"cmp"
	"context"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/connect/sim"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/transcript"
	"github.com/mqhk/mqhk/policies"
)

// Source says where targets come from. The zero value means the configuration.
type Source struct {
	Transcript string // path of a transcript, a file of recorded queries and responses
	Estate     string // directory of a simulated estate

	// reopenTranscripts makes the connections read configured transcripts when they are used,
	// instead of keeping them in memory. The job that collects them may also replace them.
	reopenTranscripts bool
	// deferRemoteErrors makes an unusable setting of a remote connection, such as a missing
	// file, an error of its dialer, so that the other targets are not affected.
	deferRemoteErrors bool
}

// Selection selects policies and targets.
type Selection struct {
	Source
	Policies    []string // names or files; see SelectPolicies for the default
	Targets     []string // patterns, as platform/name or name; default all
	NoRateLimit bool     // ignore the stores' rate limits and priority

	// ForAgent also reads the secrets of notify blocks, and reads transcripts again for each run.
	ForAgent bool
}

// targetSet is a list of targets with their connections.
type targetSet struct {
	list         []mq.Target
	connections  map[string]connection // by target name
	onOtherHosts []mq.Target           // removed from list by onThisHost
}

// Targets returns the targets that match any of the patterns, or all targets.
func (s *Service) Targets(ctx context.Context, source Source, patterns []string) ([]mq.Target, error) {
	config, err := s.LoadConfig()
	if err != nil {
		return nil, err
	}
	targets, err := s.resolveTargets(ctx, config, source, patterns)
	return targets.list, err
}

// resolveTargets returns the targets from source that match any of the patterns, or all
// of them if there are no patterns. A pattern that matches nothing is an error.
func (s *Service) resolveTargets(ctx context.Context, config *policies.Configuration, source Source, patterns []string) (targetSet, error) {
	targets := targetSet{connections: make(map[string]connection)}
	var err error
	switch {
	case source.Transcript != "":
		err = s.addTranscriptTargets(&targets, config, source.Transcript, patterns)
	case source.Estate != "":
		err = addEstateTargets(ctx, &targets, config, source.Estate)
	default:
		err = s.addConfiguredTargets(&targets, config, patterns, source)
	}
	if err != nil || len(patterns) == 0 {
		return targets, err
	}
	all := targets.list
	targets.list = nil
	seen := make(map[string]bool)
	for _, pattern := range patterns {
		matched := matchTargets(all, pattern)
		if len(matched) == 0 {
			return targets, InvalidErrorf("--target %q matches none of %s", pattern, mq.JoinTargets(all))
		}
		for _, t := range matched {
			if !seen[t.String()] {
				seen[t.String()] = true
				targets.list = append(targets.list, t)
			}
		}
	}
	return targets, nil
}

// matchTargets returns the targets that match a pattern, which is platform/name, as in
// "ibmi/*", or a name alone. A malformed pattern matches nothing.
func matchTargets(targets []mq.Target, pattern string) []mq.Target {
	// A queue manager name may itself contain a slash, so a pattern that equals a name is
	// not split.
	if !strings.Contains(pattern, "/") || slices.ContainsFunc(targets, func(t mq.Target) bool { return t.Name == pattern }) {
		pattern = "*/" + pattern
	}
	if _, err := path.Match(pattern, ""); err != nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(targets), func(t mq.Target) bool { return !t.Matches([]string{pattern}) })
}

// addTranscriptTargets adds the targets of a transcript. The label, and properties that the
// transcript omits, are taken from the configured target of the same queue manager name.
func (s *Service) addTranscriptTargets(targets *targetSet, config *policies.Configuration, file string, patterns []string) error {
	recorded, err := transcript.Open(file)
	if err != nil {
		return InvalidError(err)
	}
	callHook(s.Hooks.TranscriptLoaded)
	for _, warning := range recorded.Warnings() {
		s.Log.Warn("transcript", "warning", warning)
	}
	if targets.list = recorded.Targets(); len(targets.list) == 0 {
		return InvalidErrorf("transcript %s names no queue manager: it has no line >>> QMGR NAME PLATFORM", file)
	}
	for i := range targets.list {
		t := &targets.list[i]
		candidates := findConfigured(config, *t, patterns)
		if len(candidates) > 1 { // a guess would ignore the holds and notes of the right one
			return InvalidErrorf("transcript %s may be from any of %s, whose queue managers are all called %s; select one with --target", file, mq.JoinTargets(candidates), t.Name)
		}
		for _, configured := range candidates {
			t.Name, t.Manager = configured.Name, configured.Manager
			t.Library = cmp.Or(t.Library, configured.Library)
			t.Zone = cmp.Or(t.Zone, configured.Zone)
			// The backup member is the site's choice, which may have changed since the recording.
			t.Backup = cmp.Or(configured.Backup, t.Backup)
		}
		targets.connections[t.Name] = replayConnection(*t, recorded).labelled(*t)
	}
	return nil
}

// findConfigured returns the configured targets that a recorded one may be. If there are
// several, the patterns choose among them.
func findConfigured(config *policies.Configuration, recorded mq.Target, patterns []string) []mq.Target {
	var all, selected []mq.Target
	for _, t := range config.Targets {
		if t.ManagerName() != recorded.Name || t.Platform != recorded.Platform {
			continue
		}
		if all = append(all, t.Target); isSelected(t.Target, patterns) {
			selected = append(selected, t.Target)
		}
	}
	if len(selected) > 0 {
		return selected
	}
	return all
}

// isSelected reports whether one of the patterns matches the target, or there are none.
func isSelected(target mq.Target, patterns []string) bool {
	selects := func(pattern string) bool { return len(matchTargets([]mq.Target{target}, pattern)) > 0 }
	return len(patterns) == 0 || slices.ContainsFunc(patterns, selects)
}

func addEstateTargets(ctx context.Context, targets *targetSet, config *policies.Configuration, dir string) (err error) {
	if targets.list, err = sim.Targets(ctx, dir); err != nil {
		return classifyEstateError(err)
	}
	if len(targets.list) == 0 {
		return InvalidErrorf("the estate in %s has no queue manager: mqhk sim init adds one", dir)
	}
	estates := sim.NewEstates() // shared, so that the estate is opened once
	for i := range targets.list {
		t := &targets.list[i]
		for _, configured := range config.Targets { // its holds are recorded under the configured label
			if configured.Manager == t.ManagerName() && configured.Connection.IsEstate(dir) {
				t.Name, t.Manager = configured.Name, configured.Manager
			}
		}
		conn, err := estateConnection(estates, *t, dir, "")
		if err != nil {
			return err
		}
		targets.connections[t.Name] = conn.labelled(*t)
	}
	return nil
}

// addConfiguredTargets adds all configured targets. It sets up connections only for the
// targets that the patterns select, so that a broken connection of another target has no
// effect.
func (s *Service) addConfiguredTargets(targets *targetSet, config *policies.Configuration, patterns []string, source Source) error {
	shared := s.newTransports()
	simulatorState, hasSimulatorState := s.SimulatorStateDir()
	for _, t := range config.Targets {
		if t.Connection == nil {
			continue // a group whose members have their own connections
		}
		targets.list = append(targets.list, t.Target)
		if !isSelected(t.Target, patterns) {
			continue
		}
		// The holds and notes of a real target are in another ledger and would be ignored.
		if t.Connection.Kind != simKind && hasSimulatorState {
			return InvalidErrorf("%s: %s is not simulated, but this configuration uses the simulator's ledger in %s; "+
				"move the target to another configuration directory (mqhk init --config DIR), or name the real state directory with --state", t.At, t.Name, simulatorState)
		}
		open := func() (connection, error) {
			conn, err := s.newConnection(t, shared)
			return conn.labelled(t.Target), err
		}
		conn, err := open()
		if t.Connection.Kind == sshKind || t.Connection.Kind == mqwebKind {
			if conn.remote = t.Connections(); err != nil && source.deferRemoteErrors {
				conn.dialer, err = failingDialer{err}, nil
			}
		}
		if err != nil {
			return InvalidError(err)
		}
		if conn.isTranscript && source.reopenTranscripts {
			conn.dialer, conn.reopen = reopeningDialer(open), open
		}
		targets.connections[t.Name] = conn
	}
	if len(targets.list) == 0 {
		return InvalidErrorf("there are no targets: run mqhk init (or mqhk init --simulator), or name a transcript with --transcript or a simulated estate with --estate")
	}
	return nil
}

// only returns the set of one target of t, whose connections use state.
func (t targetSet) only(target mq.Target, state run.AgentState) targetSet {
	conn := t.connections[target.Name]
	set := targetSet{list: []mq.Target{target}, connections: map[string]connection{target.Name: conn}}
	if conn.reopen != nil {
		// The new transcript may differ in hasAgentState. If it is unreadable, conn reports
		// that as a failure to connect.
		if reopened, err := conn.reopen(); err == nil {
			set.connections[target.Name] = reopened
			return set.withAgentState(state)
		}
	}
	return set
}

// single returns the only target in the set, or an error if there is not exactly one.
// pattern is used in the error message.
func (t targetSet) single(pattern string) (mq.Target, error) {
	if len(t.list) != 1 {
		return mq.Target{}, InvalidErrorf("%q must match one target, but matches %s", pattern, mq.JoinTargets(t.list))
	}
	return t.list[0], nil
}

func (t targetSet) isTranscript(target mq.Target) bool {
	return t.connections[target.Name].isTranscript
}
func (t targetSet) isSimulated(target mq.Target) bool {
	return t.connections[target.Name].estateDir != ""
}

// dialers returns the dialers by target name.
func (t targetSet) dialers() map[string]connect.Dialer {
	dialers := make(map[string]connect.Dialer, len(t.connections))
	for name, conn := range t.connections {
		dialers[name] = conn.dialer
	}
	return dialers
}

// withAgentState returns a copy of t whose connections send queries about stores, holds,
// notes and history to state instead of the target. A transcript can have its own
// responses to these queries (connection.hasAgentState). Those are then used, with the
// holds and notes from state added.
func (t targetSet) withAgentState(state run.AgentState) targetSet {
	t.connections = maps.Clone(t.connections)
	for name, conn := range t.connections {
		state.Clock, state.Label = conn.clock, conn.label
		if conn.hasAgentState {
			conn.dialer = connect.MergeAgentState(conn.dialer, state)
		} else {
			conn.dialer = connect.WithAgentState(conn.dialer, state)
		}
		t.connections[name] = conn
	}
	return t
}

// now returns the agent's time for a target: the estate's time if the target is
// simulated, and otherwise the time on this machine.
func (t targetSet) now(ctx context.Context, target mq.Target) (time.Time, error) {
	if !t.isSimulated(target) {
		return time.Now(), nil
	}
	now, err := t.connections[target.Name].clock(ctx)
	if err != nil {
		return time.Time{}, classifyEstateError(err)
	}
	return now, nil
}

// FindEstate returns the target that name selects, and the directory of its estate. The
// directory is empty unless the target is simulated.
func (s *Service) FindEstate(ctx context.Context, source Source, name string) (mq.Target, string, error) {
	config, err := s.LoadConfig()
	if err != nil {
		return mq.Target{}, "", err
	}
	source.deferRemoteErrors = true
	targets, err := s.resolveTargets(ctx, config, source, []string{name})
	if err != nil {
		return mq.Target{}, "", err
	}
	target, err := targets.single(name)
	return target, targets.connections[target.Name].estateDir, err
}
