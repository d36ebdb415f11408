package policies

import (
	"embed"
	"path"
	"sync"
)

//go:embed bundled/*.hcl
var bundledFiles embed.FS

var bundledNames = []string{"conservative", "fast-startup", "aggressive"}

// Bundled returns the built-in policies, ordered from the one that keeps the most log to
// the one that keeps the least. All are scheduled in plan mode. Their tasks have the
// default capabilities from [Checks.Allow].
func Bundled(checks Checks) []Policy {
	r := newReader(Checks{Allow: checks.Allow, Traits: checks.Traits})
	for i, name := range bundledNames {
		b := bundledBlocks()[name]
		r.source = b.at.source
		r.readPolicy(b)
		r.config.Policies[i].Bundled = true
	}
	return r.config.Policies
}

// BundledSource returns the source of a bundled policy, including comments, as a template
// for a user's own policy.
func BundledSource(name string) (string, bool) {
	text, err := bundledFiles.ReadFile(path.Join("bundled", name+".hcl"))
	return string(text), err == nil
}

// bundledBlocks parses the embedded files once. The tests check that they have no errors.
var bundledBlocks = sync.OnceValue(func() map[string]*block {
	blocks := map[string]*block{}
	for _, name := range bundledNames {
		text, _ := BundledSource(name)
		r := newReader(Checks{})
		r.source, _ = newSource(path.Join("bundled", name+".hcl"), []byte(text))
		body, _ := parse(r.source)
		blocks[name] = r.open(body.Blocks[0])
	}
	return blocks
})
