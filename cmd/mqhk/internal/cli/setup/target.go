package setup

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/policies"
)

// target is a queue manager or queue-sharing group that was found or created.
type target struct {
	platform.QueueManager
	Address    string `json:"address,omitempty"`    // as it was given; empty for this machine
	Enabled    bool   `json:"enabled"`              // if false, its block is commented out or omitted
	Configured bool   `json:"configured,omitempty"` // the configuration already has this queue manager
	Label      string `json:"label,omitempty"`      // set if its name cannot be its label
	HCL        string `json:"hcl,omitempty"`
	File       string `json:"file,omitempty"` // that init has written for it, now or earlier
	// PolicyBlocks keep it in mode plan. It is commented out until they have been added.
	PolicyBlocks []policyBlock `json:"policy_blocks,omitempty"`

	isWanted      bool // it gets a file, even if its block is commented out
	isUnavailable bool // only --all makes it wanted
}

func (t target) label() string { return cmp.Or(t.Label, t.Name) }

func (t target) asTarget() mq.Target {
	return mq.Target{Name: t.label(), Manager: t.Name, Platform: t.Platform, Group: len(t.Members) > 0, Members: t.Members}
}

func (t *target) skip(reason string) {
	t.Enabled = false
	t.Problem = reason
}

// hasValidNames reports whether a configuration can contain the names of the target and
// its members.
func (t target) hasValidNames() bool {
	return policies.IsManagerName(t.Name, t.Platform) &&
		!slices.ContainsFunc(t.Members, func(name string) bool { return !policies.IsManagerName(name, mq.ZOS) })
}

// columns returns the target's label, status and description.
func (t target) columns() []string {
	description := t.Description()
	switch {
	case t.Configured:
		description = t.Problem
	case !t.Enabled && t.File != "":
		description = "commented out in " + t.File + ": " + t.Problem
	case !t.Enabled:
		description = "skipped: " + t.Problem
	case t.Problem != "":
		description += "; " + t.Problem
	}
	return []string{t.label(), cmp.Or(t.Status, string(t.Platform)), description}
}

// Description says what kind of log the target has, and so what mqhk does for it.
func (t target) Description() string {
	switch {
	case len(t.Members) > 0 && t.BackupQueueManager == "":
		return "queue-sharing group of " + strings.Join(t.Members, ", ")
	case len(t.Members) > 0:
		return "queue-sharing group of " + strings.Join(t.Members, ", ") + "; structure backups on " + t.BackupQueueManager
	case t.Platform == mq.IBMi:
		return "journal receivers"
	case t.Platform == mq.ZOS:
		return "archive logs"
	case t.LogType == "":
		return "log type unknown"
	case t.LogManagement == "archive":
		return "linear log, LogManagement=Archive: add a store for its extents"
	case t.LogManagement == "automatic":
		return "linear log, LogManagement=Automatic: media images only"
	case t.LogType == "linear":
		return "linear log"
	}
	return t.LogType + " log: monitored only"
}

// knownTarget is a target of the configuration, or one that this command has found before.
type knownTarget struct {
	policies.Target
	where string // such as "at mqhk.d/QM1.hcl:2"
}

// isSame reports whether c is the queue manager or group that was found on a host.
func (c knownTarget) isSame(found target, h host) bool {
	switch {
	case !c.Owns(found.Name):
		return false
	case h.block.Kind != "mqweb":
		return service.Reaches(c.Connection, h.block, found.Data)
	case c.Platform != mq.ZOS:
		return false
	case len(found.Members) > 0: // any system of the sysplex may have an mqweb server
		return slices.ContainsFunc(found.Members, c.Owns)
	}
	return c.Group || c.Connection.Host() == "" || strings.EqualFold(c.Connection.Host(), h.block.Host())
}

type knownTargets struct{ list []knownTarget }

func newKnownTargets(config *policies.Configuration) *knownTargets {
	known := &knownTargets{}
	for _, t := range config.Targets {
		known.list = append(known.list, knownTarget{t, "at " + t.At.String()})
	}
	return known
}

// add records a target that gets a file, so that no later one takes its label.
func (k *knownTargets) add(t target, h host) {
	if t.isWanted {
		k.list = append(k.list, knownTarget{policies.Target{Target: t.asTarget(), Connection: h.block}, "from " + cmp.Or(h.address, "this machine")})
	}
}

// classify compares a queue manager with the known targets. If all is set, it also enables one that
// cannot be queried now.
func (k *knownTargets) classify(manager platform.QueueManager, h host, all bool) target {
	hasPlatform := manager.Platform != "" // mqweb cannot tell that of a stopped queue manager
	t := target{QueueManager: manager, Address: h.address, Enabled: hasPlatform && (manager.Problem == "" || all)}
	t.isWanted = t.Enabled
	label := policies.LabelFor(t.Name)
	if label != t.Name {
		t.Label = label
	}
	same := slices.IndexFunc(k.list, func(c knownTarget) bool { return c.isSame(t, h) })
	namesake := slices.IndexFunc(k.list, func(c knownTarget) bool { return c.Name == label || c.Owns(t.Name) })
	switch {
	case same >= 0:
		t.skip("already configured " + k.list[same].where)
		t.Configured = true
		t.isWanted = false
		if k.list[same].ManagerName() == t.Name && k.list[same].Name != t.Name {
			t.Label = k.list[same].Name
		}
	case !hasPlatform:
	case !t.hasValidNames():
		t.skip("a configuration cannot contain this name")
		t.isWanted = false
		if t.Platform != mq.Multiplatforms {
			t.Problem += "; use mqhk collector and plan from its transcript"
		}
	case namesake >= 0 && t.Platform == mq.ZOS: // a z/OS target cannot have a label
		t.skip("the target " + k.list[namesake].where + " has this name; if this is another queue manager or group, it needs a configuration directory of its own")
		t.isWanted = false
	case namesake >= 0: // it may be the same queue manager at another address
		k.renameNamesake(&t, k.list[namesake].where, h)
		t.isUnavailable = !t.isWanted
	default:
		t.isUnavailable = !t.isWanted
	}
	return t
}

// renameNamesake gives t another label, and leaves it to an operator to include it.
func (k *knownTargets) renameNamesake(t *target, where string, h host) {
	t.skip("the target " + where + " has this name; include it only if it is a different queue manager, or another instance")
	t.Label = k.unusedLabel(policies.LabelFor(t.Name), h.block.RemoteHost())
}

// unusedLabel returns a label such as QM1-mq2.example.com, which stays the same when init runs again,
// or else one such as QM1-2. No queue manager's name has a hyphen.
func (k *knownTargets) unusedLabel(name, hostName string) string {
	isUnused := func(label string) bool {
		return !slices.ContainsFunc(k.list, func(c knownTarget) bool { return c.Name == label })
	}
	if label := name + "-" + hostName; hostName != "" && policies.IsLabel(label) && isUnused(label) {
		return label
	}
	for n := 2; ; n++ {
		if label := fmt.Sprintf("%s-%d", name, n); isUnused(label) {
			return label
		}
	}
}
