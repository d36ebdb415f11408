package policies

import (
	"cmp"
	"fmt"
	"maps"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/storekind"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

// Target is a queue manager or queue-sharing group and its connection.
type Target struct {
	mq.Target
	Connection *Connection // nil only for a group whose members each have their own connection
	ZOSMF      *Connection // the connection "zosmf" beside a connection "mqweb"; optional
	At         Position

	PlannedStops PlannedStops
}

// Connections returns the target's connection blocks.
func (t Target) Connections() []*Connection {
	return slices.DeleteFunc([]*Connection{t.Connection, t.ZOSMF}, func(c *Connection) bool { return c == nil })
}

// Connection defines how to reach a target. Package connect interprets Kind and Settings.
type Connection struct {
	Kind     string
	Settings Settings
	At       Position
}

// Address returns the settings that select a system and its queue managers.
func (c *Connection) Address() string { return c.AddressWithData(c.text("data")) }

// AddressWithData is like Address, with another value of the setting "data".
func (c *Connection) AddressWithData(data string) string { return c.address(c.text("host"), data) }

// AddressOnThisHost is like Address, for a local connection whose setting "host" names this machine.
func (c *Connection) AddressOnThisHost() string { return c.address("", c.text("data")) }

func (c *Connection) address(host, data string) string {
	port, _ := c.Settings.Get("port").(int64)
	prefix, _ := c.Settings.Get("prefix").([]string)
	return fmt.Sprintln(c.Kind, c.path("estate"), c.path("path"), strings.ToLower(host), cmp.Or(port, 22), c.text("jump_host"),
		prefix, filepath.Clean(cmp.Or(data, "/var/mqm")))
}

// RemoteHost returns the host of an SSH connection in lower case, and "" for other kinds.
func (c *Connection) RemoteHost() string {
	if c.Kind != "ssh" {
		return ""
	}
	return strings.ToLower(c.text("host"))
}

// Host returns the name of the system that c reaches, without a port, or "" if c names none.
func (c *Connection) Host() string {
	u, err := url.Parse(c.text("url"))
	if err != nil || u.Host == "" {
		return c.text("host")
	}
	return strings.TrimSuffix(u.Host, ":"+u.Port())
}

// IsEstate reports whether c is a connection to the simulated estate in dir.
func (c *Connection) IsEstate(dir string) bool {
	dir, err := filepath.Abs(dir)
	return err == nil && c.path("estate") == dir
}

func (c *Connection) text(setting string) string {
	value, _ := c.Settings.Get(setting).(string)
	return value
}

// path returns a setting as an absolute path, or "" if it is absent.
func (c *Connection) path(setting string) string {
	path := c.text(setting)
	if path == "" {
		return ""
	}
	if !filepath.IsAbs(path) {
		path = filepath.Join(c.Settings.Dir(), path)
	}
	path, _ = filepath.Abs(path) // fails only without a working directory
	return path
}

// checkLabels reports a queue manager that has two labels. Holds and retention rules belong
// to a label, so a task on one would delete what the other must keep.
func (r *reader) checkLabels() {
	first := make(map[[2]string]Target)
	for _, t := range r.config.Targets {
		if t.Connection == nil {
			continue
		}
		key := [2]string{t.ManagerName(), t.Connection.Address()}
		if other, ok := first[key]; !ok {
			first[key] = t
		} else if other.Name != t.Name {
			r.diags.add(t.At, "queue manager defined twice", "%q at %s is also %s over this connection, and the two would not share holds and retention rules; remove one, or correct its connection", other.Name, other.At, t.ManagerName())
		}
	}
}

func (r *reader) readManager(b *block) {
	t := Target{
		Name: b.labels[0], Platform: mq.Platform(b.text("platform")), Library: b.text("library"),
		At: b.labelsAt[0],
	}
	name := t.Name
	at := t.At
	if b.valid("name") {
		name = b.text("name")
		at = b.pos("name")
	}
	switch {
	case name == t.Name:
	case t.Platform == mq.ZOS:
		r.diags.add(at, "label not supported", "on z/OS the label must be the queue manager's name; write queue_manager %q, or use another configuration directory", name)
	case !targetLabel.MatchString(t.Name):
		r.diags.add(t.At, "invalid label", "%q: a label must have 1 to 64 letters, digits, dots, hyphens, underscores and percent signs and not begin with a dot or hyphen", t.Name)
	default:
		t.Manager = name
	}
	if problem := checkManagerName(name, t.Platform); problem != "" {
		r.diags.add(at, "invalid queue manager name", "%s", problem)
	} else if t.Name == name && strings.Contains(name, "/") {
		r.diags.add(t.At, "invalid label", "a label cannot contain a slash; write queue_manager %q with name = %q", LabelFor(name), name)
	}
	r.check(b, "library", "invalid library name", func(name string) string {
		if t.Platform != mq.IBMi {
			return "only a queue manager on IBM i has a library"
		}
		return unless(libraryName.MatchString(name), "%q: a library name must have 1 to 10 characters A-Z, 0-9, $, #, @, _ and dot", name)
	})
	t.HACluster, _ = b.get("ha_cluster").(bool)
	if t.HACluster && t.Platform != mq.Multiplatforms {
		r.diags.add(b.pos("ha_cluster"), "setting not supported", "ha_cluster applies only to Multiplatforms; remove it")
	}
	if b.single("connection") == nil {
		r.reportMissing(t.At, "missing connection", `specify how to reach the queue manager: connection "kind" { ... }`)
	}
	r.addTarget(b, t)
}

func (r *reader) readGroup(b *block) {
	t := Target{
		Name: b.labels[0], Platform: mq.ZOS, Group: true, Members: b.list("members"), Backup: b.text("backup_queue_manager"),
		At: b.labelsAt[0],
	}
	if !zosName.MatchString(t.Name) {
		r.diags.add(t.At, "invalid sharing group name", "%q: a group name must have 1 to 4 characters A-Z, 0-9, $, #, @ and not begin with a digit", t.Name)
	}
	r.check(b, "members", "invalid queue manager name", func(name string) string { return checkManagerName(name, mq.ZOS) })
	checkMember := func(name string) string {
		return unless(slices.Contains(t.Members, name), `%q is missing from "members"; %s`, name, suggest(name, t.Members))
	}
	r.check(b, "backup_queue_manager", "not a member", checkMember)
	r.check(b, "spare_members", "not a member", checkMember)
	t.Spares = b.list("spare_members")
	r.addTarget(b, t)
}

// addTarget reads the zone and the connections of t, and adds it to the configuration. A
// target has one connection, except that "zosmf" may be added to "mqweb".
func (r *reader) addTarget(b *block, t Target) {
	t.Zone = b.text("zone")
	r.check(b, "zone", "unknown time zone", checkZone)
	t.PlannedStops = r.readPlannedStops(b, t)
	for _, inner := range b.all("connection") {
		c := &Connection{Settings: inner.settings()}
		c.Kind, c.At = r.label(inner, 0)
		r.checkSettings(c.Settings, c.Kind, c.At, r.checks.Connections)
		slot := &t.Connection
		if c.Kind == "zosmf" {
			slot = &t.ZOSMF
		}
		if *slot != nil {
			r.diags.add(inner.at, "duplicate connection block", "the first is at %s", (*slot).At)
			continue
		}
		*slot = c
	}
	t.IsTranscript = t.Connection != nil && t.Connection.Kind == "transcript"
	r.config.Targets = append(r.config.Targets, t)
	isMQWeb := t.Connection != nil && t.Connection.Kind == "mqweb"
	switch {
	case isMQWeb && t.Platform != mq.ZOS:
		r.diags.add(t.Connection.At, "wrong kind of connection", `mqweb is only for z/OS, because it cannot reach the logs of other platforms; use connection "ssh"`)
	case isMQWeb && t.Zone == "": // MQ prints times such as BKUPTIME in local time, and HTTP dates are in GMT
		r.diags.add(t.At, "missing zone", `mqweb does not report the system's time zone; set it, as in zone = "Europe/Berlin"`)
	case t.ZOSMF == nil:
	case t.Platform != mq.ZOS:
		r.diags.add(t.ZOSMF.At, "wrong kind of connection", "z/OSMF is only for z/OS")
	case !isMQWeb:
		r.diags.add(t.ZOSMF.At, "missing connection", `z/OSMF does not carry MQSC commands; add connection "mqweb" beside it`)
	}
}

// checkMembers reports group members that mqhk cannot connect to, because the group has
// no connection and the member has no queue_manager block.
func (r *reader) checkMembers() {
	for _, t := range r.config.Targets {
		if !t.Group || t.Connection != nil || t.ZOSMF != nil {
			continue
		}
		for _, member := range t.Members {
			if other, ok := r.config.Target(member); !ok || other.Group {
				r.diags.add(t.At, "missing connection", "the group has no connection, and its member %s has no queue_manager block", member)
			}
		}
	}
}

// Store defines where segments are saved before they are deleted.
type Store struct {
	Name           string
	Kind           string `hcl:"kind"` // see [storekind.Kind]
	Path           string // directory of files or manifests, absolute or relative to the working directory; empty for s3 and external
	SameFilesystem bool   `hcl:"same_filesystem"` // the store may share the log's file system
	Settings       Settings
	At             Position
}

// readStore reads a store block. Arguments that are specific to the store's kind are kept
// in Settings.
func (r *reader) readStore(b *block) {
	s := Store{Path: b.path("path"), Settings: b.settings()}
	s.Name, s.At = r.label(b, 0)
	b.decode(&s)
	kind := storekind.Of(s.Kind)
	hasNoPath := s.Kind != "" && !kind.HasPath
	if kind.HasPath {
		r.require(b, "path")
	}
	r.check(b, "path", "invalid path", func(path string) string {
		if hasNoPath {
			return fmt.Sprintf("an %s store has no path", s.Kind)
		}
		return unless(path != "", "a path must not be empty")
	})
	if !hasNoPath {
		r.checkStorePath(b)
	}
	valid := s.Kind != "" && r.checkSettings(s.Settings, s.Kind, b.pos("kind"), r.checks.Stores)
	if valid && !kind.IsExternal && (s.Path != "" || hasNoPath) && r.checks.Store != nil { // checks that a schema cannot express
		if err := r.checks.Store(s); err != nil {
			// Joined errors are separated by newlines, which a diagnostic cannot show.
			for problem := range strings.SplitSeq(err.Error(), "\n") {
				r.diags.add(s.At, "invalid store", "%s", problem)
			}
		}
	}
	r.config.Stores = append(r.config.Stores, s)
}

// checkSettings validates settings against the schema of their kind, if schemas were
// supplied, and reports whether they are valid.
func (r *reader) checkSettings(s Settings, kind string, at Position, kinds map[string]schema.Schema) bool {
	if kinds == nil {
		return true
	}
	fields, ok := kinds[kind]
	if !ok {
		r.diags.add(at, "unknown "+s.block.Name+" kind", "%q is not valid; %s", kind, suggest(kind, slices.Collect(maps.Keys(kinds))))
		return false
	}
	_, valid := decodeSettings(s, fields, r.diags)
	return valid
}

// PluginSettings holds the settings of the plugins block.
type PluginSettings struct {
	Directory string            // empty if only built-in plugins are used
	Timeout   time.Duration     `hcl:"timeout"` // for one call; 0 selects the plugin host's default
	Sandbox   string            `hcl:"sandbox"` // anything but [SandboxOff] means [SandboxRequired]
	Access    map[string]Access // by the name of a plugin or script
	At        Position          // Line is 0 if there is no plugins block
}

// The values of the setting "sandbox".
const (
	SandboxRequired = "required"
	SandboxOff      = "off"
)

// Access is what the sandbox of one plugin or script allows in addition.
type Access struct {
	Read    []string // directories and files
	Network bool     `hcl:"network"`
}

// readPlugins reads the plugins block. There is at most one in a configuration.
func (r *reader) readPlugins(b *block) {
	if first := r.config.Plugins.At; first.Line > 0 {
		r.diags.add(b.at, "duplicate plugins block", "the first is at %s", first)
		return
	}
	r.config.Plugins = PluginSettings{Directory: b.path("directory"), At: b.at}
	b.decode(&r.config.Plugins)
	if sandbox := b.args["sandbox"].value; sandbox.kind == stringValue && sandbox.text == "auto" {
		r.diags.reword(sandbox.at, `sandbox = "auto" has been removed`,
			`remove this line, and scripts and third-party plugins run only in the sandbox. On a system that has none, they run only with `+
				`sandbox = "off", and can then do anything that mqhk's user can, even in a dry run`)
	}
	r.check(b, "directory", "invalid path", func(path string) string {
		return unless(path != "", "omit directory if only built-in plugins are used")
	})
	r.config.Plugins.Access = map[string]Access{}
	for _, inner := range b.all("access") {
		name, at := r.label(inner, 0)
		if _, isDuplicate := r.config.Plugins.Access[name]; isDuplicate {
			r.diags.add(at, "duplicate access block", "merge the blocks for %q", name)
		}
		var access Access
		inner.decode(&access)
		for _, path := range inner.list("read") {
			if path == "" {
				r.diags.add(inner.pos("read"), "invalid path", "a path must not be empty")
			}
			access.Read = append(access.Read, ResolvePath(inner.at.source.dir(), path))
		}
		r.config.Plugins.Access[name] = access
	}
}
