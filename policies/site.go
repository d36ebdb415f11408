package policies

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

// This file defines and reads the blocks that describe a site, that is, the user's own
// installation, as opposed to its policies: targets (queue_manager and sharing_group
// blocks), stores, and the settings for running plugins. See [reader] and [block] for how
// blocks are read.

// Target is a queue manager or queue-sharing group and its connection.
type Target struct {
	mq.Target
	Connection *Connection // nil only for a group whose members each have their own connection
	ZOSMF      *Connection // the connection "zosmf" beside a connection "mqweb"; optional
	At         Position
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

// SameSystem reports whether two connections have the same address. The user and the
// credentials may differ. c may be nil.
func (c *Connection) SameSystem(other *Connection) bool {
	return c != nil && other != nil && c.address() == other.address()
}

// address returns the settings that select a system and its queue managers.
func (c *Connection) address() string {
	port, _ := c.Settings.Get("port").(int64)
	prefix, _ := c.Settings.Get("prefix").([]string)
	return fmt.Sprintln(c.Kind, c.path("estate"), c.path("path"), strings.ToLower(c.text("host")), cmp.Or(port, 22), c.text("jump_host"),
		prefix, filepath.Clean(cmp.Or(c.text("data"), "/var/mqm")))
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
		key := [2]string{t.ManagerName(), t.Connection.address()}
		if other, ok := first[key]; !ok {
			first[key] = t
		} else if other.Name != t.Name {
			r.diags.add(t.At, "queue manager defined twice", "%q at %s is also %s over this connection, and the two would not share holds and retention rules; remove one, or correct its connection", other.Name, other.At, t.ManagerName())
		}
	}
}

// readManager reads a queue_manager block.
func (r *reader) readManager(raw *hclsyntax.Block) {
	b := openBlock(r.source, raw, r.diags, "NAME")
	if b == nil {
		return
	}
	t := Target{At: b.labelPos(raw, 0)}
	t.Name = b.labels[0]
	b.require("platform", `write platform = "ibmi", "multiplatforms" or "zos"`)
	t.Platform = mq.Platform(b.enum("platform"))
	r.readManagerName(b, &t)
	t.Library = b.text("library")
	switch {
	case !b.hasKind("library", stringValue):
	case t.Platform != mq.IBMi:
		r.diags.add(b.pos("library"), "argument has no effect", "only a queue manager on IBM i has a library")
	case !libraryName.MatchString(t.Library):
		r.diags.add(b.pos("library"), "invalid library name", "%q: a library name must have 1 to 10 characters A-Z, 0-9, $, #, @, _ and dot", t.Library)
	}
	t.Zone = r.readZone(b)
	r.readConnections(b, &t)
	if t.Connection == nil && len(b.blocks("connection")) == 0 {
		b.reportMissing(t.At, "missing connection", `specify how to reach the queue manager: connection "kind" { ... }`)
	}
	b.finish()
	r.config.Targets = append(r.config.Targets, t)
}

// readManagerName checks the label of a queue_manager block, and reads the queue manager's
// name if the block has one.
func (r *reader) readManagerName(b *block, t *Target) {
	name, at := b.text("name"), b.pos("name")
	switch {
	case !b.has("name"):
		name, at = t.Name, t.At
	case !b.hasKind("name", stringValue):
		return
	case name == t.Name:
	case t.Platform == mq.ZOS:
		r.diags.add(at, "label not supported", "on z/OS the label must be the queue manager's name; write queue_manager %q, or use another configuration directory", name)
	case !targetLabel.MatchString(t.Name):
		r.diags.add(t.At, "invalid label", "%q: a label must have 1 to 64 letters, digits, dots, hyphens, underscores and percent signs and not begin with a dot or hyphen", t.Name)
	default:
		t.Manager = name
	}
	if problem := checkManagerName(name, t.Platform); problem != "" && (b.hasKind("platform", stringValue) || name == "") {
		r.diags.add(at, "invalid queue manager name", "%s", problem)
	}
}

// readGroup reads a sharing_group block.
func (r *reader) readGroup(raw *hclsyntax.Block) {
	b := openBlock(r.source, raw, r.diags, "NAME")
	if b == nil {
		return
	}
	t := Target{At: b.labelPos(raw, 0)}
	t.Name, t.Platform, t.Group = b.labels[0], mq.ZOS, true
	if !zosName.MatchString(t.Name) {
		r.diags.add(t.At, "invalid sharing group name", "%q: a group name must have 1 to 4 characters A-Z, 0-9, $, #, @ and not begin with a digit", t.Name)
	}
	b.require("members", `name the group's queue managers: members = ["QMA1", "QMA2"]`)
	t.Members = r.readMembers(b)
	t.Backup = b.text("backup_queue_manager")
	if b.hasKind("backup_queue_manager", stringValue) && b.hasKind("members", listValue) && !slices.Contains(t.Members, t.Backup) {
		// BACKUP CFSTRUCT must run on a member.
		r.diags.add(b.pos("backup_queue_manager"), "not a member", "%q; %s", t.Backup, suggest(t.Backup, t.Members))
	}
	t.Zone = r.readZone(b)
	r.readConnections(b, &t)
	b.finish()
	r.config.Targets = append(r.config.Targets, t)
}

// readMembers reads the names of a group's queue managers.
func (r *reader) readMembers(b *block) []string {
	var members []string
	for _, v := range b.list("members") {
		switch problem := checkManagerName(v.text, mq.ZOS); {
		case v.kind != stringValue:
			continue
		case problem != "":
			r.diags.add(v.at, "invalid queue manager name", "%s", problem)
		case slices.Contains(members, v.text):
			r.diags.add(v.at, "duplicate member", "%q is already listed", v.text)
		}
		members = append(members, v.text)
	}
	if b.hasKind("members", listValue) && len(members) == 0 {
		r.diags.add(b.pos("members"), "no members", "a group must have at least one queue manager")
	}
	return members
}

func (r *reader) readZone(b *block) string {
	zone := b.text("zone")
	if b.hasKind("zone", stringValue) {
		if err := checkZone(zone); err != nil {
			r.diags.add(b.pos("zone"), "unknown time zone", "%v", err)
		}
	}
	return zone
}

// readConnections reads a target's connection blocks. It has at most one, except that a
// z/OS target may have both "mqweb" and "zosmf".
func (r *reader) readConnections(b *block, t *Target) {
	for _, raw := range b.blocks("connection") {
		slot := &t.Connection
		if slices.Equal(raw.Labels, []string{"zosmf"}) {
			slot = &t.ZOSMF
		}
		if *slot != nil {
			r.diags.add(b.source.pos(raw.TypeRange), "duplicate connection block", "the first is at %s", (*slot).At)
			continue
		}
		*slot = r.readConnection(raw)
	}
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

func (r *reader) readConnection(raw *hclsyntax.Block) *Connection {
	c := openBlock(r.source, raw, r.diags, "kind")
	if c == nil {
		return nil
	}
	connection := &Connection{Kind: c.labels[0], Settings: c.remainingSettings("connection"), At: c.labelPos(raw, 0)}
	c.finish()
	if problem := checkName(connection.Kind); problem != "" {
		r.diags.add(connection.At, "invalid name", "%s", problem)
	} else {
		r.checkSettings(connection.Settings, connection.Kind, connection.At, "connection", r.checks.Connections)
	}
	return connection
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
	Kind           string // directory, savf (IBM i save files), s3, external or command
	Path           string // directory of files or manifests, absolute or relative to the working directory; empty for s3 and external
	SameFilesystem bool   // the store may share the log's file system
	Settings       Settings
	At             Position
}

// readStore reads a store block. Arguments that are specific to the store's kind are kept
// in Settings.
func (r *reader) readStore(raw *hclsyntax.Block) {
	b := openBlock(r.source, raw, r.diags, "name")
	if b == nil {
		return
	}
	s := Store{Name: b.labels[0], At: b.labelPos(raw, 0)}
	if problem := checkName(s.Name); problem != "" {
		r.diags.add(s.At, "invalid name", "%s", problem)
	}
	b.require("kind", `write kind = "directory", "savf", "s3", "external" or "command"`)
	s.Kind = b.enum("kind")
	s.Path = r.readStorePath(b, s.Kind)
	s.SameFilesystem = b.flag("same_filesystem")
	if r.checks.Stores == nil { // no schemas were supplied
		r.checkTypos(b)
	}
	s.Settings = b.remainingSettings("store")
	b.finish()
	valid := r.checkSettings(s.Settings, s.Kind, b.pos("kind"), "store", r.checks.Stores)
	if valid && (s.Path != "" || s.Kind == "s3") && r.checks.Store != nil { // checks that a schema cannot express
		if err := r.checks.Store(s); err != nil {
			// Joined errors are separated by newlines, which a diagnostic cannot show.
			for problem := range strings.SplitSeq(strings.TrimPrefix(err.Error(), "store "+s.Name+": "), "\n") {
				r.diags.add(s.At, "invalid store", "%s", problem)
			}
		}
	}
	r.config.Stores = append(r.config.Stores, s)
}

// pathHints explains the path argument for the store kinds that require one.
var pathHints = map[string]string{
	"directory": "specify the directory for the copies",
	"savf":      "specify the directory for the fetched save files",
	"command":   "specify the directory for the manifests",
}

// readStorePath reads a store's path. A relative path is resolved against the directory
// of the configuration file.
func (r *reader) readStorePath(b *block, kind string) string {
	path := b.text("path")
	hint, required := pathHints[kind]
	if !b.has("kind") {
		return path
	}
	if required {
		b.require("path", hint)
	}
	switch {
	case !b.hasKind("path", stringValue):
	case path == "":
		r.diags.add(b.pos("path"), "invalid path", "a path must not be empty")
	case kind == "external":
		r.diags.add(b.pos("path"), "unexpected argument", "an external store has no path: the site's own backups hold the copies")
	case kind == "s3":
		r.diags.add(b.pos("path"), "unexpected argument", "an s3 store has no path; use bucket and prefix")
	case !filepath.IsAbs(path):
		return filepath.Join(r.source.dir(), path)
	}
	return path
}

// checkTypos reports arguments that look like misspellings of the arguments common to all
// stores, such as "same_filesytem". Without a schema, they would be accepted as
// kind-specific settings. Names of up to three characters are never reported.
func (r *reader) checkTypos(b *block) {
	known := slices.Clone(b.knownArgs)
	for _, name := range slices.Sorted(maps.Keys(b.body.Attributes)) {
		if slices.Contains(known, name) {
			continue
		}
		if best, ok := closestWord(name, known); ok && len(name) > 3 {
			b.knownArgs = append(b.knownArgs, name) // so that it is not also taken for a setting
			r.diags.add(b.source.pos(b.body.Attributes[name].NameRange), "unknown argument", "store has no argument %q; did you mean %q?", name, best)
		}
	}
}

// checkSettings validates settings against the schema of their kind, if schemas were
// supplied, and reports whether they are valid.
func (r *reader) checkSettings(s Settings, kind string, at Position, blockType string, kinds map[string]schema.Schema) bool {
	if kinds == nil {
		return true
	}
	fields, ok := kinds[kind]
	if !ok {
		r.diags.add(at, "unknown "+blockType+" kind", "%q is not valid; %s", kind, suggest(kind, slices.Collect(maps.Keys(kinds))))
		return false
	}
	_, problems := decodeSettings(s, fields)
	*r.diags = append(*r.diags, problems...)
	// The error of an invalid value, such as an unreadable secret, was reported earlier.
	return len(problems) == 0 && !slices.ContainsFunc(s.arguments, func(a setting) bool { return a.value.kind == invalidValue })
}

// PluginSettings holds the settings of the plugins block.
type PluginSettings struct {
	Directory string        // resolved by readPluginDirectory; empty if only built-in plugins are used
	Timeout   time.Duration // for one call; 0 selects the plugin host's default
	At        Position      // Line is 0 if there is no plugins block
}

// readPlugins reads the plugins block. There is at most one in a configuration.
func (r *reader) readPlugins(raw *hclsyntax.Block) {
	b := openBlock(r.source, raw, r.diags)
	if b == nil {
		return
	}
	if first := r.config.Plugins.At; first.Line > 0 {
		r.diags.add(b.at, "duplicate plugins block", "the first is at %s", first)
		return
	}
	r.config.Plugins = PluginSettings{Directory: r.readPluginDirectory(b), Timeout: b.duration("timeout"), At: b.at}
	b.finish()
}

// readPluginDirectory reads the directory of third-party plugins. A relative path is
// resolved against the directory of the configuration file, never the working directory;
// otherwise whoever chooses the working directory could choose the plugins.
func (r *reader) readPluginDirectory(b *block) string {
	path := b.text("directory")
	switch {
	case !b.hasKind("directory", stringValue):
	case path == "":
		r.diags.add(b.pos("directory"), "invalid path", "omit directory if only built-in plugins are used")
	case !filepath.IsAbs(path):
		return filepath.Join(r.source.dir(), path)
	}
	return path
}
