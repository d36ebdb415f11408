package policies

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// loadExtension loads a policy named "mine" that extends base. extends is on line 2, and
// body starts on line 3.
func loadExtension(t *testing.T, checks Checks, base, body string) (Policy, *Configuration) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "mine.hcl")
	text := fmt.Sprintf("policy \"mine\" {\nextends = %q\n%s\n}\n", base, body)
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	c, err := Load(checks, file)
	if err != nil {
		t.Fatal(err)
	}
	p, _ := c.Policy("mine")
	return p, c
}

// bundledChecks returns checks without plugin schemas: the fake ones lack settings that
// the bundled policies use.
func bundledChecks() Checks { return Checks{Allow: testChecks().Allow, Traits: testChecks().Traits} }

func TestExtendsWithoutOverrides(t *testing.T) {
	for _, base := range Bundled(bundledChecks()) {
		p, _ := loadExtension(t, bundledChecks(), base.Name, "")
		if Digest(p) != Digest(base) || p.Description != base.Description || p.Bundled || p.Extends != base.Name {
			t.Errorf("%s: differences %q, description %q, bundled %v, extends %q", base.Name, diffVariants(base, p), p.Description, p.Bundled, p.Extends)
		}
		// The overrides of targets, mode and schedule rely on these.
		for _, task := range base.Tasks {
			for _, pattern := range task.Targets {
				if !slices.Contains(platformNames, strings.TrimSuffix(pattern, "/*")) {
					t.Errorf("%s/%s: pattern %q is not platform/*", base.Name, task.Name, pattern)
				}
			}
			if s := base.ScheduleOf(task); s.Mode != base.Schedule.Mode || s.Timezone != base.Schedule.Timezone ||
				s.Timeout != base.Schedule.Timeout || s.Retries != base.Schedule.Retries {
				t.Errorf("%s/%s: mode, time zone, timeout or retries differs from the policy's", base.Name, task.Name)
			}
		}
	}
}

func TestExtendsOverrides(t *testing.T) {
	schedule := func(p Policy, t Task) string {
		s := p.ScheduleOf(t)
		return fmt.Sprintf("%s %s %s", s.Cron, s.Timezone, s.Mode)
	}
	schedules := func(nightly, hourly string) map[string]string {
		return map[string]string{"receivers": nightly, "extents": nightly, "archives": nightly, "diagnostics": nightly, "structures": hourly, "data-sets": hourly}
	}
	targets := func(_ Policy, t Task) string { return strings.Join(t.Targets, " ") }
	store := func(_ Policy, t Task) string { return t.Store }
	tests := []struct {
		name, body string
		setting    func(Policy, Task) string
		want       map[string]string // by task name; those for files are optional
	}{
		{"retries and timeout", "schedule {\nretries = 5\ntimeout = \"30m\"\n}",
			func(p Policy, t Task) string { return fmt.Sprint(p.ScheduleOf(t).Retries, p.ScheduleOf(t).Timeout) }, schedules("5 30m0s", "5 30m0s")},
		{"mode", `mode = "apply"`, schedule, schedules("0 2 * * * UTC apply", "0 * * * * UTC apply")},
		{"cron", `schedule { cron = "30 4 * * 6" }`, schedule, schedules("30 4 * * 6 UTC plan", "0 * * * * UTC plan")},
		{"mode and zone", "mode = \"apply\"\nschedule { timezone = \"Asia/Tokyo\" }", schedule,
			schedules("0 2 * * * Asia/Tokyo apply", "0 * * * * Asia/Tokyo apply")},
		{"task mode", "mode = \"apply\"\ntargets = [\"*m*/A\"]\ntask \"archive\" \"extents\" { mode = \"plan\" }", schedule,
			map[string]string{"receivers": "0 2 * * * UTC apply", "extents": "0 2 * * * UTC plan"}},
		{"task schedule", "targets = [\"*m*/A\"]\ntask \"archive\" \"extents\" {\nmode = \"apply\"\nschedule { timezone = \"Asia/Tokyo\" }\n}", schedule,
			map[string]string{"receivers": "0 2 * * * UTC plan", "extents": "0 2 * * * Asia/Tokyo apply"}},
		{"disabled task", "targets = [\"*m*/A\"]\ntask \"archive\" \"extents\" { enabled = false }", targets, map[string]string{"receivers": "ibmi/A"}},
		{"one platform", `targets = ["ibmi/ORD*", "ibmi/PAY"]`, targets, map[string]string{"receivers": "ibmi/ORD* ibmi/PAY", "diagnostics": "ibmi/ORD* ibmi/PAY"}},
		{"platform wildcard", `targets = ["*m*/A"]`, targets, map[string]string{"receivers": "ibmi/A", "extents": "multiplatforms/A"}},
		{"no platform", `targets = ["Q*", "*/Q*", "multiplatforms/PAY"]`, targets, map[string]string{
			"receivers": "ibmi/Q*", "extents": "multiplatforms/Q* multiplatforms/PAY", "structures": "zos/Q*", "data-sets": "zos/Q*", "archives": "zos/Q*"}},
		{"task", `task "archive" "extents" { store = "tape" }`, store, map[string]string{"receivers": "", "extents": "tape", "structures": "", "data-sets": "", "archives": ""}},
		{"added task", "targets = [\"ibmi/A\"]\ntask \"cfbackup\" \"more\" { targets = [\"zos/B\"] }", targets, map[string]string{"receivers": "ibmi/A", "more": "zos/B"}},
		{"store", `store = "tape"`, store, map[string]string{"receivers": "tape", "configuration": "tape", "extents": "tape", "structures": "", "data-sets": "", "archives": ""}},
	}
	original := Digest(Bundled(bundledChecks())[0])
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			p, c := loadExtension(t, bundledChecks(), "conservative", test.body)
			got := map[string]string{}
			for _, task := range p.Tasks {
				if _, isListed := test.want[task.Name]; isListed || !task.IsForFiles() {
					got[task.Name] = test.setting(p, task)
				}
			}
			if diff := cmp.Diff(test.want, got); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
			if Digest(p) == original {
				t.Error("the digest ignores the override")
			}
			if base, _ := c.Policy("conservative"); Digest(base) != original {
				t.Error("the override changed the bundled policy")
			}
		})
	}
}

func TestExtendsPrune(t *testing.T) {
	const stores = "\n}\nstore \"vault\" { kind = \"external\" }\nstore \"tape\" {\nkind = \"external\""
	for body, want := range map[string][]string{
		``:               {"vault apply"},
		`store = "tape"`: {"tape apply"},
		`task "archive" "extents" { store = "tape" }`: {"tape apply", "vault apply"},
		`store_task "prune" { mode = "plan" }`:        {"vault plan"},
		`store_task "prune" { enabled = false }`:      nil,
		`targets = ["zos/*"]`:                         nil,
	} {
		p, _ := loadExtension(t, bundledChecks(), "fast-startup", "mode = \"apply\"\n"+body+stores)
		got := mapSlice(p.StoreTasks, func(s StoreTask) string { return s.Store + " " + string(s.Schedule.Mode) })
		if !slices.Equal(got, want) {
			t.Errorf("%s: prunes %q, want %q", body, got, want)
		}
	}
}

func TestExtendsWarnings(t *testing.T) {
	checks := bundledChecks()
	checks.Cron = func(expression, zone string) (string, error) {
		if expression == "0 2 * * *" && zone == "Europe/Berlin" {
			return "02:00 is skipped in spring", nil
		}
		return "", nil
	}
	const site = "}\nqueue_manager \"QM1\" {\nplatform = \"multiplatforms\"\nconnection \"local\" {}"
	for body, want := range map[string]string{
		`schedule { retries = 5 }`:                "",
		`schedule { cron = "0 3 * * *" }`:         "3:1: warning: no timezone",
		`schedule { timezone = "Europe/Berlin" }`: `2:11: warning: suspicious schedule: 02:00 is skipped in spring (cron = "0 2 * * *")`,
		"targets = [\"QM1\"]\n" + site:            "",
		"targets = [\"QM2*\"]\n" + site:           `3:12: warning: no such target: "QM2*"`,
	} {
		_, c := loadExtension(t, checks, "conservative", body)
		if got := c.Warnings; (want == "") != (len(got) == 0) || len(got) > 1 || want != "" && !strings.Contains(got[0].String(), want) {
			t.Errorf("%s: warnings %q, want %q", body, []Diagnostic(got), want)
		}
	}
}

// A problem with an inherited setting is reported in the user's file.
func TestExtendsPositions(t *testing.T) {
	p, _ := loadExtension(t, bundledChecks(), "conservative", "store = \"tape\"\nmode = \"apply\"")
	for _, test := range []struct {
		task int
		path string
		line int
	}{{0, "store", 3}, {0, "strategy", 2}, {2, "interval", 2}, {2, "", 2}} {
		task := p.Tasks[test.task]
		d := LocateDiagnostics(task, []PluginDiagnostic{{Path: test.path, Text: "wrong"}})[0]
		if d.File != p.At.File || d.Line != test.line || !strings.Contains(d.Detail, "mqhk policy show conservative --source") {
			t.Errorf("%s of task %s: %s", test.path, task.Name, d)
		}
		if at := p.ScheduleOf(task).At; at.File != p.At.File {
			t.Errorf("schedule of task %s is at %s", task.Name, at)
		}
	}
}
