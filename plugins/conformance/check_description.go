package conformance

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins"
	"github.com/mqhk/mqhk/plugins/schema"
)

func checkStart(run *checkRun) {
	run.withPlugin(StartOptions{}, func(instance Instance) {
		run.suite.description, run.suite.started = instance.Describe(), true
		run.suite.confirms, run.suite.performs = instance.Confirms(), instance.Performs()
		run.suite.requests, run.suite.noRequestsReason = run.buildRequests()
	})
}

var settingNamePattern = regexp.MustCompile(`^[a-z][a-z0-9_]{0,63}$`)

func checkDescription(run *checkRun) {
	d := run.description
	if problem := plugins.CheckName(d.Name); problem != "" {
		run.failf("name: %s", problem)
	}
	if slices.Contains(run.options.ReservedNames, d.Name) {
		run.failf("the name %q is reserved for a built-in plugin", d.Name)
	}
	if problem := plugins.CheckVersion(d.Version); problem != "" {
		run.failf("version: %s", problem)
	}
	if problem := sentenceProblem(d.Doc); problem != "" {
		run.failf("Description.Doc: %s", problem)
	}
	if len(d.Platforms) == 0 {
		run.failf("no platform is declared, so no target matches")
	}
	checkList(run, "platform", d.Platforms, func(p mq.Platform) bool {
		parsed, err := mq.ParsePlatform(string(p))
		return err == nil && parsed == p
	})
	checkList(run, "language", d.Languages, mq.Language.Known)
	checkList(run, "action", d.Actions, func(k plugins.Kind) bool { return slices.Contains(knownKinds, k) })
	custom := slices.Contains(d.Actions, plugins.KindCustom)
	if custom != run.performs {
		run.failf("custom actions and Perform require each other (declares custom actions: %t, implements Perform: %t)", custom, run.performs)
	}
}

var knownKinds = []plugins.Kind{
	plugins.KindCommand, plugins.KindArchive, plugins.KindMarkArchived, plugins.KindDelete, plugins.KindAlert, plugins.KindCustom,
}

// checkList reports unknown and duplicate values in a list of the description.
func checkList[T ~string](run *checkRun, noun string, list []T, isKnown func(T) bool) {
	for i, value := range list {
		if !isKnown(value) {
			run.failf("%s %q is unknown", noun, value)
		}
		if slices.Contains(list[:i], value) {
			run.failf("%s %q is listed twice", noun, value)
		}
	}
}

// sentenceProblem returns why text is not a one-line sentence, or "".
func sentenceProblem(text string) string {
	switch {
	case strings.TrimSpace(text) == "":
		return "it is empty"
	case strings.ContainsAny(text, "\r\n"):
		return fmt.Sprintf("%q is more than one line", text)
	case !strings.HasSuffix(text, "."):
		return fmt.Sprintf("%q does not end with a full stop", text)
	}
	return ""
}

func checkSchema(run *checkRun) {
	s := run.description.Schema
	if len(s.Fields) == 0 {
		run.skipf("the plugin has no settings")
		return
	}
	if problem := sentenceProblem(s.Doc); problem != "" {
		run.failf("Schema.Doc: %s", problem)
	}
	for i, f := range s.Fields {
		if !settingNamePattern.MatchString(f.Name) {
			run.failf("setting %q: a name must start with a letter and contain only lower-case letters, digits and underscores", f.Name)
		}
		if slices.ContainsFunc(s.Fields[:i], func(g schema.Field) bool { return g.Name == f.Name }) {
			run.failf("setting %s is declared twice", f.Name)
		}
		if problem := sentenceProblem(f.Doc); problem != "" {
			run.failf("setting %s: Doc: %s", f.Name, problem)
		}
		for _, problem := range fieldProblems(f) {
			run.failf("setting %s: %s", f.Name, problem)
		}
	}
}

// fieldProblems returns the inconsistencies in the declaration of a setting.
func fieldProblems(f schema.Field) (problems []string) {
	reportIf := func(invalid bool, format string, args ...any) {
		if invalid {
			problems = append(problems, fmt.Sprintf(format, args...))
		}
	}
	zero, known := zeroValue(f.Kind)
	if !known {
		return []string{fmt.Sprintf("unknown kind %d", f.Kind)}
	}
	bounded := f.Min != 0 || f.Max != 0
	numeric := f.Kind == schema.Int || f.Kind == schema.Size || f.Kind == schema.Duration
	reportIf(bounded && !numeric, "a %s cannot have bounds", f.Kind)
	reportIf(f.Min > f.Max, "Min is greater than Max")
	reportIf(len(f.OneOf) > 0 && f.Kind != schema.String && f.Kind != schema.Strings, "OneOf applies only to strings")
	reportIf(f.Required && f.Default != nil, "it is required, so its default is never used")
	reportIf(f.Secret && f.Kind != schema.String, "only a string can be a secret")
	reportIf(f.Secret && f.Default != nil, "a secret must not have a default")
	if f.Default != nil {
		problem := f.Check(f.Default)
		reportIf(problem != "", "invalid default %v: %s", f.Default, problem)
		return problems
	}
	if !f.Required {
		problem := f.Check(zero)
		reportIf(problem != "", "if omitted it is %v: %s; give it a default or make it required", zero, problem)
	}
	return problems
}

func zeroValue(kind schema.Kind) (any, bool) {
	switch kind {
	case schema.String:
		return "", true
	case schema.Bool:
		return false, true
	case schema.Int, schema.Size:
		return int64(0), true
	case schema.Duration:
		return time.Duration(0), true
	case schema.Strings:
		return []string(nil), true
	default:
		return nil, false
	}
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
