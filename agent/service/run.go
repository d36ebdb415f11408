package service

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/connect/replay"
	"github.com/mqhk/mqhk/agent/run/planfile"

	"github.com/mqhk/mqhk/agent"
	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/agent/schedule"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/transcript"
	"github.com/mqhk/mqhk/policies"
)

// PlanRequest is the input of [Service.Plan].
type PlanRequest struct {
	Selection
	BytesToFree int64  // if positive, also report how this much space could be freed
	SaveTo      string // if set, save the plan in this new file
}

// Plan plans the selected policies on the selected targets. It writes nothing but
// the file request.SaveTo. A plan without actions is not saved: its record is then
// returned with an error that wraps [run.ErrNothingToSave].
func (s *Service) Plan(ctx context.Context, request PlanRequest) (record.Record, error) {
	sess, err := s.newSession(ctx, request.Selection)
	if err != nil {
		return record.Record{}, err
	}
	defer sess.close()
	if err := sess.attachReadOnly(ctx); err != nil {
		return record.Record{}, err
	}
	options, err := sess.planOptions()
	if err != nil {
		return record.Record{}, err
	}
	options.BytesToFree = request.BytesToFree
	ctx, cancel := context.WithTimeout(ctx, policies.DefaultTimeout)
	defer cancel()
	if request.SaveTo != "" {
		return s.planAndSave(ctx, options, request.SaveTo)
	}
	result, err := run.Plan(ctx, options)
	return result, classifyRunError(err)
}

func (s *session) planOptions() (run.Options, error) {
	s.warnUnmatched()
	return s.runOptions(connect.Plan)
}

func (s *Service) planAndSave(ctx context.Context, options run.Options, file string) (record.Record, error) {
	result, plan, err := run.PlanToSave(ctx, options)
	switch {
	case errors.Is(err, run.ErrNothingToSave):
		return result, failed(fmt.Errorf("no plan was written to %s: %w", file, err))
	case err != nil:
		return result, classifyRunError(err)
	}
	if err := planfile.Write(file, plan); err != nil {
		return result, failed(err)
	}
	s.Log.Info("the plan was written", "file", file, "id", plan.ID)
	return result, nil
}

// RunRequest is the input of [Service.Run].
type RunRequest struct {
	Selection
	Apply    bool          // without it, the run is a dry run that is recorded
	PlanFile string        // if set, run this saved plan instead of a new one
	Lease    time.Duration // lifetime of the lease on a target; 0 means the default
}

// Run performs one run and records it in the ledger. After an interruption it
// returns the record so far together with the error.
func (s *Service) Run(ctx context.Context, request RunRequest) (record.Record, error) {
	savedPlan, err := request.prepare()
	if err != nil {
		return record.Record{}, err
	}
	sess, err := s.newSession(ctx, request.Selection)
	if err != nil {
		return record.Record{}, err
	}
	defer sess.close()
	mode := connect.Plan
	if request.Apply {
		mode = connect.Apply
		callHook(s.Hooks.BeforeApply)
		for _, t := range sess.targets.list {
			if sess.targets.isTranscript(t) && sess.hasTaskFor(t) {
				return record.Record{}, invalidf("%s is a recorded transcript and cannot be changed", t)
			}
		}
	}
	if err := sess.attachWritable(ctx); err != nil {
		return record.Record{}, err
	}
	sess.warnUnmatched()
	options, err := sess.runOptions(mode)
	if err != nil {
		return record.Record{}, err
	}
	options.SavedPlan, options.Lease = savedPlan, request.Lease

	timeout := longestTimeout(sess.policies)
	runCtx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	result, err := run.Run(runCtx, options)
	if errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil {
		err = fmt.Errorf("the run timed out after %s: %w", timeout, err)
	}
	return result, classifyRunError(err)
}

// prepare validates r and reads its saved plan, if any. Policies and targets default
// to those of the saved plan.
func (r *RunRequest) prepare() (*planfile.Plan, error) {
	switch {
	case r.Lease != 0 && r.Lease < time.Second:
		return nil, invalidf("--lease %s is less than 1s", r.Lease)
	case r.Apply && r.Transcript != "":
		return nil, invalidf("--apply with --transcript: a transcript cannot be changed")
	case r.PlanFile == "":
		return nil, nil
	}
	plan, err := planfile.Read(r.PlanFile)
	if err != nil {
		return nil, failed(err)
	}
	defaultPolicies, defaultTargets := len(r.Policies) == 0, len(r.Targets) == 0
	for _, t := range plan.Tasks {
		if defaultPolicies && !slices.Contains(r.Policies, t.Policy) {
			r.Policies = append(r.Policies, t.Policy)
		}
		if name := t.Platform + "/" + t.Target; defaultTargets && !slices.Contains(r.Targets, name) {
			r.Targets = append(r.Targets, name)
		}
	}
	return &plan, nil
}

// longestTimeout returns the timeout of a manual run: the longest timeout of any
// schedule in the policies, and at least the default.
func longestTimeout(selected []policies.Policy) time.Duration {
	longest := policies.DefaultTimeout
	for _, policy := range selected {
		for _, task := range policy.Tasks {
			if s := policy.ScheduleOf(task); s != nil {
				longest = max(longest, s.Timeout)
			}
		}
	}
	return longest
}

// WithAgent sets up an agent for the selected policies and targets, on the system
// clock, and passes it to serve. It closes the ledger when serve returns.
func (s *Service) WithAgent(ctx context.Context, selection Selection, serve func(*agent.Agent) error) error {
	sess, err := s.newSession(ctx, selection)
	if err != nil {
		return err
	}
	defer sess.close()
	sess.warnUnmatched()
	tasks, err := agent.Tasks(sess.policies, sess.targets.list)
	if err != nil {
		return invalid(err)
	}
	for _, task := range tasks {
		for _, t := range task.Targets {
			if task.Mode() == connect.Apply && sess.targets.isTranscript(t) {
				return invalidf("%s: %s in mode apply: %s is a recorded transcript and cannot be changed", task.Schedule.At, task.Name(), t)
			}
		}
	}
	if err := s.checkThirdPartyTasks(ctx, s.registryFor(sess.config), sess.policies); err != nil {
		return err
	}
	if err := sess.attachWritable(ctx); err != nil {
		return err
	}
	runner := func(ctx context.Context, scheduled agent.ScheduledRun) (record.Record, error) {
		return sess.runScheduled(ctx, selection, scheduled)
	}
	return classifyLedgerError(serve(&agent.Agent{Tasks: tasks, Ledger: sess.state.Ledger, Run: runner, Log: s.Log, Clock: schedule.SystemClock()}))
}

// runScheduled performs one scheduled run. It may be called concurrently.
func (s *session) runScheduled(ctx context.Context, selection Selection, scheduled agent.ScheduledRun) (record.Record, error) {
	// Read transcripts again, because a collector may have replaced them. Reuse all
	// other connections, so that concurrent runs share an open estate.
	targets, err := s.resolveTargets(ctx, s.config, selection.Source, selection.Targets)
	if err != nil {
		return record.Record{}, err
	}
	for name, conn := range s.targets.connections {
		if !conn.isTranscript {
			targets.connections[name] = conn
		}
	}
	sess := *s
	sess.policies, sess.targets = []policies.Policy{scheduled.Task.Policy}, targets
	options, err := sess.runOptions(scheduled.Task.Mode())
	if err != nil {
		return record.Record{}, err
	}
	options.Targets = scheduled.Task.Targets
	options.Key, options.Late, options.Lease = scheduled.Key, scheduled.Late > 0, agent.LeaseTTL
	options.By = fmt.Sprintf("%s, agent %d", currentUser(), os.Getpid())
	return run.Run(ctx, options)
}

// Recording is a transcript with an optional comment before its first block.
type Recording struct {
	Comment    string
	Transcript *transcript.Transcript
}

// WriteTo writes the comment and the transcript.
func (r Recording) WriteTo(w io.Writer) (int64, error) {
	n, err := io.WriteString(w, r.Comment)
	if err != nil {
		return int64(n), err
	}
	m, err := r.Transcript.WriteTo(w)
	return int64(n) + m, err
}

// RecordTranscript plans one target and returns all queries and responses, including
// those about the agent's state. The policies default to the bundled ones. With
// anonymise, names are replaced by pseudonyms.
func (s *Service) RecordTranscript(ctx context.Context, selection Selection, anonymise bool) (Recording, error) {
	sess, err := s.newSession(ctx, selection)
	if err != nil {
		return Recording{}, err
	}
	defer sess.close()
	if len(selection.Policies) == 0 {
		sess.policies = policies.Bundled(s.Checks())
	}
	if len(sess.targets.list) != 1 {
		return Recording{}, invalidf("only one target can be recorded at a time: choose one of %s with --target", JoinTargets(sess.targets.list))
	}
	target := sess.targets.list[0]
	if err := sess.attachReadOnly(ctx); err != nil {
		return Recording{}, err
	}
	var result Recording
	if result.Transcript, err = sess.recordPlan(ctx, target); err != nil {
		return Recording{}, err
	}
	switch {
	case anonymise:
		key := make([]byte, 32)
		_, _ = rand.Read(key) // crypto/rand never fails
		if result.Transcript, err = transcript.Anonymise(result.Transcript, key); err != nil {
			return Recording{}, failed(fmt.Errorf("anonymising: %w", err))
		}
	case sess.targets.isSimulated(target):
		result.Comment = "# " + target.Name + " is a queue manager of a simulated estate.\n"
	}
	return result, nil
}

func (s *session) recordPlan(ctx context.Context, target mq.Target) (*transcript.Transcript, error) {
	conn := s.targets.connections[target.Name]
	recorder := replay.Record(conn.dialer, target)
	conn.dialer = notesRecorder{recorder, target}
	s.targets.connections[target.Name] = conn

	options, err := s.planOptions()
	if err != nil {
		return nil, err
	}
	options.Sequential = true // so that queries are always recorded in the same order
	ctx, cancel := context.WithTimeout(ctx, policies.DefaultTimeout)
	defer cancel()
	result, err := run.Plan(ctx, options)
	if err != nil {
		return nil, classifyRunError(err)
	}
	for _, t := range result.Targets {
		if t.Error != "" {
			return nil, &Error{PluginFailed, fmt.Errorf("target %s: %s", target, t.Error)}
		}
	}
	return recorder.Transcript(), nil
}

// notesRecorder queries the target's notes on connecting, so that the transcript has
// them even if no plan on this platform does.
type notesRecorder struct {
	*replay.Recording
	target mq.Target
}

// Reader opens a connection and queries the notes.
func (n notesRecorder) Reader(ctx context.Context) (connect.Reader, error) {
	reader, err := n.Recording.Reader(ctx)
	if err != nil {
		return nil, err
	}
	query := mq.Query{Language: mq.Note, QueueManager: n.target.Name, Text: observe.NotesQuery}
	_, _ = reader.Query(ctx, query) // the response or error is recorded
	return reader, nil
}
