package conformance

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/wire"
)

const errNoTranscript = skipError("there is no transcript")

var (
	settingName = lazyregexp.New(`^[a-z][a-z0-9_]*$`)
	findingCode = lazyregexp.New(`^[a-z][a-z0-9]*(-[a-z0-9]+)*$`)
)

func (s suite) checkDescription() error {
	d := s.plugin.Describe()
	if problem := sdk.CheckName(d.Name); problem != "" {
		return errors.New(problem)
	}
	if problem := sdk.CheckVersion(d.Version); problem != "" {
		return errors.New(problem)
	}
	if len(d.Platforms) == 0 {
		return errors.New("no platform is declared")
	}
	for _, platform := range d.Platforms {
		if parsed, _ := mq.ParsePlatform(string(platform)); parsed != platform {
			return fmt.Errorf("platform %q is unknown", platform)
		}
	}
	for _, f := range d.Schema.Fields {
		switch {
		case !settingName.MatchString(f.Name):
			return fmt.Errorf("setting %q: a name has only lower-case letters, digits and underscores", f.Name)
		case f.Kind == 0 || f.Doc == "":
			return fmt.Errorf("setting %s needs a kind and a description", f.Name)
		case f.Default != nil && f.Check(f.Default) != "":
			return fmt.Errorf("setting %s has an invalid default: %q", f.Name, f.Check(f.Default))
		}
	}
	return nil
}

func (s suite) checkPlan(ctx context.Context, request sdk.Request) error {
	if s.Transcript == nil {
		return errNoTranscript
	}
	q := s.newQuerier()
	plan, err := s.plugin.Plan(ctx, request, q, nil)
	if q.refused != nil {
		return q.refused
	}
	if err != nil {
		return err
	}
	for _, f := range allFindings(plan) {
		if !findingCode.MatchString(string(f.Code)) || f.Message == "" {
			return fmt.Errorf("finding %q needs a message, and a code such as queue-filling", f.Code)
		}
		isFailure := f.Code == finding.ScriptUnknown || f.Code == finding.ActionRefused || f.Code == finding.TaskFailed
		if isFailure && s.Program.Path != "" {
			return errors.New(f.Message)
		}
	}
	for _, a := range plan.Actions {
		if a.ID == "" || a.Reason == "" {
			return fmt.Errorf("action %q needs an ID and a reason", a.ID)
		}
	}
	return nil
}

func allFindings(plan sdk.Plan) []finding.Finding {
	all := slices.Concat(plan.Findings, plan.Decision.Findings)
	for _, m := range plan.Decision.Managers {
		all = append(all, m.Inventory.Findings...)
	}
	return all
}

// checkDeterminism plans concurrently, as a run does for several targets.
func (s suite) checkDeterminism(ctx context.Context, request sdk.Request) error {
	if s.Transcript == nil {
		return errNoTranscript
	}
	first, err := s.planLines(ctx, request)
	if err != nil {
		return skipError("planning fails")
	}
	repeat := func() error {
		for range cmp.Or(s.Rounds, 20) {
			lines, err := s.planLines(ctx, request)
			if err != nil {
				return err
			}
			for i := range min(len(first), len(lines)) {
				if first[i] != lines[i] {
					return fmt.Errorf("the plan differs when repeated: %#q became %#q", strings.TrimSpace(first[i]), strings.TrimSpace(lines[i]))
				}
			}
		}
		return nil
	}
	var errs [2]error
	var group sync.WaitGroup
	for i := range errs {
		group.Go(func() { errs[i] = repeat() })
	}
	group.Wait()
	for _, err := range errs {
		if err != nil {
			return err
		}
	}
	return nil
}

// planLines returns a plan as indented JSON.
func (s suite) planLines(ctx context.Context, request sdk.Request) ([]string, error) {
	plan, err := s.plugin.Plan(ctx, request, s.newQuerier(), nil)
	if err != nil {
		return nil, err
	}
	text, err := json.MarshalIndent(plan, "", " ")
	return strings.Split(string(text), "\n"), err
}

// checkFailedQueries lets all queries fail in each way, and then each query alone.
func (s suite) checkFailedQueries(ctx context.Context, request sdk.Request) error {
	notAuthorized := wire.Error{Kind: wire.Failed, Body: []byte("AMQ8135E: Not authorized.")}
	for _, failure := range []wire.Error{{Kind: wire.NoResponse}, {Kind: wire.Timeout, After: time.Minute}, notAuthorized} {
		q := &querier{failure: failure}
		plan, err := s.plugin.Plan(ctx, request, q, nil)
		switch {
		case isDefect(err):
			return fmt.Errorf("if all queries fail: %w", err)
		case q.count == 0:
			return skipError("the plugin sends no queries")
		case slices.ContainsFunc(plan.Actions, func(a sdk.Action) bool { return a.Kind != sdk.KindAlert }):
			return errors.New("if all queries fail, the plugin still plans a change")
		case err == nil && len(plan.Actions) == 0 && len(allFindings(plan)) == 0:
			return errors.New("if all queries fail, the plugin reports nothing")
		}
	}
	if request.Retention.Strategy != recovery.Conservative {
		return nil // one plan for each query is slow, and other strategies send the same queries
	}
	const maxPlans = 100
	for n := 1; n <= maxPlans; n++ {
		q := s.newQuerier()
		q.failAt = n
		q.failure = notAuthorized
		if _, err := s.plugin.Plan(ctx, request, q, nil); isDefect(err) {
			return fmt.Errorf("if %q fails: %w", q.failure.Query.Text, err)
		}
		if q.count < n {
			break
		}
	}
	return nil
}

// isDefect reports whether a call ended with anything but a result or an ordinary error.
func isDefect(err error) bool {
	returned, ok := errors.AsType[*wire.Error](err)
	return err != nil && (!ok || returned.Kind == wire.Panic)
}

func (s suite) checkUnplannedActions(ctx context.Context) error {
	if !s.plugin.Confirms() {
		return skipError("the plugin does not implement Confirm")
	}
	action := sdk.Action{ID: "unplanned", QueueManager: "QM1", Object: "/no/such/object", Items: []string{"no-such-item"}}
	if targets := s.targets(); len(targets) > 0 {
		action.QueueManager = targets[0].Name
	}
	for _, action.Kind = range s.plugin.Describe().Actions {
		if err := expectRejection(s.plugin.Confirm(ctx, action, s.newQuerier(), nil)); err != nil {
			return fmt.Errorf("an unplanned action of kind %q: %w", action.Kind, err)
		}
	}
	return nil
}

func expectRejection(result sdk.Result, err error) error {
	if isDefect(err) {
		return err
	}
	if err == nil && result.State != sdk.Failed && result.State != sdk.Unknown {
		return fmt.Errorf("its state is %q; expected failed, unknown or an error", result.State)
	}
	return nil
}
