package workload

import (
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"time"
)

// Profile describes the simulated applications of a queue manager: how many messages they
// put and get, when, and on which queues. Start from a [BundledProfile].
type Profile struct {
	Name string `json:"name"`
	// Description is a one-sentence summary.
	Description string `json:"description"`
	// Messages is the volume on a working day.
	Messages Messages `json:"messages"`
	// Hours holds 24 relative weights that distribute the messages over the hours of
	// local time, starting at 0:00. If a daylight saving change repeats or skips an hour,
	// that hour's messages are repeated or skipped too.
	Hours []float64 `json:"hours"`
	// Weekend scales all rates on Saturday and Sunday.
	Weekend float64 `json:"weekend"`
	// Sizes is the distribution of body sizes in bytes.
	Sizes Distribution `json:"sizes"`
	// UnitSize is the distribution of persistent messages per unit of work.
	UnitSize Distribution `json:"unit_size"`
	// NoSyncpoint is the fraction of persistent puts done outside a unit of work. Each
	// such put forces the log to disk, and so does the get of its message. Nonpersistent
	// messages are always put outside a unit of work.
	NoSyncpoint float64 `json:"no_syncpoint"`
	// Backouts is the fraction of units of work that are backed out.
	Backouts float64 `json:"backouts"`
	// Queues lists the queues used. There must be at least one.
	Queues []Queue `json:"queues"`
	// Long configures long-running units of work.
	Long LongUnits `json:"long"`
	// OpenUnit, if set, adds an application that always has a unit of work open, as a channel with a
	// batch interval has. It is the mean time until the next, and varies by up to 50%.
	OpenUnit Duration `json:"open_unit,omitempty"`
	// Bursts configures periods of heavy traffic.
	Bursts Bursts `json:"bursts"`
	// CatchUp is set if work that falls due during an operator's commands is always done
	// afterwards. The work then does not depend on the number of commands.
	CatchUp bool `json:"catch_up,omitempty"`
}

// Messages holds the average number of messages on a 24-hour working day, excluding
// bursts.
type Messages struct {
	Persistent    float64 `json:"persistent"`
	NonPersistent float64 `json:"non_persistent"`
}

// Queue is a local queue of a profile.
type Queue struct {
	Name string `json:"name"`
	// Share is the queue's relative share of the units of work.
	Share float64 `json:"share"`
	// MeanWait is the mean time that a message spends on the queue.
	MeanWait Duration `json:"mean_wait"`
	// MinDepth is a depth below which applications do not get messages, as with an
	// archive queue or a slow consumer. The queue is filled to this depth with persistent
	// messages at the start.
	MinDepth int `json:"min_depth,omitempty"`
}

// LongUnits configures long-running units of work, which keep the restart recovery point
// from advancing. They follow the same hourly weights as other work, and put a normal
// batch of messages when they begin and another when they end.
type LongUnits struct {
	// PerDay is the average number of long units that begin on a working day.
	PerDay float64 `json:"per_day"`
	// MeanDuration is the mean time that a long unit stays open. Durations vary uniformly
	// by up to 50%.
	MeanDuration Duration `json:"mean_duration"`
	// InDoubt is the fraction of long units that are prepared at the end of that time and
	// then wait in doubt for their transaction manager.
	InDoubt float64 `json:"in_doubt"`
	// MeanInDoubt is the mean time spent in doubt. It varies like MeanDuration.
	MeanInDoubt Duration `json:"mean_in_doubt"`
}

// Bursts configures periods of heavy traffic. They follow the same hourly weights as
// other work and never overlap.
type Bursts struct {
	// PerDay is the average number of bursts that begin on a working day.
	PerDay float64 `json:"per_day"`
	// Factor multiplies the message rate during a burst.
	Factor float64 `json:"factor"`
	// MeanDuration is the mean length of a burst. Lengths vary uniformly by up to 50%.
	MeanDuration Duration `json:"mean_duration"`
}

//go:embed profiles/*.json
var bundled embed.FS

// Profiles returns the sorted names of the bundled profiles.
func Profiles() (names []string) {
	entries, _ := bundled.ReadDir("profiles") // cannot fail: the directory is embedded
	for _, e := range entries {
		names = append(names, strings.TrimSuffix(e.Name(), ".json"))
	}
	return names
}

// BundledProfile returns the bundled profile of that name.
func BundledProfile(name string) (p Profile, err error) {
	content, err := bundled.ReadFile("profiles/" + name + ".json")
	if err != nil {
		return p, fmt.Errorf("unknown workload profile %q; choose one of %s", name, strings.Join(Profiles(), ", "))
	}
	err = json.Unmarshal(content, &p)
	return p, err
}

// Validate reports an error if the profile cannot be run.
func (p Profile) Validate() error {
	switch {
	case len(p.Hours) != 24 || len(p.Queues) == 0:
		return errors.New("a profile needs 24 hourly weights and at least one queue")
	case !p.Sizes.valid() || !p.UnitSize.valid():
		return errors.New("the sizes of messages and of units of work need 0 < min <= typical <= max")
	}
	return nil
}

// pickQueue returns the index of a random queue, weighted by share.
func (p *Profile) pickQueue(rng *rand.Rand) int {
	x := rng.Float64()
	total := 0.0
	for _, q := range p.Queues {
		total += q.Share
	}
	sum := 0.0
	for i, q := range p.Queues {
		sum += q.Share
		if x < sum/total {
			return i
		}
	}
	return 0 // no queue has a share
}

// weightAt returns the fraction of a working day's work per microsecond at a local time.
func (p *Profile) weightAt(local time.Time) float64 {
	total := 0.0
	for _, w := range p.Hours {
		total += w
	}
	weight := p.Hours[local.Hour()] / total / float64(60*minute)
	if day := local.Weekday(); day == time.Saturday || day == time.Sunday {
		weight *= p.Weekend
	}
	return weight
}

// Duration is a time.Duration that is written in JSON as a string such as "1h30m".
type Duration time.Duration

// MarshalText implements encoding.TextMarshaler.
func (d Duration) MarshalText() ([]byte, error) { return []byte(time.Duration(d).String()), nil }

// UnmarshalText accepts the syntax of [time.ParseDuration].
func (d *Duration) UnmarshalText(text []byte) error {
	parsed, err := time.ParseDuration(string(text))
	*d = Duration(parsed)
	return err
}

// jitter draws a duration uniformly from 0.5 to 1.5 times d.
func (d Duration) jitter(rng *rand.Rand) time.Duration {
	return time.Duration((0.5 + rng.Float64()) * float64(d))
}

// Distribution is a roughly log-normal distribution of integers, as is typical of message
// sizes. Typical is the median. Values are clamped to Min and Max, each of which occurs
// about once in a thousand draws.
type Distribution struct {
	Min     int `json:"min"`
	Typical int `json:"typical"`
	Max     int `json:"max"`
}

func (d Distribution) valid() bool { return 0 < d.Min && d.Min <= d.Typical && d.Typical <= d.Max }

// sigmas is the distance of Min and Max from Typical, in standard deviations of the
// logarithm.
const sigmas = 3

// valueAt returns the value z standard deviations from Typical.
func (d Distribution) valueAt(z float64) int {
	bound := d.Max
	if z < 0 {
		bound = d.Min
	}
	ratio := math.Log(float64(bound) / float64(d.Typical))
	n := int(math.Round(float64(d.Typical) * math.Exp(ratio*math.Abs(z)/sigmas)))
	return min(max(n, d.Min), d.Max)
}

func (d Distribution) draw(rng *rand.Rand) int {
	if d.Min == d.Max {
		return d.Min
	}
	return d.valueAt(rng.NormFloat64())
}

// mean approximates the mean to within a few tenths of a percent. It is used to convert
// message rates to unit-of-work rates.
func (d Distribution) mean() float64 {
	const points = 2000
	sum := 0
	for i := range points {
		p := (float64(i) + 0.5) / points
		// Average the values at evenly spaced percentiles; the argument is the standard
		// normal quantile of p.
		sum += d.valueAt(math.Sqrt2 * math.Erfinv(2*p-1))
	}
	return float64(sum) / points
}
