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

// Bundled returns the built-in policies conservative, fast-startup and aggressive, from
// most to least log retained. All are scheduled in plan mode. Their tasks have the
// default capabilities from checks.
func Bundled(checks Checks) []Policy {
	all := slices.Clone(bundled())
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
// for a site's own policy.
func BundledSource(name string) (string, bool) {
	text, err := bundledFiles.ReadFile(path.Join("bundled", name+".hcl"))
	return string(text), err == nil
}

// bundled parses the embedded files once. An error in them is a bug, so it panics; the
// tests parse them all.
var bundled = sync.OnceValue(func() []Policy {
	var policies []Policy
	for _, name := range []string{"conservative", "fast-startup", "aggressive"} {
		text, _ := BundledSource(name)
		s, problem := newSource(path.Join("bundled", name+".hcl"), []byte(text))
		if problem != nil {
			panic(fmt.Sprintf("bundled policy: %s", problem))
		}
		var ds Diagnostics
		r := &reader{ds: &ds, config: &Configuration{}}
		if r.readFile(s); len(ds) > 0 {
			panic(fmt.Sprintf("bundled policy: %v", ds))
		}
		for _, p := range r.config.Policies {
			p.Bundled = true
			policies = append(policies, p)
		}
	}
	return policies
})
