package perform

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/run/internal/guard"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/internal/plaintext"
	"github.com/mqhk/mqhk/internal/progress"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Timeouts for actions that do not specify one.
const (
	commandTimeout = 10 * time.Minute
	archiveTimeout = operation.CopyTimeout
	deleteTimeout  = 2 * time.Minute
)

// target is what the performers share: the connection and the journal.
type target struct {
	Config
	// snapshot observes the log, independently of the plugin.
	snapshot func(context.Context) (snapshot.Snapshot, error)
	writer   connect.Writer // nil until it is needed
	failures connectionFailures
	logged   [][2]string // the kinds and states of actions that were logged as warnings
}

func (t *target) name() string { return t.Task.Target.Name }

// showWait shows on a terminal that the task waits for something; see [progress.Func.Wait].
func (t *target) showWait(subject string, limit time.Duration) *progress.Meter {
	return t.Env.ShowProgress.Wait(t.name(), subject, limit)
}

func (t *target) openWriter(ctx context.Context) error {
	if t.writer != nil {
		return nil
	}
	writer, err := t.Env.Gate.Writer(ctx, t.Task.Target, t.Task.Driver)
	if err != nil {
		return &operation.ConnectionError{Err: err}
	}
	t.writer = writer
	return nil
}

func (t *target) closeWriter() error {
	if t.writer == nil {
		return nil
	}
	writer := t.writer
	t.writer = nil
	return writer.Close()
}

// change is a group of actions that share their intent and verification.
type change struct {
	actions  []sdk.Action
	segments []ledger.SegmentDetails // see [operation.IntentJournal]
	startID  string                  // likewise
	// act returns a result for each action.
	act    func(context.Context) ([]Result, error)
	verify func(context.Context) error
}

// perform makes a change, unless the configuration has changed, the target cannot be reached, a
// stop was requested or the lease is lost. It returns no results if nothing was attempted.
func (t *target) perform(ctx context.Context, c change) ([]Result, error) {
	if err := t.checkConfig(); err != nil {
		return nil, err
	}
	if err := t.failures.check(); err != nil {
		return nil, err
	}
	if request := operation.StopRequested(ctx); request != nil {
		return nil, request
	}
	var results []Result
	var actErr error
	_, err := operation.Change{
		Journal: operation.IntentJournal{Ledger: t.Env.Ledger, Lease: t.Lock.Lease, Actions: c.actions, Segments: c.segments, StartID: c.startID},
		Act: func(ctx context.Context) ([]sdk.Result, error) {
			results, actErr = c.act(ctx)
			outcomes := make([]sdk.Result, len(results))
			for i, result := range results {
				outcomes[i] = result.Result
			}
			return outcomes, nil
		},
		Verify: c.verify,
	}.Perform(ctx)
	switch {
	case len(results) == 0:
		return nil, t.stopIfLeaseLost(err)
	case actErr != nil && (err == nil || errors.Is(err, ledger.ErrLeaseLost)):
		return results, actErr
	}
	return results, err // any other error leaves the intents open, which matters more than why the actions stopped
}

func (t *target) checkConfig() error {
	if t.CheckConfig == nil {
		return nil
	}
	if err := t.CheckConfig(); err != nil {
		return guard.Stopf(t.Task.Target, finding.RunStopped, "%v", err)
	}
	return nil
}

// performOne is like perform, for one action.
func (t *target) performOne(ctx context.Context, action sdk.Action, act func(context.Context) (Result, error)) ([]Result, error) {
	return t.perform(ctx, change{
		actions: []sdk.Action{action},
		act: func(ctx context.Context) ([]Result, error) {
			result, err := act(ctx)
			return []Result{result}, err
		},
	})
}

// checkLease returns an error unless the ledger confirms that this run still holds the lease, and
// no stop was requested. It is the last check before each destructive call.
func (t *target) checkLease(ctx context.Context) error {
	if t.Task.Driver.Traits().QueuesJobs { // a job is too much to start in the interval of the watch
		t.Lock.Watch.Check(ctx)
	}
	err := t.Lock.CheckQuickly(ctx)
	if request := operation.StopRequested(ctx); request != nil {
		return request
	}
	return t.stopIfLeaseLost(err)
}

func (t *target) stopIfLeaseLost(err error) error {
	if errors.Is(err, ledger.ErrLeaseLost) {
		return guard.Stopf(t.Task.Target, finding.RunStopped, "%v", err)
	}
	return err
}

func (t *target) takeSnapshot(ctx context.Context) (snapshot.Snapshot, error) {
	// If the snapshot shows a new hold, the run stops for that and not for a refusal by the guard.
	defer t.Lock.Watch.Check(ctx)
	ctx, cancel := context.WithTimeout(ctx, operation.ObserveTimeout)
	defer cancel()
	defer t.showWait("the state of its log", operation.ObserveTimeout).Finish()
	return t.Env.Snapshot(ctx, t.Task.Target, t.Task.Constraints[0].Retention())
}

// isBusy reports whether another task has the lease, which is one of [operation.TargetLease].
func (t *target) isBusy(ctx context.Context, lease string) bool {
	if !t.Task.Driver.Traits().QueuesJobs || lease == operation.TargetLease(t.Task.Target, t.Task.Task) {
		return false
	}
	return errors.As(t.Env.Ledger.CheckUnclaimed(ctx, t.name(), lease), new(*ledger.LeaseHeldError))
}

// maxCommandWait keeps a backup that hangs from stopping a clean-up.
const maxCommandWait = 30 * time.Minute

// waitForCommands implements [Performer.WaitForCommands].
func (t *target) waitForCommands(ctx context.Context) {
	isSimulated := connect.ClockOf(t.writer) != nil // the other task would wait for this writer's estate
	if isSimulated || !t.isBusy(ctx, operation.CommandTask) {
		return
	}
	t.Env.Log.InfoContext(ctx, "waiting for the commands of another task", "target", t.name())
	defer t.showWait("the commands of another task", maxCommandWait).Finish()
	ctx, cancel := context.WithTimeout(ctx, maxCommandWait)
	defer cancel()
	for t.isBusy(ctx, operation.CommandTask) {
		select {
		case <-ctx.Done():
			return
		case <-t.After(minPollInterval):
		}
	}
}

// MaxSnapshotAge is how long after the end of an observation its snapshot may permit a removal.
const MaxSnapshotAge = time.Minute

// observer makes sure that all snapshots of a task show the same log, also between its rounds.
type observer struct {
	target   *target
	baseline snapshot.Baseline // of the latest snapshot
}

// follow returns the log for one round.
func (o *observer) follow(approved guard.Approved) *observedLog {
	if !o.baseline.HasLog() {
		o.baseline = approved.Baseline()
	}
	return &observedLog{observer: o, approved: approved}
}

// observe returns a new snapshot. It fails if that does not continue the log of the one before, as
// after a restart of the queue manager.
func (o *observer) observe(ctx context.Context) (snapshot.Snapshot, error) {
	target := o.target.Task.Target
	o.target.waitForCommands(ctx)
	snap, err := o.target.snapshot(ctx)
	if ctx.Err() != nil {
		return snapshot.Snapshot{}, context.Cause(ctx)
	}
	if errors.Is(err, connect.ErrUnreachable) { // it is the failure of the task, like that of a plan
		return snapshot.Snapshot{}, err
	}
	if err != nil {
		return snapshot.Snapshot{}, &guard.StopError{Finding: finding.New(finding.RunStopped, "cannot observe %s any longer: %v", target.Name, err)}
	}
	if why := snapshot.Discontinuity(o.baseline, snap); why != "" {
		return snapshot.Snapshot{}, guard.Stopf(target, finding.RunStopped, "%s", why)
	}
	o.baseline = snap.Baseline()
	return snap, nil
}

// observedLog provides the guard's checker for one round, on a snapshot that is new enough.
type observedLog struct {
	observer *observer
	approved guard.Approved

	checker    *guard.Checker // nil if there is no valid snapshot
	takenAt    time.Time
	hasChanged bool // since then, other than by a confirmed delete
}

func (l *observedLog) actions(steps []guard.Step) []sdk.Action {
	actions := make([]sdk.Action, len(steps))
	for n, step := range steps {
		actions[n] = l.approved.At(step)
	}
	return actions
}

// noteChange tells that the target may have changed in a way that the snapshot does not show.
func (l *observedLog) noteChange() { l.hasChanged = true }

// current returns a checker whose snapshot is recent, and was taken after the last change.
func (l *observedLog) current(ctx context.Context) (*guard.Checker, error) {
	if l.hasChanged {
		return l.refresh(ctx)
	}
	return l.recent(ctx)
}

// recent returns a checker whose snapshot is younger than MaxSnapshotAge. That is enough for a
// check whose result the earlier actions of the run cannot change.
func (l *observedLog) recent(ctx context.Context) (*guard.Checker, error) {
	age := l.observer.target.Env.Now().Sub(l.takenAt)
	if age >= MaxSnapshotAge || age < 0 { // the clock may have been set back
		return l.refresh(ctx)
	}
	return l.cached(ctx)
}

// cached returns a checker whose snapshot may be of any age. It must not decide on a removal.
func (l *observedLog) cached(ctx context.Context) (*guard.Checker, error) {
	if l.checker == nil {
		return l.refresh(ctx)
	}
	return l.checker, nil
}

func (l *observedLog) refresh(ctx context.Context) (*guard.Checker, error) {
	l.checker = nil // after an error, nothing is decided on the old snapshot
	ctx = observe.Omit(ctx, observe.Omissions{Damage: !l.approved.RemovesMediaLog()})
	snap, err := l.observer.observe(ctx)
	if err != nil {
		return nil, err
	}
	l.checker = l.approved.On(snap)
	l.takenAt = l.observer.target.Env.Now()
	l.hasChanged = false
	return l.checker, nil
}

// segmentBytes returns the size of a segment, or 0 if it is unknown.
func (l *observedLog) segmentBytes(id recovery.SegmentID) int64 {
	if l.checker == nil {
		return 0
	}
	segment, _ := l.checker.Snapshot().Segment(id)
	return segment.Bytes
}

// maxConnectionFailures is the number of consecutive connection failures after which the
// remaining actions are skipped. Each failure may take a whole timeout.
const maxConnectionFailures = 3

// connectionFailures counts the consecutive calls of a writer that did not reach the target. It is
// safe for concurrent use. Deletes need not be counted, because they stop at the first failure.
type connectionFailures struct {
	mu    sync.Mutex
	count int
	last  error
}

// record takes the error of a call, which may be nil.
func (f *connectionFailures) record(err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !errors.Is(err, connect.ErrUnreachable) {
		f.count = 0
		return
	}
	f.count++
	f.last = err
}

// check returns an error if no further action should be attempted.
func (f *connectionFailures) check() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.count < maxConnectionFailures {
		return nil
	}
	return &operation.ConnectionError{Err: fmt.Errorf("stopped after %d consecutive connection failures: %w", maxConnectionFailures, f.last)}
}

// actionContext returns the context of a call that changes the target. Canceling the run must not
// interrupt such a call halfway; see [operation.Finishing].
func actionContext(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeout(operation.Finishing(ctx), timeout)
}

// runmqscBoilerplate matches the copyright line of runmqsc ("5724-H72 ...") and its echo
// of the command ("1 : ALTER ..."), which are the same in every language. messageLine
// matches a queue manager message, such as "AMQ8005I: IBM MQ queue manager changed."; its
// submatches are the whole message and the message ID.
var (
	runmqscBoilerplate = lazyregexp.New(`(?m)^(?:5724-H72\b.*|[ \t]*[0-9]+ : .*)$`)
	messageLine        = lazyregexp.New(`(?m)^[ \t]*((AMQ[0-9]{4}[A-Z]?): .*?)[ \t\r]*$`)
)

// formatEvidence condenses a command's output and error into one line. From the output of
// runmqsc it keeps only the AMQ messages, except a message that err already contains.
func formatEvidence(response mq.Response, err error) string {
	output := string(response.Body[:min(len(response.Body), connect.MaxLine)])
	if messages := messageLine.FindAllStringSubmatch(output, -1); len(messages) > 0 && runmqscBoilerplate.MatchString(output) {
		output = ""
		// msgErr keeps its empty ID if err is not a MessageError.
		msgErr := new(connect.MessageError)
		errors.As(err, &msgErr)
		for _, m := range messages {
			if m[2] != msgErr.ID {
				output += m[1] + "\n"
			}
		}
	}
	text := strings.Join(strings.Fields(output), " ")
	if err != nil {
		text = strings.TrimSpace(err.Error() + " " + text)
	}
	const maxLen = 500
	return plaintext.Truncate(text, maxLen)
}
