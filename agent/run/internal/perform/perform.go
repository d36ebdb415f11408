// Package perform carries out the actions that package guard has approved, for one task on one
// target, and finds the outcomes of those that an earlier run left open.
//
// There is one performer each for segments, commands, and files and documents. They share the
// connection and the journal, and know nothing of each other. Every change goes through
// [operation.Change.Perform], which makes its intent durable first.
//
// A result has a state and its evidence, a text that explains the state. An error ends the round:
// it is a [*guard.StopError], or comes from the context, the connection or the ledger.
package perform

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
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
	"github.com/mqhk/mqhk/internal/progress"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

// Config is what a [Performer] needs.
type Config struct {
	Env  operation.Env
	Task guard.Task
	Lock *operation.Lock
	// Removed is shared by the tasks of the run on the target. The performer adds to it.
	Removed *guard.Tally
	// Started is the time in the manifests of new copies; see [operation.Env.AgentTime].
	Started time.Time
	// DocumentStore is the store of the task's documents, or "" for the state directory.
	DocumentStore string

	// CheckConfig returns an error if the configuration has changed. It may be nil.
	CheckConfig func() error
	// Confirm asks the plugin whether a command has had its effect. It is nil if the plugin
	// cannot tell.
	Confirm func(context.Context, sdk.Action) (sdk.Result, error)
	// After is used to wait. The default is time.After.
	After func(time.Duration) <-chan time.Time
}

// Performer performs the rounds of one task on one target. It is not safe for concurrent use.
type Performer struct {
	target   *target
	observer *observer
	segments *segments
	commands *commands
	files    *files
}

// New returns a performer. The caller must call [Performer.Disconnect] at the end.
func New(config Config) *Performer {
	if config.After == nil {
		config.After = time.After
	}
	t := &target{Config: config}
	t.snapshot = t.takeSnapshot
	return &Performer{
		target:   t,
		observer: &observer{target: t},
		segments: newSegments(t),
		commands: newCommands(t),
		files:    newFiles(t),
	}
}

// Disconnect closes the connection, if it is open. A later call opens it again.
func (p *Performer) Disconnect() error { return p.target.closeWriter() }

// WaitForCommands waits for a task that runs beside this one; see [operation.TargetLease]. Call it
// before observing the log: a running structure backup may hide the last one, which blocks deletion.
func (p *Performer) WaitForCommands(ctx context.Context) { p.target.waitForCommands(ctx) }

// Result is the outcome of one action.
type Result struct {
	sdk.Result
	// SkippedFiles says, by name, why an action on files left some out.
	SkippedFiles connect.FileErrors
	// Warnings are the parts that failed of an action that is otherwise done.
	Warnings []error

	copying   Copying // of an archive action
	isChanged bool    // its extent differs from its checksum
	// mayBeRunning is set for a pending command of an earlier run that needs no person yet: it is within its
	// timeout, and either records media images or is shown as running by the target.
	mayBeRunning bool
}

// Copying says whether a task can copy segments to its store.
type Copying int

// The values of Copying, best first.
const (
	CopiesWork Copying = iota
	CopyFailed
	StoreFull // no further copy is attempted
)

// Copying returns the worst that the rounds so far have shown.
func (p *Performer) Copying() Copying { return p.segments.copying }

// Round is the input of [Performer.Perform].
type Round struct {
	Approved guard.Approved
	// Planned is the snapshot of the plan. It is needed only if no action names a segment: the
	// guard then has nothing to check on a new one.
	Planned snapshot.Snapshot
	// Responses has the content of the documents that consist of responses to queries.
	Responses map[mq.Query]mq.Response
	// QMID is that of the queue manager when the documents were planned.
	QMID string
	// NoStore is set if the task has no usable store, so that nothing can be archived.
	NoStore bool
	// StoreReserve is the space that copies leave free in the store.
	StoreReserve int64
	// Ready is called when the guard has checked the plan again, and nothing has been changed
	// yet. Its error prevents all actions. The snapshot is empty if the actions need none.
	Ready func(context.Context, snapshot.Snapshot, connect.Writer) error
}

// Perform has the guard check the actions again on a new snapshot, and performs them in the order
// of their dependencies. It returns the outcome of each, also with an error.
func (p *Performer) Perform(ctx context.Context, round Round) (Outcomes, error) {
	p.segments.checksums = nil // an earlier round may have found a changed extent
	s := newSchedule(p.target, round.Approved.Actions())
	err := p.performRound(ctx, round, s)
	if err != nil && operation.CutShortBy(ctx) != "" {
		s.skipAll(notAttempted(context.Cause(ctx)))
	}
	if err != nil {
		s.skipAll(notAttempted(err))
	}
	s.skipAll(notAttempted("its dependencies did not run"))
	outcomes := make(Outcomes, len(s.actions))
	for i, action := range s.actions {
		outcomes[action.ID] = s.outcomes[i]
		if action.Kind == sdk.KindDelete {
			p.segments.deleted = append(p.segments.deleted, s.outcomes[i].done(action)...)
		}
	}
	return outcomes, err
}

func (p *Performer) performRound(ctx context.Context, round Round, s *schedule) error {
	if err := p.target.openWriter(ctx); err != nil {
		return err
	}
	log := p.observer.follow(round.Approved)
	if err := p.recheck(ctx, round, log); err != nil {
		return err
	}
	return p.performAll(ctx, round, log, s)
}

func (p *Performer) recheck(ctx context.Context, round Round, log *observedLog) error {
	p.target.Removed.Start(round.Approved)
	if !round.Approved.NamesSegments() {
		if round.Approved.Baseline().HasLog() { // media images can make MQ remove what a new hold protects
			p.target.Lock.Watch.Check(ctx)
		}
		return round.Ready(ctx, round.Planned, p.target.writer)
	}
	checker, err := log.current(ctx)
	if err != nil {
		return err
	}
	if err := checker.Recheck(); err != nil {
		return err
	}
	return round.Ready(ctx, checker.Snapshot(), p.target.writer)
}

// performAll begins with the deletes that wait for nothing, because archiving can take hours.
// Then three phases repeat until no action gets a result:
//
//   - Archive actions run first, so that one new snapshot shows the guard all their copies.
//   - Deletes follow in batches.
//   - Commands run last, because confirming one, such as recording media images, can take an
//     hour while the disk fills up.
func (p *Performer) performAll(ctx context.Context, round Round, log *observedLog, s *schedule) error {
	stopLogging := context.AfterFunc(ctx, func() {
		logger := p.target.Env.Log
		level := slog.LevelInfo
		if !logger.Enabled(ctx, level) { // as under mqhk run, where a person may otherwise press Ctrl-C again
			level = slog.LevelWarn
		}
		logger.Log(ctx, level, "stopping; waiting for the current action to end", "target", p.target.name())
	})
	defer stopLogging()
	for i, action := range s.actions {
		if round.NoStore && action.Kind == sdk.KindArchive {
			s.skip(i, resultf(sdk.Skipped, "no usable store")) // the plan's findings give the reason
		}
	}

	if err := p.performDeletes(ctx, log, s, len(round.Approved.LeadingDeletes().Actions())); err != nil {
		return err
	}
	for before := -1; s.total > before; {
		before = s.total
		if err := p.performReady(ctx, round, log, s, isEarly); err != nil {
			return err
		}
		if err := p.performDeletes(ctx, log, s, len(s.actions)); err != nil {
			return err
		}
		if err := p.performReady(ctx, round, log, s, isNotDelete); err != nil {
			return err
		}
	}
	return nil
}

func isEarly(kind sdk.Kind) bool {
	return kind == sdk.KindArchive || kind == sdk.KindMarkArchived || kind == sdk.KindAlert
}

func isNotDelete(kind sdk.Kind) bool { return kind != sdk.KindDelete }

// performDeletes performs the ready deletes among the first end actions. After the first that
// does not succeed, the task deletes nothing more, whatever the plan's dependencies are.
func (p *Performer) performDeletes(ctx context.Context, log *observedLog, s *schedule, end int) (err error) {
	defer func() { // what follows may need the space, or measure it
		if freeErr := connect.WaitUntilFreed(operation.Finishing(ctx), p.target.writer); err == nil {
			err = freeErr
		}
	}()
	next := 0
	for p.segments.stopReason == "" {
		batch := s.readyDeletes(next, end)
		if len(batch) == 0 {
			return nil
		}
		if err := p.segments.delete(ctx, log, batch, s.add); err != nil {
			return err
		}
		next = batch[0].Action
	}
	for i, action := range s.actions[:end] {
		if action.Kind == sdk.KindDelete {
			s.skip(i, notAttempted(p.segments.stopReason))
		}
	}
	return nil
}

// performReady performs the ready actions of some kinds in plan order. The oldest extents are
// thus marked as archived, and MQ can reuse their space, before newer ones are copied.
func (p *Performer) performReady(ctx context.Context, round Round, log *observedLog, s *schedule, isDue func(sdk.Kind) bool) error {
	var total int64
	for i, action := range s.actions {
		if action.Kind == sdk.KindArchive && s.isPending(i) {
			total += log.segmentBytes(action.Segment)
		}
	}
	meter := p.target.Env.ShowProgress.Start("archiving "+p.target.name(), total, progress.Bytes)
	defer meter.Finish()

	for i, action := range s.actions {
		if !s.isReady(i) || !isDue(action.Kind) {
			continue
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		steps := []guard.Step{{Action: i}}
		var results []Result
		var err error
		switch action.Kind {
		case sdk.KindAlert:
			results = []Result{p.alert(action)}
		case sdk.KindCommand:
			results, err = p.commands.send(ctx, action)
		case sdk.KindSaveDocument:
			results, err = p.files.save(ctx, action, round)
		case sdk.KindDeleteFile:
			results, err = p.files.delete(ctx, action)
		case sdk.KindMarkArchived:
			results, err = p.segments.markArchived(ctx, log, steps[0])
		case sdk.KindArchive:
			steps = s.readyArchives(i, p.segments.archivesAtOnce())
			results, err = p.segments.archive(ctx, log, steps, round.StoreReserve, meter)
		}
		if action.Kind != sdk.KindAlert {
			log.noteChange()
		}
		for n, result := range results {
			s.add(steps[n].Action, result)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (p *Performer) alert(action sdk.Action) Result {
	t := p.target
	t.Env.Log.Warn("alert", "target", t.name(), "policy", t.Task.Policy, "action", action.ID, "object", action.Object, "reason", action.Reason)
	return resultf(sdk.Done, "logged")
}

// Reconcile cleans up after earlier runs. It returns a finding for what it cannot settle, and
// reports whether they had left anything.
func (p *Performer) Reconcile(ctx context.Context) ([]finding.Finding, bool, error) {
	if p.target.Task.IsCustom() { // a clean-up may be running, with its save files and jobs
		return p.reconcileIntents(ctx)
	}
	remaining, hasFiles, err := p.segments.discardSaveFiles(ctx)
	if err != nil {
		return remaining, hasFiles, err
	}
	if p.target.isBusy(ctx, operation.CommandTask) {
		p.cancelAbandonedJobs(ctx) // they could start during the wait
		p.target.waitForCommands(ctx)
	}
	unknown, hasIntents, err := p.reconcileIntents(ctx)
	return append(remaining, unknown...), hasFiles || hasIntents, err
}

// cancelAbandonedJobs ignores errors, because reconcileIntents tries again and reports them.
func (p *Performer) cancelAbandonedJobs(ctx context.Context) {
	open, _ := p.target.Env.Ledger.OpenIntents(ctx, p.target.name())
	var actions []sdk.Action
	for _, intent := range open {
		if !intent.Live {
			actions = append(actions, intent.Action)
		}
	}
	_ = p.segments.cancelQueuedJobs(ctx, actions)
}

// reconcileIntents finds and records the outcomes of the actions that earlier runs announced without
// recording a final result. Nothing is repeated: an action that did not happen is recorded as
// failed, so that the plugin can plan it again. It returns a finding for each outcome that stays
// unknown, and reports whether there were any such actions.
func (p *Performer) reconcileIntents(ctx context.Context) (findings []finding.Finding, found bool, err error) {
	t := p.target
	open, err := t.Env.Ledger.OpenIntents(ctx, t.name())
	if err != nil {
		return nil, false, err
	}
	// A live intent belongs to a run that still holds its lease, and will record the result itself.
	open = slices.DeleteFunc(open, func(o ledger.OpenIntent) bool { return o.Live || !p.canReconcile(ctx, o) })
	if t.isBusy(ctx, operation.ApplyTask) { // that clean-up reconciles them, and its own jobs must not be canceled
		open = slices.DeleteFunc(open, func(o ledger.OpenIntent) bool { return guard.IsSegmentAction(o.Action.Kind) })
	}
	if len(open) == 0 {
		return nil, false, nil
	}
	actions := make([]sdk.Action, len(open))
	for i, intent := range open {
		actions[i] = intent.Action
	}

	cancelErr := p.segments.cancelQueuedJobs(ctx, actions)
	var snap snapshot.Snapshot
	if t.Task.NeedsSnapshot(actions...) {
		snap, err = t.snapshot(ctx)
		if err != nil {
			return nil, true, err
		}
	}
	var outcomes []ledger.Reconciliation
	for _, intent := range open {
		action := intent.Action
		var result Result
		switch {
		case guard.IsSegmentAction(action.Kind):
			result = p.segments.reconcile(ctx, action, snap, cancelErr)
		case action.Kind == sdk.KindCommand:
			result = p.commands.reconcile(ctx, intent)
		default:
			result = resultf(sdk.Failed, "it was interrupted; the next plan covers the files that remain")
		}
		if result.State == sdk.Unknown {
			findings = append(findings, unknownOutcome(t.name(), intent, result))
		}
		outcomes = append(outcomes, ledger.Reconciliation{Intent: intent.ID, State: result.State, Evidence: result.Evidence})
	}
	t.Env.Log.Info("checked the unfinished actions of earlier runs", "target", t.name(), "actions", len(open))
	return findings, true, t.Env.Ledger.Reconcile(ctx, t.Lock.Lease.Lease, outcomes)
}

// unknownOutcome returns the finding for an intent that stays open.
func unknownOutcome(name string, intent ledger.OpenIntent, result Result) finding.Finding {
	action := intent.Action
	if result.mayBeRunning {
		return finding.ForTarget(name, finding.OutcomeUnknown, "run %s has sent %s, which may still be running", intent.Run, action.Command.Text).
			About(action.Object).WithSeverity(finding.Info).
			WithRemedy("Do not enter the command by hand. A later apply checks its effect, and sends it again if it has ended without one.")
	}
	return finding.ForTarget(name, finding.OutcomeUnknown, "run %s intended %s %s: %s", intent.Run, action.Kind, action.Object, result.Evidence).About(action.Object)
}

// canReconcile reports whether this task can find the outcome of an action. Several plugins can
// work on one target, and each confirms only the commands that its task allows. A command that no
// task can allow may be reconciled by any.
//
// A custom task runs beside the others, so no two of them may settle the same intent. It settles its
// own. A plugin also settles the commands that its task allows under a lease of the whole target,
// which it had if it used to manage the log.
func (p *Performer) canReconcile(ctx context.Context, intent ledger.OpenIntent) bool {
	t := p.target
	task := t.Task
	action := intent.Action
	_, isScript := task.Script()
	hasCustomLease := policies.IsProgram(intent.Task)
	switch {
	case hasCustomLease && task.IsCustom():
		return intent.Task == task.Program()
	case hasCustomLease && t.Env.Ledger.CheckUnclaimed(ctx, t.name(), intent.Task) != nil, isScript:
		return false
	case action.Kind != sdk.KindCommand:
		return !task.IsCustom() && (!guard.IsSegmentAction(action.Kind) || !task.IsOnlyForFiles())
	}
	required, err := guard.RequiredCapability(action)
	return err != nil || task.Allow.Has(required)
}

// ReadBack is the log after the last round.
type ReadBack struct {
	Snapshot snapshot.Snapshot
	// StillListed are the deleted segments that are not gone.
	StillListed []recovery.SegmentID
}

// IsIncomplete reports whether the observation lacks data, or has data that is invalid. r may be nil.
func (r *ReadBack) IsIncomplete() bool {
	return r != nil && slices.ContainsFunc(r.Snapshot.Inventories, func(inv recovery.Inventory) bool {
		return slices.ContainsFunc(inv.Findings, func(f finding.Finding) bool { return f.IsBlockingFault() && f.Code.Has(finding.IsAboutRequest) })
	})
}

// ReadBack observes the log once more. It returns nil if no round has involved the log.
func (p *Performer) ReadBack(ctx context.Context) (*ReadBack, error) {
	if !p.observer.baseline.HasLog() {
		return nil, nil
	}
	snap, err := p.target.snapshot(observe.Omit(ctx, observe.Omissions{Damage: true, Host: true}))
	if err != nil {
		return nil, err
	}
	result := &ReadBack{Snapshot: snap}
	for _, action := range p.segments.deleted {
		for id, fingerprint := range action.Segments() {
			// With another fingerprint, the listed segment is a new one of the same name.
			if listed, ok := snap.Segment(id); ok && listed.Fingerprint == fingerprint {
				result.StillListed = append(result.StillListed, id)
			}
		}
	}
	return result, nil
}

func resultf(state sdk.State, format string, args ...any) Result {
	return Result{State: state, Evidence: fmt.Sprintf(format, args...)}
}

// notAttempted returns the result of an action that a reason, a string or an error, prevented.
func notAttempted(reason any) Result { return resultf(sdk.Skipped, "not attempted: %v", reason) }

// failure returns the result of an action that failed with an error.
func failure(err error) Result { return resultf(sdk.Failed, "%s", oneLine(err)) }

func oneLine(err error) string { return strings.ReplaceAll(err.Error(), "\n", "; ") }
