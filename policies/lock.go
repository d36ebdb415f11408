package policies

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/hashicorp/hcl/v2/hclwrite"
	"github.com/zclconf/go-cty/cty"

	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// LockName is the name of the lock file in a configuration directory. Like go.sum, the
// lock file pins hashes: it lists the third-party plugins that may be started, and a
// plugin listed in it is "locked". [Load] skips the file. An entry looks like this:
//
//	plugin "example" {
//	  version  = "1.0.0"
//	  protocol = 1
//	  file "linux/amd64" {
//	    sha256 = "..."
//	  }
//	}
const LockName = "plugins.lock.hcl"

// Lock is a parsed lock file: the third-party plugins that may be started, with the
// hashes of their executables.
type Lock struct {
	File    string
	Plugins []LockedPlugin // in file order

	text []byte // original contents; nil if the file does not exist
}

// LockedPlugin is a plugin that the operator allowed.
type LockedPlugin struct {
	Name     string
	Version  string
	Protocol int
	SHA256   map[string]string // lower-case hex, by GOOS/GOARCH
	At       Position          // where the entry is in the lock file
}

// ReadLock reads a lock file. A missing file yields an empty Lock. The error is a
// [Diagnostics] listing every problem; a file with any error allows no plugins.
func ReadLock(file string) (Lock, error) {
	s, problem := readSource(file)
	if problem != nil {
		if _, err := os.Lstat(file); errors.Is(err, fs.ErrNotExist) {
			return Lock{File: file}, nil
		}
		return Lock{File: file}, Diagnostics{*problem}
	}
	return parseLock(s)
}

// ParseLock parses the contents of a lock file. The name is used in messages.
func ParseLock(name string, text []byte) (Lock, error) {
	s, problem := newSource(name, text)
	if problem != nil {
		return Lock{File: name}, Diagnostics{*problem}
	}
	return parseLock(s)
}

func parseLock(s *source) (Lock, error) {
	body, diags := parse(s)
	if body == nil {
		return Lock{File: s.name}, diags.err()
	}
	l := Lock{File: s.name, text: s.text}
	top := &block{kind: "a lock file", body: body, source: s, diags: &diags}
	for _, raw := range top.blocks("plugin") {
		p, ok := readLockedPlugin(s, raw, &diags)
		if !ok {
			continue
		}
		if first, duplicate := l.Find(p.Name); duplicate {
			diags.add(p.At, "plugin locked twice", "the first %q is at %s", p.Name, first.At)
			continue
		}
		l.Plugins = append(l.Plugins, p)
	}
	top.finish()
	if err := diags.err(); err != nil {
		return Lock{File: s.name}, err
	}
	return l, nil
}

// Find finds a plugin by name.
func (l Lock) Find(name string) (LockedPlugin, bool) {
	return findFirst(l.Plugins, func(p LockedPlugin) bool { return p.Name == name })
}

// Names returns the plugin names in file order.
func (l Lock) Names() []string {
	names := make([]string, len(l.Plugins))
	for i, p := range l.Plugins {
		names[i] = p.Name
	}
	return names
}

// Platforms returns the sorted platforms for which the plugin is locked.
func (p LockedPlugin) Platforms() []string { return slices.Sorted(maps.Keys(p.SHA256)) }

// readLockedPlugin reads a plugin block. It returns false if the name cannot be read.
func readLockedPlugin(s *source, raw *hclsyntax.Block, diags *Diagnostics) (LockedPlugin, bool) {
	b := openBlock(s, raw, diags, "name")
	if b == nil {
		return LockedPlugin{}, false
	}
	p := LockedPlugin{Name: b.labels[0], At: b.labelPos(raw, 0), SHA256: make(map[string]string)}
	if problem := sdk.CheckName(p.Name); problem != "" {
		diags.add(p.At, "invalid name", "%s", problem)
	}
	b.require("version", `write version = "1.0.0", the version that the plugin reports`)
	p.Version = b.text("version")
	if problem := sdk.CheckVersion(p.Version); b.hasKind("version", stringValue) && problem != "" {
		diags.add(b.pos("version"), "invalid version", "%s", problem)
	}
	b.require("protocol", "write protocol = 1, the plugin's protocol version")
	p.Protocol = b.count("protocol")
	seen := make(map[string]Position)
	for _, raw := range b.blocks("file") {
		platform, hash, at := readLockedFile(s, raw, diags)
		if platform == "" {
			continue
		}
		if first, duplicate := seen[platform]; duplicate {
			diags.add(at, "duplicate platform", "the first file %q of this plugin is at %s", platform, first)
			continue
		}
		seen[platform], p.SHA256[platform] = at, hash
	}
	if len(b.blocks("file")) == 0 {
		b.reportMissing(p.At, "missing file block", `write file "linux/amd64" { ... }`)
	}
	b.finish()
	return p, true
}

// readLockedFile reads a file block, which holds the hash of the plugin's executable for
// one platform.
func readLockedFile(s *source, raw *hclsyntax.Block, diags *Diagnostics) (platform, hash string, at Position) {
	b := openBlock(s, raw, diags, "GOOS/GOARCH")
	if b == nil {
		return "", "", Position{}
	}
	platform, at = b.labels[0], b.labelPos(raw, 0)
	if problem := CheckPlatform(platform); problem != "" {
		diags.add(at, "invalid platform", "%s", problem)
	}
	b.require("sha256", "the hash of the plugin's executable is required")
	hash = b.text("sha256")
	if problem := checkSHA256(hash); b.hasKind("sha256", stringValue) && problem != "" {
		diags.add(b.pos("sha256"), "invalid SHA-256", "%s", problem)
	}
	b.finish()
	return platform, hash, at
}

var (
	platformName = lazyregexp.New(`^[a-z0-9]+/[a-z0-9]+$`)
	lowerHex     = lazyregexp.New(`^[0-9a-f]{64}$`)
	anyCaseHex   = lazyregexp.New(`^[0-9A-Fa-f]{64}$`)
)

// CheckPlatform returns why platform is not a valid GOOS/GOARCH pair, or "".
func CheckPlatform(platform string) string {
	if platformName.MatchString(platform) {
		return ""
	}
	return fmt.Sprintf(`%q: a platform must be GOOS/GOARCH, such as "linux/amd64" or "aix/ppc64"`, platform)
}

// checkSHA256 returns why hash is invalid, or "". Only lower case is accepted, so that
// equivalent lock files are identical.
func checkSHA256(hash string) string {
	switch {
	case lowerHex.MatchString(hash):
		return ""
	case anyCaseHex.MatchString(hash):
		return "write it in lower case: " + strings.ToLower(hash)
	default:
		return fmt.Sprintf("want 64 hexadecimal digits, got %d characters", len(hash))
	}
}

// lockHeader is the comment at the top of a new lock file.
const lockHeader = `# Third-party plugins that mqhk may start, with the hashes of their executables.
# Written by "mqhk plugin lock". Keep this file under version control.
`

// With returns the contents of the lock file with the entry for p added or replaced.
// Everything else, including comments, is preserved. With parses the result again to
// verify that no other entry changed.
func (l Lock) With(p LockedPlugin) ([]byte, error) {
	text := l.text
	if len(text) == 0 {
		text = []byte(lockHeader)
	}
	file, diagnostics := hclwrite.ParseConfig(text, l.File, hcl.InitialPos)
	if diagnostics.HasErrors() {
		return nil, fmt.Errorf("reading %s: %w", l.File, diagnostics)
	}
	setPluginBlock(file.Body(), p)
	written := hclwrite.Format(file.Bytes())
	reparsed, err := ParseLock(l.File, written)
	if err != nil {
		return nil, fmt.Errorf("cannot add plugin %s to %s: %w", p.Name, l.File, err)
	}
	if !reparsed.equalsUpdated(l, p) {
		return nil, fmt.Errorf("cannot add plugin %s to %s: other entries would change", p.Name, l.File)
	}
	return written, nil
}

// setPluginBlock adds or updates the block for p.
func setPluginBlock(body *hclwrite.Body, p LockedPlugin) {
	entry := body.FirstMatchingBlock("plugin", []string{p.Name})
	if entry == nil {
		if len(body.Blocks()) > 0 || len(body.Attributes()) > 0 || len(body.BuildTokens(nil)) > 0 {
			body.AppendNewline()
		}
		entry = body.AppendNewBlock("plugin", []string{p.Name})
	}
	entry.Body().SetAttributeValue("version", cty.StringVal(p.Version))
	entry.Body().SetAttributeValue("protocol", cty.NumberIntVal(int64(p.Protocol)))
	for _, old := range entry.Body().Blocks() {
		if labels := old.Labels(); old.Type() == "file" && len(labels) == 1 && p.SHA256[labels[0]] == "" {
			entry.Body().RemoveBlock(old)
		}
	}
	for _, platform := range p.Platforms() {
		fileBlock := entry.Body().FirstMatchingBlock("file", []string{platform})
		if fileBlock == nil {
			fileBlock = entry.Body().AppendNewBlock("file", []string{platform})
		}
		fileBlock.Body().SetAttributeValue("sha256", cty.StringVal(p.SHA256[platform]))
	}
}

// equalsUpdated reports whether l equals the lock original after the plugin entry named
// by the parameter updated has been added to it or replaced in it.
func (l Lock) equalsUpdated(original Lock, updated LockedPlugin) bool {
	want := make(map[string]LockedPlugin)
	for _, p := range original.Plugins {
		want[p.Name] = p
	}
	want[updated.Name] = updated
	if len(want) != len(l.Plugins) {
		return false
	}
	for _, p := range l.Plugins {
		if expected, ok := want[p.Name]; !ok || !p.Equal(expected) {
			return false
		}
	}
	return true
}

// Equal reports whether two entries are equal, ignoring their positions.
func (p LockedPlugin) Equal(other LockedPlugin) bool {
	return p.Name == other.Name && p.Version == other.Version && p.Protocol == other.Protocol && maps.Equal(p.SHA256, other.SHA256)
}
