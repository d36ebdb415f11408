package builtin

import (
	"slices"
	"testing"

	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

// By default a built-in plugin is allowed exactly the kinds of action that it
// declares. None may run arbitrary commands or custom actions.
func TestDefaultAllowMatchesActions(t *testing.T) {
	for name, builtin := range Plugins("test") {
		plugin, allowed := builtin.Plugin, builtin.Allow
		var kinds []string
		for _, c := range allowed {
			if c.Kind == policies.AllowCommand && c.Verb == "" || c.Kind == policies.AllowCustom {
				t.Errorf("%s is allowed %s by default", name, c)
			}
			if parsed, err := policies.ParseCapability(c.String()); parsed != c || err != nil {
				t.Errorf("%s: %s is parsed as %s, %v", name, c, parsed, err)
			}
			kinds = append(kinds, c.Kind)
		}
		described := plugin.Describe().Actions
		for _, kind := range described {
			if !slices.Contains(kinds, string(kind)) {
				t.Errorf("%s plans %s but is not allowed to", name, kind)
			}
		}
		for _, kind := range kinds {
			if !slices.Contains(described, sdk.Kind(kind)) {
				t.Errorf("%s is allowed %s but never plans it", name, kind)
			}
		}
	}
}
