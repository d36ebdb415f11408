package policies

import (
	"errors"
	"slices"
)

// LoadPartial returns the valid targets, stores and channels of a configuration that may have
// errors, and no policies. It is for emergency commands and for alarms, and must not be used to
// decide what to delete.
func LoadPartial(checks Checks, paths ...string) *Configuration {
	return readAll(checks, paths).partial()
}

// LoadPartialForAgent is like [LoadPartial], but also leaves out the targets that conflict with
// another block. For example, a local connection without a host is an error only beside a shared
// ledger. An agent would record its own machine in that ledger as the target's.
func LoadPartialForAgent(checks Checks, paths ...string) *Configuration {
	r := readAll(checks, paths)
	hasError := func(at Position) bool {
		return slices.ContainsFunc(*r.diags, func(d Diagnostic) bool {
			return !d.Warning && d.File == at.File && d.Line == at.Line && d.Column == at.Column
		})
	}
	c := r.partial()
	c.Targets = slices.DeleteFunc(c.Targets, func(t Target) bool {
		return hasError(t.At) || t.Connection != nil && hasError(t.Connection.At)
	})
	return c
}

func (r *reader) partial() *Configuration {
	validStoreCount := len(r.validStores)
	c := &Configuration{
		checks:       r.checks,
		IsPartial:    true,
		Targets:      uniquelyNamed(r.validTargets, func(t Target) string { return t.Name }),
		Stores:       uniquelyNamed(r.validStores, func(s Store) string { return s.Name }),
		Inputs:       r.config.Inputs,
		OmittedStore: r.omittedStore,
	}
	if c.OmittedStore == nil && len(c.Stores) < validStoreCount {
		c.OmittedStore = errors.New("two stores have the same name")
	}
	for _, channel := range r.validChannels {
		// Of two channels with one name, the first is better than none.
		if !slices.ContainsFunc(c.Channels, func(other Channel) bool { return other.Name == channel.Name }) {
			c.Channels = append(c.Channels, channel)
		}
	}
	return c
}

// uniquelyNamed returns the items whose names occur only once.
func uniquelyNamed[T any](items []T, name func(T) string) []T {
	count := make(map[string]int)
	for _, item := range items {
		count[name(item)]++
	}
	return slices.DeleteFunc(items, func(item T) bool { return count[name(item)] > 1 })
}

// OnlyUnreadableFiles reports whether each error is about a whole file or directory that was
// not read, and none is about the text of a file.
func (diags Diagnostics) OnlyUnreadableFiles() bool {
	return !slices.ContainsFunc(diags, func(d Diagnostic) bool { return !d.Warning && d.Line > 0 })
}
