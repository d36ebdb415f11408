package operation

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/platform/drivers"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/querycache"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
)

const (
	conditionTimeout = time.Minute
	// rewriteAfter is how often the agent stores a watch that has not changed. Each write
	// is synced, and a fleet can have thousands of targets.
	rewriteAfter = 20 * time.Minute
)

// WatchRequest is the input of [Env.WatchTarget].
type WatchRequest struct {
	Target       mq.Target
	Managed      bool          // see [record.Watch]
	Interval     time.Duration // likewise
	IsTranscript bool

	// These describe the run that has just ended on the target, if any.
	AfterRun    bool
	Freed       int64 // bytes
	Unreachable error // if set, the target is not tried again
}

// WatchTarget reads whether a target is running and has room, and records that in the
// ledger. It changes nothing on the target. A target that cannot be read is not an error;
// see record.Watch.Failures. The result is valid even if the ledger fails.
func (e Env) WatchTarget(ctx context.Context, request WatchRequest) (record.Watch, error) {
	target := request.Target
	previous, ledgerErr := e.Ledger.Watch(ctx, target.Name)
	watch := previous
	watch.Target, watch.Platform = target.Name, target.Platform
	watch.Host = e.Host
	watch.Interval = request.Interval
	watch.Managed = previous.Managed || request.Managed

	err := e.observeCondition(ctx, request, &watch)
	if ctx.Err() != nil {
		return watch, context.Cause(ctx)
	}
	if err != nil {
		watch.Failures++
		watch.Error = excerpt(err)
	}
	if ledgerErr != nil || !request.AfterRun && isRepetition(previous, watch) {
		return watch, ledgerErr
	}
	return watch, e.Ledger.RecordWatch(ctx, watch)
}

// observeCondition replaces the evidence in watch, unless it returns an error.
func (e Env) observeCondition(ctx context.Context, request WatchRequest, watch *record.Watch) error {
	if request.Unreachable != nil {
		return request.Unreachable
	}
	ctx, cancel := context.WithTimeout(ctx, conditionTimeout)
	defer cancel()
	now, err := e.AgentTime(ctx, request.Target)
	if err != nil {
		return err
	}
	asp := watch.ASP
	if watch.SpaceError != "" || watch.At.UTC().YearDay() != now.UTC().YearDay() {
		asp = 0 // the journal may have moved
	}
	var c observe.Condition
	err = e.Observe(ctx, request.Target, func(cache *querycache.Cache) (err error) {
		c, err = drivers.For(request.Target).Condition(ctx, cache.View(), request.Target, asp)
		return err
	})
	if err != nil {
		return err
	}
	if request.IsTranscript && !c.Observed.IsZero() {
		now = c.Observed
	}

	if watch.Since.IsZero() {
		watch.Since = now
	}
	if c.Disk != watch.Disk {
		watch.Growth = record.Growth{}
	}
	watch.Failures, watch.Error = 0, ""
	watch.At = now
	watch.Standby = c.Standby
	watch.Checked, watch.Findings = c.Checked, c.Findings
	watch.Disk, watch.ASP = c.Disk, c.ASP
	watch.Space, watch.SpaceError = nil, ""
	if c.SpaceErr != nil {
		watch.SpaceError = excerpt(c.SpaceErr)
	} else if c.Space.Size > 0 {
		watch.Space = &record.LogSpace{Bytes: c.Space.Size, FreeBytes: c.Space.Free}
		watch.Growth = watch.Growth.Add(now, *watch.Space, request.Freed)
	}
	return nil
}

// isRepetition reports whether watch tells nothing that the stored one does not.
func isRepetition(stored, watch record.Watch) bool {
	percent := func(w record.Watch) float64 {
		if w.Space == nil {
			return -1
		}
		return w.Space.RoundedPercent()
	}
	return watch.At.Sub(stored.At).Abs() < rewriteAfter &&
		watch.Failures == stored.Failures &&
		watch.Interval == stored.Interval &&
		watch.Managed == stored.Managed &&
		watch.Standby == stored.Standby &&
		watch.SpaceError == stored.SpaceError &&
		percent(watch) == percent(stored) &&
		slices.Equal(watch.Findings, stored.Findings)
}

// excerpt limits the text of an error, which may contain a target's output.
func excerpt(err error) string {
	return fmt.Sprintf("%.500s", strings.ToValidUTF8(err.Error(), "?"))
}
