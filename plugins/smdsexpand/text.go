package smdsexpand

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/core/observe/zos"
)

const notKnown = "not known"

func formatNumber(n zos.Number) string {
	if !n.Known {
		return notKnown
	}
	return strconv.FormatInt(n.Value, 10)
}

// shortList joins the first few names and counts the rest.
func shortList(names []string) string {
	const maxListed = 4
	if len(names) <= maxListed {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:maxListed], ", "), len(names)-maxListed)
}
