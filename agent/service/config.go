package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/daemon/schedule"
	"github.com/mqhk/mqhk/agent/pluginhost/registry"
	"github.com/mqhk/mqhk/policies"
)

// Checks returns the validations for [policies.Load]: the schemas of the built-in
// plugins, connections and stores, and the syntax of schedules.
func (s *Service) Checks() policies.Checks {
	allow := make(map[string]policies.Capabilities)
	for name, builtin := range s.Builtins {
		allow[name] = builtin.Allow
	}
	return policies.Checks{
		Cron: func(expression, timezone string) (string, error) {
			_, err := schedule.Parse(expression, timezone)
			return "", err
		},
		Blackouts:   checkBlackouts,
		Plugins:     s.Builtins.Schemas(),
		Allow:       allow,
		Connections: connectionSchemas(),
		Stores:      storeSchemas(),
		Store:       checkStore,
	}
}

// validationChecks is like Checks, but also reads the secrets of notify blocks, and warns
// of schedules that are probably mistaken, such as a time that daylight saving time skips.
func (s *Service) validationChecks() policies.Checks {
	checks := s.Checks()
	checks.ChannelSecrets = true
	checks.Cron = func(expression, timezone string) (string, error) {
		parsed, err := schedule.Parse(expression, timezone)
		return parsed.Warnings(time.Now()), err
	}
	return checks
}

// DefaultConfigDir is the configuration directory that is looked for in the working
// directory.
const DefaultConfigDir = "mqhk.d"

// FindConfig returns s.ConfigPath or s.DefaultConfig if one is set, or else the first default configuration
// directory that exists.
func (s *Service) FindConfig() (path string, found bool) {
	if path := cmp.Or(s.ConfigPath, s.DefaultConfig); path != "" {
		return path, true
	}
	candidates := []string{DefaultConfigDir}
	if home, err := os.UserConfigDir(); err == nil {
		candidates = append(candidates, filepath.Join(home, "mqhk"))
	}
	for _, dir := range candidates {
		if info, err := os.Stat(dir); err == nil && info.IsDir() {
			return dir, true
		} else if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return dir, true // loading it reports the error
		}
	}
	return "", false
}

// LoadConfig reads the configuration. The default directory may be missing, but
// one named in ConfigPath must exist. It does not read the secrets of notify blocks.
func (s *Service) LoadConfig() (*policies.Configuration, error) { return s.loadConfigWith(s.Checks()) }

// LoadConfigWithChannelSecrets is like LoadConfig, for a caller that sends notifications.
func (s *Service) LoadConfigWithChannelSecrets() (*policies.Configuration, error) {
	checks := s.Checks()
	checks.ChannelSecrets = true
	return s.loadConfigWith(checks)
}

func (s *Service) loadConfigWith(checks policies.Checks) (*policies.Configuration, error) {
	var paths []string
	if path, ok := s.FindConfig(); ok {
		paths = []string{path}
		var err error
		if checks, err = withLockedPlugins(checks, lockFileDir(path)); err != nil {
			return nil, err
		}
	}
	config, err := policies.Load(checks, paths...)
	if err != nil {
		return nil, InvalidError(err)
	}
	if s.Override != nil {
		config.Policies = []policies.Policy{s.Override.Policy}
	}
	for _, warning := range config.Warnings {
		s.Log.Warn("configuration", "warning", warning.String())
	}
	return config, nil
}

// loadEmergencyConfig loads the configuration for operations that must work even if an
// unrelated part of it is invalid, such as a restore or a hold. If the configuration is
// invalid, the result contains only the valid targets and stores.
func (s *Service) loadEmergencyConfig() *policies.Configuration {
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

// ConfigFingerprint returns a hash of the configuration files and of those --policy
// arguments in policyArgs that name files.
func (s *Service) ConfigFingerprint(policyArgs []string) string {
	paths := slices.DeleteFunc(slices.Clone(policyArgs), func(arg string) bool { return !policies.IsFile(arg) })
	if path, ok := s.FindConfig(); ok {
		paths = append(paths, path)
	}
	return policies.Fingerprint(paths...)
}

// SelectPolicies returns the policies with the given names or in the given files. Without
// names it returns the user's own policies, or those bundled with mqhk if there are none.
func SelectPolicies(config *policies.Configuration, names []string) ([]policies.Policy, error) {
	if len(names) > 0 {
		selected, err := config.Find(names...)
		if err != nil {
			return nil, InvalidError(err)
		}
		return selected, nil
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

// ValidateConfig reads the configuration and has the plugins check their tasks.
func (s *Service) ValidateConfig(ctx context.Context) (*policies.Configuration, error) {
	config, err := s.loadConfigWith(s.validationChecks())
	if err != nil {
		return nil, err
	}
	return config, s.checkTasks(ctx, s.registryFor(config), config)
}

// ValidateFiles is like ValidateConfig, but for the given files and directories.
// Third-party plugins are looked up in the first directory among paths, or else in the
// configuration directory. If the files can be parsed, ValidateFiles returns the
// configuration even together with an error, so that the caller can show its warnings.
func (s *Service) ValidateFiles(ctx context.Context, paths []string) (*policies.Configuration, error) {
	dir := s.configDirAmong(paths)
	checks, err := withLockedPlugins(s.validationChecks(), dir)
	if err != nil {
		return nil, err
	}
	config, err := policies.Load(checks, paths...)
	if err != nil {
		return nil, InvalidError(err)
	}
	pluginRegistry := &registry.Registry{Builtins: s.Builtins.Names(), Config: dir, Settings: config.Plugins}
	if dir != "" {
		// Command is the start of the commands that error messages suggest.
		pluginRegistry.Command = []string{"mqhk", "--config", dir}
	}
	// If paths have no plugin settings of their own (the settings then have no source
	// line), use those in dir.
	if pluginRegistry.Settings.At.Line == 0 && dir != "" {
		// Errors in dir are ignored, because only paths are being validated.
		if dirConfig, err := policies.Load(policies.Checks{}, dir); err == nil {
			pluginRegistry.Settings = dirConfig.Plugins
		}
	}
	return config, s.checkTasks(ctx, pluginRegistry, config)
}

// configDirAmong returns the first directory among paths, or else the
// configuration directory, or "" if there is none.
func (s *Service) configDirAmong(paths []string) string {
	for _, path := range paths {
		if info, err := os.Stat(path); err == nil && info.IsDir() {
			return path
		}
	}
	path, _ := s.FindConfig()
	return lockFileDir(path)
}

// withLockedPlugins adds to checks the names of the third-party plugins that are listed
// in the plugin lock file in dir. The lock file records the hash of each approved plugin.
func withLockedPlugins(checks policies.Checks, dir string) (policies.Checks, error) {
	if dir == "" {
		return checks, nil
	}
	lock, err := registry.ReadLock(dir)
	if err != nil {
		return checks, InvalidError(err)
	}
	checks.Locked = lock.Names()
	return checks, nil
}

// lockFileDir returns the directory of the plugin lock file. configPath may be a
// directory or a single file.
func lockFileDir(configPath string) string {
	if info, err := os.Stat(configPath); err == nil && !info.IsDir() {
		return filepath.Dir(configPath)
	}
	return configPath
}

// checkBlackouts returns an error if every run of s is in a recurring blackout window. It
// ignores an invalid cron expression or time zone.
func checkBlackouts(s policies.Schedule) error {
	s.Blackouts = slices.DeleteFunc(slices.Clone(s.Blackouts), func(b policies.Blackout) bool { return !b.Recurs() })
	parsed, _ := schedule.Parse(s.Cron, s.Timezone)
	// With a fixed start, a file is valid or invalid regardless of the date.
	after := time.Date(2026, time.January, 1, 0, 0, 0, 0, time.UTC)
	const maxRuns = 20_000 // more than the minutes in a week, after which recurring windows repeat
	var window policies.Blackout
	for range maxRuns {
		occurrence, ok := parsed.Next(after)
		if !ok {
			break
		}
		after = occurrence.At
		// A run that leaves its window only when the clock skips its time does not count.
		if !strings.HasPrefix(occurrence.Key, after.Format("2006-01-02T15:04")) {
			continue
		}
		if window, ok = s.BlackoutAt(after); !ok {
			return nil
		}
	}
	if !window.Recurs() {
		return nil
	}
	return fmt.Errorf("every run of cron = %q is in a blackout window, such as %s; change cron or the window", s.Cron, window)
}

// LoadConfigStrictly is like LoadConfigWithChannelSecrets, and also warns of schedules that are probably mistaken.
func (s *Service) LoadConfigStrictly() (*policies.Configuration, error) {
	return s.loadConfigWith(s.validationChecks())
}
