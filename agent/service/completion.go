package service

import (
	"context"
	"slices"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/transcript"
	"github.com/mqhk/mqhk/policies"
)

// Completer lists what a shell can offer for a command line. It connects to no target or store, and
// creates no ledger. It reports no error, but leaves out what it cannot read.
type Completer struct {
	service *Service
	source  Source
	config  *policies.Configuration // only the valid targets, stores and channels
}

// Completer reads the configuration for a command with the given source.
func (s *Service) Completer(source Source) Completer {
	scoped := *s
	scoped.ignoreSimulatorState = source.Transcript != ""
	c := Completer{service: &scoped, source: source, config: &policies.Configuration{}}
	if path, found := s.FindConfig(); found && s.CheckConfigUser() == nil {
		c.config = policies.LoadPartial(s.Checks(), path)
	}
	return c
}

// Targets returns the targets that the command can select.
func (c Completer) Targets(ctx context.Context) []mq.Target {
	var targets []mq.Target
	switch {
	case c.source.Transcript != "":
		if recorded, err := transcript.Open(c.source.Transcript); err == nil {
			targets = recorded.Targets()
		}
	case c.source.Estate != "":
		targets, _, _ = estateTargets(ctx, c.config, c.source.Estate)
	default:
		for _, t := range c.config.Targets {
			if t.Connection != nil {
				targets = append(targets, t.Target)
			}
		}
	}
	return targets
}

// Policies returns the names of the policies. If the configuration is invalid, the bundled ones remain.
func (c Completer) Policies() []string {
	config, err := c.service.LoadConfig()
	if err != nil {
		return policies.Names(policies.Bundled(c.service.Checks()))
	}
	return policies.Names(config.Policies)
}

// Stores returns the names of the stores.
func (c Completer) Stores() []string {
	var names []string
	for _, store := range c.config.Stores {
		names = append(names, store.Name)
	}
	return names
}

// Holds returns the holds that have not been lifted, also those of targets that only the ledger knows.
func (c Completer) Holds(ctx context.Context) []ledger.Hold {
	holds, _ := readLedger(ctx, c.service, func(l *ledger.Ledger) ([]ledger.Hold, error) {
		names, err := l.TargetsWithRuns(ctx)
		if err != nil {
			return nil, err
		}
		for _, t := range c.Targets(ctx) {
			names = appendNew(names, t.Name)
		}
		return readEach(ctx, slices.DeleteFunc(names, func(name string) bool { return name == "" }), l.Holds)
	})
	return holds
}

// Notes returns the active notes on the log of the target that a pattern selects, and on its members.
func (c Completer) Notes(ctx context.Context, pattern string) []ledger.Note {
	names := []string{withoutPlatform(pattern)} // only the ledger may know it
	if matched := matchTargets(c.Targets(ctx), pattern); len(matched) == 1 {
		names = append([]string{matched[0].Name}, matched[0].Members...)
	}
	notes, _ := readLedger(ctx, c.service, func(l *ledger.Ledger) ([]ledger.Note, error) {
		return readEach(ctx, slices.Compact(names), func(ctx context.Context, name string, _ ...string) ([]ledger.Note, error) {
			return operation.Env{Ledger: l}.Notes(ctx, name)
		})
	})
	return notes
}
