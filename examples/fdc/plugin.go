package main

import (
	"context"
	"fmt"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

const (
	name    = "fdc"
	version = "1.0.0"
)

const day = 24 * time.Hour

// Setting names.
const (
	settingMinAge     = "min_age"
	settingKeepNewest = "keep_newest"
	settingKinds      = "kinds"
)

// plugin implements sdk.Plugin, sdk.Checker and sdk.Performer.
type plugin struct{}

// Describe returns the plugin's description and configuration schema.
func (plugin) Describe() sdk.Description {
	return sdk.Description{
		Name:      name,
		Version:   version,
		Doc:       "Removes old failure reports (FDC), traces and copies of error logs from a queue manager's machine.",
		Platforms: []mq.Platform{mq.Multiplatforms},
		Languages: []mq.Language{mq.File, mq.LogDir},
		Actions:   []sdk.Kind{sdk.KindCustom},
		Schema: schema.Schema{
			Doc: "Selects the files to remove; the queue manager's live error logs are never removed.",
			Fields: []schema.Field{
				{Name: settingMinAge, Kind: schema.Duration, Default: 30 * day, Min: int64(day), Max: int64(3650 * day),
					Doc: "Minimum time since a file was last modified."},
				{Name: settingKeepNewest, Kind: schema.Int, Default: int64(10), Min: 0, Max: 100_000,
					Doc: "Number of newest files of each kind to keep in each directory, whatever their age."},
				{Name: settingKinds, Kind: schema.Strings, Default: []string{kindFDC, kindTrace}, OneOf: []string{kindFDC, kindTrace, kindErrorLogCopy},
					Doc: "Kinds of file to remove: fdc (AMQ*.FDC), trace (AMQ*.TRC, .TRS, " +
						".FMT), error-log-copies (such as AMQERR01.LOG.20260501.gz)."},
			},
		},
	}
}

// Check rejects an empty list of kinds, which a schema cannot express.
func (plugin) Check(_ context.Context, request sdk.Request) []sdk.Diagnostic {
	if len(request.Config.Strings(settingKinds)) == 0 {
		return []sdk.Diagnostic{{Path: settingKinds, Text: "must list at least one kind"}}
	}
	return nil
}

// Plan lists the report directories and decides which files to remove.
func (plugin) Plan(ctx context.Context, request sdk.Request, host sdk.Host) (sdk.Plan, error) {
	r := rule{
		kinds:      request.Config.Strings(settingKinds),
		minAge:     request.Config.Duration(settingMinAge),
		keepNewest: int(request.Config.Int(settingKeepNewest)),
	}
	return newPlanner(request.Target.Name, r, host).plan(ctx)
}

// Perform removes the files named by action if they are unchanged since the plan.
func (plugin) Perform(ctx context.Context, action sdk.Action, executor sdk.Executor) (sdk.Result, error) {
	// Resolve the directories again, because a saved plan can be a day old.
	dirs, err := reportDirs(ctx, executor, action.QueueManager)
	if err != nil {
		return sdk.Result{}, fmt.Errorf("finding the directories of %s: %w", action.QueueManager, err)
	}
	items, err := parseItems(action, dirs)
	if err != nil {
		return sdk.Result{State: sdk.Failed, Evidence: "nothing was removed: " + err.Error()}, nil
	}
	return remove(ctx, action.Object, items), nil
}
