package sizing

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// PageSize is the unit of LogFilePages, in bytes.
const PageSize = 4096

// ErrLimits reports a file count or size outside the limits of the MQ release.
var ErrLimits = errors.New("not allowed in this MQ release")

// LogLimits are the log limits and defaults of an MQ release. A log consists of primary
// files, which are always allocated, and secondary files, which are added when the
// primary files are full. Each file has LogFilePages pages.
type LogLimits struct {
	MinPrimary, MaxPrimary                         int
	MinSecondary, MaxSecondary                     int
	MinSum, MaxSum                                 int  // of primary and secondary files
	SumAppliesToLinear                             bool // MaxSum also applies to linear logs
	MinPages, MaxPages                             int
	DefaultPrimary, DefaultSecondary, DefaultPages int
}

// LogLimitsOf returns the limits of a release such as "9.4.0" or "5.3". An invalid release
// is treated as the newest.
//
// Up to MQ 6.0, circular logs have at most 63 files and linear logs have no limit. Two
// values have not been checked against IBM's documentation: the minimum of LogFilePages,
// and its maximum up to MQ 6.0.
func LogLimitsOf(release string, windows bool) LogLimits {
	l := LogLimits{MinPrimary: 2, MinSecondary: 1, MinSum: 3, DefaultPrimary: 3, DefaultSecondary: 2, MinPages: 64}
	if windows {
		l.MinPages = 32
	}
	switch {
	case majorVersion(release) < 7:
		l.MaxPrimary = 62
		l.MaxSecondary = 61
		l.MaxSum = 63
		l.MaxPages = 16384
		l.DefaultPages = 1024
		if windows {
			l.DefaultPages = 256
		}
	case windows:
		l.MaxPrimary = 254
		l.MaxSecondary = 253
		l.MaxSum = 255
		l.SumAppliesToLinear = true
		l.MaxPages = 65535
		l.DefaultPages = 4096
	default:
		l.MaxPrimary = 510
		l.MaxSecondary = 509
		l.MaxSum = 511
		l.SumAppliesToLinear = true
		l.MaxPages = 65535
		l.DefaultPages = 4096
	}
	return l
}

// majorVersion returns the first number of a release, or 9 if it is invalid.
func majorVersion(release string) int {
	first, _, _ := strings.Cut(strings.TrimSpace(release), ".")
	n, err := strconv.Atoi(first)
	if err != nil {
		return 9
	}
	return n
}

// Check returns an error wrapping [ErrLimits] if the settings are outside the limits.
func (l LogLimits) Check(linear bool, primary, secondary, pages int) error {
	if err := checkRange("LogFilePages", pages, l.MinPages, l.MaxPages); err != nil {
		return err
	}
	sum := primary + secondary
	if linear && !l.SumAppliesToLinear {
		switch {
		case primary < l.MinPrimary:
			return fmt.Errorf("%w: LogPrimaryFiles %d is less than %d", ErrLimits, primary, l.MinPrimary)
		case secondary < l.MinSecondary:
			return fmt.Errorf("%w: LogSecondaryFiles %d is less than %d", ErrLimits, secondary, l.MinSecondary)
		}
		return nil
	}
	return errors.Join(
		checkRange("LogPrimaryFiles", primary, l.MinPrimary, l.MaxPrimary),
		checkRange("LogSecondaryFiles", secondary, l.MinSecondary, l.MaxSecondary),
		checkRange("LogPrimaryFiles + LogSecondaryFiles", sum, l.MinSum, l.MaxSum))
}

func checkRange(name string, n, low, high int) error {
	if n < low || n > high {
		return fmt.Errorf("%w: %s %d is not in %d..%d", ErrLimits, name, n, low, high)
	}
	return nil
}
