package multi

import (
	"slices"

	"github.com/mqhk/mqhk/plugins/schema"
)

// Fields returns the task settings that apply to Multiplatforms.
func Fields() []schema.Field {
	percent := func(name, doc string) schema.Field {
		return schema.Field{Name: name, Kind: schema.Int, Default: int64(80), Min: 1, Max: 100, Doc: doc}
	}
	return slices.Concat(
		terms.LagFields("Report a recovery point that stays in one extent for longer than this. The media recovery point of a log younger than this is not reported."),
		[]schema.Field{
			percent("file_system_percent", "Report a log file system whose usage has reached this percentage."),
			percent("log_percent", "Report a log whose use of primary log space (LOGINUSE, LOGUTIL) has reached this percentage."),
		},
		terms.ImageFields("Record media images of all objects (rcdmqimg), then plan again.", 1))
}
