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
func (e *checkRun) buildRequests() (requests []plugins.Request, noRequestsReason string) {
	config, err := schema.New(e.description.Schema, e.options.Settings)
	if err != nil {
		return nil, fmt.Sprintf("the settings are invalid: %s. Supply the contents of a config "+
			"block with --settings FILE, or Options.Settings in a test",
			strings.ReplaceAll(err.Error(), "\n", "; "))
	}
	rules := []recovery.Promise{{Strategy: recovery.Conservative}}
	if slices.Contains(e.description.Actions, plugins.KindDelete) || slices.Contains(e.description.Actions, plugins.KindArchive) {
		rules = append(rules,
			recovery.Promise{Strategy: recovery.FastStartup, Unsaved: recovery.SaveUnsaved},
			recovery.Promise{Strategy: recovery.Aggressive, Unsaved: recovery.SaveUnsaved})
	}
	targets := e.targets()
	for _, target := range targets {
		for _, rule := range rules {
			requests = append(requests, plugins.Request{
				Run: "check", Task: "check/" + e.description.Name, Round: 1, Target: target,
				Config: config, Promise: rule, Store: e.options.Store,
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
func (e *checkRun) targets() (supported []mq.Target) {
	platforms := e.description.Platforms
	if e.options.Transcript == nil {
		if len(platforms) == 0 {
			return nil
		}
		return []mq.Target{{Name: "QM1", Platform: platforms[0]}}
	}
	for _, target := range e.options.Transcript.Targets() {
		if slices.Contains(platforms, target.Platform) {
			supported = append(supported, target)
		}
	}
	return supported
}

// requireRequests skips the check and returns false if there is nothing to plan.
func (e *checkRun) requireRequests() bool {
	if e.noRequestsReason != "" {
		e.skipf("%s", e.noRequestsReason)
	}
	return e.noRequestsReason == ""
}

// skipWithoutTranscript skips the check if the plugin sends queries and there is no
// transcript, because its behaviour with real responses was not exercised. Problems
// already found still fail the check.
func (e *checkRun) skipWithoutTranscript() {
	if e.options.Transcript != nil {
		return
	}
	if !e.queriesCounted {
		e.queriesCounted, e.sendsQueries = true, e.queryCount(e.requests[0]) > 0
	}
	if e.sendsQueries {
		e.skipf("there is no transcript, so no query got a response")
	}
}

func checkConfiguration(e *checkRun) {
	if len(e.requests) == 0 {
		e.failf("%s", e.noRequestsReason)
		return
	}
	e.withPlugin(StartOptions{}, func(instance Running) {
		e.expectValidConfig(instance)
		for _, f := range e.description.Schema.Fields {
			bad := invalidValues(f)
			for _, description := range slices.Sorted(maps.Keys(bad)) {
				e.expectInvalidConfig(instance, f, description, bad[description])
			}
		}
	})
}

// expectValidConfig requires that a valid configuration is accepted and that any
// diagnostic has a known path and a text.
func (e *checkRun) expectValidConfig(instance Running) {
	for _, request := range e.requests {
		ctx, cancel := context.WithTimeout(e.ctx, e.options.Limit)
		diagnostics, err := instance.Check(ctx, request)
		cancel()
		if err != nil {
			e.failf("Check failed on a valid configuration: %v", err)
			return
		}
		for _, c := range diagnostics {
			if _, ok := e.description.Schema.Field(settingOfPath(c.Path)); !ok && c.Path != "" && !slices.Contains(taskArguments, c.Path) {
				e.failf("a diagnostic refers to %q, which is neither a setting nor a task argument", c.Path)
			}
			if strings.TrimSpace(c.Text) == "" {
				e.failf("the diagnostic for %q has no text", c.Path)
			}
			e.failf("the plugin rejects the test configuration: %s: %s", c.Path, c.Text)
		}
	}
}

// taskArguments are the task arguments that a diagnostic may refer to.
var taskArguments = []string{
	"targets", "strategy", "store", "margin", "keep_newest", "min_age", "unsaved", "trust_error_log",
}

// expectInvalidConfig requires that Check or Plan rejects an invalid setting and names
// it. The host normally validates first, but a saved plan or another host may not have.
func (e *checkRun) expectInvalidConfig(instance Running, f schema.Field, description string, value any) {
	request := e.requests[0]
	request.Config = withInvalidSetting(request.Config, f, value)
	ctx, cancel := context.WithTimeout(e.ctx, e.options.Limit)
	defer cancel()
	diagnostics, err := instance.Check(ctx, request)
	if slices.ContainsFunc(diagnostics, func(c plugins.Complaint) bool { return settingOfPath(c.Path) == f.Name }) {
		return
	}
	if err == nil {
		_, err = instance.Plan(ctx, request, e.querier(), Events{})
	}
	switch text := fmt.Sprint(err); {
	case err == nil:
		e.failf("setting %s: %s is accepted", f.Name, description)
	case crashReason(instance, err) != "":
		e.failf("setting %s: %s: %s", f.Name, description, crashReason(instance, err))
	case !mentions(text, f.Name):
		e.failf("setting %s: %s is rejected without naming the setting: %s", f.Name, description, text)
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
