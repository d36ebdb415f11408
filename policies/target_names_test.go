package policies

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// slipsOf returns name in another letter case, and with each character left out, doubled or swapped.
func slipsOf(name string) []string {
	slips := []string{strings.ToLower(name), strings.ToLower(name[:2]) + "*"}
	for i := range len(name) {
		slips = append(slips, name[:i]+name[i+1:], name[:i+1]+name[i:], name[:i]+strings.ToLower(name[i:i+1])+name[i+1:])
		if i > 0 {
			slips = append(slips, name[:i-1]+name[i:i+1]+name[i-1:i]+name[i+1:])
		}
	}
	return slices.DeleteFunc(slips, func(slip string) bool { return slip == name })
}

// Whether a name has reached its target is judged by the settings that the target gets.
func TestNameIsUnknownExactlyIfItMissesItsTarget(t *testing.T) {
	const site = `
queue_manager "PAY1" {
  platform = "multiplatforms"
  connection "local" {}
}
policy "p" {
  extends = "conservative"
  %s
}`
	isLeftOut := func(task Task, target Target) bool { return !task.Matches(target.Target) }
	places := []struct {
		text         string
		hasReached   func(Task, Target) bool
		stopsRemoval bool
	}{
		{`exclude = [%q]`, isLeftOut, true},
		{`exclude = ["multiplatforms/%s"]`, isLeftOut, true},
		{`exclude = ["*/%s"]`, isLeftOut, true},
		{`task "archive" "extents" { exclude = [%q] }`, isLeftOut, true},
		{`target %q { recovery_window = "16d" }`, func(task Task, _ Target) bool { return task.RecoveryWindow > 0 }, true},
		{`targets = [%q]`, func(task Task, target Target) bool { return task.Matches(target.Target) }, false},
		{`task "archive" "extents" { targets = ["multiplatforms/%s"] }`, func(task Task, target Target) bool { return task.Matches(target.Target) }, false},
	}
	for _, place := range places {
		for _, name := range append(slipsOf("PAY1"), "PAY1", "PA*") {
			if strings.HasPrefix(place.text, "target ") && strings.Contains(name, "*") {
				continue
			}
			line := fmt.Sprintf(place.text, name)
			c, err := loadTextWith(t, Checks{Allow: map[string]Capabilities{"archive": Actions(AllowDelete)}}, fmt.Sprintf(site, line))
			if err != nil {
				t.Fatalf("%s: %v", line, err)
			}
			variants, _ := c.Find("p")
			task, _ := For(variants, "PAY1")[0].task("extents")
			unknown := c.UnknownNames(c.Policies)
			if hasReached := place.hasReached(task, c.Targets[0]); hasReached != (len(unknown) == 0) {
				t.Errorf("%s: has reached the target: %t; unknown names: %v", line, hasReached, unknown)
			}
			if len(unknown) > 0 && unknown[0].StopsRemoval() != place.stopsRemoval {
				t.Errorf("%s: stops removal: %t", line, !place.stopsRemoval)
			}
		}
	}
}

func TestHintsForLabelsThatAreNoTargets(t *testing.T) {
	c, err := loadTextWith(t, Checks{}, `
queue_manager "QM1-0" {
  name     = "QM1"
  platform = "multiplatforms"
  connection "local" {}
}
sharing_group "QSG1" {
  members = ["QM01"]
  connection "sim" {}
}
sharing_group "QSG2" { members = ["QM02"] }
queue_manager "QM02" {
  platform = "zos"
  connection "sim" {}
}
policy "p" {
  extends = "conservative"
  target "QM1" {}
  target "QM01" {}
  target "QSG2" {}
}`)
	if err != nil {
		t.Fatal(err)
	}
	want := []string{"targets: QM1-0.", `write "QSG1".`, "its members are the targets: QM02."}
	isAdvised := func(n UnknownName, advice string) bool { return strings.Contains(n.Advice(), advice) }
	if got := c.UnknownNames(c.Policies); !slices.EqualFunc(got, want, isAdvised) {
		t.Errorf("got %q, want %q", mapSlice(got, UnknownName.Advice), want)
	}
}
