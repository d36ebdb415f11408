package policies

import (
	"embed"
	"fmt"
	"path"
	"slices"
	"sync"
)

//go:embed bundled/*.hcl
var bundledFiles embed.FS

// Bundled returns the built-in policies conservative, fast-startup and aggressive,
// ordered from the one that keeps the most log to the one that keeps the least. All are
// scheduled in plan mode. Their tasks have the default capabilities from [Checks.Allow].
func Bundled(checks Checks) []Policy {
	all := slices.Clone(parsedBundled())
	for i := range all {
		all[i].Tasks = slices.Clone(all[i].Tasks)
		for k := range all[i].Tasks {
			t := &all[i].Tasks[k]
			t.defaultAllow = checks.defaultAllow(t.Plugin)
			t.Allow = t.defaultAllow
		}
	}
	return all
}

// BundledSource returns the source of a bundled policy, including comments, as a template
// for a user's own policy.
func BundledSource(name string) (string, bool) {
	text, err := bundledFiles.ReadFile(path.Join("bundled", name+".hcl"))
	return string(text), err == nil
}

// parsedBundled parses the embedded files once. An error in them is a bug, so it panics;
// the tests parse them all.
var parsedBundled = sync.OnceValue(func() []Policy {
	var policies []Policy
	for _, name := range []string{"conservative", "fast-startup", "aggressive"} {
		text, _ := BundledSource(name)
		s, problem := newSource(path.Join("bundled", name+".hcl"), []byte(text))
		if problem != nil {
			panic(fmt.Sprintf("bundled policy: %s", problem))
		}
		var diags Diagnostics
		r := &reader{diags: &diags, config: &Configuration{}}
		if r.readFile(s); len(diags) > 0 {
			panic(fmt.Sprintf("bundled policy: %v", diags))
		}
		for _, p := range r.config.Policies {
			p.Bundled = true
			policies = append(policies, p)
		}
	}
	return policies
})
