package cfbackup

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/observe/zos/logmap"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

const day = 24 * time.Hour

// The range of EXCLINT that BACKUP CFSTRUCT accepts. EXCLINT (exclusion interval) is the
// period of most recent activity that a backup leaves out.
const (
	minExclint = 30 * time.Second
	maxExclint = logmap.MaxExclint
)

// defaultRecoveryRate is the log read rate, 2.7 MB/s, of IBM's page set example in
// "Achieving specific recovery targets".
const defaultRecoveryRate = 2700 << 10

// configSchema describes a task's config block.
func configSchema() schema.Schema {
	return schema.Schema{
		Doc: "Backup interval, window and member, and thresholds for findings.",
		Fields: []schema.Field{
			{Name: "interval", Kind: schema.Duration, Default: time.Hour, Min: int64(time.Minute), Max: int64(day),
				Doc: "Backup interval. A backup older than twice the interval is a warning; one older than 24 hours is critical."},
			{Name: "skip_younger", Kind: schema.Duration, Default: time.Duration(0), Min: 0, Max: int64(day),
				Doc: "Skip structures whose last backup is younger than this; 0s skips none."},
			{Name: "exclint", Kind: schema.Duration, Default: minExclint, Min: int64(minExclint), Max: int64(maxExclint),
				Doc: "EXCLINT: the period of recent activity that an image excludes. " +
					"A recovery reads it from the members' logs instead."},
			{Name: "backup_queue_manager", Kind: schema.String, Default: "",
				Doc: "Member that takes the backups. If empty, the backup member of the target is used."},
			{Name: "fallback_queue_managers", Kind: schema.Strings, Default: []string{},
				Doc: "Fallback members, in order of preference, for when the backup member is unavailable. Images " +
					"fill the log of the member that writes them, so only members listed here are used."},
			{Name: "backup_window", Kind: schema.String, Default: "",
				Doc: "Backup window in the group's local time, such as \"22:00-05:00\". Within it, a " +
					"structure is backed up as soon as it is nearly empty; otherwise only when its " +
					"backup reaches the interval. If empty, structures are backed up in every run."},
			{Name: "nearly_empty", Kind: schema.Int, Default: int64(10), Min: 1, Max: 100,
				Doc: "Percentage up to which a structure and its shared message data sets count as nearly empty."},
			{Name: "image_bytes", Kind: schema.Size, Default: int64(0), Min: 0, Max: 1 << 50,
				Doc: "Limit on the total size of the images in one run; further backups wait for the " +
					"next run. With 0B, only the member's free active log space limits them."},
			{Name: "exceed_active_logs", Kind: schema.Bool, Default: false,
				Doc: "Allow an image larger than the member's free active log space; it is then that member's " +
					"only image in the run. If offloading cannot keep up, all work on the member stops."},
			{Name: "backup_timeout", Kind: schema.Duration, Default: 30 * time.Minute, Min: int64(time.Minute), Max: int64(day),
				Doc: "Timeout for a backup, after which its outcome is recorded as unknown."},
			{Name: "stuck_after", Kind: schema.Duration, Default: time.Hour, Min: int64(time.Minute), Max: int64(day),
				Doc: "Report a backup as stuck if it runs for longer than this."},
			{Name: "recovery_rate", Kind: schema.Size, Default: int64(defaultRecoveryRate), Min: 1 << 10, Max: 1 << 40,
				Doc: "Bytes of log that a recovery reads per second, used to estimate " +
					"its duration. Measure it from CSQE130I and CSQE131I."},
			{Name: "recovery_set", Kind: schema.Bool, Default: false,
				Doc: "Create a recovery set for another site: archive every member's log (ARCHIVE LOG) " +
					"after the backups. Use a separate task that runs once or twice a day."},
		},
	}
}

// Check implements [sdk.Checker]. It validates the format of the window setting,
// which the schema cannot express.
func (p Plugin) Check(_ context.Context, request sdk.Request) []sdk.Diagnostic {
	if _, err := parseWindow(request.Config.String("backup_window")); err != nil {
		return []sdk.Diagnostic{{Path: "backup_window", Text: err.Error()}}
	}
	return nil
}

// window is the daily time range in which backups are preferably taken. from and to are
// times since midnight. The zero value means that no window is set.
type window struct{ from, to time.Duration }

// parseWindow parses a range such as "22:00-05:00". Equal times are rejected as
// ambiguous.
func parseWindow(text string) (window, error) {
	text = strings.TrimSpace(text)
	if text == "" {
		return window{}, nil
	}
	first, last, ok := strings.Cut(text, "-")
	from, err := time.Parse("15:04", strings.TrimSpace(first))
	to, errTo := time.Parse("15:04", strings.TrimSpace(last))
	if !ok || err != nil || errTo != nil {
		return window{}, fmt.Errorf("%q is not a time range such as \"22:00-05:00\"", text)
	}
	w := window{sinceMidnight(from), sinceMidnight(to)}
	if w.from == w.to {
		return window{}, fmt.Errorf("%q has the same start and end time", text)
	}
	return w, nil
}

// sinceMidnight returns the wall-clock time of day.
func sinceMidnight(at time.Time) time.Duration {
	return time.Duration(at.Hour())*time.Hour + time.Duration(at.Minute())*time.Minute + time.Duration(at.Second())*time.Second
}

func (w window) isSet() bool { return w != window{} }

// contains reports whether a time of day is in the window, excluding its end.
func (w window) contains(at time.Duration) bool {
	if w.from < w.to {
		return at >= w.from && at < w.to
	}
	return at >= w.from || at < w.to
}
