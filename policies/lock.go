package policies

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"

	"github.com/hashicorp/hcl/v2"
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
	Name            string
	Version         string            `hcl:"version"`
	Protocol        int               `hcl:"protocol"`
	BacksUp         bool              `hcl:"backs_up"`
	ReportsRecovery bool              `hcl:"reports_recovery"`
	SHA256          map[string]string // lower-case hex, by GOOS/GOARCH
	At              Position          // where the entry is in the lock file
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
	r := &reader{source: s, diags: &diags}
	for _, raw := range r.knownBlocks(BlockType{Name: "a lock file", contains: []string{"plugin"}}, body) {
		if b := r.open(raw); b != nil {
			l.Plugins = append(l.Plugins, r.readLockedPlugin(b))
		}
	}
	reportDuplicates(&diags, "plugin", l.Plugins, func(p LockedPlugin) (string, Position) { return p.Name, p.At })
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
	return mapSlice(l.Plugins, func(p LockedPlugin) string { return p.Name })
}

// Platforms returns the sorted platforms for which the plugin is locked.
func (p LockedPlugin) Platforms() []string { return slices.Sorted(maps.Keys(p.SHA256)) }

func (r *reader) readLockedPlugin(b *block) LockedPlugin {
	p := LockedPlugin{Name: b.labels[0], At: b.labelsAt[0], SHA256: make(map[string]string)}
	if problem := sdk.CheckName(p.Name); problem != "" {
		r.diags.add(p.At, "invalid name", "%s", problem)
	}
	r.require(b)
	b.decode(&p)
	r.check(b, "version", "invalid version", sdk.CheckVersion)
	for _, file := range b.blocks {
		if problem := CheckPlatform(file.labels[0]); problem != "" {
			r.diags.add(file.labelsAt[0], "invalid platform", "%s", problem)
		}
		r.require(file)
		r.check(file, "sha256", "invalid SHA-256", func(hash string) string {
			return unless(lowerHex.MatchString(hash), "want 64 lower-case hexadecimal digits")
		})
		p.SHA256[file.labels[0]] = file.text("sha256")
	}
	reportDuplicates(r.diags, "file", b.blocks, func(file *block) (string, Position) { return file.labels[0], file.at })
	if len(b.blocks) == 0 {
		r.reportMissing(p.At, "missing file block", `write file "linux/amd64" { ... }`)
	}
	return p
}

var (
	platformName = lazyregexp.New(`^[a-z0-9]+/[a-z0-9]+$`)
	lowerHex     = lazyregexp.New(`^[0-9a-f]{64}$`)
)

// CheckPlatform returns why platform is not a valid GOOS/GOARCH pair, or "".
func CheckPlatform(platform string) string {
	return unless(platformName.MatchString(platform), `%q: a platform must be GOOS/GOARCH, such as "linux/amd64" or "aix/ppc64"`, platform)
}

// lockHeader is the comment at the top of a new lock file.
const lockHeader = `# Third-party plugins that mqhk may start, with the hashes of their executables.
# Written by "mqhk plugin lock". Keep this file under version control.
`

// With returns the contents of the lock file with the entry for p added or replaced.
// Everything else, including comments, is preserved.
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
	if _, err := ParseLock(l.File, written); err != nil {
		return nil, fmt.Errorf("cannot add plugin %s to %s: %w", p.Name, l.File, err)
	}
	return written, nil
}

// setPluginBlock adds or updates the block for p.
func setPluginBlock(body *hclwrite.Body, p LockedPlugin) {
	entry := body.FirstMatchingBlock("plugin", []string{p.Name})
	if entry == nil {
		if len(body.BuildTokens(nil)) > 0 {
			body.AppendNewline()
		}
		entry = body.AppendNewBlock("plugin", []string{p.Name})
	}
	entry.Body().SetAttributeValue("version", cty.StringVal(p.Version))
	entry.Body().SetAttributeValue("protocol", cty.NumberIntVal(int64(p.Protocol)))
	setFlag(entry.Body(), "backs_up", p.BacksUp)
	setFlag(entry.Body(), "reports_recovery", p.ReportsRecovery)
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

// Equal reports whether two entries are equal, ignoring their positions.
func (p LockedPlugin) Equal(other LockedPlugin) bool {
	return p.Name == other.Name && p.Version == other.Version && p.Protocol == other.Protocol &&
		p.BacksUp == other.BacksUp && p.ReportsRecovery == other.ReportsRecovery && maps.Equal(p.SHA256, other.SHA256)
}

// setFlag writes an attribute only if it is true.
func setFlag(body *hclwrite.Body, name string, value bool) {
	if value {
		body.SetAttributeValue(name, cty.True)
	} else {
		body.RemoveAttribute(name)
	}
}
