package cli

import (
	"cmp"
	"context"
	"slices"

	"github.com/mqhk/mqhk/agent/pluginhost/registry"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins"
	"github.com/mqhk/mqhk/plugins/schema"
	"github.com/mqhk/mqhk/policies"
)

// checkTasks has the plugins look at their tasks, as a run has before anything is
// asked. The built-in ones need not be started for it.
func (a *app) checkTasks(ctx context.Context, known *registry.Roster, configuration *policies.Configuration) error {
	mistakes := checkBuiltins(ctx, configuration)
	err := a.checkOthers(ctx, known, configuration.Policies)
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case len(mistakes) > 0:
		return &exitError{exitUsage, mistakes}
	}
	return err
}

// checkBuiltins gives what the built-in plugins complain of beyond their schemas,
// which the reader held the tasks against. Where no target of the configuration is
// one of a task's, the task is looked at without a target.
func checkBuiltins(ctx context.Context, configuration *policies.Configuration) policies.Diagnostics {
	known := builtins()
	var mistakes policies.Diagnostics
	for _, policy := range configuration.Policies {
		for _, task := range policy.Tasks {
			checker, ok := known[task.Plugin].(plugins.Checker)
			if !ok {
				continue
			}
			config, err := policies.DecodeConfig(task.Config, known[task.Plugin].Describe().Schema)
			if err != nil {
				continue // the reader has said so
			}
			mistakes = append(mistakes, complaintsOf(ctx, checker, configuration, policy, task, config)...)
		}
	}
	return mistakes
}

// complaintsOf has a plugin look at a task for each target it may be done on. What
// it says of several is said once.
func complaintsOf(ctx context.Context, checker plugins.Checker, configuration *policies.Configuration, policy policies.Policy, task policies.Task, config schema.Value) policies.Diagnostics {
	targets := []mq.Target{{}}
	if matching := configuration.TargetsOf(task); len(matching) > 0 {
		targets = targets[:0]
		for _, target := range matching {
			targets = append(targets, target.Target)
		}
	}
	var complaints []policies.Complaint
	for _, target := range targets {
		request := plugins.Request{Task: policy.Name + "/" + task.Name, Round: 1, Target: target, Config: config, Promise: task.Promise(), Store: task.Store}
		for _, c := range checker.Check(ctx, request) {
			complaints = append(complaints, policies.Complaint{Path: c.Path, Text: c.Text})
		}
	}
	slices.SortFunc(complaints, func(a, b policies.Complaint) int {
		return cmp.Or(cmp.Compare(a.Path, b.Path), cmp.Compare(a.Text, b.Text))
	})
	return policies.Complain(task, slices.Compact(complaints))
}
