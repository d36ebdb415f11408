package smdsexpand

import (
	"context"
	"fmt"
	"strings"

	"github.com/mqhk/mqhk/plugins"
)

// Check validates what the schema cannot: data set names and contradictory limits.
func (p Plugin) Check(_ context.Context, request plugins.Request) []plugins.Complaint {
	var diagnostics []plugins.Complaint
	add := func(path, format string, args ...any) {
		diagnostics = append(diagnostics, plugins.Complaint{Path: path, Text: fmt.Sprintf(format, args...)})
	}
	c := configOf(request.Config)
	for _, name := range c.expandAgain {
		structure, owner, ok := strings.Cut(name, "/")
		if !ok || !mqName.MatchString(structure) || !mqName.MatchString(owner) {
			add("expand_again", "%q is not STRUCTURE/OWNER, such as APPSTR1/QMA1", name)
		}
	}
	if c.limits.maxBytesExtended < c.limits.maxBytes {
		add("largest_extended", "must not be less than largest")
	}
	if c.volumes > c.limits.volumes {
		add("volumes", "must not exceed volumes_at_most")
	}
	return diagnostics
}
