package workload

import (
	"bytes"
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"math/rand/v2"
	"strings"
	"time"
)

// Profile describes the simulated applications of a queue manager: how many messages they
// put and get, when, and on which queues. See [Parse] for the file format and
// [Profile.Validate] for the allowed ranges. Some JSON keys are shorter than the field
// names, such as "alone" for NoSyncpoint; error messages use the keys.
type Profile struct {
	// Name consists of letters, digits and hyphens.
	Name string `json:"name"`
	// Description is a one-sentence summary.
	Description string `json:"description"`
	// Messages is the volume on a working day.
	Messages Messages `json:"messages"`
	// Hours holds 24 relative weights that distribute the messages over the hours of
	// local time, starting at 0:00. If a daylight saving change repeats or skips an hour,
	// that hour's messages are repeated or skipped too.
	Hours []float64 `json:"hours"`
	// Weekend is a factor from 0 to 10 that scales all rates on Saturday and Sunday.
	Weekend float64 `json:"weekend"`
	// Sizes is the distribution of body sizes in bytes.
	Sizes Distribution `json:"sizes"`
	// UnitSize is the distribution of persistent messages per unit of work.
	UnitSize Distribution `json:"unit"`
	// NoSyncpoint is the fraction of persistent puts done outside a unit of work. Each
	// such put forces the log to disk, and so does the get of its message. Nonpersistent
	// messages are always put outside a unit of work.
	NoSyncpoint float64 `json:"alone"`
	// Backouts is the fraction of units of work that are backed out.
	Backouts float64 `json:"backouts"`
	// Queues lists the queues used. There must be at least one.
	Queues []Queue `json:"queues"`
	// Long configures long-running units of work.
	Long LongUnits `json:"long"`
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
	// Name is an MQ object name: 1 to 48 letters, digits, and . / _ %.
	Name string `json:"name"`
	// Share is the queue's relative share of the units of work.
	Share float64 `json:"share"`
	// MeanWait is the mean time that a message spends on the queue.
	MeanWait Duration `json:"stays"`
	// MinDepth is a depth below which applications do not get messages, as with an
	// archive queue or a slow consumer. The queue is filled to this depth with persistent
	// messages at the start.
	MinDepth int `json:"keep,omitempty"`
}

// LongUnits configures long-running units of work, which keep the restart recovery point
// from advancing. They follow the same hourly weights as other work, and put a normal
// batch of messages when they begin and another when they end.
type LongUnits struct {
	// PerDay is the average number of long units that begin on a working day.
	PerDay float64 `json:"per_day"`
	// MeanDuration is the mean time that a long unit stays open. Durations vary uniformly
	// by up to 50%.
	MeanDuration Duration `json:"lasts"`
	// InDoubt is the fraction of long units that are prepared at the end of that time and
	// then wait in doubt for their transaction manager.
	InDoubt float64 `json:"in_doubt"`
	// MeanInDoubt is the mean time spent in doubt. It varies like MeanDuration.
	MeanInDoubt Duration `json:"prepared"`
}

// Bursts configures periods of heavy traffic. They follow the same hourly weights as
// other work and never overlap.
type Bursts struct {
	// PerDay is the average number of bursts that begin on a working day.
	PerDay float64 `json:"per_day"`
	// Factor, from 1 to 1000, multiplies the message rate during a burst.
	Factor float64 `json:"times"`
	// MeanDuration is the mean length of a burst. Lengths vary uniformly by up to 50%.
	MeanDuration Duration `json:"lasts"`
}

// ErrNoProfile is returned for a name that is not a bundled profile.
var ErrNoProfile = errors.New("unknown workload profile")

// bundled holds the built-in profiles, in the same format as custom ones.
//
//go:embed profiles/*.json
var bundled embed.FS

// Profiles returns the sorted names of the bundled profiles.
func Profiles() []string {
	entries, err := fs.ReadDir(bundled, "profiles")
	if err != nil {
		panic(err) // the directory is embedded
	}
	names := make([]string, 0, len(entries))
	for _, e := range entries {
		names = append(names, strings.TrimSuffix(e.Name(), ".json"))
	}
	return names
}

// BundledProfile returns a bundled profile. If there is none of that name, the error
// wraps [ErrNoProfile].
func BundledProfile(name string) (Profile, error) {
	content, err := bundled.ReadFile("profiles/" + name + ".json")
	if err != nil {
		return Profile{}, fmt.Errorf("%w %q; choose one of %s", ErrNoProfile, name, strings.Join(Profiles(), ", "))
	}
	return Parse(content)
}

// Parse parses and validates a JSON profile. Unknown fields are an error.
func Parse(content []byte) (Profile, error) {
	var p Profile
	d := json.NewDecoder(bytes.NewReader(content))
	d.DisallowUnknownFields()
	err := d.Decode(&p)
	if err == nil && !errors.Is(d.Decode(&struct{}{}), io.EOF) {
		err = errors.New("unexpected data after the profile")
	}
	if err == nil {
		err = p.Validate()
	}
	if err != nil {
		return Profile{}, fmt.Errorf("reading a workload profile: %w", err)
	}
	return p, nil
}

// Duration is a time.Duration that is written in JSON as a string such as "1h30m".
type Duration time.Duration

// MarshalText implements encoding.TextMarshaler.
func (d Duration) MarshalText() ([]byte, error) { return []byte(time.Duration(d).String()), nil }

// UnmarshalText accepts the syntax of [time.ParseDuration].
func (d *Duration) UnmarshalText(text []byte) error {
	parsed, err := time.ParseDuration(string(text))
	if err != nil {
		return fmt.Errorf("invalid duration %q: use a value such as 90s or 1h30m", text)
	}
	*d = Duration(parsed)
	return nil
}

// jitter draws a duration uniformly from 0.5 to 1.5 times d.
func (d Duration) jitter(rng *rand.Rand) time.Duration {
	return time.Duration((0.5 + rng.Float64()) * float64(d))
}

// exponential draws an exponentially distributed duration with mean d.
func (d Duration) exponential(rng *rand.Rand) time.Duration {
	return time.Duration(rng.ExpFloat64() * float64(d))
}

// Distribution is a roughly log-normal distribution of integers, as is typical of message
// sizes. Typical is the median. Values are clamped to Min and Max, each of which occurs
// about once in a thousand draws.
type Distribution struct {
	Min     int `json:"min"`
	Typical int `json:"typical"`
	Max     int `json:"max"`
}

// sigmas is the distance of Min and Max from Typical, in standard deviations of the
// logarithm.
const sigmas = 3

// valueAt returns the value z standard deviations from Typical.
func (d Distribution) valueAt(z float64) int {
	bound := d.Max
	if z < 0 {
		bound = d.Min
	}
	if bound == d.Typical {
		return bound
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

// Upper limits for profile values.
const (
	maxPerDay          = 100_000_000
	maxWeight          = 1e9
	maxBody            = 4 << 20 // the default maximum message length (MAXMSGL)
	maxUnit            = 3000    // one unit of work may get three times as many messages, and MQ's default limit (MAXUMSGS) is 10000
	maxMinDepth        = 1_000_000
	maxDuration        = Duration(366 * 24 * time.Hour)
	maxQueues          = 1000
	maxQueueNameLength = 48 // MQ_OBJECT_NAME_LENGTH
)

// Validate returns all problems with the profile, one per line, each prefixed with the
// JSON name of the field.
func (p Profile) Validate() error {
	var check validator
	if p.Name == "" || strings.Trim(p.Name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-") != "" {
		check.add("name", "%q must consist of letters, digits and hyphens", p.Name)
	}
	check.number("messages.persistent", p.Messages.Persistent, 0, maxPerDay)
	check.number("messages.non_persistent", p.Messages.NonPersistent, 0, maxPerDay)
	check.hours(p.Hours)
	check.number("weekend", p.Weekend, 0, 10)
	// Every message body starts with Marker, so it cannot be shorter.
	check.distribution("sizes", p.Sizes, len(Marker), maxBody)
	check.distribution("unit", p.UnitSize, 1, maxUnit)
	check.number("alone", p.NoSyncpoint, 0, 1)
	check.number("backouts", p.Backouts, 0, 1)
	check.queues(p.Queues)
	check.number("long.per_day", p.Long.PerDay, 0, maxPerDay)
	check.duration("long.lasts", p.Long.MeanDuration, p.Long.PerDay > 0)
	check.number("long.in_doubt", p.Long.InDoubt, 0, 1)
	check.duration("long.prepared", p.Long.MeanInDoubt, p.Long.PerDay > 0 && p.Long.InDoubt > 0)
	check.number("bursts.per_day", p.Bursts.PerDay, 0, maxPerDay)
	if p.Bursts.PerDay > 0 || p.Bursts.Factor != 0 {
		check.number("bursts.times", p.Bursts.Factor, 1, 1000)
	}
	check.duration("bursts.lasts", p.Bursts.MeanDuration, p.Bursts.PerDay > 0)
	return errors.Join(check...)
}

// validator collects the problems of a profile. Each method checks one field.
type validator []error

func (v *validator) add(field, format string, values ...any) {
	*v = append(*v, fmt.Errorf(field+": "+format, values...))
}

// number checks that n is between low and high and reports whether it is. NaN is always
// out of range.
func (v *validator) number(field string, n, low, high float64) bool {
	if n >= low && n <= high {
		return true
	}
	v.add(field, "%v is out of range %v to %v", n, low, high)
	return false
}

// duration checks that d is in range, and nonzero if it is required.
func (v *validator) duration(field string, d Duration, required bool) {
	switch {
	case d < 0 || d > maxDuration:
		v.add(field, "%v is out of range 0s to %v", time.Duration(d), time.Duration(maxDuration))
	case required && d == 0:
		v.add(field, "is missing")
	}
}

func (v *validator) distribution(field string, dist Distribution, low, high int) {
	if dist.Min < low || dist.Max > high {
		v.add(field, "%d to %d is not within %d to %d", dist.Min, dist.Max, low, high)
	}
	if dist.Typical < dist.Min || dist.Typical > dist.Max {
		v.add(field+".typical", "%d is not between min %d and max %d", dist.Typical, dist.Min, dist.Max)
	}
}

// weights checks that at least one weight is positive, given the sum of the weights.
func (v *validator) weights(field string, sum float64) {
	if sum == 0 {
		v.add(field, "at least one weight must be positive")
	}
}

func (v *validator) hours(weights []float64) {
	if len(weights) != 24 {
		v.add("hours", "got %d weights, want 24", len(weights))
		return
	}
	sum := 0.0
	for i, w := range weights {
		if !v.number(fmt.Sprintf("hours[%d]", i), w, 0, maxWeight) {
			w = math.Inf(1) // already reported; avoid a second error about the sum
		}
		sum += w
	}
	v.weights("hours", sum)
}

func (v *validator) queues(all []Queue) {
	if len(all) == 0 || len(all) > maxQueues {
		v.add("queues", "got %d queues, want 1 to %d", len(all), maxQueues)
		return
	}
	sum := 0.0
	seen := make(map[string]int, len(all))
	for i, q := range all {
		field := fmt.Sprintf("queues[%d]", i)
		if first, ok := seen[q.Name]; ok {
			v.add(field+".name", "%q is already used by queues[%d]", q.Name, first)
		}
		seen[q.Name] = i
		v.queue(field, q)
		sum += q.Share
	}
	v.weights("queues", sum)
}

func (v *validator) queue(field string, q Queue) {
	if !isValidQueueName(q.Name) {
		v.add(field+".name", "invalid queue name %q: use 1 to %d letters, digits, and . / _ %%", q.Name, maxQueueNameLength)
	}
	v.number(field+".share", q.Share, 0, maxWeight)
	v.duration(field+".stays", q.MeanWait, false)
	v.number(field+".keep", float64(q.MinDepth), 0, maxMinDepth)
}

// isValidQueueName follows the IBM topic "Rules for naming IBM MQ objects".
func isValidQueueName(name string) bool {
	for _, b := range []byte(name) {
		letter := b >= 'A' && b <= 'Z' || b >= 'a' && b <= 'z'
		if !letter && !strings.ContainsRune("0123456789./_%", rune(b)) {
			return false
		}
	}
	return name != "" && len(name) <= maxQueueNameLength
}
