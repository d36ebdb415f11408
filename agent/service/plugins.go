package service

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/mqhk/mqhk/agent/pluginhost"
	"github.com/mqhk/mqhk/agent/pluginhost/registry"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/internal/repeat"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

// Builtin is a plugin that is compiled into the program.
type Builtin struct {
	Plugin sdk.Plugin

	// Allow is what the plugin may do in a task that has no allow list.
	Allow policies.Capabilities

	// InMemory makes runs serve the plugin in this process. Only tests set it.
	InMemory bool
}

// Builtins maps names to built-in plugins.
type Builtins map[string]Builtin

// Names returns the names in sorted order.
func (b Builtins) Names() []string { return slices.Sorted(maps.Keys(b)) }

// Registry returns the available plugins. It checks only the syntax of the configuration,
// so it works even if a task names a third-party plugin that is not yet in the plugin
// lock file (the list of approved plugins and their hashes).
func (s *Service) Registry() (*registry.Registry, error) {
	config, err := s.loadUnchecked()
	if err != nil {
		return nil, err
	}
	return s.registryFor(config), nil
}

// Scripts returns the scripts that the tasks of the configuration run, sorted by name.
func (s *Service) Scripts() ([]registry.Entry, error) {
	config, err := s.loadUnchecked()
	if err != nil {
		return nil, err
	}
	plugins := s.registryFor(config)
	var list []registry.Entry
	for _, name := range scriptNames(config.Policies) {
		list = append(list, plugins.InspectScript(name))
	}
	return list, nil
}

func scriptNames(list []policies.Policy) []string {
	var names []string
	for _, policy := range list {
		for _, task := range policy.Tasks {
			if name, ok := task.Script(); ok {
				names = append(names, name)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func (s *Service) loadUnchecked() (*policies.Configuration, error) {
	if err := s.CheckConfigUser(); err != nil {
		return nil, err
	}
	var paths []string
	if path, ok := s.FindConfig(); ok {
		paths = []string{path}
	}
	known := s.Checks()
	config, err := policies.Load(policies.Checks{Allow: known.Allow, Traits: known.Traits}, paths...)
	return config, InvalidError(err)
}

func (s *Service) registryFor(config *policies.Configuration) *registry.Registry {
	if s.Override != nil {
		return s.Override.Plugins
	}
	pluginRegistry := &registry.Registry{Builtins: s.Builtins.Names(), Settings: config.Plugins}
	pluginRegistry.Private = func() []registry.PrivatePath { return s.privatePaths(config) }
	if path, ok := s.FindConfig(); ok {
		pluginRegistry.Config = lockFileDir(path)
	}
	if s.ConfigPath != "" {
		pluginRegistry.Command = []string{"mqhk", "--config", s.ConfigPath}
	}
	return pluginRegistry
}

// checkTasks has the plugins validate their tasks, as a run does before its first query.
// The built-in plugins are called directly.
func (s *Service) checkTasks(ctx context.Context, plugins *registry.Registry, config *policies.Configuration) error {
	var diagnostics policies.Diagnostics
	for _, policy := range config.Policies {
		for _, task := range policy.Tasks {
			found := s.Builtins[task.Plugin].check(ctx, task, config.TargetsOf(task))
			diagnostics = append(diagnostics, policies.LocateDiagnostics(task, found)...)
		}
	}
	if len(diagnostics) > 0 {
		return InvalidError(diagnostics)
	}
	s.warnOfUnencryptedStores(config)
	for _, name := range scriptNames(config.Policies) { // like a plugin, it need not be installed where policies are written
		if _, err := plugins.Program(name); err != nil {
			s.Log.Warn("the script cannot run on this machine", "script", name, "err", err)
		}
	}
	return s.checkThirdPartyTasks(ctx, plugins, config.Policies)
}

// check returns the distinct errors of a task on its targets that a schema cannot express.
func (b Builtin) check(ctx context.Context, task policies.Task, targets []policies.Target) []policies.PluginDiagnostic {
	checker, ok := b.Plugin.(sdk.Checker)
	if !ok {
		return nil
	}
	settings, _ := policies.DecodeConfig(task.Config, b.Plugin.Describe().Schema) // policies.Load has checked them
	if len(targets) == 0 {
		targets = []policies.Target{{}}
	}
	var found []sdk.Diagnostic
	for _, target := range targets {
		request := sdk.Request{Round: 1, Target: target.Target, Config: settings, Retention: task.RetentionRule(), Store: task.Store}
		found = append(found, checker.Check(ctx, request)...)
	}
	return repeat.Distinct(found, func(d sdk.Diagnostic) policies.PluginDiagnostic { return policies.PluginDiagnostic(d) })
}

// checkThirdPartyTasks validates config blocks against the schemas of third-party plugins. A
// plugin that cannot be started causes only a warning, because it need not be installed on
// the machine where policies are written.
func (s *Service) checkThirdPartyTasks(ctx context.Context, plugins *registry.Registry, selected []policies.Policy) error {
	tasks := make(map[string][]policies.Task) // by plugin
	for _, policy := range selected {
		for _, task := range policy.Tasks {
			if !slices.Contains(plugins.Builtins, task.Plugin) {
				tasks[task.Plugin] = append(tasks[task.Plugin], task)
			}
		}
	}
	var diagnostics policies.Diagnostics
	for _, name := range slices.Sorted(maps.Keys(tasks)) {
		process, err := plugins.Start(ctx, name, s.Log.Handler())
		if err != nil {
			s.Log.Warn("cannot validate plugin settings", "plugin", name, "err", err)
			continue
		}
		_ = process.Stop() // only the description is needed
		for _, task := range tasks[name] {
			_, err := policies.DecodeConfig(task.Config, process.Describe().Schema)
			if found, ok := errors.AsType[policies.Diagnostics](err); ok {
				diagnostics = append(diagnostics, found...)
			}
		}
	}
	if len(diagnostics) > 0 {
		return InvalidError(diagnostics)
	}
	return ctx.Err()
}

// pluginStarter starts the plugins of a run, both built-in and third-party.
type pluginStarter struct{ *Session }

// Start implements [run.Plugins].
func (s pluginStarter) Start(ctx context.Context, name string) (run.Plugin, error) {
	plugins := s.registryFor(s.Config)
	if builtin := s.Builtins[name]; builtin.InMemory {
		return pluginhost.StartInMemory(ctx, builtin.Plugin, plugins.HostSettings(s.Log.Handler()))
	}
	return plugins.Start(ctx, name, s.Log.Handler())
}
