package notify

import (
	"time"

	"github.com/mqhk/mqhk/policies"
)

const (
	// firstRetry and maxRetry bound the delay after a failed delivery.
	firstRetry, maxRetry = time.Second, 15 * time.Minute
	// maxBusyRetry replaces maxRetry for a busy receiver, so that a message follows soon after the
	// end of greylisting.
	maxBusyRetry = time.Minute
	// maxRetryAfter is the longest wait that a receiver can ask for.
	maxRetryAfter = 5 * time.Minute
	// A channel is broken after alarmAfter failures or, if the receiver is only busy, after patience.
	alarmAfter, patience = 3, 10 * time.Minute
	// lastResortAfter keeps a short outage from costing a message its details.
	lastResortAfter = time.Minute
)

// retries is the state of a channel whose attempts fail. The zero value means that none has.
type retries struct {
	since    time.Time // of the first failure
	attempts int
	faults   int // the attempts in which the receiver was not merely busy
	last     *failure

	url       policies.Secret // wants no request until notBefore
	notBefore time.Time

	text    string   // of an e-mail that only some recipients have got
	reached []string // those recipients
}

// add records a failure, and returns the time until the next attempt.
func (r *retries) add(config policies.Channel, f failure) time.Duration {
	now := time.Now()
	if r.attempts == 0 {
		r.since = now
	}
	wait := min(firstRetry<<min(r.attempts, 10), maxRetry)
	r.attempts++
	r.last = &f
	r.url = config.URL
	r.notBefore = now.Add(f.retryAfter)
	if f.cause == busy {
		return max(min(wait, maxBusyRetry), f.retryAfter)
	}
	r.faults++
	return wait
}

func (r *retries) hasFailedFor(d time.Duration) bool {
	return r.attempts > 0 && time.Since(r.since) >= d
}

func (r *retries) isPatienceOver() bool { return r.hasFailedFor(patience) }

func (r *retries) isBroken() bool { return r.faults >= alarmAfter || r.isPatienceOver() }

// isLastResort reports whether the message itself may be the problem, whatever the receiver says.
func (r *retries) isLastResort() bool { return r.isBroken() && r.hasFailedFor(lastResortAfter) }

// mustWait reports whether the receiver wants no request yet. A reload may have replaced it.
func (r *retries) mustWait(config policies.Channel) bool {
	return time.Now().Before(r.notBefore) && r.url.Reveal() == config.URL.Reveal()
}

// patienceEnds returns a timer for when the channel becomes broken. It is nil unless that is
// before the next attempt.
func (r *retries) patienceEnds(next time.Time) <-chan time.Time {
	end := r.since.Add(patience)
	if r.attempts == 0 || r.isBroken() || !end.Before(next) {
		return nil
	}
	return time.After(time.Until(end))
}
