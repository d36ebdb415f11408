package conformance

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// interrupter is a querier that interrupts a plan by calling cancel when a chosen query
// arrives, either before or just after the response.
type interrupter struct {
	querier       mq.Querier
	queryNumber   int  // the query at which to interrupt, counting from 1
	afterResponse bool // interrupt after responding instead of before
	cancel        func()
	reached       chan struct{} // closed at the interruption

	mu sync.Mutex
	// queries received so far
	count         int
	interruptedAt time.Time
}

func (i *interrupter) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	i.mu.Lock()
	i.count++
	isChosenQuery := i.count == i.queryNumber
	i.mu.Unlock()
	if !isChosenQuery {
		return i.querier.Query(ctx, q)
	}
	if i.afterResponse {
		// Interrupt while the response is in flight.
		time.AfterFunc(10*time.Millisecond, i.interrupt)
		return i.querier.Query(ctx, q)
	}
	i.interrupt()
	<-ctx.Done()
	return mq.Response{}, ctx.Err()
}

func (i *interrupter) interrupt() {
	i.mu.Lock()
	i.interruptedAt = time.Now()
	i.mu.Unlock()
	close(i.reached)
	i.cancel()
}

// interruptTimeOrNow returns the time of the interruption. If there has been none, it
// returns the current time.
func (i *interrupter) interruptTimeOrNow() time.Time {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.interruptedAt.IsZero() {
		return time.Now()
	}
	return i.interruptedAt
}

// checkDeadline implements the check "deadline": a plan that is cancelled at its first or
// last query must return within [StopTimeout].
func checkDeadline(run *checkRun) {
	if !run.requireRequests() {
		return
	}
	request := run.requests[0]
	queryCount := run.queryCount(request)
	if queryCount == 0 {
		run.skipf("the plugin sent no query at which to cancel it")
		return
	}
	interruptions := []interrupter{{queryNumber: 1}, {queryNumber: 1, afterResponse: true}, {queryNumber: queryCount}, {queryNumber: queryCount, afterResponse: true}}
	for i := range interruptions {
		if run.cancelPlan(request, &interruptions[i]); len(run.problems) > 0 {
			return
		}
	}
	run.skipWithoutTranscript()
}

// cancelPlan starts a plan, cancels it at the query that interruption selects, and fails
// the check if it does not end in time. Instance.Plan can return while the plugin's code
// is still running, so cancelPlan also measures Instance.Stop, which waits for that code.
func (run *checkRun) cancelPlan(request sdk.Request, interruption *interrupter) {
	instance, err := run.subject.Start(run.ctx, StartOptions{})
	if err != nil {
		run.failf("%v", err)
		return
	}
	ctx, cancel := context.WithTimeout(run.ctx, run.options.Timeout)
	defer cancel()
	interruption.querier, interruption.cancel, interruption.reached = run.querier(), cancel, make(chan struct{})
	_, err = instance.Plan(ctx, request, interruption, Events{})
	cancelledAt := interruption.interruptTimeOrNow()
	when := map[bool]string{false: "at", true: "after"}[interruption.afterResponse]
	if elapsed, late := exceedsStopTimeout(cancelledAt); late {
		run.failf("cancelled %s query %d, the call returned after %s", when, interruption.queryNumber, elapsed)
	}
	if reason := crashReason(instance, err); reason != "" && !errors.Is(err, context.DeadlineExceeded) {
		run.failf("cancelled %s query %d: %s", when, interruption.queryNumber, reason)
	}
	err = instance.Stop()
	if elapsed, late := exceedsStopTimeout(cancelledAt); late || err != nil {
		run.failf("cancelled %s query %d, the plugin was still running %s later", when, interruption.queryNumber, elapsed)
	}
}

// checkStop implements the check "stop": the plugin must exit within [StopTimeout] of a
// stop request, both when idle and while planning.
func checkStop(run *checkRun) {
	run.expectPromptStop("while idle", func(Instance) func() { return func() {} })
	if len(run.requests) == 0 || len(run.problems) > 0 {
		return
	}
	run.expectPromptStop("in the middle of a plan", func(instance Instance) func() {
		ctx, cancel := context.WithTimeout(run.ctx, run.options.Timeout)
		interruption := &interrupter{querier: run.querier(), queryNumber: 1, cancel: func() {}, reached: make(chan struct{})}
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			_, _ = instance.Plan(ctx, run.requests[0], interruption, Events{}) // expected to fail
		}()
		select {
		case <-interruption.reached:
		case <-ended: // the plugin sends no query
		}
		return func() {
			cancel()
			<-ended
		}
	})
}

// expectPromptStop starts the plugin, calls prepare, and requires Stop to succeed in
// time. It then calls the cleanup function that prepare returned. situation describes the
// state that prepare creates, such as "while idle", for use in messages.
func (run *checkRun) expectPromptStop(situation string, prepare func(Instance) (cleanup func())) {
	instance, err := run.subject.Start(run.ctx, StartOptions{})
	if err != nil {
		run.failf("%v", err)
		return
	}
	cleanup := prepare(instance)
	start := time.Now()
	err = instance.Stop()
	elapsed, late := exceedsStopTimeout(start)
	cleanup()
	switch {
	case err != nil:
		run.failf("stopping the plugin %s: %v", situation, err)
	case late:
		run.failf("stopping the plugin %s took %s", situation, elapsed)
	}
}

// exceedsStopTimeout returns the time since start and whether it reaches StopTimeout.
func exceedsStopTimeout(start time.Time) (time.Duration, bool) {
	elapsed := time.Since(start)
	return elapsed.Round(time.Millisecond), elapsed >= StopTimeout
}
