package recoverypoint

import (
	"time"

	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

// Default values of plugin settings.
const (
	defaultBehind    = 20      // setting "behind", in segments
	defaultNotMoving = 7 * day // setting "not_moving"
	defaultLeaveFree = 10      // setting "images_leave_free", in percent
)

// Terms holds a platform's terminology for messages and setting descriptions. The
// comments give the values for Multiplatforms as examples.
type Terms struct {
	Segment      string // "extent"
	Current      string // "the current extent"
	RestartPoint string // "restart recovery point"
	Storage      string // "log file system"
}

// LagFields returns the settings that control when a lagging recovery point is reported.
// The setting "not_moving" limits the age of a recovery point. Each platform measures
// that age differently, so the caller passes the setting's description.
func (t Terms) LagFields(notMovingDoc string) []schema.Field {
	return []schema.Field{
		{Name: "behind", Kind: schema.Int, Default: int64(defaultBehind), Min: 1, Max: 1000000,
			Doc: "Report a recovery point that is more than this many " + humanize.Plural(t.Segment) + " behind " + t.Current + "."},
		{Name: "not_moving", Kind: schema.Duration, Default: defaultNotMoving, Min: int64(time.Minute), Max: int64(366 * day), Doc: notMovingDoc},
	}
}

// ImageFields returns the settings for recording media images. recordDoc is the
// description of record_images; minLag is the lowest valid value of images_when_behind.
func (t Terms) ImageFields(recordDoc string, minLag int64) []schema.Field {
	return []schema.Field{
		{Name: "record_images", Kind: schema.Bool, Default: false, Doc: recordDoc},
		{Name: "images_when_behind", Kind: schema.Int, Default: int64(2), Min: minLag, Max: 1000000,
			Doc: "Record images only if the media recovery point is at least this many " + humanize.Plural(t.Segment) + " behind " + t.Current + ", not counting those filled by the previous images."},
		{Name: "images_leave_free", Kind: schema.Int, Default: int64(defaultLeaveFree), Min: 1, Max: 90,
			Doc: "Percentage of the " + t.Storage + " that must stay free after recording images."},
		{Name: "images_within", Kind: schema.Duration, Default: time.Hour, Min: int64(time.Minute), Max: int64(day),
			Doc: "Timeout for recording images."},
	}
}
