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

// minExclint is the smallest EXCLINT that BACKUP CFSTRUCT accepts.
const minExclint = 30 * time.Second

func configSchema() schema.Schema {
	return schema.Schema{
		Doc: "When and on which member the structures are backed up.",
		Fields: []schema.Field{
			{Name: "interval", Kind: schema.Duration, Default: time.Hour, Min: int64(time.Minute), Max: int64(day),
				Doc: "Time between two backups of a structure. " +
					"If your own job has taken a backup on another member, mqhk takes no backup for a third of this interval. " +
					"A backup that is older than twice the interval is a warning. " +
					"A backup that is older than 24 hours is critical, once the next backup is an hour overdue."},
			{Name: sdk.SettingBackupQueueManager, Kind: schema.String, Default: "",
				Doc: "Member that takes the backups. If empty, the backup member of the target is used."},
			{Name: "fallback_queue_managers", Kind: schema.Strings, Default: []string{},
				Doc: "Members, in order of preference, that take a backup when the backup member cannot."},
			{Name: "backup_window", Kind: schema.String, Default: "",
				Doc: "Preferred hours for backups, in the group's local time, such as \"22:00-05:00\". " +
					"During these hours, a structure is backed up as soon as it is at most 10% full. " +
					"At any time, a structure is backed up when its last backup is as old as the interval. " +
					"Without this setting, every run backs up each structure that has no fresh backup."},
			{Name: "backup_timeout", Kind: schema.Duration, Default: 30 * time.Minute, Min: int64(time.Minute), Max: int64(day),
				Doc: "How long a run waits for a backup to finish. A backup that takes twice this time is reported as stuck."},
			{Name: "exclint", Kind: schema.Duration, Default: minExclint, Min: int64(minExclint), Max: int64(logmap.MaxExclint),
				Doc: "EXCLINT of BACKUP CFSTRUCT: the period of recent activity that a backup excludes."},
			{Name: "exceed_active_logs", Kind: schema.Bool, Default: false,
				Doc: "Allow a backup that is, or could be, larger than the member's free active log space. " +
					"If offloading cannot keep up, all work on the member stops."},
			{Name: "recovery_set", Kind: schema.Bool, Default: false,
				Doc: "Create a recovery set for another site: archive every member's log (ARCHIVE LOG) " +
					"after the backups. Use a separate task that runs once or twice a day."},
		},
	}
}

// Check implements [sdk.Checker]. It validates the format of the window setting,
// which the schema cannot express.
func (Plugin) Check(_ context.Context, request sdk.Request) []sdk.Diagnostic {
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
