package workload

import (
	"encoding/json"
	"errors"
	"math/rand/v2"
	"slices"
	"sort"
	"time"
)

// State is the progress of the workload on one queue manager. It is saved as JSON between
// simulator commands. Create a State with [New]. It is not safe for concurrent use.
type State struct {
	saved savedState
	// These fields are computed from the profile by the first run.
	perDay [numStreams]float64 // arrivals on a working day
	body   []byte              // the longest message body
}

// savedState is the persistent part of a State.
type savedState struct {
	Profile     Profile   `json:"profile"`
	Until       timestamp `json:"until"`       // the end of the last run
	Random      []byte    `json:"random"`      // the state of a [rand.PCG]
	Initialized bool      `json:"initialized"` // the queues are defined and filled
	// Weight is the result of [Profile.weightAt] for the minute that ends at MinuteEnd.
	Weight    float64   `json:"weight"`
	MinuteEnd timestamp `json:"minute_end"`
	// Arrivals holds the next arrival of each stream, or 0 if there is none before
	// MinuteEnd.
	Arrivals [numStreams]timestamp `json:"arrivals"`
	BurstEnd timestamp             `json:"burst_end"` // 0 outside a burst
	// Steps holds the scheduled steps, with the next one last: most new steps are due
	// soon, so few entries must move.
	Steps []step `json:"steps"`
	// Backlog counts, for each queue, the gets that must be repeated because they failed
	// or were backed out.
	Backlog []int `json:"backlog"`
	// Stuck counts the steps of kind retryBackout. No unit of work begins while there is
	// one, so that open units do not pile up while the log is full.
	Stuck    int    `json:"stuck"`
	Messages uint64 `json:"messages"` // see [State.Counts]
	Queued   int    `json:"queued"`
}

// The streams, that is, the kinds of work that start at random times.
const (
	streamPersistent    = iota // a unit of work with persistent messages, or a single put outside a unit
	streamNonPersistent        // a put of a nonpersistent message
	streamLongUnit             // the start of a long-running unit of work
	streamBurst                // the start of a burst
	numStreams
)

// step is work that an earlier event has scheduled.
type step struct {
	At    timestamp `json:"at"`
	Kind  stepKind  `json:"kind"`
	Queue int       `json:"queue"` // index in Profile.Queues
	Count int       `json:"count"` // messages to get, or messages that Unit has put
	Unit  uint64    `json:"unit,omitempty"`
	// InDoubt is how long Unit will stay prepared, or 0 to commit without preparing.
	InDoubt time.Duration `json:"in_doubt,omitempty"`
}

type stepKind int

const (
	getInUnit      stepKind = iota
	getNoSyncpoint          // get one message outside a unit of work
	putLastBatch            // continue a long-running unit, then prepare or end it
	endPrepared             // end a long-running unit that is in doubt
	retryBackout            // back out a unit whose backout failed
	beginOpenUnit           // begin the next unit of Profile.OpenUnit
)

// schedule adds a step. Steps with the same time run in the order of their addition.
func (s *savedState) schedule(st step) {
	i := sort.Search(len(s.Steps), func(i int) bool { return s.Steps[i].At <= st.At })
	s.Steps = slices.Insert(s.Steps, i, st)
	if st.Kind == retryBackout {
		s.Stuck++
	}
}

// takeStep removes and returns the next step.
func (s *savedState) takeStep() step {
	st := s.Steps[len(s.Steps)-1]
	s.Steps = s.Steps[:len(s.Steps)-1]
	if st.Kind == retryBackout {
		s.Stuck--
	}
	return st
}

// timestamp is a time in microseconds since the Unix epoch.
type timestamp int64

const (
	second = timestamp(time.Second / time.Microsecond)
	minute = 60 * second
)

func (ts timestamp) in(zone *time.Location) time.Time { return time.UnixMicro(int64(ts)).In(zone) }

func (ts timestamp) add(d time.Duration) timestamp { return ts + timestamp(d/time.Microsecond) }

// New returns a workload that starts at from. The profile must be valid.
func New(p Profile, seed uint64, from time.Time) *State {
	p.Hours = slices.Clone(p.Hours)
	p.Queues = slices.Clone(p.Queues)
	// PCG needs two seed values. The second is constant ("mqhk" in ASCII), so that one
	// number identifies a workload.
	random, _ := rand.NewPCG(seed, 0x6d71686b).MarshalBinary() // cannot fail
	start := timestamp(from.UnixMicro())
	return &State{saved: savedState{Profile: p, Until: start, MinuteEnd: start, Random: random, Backlog: make([]int, len(p.Queues))}}
}

// Profile returns the profile passed to [New]. The caller must not change its slices.
func (s *State) Profile() Profile { return s.saved.Profile }

// Counts returns the number of messages that the workload has generated, and the number
// of committed persistent messages that it has not got again. The queues must hold that
// many, unless another application uses them.
func (s *State) Counts() (generated uint64, queued int) { return s.saved.Messages, s.saved.Queued }

// Pause skips ahead to until, as if the queue manager were down. Nothing is put in the
// meantime, and gets and long units of work that became due are processed at until. A
// time in the past has no effect.
func (s *State) Pause(until time.Time) {
	if end := timestamp(until.UnixMicro()); end > s.saved.Until {
		s.saved.Until = end
		s.saved.MinuteEnd = end
		s.saved.Arrivals = [numStreams]timestamp{}
	}
}

// MarshalJSON implements json.Marshaler.
func (s *State) MarshalJSON() ([]byte, error) { return json.Marshal(&s.saved) }

// UnmarshalJSON implements json.Unmarshaler.
func (s *State) UnmarshalJSON(content []byte) error {
	*s = State{}
	if err := json.Unmarshal(content, &s.saved); err != nil {
		return err
	}
	queues := len(s.saved.Profile.Queues)
	if len(s.saved.Backlog) != queues || slices.ContainsFunc(s.saved.Steps, func(st step) bool { return st.Queue < 0 || st.Queue >= queues }) {
		return errors.New("the workload's queues do not match its profile; delete the file and run mqhk sim workload again")
	}
	return s.saved.Profile.Validate()
}
