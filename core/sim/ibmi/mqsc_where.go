package ibmi

import (
	"slices"

	"github.com/mqhk/mqhk/core/format/mqsc"
)

// filter reads WHERE(attribute operator value). Without one everything fits.
func (d display) filter(command mqsc.Command) (func(values []string) bool, error) {
	where, given := command.Get("WHERE")
	if !given {
		return func([]string) bool { return true }, nil
	}
	filter := mqsc.ParseFilter(where)
	if filter == nil || !slices.Contains(d.attributes, filter.Attribute) {
		return nil, errSyntax
	}
	at := slices.Index(d.attributes, filter.Attribute)
	return func(values []string) bool { return filter.Match(values[at]) }, nil
}
