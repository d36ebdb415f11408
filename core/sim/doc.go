// Package sim implements the simulated estate: a directory of systems and their queue
// managers, with a simulated clock, seeded workloads and fault injection.
//
// The directory contains:
//
//	estate.json     time zone, clock and list of systems
//	workloads.json  progress of each queue manager's workload
//	lock            locked while the estate is open
//	systems/NAME    the disk of one system: receivers, queue files and so on
//
// An estate is opened for one command or one run. [Open] locks it exclusively and resumes
// the queue managers that were running. [Estate.Close] suspends them: it saves their
// in-memory state, so that they appear to have kept running. Time advances only on
// request, while the estate is open. [OpenReadOnly] takes a shared lock and uses a
// read-only file system.
//
// If a process dies with an estate open, the effect on its systems is that of a power
// failure. Running queue managers have crashed. The clock is at the end of the
// interrupted time step (see advance.go).
package sim
