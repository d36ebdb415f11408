package sizing

import (
	"errors"
	"fmt"
	"math"
	"time"
)

// ErrInvalidWorkload reports an invalid [Workload].
var ErrInvalidWorkload = errors.New("invalid workload")

// Workload describes a queue manager's persistent message workload during a typical busy
// hour.
type Workload struct {
	Puts, Gets       float64 // messages per second
	CommitsPerSecond float64 // 0 means one per put and get
	Backouts         float64 // backouts per second
	MessageLength    int64   // average message length in bytes
	PeakFactor       float64 // ratio of the peak rate to the typical rate; 0 means 1
	// LongestUnitOfWork is the duration of the longest unit of work.
	LongestUnitOfWork time.Duration
	// ConcurrentUnits is the number of concurrent units of work. Zero means the number of
	// commits in one second at the peak rate, plus one.
	ConcurrentUnits int64
	// CheckpointInterval is the time between checkpoints. Zero means the queue manager's
	// default; see [CheckpointOperations].
	CheckpointInterval time.Duration

	// These fields apply only to linear logs.
	QueueDepth      int64         // queued messages when media images are recorded
	ImageInterval   time.Duration // interval between media images; 0 means never
	ExtentRetention time.Duration // how long extents are kept after a newer image replaces them

	Linear  bool
	Release string // such as "9.4.0"; empty means the newest
	Windows bool
	// LogLimits, if set, overrides the limits implied by Release and Windows.
	LogLimits LogLimits
}

// A queue manager takes a checkpoint after this many persistent puts and gets, or after
// this time.
const (
	CheckpointOperations = 10_000
	CheckpointTime       = 30 * time.Minute
)

// withDefaults validates l and fills in its defaults.
func (l Workload) withDefaults() (Workload, error) {
	if err := l.validate(); err != nil {
		return l, err
	}
	if l.LogLimits == (LogLimits{}) {
		l.LogLimits = LogLimitsOf(l.Release, l.Windows)
	}
	if l.PeakFactor == 0 {
		l.PeakFactor = 1
	}
	if l.CommitsPerSecond == 0 {
		l.CommitsPerSecond = l.Puts + l.Gets
	}
	if l.ConcurrentUnits == 0 {
		l.ConcurrentUnits = int64(math.Ceil(l.CommitsPerSecond*l.PeakFactor)) + 1
	}
	if l.CheckpointInterval == 0 {
		l.CheckpointInterval = min(CheckpointTime, seconds(CheckpointOperations/((l.Puts+l.Gets)*l.PeakFactor)))
	}
	if !l.Linear {
		// A circular log has no images.
		l.QueueDepth = 0
		l.ImageInterval = 0
		l.ExtentRetention = 0
	}
	return l, nil
}

// maxInput bounds the inputs so that their products do not overflow.
const maxInput = 1e9

func (l Workload) validate() error {
	for name, rate := range map[string]float64{"puts": l.Puts, "gets": l.Gets, "units of work": l.CommitsPerSecond, "backouts": l.Backouts} {
		if !(rate >= 0 && rate <= maxInput) {
			return fmt.Errorf("%w: %v %s per second", ErrInvalidWorkload, rate, name)
		}
	}
	for name, d := range map[string]time.Duration{
		"longest unit of work": l.LongestUnitOfWork, "time between checkpoints": l.CheckpointInterval, "time between images": l.ImageInterval, "time to keep extents": l.ExtentRetention,
	} {
		if d < 0 || d > 100*365*24*time.Hour {
			return fmt.Errorf("%w: the %s is %s", ErrInvalidWorkload, name, d)
		}
	}
	switch {
	case l.Puts+l.Gets == 0:
		return fmt.Errorf("%w: the put and get rates are both zero", ErrInvalidWorkload)
	case l.MessageLength < 0 || l.MessageLength > maxInput || l.QueueDepth < 0 || l.QueueDepth > maxInput || l.ConcurrentUnits < 0 || l.ConcurrentUnits > maxInput:
		return fmt.Errorf("%w: the message length, queue depth and number of units of work must be in 0..%d", ErrInvalidWorkload, int64(maxInput))
	case l.PeakFactor != 0 && !(l.PeakFactor >= 1 && l.PeakFactor <= maxInput):
		return fmt.Errorf("%w: the peak rate is %v times the typical rate", ErrInvalidWorkload, l.PeakFactor)
	}
	return nil
}

// seconds converts a number of seconds to a Duration, capped so that it does not
// overflow.
func seconds(s float64) time.Duration {
	return time.Duration(min(s, math.MaxInt64/float64(time.Second)/2) * float64(time.Second))
}
