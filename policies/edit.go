package policies

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclwrite"
	"github.com/zclconf/go-cty/cty"

	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

// Change gives one setting a new value on one target.
type Change struct {
	Task    string // its name; empty for an argument of the target block itself
	Setting string // such as "margin", "limits.max_percent" or "config.interval"
	Value   string // in the syntax of a policy file
}

var settingPath = lazyregexp.New(`^(?:limits\.|config\.)?\w+$`)

// TargetBlock returns the text of the target block that makes the changes on the named target. p is
// the variant of the policy for that target. The text includes all settings of an existing block,
// and so replaces it. It is an error if the configuration would be invalid with that block.
func (c *Configuration) TargetBlock(p Policy, target string, changes []Change) (string, error) {
	draft, err := draftTargetBlock(p, target, changes)
	if err != nil {
		return "", err
	}
	text := formatBlock(draft)
	r, b, err := c.parseBlock(p.At.File, text)
	if err != nil {
		return "", err
	}
	general := p.General()
	if r.checkTargetBlock(b, general) {
		*r.diags = append(*r.diags, c.checkStoreReferences(r.readVariant(general, b))...)
	}
	return text, firstProblem(*r.diags)
}

// ExtendingPolicy returns the text of a new policy that extends a bundled one, and has a target block
// with the changes for each of the named targets. Its other targets stay as they are. It is an error
// if the configuration would be invalid with that policy.
func (c *Configuration) ExtendingPolicy(bundled Policy, targets []string, changes []Change) (name, text string, err error) {
	name = "custom"
	for n := 2; slices.Contains(Names(c.Policies), name); n++ {
		name = fmt.Sprint("custom-", n)
	}
	policy := hclwrite.NewBlock("policy", []string{name})
	policy.Body().SetAttributeValue("extends", cty.StringVal(bundled.Name))
	// Without a policy of the site, the bundled ones make dry runs on all targets. This one takes their place.
	if slices.ContainsFunc(c.Policies, func(p Policy) bool { return !p.Bundled }) {
		policy.Body().SetAttributeValue("targets", cty.ListVal(mapSlice(targets, cty.StringVal)))
	}
	for _, target := range targets {
		block, err := draftTargetBlock(bundled, target, changes)
		if err != nil {
			return "", "", err
		}
		policy.Body().AppendBlock(block)
	}
	text = formatBlock(policy)
	r, b, err := c.parseBlock(name+".hcl", text)
	if err != nil {
		return "", "", err
	}
	r.readPolicy(b)
	for _, p := range r.config.Policies {
		*r.diags = append(*r.diags, c.checkBase(p)...)
		*r.diags = append(*r.diags, c.checkStoreReferences(p)...)
	}
	return name, text, firstProblem(*r.diags)
}

// General returns the policy without its target blocks.
func (p Policy) General() Policy { return *cmp.Or(p.general, &p) }

// TaskText returns the text that makes changes to a task on all targets of p. If p only inherits the
// task, that is a new block. Otherwise it is the arguments for the existing block.
func (p Policy) TaskText(t Task, changes []Change) (text string, isBlock bool) {
	file := hclwrite.NewEmptyFile()
	body := file.Body()
	general, _ := p.General().task(t.Name)
	isBlock = general.inheritedFrom != ""
	if isBlock {
		body = nestedBody(body, "task", t.Plugin, t.Name)
	}
	for _, change := range changes {
		setArgument(body, change.Setting, change.Value)
	}
	return strings.TrimSpace(string(file.Bytes())), isBlock
}

// HasPruneBlock reports whether p has a block store_task "prune", enabled or not.
func (p Policy) HasPruneBlock() bool { return p.written.find("store_task", string(PruneStore)) != nil }

// PruneBlock returns the text of the block with which p would prune a store. If p has that block,
// but disables it, the text is empty.
func (p Policy) PruneBlock(store string) (text string, isDisabled bool) {
	p = p.General()
	prune := hclwrite.NewBlock("store_task", []string{string(PruneStore)})
	for _, b := range p.written.all("store_task") {
		if StoreOperation(b.labels[0]) != PruneStore {
			continue
		}
		if !b.isEnabled() && slices.Contains([]string{"", store}, b.text("store")) {
			return "", true
		}
		prune.Body().SetAttributeValue("store", cty.StringVal(store)) // that block is for another store
	}
	if p.Schedule == nil {
		schedule := nestedBody(prune.Body(), "schedule")
		schedule.SetAttributeValue("cron", cty.StringVal("0 4 * * *"))
		schedule.SetAttributeValue("timezone", cty.StringVal("UTC"))
	}
	return strings.Replace(formatBlock(prune), "{\n}", "{}", 1), false
}

// parseBlock reads a text with one block as if it stood in the named file.
func (c *Configuration) parseBlock(file, text string) (*reader, *block, error) {
	s, problem := newSource(file, []byte(text))
	if problem != nil {
		return nil, nil, errors.New(problem.Summary)
	}
	body, diags := parse(s)
	if err := firstProblem(diags); err != nil {
		return nil, nil, err
	}
	r := newReader(c.checks)
	r.source = s
	return r, r.open(body.Blocks[0]), nil
}

// firstProblem returns the first error without its position, because the text is in no file yet.
func firstProblem(diags Diagnostics) error {
	d, found := findFirst(diags, func(d Diagnostic) bool { return !d.Warning })
	if !found {
		return nil
	}
	return errors.New(d.Summary + unless(d.Detail == "", ": %s", d.Detail))
}

func draftTargetBlock(p Policy, target string, changes []Change) (*hclwrite.Block, error) {
	root := hclwrite.NewBlock("target", []string{target})
	if p.targetBlock != nil {
		root = draftOf(p.targetBlock)
	}
	for _, change := range changes {
		// An edit may come from a plugin. On one line, a value cannot add further arguments or blocks.
		if !settingPath.MatchString(change.Setting) || strings.ContainsAny(change.Value, "\r\n") {
			return nil, fmt.Errorf("%q = %q is not a setting", change.Setting, change.Value)
		}
		body := root.Body()
		if t, ok := p.task(change.Task); ok {
			body = nestedBody(body, "task", t.Plugin, t.Name)
		}
		name := change.Setting
		if kind, argument, isNested := strings.Cut(name, "."); isNested {
			body = nestedBody(body, kind)
			name = argument
		}
		setArgument(body, name, change.Value)
	}
	return root, nil
}

// draftOf returns a block as its author has written it, but without comments. It does not use
// [hclwrite.ParseConfig], because a further argument would make a block of one line invalid.
func draftOf(b *block) *hclwrite.Block {
	draft := hclwrite.NewBlock(b.Name, b.labels)
	inFileOrder := func(x, y setting) int { return cmp.Compare(x.namePos.from, y.namePos.from) }
	for _, argument := range slices.SortedFunc(maps.Values(b.args), inFileOrder) {
		setArgument(draft.Body(), argument.name, argument.value.at.text())
	}
	for _, inner := range b.blocks {
		draft.Body().AppendBlock(draftOf(inner))
	}
	return draft
}

// setArgument gives an argument a value in the syntax of a policy file. Nested blocks stay at the end.
func setArgument(body *hclwrite.Body, name, value string) {
	body.SetAttributeRaw(name, hclwrite.TokensForIdentifier(value)) // formatBlock divides it into tokens
	for _, inner := range body.Blocks() {
		body.RemoveBlock(inner)
		body.AppendBlock(inner)
	}
}

// nestedBody returns the body of a nested block, and adds that block if it is missing.
func nestedBody(body *hclwrite.Body, kind string, labels ...string) *hclwrite.Body {
	inner := body.FirstMatchingBlock(kind, labels)
	if inner == nil {
		inner = body.AppendNewBlock(kind, labels)
	}
	return inner.Body()
}

// formatBlock returns the text of a block, without a final line break.
func formatBlock(b *hclwrite.Block) string {
	file := hclwrite.NewEmptyFile()
	file.Body().AppendBlock(b)
	return strings.TrimSpace(string(hclwrite.Format(file.Bytes())))
}

// BlockSets reports whether the target block of p has a task block with an argument.
func (p Policy) BlockSets(t Task, argument string) bool {
	return p.BlockHasLine(Change{Task: t.Name, Setting: argument})
}

// BlockHasLine reports whether the target block of p already has the line that a change writes, with any value.
func (p Policy) BlockHasLine(change Change) bool {
	b := p.targetBlock
	if t, ok := p.task(change.Task); ok && b != nil {
		b = b.find("task", t.Plugin, t.Name)
	}
	name := change.Setting
	if kind, argument, isNested := strings.Cut(name, "."); isNested && b != nil {
		b = b.find(kind)
		name = argument
	}
	return b != nil && b.has(name)
}

// BlockHasComments reports whether the target block of p may have comments, which [Configuration.TargetBlock] omits.
func (p Policy) BlockHasComments() bool {
	return p.targetBlock != nil && commentStart.MatchString(p.targetBlock.body)
}

var commentStart = lazyregexp.New(`(?:^|\s)(?:#|//|/\*)`)

// SetsModePlan reports whether a task stays in mode plan if its policy or target block sets apply.
func (p Policy) SetsModePlan(t Task) bool {
	written := p.written.find("task", t.Plugin, t.Name)
	return p.ModeOf(t) == Plan && (p.BlockSets(t, "mode") || written != nil && modeOf(written, Apply) == Plan)
}

// Setting returns the value that a setting has for a task of p, in the syntax of a policy file.
// setting is as in [Change]. The result is "" if there is neither a value nor a known default.
func (c *Configuration) Setting(p Policy, t Task, setting string) string {
	if value, ok := p.properties(t)[strings.Replace(setting, ".", " ", 1)]; ok {
		return value
	}
	field, _ := declaredBlock("task").field(setting)
	if name, ok := strings.CutPrefix(setting, "config."); ok {
		field, _ = c.checks.Plugins[t.Plugin].Field(name)
	}
	switch {
	case field.Default != nil:
		return FormatValue(field.Kind, field.Default)
	case field.Kind == schema.Duration:
		return `"0s"`
	case field.Kind == schema.Bool:
		return "false"
	case setting == "directories":
		return "[]"
	}
	return ""
}
