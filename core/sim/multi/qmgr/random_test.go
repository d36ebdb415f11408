package qmgr

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// randomRun is one run of the randomized test. It applies the same random operations to a
// queue manager and to a model of it (see random_model_test.go) and compares the two.
// Methods whose names start with "draw" choose a random value using package rapid.
//
// A "unit" is a unit of work, identified by its number. A prepared unit has completed the
// first phase of a two-phase commit and survives a crash. The log is small, so two errors
// are expected when it fills up: the queue manager may back out a unit
// (engine.ErrBackedOut) or reject an operation (reason ResourceProblem).
type randomRun struct {
	*fixture
	rapidT *rapid.T
	model  *model
	// before is the model as it was before the current step. A power failure during the
	// step may leave the queue manager in either state.
	before *model
	prune  bool // delete extents older than both recovery points
	kind   extents.Kind
}

var randomRunQueues = []string{"A", "B"}

// noUnit is the unit number of a put or get outside a unit of work.
const noUnit = 0

func (h *randomRun) setUp() {
	h.start()
	h.define(randomRunQueues...)
	h.model = &model{queues: map[string][]modelMessage{}, units: map[uint64]*Unit{}, prepared: map[uint64]bool{}}
}

// drawBody draws a message body, which may be longer than one log record.
func (h *randomRun) drawBody() string {
	h.model.messageCount++
	n := rapid.SampledFrom([]int{10, 3000, 20_000, 70_000}).Draw(h.rapidT, "bytes")
	return fmt.Sprintf("%d:%s", h.model.messageCount, strings.Repeat("m", n))
}

// openUnits returns the units of work that are not prepared.
func (h *randomRun) openUnits() []uint64 {
	var ids []uint64
	for id := range h.model.units {
		if !h.model.prepared[id] {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// drawUnit returns the number of an open or new unit of work, or noUnit. At most three
// units are open at a time.
func (h *randomRun) drawUnit() uint64 {
	ids := h.openUnits()
	switch n := rapid.IntRange(0, 4).Draw(h.rapidT, "unit"); {
	case n < 2:
		return noUnit
	case n == 2 && len(ids) < 3 || len(ids) == 0:
		u, err := h.manager.Begin("APP")
		if err != nil {
			return noUnit
		}
		h.model.units[u.Number()] = u
		return u.Number()
	}
	return rapid.SampledFrom(ids).Draw(h.rapidT, "which")
}

// handleBackedOut reports whether err is reason 2003 (MQRC_BACKED_OUT) and, if so, ends
// the unit of work in the model.
func (h *randomRun) handleBackedOut(unit uint64, err error) bool {
	if unit == noUnit || !errors.Is(err, engine.ErrBackedOut) {
		return false
	}
	_ = h.model.units[unit].Backout(h.ctx)
	h.model.end(unit, byBackout)
	delete(h.model.units, unit)
	return true
}

// put puts a message on a random queue. The model gets the message first, because the put
// may survive a power failure even though it returns an error.
func (h *randomRun) put() error {
	queue, unit, body := rapid.SampledFrom(randomRunQueues).Draw(h.rapidT, "queue"), h.drawUnit(), h.drawBody()
	var err error
	msg := modelMessage{body: body, putBy: unit}
	h.model.queues[queue] = append(h.model.queues[queue], msg)
	if unit == noUnit {
		_, err = h.manager.Put(h.ctx, queue, persistent(body))
	} else {
		_, err = h.model.units[unit].Put(h.ctx, queue, persistent(body))
	}
	h.noteBackouts()
	if err != nil && (h.handleBackedOut(unit, err) || Reason(err) == ResourceProblem) {
		h.model.queues[queue] = slices.DeleteFunc(h.model.queues[queue], func(msg modelMessage) bool { return msg.body == body })
		return nil
	}
	return err
}

// noteBackouts updates the model for the units of work that the queue manager has backed
// out because its log was full. Such a unit stays in model.units until an operation on it
// returns the error.
func (h *randomRun) noteBackouts() {
	e := h.manager.Engine()
	if e == nil {
		return
	}
	active := map[uint64]bool{}
	for _, u := range e.Units() {
		active[u.ID] = true
	}
	for id := range h.model.units {
		if !active[id] {
			h.model.end(id, byBackout)
		}
	}
}

// get gets a message from a random queue and checks that it is the one that the model
// predicts.
func (h *randomRun) get() error {
	queue, unit := rapid.SampledFrom(randomRunQueues).Draw(h.rapidT, "queue"), h.drawUnit()
	var msg engine.Message
	var err error
	if unit == noUnit {
		msg, err = h.manager.Get(h.ctx, queue)
	} else {
		msg, err = h.model.units[unit].Get(h.ctx, queue)
	}
	h.noteBackouts()
	items := h.model.queues[queue]
	// The expected message is the first that is not already taken by an uncommitted get,
	// and is either committed or was put by this unit. index is -1 if there is none.
	index := slices.IndexFunc(items, func(msg modelMessage) bool { return msg.gotBy == 0 && (msg.putBy == 0 || msg.putBy == unit) })
	switch {
	case h.handleBackedOut(unit, err), Reason(err) == ResourceProblem:
		return nil
	case errors.Is(err, engine.ErrNoMessage) && index < 0, index < 0 && err != nil: // no message is expected
		return ignore(err, engine.ErrNoMessage)
	case err == nil && (index < 0 || string(msg.Body) != items[index].body):
		h.Fatalf("got %.20q, want message %d of %.20q", msg.Body, index, messageIDs(h.model.visible(queue)))
	}
	if unit == noUnit {
		h.model.queues[queue] = slices.Delete(slices.Clone(items), index, index+1)
	} else {
		items[index].gotBy = unit
	}
	return err
}

// ignore returns nil if err matches target.
func ignore(err, target error) error {
	if errors.Is(err, target) {
		return nil
	}
	return err
}

// finishUnit chooses a unit of work and commits it, backs it out or prepares it. At most
// one unit is prepared at a time.
func (h *randomRun) finishUnit() error {
	ids := slices.Sorted(maps.Keys(h.model.units))
	if len(ids) == 0 {
		return nil
	}
	id := rapid.SampledFrom(ids).Draw(h.rapidT, "which")
	u := h.model.units[id]
	// Actions 1 and 2 commit. So does actionPrepare, if a unit is already prepared.
	const actionBackout, actionPrepare = 0, 3
	action := rapid.IntRange(actionBackout, actionPrepare).Draw(h.rapidT, "action")
	if action == actionPrepare && !h.model.prepared[id] && len(h.model.prepared) == 0 {
		h.model.prepared[id] = true
		err := u.Prepare(h.ctx, fmt.Appendf(nil, "other %d", id))
		if err != nil && Reason(err) == ResourceProblem {
			delete(h.model.prepared, id)
			return nil
		}
		h.noteBackouts()
		if h.handleBackedOut(id, err) {
			delete(h.model.prepared, id)
			return nil
		}
		return err
	}
	commit := action != actionBackout
	h.model.end(id, commit)
	delete(h.model.units, id)
	var err error
	if commit {
		err = u.Commit(h.ctx)
	} else {
		err = u.Backout(h.ctx)
	}
	// If the unit was backed out instead, undo the commit in the model.
	if errors.Is(err, engine.ErrBackedOut) {
		h.model = h.before.clone()
		h.model.end(id, byBackout)
		delete(h.model.units, id)
		return nil
	}
	return err
}

// housekeep advances the clock and then runs the queue manager's periodic work (Tick),
// takes a checkpoint or records media images. Finally it prunes the log if h.prune is
// set.
func (h *randomRun) housekeep() error {
	h.clock.advance(40 * time.Minute)
	var err error
	switch rapid.IntRange(0, 2).Draw(h.rapidT, "housekeeping action") {
	case 0:
		err = h.manager.Tick(h.ctx)
	case 1:
		err = h.manager.Checkpoint(h.ctx)
	default:
		if h.kind == extents.Linear {
			_, err = h.manager.Image(h.ctx, Selection{"queue", "*"})
		}
	}
	h.noteBackouts()
	if err != nil && Reason(err) == ResourceProblem {
		return nil
	}
	if err == nil && h.prune {
		err = h.pruneExtents()
	}
	return err
}

// pruneExtents releases the extents that are older than both the restart (RecLog) and the
// media recovery point (MediaLog). With manual log management it deletes them, and with
// archive log management it marks them archived. With automatic log management there is
// nothing to do.
func (h *randomRun) pruneExtents() error {
	status := h.manager.Status()
	_, oldestRequired, err := mq.ParseExtent(status.RecLog)
	if err != nil {
		return fmt.Errorf("%+v, points %+v: %w", status, h.manager.snapshot(), err)
	}
	if _, media, err := mq.ParseExtent(status.MediaLog); err == nil && mq.ExtentDistance(media, oldestRequired) > 0 {
		oldestRequired = media
	}
	for _, name := range h.extentNames() {
		kind, number, err := mq.ParseExtent(name)
		if err != nil || kind != mq.LogExtent || mq.ExtentDistance(number, oldestRequired) <= 0 {
			continue
		}
		if h.manager.currentConfig().log.Management == extents.Archive {
			err = h.manager.SetArchived(name)
			if errors.Is(err, extents.ErrNotFound) {
				err = nil
			}
		} else if h.manager.currentConfig().log.Management == extents.Manual {
			err = h.site.Disk.Remove(path.Join(h.manager.LogDir(), "active", name))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// step performs one random operation. It returns an error if the disk loses power.
func (h *randomRun) step() error {
	h.before = h.model.clone()
	switch n := rapid.IntRange(0, 19).Draw(h.rapidT, "step"); {
	case n < 9:
		return h.put()
	case n < 13:
		return h.get()
	case n < 17:
		return h.finishUnit()
	case n < 18:
		return h.restartOrSuspend()
	}
	return h.housekeep()
}

// restartOrSuspend either ends and starts the queue manager, or suspends and resumes it.
// To suspend is to save the in-memory state to disk, as the simulator does between
// commands; units of work stay open.
func (h *randomRun) restartOrSuspend() error {
	if rapid.Bool().Draw(h.rapidT, "suspend") {
		if err := h.manager.Suspend(h.ctx); err != nil {
			return err
		}
		if err := h.manager.Resume(h.ctx); err != nil {
			return err
		}
		for id := range h.model.units {
			u, err := h.manager.Unit(id)
			if err != nil {
				h.Fatalf("unit of work %d after a suspension: %v", id, err)
			}
			h.model.units[id] = u
		}
		return nil
	}
	err := h.manager.End(h.ctx, EndOptions{Immediate: true})
	if err != nil && !errors.Is(err, extents.ErrFull) {
		return err
	}
	h.model.crash() // an immediate end backs out the same units as a crash
	h.model.units = map[uint64]*Unit{}
	if _, err = h.manager.Start(h.ctx); err != nil {
		return err
	}
	for id := range h.model.prepared {
		h.model.units[id], _ = h.manager.Unit(id)
	}
	return nil
}

// powerCycle simulates a power failure and restarts the queue manager. seed selects the
// unsynced writes that survive. The queue manager must then match the model either with
// or without the last step.
func (h *randomRun) powerCycle(seed uint64) {
	h.crashDisk.Fault(nil)
	if h.manager.Engine() != nil {
		_ = h.manager.Crash()
	}
	h.crashDisk.CrashScattered(rand.New(rand.NewPCG(seed, 1)))
	h.restartAfterCrash()
	h.model.crash()
	h.before.crash()
	h.model.units, h.before.units = map[uint64]*Unit{}, map[uint64]*Unit{}
	if !h.matchesQueues(h.model) || !h.matchesPrepared(h.model) {
		if !h.matchesQueues(h.before) || !h.matchesPrepared(h.before) {
			for _, q := range randomRunQueues {
				h.Logf("%s: %.30q; the model %.30q; before the last step %.30q", q, messageIDs(h.bodies(q)), messageIDs(h.model.visible(q)), messageIDs(h.before.visible(q)))
			}
			h.Fatal("the queues do not match the acknowledged operations")
		}
		h.model = h.before
	}
	for id := range h.model.prepared {
		h.model.units[id], _ = h.manager.Unit(id) // a unit without changes may be gone
	}
}

// restartAfterCrash starts the queue manager. The power may fail again during the first
// attempt; a negative powerFailsAfter means that it does not.
func (h *randomRun) restartAfterCrash() {
	for powerFailsAfter := rapid.IntRange(-100, 100).Draw(h.rapidT, "disk operations before the start fails"); ; powerFailsAfter = -1 {
		h.reopen()
		if h.manager.Suspended() {
			h.must(h.manager.Crash())
		}
		if powerFailsAfter < 0 {
			h.start()
			return
		}
		h.crashDisk.Fault(crashtest.FailAfter(powerFailsAfter, crashtest.ErrPower))
		_, err := h.manager.Start(h.ctx)
		h.crashDisk.Fault(nil)
		if err == nil {
			return
		}
		h.wantError(err, crashtest.ErrPower)
		h.crashDisk.Crash()
	}
}

// matchesPrepared reports whether the queue manager's prepared (in-doubt) units of work
// match those of m. A unit that changed nothing may have disappeared; matchesPrepared
// then also removes it from m.
func (h *randomRun) matchesPrepared(m *model) bool {
	inDoubt := map[uint64]bool{}
	for _, tr := range h.manager.Transactions() {
		inDoubt[tr.Number] = true
		if !m.prepared[tr.Number] {
			return false
		}
	}
	for id := range m.prepared {
		if !inDoubt[id] && !m.isEmptyUnit(id) {
			return false
		}
		if !inDoubt[id] {
			delete(m.prepared, id)
		}
	}
	return true
}

// messageIDs returns the number that drawBody put at the start of each message body.
func messageIDs(bodies []string) []string {
	var ids []string
	for _, body := range bodies {
		head, _, _ := strings.Cut(body, ":")
		ids = append(ids, head)
	}
	return ids
}

func (h *randomRun) matchesQueues(m *model) bool {
	for _, q := range randomRunQueues {
		if !slices.Equal(h.bodies(q), m.visible(q)) {
			return false
		}
	}
	return true
}

// After random operations and power failures, the queues hold exactly the messages that
// the model predicts. The linear logs start at extent 9,999,998, so that their extent
// numbers wrap around to 0 during the test.
func TestRandomOperations(t *testing.T) {
	testrun.Checks(t, 8, 300)
	tests := map[string]extents.Settings{
		"circular":  {Kind: extents.Circular, Primary: 2, Secondary: 2, FilePages: 64},
		"manual":    {Kind: extents.Linear, Primary: 2, Secondary: 2, FilePages: 64, First: 9_999_998},
		"automatic": {Kind: extents.Linear, Management: extents.Automatic, Primary: 2, Secondary: 2, FilePages: 64, First: 9_999_998},
		"archive":   {Kind: extents.Linear, Management: extents.Archive, Primary: 2, Secondary: 2, FilePages: 64, First: 9_999_998},
	}
	for name, settings := range tests {
		t.Run(name, func(t *testing.T) {
			rapid.Check(t, func(r *rapid.T) {
				h := &randomRun{fixture: newUnmanagedFixture(t.Context(), r, Spec{Log: settings}), rapidT: r, kind: settings.Kind}
				h.prune = settings.Kind == extents.Linear
				h.setUp()
				defer h.close()
				for range rapid.IntRange(1, 4).Draw(r, "crashes") {
					steps := rapid.IntRange(1, 60).Draw(r, "steps")
					powerFailsAfter := rapid.IntRange(0, 400).Draw(r, "disk operations before the power fails")
					h.crashDisk.Fault(crashtest.FailAfter(powerFailsAfter, crashtest.ErrPower))
					for range steps {
						if err := h.step(); err != nil {
							if !errors.Is(err, crashtest.ErrPower) && !errors.Is(err, engine.ErrStopped) {
								r.Fatal(err)
							}
							break
						}
					}
					h.powerCycle(uint64(rapid.IntRange(0, 1000).Draw(r, "seed")))
				}
				h.end()
				h.reopen()
				h.start()
				h.model.crash()
				if !h.matchesQueues(h.model) {
					r.Fatal("the queues changed across a clean end")
				}
			})
		})
	}
}
