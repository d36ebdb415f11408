package conformance

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

// checkConfiguration implements the check "configuration": the plugin must accept the
// valid settings and reject each invalid value that invalidValues derives from its
// schema.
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

// expectValidConfig fails the check if the plugin's Check returns any diagnostic for the
// valid configuration. It also reports a diagnostic that has no text, or whose Path, the
// name of the setting that it is about, is unknown.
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

// taskArguments are the arguments of a task block that a diagnostic may refer to. Unlike
// settings, they are defined by mqhk and not by the plugin's schema.
var taskArguments = []string{
	"targets", "strategy", "store", "margin", "keep_newest", "min_age", "unsaved", "trust_error_log",
}

// expectInvalidConfig requires that Check or Plan rejects an invalid value of the setting
// f and names the setting. The host normally validates settings first, but the plugin
// must not rely on that.
func (run *checkRun) expectInvalidConfig(instance Instance, f schema.Field, description string, value any) {
	request := run.requests[0]
	request.Config = withInvalidSetting(request.Config, f, value)
	ctx, cancel := context.WithTimeout(run.ctx, run.options.Timeout)
	defer cancel()
	diagnostics, err := instance.Check(ctx, request)
	if slices.ContainsFunc(diagnostics, func(diagnostic sdk.Diagnostic) bool { return settingOfPath(diagnostic.Path) == f.Name }) {
		return
	}
	if err == nil {
		_, err = instance.Plan(ctx, request, run.querier(), Events{})
	}
	switch errText := fmt.Sprint(err); {
	case err == nil:
		run.failf("setting %s: %s is accepted", f.Name, description)
	case crashReason(instance, err) != "":
		run.failf("setting %s: %s: %s", f.Name, description, crashReason(instance, err))
	case !mentions(errText, f.Name):
		run.failf("setting %s: %s is rejected without naming the setting: %s", f.Name, description, errText)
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

// kindOf returns the kind of setting that has the Go type of value, or 0.
func kindOf(value any) schema.Kind {
	for kind := schema.String; kind <= schema.Strings; kind++ {
		if (schema.Field{Kind: kind}).Check(value) == "" {
			return kind
		}
	}
	return 0
}

// invalidValues returns values that a setting must reject, keyed by description.
func invalidValues(f schema.Field) map[string]any {
	invalid := map[string]any{"a value of another type": "no such thing"}
	typed := func(n int64) any {
		if f.Kind == schema.Duration {
			return time.Duration(n)
		}
		return n
	}
	switch f.Kind {
	case schema.String:
		invalid["a value of another type"] = true
		if len(f.OneOf) > 0 {
			invalid["a value that is not in OneOf"] = "no-such-word"
		}
	case schema.Strings:
		if len(f.OneOf) > 0 {
			invalid["a value that is not in OneOf"] = []string{"no-such-word"}
		}
	case schema.Int, schema.Size, schema.Duration:
		// Bounds of zero mean that the setting has no limits.
		if f.Min == 0 && f.Max == 0 {
			break
		}
		if f.Max < math.MaxInt64 {
			invalid["a value above its bounds"] = typed(f.Max + 1)
		}
		if f.Min > math.MinInt64 {
			invalid["a value below its bounds"] = typed(f.Min - 1)
		}
	}
	if f.Required {
		invalid["omitting the required value"] = nil
	}
	return invalid
}

// mentions reports whether text contains the name of a setting.
func mentions(text, setting string) bool {
	return regexp.MustCompile(`(^|[^a-z0-9_])` + regexp.QuoteMeta(setting) + `($|[^a-z0-9_])`).MatchString(text)
}

// settingOfPath returns the setting named by a diagnostic's path: name, name[2] or
// config.name.
func settingOfPath(path string) string {
	name, _, _ := strings.Cut(strings.TrimPrefix(path, "config."), "[")
	return cmp.Or(name, path)
}
