package engine

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// history is a random sequence of operations on a queue manager. It applies each
// operation both to the engine and to a simple model of the expected state (see
// model_test.go), and compares the two.
//
// Most of its methods are operations of TestRandomHistories; those for crashes and power
// failures are in history_crash_test.go. An operation that a power failure may interrupt
// passes withPowerFailure the model as it will be if the operation succeeds. Methods
// named draw... make a random choice with package rapid.
type history struct {
	*fixture

	rt           *rapid.T
	model        model
	messageCount int              // makes each message body and stored value unique
	units        map[uint64]*Unit // units of work by ID
	damaged      map[string]bool  // whether each queue is expected to be damaged
}

var modelQueues = []string{"A", "B", "C"}

func newHistory(t *testing.T, rt *rapid.T) *history {
	h := &history{
		fixture: drawFixture(t, rt), rt: rt, units: map[uint64]*Unit{}, damaged: map[string]bool{},
		model: model{queues: map[string][]modelMessage{}, isPrepared: map[uint64]bool{}, values: map[string]string{}},
	}
	h.opts.Threshold = rapid.SampledFrom([]int64{0, 1000, 5000}).Draw(rt, "threshold")
	h.engine.opts.Threshold = h.opts.Threshold
	h.define(modelQueues...)
	for _, q := range modelQueues {
		h.model.queues[q] = nil
	}
	return h
}

func (h *history) fail(format string, args ...any) {
	h.rt.Helper()
	h.rt.Fatalf(format, args...)
}

func (h *history) drawQueue() string { return rapid.SampledFrom(modelQueues).Draw(h.rt, "queue") }

// drawUnit returns, with its ID, an existing open unit of work or a new one. It may also
// return nil and 0, which mean "outside a unit of work".
func (h *history) drawUnit() (*Unit, uint64) {
	// noUnit and newUnit are choices that are not the ID of any unit of work.
	const noUnit, newUnit = 0, 1 << 62
	ids := []uint64{noUnit, newUnit}
	for _, id := range slices.Sorted(maps.Keys(h.model.isPrepared)) {
		if !h.model.isPrepared[id] {
			ids = append(ids, id)
		}
	}
	id := rapid.SampledFrom(ids).Draw(h.rt, "unit of work")
	if id == newUnit {
		u, err := h.engine.Begin()
		if err != nil {
			h.fail("begin: %v", err)
		}
		id = u.ID()
		h.units[id], h.model.isPrepared[id] = u, false
	}
	return h.units[id], id
}

func (h *history) put() {
	name := h.drawQueue()
	u, id := h.drawUnit()
	h.messageCount++
	body := fmt.Sprint(h.messageCount)
	if rapid.IntRange(0, 4).Draw(h.rt, "long") == 0 {
		body += strings.Repeat(".", rapid.IntRange(0, 6000).Draw(h.rt, "length"))
	}
	m := Message{Priority: rapid.SampledFrom([]int{0, 0, 4, 9}).Draw(h.rt, "priority"), Persistent: rapid.IntRange(0, 3).Draw(h.rt, "persistent") > 0, Body: []byte(body)}
	var err error
	if u == nil {
		_, err = h.engine.Put(h.t.Context(), name, m)
	} else {
		_, err = u.Put(h.t.Context(), name, m)
	}
	if h.checkDamaged(name, err) {
		return
	}
	h.model.queues[name] = append(h.model.queues[name], modelMessage{body: body, priority: m.Priority, persistent: m.Persistent, putBy: id})
}

// checkDamaged checks that err is ErrDamaged if the queue is damaged and nil otherwise,
// and reports whether it is damaged.
func (h *history) checkDamaged(name string, err error) bool {
	if h.damaged[name] != errors.Is(err, ErrDamaged) || err != nil && !h.damaged[name] {
		h.fail("queue %s (expected to be damaged: %v): got error %v", name, h.damaged[name], err)
	}
	return h.damaged[name]
}

func (h *history) get() {
	name := h.drawQueue()
	u, id := h.drawUnit()
	var m Message
	var err error
	if u == nil {
		m, err = h.engine.Get(h.t.Context(), name)
	} else {
		m, err = u.Get(h.t.Context(), name)
	}
	want := h.model.visible(name, id)
	if len(want) == 0 && !h.damaged[name] {
		if !errors.Is(err, ErrNoMessage) {
			h.fail("Get from an empty queue = %q, %v; want ErrNoMessage", m.Body, err)
		}
		return
	}
	if h.checkDamaged(name, err) {
		return
	}
	if string(m.Body) != want[0] {
		h.fail("got %q from %s, want %q", m.Body, name, want[0])
	}
	i := slices.IndexFunc(h.model.queues[name], func(msg modelMessage) bool { return msg.body == want[0] })
	if u == nil {
		h.model.queues[name] = slices.Delete(h.model.queues[name], i, i+1)
	} else {
		h.model.queues[name][i].gotBy = id
	}
}

// endUnit commits, backs out or prepares a random unit of work, possibly with a power
// failure.
func (h *history) endUnit() {
	ids := slices.Sorted(maps.Keys(h.model.isPrepared))
	if len(ids) == 0 {
		return
	}
	id := rapid.SampledFrom(ids).Draw(h.rt, "unit of work")
	u := h.units[id]
	action := rapid.SampledFrom([]string{"commit", "commit", "back out", "prepare", "back out by the queue manager"}).Draw(h.rt, "end")
	// A prepared unit of work can only be committed or backed out by its application.
	if action != "commit" && action != "back out" && h.model.isPrepared[id] {
		return
	}
	after := h.model.clone()
	h.withPowerFailure(after, func() error {
		switch action {
		case "commit":
			after.endUnit(id, true /* commit */)
			return u.Commit(h.t.Context())
		case "back out":
			after.endUnit(id, false /* commit */)
			return u.Backout(h.t.Context())
		case "back out by the queue manager":
			after.endUnit(id, false /* commit */)
			return h.backoutByManager(u)
		}
		after.isPrepared[id] = true
		return u.Prepare(h.t.Context(), []byte{byte(id)})
	})
}

// diffModel describes a difference between the engine and the model, or returns "".
func (h *history) diffModel() string {
	for _, q := range modelQueues {
		if h.damaged[q] {
			continue
		}
		var got []string
		err := h.engine.Browse(q, func(m Message) bool { got = append(got, string(m.Body)); return true })
		// Unit of work 0 selects the messages that are visible outside any unit of work.
		if want := h.model.visible(q, 0); err != nil || !slices.Equal(got, want) {
			return fmt.Sprintf("messages on queue %s = %.60q, want %.60q; error: %v", q, got, want, err)
		}
	}
	if diff := h.diffNonPersistent(); diff != "" {
		return diff
	}
	values := map[string]string{}
	for key, value := range h.engine.Values() {
		values[key] = string(value)
	}
	if !maps.Equal(values, h.model.values) {
		return fmt.Sprintf("values %q, want %q", values, h.model.values)
	}
	for _, u := range h.engine.Units() {
		if prepared, ok := h.model.isPrepared[u.ID]; !ok || prepared != u.Prepared {
			return fmt.Sprintf("unit of work %+v is not in the model, or has a different state there", u)
		}
	}
	if got, want := len(h.engine.Units()), len(h.model.isPrepared); got != want {
		return fmt.Sprintf("%d units of work, want %d", got, want)
	}
	return ""
}

// diffNonPersistent compares the counts of non-persistent messages.
func (h *history) diffNonPersistent() string {
	for _, q := range modelQueues {
		want := 0
		for _, m := range h.model.queues[q] {
			if !m.persistent && m.putBy == 0 {
				want++
			}
		}
		o, err := h.engine.Object(Ref{Queue, q})
		if err != nil || !o.Damaged && o.NonPersistent != want {
			return fmt.Sprintf("%s has %d messages that are not persistent, want %d, %v", q, o.NonPersistent, want, err)
		}
	}
	return ""
}

func (h *history) clear() {
	name := h.drawQueue()
	if h.damaged[name] {
		return
	}
	inUse := slices.ContainsFunc(h.model.queues[name], func(m modelMessage) bool { return m.putBy != 0 || m.gotBy != 0 })
	err := h.engine.Clear(h.t.Context(), name)
	if inUse != errors.Is(err, ErrInUse) || !inUse && err != nil {
		h.fail("clearing queue %s (expected to be in use: %v): got error %v", name, inUse, err)
	}
	if !inUse {
		h.model.queues[name] = nil
	}
}

func (h *history) checkpoint() {
	h.withPowerFailure(h.model.clone(), func() error { _, err := h.engine.Checkpoint(h.t.Context()); return err })
}

func (h *history) recordImage() {
	name := h.drawQueue()
	if h.damaged[name] {
		return
	}
	h.withPowerFailure(h.model.clone(), func() error { return h.engine.RecordImages(h.t.Context(), Ref{Queue, name}) })
}

func (h *history) damage() {
	name := h.drawQueue()
	if h.damaged[name] {
		return
	}
	if err := h.engine.Damage(h.t.Context(), Ref{Queue, name}); err != nil {
		h.fail("damage: %v", err)
	}
	h.damaged[name] = true
	h.model.dropNonPersistent(name)
}

func (h *history) recoverObject() {
	name := h.drawQueue()
	recovered := false
	h.withPowerFailure(h.model.clone(), func() (err error) {
		recovered, err = h.engine.RecoverObject(h.t.Context(), Ref{Queue, name})
		if recovered && err == nil {
			h.damaged[name] = false
		}
		return err
	})
}

func (h *history) endCleanly() {
	if err := h.engine.End(h.t.Context()); err != nil {
		h.fail("end: %v", err)
	}
	h.startAndCheck(h.model)
}

// After a crash at any point, and with all unneeded segments deleted, every committed
// persistent message exists exactly once and in order, uncommitted and non-persistent
// messages are gone, and prepared units of work are in doubt.
func TestRandomHistories(t *testing.T) {
	testrun.Checks(t, 30, 300)
	rapid.Check(t, func(rt *rapid.T) {
		h := newHistory(t, rt)
		rt.Repeat(map[string]func(*rapid.T){
			"put":                        func(*rapid.T) { h.put() },
			"put again":                  func(*rapid.T) { h.put() }, // makes puts twice as likely
			"get":                        func(*rapid.T) { h.get() },
			"end unit of work":           func(*rapid.T) { h.endUnit() },
			"clear":                      func(*rapid.T) { h.clear() },
			"checkpoint":                 func(*rapid.T) { h.checkpoint() },
			"image":                      func(*rapid.T) { h.recordImage() },
			"damage":                     func(*rapid.T) { h.damage() },
			"media recovery":             func(*rapid.T) { h.recoverObject() },
			"prune":                      func(*rapid.T) { h.prune() },
			"crash":                      func(*rapid.T) { h.crashAndRestart(h.model) },
			"clean shutdown":             func(*rapid.T) { h.endCleanly() },
			"suspend":                    func(*rapid.T) { h.suspendAndResume() },
			"put outside a unit of work": func(*rapid.T) { h.putOutsideUnit() },
			"change stored value":        func(*rapid.T) { h.changeValue() },
			"corrupt file":               func(*rapid.T) { h.corruptFile() },
			// rapid runs the action with the empty name after every other action.
			"": func(rt *rapid.T) {
				h.rt = rt
				if diff := h.diffModel(); diff != "" {
					rt.Fatal(diff)
				}
			},
		})
	})
}

// drawFixture returns a fixture with a random log format and file layout.
func drawFixture(t *testing.T, rt *rapid.T) *fixture {
	splitMessages, size := rapid.Bool().Draw(rt, "split messages"), int64(16<<10)
	if splitMessages {
		size = rapid.SampledFrom([]int64{6 << 10, size}).Draw(rt, "size of segments")
	}
	return newFixtureWith(t, size, func(o *Options) {
		if splitMessages {
			o.PartSize = rapid.IntRange(500, 3000).Draw(rt, "part size")
			o.ImagePartSize = rapid.SampledFrom([]int{0, 5000}).Draw(rt, "image part size")
		}
		if rapid.Bool().Draw(rt, "costs") {
			o.Costs = &multiplatformsCosts
		}
		if rapid.Bool().Draw(rt, "subdirectories") {
			o.Files = multiplatformsLayout{}
		}
		o.Detail = rapid.Bool().Draw(rt, "detail")
	})
}

// drawLogFormat randomly changes the log options for the next start.
func (h *history) drawLogFormat() {
	h.opts.Detail = rapid.Bool().Draw(h.rt, "detail")
	h.opts.Costs = nil
	if rapid.Bool().Draw(h.rt, "costs") {
		h.opts.Costs = &multiplatformsCosts
	}
}

// backoutByManager has the queue manager back out u. Sometimes the application then tries
// to commit, which must fail.
func (h *history) backoutByManager(u *Unit) error {
	if err := h.engine.BackoutByManager(h.t.Context(), u.ID()); err != nil {
		return err
	}
	if rapid.Bool().Draw(h.rt, "application commits") {
		if err := u.Commit(h.t.Context()); !errors.Is(err, ErrBackedOut) {
			h.fail("commit after the backout: got %v, want ErrBackedOut", err)
		}
	}
	return nil
}

// putOutsideUnit puts a long message outside a unit of work. The power may fail between
// the log records over which the message is split.
func (h *history) putOutsideUnit() {
	name := h.drawQueue()
	if h.damaged[name] {
		return
	}
	h.messageCount++
	body := fmt.Sprint(h.messageCount) + strings.Repeat(".", rapid.IntRange(0, 8000).Draw(h.rt, "length"))
	after := h.model.clone()
	after.queues[name] = append(after.queues[name], modelMessage{body: body, persistent: true})
	h.withPowerFailure(after, func() error {
		_, err := h.engine.Put(h.t.Context(), name, Message{Persistent: true, Body: []byte(body)})
		return err
	})
}

// changeValue sets or deletes a stored value (see Engine.SetValue).
func (h *history) changeValue() {
	after := h.model.clone()
	key := rapid.SampledFrom([]string{"a", "b"}).Draw(h.rt, "key")
	h.messageCount++
	value := fmt.Sprint(h.messageCount)
	remove := rapid.Bool().Draw(h.rt, "delete")
	h.withPowerFailure(after, func() error {
		if remove {
			delete(after.values, key)
			return h.engine.DeleteValue(h.t.Context(), key)
		}
		after.values[key] = value
		return h.engine.SetValue(h.t.Context(), key, []byte(value))
	})
}

// corruptFile removes or corrupts a queue's file and checks that Verify detects the
// damage.
func (h *history) corruptFile() {
	name := h.drawQueue()
	o, err := h.engine.Object(Ref{Queue, name})
	// Hardened is 0 if the queue has not been written to a file yet.
	if err != nil || o.Damaged || o.Hardened == 0 {
		return
	}
	file := h.engine.store.path(h.engine.store.objectFileName(o.Ref))
	mustDetect := true
	if rapid.Bool().Draw(h.rt, "removed") {
		h.must(h.disk.Remove(file))
	} else {
		b, err := h.disk.Contents(file)
		h.must(err)
		at := rapid.IntRange(0, len(b)-1).Draw(h.rt, "byte")
		b[at] ^= 1
		h.disk.Put(file, b)
		// A change beyond the file's recorded size need not be detected: such bytes are
		// left over from an interrupted write and are ignored.
		mustDetect = int64(at) < h.engine.objects[o.Ref].file.size
	}
	switch err := h.engine.Verify(h.t.Context(), o.Ref); {
	case errors.Is(err, ErrDamaged):
		h.damaged[name] = true
		h.model.dropNonPersistent(name)
	case err != nil || mustDetect:
		h.fail("Verify of a corrupted file: got %v, want ErrDamaged", err)
	}
}

// prune removes the oldest segments as long as neither restart nor media recovery needs
// them.
func (h *history) prune() {
	points := h.engine.Status().RecoveryPoints
	oldestNeeded := points.Restart.older(points.Media).LSN
	// A segment is not needed if its successor starts at or before oldestNeeded. A Start
	// of 0 means that the successor has not been written yet.
	for len(h.platform.segments) > 1 && h.platform.segments[1].Start != 0 && h.platform.segments[1].Start <= oldestNeeded {
		if err := h.disk.Remove(h.platform.segments[0].Name); err != nil {
			h.fail("%v", err)
		}
		h.platform.segments = h.platform.segments[1:]
	}
}
