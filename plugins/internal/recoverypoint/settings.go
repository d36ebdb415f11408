package recoverypoint

import (
	"time"

	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

// Default values of plugin settings.
const (
	defaultBehind    = 20      // setting "lag_warning_segments", in segments
	defaultNotMoving = 7 * day // setting "lag_warning_age"
)

// ImageTimeout is the time allowed for recording media images.
const ImageTimeout = time.Hour

// ImageConfirmWait is the time allowed for the media recovery point to move after that. If MQ
// moves it only at its next checkpoint, the next run deletes the old log.
const ImageConfirmWait = 10 * time.Second

// Terms holds a platform's terminology for messages and setting descriptions. The
// comments give the values for Multiplatforms as examples.
type Terms struct {
	Segment      string // "extent"
	Current      string // "the current extent"
	RestartPoint string // "restart recovery point"
	Storage      string // "log file system"
}

// LagFields returns the settings that control when a lagging recovery point is reported.
// The setting "lag_warning_age" limits the age of a recovery point. Each platform measures
// that age differently, so the caller passes the setting's description.
func (t Terms) LagFields(notMovingDoc string) []schema.Field {
	return []schema.Field{
		{Name: "lag_warning_segments", Kind: schema.Int, Default: int64(defaultBehind), Min: 1, Max: 1000000,
			Doc: "Report a recovery point that is more than this many " + humanize.Plural(t.Segment) + " behind " + t.Current + ", unless the task's images advance it."},
		{Name: "lag_warning_age", Kind: schema.Duration, Default: defaultNotMoving, Min: int64(time.Minute), Max: int64(366 * day), Doc: notMovingDoc},
	}
}

// ImageFields returns the settings for recording media images. recordDoc is the
// description of record_images; minLag is the lowest valid value of images_when_behind.
func (t Terms) ImageFields(recordDoc string, minLag int64) []schema.Field {
	return []schema.Field{
		{Name: sdk.SettingRecordImages, Kind: schema.Bool, Default: false, Doc: recordDoc},
		{Name: "images_when_behind", Kind: schema.Int, Default: int64(2), Min: minLag, Max: 1000000,
			Doc: "Record images when the media recovery point is at least this many " + humanize.Plural(t.Segment) + " behind " + t.Current + ". " +
				"The log that the previous images wrote does not count. Images are also recorded when the age of the point reaches three quarters of lag_warning_age. " +
				"On a disk that is filling up, images are recorded as soon as they let mqhk free space."},
	}
}

// DiskFields returns the setting that controls when a filling disk is reported.
func (t Terms) DiskFields(defaultPercent int64) []schema.Field {
	return []schema.Field{{Name: sdk.SettingDiskWarningPercent, Kind: schema.Int, Default: defaultPercent, Min: 1, Max: 95,
		Doc: "Report the " + t.Storage + ", or another disk of the target, if its usage has reached this percentage. From 95% the finding is critical."}}
}
