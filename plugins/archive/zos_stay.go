package archive

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/observe/zos/archives"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/internal/recoverypoint"
)

// Verdict reasons that the plugin adds to those of package archives.
const (
	reasonOtherCopy = "other-copy"
	reasonMove      = "moved-not-deleted"
)

// stayWords say in a finding why data sets stay, in this order.
var stayWords = []struct{ reason, text string }{
	{archives.ReasonTape, "are on tape, which the tape management system frees"},
	{archives.ReasonRetained, "may not be deleted yet (RETPD, EXPDT)"},
	{archives.ReasonRetentionUnknown, "may be retained: their expiration dates could not be judged"},
	{archives.ReasonVolumesUnknown, "are on volumes that are not known to be disks"},
	{archives.ReasonNotCatalogued, "are not in the catalog"},
	{archives.ReasonMigrated, "are migrated already"},
	{reasonOtherCopy, "are the other copy of what goes in this run, or wait for their turn"},
}

// stayFindings counts what no recovery needs and what is in no statement of this
// run, by the reason.
func (v *groupView) stayFindings() []finding.Finding {
	count, bytes := map[string]int{}, map[string]int64{}
	for log := range v.decision.Managers {
		m := &v.decision.Managers[log]
		for i, verdict := range m.Verdicts {
			if verdict.Kind == recovery.Keep {
				count[verdict.Reason]++
				bytes[verdict.Reason] += m.Inventory.Segments[i].Bytes
			}
		}
	}
	var parts []string
	for _, w := range stayWords {
		if n := count[w.reason]; n > 0 {
			parts = append(parts, fmt.Sprintf("%d (%s) %s", n, recoverypoint.SizeDown(bytes[w.reason]), w.text))
		}
	}
	if len(parts) == 0 {
		return nil
	}
	return slices.Clip([]finding.Finding{v.say(finding.ArchivesStay, "of the data sets that no recovery needs %s", strings.Join(parts, ", "))})
}
