package varianttest

import (
	"strings"

	"github.com/mqhk/mqhk/core/sim/variant"
)

var selftestSites = []string{"selftest"}

var selftestOnly = []Variant{
	{
		Name: variant.DspmqinfCommand, Sites: selftestSites,
		Doc: "`dspmqinf` prints an `addmqinf` command instead of a stanza.",
		Layout: on(`^dspmqinf \S+$`, func(r *variant.Reply) {
			r.Body = strings.NewReplacer("QueueManager:", "addmqinf -s QueueManager", "\n   ", " -v ").Replace(r.Body)
		}),
	},
	{
		Name: variant.LogFlagsSwapped, Sites: selftestSites,
		Doc: "`crtmqm -lla` selects LogManagement=Archive, and `-lln` selects Automatic.",
	},
	{
		Name: variant.RecoveryAtStart, Sites: selftestSites,
		Doc: "`strmqm` recovers a damaged queue, and fails if an extent for that is missing.",
	},
	{
		Name: variant.PreemptiveEndIsClean, Sites: selftestSites,
		Doc: "`endmqm -p` ends the queue manager as `endmqm -i` does, with a last checkpoint.",
	},
	{
		Name: variant.ReclogTooLate, Sites: selftestSites, OnlySelftestDetects: true,
		Doc: "Contrary to IBM's manual, a restart needs the extent before RECLOG.",
	},
	{
		Name: variant.MedialogTooLate, Sites: selftestSites, OnlySelftestDetects: true,
		Doc: "Contrary to IBM's manual, a media recovery needs the extent before MEDIALOG.",
	},
}
