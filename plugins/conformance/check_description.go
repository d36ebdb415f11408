package conformance

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

// checkStart implements the check "start": the plugin must start and describe itself. It
// saves the description in the suite for the other checks. See [Checks] for the
// requirements of all checks.
func checkStart(run *checkRun) {
	run.withPlugin(StartOptions{}, func(instance Instance) {
		run.suite.description, run.suite.started = instance.Describe(), true
		run.suite.confirms, run.suite.performs = instance.Confirms(), instance.Performs()
		run.suite.requests, run.suite.noRequestsReason = run.buildRequests()
	})
}

var settingNamePattern = lazyregexp.New(`^[a-z][a-z0-9_]{0,63}$`)

// checkDescription implements the check "description": the plugin's name, version,
// summary and declared capabilities must be valid.
func checkDescription(run *checkRun) {
	d := run.description
	if problem := sdk.CheckName(d.Name); problem != "" {
		run.failf("name: %s", problem)
	}
	if slices.Contains(run.options.ReservedNames, d.Name) {
		run.failf("the name %q is reserved for a built-in plugin", d.Name)
	}
	if problem := sdk.CheckVersion(d.Version); problem != "" {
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
	checkList(run, "action", d.Actions, func(k sdk.Kind) bool { return slices.Contains(knownKinds, k) })
	custom := slices.Contains(d.Actions, sdk.KindCustom)
	if custom != run.performs {
		run.failf("custom actions and Perform require each other (declares custom actions: %t, implements Perform: %t)", custom, run.performs)
	}
}

var knownKinds = []sdk.Kind{
	sdk.KindCommand, sdk.KindArchive, sdk.KindMarkArchived, sdk.KindDelete, sdk.KindAlert, sdk.KindCustom,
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

// checkSchema implements the check "schema": each setting must be declared consistently
// and documented.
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

// zeroValue returns the value that an omitted setting of the given kind has. It returns
// false for an unknown kind.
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
