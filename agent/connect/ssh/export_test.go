package ssh

import "time"

// NewPool returns a pool that closes connections after the given idle time.
func NewPool(idleTime time.Duration) *Pool { return &Pool{idleTime: idleTime} }
