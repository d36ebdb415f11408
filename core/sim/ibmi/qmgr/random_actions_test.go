package qmgr

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// randomRun runs a random sequence of actions on a fixture and tracks the expected queue
// contents.
type randomRun struct {
	*fixture
	rapid *rapid.T
	// want holds the expected bodies of the committed messages, by queue.
	want map[string][]string
	unit *Unit // the open unit of work, if any
	// uncommitted holds the bodies of the messages put in unit, by queue.
	uncommitted  map[string][]string
	messageCount int
}

// After any sequence of actions:
//   - committed messages survive;
//   - the recovery points that the queue manager publishes (reports to operators) never
//     move back;
//   - the journal's list of receivers matches the receivers' contents;
//   - the receivers before the older recovery point are not needed.
func TestRandomActions(t *testing.T) {
	testrun.Checks(t, 20, 300)
	rapid.Check(t, func(rt *rapid.T) {
		h := &randomRun{fixture: newFixture(rt, t, Spec{}), rapid: rt, want: map[string][]string{}}
		h.must(h.manager.DefineQueue(t.Context(), "U", nil))
		for range rapid.IntRange(1, 25).Draw(rt, "steps") {
			before := h.manager.Points()
			h.step(rapid.SampledFrom(actions).Draw(rt, "action"))
			h.check(before)
		}
	})
}

// actions lists what randomRun.step can do. "put" appears twice to make it more likely.
// Small messages go to queue A, bursts of large messages to B, and messages in a unit of
// work to U. "ipl" reboots the system. "commit later" commits without waiting for the
// disk and then forces the log.
var actions = []string{
	"put", "put", "get", "burst", "put in unit", "commit", "back out", "record images", "change receiver",
	"power failure", "end", "suspend", "ipl", "prune", "media recovery", "commit later",
}

func (h *randomRun) step(action string) {
	ctx := h.outerT.Context()
	switch action {
	case "put":
		h.putNext("A", 100)
	case "burst":
		for range 6 {
			h.putNext("B", 6000)
		}
	case "get":
		_, err := h.manager.Get(ctx, "B")
		switch {
		case err == nil:
			h.want["B"] = h.want["B"][1:]
		case !errors.Is(err, engine.ErrNoMessage) || len(h.want["B"]) > 0:
			h.t.Fatal(err)
		}
	case "put in unit":
		h.putInUnit()
	case "commit", "back out", "commit later":
		h.endUnit(action)
	case "record images":
		h.recordAllImages()
	case "change receiver":
		h.must(h.sys.ChangeJournal(ctx, h.manager.Journal(), os400.Change{Receiver: "*GEN"}))
	case "media recovery":
		h.recoverAllQueues()
	default:
		h.stopAndRestart(action)
	}
}

// putNext puts a message with a unique body and adds it to the expected contents.
func (h *randomRun) putNext(queue string, size int) {
	h.messageCount++
	m := sizedMessage(size)
	m.Body = append(m.Body, fmt.Sprint(h.messageCount)...)
	h.put(queue, m)
	h.want[queue] = append(h.want[queue], string(m.Body))
}

// putInUnit puts a message in a unit of work that stays open.
func (h *randomRun) putInUnit() {
	if h.unit == nil {
		h.unit, h.uncommitted = h.begin("LONG"), map[string][]string{}
	}
	h.messageCount++
	m := fmt.Sprint("in a unit of work ", h.messageCount)
	h.putInUnitOfWork(h.unit, "U", m)
	h.uncommitted["U"] = append(h.uncommitted["U"], m)
}

// endUnit ends the open unit of work, if any, with the action "commit", "commit later" or
// "back out".
func (h *randomRun) endUnit(action string) {
	if h.unit == nil {
		return
	}
	ctx := h.outerT.Context()
	switch action {
	case "commit":
		h.must(h.unit.Commit(ctx))
	case "commit later":
		h.must(h.unit.CommitAsync(ctx))
		h.must(h.manager.Force(ctx))
	default:
		h.must(h.unit.Backout(ctx))
		h.uncommitted = nil
	}
	h.want["U"] = append(h.want["U"], h.uncommitted["U"]...)
	h.unit, h.uncommitted = nil, nil
}

// stopAndRestart performs one of the actions "suspend", "end", "ipl", "prune" and "power
// failure", all of which stop the queue manager, and then resumes or starts it.
func (h *randomRun) stopAndRestart(action string) {
	ctx := h.outerT.Context()
	switch action {
	case "suspend":
		h.must(h.manager.Suspend(ctx))
		h.reopen()
		h.must(h.manager.Resume(ctx))
		if h.unit != nil {
			u, err := h.manager.Unit(h.unit.Number())
			h.must(err)
			h.unit = u
		}
		return
	case "end":
		// About half of the shutdowns record media images.
		h.must(h.manager.End(ctx, EndOptions{Images: h.messageCount%2 == 0, Immediate: true}))
	case "ipl":
		h.crash()
		h.must(h.sys.IPL(ctx))
	case "prune":
		h.prune()
		h.powerFail()
	default: // "power failure": a random part of the unsynced data survives
		h.disk.CrashAfter(rapid.Int64Range(0, h.disk.Unsynced()).Draw(h.rapid, "kept"))
		h.powerFail()
	}
	h.unit, h.uncommitted = nil, nil
	h.start()
}

// prune removes the receivers before the oldest required receiver. The queue manager
// publishes that receiver's name, in EBCDIC, in the first ten bytes of the user space
// AMQJRNINF.
func (h *randomRun) prune() {
	space, err := h.sys.ReadUserSpace(h.manager.Space())
	h.must(err)
	for _, receiver := range h.receivers() {
		if string(ebcdic(receiver)) == string(space[:10]) {
			for _, old := range h.receiversBefore(receiver) {
				h.must(h.sys.Remove(h.receiverID(old)))
			}
			return
		}
	}
	h.t.Fatalf("AMQJRNINF names none of %q", h.receivers())
}

// check verifies the queue contents, the published recovery points and the receivers
// after an action. before holds the recovery points from before the action.
func (h *randomRun) check(before Points) {
	h.t.Helper()
	for _, queue := range []string{"A", "B", "U"} {
		if got := h.bodies(queue); !slices.Equal(got, h.want[queue]) {
			h.t.Fatalf("queue %s has %d messages, want %d", queue, len(got), len(h.want[queue]))
		}
	}
	current := h.manager.Points()
	for _, point := range []struct{ previous, current Point }{{before.Startup, current.Startup}, {before.Media, current.Media}} {
		if point.current.Time.Before(point.previous.Time) || point.current.Receiver == MissingReceiver {
			h.t.Fatalf("published recovery point %+v is missing its receiver or is older than the previous %+v", point.current, point.previous)
		}
	}
	actual := h.enginePoints()
	if current.Startup.Time.After(actual.Restart.Time) || current.Media.Time.After(actual.Media.Time) {
		h.t.Fatalf("published %+v is ahead of actual %+v", current, actual)
	}
	h.checkEntryCounts()
}
