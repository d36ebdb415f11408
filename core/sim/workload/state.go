package workload

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

// State is the progress of the workload on one queue manager. It is saved as JSON between
// simulator commands. If the process dies, the work since the last save is repeated in
// new units of work. Create a State with [New]. It is not safe for concurrent use.
type State struct {
	saved savedState
	// rates is computed from the profile by the first run.
	rates  *rateModel
	bodies bodyGenerator
}

// savedState is the persistent part of a State. Some JSON keys differ from the field
// names so that existing files stay readable.
type savedState struct {
	Seed    uint64  `json:"seed"`
	Profile Profile `json:"profile"`
	// From is the start of the workload, and Until the end of the last run.
	From  time.Time `json:"from"`
	Until time.Time `json:"until"`
	// Random is the random number generator.
	Random randomSource `json:"random"`
	// Initialized is set once the queues are defined and filled.
	Initialized bool `json:"begun"`
	// Work starts at random times ("arrivals") that depend on the current rates.
	// NextRedraw is when the times in Streams are next picked ("drawn") again, normally
	// at the start of the next minute.
	NextRedraw timestamp `json:"border"`
	// Streams holds, for each kind of work (see rates.go), the time at which it next
	// starts, or 0 if it does not start before NextRedraw.
	Streams [numStreams]timestamp `json:"streams"`
	// BurstEnd is the end of the current burst, or 0 if there is none.
	BurstEnd timestamp `json:"burst_end"`
	// Messages is the number of the last message generated.
	Messages uint64 `json:"messages"`
	// Queued is the number of persistent messages put, less those got, in committed work.
	Queued int `json:"queued,omitempty"`
	// Order is the last sequence number given to an entry of Due or Long. Of two entries
	// with the same time, the one that was scheduled first runs first.
	Order uint64 `json:"order"`
	// Due holds the scheduled gets.
	Due getHeap `json:"due"`
	// Backlog counts, for each queue, the gets that must be repeated because they failed
	// or were backed out.
	Backlog []int `json:"behind"`
	// Long holds the open long-running units of work, sorted by the time of their next
	// step.
	Long []longUnit `json:"long"`
}

// timestamp is a time in microseconds since the Unix epoch.
type timestamp int64

const (
	second = timestamp(time.Second / time.Microsecond)
	minute = 60 * second
)

func timestampOf(t time.Time) timestamp { return timestamp(t.UnixMicro()) }

func (ts timestamp) in(zone *time.Location) time.Time { return time.UnixMicro(int64(ts)).In(zone) }

func (ts timestamp) add(d time.Duration) timestamp { return ts + timestamp(d/time.Microsecond) }

// New returns a workload that starts at from. An invalid profile is reported by
// [State.Run].
func New(p Profile, seed uint64, from time.Time) *State {
	p.Hours, p.Queues = slices.Clone(p.Hours), slices.Clone(p.Queues)
	s := &State{saved: savedState{
		Seed: seed, Profile: p, From: from, Until: from, NextRedraw: timestampOf(from),
		Backlog: make([]int, len(p.Queues)),
	}}
	// PCG needs two seed values. The second is constant ("mqhk" in ASCII), so that one
	// number identifies a workload.
	s.saved.Random.PCG = *rand.NewPCG(seed, 0x6d71686b)
	return s
}

// Profile returns a copy of the profile passed to [New].
func (s *State) Profile() Profile {
	p := s.saved.Profile
	p.Hours, p.Queues = slices.Clone(p.Hours), slices.Clone(p.Queues)
	return p
}

// Counts returns the number of messages that the workload has generated, and the number
// of committed persistent messages that it has not got again. The queues must hold that
// many, unless another application uses them.
func (s *State) Counts() (generated uint64, queued int) { return s.saved.Messages, s.saved.Queued }

// Until returns the time up to which the workload has run.
func (s *State) Until() time.Time { return s.saved.Until }

// Next returns the time of the next event, in UTC. To interleave the workloads of several
// queue managers, repeatedly choose the one whose next event is earliest, and run it to
// the end of the second in which that event occurs.
func (s *State) Next() time.Time {
	at, _ := s.saved.nextEvent()
	return at.in(time.UTC)
}

// Pause skips ahead to until, as if the queue manager were down. Nothing is put in the
// meantime, and gets and long units of work that became due are processed at until. A
// time in the past has no effect.
func (s *State) Pause(until time.Time) {
	saved := &s.saved
	if !until.After(saved.Until) {
		return
	}
	saved.Until, saved.NextRedraw, saved.Streams = until, timestampOf(until), [numStreams]timestamp{}
}

// eventKind is the type of an event. Simultaneous events occur in this order.
type eventKind int

const (
	eventRedraw   eventKind = iota // new arrival times are drawn; see savedState.NextRedraw
	eventBurstEnd                  // a period of heavy traffic ends
	eventGet                       // a scheduled get is due
	eventLongUnit                  // a long unit of work takes its next step
	eventArrival                   // new work starts; the kind is eventArrival plus the stream number
)

// nextEvent returns the time and kind of the next event. Overdue events are due at once.
func (s *savedState) nextEvent() (timestamp, eventKind) {
	at, kind := s.NextRedraw, eventRedraw
	consider := func(candidate timestamp, candidateKind eventKind) {
		if candidate != 0 && candidate < at {
			at, kind = candidate, candidateKind
		}
	}
	consider(s.BurstEnd, eventBurstEnd)
	if len(s.Due) > 0 {
		consider(s.Due[0].At, eventGet)
	}
	if len(s.Long) > 0 {
		consider(s.Long[0].At, eventLongUnit)
	}
	for i, arrival := range s.Streams {
		consider(arrival, eventArrival+eventKind(i))
	}
	return max(at, timestampOf(s.Until)), kind
}

// nextOrder increments s.Order and returns it.
func (s *savedState) nextOrder() uint64 {
	s.Order++
	return s.Order
}

// ErrState is returned for an invalid saved state.
var ErrState = errors.New("malformed workload state")

// randomSource is a random number generator that is saved as base64.
type randomSource struct{ rand.PCG }

// MarshalText implements encoding.TextMarshaler.
func (s *randomSource) MarshalText() ([]byte, error) {
	b, err := s.MarshalBinary()
	if err != nil {
		return nil, fmt.Errorf("encoding the random number generator: %w", err)
	}
	return base64.StdEncoding.AppendEncode(nil, b), nil
}

// UnmarshalText implements encoding.TextUnmarshaler.
func (s *randomSource) UnmarshalText(text []byte) error {
	b, err := base64.StdEncoding.DecodeString(string(text))
	if err == nil {
		err = s.UnmarshalBinary(b)
	}
	if err != nil {
		return fmt.Errorf("decoding the random number generator: %w", err)
	}
	return nil
}

// MarshalJSON implements json.Marshaler.
func (s *State) MarshalJSON() ([]byte, error) { return json.Marshal(&s.saved) }

// UnmarshalJSON decodes and validates a state. Errors wrap [ErrState].
func (s *State) UnmarshalJSON(content []byte) error {
	var saved savedState
	err := json.Unmarshal(content, &saved)
	if err == nil {
		err = saved.check()
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrState, err)
	}
	slices.SortFunc(saved.Due, scheduledGet.compare) // a sorted slice is a valid heap
	slices.SortFunc(saved.Long, longUnit.compare)
	*s = State{saved: saved}
	return nil
}

// check validates the invariants that Run relies on. Its errors name fields by their JSON
// keys, such as "border" for NextRedraw and "behind" for Backlog.
func (s *savedState) check() error {
	if err := s.Profile.Validate(); err != nil {
		return fmt.Errorf("profile: %w", err)
	}
	until := timestampOf(s.Until)
	if s.From.Year() < 1970 || s.Until.Year() > 9999 || s.Until.Before(s.From) {
		return fmt.Errorf("invalid time range from %s until %s", s.From, s.Until)
	}
	if s.NextRedraw < until || s.NextRedraw > until+minute {
		return fmt.Errorf("border: %d is not within a minute of %d", s.NextRedraw, until)
	}
	for _, ts := range append(s.Streams[:], s.BurstEnd) {
		if ts < 0 {
			return fmt.Errorf("timestamp %d is before 1970", ts)
		}
	}
	return s.checkScheduled()
}

// checkScheduled validates the scheduled gets and long units of work.
func (s *savedState) checkScheduled() error {
	if len(s.Backlog) != len(s.Profile.Queues) {
		return fmt.Errorf("behind: %d numbers for %d queues", len(s.Backlog), len(s.Profile.Queues))
	}
	for i, n := range s.Backlog {
		if n < 0 {
			return fmt.Errorf("behind[%d]: %d is negative", i, n)
		}
	}
	for i, due := range s.Due {
		if due.At < 0 || due.Queue < 0 || due.Queue >= len(s.Backlog) || due.Count < 1 || due.Count > 2*maxUnit {
			return fmt.Errorf("due[%d]: at %d, queue %d, count %d", i, due.At, due.Queue, due.Count)
		}
	}
	for i, long := range s.Long {
		knownPhase := long.Phase == longOpen || long.Phase == longPrepared || long.Phase == longStuck
		if long.At < 0 || long.Queue < 0 || long.Queue >= len(s.Backlog) || long.Count < 0 || long.Count > 2*maxUnit || !knownPhase {
			return fmt.Errorf("long[%d]: at %d, queue %d, count %d, phase %q", i, long.At, long.Queue, long.Count, long.Phase)
		}
		if long.InDoubt < 0 || long.InDoubt > 2*maxDuration {
			return fmt.Errorf("long[%d].in_doubt: out of range", i)
		}
	}
	return nil
}

// scheduledGet is a future get of the messages that one unit of work put.
type scheduledGet struct {
	At    timestamp `json:"at"`
	Order uint64    `json:"order"`
	Queue int       `json:"queue"` // index into Profile.Queues
	Count int       `json:"count"`
	// NoSyncpoint is set for a get outside a unit of work.
	NoSyncpoint bool `json:"alone,omitempty"`
}

func (g scheduledGet) compare(other scheduledGet) int {
	return cmp.Or(cmp.Compare(g.At, other.At), cmp.Compare(g.Order, other.Order))
}

// getHeap is a min-heap ordered by time. It does not use container/heap, which allocates
// for each element.
type getHeap []scheduledGet

func (g *getHeap) push(get scheduledGet) {
	*g = append(*g, get)
	h := *g
	i := len(h) - 1
	for i > 0 {
		parent := (i - 1) / 2
		if h[parent].compare(get) <= 0 {
			break
		}
		h[i] = h[parent]
		i = parent
	}
	h[i] = get
}

// pop removes and returns the earliest get. The heap must not be empty.
func (g *getHeap) pop() scheduledGet {
	h := *g
	first, last := h[0], h[len(h)-1]
	h = h[:len(h)-1]
	*g = h
	if len(h) == 0 {
		return first
	}
	i := 0
	for {
		child := 2*i + 1
		if child >= len(h) {
			break
		}
		if child+1 < len(h) && h[child+1].compare(h[child]) < 0 {
			child++
		}
		if last.compare(h[child]) <= 0 {
			break
		}
		h[i] = h[child]
		i = child
	}
	h[i] = last
	return first
}
