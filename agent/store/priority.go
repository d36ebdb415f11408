package store

// goWithPriority runs fn in a new goroutine. If lowPriority is set, the goroutine runs on
// a thread with low CPU and I/O priority, so that it does not slow down a queue manager
// on the same machine. A thread cannot raise its priority again, so the thread exits with
// the goroutine.
func goWithPriority(lowPriority bool, fn func()) {
	go func() {
		if lowPriority {
			lowerPriority()
		}
		fn()
	}()
}

// runWithPriority runs fn, at low priority if requested, and waits for it.
func runWithPriority(lowPriority bool, fn func() error) error {
	if !lowPriority {
		return fn()
	}
	done := make(chan error, 1)
	goWithPriority(true, func() { done <- fn() })
	return <-done
}
