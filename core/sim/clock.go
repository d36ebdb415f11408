package sim

import (
	"sync"
	"time"
)

// clock is the clock of one simulated system. It advances only when it is set. It shows
// the time of the estate, which all systems share, plus an offset.
type clock struct {
	mu     sync.Mutex
	now    time.Time     // the estate's time
	offset time.Duration // how far a fault has set this clock forward or back
	zone   *time.Location
}

// Now returns the system's local time, including its offset.
func (c *clock) Now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.now.Add(c.offset).In(c.zone)
}

// set moves the time forward. Earlier times are ignored; only [clock.shift] can set a
// clock back.
func (c *clock) set(now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if now.After(c.now) {
		c.now = now
	}
}

// estateTime returns the estate's time, without the system's offset.
func (c *clock) estateTime() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.now
}

// shift sets the clock forward or back, as an operator would, and returns the new offset.
func (c *clock) shift(by time.Duration) (time.Duration, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := checkTime(c.now.Add(c.offset).Add(by)); err != nil {
		return c.offset, err
	}
	c.offset += by
	return c.offset, nil
}
