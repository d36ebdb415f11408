package extents

import (
	"fmt"
	"time"

	"github.com/mqhk/mqhk/core/logsize"
)

// Kind is the log type. Its values are those of LogType in qm.ini.
type Kind string

// The log types.
const (
	Circular Kind = "CIRCULAR"
	Linear   Kind = "LINEAR"
)

// Management says who deletes the extents of a linear log. Its values are those of
// LogManagement in qm.ini.
type Management string

// The log management modes. A circular log has none.
const (
	Manual    Management = "Manual"    // the administrator deletes unneeded extents
	Automatic Management = "Automatic" // the queue manager reuses or deletes them
	Archive   Management = "Archive"   // like Automatic, but only once they are marked as archived
)

// Settings are the log settings in qm.ini, the queue manager's configuration file. Kind and FilePages are fixed when the log is
// created, and [Open] ignores them. The other settings take effect at each start.
//
// Primary files are allocated when the log is created. Secondary files are added when
// restart recovery needs more extents than the primary files hold.
type Settings struct {
	Kind       Kind
	Management Management // default: Manual
	Primary    int        // number of files; 0 for the default in Limits
	Secondary  int        // number of files; 0 for the default in Limits
	FilePages  int        // 4 KiB pages per file; 0 for the default in Limits
	// Limits holds the defaults and allowed ranges of the MQ release. The zero value
	// selects those of the newest release on AIX and Linux.
	Limits logsize.Limits
	// First is the number of the first extent of a new linear log. Tests set it close to
	// 9999999, where the numbers wrap.
	First int
	// Began is the time at which the log was created.
	Began time.Time
}

// normalize fills in defaults and validates the settings.
func (s Settings) normalize() (Settings, error) {
	if s.Limits == (logsize.Limits{}) {
		s.Limits = logsize.LimitsOf("", false) // newest release, not on Windows
	}
	if s.Primary == 0 {
		s.Primary = s.Limits.DefaultPrimary
	}
	if s.Secondary == 0 {
		s.Secondary = s.Limits.DefaultSecondary
	}
	if s.FilePages == 0 {
		s.FilePages = s.Limits.DefaultPages
	}
	switch {
	case s.Kind == Circular:
		s.Management, s.First = "", 0
	case s.Kind != Linear:
		return s, fmt.Errorf("%w: unknown log type %q", ErrSettings, s.Kind)
	case s.Management == "":
		s.Management = Manual
	case s.Management != Manual && s.Management != Automatic && s.Management != Archive:
		return s, fmt.Errorf("%w: unknown log management %q", ErrSettings, s.Management)
	}
	if err := s.Limits.Check(s.Kind == Linear, s.Primary, s.Secondary, s.FilePages); err != nil {
		return s, fmt.Errorf("%w: %w", ErrSettings, err)
	}
	return s, nil
}

// extentCapacity is the number of record bytes in an extent. Its file is two pages
// larger.
func (s Settings) extentCapacity() int64 { return int64(s.FilePages) * logsize.PageSize }
func (s Settings) fileSize() int64       { return s.extentCapacity() + 2*logsize.PageSize }

// maxActive returns the maximum number of extents that restart may need.
func (s Settings) maxActive() int { return s.Primary + s.Secondary }
