// Package conformance checks a plugin for defects that a run on a healthy system would not
// show. "mqhk plugin check" runs the checks on a process, and plugintest.Conform in memory.
package conformance

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/transcript"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
	"github.com/mqhk/mqhk/plugins/sdk/wire"
)

// Plugin is a running plugin, with the methods of [wire.Client].
type Plugin interface {
	Describe() sdk.Description
	Confirms() bool
	Plan(context.Context, sdk.Request, mq.Querier, func(string)) (sdk.Plan, error)
	Confirm(context.Context, sdk.Action, mq.Querier, func(string)) (sdk.Result, error)
}

// Options configures [Run].
type Options struct {
	Transcript *transcript.Transcript // answers the plugin's queries; without it, some checks are skipped
	Settings   map[string]any         // the task's config block, with the Go types of schema.Kind
	Program    sdk.Program            // the script to check, if the plugin runs one
	// Rounds is how often the determinism check plans twice. The default is 20, because Go
	// iterates over a small map in another order only about one time in eight.
	Rounds int
}

// State is the outcome of a check.
type State string

// A check that had nothing to examine is skipped, not passed.
const (
	Passed  State = "passed"
	Failed  State = "failed"
	Skipped State = "skipped"
)

// Result is the result of one check.
type Result struct {
	Name   string `json:"name"`
	State  State  `json:"state"`
	Reason string `json:"reason,omitempty"` // why it failed or was skipped
}

// skipError is the reason for skipping a check.
type skipError string

func (e skipError) Error() string { return string(e) }

type suite struct {
	Options
	plugin Plugin
}

// Run runs all checks. The help of "mqhk plugin check" describes them.
func Run(ctx context.Context, plugin Plugin, options Options) []Result {
	s := suite{options, plugin}
	return []Result{
		newResult("description", s.checkDescription()),
		newResult("plan", s.forEachRequest(ctx, s.checkPlan)),
		newResult("determinism", s.forEachRequest(ctx, s.checkDeterminism)),
		newResult("failed-queries", s.forEachRequest(ctx, s.checkFailedQueries)),
		newResult("unplanned-actions", s.checkUnplannedActions(ctx)),
	}
}

func newResult(name string, err error) Result {
	if err == nil {
		return Result{Name: name, State: Passed}
	}
	if skip, ok := errors.AsType[skipError](err); ok {
		return Result{name, Skipped, string(skip)}
	}
	return Result{name, Failed, err.Error()}
}

// forEachRequest runs check for each supported target and, if the plugin deletes or archives
// segments, for each strategy. It stops at the first error.
func (s suite) forEachRequest(ctx context.Context, check func(context.Context, sdk.Request) error) error {
	d := s.plugin.Describe()
	config, err := schema.New(d.Schema, s.Settings)
	if err != nil {
		return fmt.Errorf("invalid settings: %q; use --settings, or Options.Settings in a test", err.Error())
	}
	rules := []recovery.RetentionRule{{Strategy: recovery.Conservative}}
	if slices.Contains(d.Actions, sdk.KindDelete) || slices.Contains(d.Actions, sdk.KindArchive) {
		rules = append(rules,
			recovery.RetentionRule{Strategy: recovery.FastStartup, Unsaved: recovery.SaveUnsaved},
			recovery.RetentionRule{Strategy: recovery.Aggressive, Unsaved: recovery.SaveUnsaved})
	}
	targets := s.targets()
	if len(targets) == 0 {
		return skipError("there is no target on a platform that the plugin supports")
	}
	for _, target := range targets {
		for _, rule := range rules {
			request := sdk.Request{Run: "check", Task: "check/" + d.Name, Round: 1, Target: target, Config: config, Retention: rule, Store: "vault"}
			request.Program = s.Program
			request.Directories = Directories(ctx, s.Transcript, target)
			if err := check(ctx, request); err != nil {
				return fmt.Errorf("%s, %s: %w", target.Name, rule.Strategy, err)
			}
		}
	}
	return nil
}

// Directories returns Request.Directories for a transcript, which may be nil: MQ's errors and trace
// directories as they were recorded, or else /var/mqm/errors.
func Directories(ctx context.Context, recorded *transcript.Transcript, target mq.Target) []sdk.Directory {
	identify := func(dir string) string {
		if recorded == nil {
			return ""
		}
		response, _ := recorded.Player().Query(ctx, mq.Query{Language: mq.DirID, QueueManager: target.ManagerName(), Text: dir})
		_, path, _ := strings.Cut(mq.FirstLine(response.Body), " ") // after the inode
		return path
	}
	data := identify("data")
	if data == "" {
		return []sdk.Directory{{Kind: sdk.ErrorsDirectory, Path: "/var/mqm/errors"}}
	}
	var dirs []sdk.Directory
	for _, kind := range []sdk.DirectoryKind{sdk.ErrorsDirectory, sdk.TraceDirectory} {
		if path := mq.JoinPath(data, string(kind)); identify(path) == path {
			dirs = append(dirs, sdk.Directory{Kind: kind, Path: path})
		}
	}
	return dirs
}

// targets returns the transcript's targets that the plugin supports, or else an invented one.
func (s suite) targets() (targets []mq.Target) {
	for _, platform := range s.plugin.Describe().Platforms {
		if s.Transcript == nil {
			return []mq.Target{{Name: "QM1", Platform: platform}}
		}
		for _, target := range s.Transcript.Targets() {
			if target.Platform == platform {
				targets = append(targets, target)
			}
		}
	}
	return targets
}

// querier replays a transcript, except for the queries that are to fail.
type querier struct {
	player  mq.Querier // nil makes every query fail
	failAt  int        // number of a query that fails, from 1
	failure wire.Error
	count   int
	refused error
}

func (s suite) newQuerier() *querier {
	q := &querier{failure: wire.Error{Kind: wire.NoResponse}}
	if s.Transcript != nil {
		q.player = s.Transcript.Player()
	}
	return q
}

func (q *querier) Query(ctx context.Context, query mq.Query) (mq.Response, error) {
	q.count++
	if q.player == nil || q.count == q.failAt {
		q.failure.Query = query
		return mq.Response{}, q.failure.Unwrap()
	}
	return q.player.Query(ctx, query)
}

func (q *querier) RecordRefusal(e *mq.RefusedError) {
	q.refused = fmt.Errorf("%.200q was refused: %q", e.Query.Text, e.Reason)
}
