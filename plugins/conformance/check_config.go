package conformance

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins"
	"github.com/mqhk/mqhk/plugins/schema"
)

// buildRequests returns a request for each target and, if the plugin deletes or archives
// segments, each strategy. If there are none, it returns the reason.
func (run *checkRun) buildRequests() (requests []plugins.Request, noRequestsReason string) {
	config, err := schema.New(run.description.Schema, run.options.Settings)
	if err != nil {
		return nil, fmt.Sprintf("the settings are invalid: %s. Supply the contents of a config "+
			"block with --settings FILE, or Options.Settings in a test",
			strings.ReplaceAll(err.Error(), "\n", "; "))
	}
	rules := []recovery.RetentionRule{{Strategy: recovery.Conservative}}
	if slices.Contains(run.description.Actions, plugins.KindDelete) || slices.Contains(run.description.Actions, plugins.KindArchive) {
		rules = append(rules,
			recovery.RetentionRule{Strategy: recovery.FastStartup, Unsaved: recovery.SaveUnsaved},
			recovery.RetentionRule{Strategy: recovery.Aggressive, Unsaved: recovery.SaveUnsaved})
	}
	targets := run.targets()
	for _, target := range targets {
		for _, rule := range rules {
			requests = append(requests, plugins.Request{
				Run: "check", Task: "check/" + run.description.Name, Round: 1, Target: target,
				Config: config, Retention: rule, Store: run.options.Store,
			})
		}
	}
	if len(requests) == 0 {
		return nil, "the transcript has no target on a platform that the plugin supports"
	}
	return requests, ""
}

// targets returns the transcript's targets that the plugin supports. Without a
// transcript, it returns one queue manager on the plugin's first platform.
func (run *checkRun) targets() (supported []mq.Target) {
	platforms := run.description.Platforms
	if run.options.Transcript == nil {
		if len(platforms) == 0 {
			return nil
		}
		return []mq.Target{{Name: "QM1", Platform: platforms[0]}}
	}
	for _, target := range run.options.Transcript.Targets() {
		if slices.Contains(platforms, target.Platform) {
			supported = append(supported, target)
		}
	}
	return supported
}

// requireRequests skips the check and returns false if there is nothing to plan.
func (run *checkRun) requireRequests() bool {
	if run.noRequestsReason != "" {
		run.skipf("%s", run.noRequestsReason)
	}
	return run.noRequestsReason == ""
}

// skipWithoutTranscript skips the check if the plugin sends queries and there is no
// transcript, because its behaviour with real responses was not exercised. Problems
// already found still fail the check.
func (run *checkRun) skipWithoutTranscript() {
	if run.options.Transcript != nil {
		return
	}
	if !run.queriesCounted {
		run.queriesCounted, run.sendsQueries = true, run.queryCount(run.requests[0]) > 0
	}
	if run.sendsQueries {
		run.skipf("there is no transcript, so no query got a response")
	}
}

func checkConfiguration(run *checkRun) {
	if len(run.requests) == 0 {
		run.failf("%s", run.noRequestsReason)
		return
	}
	run.withPlugin(StartOptions{}, func(instance Instance) {
		run.expectValidConfig(instance)
		for _, f := range run.description.Schema.Fields {
			invalid := invalidValues(f)
			for _, description := range slices.Sorted(maps.Keys(invalid)) {
				run.expectInvalidConfig(instance, f, description, invalid[description])
			}
		}
	})
}

// expectValidConfig requires that a valid configuration is accepted and that any
// diagnostic has a known path and a text.
func (run *checkRun) expectValidConfig(instance Instance) {
	for _, request := range run.requests {
		ctx, cancel := context.WithTimeout(run.ctx, run.options.Timeout)
		diagnostics, err := instance.Check(ctx, request)
		cancel()
		if err != nil {
			run.failf("Check failed on a valid configuration: %v", err)
			return
		}
		for _, diagnostic := range diagnostics {
			if _, ok := run.description.Schema.Field(settingOfPath(diagnostic.Path)); !ok && diagnostic.Path != "" && !slices.Contains(taskArguments, diagnostic.Path) {
				run.failf("a diagnostic refers to %q, which is neither a setting nor a task argument", diagnostic.Path)
			}
			if strings.TrimSpace(diagnostic.Text) == "" {
				run.failf("the diagnostic for %q has no text", diagnostic.Path)
			}
			run.failf("the plugin rejects the test configuration: %s: %s", diagnostic.Path, diagnostic.Text)
		}
	}
}

// taskArguments are the task arguments that a diagnostic may refer to.
var taskArguments = []string{
	"targets", "strategy", "store", "margin", "keep_newest", "min_age", "unsaved", "trust_error_log",
}

// expectInvalidConfig requires that Check or Plan rejects an invalid setting and names
// it. The host normally validates first, but a saved plan or another host may not have.
func (run *checkRun) expectInvalidConfig(instance Instance, f schema.Field, description string, value any) {
	request := run.requests[0]
	request.Config = withInvalidSetting(request.Config, f, value)
	ctx, cancel := context.WithTimeout(run.ctx, run.options.Timeout)
	defer cancel()
	diagnostics, err := instance.Check(ctx, request)
	if slices.ContainsFunc(diagnostics, func(diagnostic plugins.Diagnostic) bool { return settingOfPath(diagnostic.Path) == f.Name }) {
		return
	}
	if err == nil {
		_, err = instance.Plan(ctx, request, run.querier(), Events{})
	}
	switch text := fmt.Sprint(err); {
	case err == nil:
		run.failf("setting %s: %s is accepted", f.Name, description)
	case crashReason(instance, err) != "":
		run.failf("setting %s: %s: %s", f.Name, description, crashReason(instance, err))
	case !mentions(text, f.Name):
		run.failf("setting %s: %s is rejected without naming the setting: %s", f.Name, description, text)
	}
}

// withInvalidSetting returns config with f set to value, bypassing validation. A nil
// value removes the setting.
func withInvalidSetting(config schema.Value, f schema.Field, value any) schema.Value {
	settings := maps.Clone(config.Settings())
	if settings == nil {
		settings = map[string]any{}
	}
	settings[f.Name] = value
	if value == nil {
		delete(settings, f.Name)
	}
	var permissive schema.Schema
	for name, value := range settings {
		permissive.Fields = append(permissive.Fields, schema.Field{Name: name, Kind: kindOf(value)})
	}
	result, err := schema.New(permissive, settings)
	if err != nil {
		panic(err) // unreachable: the schema was derived from the values
	}
	return result
}

func kindOf(value any) schema.Kind {
	for kind := schema.String; kind <= schema.Strings; kind++ {
		if (schema.Field{Kind: kind}).Check(value) == "" {
			return kind
		}
	}
	return 0
}
