package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/pluginhost"
	"github.com/mqhk/mqhk/agent/pluginhost/registry"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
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

// Schemas returns the schema of each plugin's config block.
func (b Builtins) Schemas() map[string]schema.Schema {
	schemas := make(map[string]schema.Schema)
	for name, builtin := range b {
		schemas[name] = builtin.Plugin.Describe().Schema
	}
	return schemas
}

// Registry returns the available plugins. It checks only the syntax of the configuration,
// so it works even if a task names a third-party plugin that is not yet in the plugin
// lock file (the list of approved plugins and their hashes).
func (s *Service) Registry() (*registry.Registry, error) {
	var paths []string
	if path, ok := s.FindConfig(); ok {
		paths = []string{path}
	}
	config, err := policies.Load(policies.Checks{}, paths...)
	if err != nil {
		return nil, InvalidError(err)
	}
	return s.registryFor(config), nil
}

func (s *Service) registryFor(config *policies.Configuration) *registry.Registry {
	if s.Override != nil {
		return s.Override.Plugins
	}
	pluginRegistry := &registry.Registry{Builtins: s.Builtins.Names(), Settings: config.Plugins}
	if path, ok := s.FindConfig(); ok {
		pluginRegistry.Config = lockFileDir(path)
	}
	if s.ConfigPath != "" {
		pluginRegistry.Command = []string{"mqhk", "--config", s.ConfigPath}
	}
	return pluginRegistry
}

// DescribePlugin starts a plugin and returns its description and the SHA-256 hash of its
// executable. A third-party plugin must be listed in the plugin lock file.
func (s *Service) DescribePlugin(ctx context.Context, pluginRegistry *registry.Registry, name string) (sdk.Description, string, error) {
	process, err := pluginRegistry.Start(ctx, name, s.Log.Handler())
	if err != nil {
		if names := pluginRegistry.Names(); !slices.Contains(names, name) {
			return sdk.Description{}, "", InvalidErrorf("unknown plugin %q; available plugins: %s", name, strings.Join(names, ", "))
		}
		return sdk.Description{}, "", PluginError(name, err)
	}
	description, hash := process.Describe(), process.SHA256()
	if err := process.Stop(); err != nil { //nolint:contextcheck // it must stop even if ctx is canceled
		s.Log.Warn("plugin did not stop cleanly", "plugin", name, "err", err)
	}
	return description, hash, nil
}

// PluginError classifies an error from starting a plugin or adding it to the lock file.
// An error in the lock file itself has kind Invalid; any other has kind PluginFailed.
func PluginError(name string, err error) error {
	if errors.As(err, new(policies.Diagnostics)) {
		return InvalidError(err)
	}
	return &Error{PluginFailed, fmt.Errorf("plugin %s: %w", name, err)}
}

// checkTasks has the plugins validate their tasks, as a run does before its first
// query.
func (s *Service) checkTasks(ctx context.Context, pluginRegistry *registry.Registry, config *policies.Configuration) error {
	diagnostics := s.checkBuiltinTasks(ctx, config)
	err := s.checkThirdPartyTasks(ctx, pluginRegistry, config.Policies)
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case len(diagnostics) > 0:
		return InvalidError(diagnostics)
	}
	return err
}

// checkBuiltinTasks has the built-in plugins check their tasks for errors that a schema
// cannot express. The plugins are called directly, not as child processes.
func (s *Service) checkBuiltinTasks(ctx context.Context, config *policies.Configuration) policies.Diagnostics {
	var diagnostics policies.Diagnostics
	for _, policy := range config.Policies {
		for _, task := range policy.Tasks {
			plugin := s.Builtins[task.Plugin].Plugin
			checker, ok := plugin.(sdk.Checker)
			if !ok {
				continue
			}
			settings, err := policies.DecodeConfig(task.Config, plugin.Describe().Schema)
			if err != nil {
				continue // already reported by policies.Load
			}
			request := sdk.Request{Task: policy.Name + "/" + task.Name, Round: 1, Config: settings, Retention: task.RetentionRule(), Store: task.Store}
			diagnostics = append(diagnostics, policies.LocateDiagnostics(task, checkOnTargets(ctx, checker, request, config.TargetsOf(task)))...)
		}
	}
	return diagnostics
}

// checkOnTargets checks request for each target, or once without a target if there
// are none. It removes duplicate diagnostics.
func checkOnTargets(ctx context.Context, checker sdk.Checker, request sdk.Request, targets []policies.Target) []policies.PluginDiagnostic {
	if len(targets) == 0 {
		targets = []policies.Target{{}}
	}
	var diagnostics []policies.PluginDiagnostic
	for _, target := range targets {
		request.Target = target.Target
		for _, d := range checker.Check(ctx, request) {
			diagnostics = append(diagnostics, policies.PluginDiagnostic{Path: d.Path, Text: d.Text})
		}
	}
	slices.SortFunc(diagnostics, func(a, b policies.PluginDiagnostic) int {
		return cmp.Or(cmp.Compare(a.Path, b.Path), cmp.Compare(a.Text, b.Text))
	})
	return slices.Compact(diagnostics)
}

// checkThirdPartyTasks validates the config blocks of tasks that use third-party plugins.
// It starts each plugin to get its schema. A plugin that cannot be started causes only a
// warning, because it need not be installed on the machine where policies are written.
func (s *Service) checkThirdPartyTasks(ctx context.Context, pluginRegistry *registry.Registry, selected []policies.Policy) error {
	schemas := make(map[string]*schema.Schema) // nil if the plugin is unavailable
	var diagnostics policies.Diagnostics
	for _, policy := range selected {
		for _, task := range policy.Tasks {
			if slices.Contains(pluginRegistry.Builtins, task.Plugin) {
				continue // already checked by policies.Load
			}
			pluginSchema, cached := schemas[task.Plugin]
			if !cached {
				pluginSchema = s.pluginSchema(ctx, pluginRegistry, task.Plugin)
				schemas[task.Plugin] = pluginSchema
			}
			if pluginSchema == nil {
				continue
			}
			var found policies.Diagnostics
			if _, err := policies.DecodeConfig(task.Config, *pluginSchema); errors.As(err, &found) {
				diagnostics = append(diagnostics, found...)
			} else if err != nil {
				return failedError(fmt.Errorf("checking task %s of policy %s: %w", task.Name, policy.Name, err))
			}
		}
	}
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case len(diagnostics) > 0:
		return InvalidError(diagnostics)
	}
	return nil
}

// pluginSchema returns a plugin's schema, or nil if the plugin cannot be started.
func (s *Service) pluginSchema(ctx context.Context, pluginRegistry *registry.Registry, name string) *schema.Schema {
	description, _, err := s.DescribePlugin(ctx, pluginRegistry, name)
	if err != nil {
		s.Log.Warn("cannot validate plugin settings", "plugin", name, "err", err)
		return nil
	}
	return &description.Schema
}

// pluginStarter starts the plugins of a run, both built-in and third-party.
type pluginStarter struct {
	builtins Builtins
	registry *registry.Registry
	log      slog.Handler
}

// Start starts the named plugin.
func (s pluginStarter) Start(ctx context.Context, name string) (_ run.Plugin, err error) {
	var process *pluginhost.Process
	if builtin := s.builtins[name]; builtin.InMemory {
		process, err = pluginhost.StartInMemory(ctx, builtin.Plugin, s.registry.HostSettings(s.log))
	} else {
		process, err = s.registry.Start(ctx, name, s.log)
	}
	if err != nil {
		return nil, err
	}
	return runningPlugin{process, s.log}, nil
}

// runningPlugin adapts a plugin process to [run.Plugin]. It forwards the plugin's
// log records and progress.
type runningPlugin struct {
	*pluginhost.Process
	log slog.Handler
}

// Plan implements [run.Plugin].
func (p runningPlugin) Plan(ctx context.Context, request sdk.Request, querier mq.Querier, progress func(string)) (sdk.Plan, error) {
	return p.Process.Plan(ctx, request, querier, p.events(progress))
}

// Confirm implements [run.Plugin].
func (p runningPlugin) Confirm(ctx context.Context, action sdk.Action, querier mq.Querier, progress func(string)) (sdk.Result, error) {
	return p.Process.Confirm(ctx, action, querier, p.events(progress))
}

// Perform implements [run.Plugin].
func (p runningPlugin) Perform(ctx context.Context, action sdk.Action, querier mq.Querier,
	execute func(context.Context, sdk.Command) (mq.Response, error), progress func(string)) (sdk.Result, error) {
	return p.Process.Perform(ctx, action, querier, execute, p.events(progress))
}

func (p runningPlugin) events(progress func(string)) pluginhost.Events {
	return pluginhost.Events{Log: p.log, Progress: func(_, _ int64, step string) { progress(step) }}
}
