package zos

import (
	"time"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/observe/zos/archives"
	"github.com/mqhk/mqhk/plugins/schema"
)

// Names of the task settings.
const (
	generationsSetting = archives.GenerationsSetting
	pageSetsSetting    = "page_set_interval"
	structuresSetting  = "structure_interval"
	copySetting        = "delete_copy"
	switchesSetting    = "own_switches_per_day"
)

const day = 24 * time.Hour

// Fields returns the task settings that apply to z/OS.
func Fields() []schema.Field {
	return []schema.Field{
		{Name: generationsSetting, Kind: schema.Int, Default: int64(0), Min: 0, Max: 1000,
			Doc: "z/OS: number of page set backups that the site retains per member; 0 retains every backup " +
				"whose note has not ended. All strategies except aggressive keep the log for one more."},
		{Name: pageSetsSetting, Kind: schema.Duration, Default: day, Min: int64(time.Hour), Max: int64(366 * day),
			Doc: "z/OS: interval between page set backups. Used to estimate how long archive logs are needed."},
		{Name: structuresSetting, Kind: schema.Duration, Default: time.Hour, Min: int64(time.Minute), Max: int64(day),
			Doc: "z/OS: interval between structure backups (the interval of " +
				"cfbackup). Used to estimate how long archive logs are needed."},
		{Name: copySetting, Kind: schema.Int, Default: int64(0), Min: 0, Max: bsds.Copies,
			Doc: "z/OS: the archive log copy (1 or 2) to prune. 0 selects the copy with more " +
				"eligible data sets, or copy 2 in a tie. A run never prunes both."},
		{Name: switchesSetting, Kind: schema.Int, Default: int64(1), Min: 0, Max: 24 * 60,
			Doc: "z/OS: number of ARCHIVE LOG commands that the site's jobs issue per member and day, " +
				"including those for cfbackup recovery sets. Added to the archive rate of the last day."},
	}
}
