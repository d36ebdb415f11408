package engine

import (
	"errors"
	"math/rand/v2"
	"slices"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/wal"
)

// A history is a random sequence of operations on a queue manager; see history_test.go.
// This file has the operations that crash, restart, suspend and resume it. After each,
// the queue manager is compared with a model of the expected state; see model_test.go.
//
// To suspend a queue manager is to save its memory to disk, so that it can later resume
// as if it had kept running. h.platform is a fake that keeps the list of log segments, as
// the operating-system-specific code does for a real engine. In that list, a Start of 0
// means that the segment's start position is not recorded.

// withPowerFailure runs an operation, sometimes with a power failure in the middle.
// stateIfDone is the expected state if the operation succeeds. After a power failure,
// both the old state and stateIfDone are acceptable.
func (h *history) withPowerFailure(stateIfDone model, operation func() error) {
	h.rt.Helper()
	// opsLeft is the number of disk operations that succeed before the power fails.
	// Values below 1 mean no failure; the range makes that the more likely case.
	opsLeft := rapid.IntRange(-20, 12).Draw(h.rt, "operations until the power fails")
	if opsLeft > 0 {
		h.disk.Fault(failAfter(opsLeft))
	}
	err := operation()
	h.disk.Fault(nil)
	switch {
	case err == nil:
		h.model = stateIfDone
	case opsLeft > 0:
		h.crashAndRestart(h.model, stateIfDone)
	default:
		h.fail("%v", err)
	}
}

// crashAndRestart crashes in a random way, restarts, and checks that the queue manager is
// in one of the candidate states.
func (h *history) crashAndRestart(candidates ...model) {
	h.rt.Helper()
	h.randomCrash()
	h.startAndCheck(candidates...)
}

// randomCrash crashes the queue manager and loses a random part of the unsynced data.
func (h *history) randomCrash() {
	switch rapid.SampledFrom([]string{"all lost", "end lost", "random parts lost", "process killed"}).Draw(h.rt, "crash") {
	case "all lost":
		h.disk.Crash()
	case "end lost":
		h.disk.CrashAfter(rapid.Int64Range(0, h.disk.Unsynced()).Draw(h.rt, "unsynced bytes kept"))
	case "random parts lost":
		h.disk.CrashScattered(rand.New(rand.NewPCG(rapid.Uint64().Draw(h.rt, "seed"), 0)))
	case "process killed":
		h.disk.Kill()
	}
	_ = h.engine.Crash() // may fail, because the disk crash has invalidated its open files
}

// startAndCheck starts the queue manager, sometimes with a power failure during the first
// attempt, and checks that it is in one of the candidate states.
func (h *history) startAndCheck(candidates ...model) {
	h.rt.Helper()
	if last := &h.platform.segments[len(h.platform.segments)-1]; rapid.Bool().Draw(h.rt, "platform lost the start position of the last segment") {
		last.Start = 0
	}
	h.maybeEndSegment()
	h.drawLogFormat()
	// Only the first attempt can have a power failure: opsLeft is 0 on the second.
	for opsLeft := rapid.IntRange(-5, 20).Draw(h.rt, "operations until the power fails during the start"); ; opsLeft = 0 {
		if opsLeft > 0 {
			h.disk.Fault(failAfter(opsLeft))
		}
		segmentsBeforeStart := h.platform.Segments()
		report, err := h.start()
		h.disk.Fault(nil)
		if err == nil {
			h.checkOpenedSegments(report, segmentsBeforeStart)
			h.checkRestarted(report, candidates)
			return
		}
		if opsLeft <= 0 {
			h.fail("start: %v", err)
		}
		h.disk.Crash()
	}
}

// checkOpenedSegments checks that a start without media recovery opened exactly those of
// the given segments that hold the log from the restart point on.
func (h *history) checkOpenedSegments(report RestartReport, segments []wal.Segment) {
	h.rt.Helper()
	if len(report.Recovered) > 0 {
		return
	}
	var want []string
	first := h.segmentAt(report.From.LSN)
	for _, seg := range segments {
		if seg.Name >= first {
			want = append(want, seg.Name)
		}
	}
	// If the segment list lacks the start position of the last segment, the start opens
	// that segment one extra time to read its header.
	got := slices.Compact(slices.Sorted(slices.Values(h.platform.opened)))
	if !slices.Equal(got, want) || len(h.platform.opened) > len(want)+1 {
		h.fail("start opened segments %q for restart point %s, want %q", h.platform.opened, report.From.LSN, want)
	}
}

// maybeEndSegment sometimes adds a new segment to the platform's list while the queue
// manager is not running, which ends the current segment. It does nothing if the start
// position of the last segment is not recorded.
func (h *history) maybeEndSegment() {
	if rapid.IntRange(0, 4).Draw(h.rt, "segment ended") > 0 || h.platform.segments[len(h.platform.segments)-1].Start == 0 {
		return
	}
	if _, err := h.platform.NextSegment(h.t.Context()); err != nil {
		h.fail("%v", err)
	}
}

// checkRestarted checks that the restarted queue manager is in one of the candidate
// states, allowing for the work that a restart discards, and makes that state the
// expected one.
func (h *history) checkRestarted(report RestartReport, candidates []model) {
	h.rt.Helper()
	for _, q := range modelQueues {
		o, err := h.engine.Object(Ref{Queue, q})
		if err != nil || o.Damaged && !h.damaged[q] {
			h.fail("queue %s after a start = %+v, %v; want no new damage", q, o, err)
		}
		if o.Damaged && h.model.hasPreparedChanges(q) {
			h.fail("queue %s is still damaged although a prepared unit of work has changed it", q)
		}
		h.damaged[q] = o.Damaged
	}
	var diffs []string
	for _, m := range candidates {
		m = m.clone()
		m.applyStop() // discards unprepared units of work and non-persistent messages
		h.units = map[uint64]*Unit{}
		h.model = m
		diff := h.diffModel()
		if diff == "" {
			h.lookUpUnits()
			return
		}
		diffs = append(diffs, diff)
	}
	h.fail("state after a start (%+v) matches no candidate; differences: %q", report, diffs)
}

// lookUpUnits refills h.units from the new engine after a start or resume.
func (h *history) lookUpUnits() {
	h.units = map[uint64]*Unit{}
	for id := range h.model.isPrepared { // has a key for every unfinished unit of work
		u, err := h.engine.Unit(id)
		if err != nil {
			h.fail("unit of work %d: %v", id, err)
		}
		h.units[id] = u
	}
}

// suspendAndResume suspends and resumes the queue manager, with random power failures and
// with older segments sometimes missing. The queue manager must be unchanged. The
// exception is a power failure that interrupts the suspend or the resume: the resume may
// then report ErrNotSuspended, and a normal start must succeed.
func (h *history) suspendAndResume() {
	before := h.snapshot()
	opsLeft := rapid.IntRange(-20, 12).Draw(h.rt, "operations until the power fails")
	if opsLeft > 0 {
		h.disk.Fault(failAfter(opsLeft))
	}
	err := h.engine.Suspend(h.t.Context())
	h.disk.Fault(nil)
	if err != nil && opsLeft <= 0 {
		h.fail("suspend: %v", err)
	}
	crashed := err != nil
	if crashed || rapid.Bool().Draw(h.rt, "power off") {
		h.randomCrash()
	}
	restoreSegments := h.maybeRemoveOldSegments()
	h.maybeEndSegment()
	for opsLeft := rapid.IntRange(-5, 12).Draw(h.rt, "operations until the power fails during the resume"); ; opsLeft = 0 {
		if opsLeft > 0 {
			h.disk.Fault(failAfter(opsLeft))
		}
		err := h.resume()
		h.disk.Fault(nil)
		switch {
		case err == nil:
			restoreSegments()
			h.checkUnchanged(before)
			return
		case opsLeft <= 0 && crashed && errors.Is(err, ErrNotSuspended):
			restoreSegments()
			h.startAndCheck(h.model)
			return
		case opsLeft <= 0:
			h.fail("resume: %v", err)
		}
		crashed = true
		h.randomCrash()
	}
}

// maybeRemoveOldSegments sometimes removes all segments but the last. It returns a
// function that restores them.
func (h *history) maybeRemoveOldSegments() (restore func()) {
	if rapid.IntRange(0, 2).Draw(h.rt, "keep old segments unless 0") > 0 {
		return func() {}
	}
	last, _ := h.engine.log.Current()
	var restoreFuncs []func()
	for _, seg := range h.platform.segments {
		if seg.Start < last.Start && seg.Start != 0 {
			restoreFuncs = append(restoreFuncs, h.removeFile(seg.Name))
		}
	}
	return func() {
		for _, restore := range restoreFuncs {
			restore()
		}
	}
}

// checkUnchanged checks that the resumed queue manager matches both the earlier snapshot
// (see suspend_test.go) and the model.
func (h *history) checkUnchanged(before snapshot) {
	h.rt.Helper()
	if diff := cmp.Diff(before, h.snapshot()); diff != "" {
		h.fail("state changed by suspend and resume (-before +after): %s", diff)
	}
	h.lookUpUnits()
	if diff := h.diffModel(); diff != "" {
		h.fail("state after resume differs from the model: %s", diff)
	}
}
