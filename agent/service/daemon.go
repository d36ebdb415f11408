package service

import (
	"context"
	"fmt"
	"os"

	"github.com/mqhk/mqhk/agent"
	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/agent/schedule"
	"github.com/mqhk/mqhk/policies"
)

// WithAgent sets up the daemon that runs the selected policies on their schedules, and
// passes it to serve. The ledger stays open until serve returns.
func (s *Service) WithAgent(ctx context.Context, selection Selection, serve func(*agent.Agent) error) error {
	sess, err := s.newSession(ctx, selection)
	if err != nil {
		return err
	}
	return sess.withAgent(ctx, selection, serve)
}

// WithSimulatedAgent is like WithAgent for a daemon that follows the clock of the estate in
// estateDir. Every configured target must be in that estate, and the ledger must not be
// the user's default one, because runs at simulated times would disturb real schedules.
func (s *Service) WithSimulatedAgent(ctx context.Context, estateDir string, serve func(*agent.Agent) error) error {
	sess, err := s.newSession(ctx, Selection{})
	if err != nil {
		return err
	}
	if err := sess.targets.requireEstate(estateDir); err != nil {
		return err
	}
	if _, ok := s.simulatorStateDir(); !ok && s.StateDir == "" {
		return invalidErrorf("simulated runs must not be recorded in your default ledger; " +
			"name a separate state directory with --state, or use a configuration from mqhk init --simulator")
	}
	return sess.withAgent(ctx, Selection{}, serve)
}

func (s *session) withAgent(ctx context.Context, selection Selection, serve func(*agent.Agent) error) error {
	defer s.close()
	s.warnUnmatchedTargets()
	tasks, err := agent.Tasks(s.policies, s.targets.list)
	if err != nil {
		return invalidError(err)
	}
	for _, task := range tasks {
		for _, t := range task.Targets {
			if task.Mode() == connect.Apply && s.targets.isTranscript(t) {
				return invalidErrorf("%s: %s in mode apply: %s is a recorded transcript and cannot be changed", task.Schedule.At, task.Name(), t)
			}
		}
	}
	if err := s.checkThirdPartyTasks(ctx, s.registryFor(s.config), s.policies); err != nil {
		return err
	}
	if err := s.attachLedgerWritable(ctx); err != nil {
		return err
	}
	runScheduled := func(ctx context.Context, scheduled agent.ScheduledRun) (record.Record, error) {
		return s.runScheduled(ctx, selection, scheduled)
	}
	return classifyLedgerError(serve(&agent.Agent{Tasks: tasks, Ledger: s.state.Ledger, Run: runScheduled, Log: s.Log, Clock: schedule.SystemClock()}))
}

// requireEstate returns an error unless every target is simulated in the estate in dir.
func (t targetSet) requireEstate(dir string) error {
	estate, err := os.Stat(dir)
	if err != nil {
		return err
	}
	for _, target := range t.list {
		if info, err := os.Stat(t.connections[target.Name].estateDir); err != nil || !os.SameFile(info, estate) {
			return invalidErrorf("%s is not simulated in %s, so the agent cannot follow that estate's clock; "+
				"use --config to select a configuration with only the estate's targets", target.Name, dir)
		}
	}
	return nil
}

// runScheduled performs one scheduled run. It may be called concurrently.
func (s *session) runScheduled(ctx context.Context, selection Selection, scheduled agent.ScheduledRun) (record.Record, error) {
	// A target may be a transcript, a file of recorded queries and responses. Read such
	// files again, because the job that collects them may have replaced them since the
	// last run. Reuse all other connections, so that concurrent runs on simulated targets
	// share one open estate.
	targets, err := s.resolveTargets(ctx, s.config, selection.Source, selection.Targets)
	if err != nil {
		return record.Record{}, err
	}
	targets = targets.withAgentState(s.state)
	for name, conn := range s.targets.connections {
		if !conn.isTranscript {
			targets.connections[name] = conn
		}
	}
	sess := *s // a copy, because other runs use s concurrently
	sess.policies, sess.targets = []policies.Policy{scheduled.Task.Policy}, targets
	options, err := sess.runOptions(scheduled.Task.Mode())
	if err != nil {
		return record.Record{}, err
	}
	options.Targets = scheduled.Task.Targets
	options.Key = scheduled.Key
	options.Late = scheduled.Late > 0
	options.Lease = agent.LeaseTTL
	options.By = fmt.Sprintf("%s, agent %d", currentUser(), os.Getpid())
	return run.Run(ctx, options)
}
