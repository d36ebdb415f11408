package service

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/mqhk/mqhk/agent/internal/editor"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/pluginhost/registry"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/agent/schedule"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
	"github.com/mqhk/mqhk/policies"
)

// Checks returns the validations for [policies.Load]: the schemas of the built-in
// plugins, connections and stores, and the syntax of schedules.
func (s *Service) Checks() policies.Checks {
	schemas := make(map[string]schema.Schema)
	allow := make(map[string]policies.Capabilities)
	traits := make(map[string]policies.PluginTraits)
	for name, builtin := range s.Builtins {
		description := builtin.Plugin.Describe()
		schemas[name] = description.Schema
		allow[name] = builtin.Allow
		_, runsScript := description.Schema.Field(sdk.SettingCommand)
		traits[name] = policies.PluginTraits{
			BacksUp:         description.BacksUp,
			ReportsRecovery: description.ReportsRecovery,
			OnlyZOS:         slices.Equal(description.Platforms, []mq.Platform{mq.ZOS}),
			RunsScript:      runsScript,
		}
	}
	return policies.Checks{
		Cron: func(expression, timezone string) (string, error) {
			_, err := schedule.Parse(expression, timezone)
			return "", err
		},
		Blackouts:   schedule.CheckBlackouts,
		Plugins:     schemas,
		Allow:       allow,
		Traits:      traits,
		Connections: connectionSchemas(),
		Stores:      storeSchemas(),
		Store: func(block policies.Store) error { // for errors that a schema cannot express, such as an invalid command
			_, _, err := newStores(nil, nil, block)
			return err
		},
	}
}

// lockFileDir returns the directory of the plugin lock file. configPath may be a
// directory or a single file.
func lockFileDir(configPath string) string {
	if info, err := os.Stat(configPath); err == nil && !info.IsDir() {
		return filepath.Dir(configPath)
	}
	return configPath
}

// LoadConfig reads the configuration. The default directory may be missing, but
// one named in ConfigPath must exist. It does not read the secrets of notify blocks.
func (s *Service) LoadConfig() (*policies.Configuration, error) { return s.loadConfigWith(s.Checks()) }

// LoadConfigStrictly is like LoadConfig, and also reads the secrets of notify blocks and warns
// of schedules that are probably mistaken, such as a time that daylight saving time skips. It
// reads paths, if there are any.
func (s *Service) LoadConfigStrictly(paths ...string) (*policies.Configuration, error) {
	checks := s.Checks()
	checks.ChannelSecrets = true
	checks.Cron = func(expression, timezone string) (string, error) {
		parsed, err := schedule.Parse(expression, timezone)
		return parsed.Warnings(time.Now()), err
	}
	return s.loadConfigWith(checks, paths...)
}

// loadConfigWith reads paths or, if there are none, the configuration.
func (s *Service) loadConfigWith(checks policies.Checks, paths ...string) (*policies.Configuration, error) {
	if err := s.CheckConfigUser(); err != nil {
		return nil, err
	}
	if path, ok := s.FindConfig(); ok {
		lock, err := registry.ReadLock(lockFileDir(path))
		if err != nil {
			return nil, InvalidError(err)
		}
		checks.Locked = lock.Names()
		for _, plugin := range lock.Plugins {
			if _, isBuiltin := s.Builtins[plugin.Name]; !isBuiltin {
				checks.Traits[plugin.Name] = policies.PluginTraits{BacksUp: plugin.BacksUp, ReportsRecovery: plugin.ReportsRecovery, IsThirdParty: true}
			}
		}
		if len(paths) == 0 {
			paths = []string{path}
		}
	}
	config, err := policies.Load(checks, paths...)
	if err != nil {
		return nil, InvalidError(err)
	}
	if s.Override != nil {
		config.Policies = []policies.Policy{s.Override.Policy}
	}
	s.logWarnings(config.Warnings)
	for _, block := range config.Stores {
		if hasOnlyRecoveryKey(block) {
			s.Log.Warn(`the store's key is also in "encryption_recipients", so it counts as a recovery key, and a restore without the ledger accepts unauthenticated copies; `+
				"see docs/guides/stores.md#if-a-key-is-missing", "store", block.Name)
		}
	}
	return config, nil
}

func (s *Service) logWarnings(warnings policies.Diagnostics) {
	for _, warning := range warnings {
		s.Log.Warn("configuration", "warning", warning.String())
	}
}

// warnUnreadFiles is for [policies.Configuration.UnreadFiles] in the configuration directory.
func (s *Service) warnUnreadFiles(config *policies.Configuration, named []policies.Policy) {
	if path, ok := s.FindConfig(); ok && isDir(path) {
		s.logWarnings(config.UnreadFiles(path, named))
	}
}

// LoadEmergencyConfig loads the configuration for operations that must work even if an
// unrelated part of it is invalid, such as a restore or a hold. If the configuration is
// invalid, the result contains only the valid targets and stores.
func (s *Service) LoadEmergencyConfig() *policies.Configuration {
	config, err := s.LoadConfig()
	if err == nil {
		return config
	}
	if s.Hooks.InvalidConfig != nil {
		s.Hooks.InvalidConfig(err)
	}
	s.Log.Warn("the configuration is invalid; continuing with its valid targets and stores")
	path, _ := s.FindConfig()
	return policies.LoadPartial(s.Checks(), path)
}

// ValidateConfig reads paths, by default the configuration, and has the plugins check their
// tasks. Third-party plugins are those of the first directory among paths, or else those of
// the configuration.
func (s *Service) ValidateConfig(ctx context.Context, paths ...string) (*policies.Configuration, error) {
	scoped := *s
	if i := slices.IndexFunc(paths, isDir); i >= 0 {
		scoped.ConfigPath = paths[i]
	}
	config, err := scoped.LoadConfigStrictly(paths...)
	if err != nil {
		return nil, err
	}
	if len(paths) == 0 {
		scoped.warnUnreadFiles(config, nil)
	}
	for _, dir := range slices.DeleteFunc(slices.Clone(paths), func(path string) bool { return !isDir(path) }) {
		s.logWarnings(config.UnreadFiles(dir, nil))
	}
	plugins, err := scoped.Registry()
	if err != nil || config.Plugins.At.Line > 0 { // errors outside paths do not count
		plugins = scoped.registryFor(config)
	}
	if err := scoped.checkNames(ctx, config); err != nil {
		return nil, err
	}
	return config, s.checkTasks(ctx, plugins, config)
}

// ConfigFingerprint returns a hash of the configuration files and of those --policy
// arguments in policyArgs that name files.
func (s *Service) ConfigFingerprint(policyArgs []string) string {
	paths := policyFiles(policyArgs)
	if path, ok := s.FindConfig(); ok {
		paths = append(paths, path)
	}
	return policies.Fingerprint(paths...)
}

func policyFiles(policyArgs []string) []string {
	return slices.DeleteFunc(slices.Clone(policyArgs), func(arg string) bool { return !policies.IsFile(arg) })
}

// SelectPolicies returns the policies with the given names or in the given files. Without
// names it returns the user's own policies, or the bundled ones if there are none.
func SelectPolicies(config *policies.Configuration, names []string) ([]policies.Policy, error) {
	if len(names) > 0 {
		selected, err := config.Find(names...)
		if err != nil && !errors.As(err, new(policies.Diagnostics)) {
			err = selectionError{err}
		}
		return selected, InvalidError(err)
	}
	if site := SitePolicies(config); len(site) > 0 {
		return site, nil
	}
	return config.Policies, nil
}

// SitePolicies returns the user's own policies: those that are not bundled with mqhk.
func SitePolicies(config *policies.Configuration) []policies.Policy {
	return slices.DeleteFunc(slices.Clone(config.Policies), func(p policies.Policy) bool { return p.Bundled })
}

// tasksOn returns the tasks of the policies that match a target, as they run there.
func tasksOn(target mq.Target, list ...policies.Policy) (tasks []policies.Task) {
	for _, policy := range list {
		for _, task := range policy.Tasks {
			if task.Matches(target) {
				tasks = append(tasks, task.On(target))
			}
		}
	}
	return tasks
}

// retentionConstraints lists the retention rules of all tasks in mode apply on a target, scheduled
// or not. A segment is deleted only if each of them permits it, including tasks outside the
// current run.
func (s *Session) retentionConstraints(target mq.Target) []run.Constraint {
	return constraintsInModeApply(s.knownPolicies(), target)
}

func constraintsInModeApply(list []policies.Policy, target mq.Target) []run.Constraint {
	var constraints []run.Constraint
	for _, policy := range list {
		for _, task := range tasksOn(target, policy) {
			if policy.ModeOf(task) == policies.Apply && task.UsesStrategy() {
				constraints = append(constraints, run.ConstraintOf(policy, task))
			}
		}
	}
	return constraints
}

// bindingWindows returns the tasks in mode plan whose recovery windows every task on the target
// must keep. A task in mode apply for the same log sets them aside, so that a trial does not stop
// the nightly clean-up. But a file that --policy names cannot set a configured window aside: the
// file is for one command, and the site still relies on its configuration.
func (s *Session) bindingWindows(target mq.Target) []run.WindowTask {
	if len(constraintsInModeApply(s.Config.Policies, target)) > 0 {
		return nil
	}
	hasFileInModeApply := len(s.retentionConstraints(target)) > 0
	return slices.DeleteFunc(s.windowTasks(target), func(w run.WindowTask) bool { return w.Length() == 0 || w.Policy.External && hasFileInModeApply })
}

// statedWindow returns the longest recovery window that binds a target.
func (s *Session) statedWindow(target mq.Target) time.Duration {
	window := run.LongestWindow(s.bindingWindows(target)).Length()
	for _, c := range s.retentionConstraints(target) {
		window = max(window, c.Rule.RecoveryWindow)
	}
	return window
}

// configuredWindow implements [run.Config.ConfiguredWindow].
func (s *Session) configuredWindow(target mq.Target) (time.Duration, bool) {
	configured := &Session{Config: s.Config}
	target.RecoveryWindow = 0
	target = configured.withWindows([]mq.Target{target})[0]
	return configured.statedWindow(target), len(configured.windowTasks(target)) > 0
}

// withWindows returns the targets with what the policies say about their recovery windows.
func (s *Session) withWindows(targets []mq.Target) []mq.Target {
	targets = slices.Clone(targets)
	for i, target := range targets {
		tasks := s.windowTasks(target)
		targets[i].RecoveryWindow = run.LongestWindow(tasks).Length()
		targets[i].LacksWindow = len(tasks) == 0 && target.Platform != mq.ZOS
	}
	return targets
}

// windowTasks returns the tasks on a target that state a recovery window, whatever their mode.
func (s *Session) windowTasks(target mq.Target) []run.WindowTask {
	var list []run.WindowTask
	for _, policy := range s.knownPolicies() {
		for _, task := range tasksOn(target, policy) {
			w := run.WindowTask{Policy: policy, Task: task}
			isListed := slices.ContainsFunc(list, w.Is)
			if task.HasWindow && !isListed {
				list = append(list, w)
			}
		}
	}
	return list
}

// Objection returns why an agent must not apply a task now, or "": another policy or another instance
// of the queue manager has a blackout, or the task is a prune and all copies must stay.
func (s *Session) Objection(ctx context.Context, policy string, task policies.Task, prune *policies.StoreTask, target mq.Target, now time.Time) (string, error) {
	peers, err := s.peersWithPolicies(ctx, target)
	if err != nil {
		return "", err
	}
	if prune != nil {
		if why := s.whyAllCopiesStay(ctx, target, prune.Store); why != "" {
			return why, nil
		}
	}
	instances := append([]mq.Target{target}, peers...)
	for _, other := range s.knownPolicies() {
		if other.Name == policy {
			continue // the task's own schedule decides
		}
		for _, instance := range instances {
			if why := other.Objection(task, prune, instance, now); why != "" {
				return why, nil
			}
		}
	}
	return "", nil
}

// DescribeSite returns the lines of [editor.Editor.DescribeSite]. It opens the ledger only for a target block.
func (s *Service) DescribeSite(ctx context.Context, config *policies.Configuration, only *mq.Target) string {
	var l *ledger.Ledger
	open := sync.OnceFunc(func() { l = s.openOptionalLedger(ctx) })
	sameLog := func(target string) []string {
		open()
		if l == nil {
			return nil
		}
		names, err := l.SameLog(ctx, target)
		if err != nil {
			s.Log.Warn("cannot look for other instances", "target", target, "err", err)
		}
		return slices.DeleteFunc(names, func(name string) bool {
			watch, _ := l.Watch(ctx, name) // SameLog has just read it
			return watch.Retired != nil
		})
	}
	e := editor.Editor{Config: config, HasOtherHosts: config.Ledger.IsShared()}
	instructions := e.DescribeSite(only, sameLog)
	s.CloseLedger(l)
	if len(instructions) == 0 {
		return ""
	}
	return instructions.String() + "\n"
}

func (s *Session) editor() editor.Editor {
	external := slices.DeleteFunc(slices.Clone(s.wholeSession().Policies), func(p policies.Policy) bool { return !p.External })
	return editor.Editor{Config: s.Config, External: external, HasOtherHosts: s.Config.Ledger.IsShared() || len(s.targets.onOtherHosts) > 0}
}

// knownPolicies returns the policies of the configuration, and those in the files that
// --policy names. A policy may occur twice.
func (s *Session) knownPolicies() []policies.Policy {
	return slices.Concat(s.Config.Policies, s.wholeSession().Policies)
}
