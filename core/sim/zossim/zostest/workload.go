package zostest

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/zossim"
)

// expectedErrors are the errors that applications get in the normal course of a history, in
// which members stop and structures fail. They do not fail the test.
var expectedErrors = []error{
	engine.ErrStopped, engine.ErrUnitEnded, engine.ErrNoMessage, zossim.ErrMemberInactive, zossim.ErrStructureFailed, zossim.ErrMediumFull,
}

// runApplicationStep picks or begins a unit of work and does up to four puts and gets in
// it. It then prepares the unit, sets it idle, ends it or leaves it open, at random.
func (h *History) runApplicationStep() {
	h.t.Helper()
	// Now and then, resume the unit that has been idle longest.
	if len(h.model.idle) > 0 && h.rand.IntN(60) == 0 {
		h.model.open = append(h.model.open, h.model.idle[0])
		h.model.idle = h.model.idle[1:]
	}
	// Begin a unit if none is open, and sometimes while fewer than four are.
	if len(h.model.open) == 0 || len(h.model.open) < 4 && h.rand.IntN(3) == 0 {
		member := pick(h.rand, members[:2]) // the third member begins no units of work
		handle, err := h.Group.Connect(member).Begin("TEST")
		h.failIfUnexpected(err, expectedErrors...)
		if err != nil {
			return
		}
		h.model.open = append(h.model.open, &unit{member: member, number: handle.Number()})
	}
	index := h.rand.IntN(len(h.model.open))
	u := h.model.open[index]
	for i := h.rand.IntN(5); i > 0 && !u.prepared; i-- {
		h.putOrGet(u)
	}
	switch roll := h.rand.IntN(10); {
	case roll < 2 && !u.prepared:
		if handle, err := h.Group.Connect(u.member).Unit(u.number); err == nil {
			err = handle.Prepare(h.t.Context(), nil)
			h.logf("unit %X prepare: %v", u.number, err)
			u.prepared = true
			if err != nil {
				h.failIfUnexpected(err, expectedErrors...)
				u.decision = "backout"
			}
		}
	case roll < 3 && len(h.model.idle) < 3:
		h.model.open = slices.Delete(h.model.open, index, index+1)
		h.model.idle = append(h.model.idle, u)
	case roll < 9:
		h.endUnit(u)
	}
}

// putOrGet gets a message from a random queue or puts one on it, and records a persistent
// message in u.
func (h *History) putOrGet(u *unit) {
	h.t.Helper()
	handle, err := h.Group.Connect(u.member).Unit(u.number)
	if err != nil {
		return
	}
	queue := pick(h.rand, append([]string{privateQueue(u.member)}, sharedQueues...))
	if h.rand.IntN(100) < h.getPercent {
		msg, err := handle.Get(h.t.Context(), queue)
		h.failIfUnexpected(err, expectedErrors...)
		if err == nil && msg.Persistent {
			name := messageName(msg.Body)
			h.logf("unit %X on %s gets %s", u.number, u.member, name)
			h.model.resolveByPresence(name, true)
			// The message must be committed and intact. The first check is skipped during an
			// injected disk failure, when the model cannot tell what is committed.
			if h.diskWorks && !h.model.committed[name] || !bytes.Equal(msg.Body, h.model.bodies[name]) {
				h.fatalf("got %s, which is uncommitted, already got, or corrupt", name)
			}
			u.gets = append(u.gets, name)
		}
		return
	}
	name := fmt.Sprintf("%s/%05d", queue, len(h.model.bodies))
	size := h.rand.IntN(6000)
	if h.rand.IntN(15) == 0 {
		size += 64 << 10 // too large for the structure, so the body is stored in a data set
	}
	body := append([]byte(name+" "), bytes.Repeat([]byte(name), size/len(name))...)
	h.model.bodies[name] = body
	persistent := h.rand.IntN(5) > 0
	err = handle.Put(h.t.Context(), queue, engine.Message{Persistent: persistent, Body: body})
	h.failIfUnexpected(err, expectedErrors...)
	if err == nil && persistent {
		h.logf("unit %X on %s puts %s (%d bytes)", u.number, u.member, name, len(body))
		u.puts = append(u.puts, name)
	}
}

// endUnit commits or backs out a unit of work and updates the model. A prepared unit
// stays open until its commit or backout succeeds.
//
// A unit ends in a commit, a backout or a deferred commit, which does not wait for the
// log to reach the disk.
func (h *History) endUnit(u *unit) {
	h.t.Helper()
	ctx := h.t.Context()
	isRetry := u.decision != ""
	if !isRetry {
		u.decision = pick(h.rand, []string{"commit", "commit", "commit", "deferred commit", "deferred commit", "backout"})
	}
	handle, err := h.Group.Connect(u.member).Unit(u.number)
	switch {
	case errors.Is(err, engine.ErrUnitEnded) && u.prepared && !isRetry:
		h.fatalf("prepared unit %X is gone", u.number)
	case err != nil: // the unit cannot be reached; the next switch handles the error
	case u.decision == "backout":
		err = handle.Backout(ctx)
	case u.decision == "commit" || u.prepared:
		err = handle.Commit(ctx)
	default:
		err = handle.CommitAsync(ctx)
	}
	h.logf("unit %X %s: %v", u.number, u.decision, err)
	h.failIfUnexpected(err, expectedErrors...)
	alreadyEnded := errors.Is(err, engine.ErrUnitEnded)
	switch {
	case u.prepared && errors.Is(err, zossim.ErrMemberInactive):
		return // try again when the member has restarted
	case u.decision == "backout" && u.prepared && err != nil && !alreadyEnded:
		return // the backout failed; try again later
	case u.decision == "backout" || !u.prepared && (alreadyEnded || handle == nil): // the unit is backed out, so the model does not change
	case u.prepared && err != nil && !alreadyEnded:
		h.model.markUncertain(u) // the commit failed but may be on disk; try again later
		return
	case u.prepared || u.decision == "commit" && err == nil:
		h.model.resolve(u, true) // the commit is durable
	default:
		h.model.markUncertain(u) // a deferred or failed commit may or may not be on disk
		h.maybeForce(u, err == nil)
	}
	h.model.open = slices.DeleteFunc(h.model.open, func(other *unit) bool { return other == u })
}

// maybeForce forces the log to disk with a probability of one in three, which makes the
// outcome of a deferred commit certain. It does nothing if the commit returned an error.
func (h *History) maybeForce(u *unit, commitSucceeded bool) {
	h.t.Helper()
	if commitSucceeded && h.rand.IntN(3) == 0 {
		err := h.Group.Connect(u.member).Force(h.t.Context())
		h.failIfUnexpected(err)
		if err == nil {
			h.model.resolve(u, true)
		}
	}
}
