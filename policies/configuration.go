package policies

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
)

// Configuration holds the contents of a set of files plus the bundled policies. It is not
// modified after Load.
type Configuration struct {
	Policies []Policy  // policies from the files, sorted by name, then the bundled ones that they do not replace
	Targets  []Target  // sorted by platform and name
	Stores   []Store   // sorted by name
	Channels []Channel // the notify blocks, in file order
	Plugins  PluginSettings
	Ledger   Ledger
	Warnings Diagnostics
	// OmittedStore is set by [LoadPartial] if Stores may be incomplete, and says why.
	OmittedStore error

	checks Checks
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

// Policy finds a policy by name.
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

func findFirst[T any](all []T, match func(T) bool) (T, bool) {
	if i := slices.IndexFunc(all, match); i >= 0 {
		return all[i], true
	}
	var zero T
	return zero, false
}

// TargetsOf returns the targets that match the task's patterns.
func (c *Configuration) TargetsOf(t Task) []Target {
	var matching []Target
	for _, target := range c.Targets {
		if target.Matches(t.Targets) {
			matching = append(matching, target)
		}
	}
	return matching
}

// Find resolves --policy NAME|FILE arguments to policies, without duplicates. An argument
// that contains a path separator or ends in .hcl is a file and selects all policies in
// it; any other is a policy name. A file outside the configuration may contain only
// policies.
func (c *Configuration) Find(args ...string) ([]Policy, error) {
	var found []Policy
	add := func(p Policy) {
		if !slices.ContainsFunc(found, func(q Policy) bool { return q.Name == p.Name && q.At.File == p.At.File }) {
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
		p, ok := c.Policy(arg)
		if !ok {
			return nil, c.unknownPolicyError(arg)
		}
		add(p)
	}
	return found, nil
}

// IsFile reports whether [Configuration.Find] treats arg as a file name.
func IsFile(arg string) bool {
	return strings.HasSuffix(arg, ".hcl") || strings.ContainsAny(arg, `/`+string(os.PathSeparator))
}

// UnknownPolicyError reports that no policy has the given name.
type UnknownPolicyError struct {
	Name string
	Hint string // a suggested name, or the list of all names
}

func (e *UnknownPolicyError) Error() string {
	return fmt.Sprintf("unknown policy %q; %s", e.Name, e.Hint)
}

func (c *Configuration) unknownPolicyError(name string) error {
	names := make([]string, len(c.Policies))
	for i, p := range c.Policies {
		names[i] = p.Name
	}
	return &UnknownPolicyError{name, suggest(name, names)}
}

// fromFile returns the policies in a file, loading it unless it is part of the
// configuration.
func (c *Configuration) fromFile(path string) ([]Policy, error) {
	if loaded := c.loadedFrom(path); len(loaded) > 0 {
		return loaded, nil
	}
	external, err := Load(c.checks, path)
	if err != nil {
		return nil, fmt.Errorf("policy file %s: %w", path, err)
	}
	var diags Diagnostics
	for _, t := range external.Targets {
		diags.add(t.At, "a target in a policy file", "targets must be defined in the configuration directory")
	}
	for _, s := range external.Stores {
		diags.add(s.At, "a store in a policy file", "stores must be defined in the configuration directory")
	}
	for _, channel := range external.Channels {
		diags.add(channel.At, "notify in a policy file", "notify blocks must be in the configuration directory")
	}
	if at := external.Ledger.At; at.Line > 0 {
		diags.add(at, "ledger in a policy file", "the ledger block must be in the configuration directory")
	}
	// A plugins block has a line number only if the file contains one.
	if at := external.Plugins.At; at.Line > 0 {
		diags.add(at, "plugins in a policy file", "the plugins block must be in the configuration directory")
	}
	policies := slices.DeleteFunc(external.Policies, func(p Policy) bool { return p.Bundled })
	if len(policies)+len(diags) == 0 {
		diags.add(Position{File: path}, "no policy in this file", "%s", `write policy "name" { ... }`)
	}
	for _, p := range policies {
		diags = append(diags, c.checkBase(p)...)
		// Store names can be checked only if the configuration defines any stores.
		if len(c.Stores) > 0 {
			diags = append(diags, c.checkStoreReferences(p)...)
		}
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
	if err != nil {
		return nil
	}
	var loaded []Policy
	for _, p := range c.Policies {
		if p.Bundled {
			continue
		}
		if other, err := os.Stat(p.At.File); err == nil && os.SameFile(info, other) {
			loaded = append(loaded, p)
		}
	}
	return loaded
}
