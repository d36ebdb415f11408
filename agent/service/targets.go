package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/mqhk/mqhk/agent/connect/simconn"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/transcript"
	"github.com/mqhk/mqhk/internal/repeat"
	"github.com/mqhk/mqhk/policies"
)

// targetSet is a list of targets with their connections.
type targetSet struct {
	list         []mq.Target
	all          []mq.Target                   // including those that were not selected
	byHost       func() map[string][]mq.Target // see groupByHost
	hosts        *sharedHosts
	connections  map[string]connection // by target name
	onOtherHosts []mq.Target           // removed from list by skipOtherHosts
}

// newTargetSet returns a set in which no target is selected yet.
func newTargetSet(config *policies.Configuration, all []mq.Target) targetSet {
	byHost := sync.OnceValue(func() map[string][]mq.Target { return groupByHost(config, all) })
	return targetSet{all: all, byHost: byHost, hosts: &sharedHosts{known: map[hostKey]run.SharedHost{}}, connections: make(map[string]connection)}
}

// estateDirs returns the estates of the simulated targets.
func (t targetSet) estateDirs() []string {
	var dirs []string
	for _, c := range t.connections {
		if c.estateDir != "" && !slices.Contains(dirs, c.estateDir) {
			dirs = append(dirs, c.estateDir)
		}
	}
	return dirs
}

// resolveTargets returns the selected targets. A pattern that matches nothing is an error.
// Only the selected targets get a connection, so a broken one does not affect the others.
func (s *Session) resolveTargets(ctx context.Context, config *policies.Configuration, selection Selection, flags openFlags) (targetSet, error) {
	var all []mq.Target
	var connectTo connector
	var err error
	switch {
	case selection.Transcript != "":
		all, connectTo, err = s.transcriptTargets(config, selection.Transcript, selection.Targets)
	case selection.Estate != "":
		all, connectTo, err = estateTargets(ctx, config, selection.Estate)
	default:
		all, connectTo, err = s.configuredTargets(config, flags)
	}
	if err != nil {
		return targetSet{}, InvalidError(err)
	}
	selected, err := selectTargets(all, selection.Targets)
	targets := newTargetSet(config, all)
	for _, t := range selected {
		if _, seen := targets.connections[t.Name]; !seen && err == nil {
			targets.list = append(targets.list, t)
			targets.connections[t.Name], err = connectTo(t)
		}
	}
	return targets, InvalidError(err)
}

// FindTarget returns the one configured target that a value of --target selects.
func FindTarget(config *policies.Configuration, pattern string) (mq.Target, error) {
	selected, err := selectTargets(configuredTargetList(config), []string{pattern})
	if err != nil {
		return mq.Target{}, InvalidError(err)
	}
	if len(selected) > 1 {
		return mq.Target{}, InvalidErrorf("this command needs one target: name one of %s", mq.JoinTargets(selected))
	}
	return selected[0], nil
}

func configuredTargetList(config *policies.Configuration) []mq.Target {
	var all []mq.Target
	for _, t := range config.Targets {
		all = append(all, t.Target)
	}
	return all
}

// connector sets up the connection of a target.
type connector func(mq.Target) (connection, error)

// selectTargets returns the matches of each pattern, or all targets if there is no pattern.
// It also returns an error if a pattern matches nothing.
func selectTargets(all []mq.Target, patterns []string) (selected []mq.Target, err error) {
	if len(patterns) == 0 {
		return all, nil
	}
	for _, pattern := range patterns {
		matched := matchTargets(all, pattern)
		if len(matched) == 0 && err == nil {
			err = selectionError{fmt.Errorf("target %w", &UnknownTargetError{pattern, all})}
		}
		selected = append(selected, matched...)
	}
	return selected, err
}

// matchTargets returns the targets that match a pattern, which is platform/name, as in
// "ibmi/*", or a name alone. A malformed pattern matches nothing.
func matchTargets(targets []mq.Target, pattern string) []mq.Target {
	// A queue manager name may itself contain a slash, so a pattern that equals a name is
	// not split.
	if !strings.Contains(pattern, "/") || slices.ContainsFunc(targets, func(t mq.Target) bool { return t.Name == pattern }) {
		pattern = "*/" + pattern
	}
	return slices.DeleteFunc(slices.Clone(targets), func(t mq.Target) bool { return !t.Matches([]string{pattern}) })
}

// transcriptTargets returns the targets of a transcript. The label, and properties that the
// transcript omits, are taken from the configured target of the same queue manager name.
func (s *Service) transcriptTargets(config *policies.Configuration, file string, patterns []string) ([]mq.Target, connector, error) {
	recorded, err := transcript.Open(file)
	if err != nil {
		return nil, nil, err
	}
	callHook(s.Hooks.TranscriptLoaded)
	for _, warning := range recorded.Warnings() {
		s.Log.Warn("transcript", "warning", warning)
	}
	all := recorded.Targets()
	if len(all) == 0 {
		return nil, nil, fmt.Errorf("transcript %s names no queue manager: it has no line >>> QMGR NAME PLATFORM", file)
	}
	for i := range all {
		t := &all[i]
		t.IsTranscript = true
		var candidates []mq.Target
		for _, configured := range config.Targets {
			if configured.ManagerName() == t.Name && configured.Platform == t.Platform {
				candidates = append(candidates, configured.Target)
			}
		}
		if selected, _ := selectTargets(candidates, patterns); len(selected) > 0 { // other patterns may be for other targets
			candidates = selected
		}
		for _, configured := range candidates {
			if configured.Name != candidates[0].Name { // a guess would ignore the holds and notes of the right one
				return nil, nil, fmt.Errorf("transcript %s may be from any of %s, whose queue managers are all called %s; select one with --target",
					file, mq.JoinTargets(candidates), t.ManagerName())
			}
			t.Name = configured.Name
			t.Manager = configured.Manager
			t.HACluster = configured.HACluster
			t.Spares = configured.Spares
			t.Library = cmp.Or(t.Library, configured.Library)
			t.Zone = cmp.Or(t.Zone, configured.Zone)
			// The backup member is the site's choice, which may have changed since the recording.
			t.Backup = cmp.Or(configured.Backup, t.Backup)
		}
	}
	return all, func(t mq.Target) (connection, error) { return replayConnection(t, recorded), nil }, nil
}

func estateTargets(ctx context.Context, config *policies.Configuration, dir string) ([]mq.Target, connector, error) {
	all, err := simconn.Targets(ctx, dir)
	if err == nil && len(all) == 0 {
		err = InvalidErrorf("the estate in %s has no queue manager: mqhk sim init adds one", dir)
	}
	for i, t := range all {
		for _, configured := range config.Targets { // its holds are recorded under the configured label
			if configured.Manager == t.ManagerName() && configured.Connection.IsEstate(dir) {
				all[i].Name = configured.Name
				all[i].Manager = configured.Manager
			}
			if configured.Name == all[i].Name {
				all[i].Spares = configured.Spares
			}
		}
	}
	estates := simconn.NewEstates() // shared, so that the estate is opened once
	return all, func(t mq.Target) (connection, error) { return estateConnection(estates, t, dir, "") }, classifyEstateError(err)
}

func (s *Session) configuredTargets(config *policies.Configuration, flags openFlags) ([]mq.Target, connector, error) {
	var all []mq.Target
	byName := make(map[string]policies.Target)
	for _, t := range config.Targets {
		if t.Connection != nil { // otherwise it is a group whose members have their own connections
			all = append(all, t.Target)
			byName[t.Name] = t
		}
	}
	if len(all) == 0 {
		return nil, nil, s.noTargetsError()
	}
	shared := &transports{estates: s.Estates}
	shared.consoles.Ledger = s.attachedLedger
	if shared.estates == nil {
		shared.estates = simconn.NewEstates()
	}
	simulatorState, hasSimulatorState := s.SimulatorStateDir()
	return all, func(target mq.Target) (connection, error) {
		t := byName[target.Name]
		// The holds and notes of a real target are in another ledger and would be ignored.
		if t.Connection.Kind != simKind && hasSimulatorState {
			return connection{}, fmt.Errorf("%s: %s is not simulated, but this configuration uses the simulator's ledger in %s; "+
				"move the target to another configuration directory (mqhk init --config DIR), or name the real state directory with --state",
				t.At, t.Name, simulatorState)
		}
		conn, err := s.newConnection(t, shared)
		conn.remoteHost = t.Connection.RemoteHost()
		if t.Connection.Kind == sshKind || t.Connection.Kind == mqwebKind {
			conn.remote = t.Connections()
			if err != nil && flags&deferRemoteErrors != 0 {
				conn.dialer = failingDialer{err}
				err = nil
			}
		}
		if conn.isTranscript && flags&forAgent != 0 {
			conn.dialer = nil
			conn.reopen = func() (connection, error) { return s.newConnection(t, shared) }
		}
		return conn, err
	}, nil
}

func (s *Service) noTargetsError() error {
	const message = "there are no targets: run mqhk init (or mqhk init --simulator), " +
		"or name a transcript with --transcript or a simulated estate with --estate"
	if _, found := s.FindConfig(); !found && isDir(s.Package.Config) {
		return fmt.Errorf("%s; this command uses the targets in %s only with --config %[2]s", message, s.Package.Config)
	}
	return errors.New(message)
}

// skipOtherHosts removes the targets on other hosts, so that they are neither claimed nor
// recorded as failed or missed here. It is an error if none remains, or if a pattern selects
// only such targets.
func (s *Session) skipOtherHosts(patterns []string) error {
	t := &s.targets
	isHere := func(target mq.Target) bool { return t.connections[target.Name].otherHost == nil }
	t.onOtherHosts = slices.DeleteFunc(slices.Clone(t.list), isHere)
	t.list = slices.DeleteFunc(t.list, func(target mq.Target) bool { return !isHere(target) })
	for _, pattern := range slices.Concat(patterns, []string{"*"}) {
		if others := matchTargets(t.onOtherHosts, pattern); len(others) > 0 && len(matchTargets(t.list, pattern)) == 0 {
			err := t.connections[others[0].Name].otherHost
			if slices.Contains(patterns, pattern) {
				err = selectionError{err}
			}
			return InvalidError(err)
		}
	}
	if len(t.onOtherHosts) > 0 {
		s.Log.Info("targets skipped: they are on other hosts", "count", len(t.onOtherHosts))
	}
	return nil
}

// hostOf implements [run.Config.HostOf]. The targets of a host share one result, because its size
// grows with their number.
func (s *Session) hostOf(ctx context.Context, target mq.Target, plugin string) (run.SharedHost, error) {
	targets, err := s.sameHost(ctx, target)
	if err != nil || len(targets) == 0 {
		return run.SharedHost{}, err
	}
	whole := s.wholeSession()
	hosts := whole.targets.hosts
	hosts.mu.Lock()
	defer hosts.mu.Unlock()
	key := hostKey{targets[0].Name, plugin}
	host := hosts.known[key]
	if !slices.EqualFunc(host.Targets, targets, func(a, b mq.Target) bool { return a.Name == b.Name }) {
		host = run.SharedHost{Targets: targets, Tasks: whole.tasksOfHost(targets, plugin)}
		hosts.known[key] = host
	}
	return host, nil
}

// sharedHosts has the results of [Session.hostOf].
type sharedHosts struct {
	mu    sync.Mutex
	known map[hostKey]run.SharedHost
}

type hostKey struct{ firstTarget, plugin string }

func (s *Session) tasksOfHost(targets []mq.Target, plugin string) []run.HostTask {
	var tasks []run.HostTask
	all := slices.Concat(s.Policies, SitePolicies(s.Config))
	for _, t := range targets {
		_, isSelected := s.targets.connections[t.Name]
		for i, policy := range all {
			for _, task := range tasksOn(t, policy) {
				if task.Plugin != plugin {
					continue
				}
				isConfigured := i >= len(s.Policies)
				var mode policies.Mode
				if settings := policy.ScheduleOf(task); settings != nil {
					mode = settings.Mode
				}
				tasks = append(tasks, run.HostTask{
					Task: task, Policy: policy.Name, Target: t.Name, Mode: mode,
					MayApply: run.MayApply(policy, task), IsSelected: isSelected && !isConfigured,
					IsBinding: isConfigured || policy.ModeOf(task) == policies.Apply,
				})
			}
		}
	}
	return tasks
}

// groupByHost returns, for the name of each target, all whose connections have the same address.
func groupByHost(config *policies.Configuration, all []mq.Target) map[string][]mq.Target {
	addresses := map[string]string{}
	groups := map[string][]mq.Target{}
	for _, t := range config.Targets {
		if t.Connection != nil {
			addresses[t.Name] = t.Connection.Address()
		}
	}
	for _, group := range repeat.Group(all, func(t mq.Target) string { return string(t.Platform) + addresses[t.Name] }) {
		for _, t := range group {
			groups[t.Name] = group
		}
	}
	return groups
}

// sameHost returns the targets that share MQ's directories with target, including itself.
// The caller must not change the result.
func (s *Session) sameHost(ctx context.Context, target mq.Target) ([]mq.Target, error) {
	same := s.targets.byHost()[target.Name]
	neighbors := s.targets.connections[target.Name].neighbors
	if neighbors == nil || len(same) == 1 {
		return same, nil
	}
	names, err := neighbors(ctx) // an estate can have several systems
	return slices.DeleteFunc(slices.Clone(same), func(t mq.Target) bool { return t.Name != target.Name && !slices.Contains(names, t.ManagerName()) }), err
}

// now returns the agent's time for a target: the estate's time if the target is
// simulated, and otherwise the time on this machine.
func (t targetSet) now(ctx context.Context, target mq.Target) (time.Time, error) {
	if clock := t.connections[target.Name].clock; clock != nil {
		now, err := clock(ctx)
		return now, classifyEstateError(err)
	}
	return time.Now(), nil
}

// FindEstate returns the target that name selects, and the directory of its estate. The
// directory is empty unless the target is simulated.
func (s *Service) FindEstate(ctx context.Context, source Source, name string) (mq.Target, string, error) {
	sess, err := s.open(ctx, source.selecting(name), oneTarget|deferRemoteErrors)
	if err != nil {
		return mq.Target{}, "", err
	}
	return sess.target, sess.EstateDir(sess.target), nil
}
