package archive

import (
	"time"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/observe/zos/archives"
	"github.com/mqhk/mqhk/plugins/schema"
)

// The settings of tasks for queue-sharing groups.
const (
	generationsSetting = archives.GenerationsSetting
	pageSetsSetting    = "page_set_interval"
	structuresSetting  = "structure_interval"
	copySetting        = "delete_copy"
	switchesSetting    = "own_switches_per_day"
)

const day = 24 * time.Hour

// groupFields are the settings that are for queue-sharing groups alone.
func groupFields() []schema.Field {
	return []schema.Field{
		{Name: generationsSetting, Kind: schema.Int, Default: int64(0), Min: 0, Max: 1000,
			Doc: "z/OS: how many page set backups of each member the site keeps, newest first; 0: every one that was noted and not ended. Strategies but aggressive count one more."},
		{Name: pageSetsSetting, Kind: schema.Duration, Default: day, Min: int64(time.Hour), Max: int64(366 * day),
			Doc: "z/OS: how often page sets are copied: when archives that only the oldest kept copy needs are needed no more."},
		{Name: structuresSetting, Kind: schema.Duration, Default: time.Hour, Min: int64(time.Minute), Max: int64(day),
			Doc: "z/OS: how often structures are backed up (the interval of cfbackup): when archives that only they need are needed no more."},
		{Name: copySetting, Kind: schema.Int, Default: int64(0), Min: 0, Max: bsds.Copies,
			Doc: "z/OS: of which copy of the archive logs a run lets data sets go; 0: of that of which more may go, of copy 2 where both have as many. It is never both."},
		{Name: switchesSetting, Kind: schema.Int, Default: int64(1), Min: 0, Max: 24 * 60,
			Doc: "z/OS: how often in a day jobs of the site switch the log of every member by ARCHIVE LOG, a recovery set of cfbackup among them. Counted on top of the archives of the last day."},
	}
}
