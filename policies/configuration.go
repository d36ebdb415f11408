package policies

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/mq"
)

// Configuration holds the contents of a set of files plus the bundled policies. It is not
// modified after Load.
type Configuration struct {
	Policies []Policy  // policies from the files, sorted by name, then the bundled ones that they do not replace; with all variants
	Targets  []Target  // sorted by platform and name
	Stores   []Store   // sorted by name
	Channels []Channel // the notify blocks, in file order
	Plugins  PluginSettings
	Ledger   Ledger
	Warnings Diagnostics
	// Inputs are the files that the configuration names, and StoreInputs the secrets of stores among them.
	Inputs, StoreInputs Inputs
	// Files are the paths of the configuration's own files, and SecretFiles those of the keys and
	// passwords that it names.
	Files, SecretFiles []string
	// IsPartial is set by [LoadPartial]. What such a configuration lacks may still be in the files.
	IsPartial bool
	// OmittedStore is set by [LoadPartial] if Stores may be incomplete, and says why.
	OmittedStore error

	checks Checks
	blocks []*block // at the top level
}

// addBundled adds the bundled policies and records the warnings. A policy from a file
// replaces a bundled policy of the same name, so users can customise a policy without
// changing the commands that name it. Policy.Bundled and Policy.At show where a policy
// came from.
func (c *Configuration) addBundled(warnings Diagnostics) {
	for _, p := range Bundled(c.checks) {
		if _, replaced := c.Policy(p.Name); !replaced {
			c.Policies = append(c.Policies, p)
		}
	}
	c.Warnings = warnings
}

// sort orders the policies, targets and stores by name. Equal names keep their file
// order.
func (c *Configuration) sort() {
	slices.SortStableFunc(c.Policies, func(a, b Policy) int { return cmp.Compare(a.Name, b.Name) })
	slices.SortStableFunc(c.Targets, func(a, b Target) int { return cmp.Compare(a.String(), b.String()) })
	slices.SortStableFunc(c.Stores, func(a, b Store) int { return cmp.Compare(a.Name, b.Name) })
}

// Policy finds a policy by name, and returns its first variant.
func (c *Configuration) Policy(name string) (Policy, bool) {
	return findFirst(c.Policies, func(p Policy) bool { return p.Name == name })
}

// Target finds a target by name.
func (c *Configuration) Target(name string) (Target, bool) {
	return findFirst(c.Targets, func(t Target) bool { return t.Name == name })
}

// Store finds a store by name. The store that a task names may not exist: bundled
// policies name the store "vault" whether or not it is defined.
func (c *Configuration) Store(name string) (Store, bool) {
	return findFirst(c.Stores, func(s Store) bool { return s.Name == name })
}

// mapSlice returns f of each element, or nil if there is none.
func mapSlice[T, U any](all []T, f func(T) U) (mapped []U) {
	for _, element := range all {
		mapped = append(mapped, f(element))
	}
	return mapped
}

func findFirst[T any](all []T, match func(T) bool) (T, bool) {
	if i := slices.IndexFunc(all, match); i >= 0 {
		return all[i], true
	}
	var zero T
	return zero, false
}

// RecoveryWindowOf returns the longest recovery window that the site's policies give a target, in
// either mode. isStated is false if none of them has a recovery_window for it, not even "0s".
func (c *Configuration) RecoveryWindowOf(target mq.Target) (longest time.Duration, isStated bool) {
	for _, p := range c.Policies {
		for _, t := range p.Tasks {
			// A configuration without targets has only the names in its target blocks.
			isOnTarget := t.Selects(target) || target.Platform == "" && p.Target == target.Name && !t.IsZOSOnly()
			if t.HasWindow && isOnTarget {
				longest = max(longest, t.RecoveryWindow)
				isStated = true
			}
		}
	}
	return longest, isStated
}

// TargetsOf returns the targets that match the task's patterns.
func (c *Configuration) TargetsOf(t Task) []Target {
	var matching []Target
	for i := range c.Targets {
		if t.Matches(c.Targets[i].Target) {
			matching = append(matching, c.Targets[i])
		}
	}
	return matching
}

// Find resolves --policy NAME|FILE arguments to policies with all their variants, without duplicates. An argument
// that contains a path separator or ends in .hcl is a file and selects all policies in
// it; any other is a policy name. A file outside the configuration may contain only
// policies.
func (c *Configuration) Find(args ...string) ([]Policy, error) {
	var found []Policy
	add := func(p Policy) {
		if !slices.ContainsFunc(found, func(q Policy) bool { return q.Name == p.Name && q.At.File == p.At.File && q.Target == p.Target }) {
			found = append(found, p)
		}
	}
	for _, arg := range args {
		if IsFile(arg) {
			policies, err := c.fromFile(arg)
			if err != nil {
				return nil, err
			}
			for _, p := range policies {
				add(p)
			}
			continue
		}
		if _, ok := c.Policy(arg); !ok {
			return nil, fmt.Errorf("unknown policy %q; %s", arg, suggest(arg, Names(c.Policies)))
		}
		for _, p := range c.Policies {
			if p.Name == arg {
				add(p)
			}
		}
	}
	return found, nil
}

// Names returns the name of each policy in a list, once for all its variants.
func Names(list []Policy) []string {
	return mapSlice(Variants(list), func(variants []Policy) string { return variants[0].Name })
}

// IsFile reports whether [Configuration.Find] treats arg as a file name.
func IsFile(arg string) bool {
	return strings.HasSuffix(arg, ".hcl") || strings.ContainsAny(arg, `/`+string(os.PathSeparator))
}

// fromFile returns the policies in a file, loading it unless it is part of the
// configuration.
func (c *Configuration) fromFile(path string) ([]Policy, error) {
	if loaded := c.loadedFrom(path); len(loaded) > 0 {
		return loaded, nil
	}
	checks := c.checks
	checks.skipStores = true // they are defined in c, and checked below
	external, err := Load(checks, path)
	if err != nil {
		return nil, fmt.Errorf("policy file %s: %w", path, err)
	}
	var diags Diagnostics
	for _, b := range external.blocks {
		if b.Name != "policy" {
			diags.add(b.at, b.Name+" in a policy file", "%s blocks must be in the configuration directory", b.Name)
		}
	}
	policies := slices.DeleteFunc(external.Policies, func(p Policy) bool { return p.Bundled })
	if len(policies)+len(diags) == 0 {
		diags.add(Position{File: path}, "no policy in this file", "%s", `write policy "name" { ... }`)
	}
	for i, p := range policies {
		policies[i].External = true
		diags = append(diags, c.checkBase(p)...)
		diags = append(diags, c.checkStoreReferences(p)...)
		policies[i].Warnings = c.checkTargetNames(p)
		diags = append(diags, policies[i].Warnings...)
		c.markExternalStores(p.Tasks)
	}
	if err := diags.err(); err != nil {
		return nil, fmt.Errorf("policy file %s: %w", path, err)
	}
	return policies, nil
}

// loadedFrom returns the policies that were already loaded from the file at path, even if
// they were loaded under a different path to the same file.
func (c *Configuration) loadedFrom(path string) []Policy {
	info, err := os.Stat(path)
	return slices.DeleteFunc(slices.Clone(c.Policies), func(p Policy) bool {
		other, otherErr := os.Stat(p.At.File)
		return p.Bundled || err != nil || otherErr != nil || !os.SameFile(info, other)
	})
}
