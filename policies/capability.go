package policies

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/classify"
)

// These are the kinds of action that a task may allow in its allow argument. The values
// match plugins.Kind.
const (
	AllowCommand      = "command"
	AllowArchive      = "archive"
	AllowMarkArchived = "mark-archived"
	AllowDelete       = "delete"
	AllowDeleteFile   = "delete-file"
	AllowSaveDocument = "save-document"
	AllowAlert        = "alert"

	// On z/OS, "delete" and "archive" only let a plugin report the statements that would
	// delete or migrate archive logs. The following two kinds also let mqhk run those
	// statements. No plugin has them by default.
	AllowDeleteArchiveLogs  = "delete-archive-logs"
	AllowMigrateArchiveLogs = "migrate-archive-logs"
	// AllowDeleteUnlistedArchiveLogs extends AllowDeleteArchiveLogs to the archive logs that are too
	// old to be in the BSDS.
	AllowDeleteUnlistedArchiveLogs = "delete-unlisted-archive-logs"
)

// actionKinds lists the kinds in canonical order.
var actionKinds = []string{
	AllowCommand, AllowArchive, AllowMarkArchived, AllowDelete, AllowDeleteFile, AllowSaveDocument, AllowAlert,
	AllowDeleteArchiveLogs, AllowDeleteUnlistedArchiveLogs, AllowMigrateArchiveLogs,
}

// Capability is one kind of action that a task allows its plugin to plan.
type Capability struct {
	Kind string        // one of the Allow constants
	Verb classify.Verb // only for AllowCommand: the command's name from classify.Classify; empty allows any modifying command
}

// String returns the capability in policy syntax: "delete" or "command:BACKUP CFSTRUCT".
func (c Capability) String() string {
	if c.Verb == "" {
		return c.Kind
	}
	return c.Kind + ":" + string(c.Verb)
}

// ParseCapability parses a capability in policy syntax. It rejects commands that delete
// or free log segments, such as DLTJRNRCV, and commands reserved for operators, however
// they are spelled.
func ParseCapability(text string) (Capability, error) {
	kind, name, hasName := strings.Cut(text, ":")
	switch {
	case !slices.Contains(actionKinds, kind):
		return Capability{}, fmt.Errorf("%q is not valid; %s", kind, suggest(kind, actionKinds))
	case !hasName:
		return Capability{Kind: kind}, nil
	case kind != AllowCommand:
		return Capability{}, fmt.Errorf(`only a command takes a name, as in "command:BACKUP CFSTRUCT": write %q`, kind)
	case strings.TrimSpace(name) == "":
		return Capability{}, errors.New(`missing command name, as in "command:BACKUP CFSTRUCT"; "command" alone allows any change command`)
	}
	verb, err := classify.ChangeVerb(name)
	if err != nil {
		return Capability{}, err
	}
	return Capability{kind, verb}, nil
}

// Capabilities is the set of actions that a task allows.
type Capabilities []Capability

// Commands returns the capabilities for the commands with the given verbs.
func Commands(verbs ...classify.Verb) Capabilities {
	return mapSlice(verbs, func(verb classify.Verb) Capability { return Capability{AllowCommand, verb} })
}

// Actions returns the capabilities for the given action kinds.
func Actions(kinds ...string) Capabilities {
	return mapSlice(kinds, func(kind string) Capability { return Capability{Kind: kind} })
}

// Has reports whether c is allowed, either explicitly or because its whole kind is:
// "command" also allows "command:CHGJRN".
func (cs Capabilities) Has(c Capability) bool {
	return slices.Contains(cs, c) || slices.Contains(cs, Capability{Kind: c.Kind})
}

// With returns the union of cs and others in canonical order, without redundant entries:
// "command" makes "command:CHGJRN" redundant. Without arguments, it just normalizes cs.
func (cs Capabilities) With(others ...Capability) Capabilities {
	both := slices.Concat(cs, others)
	all := slices.DeleteFunc(slices.Clone(both), func(c Capability) bool { return c.Verb != "" && both.Has(Capability{Kind: c.Kind}) })
	slices.SortFunc(all, func(a, b Capability) int {
		return cmp.Or(
			cmp.Compare(slices.Index(actionKinds, a.Kind), slices.Index(actionKinds, b.Kind)),
			cmp.Compare(a.Verb, b.Verb),
		)
	})
	return slices.Compact(all)
}

// Strings returns each capability in policy syntax.
func (cs Capabilities) Strings() []string {
	return mapSlice(cs, Capability.String)
}

// String returns the set as a task argument: allow = ["delete"].
func (cs Capabilities) String() string { return "allow = " + quoteAll(cs.Strings()) }

// equivalent reports whether both sets allow the same actions.
func (cs Capabilities) equivalent(others Capabilities) bool {
	return slices.Equal(cs.With(), others.With())
}

// defaultAllow returns a plugin's capabilities when its task has no allow argument. A
// third-party plugin may then only raise alerts.
func (c Checks) defaultAllow(plugin string) Capabilities {
	if known, ok := c.Allow[plugin]; ok {
		return known.With()
	}
	return Actions(AllowAlert)
}

// readAllow reads the allow argument of a task.
func (r *reader) readAllow(b *block, t *Task) {
	t.defaultAllow = r.checks.defaultAllow(t.Plugin)
	t.Allow = t.defaultAllow
	if b.has("allow") {
		t.Allow = nil
	}
	for _, v := range b.args["allow"].value.list {
		if c, err := ParseCapability(v.text); err == nil {
			t.Allow = t.Allow.With(c)
		} else if v.kind == stringValue {
			r.diags.add(v.at, "invalid capability", "%v", err)
		}
	}
}
