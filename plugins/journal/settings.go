package journal

import (
	"slices"

	"github.com/mqhk/mqhk/plugins/internal/recoverypoint"
	"github.com/mqhk/mqhk/plugins/schema"
)

var terms = recoverypoint.Terms{
	Segment:      "receiver",
	Current:      "the attached receiver",
	RestartPoint: "startup recovery point",
	Storage:      "auxiliary storage pool",
}

// configSchema describes a task's config block.
func configSchema() schema.Schema {
	return schema.Schema{
		Doc: "Thresholds for findings, and recording of media images. These settings do not change which receivers are retained.",
		Fields: slices.Concat(
			terms.LagFields("Report a recovery point whose journal entry is older than this."),
			[]schema.Field{{Name: "long_chain", Kind: schema.Int, Default: int64(200), Min: 2, Max: 1000000,
				Doc: "Report a receiver chain with more receivers than this."}},
			terms.ImageFields("Attach a new receiver and record media images of all objects (CHGJRN, RCDMQMIMG), then plan again.", 2)),
	}
}
