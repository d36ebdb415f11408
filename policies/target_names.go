package policies

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/mq"
)

// NameUse is the place in a policy where the name or pattern of a target is written.
type NameUse string

// The values of NameUse.
const (
	InTargets NameUse = "targets"
	InExclude NameUse = "exclude"
	AsLabel   NameUse = "a target block"
)

// targetName is a name or pattern as a policy has it.
type targetName struct {
	text string
	use  NameUse
	at   Position
	// isOptional is set for a wildcard in the targets of a task. Few sites have every platform.
	isOptional bool
}

// UnknownName is a name in a policy that is meant for a target, but matches none. It is probably
// mistyped, so the policy may treat that target in a way that its author did not want.
type UnknownName struct {
	Policy string
	Text   string
	Use    NameUse
	At     Position

	hint      string // what to write instead; may be empty
	isCertain bool   // the hint names the target that is meant
}

// StopsRemoval reports whether the policy could delete what its author meant to keep. A target that is
// missing from "targets" is only left alone.
func (n UnknownName) StopsRemoval() bool { return n.Use != InTargets }

// Matches reports whether n is the name or a pattern of a target.
func (n UnknownName) Matches(t mq.Target) bool { return t.Matches([]string{withPlatform(n.Text)}) }

// ExactName returns n without its platform. It returns false if n has a wildcard.
func (n UnknownName) ExactName() (string, bool) {
	name := withoutPlatform(n.Text)
	return name, !strings.Contains(name, "*")
}

// Diagnostic returns n as an error.
func (n UnknownName) Diagnostic() Diagnostic {
	return newDiagnostic(n.At, "no such target", fmt.Sprintf("%q matches no target. %s", n.Text, n.advice("Correct it.")))
}

// Advice says where and how to correct the name.
func (n UnknownName) Advice() string {
	return n.advice(fmt.Sprintf("Correct the name in %s.", n.At.withoutColumn()))
}

func (n UnknownName) advice(step string) string {
	if n.hint != "" {
		step += " " + asSentence(n.hint)
	}
	name, isExact := n.ExactName()
	if n.isCertain { // to declare the name would only hide the mistake
		return step
	}
	if !isExact {
		return step + " If its targets are on other hosts, list their names in the policy, as in elsewhere = [\"QM2\"]."
	}
	return fmt.Sprintf("%s If it is a target of another host, list it in the policy: elsewhere = [%q]. If it is gone for good, retire it.", step, name)
}

func asSentence(text string) string {
	text = strings.ToUpper(text[:1]) + text[1:]
	return text + unless(strings.HasSuffix(text, "?"), ".")
}

func withoutPlatform(pattern string) string {
	_, name, _ := strings.Cut(withPlatform(pattern), "/")
	return name
}

// readTargetNames returns the valid names and patterns that are written in a policy or notify block.
func readTargetNames(policy *block) (names []targetName) {
	for _, b := range append([]*block{policy}, policy.all("task")...) {
		if b != policy && !b.isEnabled() {
			continue
		}
		for _, use := range []NameUse{InTargets, InExclude} {
			for _, v := range b.args[string(use)].value.list {
				isOptional := b != policy && use == InTargets && strings.Contains(withoutPlatform(v.text), "*")
				if checkOverridePattern(v.text) == "" {
					names = append(names, targetName{text: v.text, use: use, at: v.at, isOptional: isOptional})
				}
			}
		}
	}
	for _, b := range policy.all("target") {
		names = append(names, targetName{text: b.labels[0], use: AsLabel, at: b.labelsAt[0]})
	}
	return names
}

// readElsewhere returns the targets that a policy block declares for other hosts. A name without a
// platform stands for one target of each platform.
func (r *reader) readElsewhere(b *block) (targets []mq.Target) {
	if len(b.list("elsewhere")) == 0 {
		return nil
	}
	r.check(b, "elsewhere", "invalid target name", func(name string) string {
		if strings.Contains(name, "*") {
			return fmt.Sprintf("%q: list each name, because a wildcard would match a mistyped name too", name)
		}
		return checkOverridePattern(name)
	})
	for _, name := range b.list("elsewhere") {
		for _, platform := range platformNames {
			if t := (mq.Target{Name: withoutPlatform(name), Platform: mq.Platform(platform)}); t.Matches([]string{withPlatform(name)}) {
				targets = append(targets, t)
			}
		}
	}
	return targets
}

// Excludes reports whether p has the exact name of a target in "exclude".
func (p Policy) Excludes(target mq.Target) bool {
	return slices.ContainsFunc(p.names, func(n targetName) bool {
		return n.use == InExclude && (n.text == target.Name || n.text == target.String())
	})
}

// LeavesAlone reports whether an operator has decided that no policy of a list manages a target: no
// task matches it, and a policy excludes it by name. A wildcard could match it by accident.
func LeavesAlone(list []Policy, target mq.Target) bool {
	isManaged := func(p Policy) bool {
		return slices.ContainsFunc(p.Tasks, func(t Task) bool { return t.Matches(target) })
	}
	return slices.ContainsFunc(list, func(p Policy) bool { return p.Excludes(target) }) && !slices.ContainsFunc(list, isManaged)
}

// UnknownNames returns the unknown names of the policies. A name is known if it matches a configured
// target, one of others, or one that its policy lists in "elsewhere". Without any target, as in a lone
// policy file, no name is unknown.
func (c *Configuration) UnknownNames(list []Policy, others ...mq.Target) (unknown []UnknownName) {
	targets := append(c.connectedTargets(), others...)
	if len(targets) == 0 {
		return nil
	}
	for _, p := range list {
		if p.Target != "" { // the first variant answers for all
			continue
		}
		known := slices.Concat(targets, p.elsewhere)
		for _, name := range unmatchedNames(p.names, known) {
			if name.isMeantFor(known) {
				n := UnknownName{Policy: p.Name, Text: name.text, Use: name.use, At: name.at}
				n.hint, n.isCertain = c.hintFor(name, known)
				unknown = append(unknown, n)
			}
		}
	}
	return unknown
}

// connectedTargets leaves out the groups whose members are the targets.
func (c *Configuration) connectedTargets() (targets []mq.Target) {
	for _, t := range c.Targets {
		if t.Connection != nil {
			targets = append(targets, t.Target)
		}
	}
	return targets
}

func unmatchedNames(names []targetName, known []mq.Target) []targetName {
	isExact := map[string]bool{} // a site can have a block for each of thousands of targets
	for _, t := range known {
		isExact[t.Name] = true
		isExact[t.String()] = true
	}
	return slices.DeleteFunc(slices.Clone(names), func(n targetName) bool {
		return isExact[n.text] || slices.ContainsFunc(known, UnknownName{Text: n.text}.Matches)
	})
}

// isMeantFor reports whether a name that matches none of the targets was meant to match one. A wildcard
// may be for targets that do not exist yet, unless it matches in another letter case.
func (n targetName) isMeantFor(targets []mq.Target) bool {
	_, differsInCase := n.inOtherCase(targets)
	return differsInCase || !strings.Contains(withoutPlatform(n.text), "*")
}

// inOtherCase returns a target that n matches if letter case is ignored.
func (n targetName) inOtherCase(targets []mq.Target) (mq.Target, bool) {
	lower := UnknownName{Text: strings.ToLower(n.text)}
	return findFirst(targets, func(t mq.Target) bool {
		t.Name = strings.ToLower(t.Name)
		return lower.Matches(t)
	})
}

// hintFor says which target a name seems to mean.
func (c *Configuration) hintFor(n targetName, known []mq.Target) (hint string, isCertain bool) {
	name := withoutPlatform(n.text)
	other, differsInCase := n.inOtherCase(known)
	if differsInCase && strings.Contains(name, "*") {
		return fmt.Sprintf("letter case matters, so it does not match %s", other.Name), true
	}
	isName := func(other string) bool { return strings.EqualFold(other, name) }
	var labels []string
	for _, t := range c.Targets {
		switch {
		case t.Connection == nil && isName(t.Name):
			return "the group has no connection, so its members are the targets: " + strings.Join(t.Members, ", "), true
		case t.Connection != nil && slices.ContainsFunc(t.Members, isName):
			return fmt.Sprintf("it is a member of a queue-sharing group, and tasks run on the group: write %q", t.Name), true
		case t.Manager != "" && isName(t.Manager):
			labels = append(labels, t.Name)
		}
	}
	if len(labels) > 0 {
		return "write the labels of that queue manager's targets: " + strings.Join(labels, ", "), true
	}
	return n.suggestion(known), differsInCase
}

func (n targetName) suggestion(known []mq.Target) string {
	names := mapSlice(known, func(t mq.Target) string { return t.Name })
	if strings.Contains(n.text, "/") {
		names = mapSlice(known, mq.Target.String)
	}
	return suggest(n.text, slices.Compact(slices.Sorted(slices.Values(names))))
}

// checkTargetNames warns of a target block without effect, and of a pattern that matches no target but
// is not an [UnknownName].
func (c *Configuration) checkTargetNames(p Policy) (diags Diagnostics) {
	if p.Target != "" {
		if target, ok := c.Target(p.Target); ok && target.Connection != nil {
			return p.checkTasksOn(target.Target)
		}
		return nil
	}
	targets := c.connectedTargets()
	if len(targets) == 0 {
		return nil
	}
	known := slices.Concat(targets, p.elsewhere)
	for _, name := range unmatchedNames(p.names, known) {
		if !name.isOptional && !name.isMeantFor(known) {
			diags.warn(name.at, "no such target", "%q; %s", name.text, name.suggestion(known))
		}
	}
	return diags
}

// checkChannelTargets warns of a pattern in a notify block that matches no target.
func (r *reader) checkChannelTargets() {
	targets := r.config.connectedTargets()
	for _, b := range r.config.blocks {
		if b.Name != "notify" || len(targets) == 0 {
			continue
		}
		for _, name := range unmatchedNames(readTargetNames(b), targets) {
			r.diags.warn(name.at, "no such target", "%q; %s", name.text, name.suggestion(targets))
		}
	}
}
