// Package workload generates reproducible application activity on a simulated queue
// manager. Applications put and get messages in units of work, at rates that vary by hour
// and in bursts. Some units of work stay open for hours or become in doubt, and some
// queues are always deep. The package is independent of the platform and works through
// [QueueManager].
//
//	p, err := workload.BundledProfile("office")
//	s := workload.New(p, 42, estate.Now())
//	report, err := s.Run(ctx, qm, until, setClock)
//
// A [Profile] describes the applications. A [State] tracks their progress and is saved as
// JSON between simulator commands. The same profile, seed and start time produce the same
// operations at the same times, in one run or many, provided that the queue manager
// responds the same way.
//
// # Model
//
// Each kind of work (stream) starts at random times (arrivals). They form a Poisson process
// whose rate depends on the queue manager's local time. The process is memoryless, so the
// time of the next arrival can be drawn again without bias whenever the rate changes:
// every minute, and at the start and end of a burst. The state therefore needs only one
// future arrival per stream.
//
// Each unit of work that puts messages schedules a later unit that gets as many messages.
// Individual messages are not tracked, so an operator may change a queue freely; a get
// from an empty queue is not an error.
//
// The commits of one simulated minute share a single log force (disk sync), like a group
// commit, because that minute takes only milliseconds of real time. A run ends on a whole
// second, with all commits forced.
package workload
