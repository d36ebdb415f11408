package logsize

import (
	"errors"
	"fmt"
	"math"
	"time"
)

// ErrLoad reports an invalid [Load].
var ErrLoad = errors.New("invalid workload")

// Load describes a queue manager's persistent message workload during a typical busy
// hour.
type Load struct {
	Puts, Gets float64 // messages per second
	Units      float64 // commits per second; 0 means one per put and get
	Backouts   float64 // backouts per second
	Length     int64   // average message length in bytes
	Burst      float64 // ratio of the peak rate to the typical rate; 0 means 1
	// Longest is the duration of the longest unit of work.
	Longest time.Duration
	// Active is the number of concurrent units of work. Zero means one second's worth
	// plus one.
	Active int64
	// Checkpoint is the checkpoint interval. Zero means the queue manager's default.
	Checkpoint time.Duration

	// These fields apply only to linear logs.
	Depth  int64         // queued messages when media images are recorded
	Images time.Duration // interval between media images; 0 means never
	Keep   time.Duration // how long extents are kept after a newer image replaces them

	Linear  bool
	Release string // such as "9.4.0"; empty means the newest
	Windows bool
	// Limits, if set, overrides the limits implied by Release and Windows.
	Limits Limits
}

// A queue manager takes a checkpoint after this many persistent puts and gets, or after
// this time.
const (
	CheckpointOperations = 10_000
	CheckpointTime       = 30 * time.Minute
)

// withDefaults validates l and fills in its defaults.
func (l Load) withDefaults() (Load, error) {
	if err := l.validate(); err != nil {
		return l, err
	}
	if l.Limits == (Limits{}) {
		l.Limits = LimitsOf(l.Release, l.Windows)
	}
	if l.Burst == 0 {
		l.Burst = 1
	}
	if l.Units == 0 {
		l.Units = l.Puts + l.Gets
	}
	if l.Active == 0 {
		l.Active = int64(math.Ceil(l.Units*l.Burst)) + 1
	}
	if l.Checkpoint == 0 {
		l.Checkpoint = min(CheckpointTime, seconds(CheckpointOperations/((l.Puts+l.Gets)*l.Burst)))
	}
	if !l.Linear {
		l.Depth, l.Images, l.Keep = 0, 0, 0 // a circular log has no images
	}
	return l, nil
}

// maxInput bounds the inputs so that their products do not overflow.
const maxInput = 1e9

func (l Load) validate() error {
	for name, rate := range map[string]float64{"puts": l.Puts, "gets": l.Gets, "units of work": l.Units, "backouts": l.Backouts} {
		if !(rate >= 0 && rate <= maxInput) {
			return fmt.Errorf("%w: %v %s per second", ErrLoad, rate, name)
		}
	}
	for name, d := range map[string]time.Duration{
		"longest unit of work": l.Longest, "time between checkpoints": l.Checkpoint, "time between images": l.Images, "time to keep extents": l.Keep,
	} {
		if d < 0 || d > 100*365*24*time.Hour {
			return fmt.Errorf("%w: the %s is %s", ErrLoad, name, d)
		}
	}
	switch {
	case l.Puts+l.Gets == 0:
		return fmt.Errorf("%w: the put and get rates are both zero", ErrLoad)
	case l.Length < 0 || l.Length > maxInput || l.Depth < 0 || l.Depth > maxInput || l.Active < 0 || l.Active > maxInput:
		return fmt.Errorf("%w: the message length, queue depth and number of units of work must be in 0..%d", ErrLoad, int64(maxInput))
	case l.Burst != 0 && !(l.Burst >= 1 && l.Burst <= maxInput):
		return fmt.Errorf("%w: the peak rate is %v times the typical rate", ErrLoad, l.Burst)
	}
	return nil
}

func seconds(s float64) time.Duration {
	return time.Duration(min(s, math.MaxInt64/float64(time.Second)/2) * float64(time.Second))
}
