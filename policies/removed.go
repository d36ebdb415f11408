package policies

import (
	"fmt"

	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

// removedArguments has, by type of block, the arguments that policies written for mqhk 0.6.0 may have.
// They are errors like any unknown argument. Their values are read only to say what to write instead.
var removedArguments = map[string]schema.Field{
	"schedule": {Name: "mode", Kind: schema.String, OneOf: modeNames},
}

// explainRemovedArguments rewords the errors for these arguments.
func (r *reader) explainRemovedArguments() {
	for _, b := range r.config.blocks {
		r.explainScheduleModes(b)
	}
}

// explainScheduleModes explains a mode in the schedule of parent, or of any block in it. Such a mode
// was that of the block that contains the schedule, and it was an error to set both.
func (r *reader) explainScheduleModes(parent *block) {
	for _, inner := range parent.blocks {
		r.explainScheduleModes(inner)
	}
	schedule := parent.single("schedule")
	if schedule == nil || !schedule.has("mode") {
		return
	}
	mode := schedule.args["mode"]
	outer := parent.args["mode"]
	header := headerOf(parent.Name, parent.labels...)
	var advice string
	switch {
	case !parent.has("mode"):
		advice = fmt.Sprintf("move %s out of the schedule block, into %s (line %d)", mode.source(), header, parent.at.Line)
	case Mode(parent.text("mode")) == Apply && Mode(schedule.text("mode")) != Apply: // if in doubt, change no target
		advice = fmt.Sprintf(`remove %s from the schedule block; in line %d, replace %s with mode = "plan"`, mode.source(), outer.namePos.Line, outer.source())
	default:
		advice = fmt.Sprintf("remove %s from the schedule block; %s has %s in line %d", mode.source(), header, outer.source(), outer.namePos.Line)
	}
	r.diags.reword(mode.namePos, "a schedule no longer has a mode", advice)
}
