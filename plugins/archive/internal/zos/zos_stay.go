package zos

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/internal/humanize"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/observe/zos/archives"
	"github.com/mqhk/mqhk/core/recovery"
)

// Verdict reasons that the plugin adds to those of package archives.
const (
	reasonOtherCopy = "other-copy"
	reasonMove      = "moved-not-deleted"
)

// keepReasons describes why unneeded data sets are kept, in report order.
var keepReasons = []struct{ reason, text string }{
	{archives.ReasonTape, "are on tape and left to the tape management system"},
	{archives.ReasonRetained, "are still under retention (RETPD, EXPDT)"},
	{archives.ReasonRetentionUnknown, "may be under retention (their expiration dates could not be checked)"},
	{archives.ReasonVolumesUnknown, "are on volumes that are not known to be disks"},
	{archives.ReasonNotCatalogued, "are not in the catalog"},
	{archives.ReasonMigrated, "are already migrated"},
	{reasonOtherCopy, "belong to the other log copy and are left for a later run"},
}

// keptFindings counts, by reason, the data sets that are kept although recovery does not
// need them.
func (p *planner) keptFindings() []finding.Finding {
	count, bytes := map[string]int{}, map[string]int64{}
	for log := range p.decision.Managers {
		m := &p.decision.Managers[log]
		for i, verdict := range m.Verdicts {
			if verdict.Kind == recovery.Keep {
				count[verdict.Reason]++
				bytes[verdict.Reason] += m.Inventory.Segments[i].Bytes
			}
		}
	}
	var parts []string
	for _, w := range keepReasons {
		if n := count[w.reason]; n > 0 {
			parts = append(parts, fmt.Sprintf("%d (%s) %s", n, humanize.Bytes(bytes[w.reason]), w.text))
		}
	}
	if len(parts) == 0 {
		return nil
	}
	return slices.Clip([]finding.Finding{p.newFinding(finding.ArchivesStay, "of the data sets not needed for recovery, %s", strings.Join(parts, ", "))})
}
