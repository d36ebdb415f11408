package policies

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/text/encoding/unicode"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

// Load reads the schedule and the first task of the policy in testdata/valid/orders.hcl.
func TestLoadPolicy(t *testing.T) {
	p, ok := loadValid(t).Policy("orders")
	if !ok || p.Bundled || p.Description != "Keep what a restart needs, and ${nothing} else." {
		t.Fatalf("policy orders: %v, %q", ok, p.Description)
	}
	got := *p.Schedule
	got.At = Position{}
	want := Schedule{Cron: "30 1 * * 6", Timezone: "Europe/Berlin", Mode: Apply, CatchUpWithin: 36 * time.Hour,
		Jitter: 5 * time.Minute, Timeout: 90 * time.Minute, Retries: defaultRetries}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("schedule %+v, want %+v", got, want)
	}
	task := p.Tasks[0]
	if task.Plugin != "journal" || task.Name != "receivers" || task.Store != "vault" || filepath.ToSlash(task.At.String()) != "testdata/valid/orders.hcl:18:18" {
		t.Errorf("task %q %q, store %q, at %s", task.Plugin, task.Name, task.Store, task.At)
	}
	rule := recovery.RetentionRule{Strategy: recovery.FastStartup, Margin: 2, KeepNewest: 3, RecoveryWindow: 7 * 24 * time.Hour, HasStore: true,
		Unsaved: recovery.DeleteUnsaved, MaxDeletes: 100, MaxPercent: 50, Store: "vault"}
	if diff := cmp.Diff(rule, task.RetentionRule()); diff != "" {
		t.Errorf("retention rule (-want +got):\n%s", diff)
	}
}

// Absent arguments get defaults, and a task's schedule inherits them from the policy's.
func TestLoadDefaults(t *testing.T) {
	c := loadValid(t)
	p, _ := c.Policy("orders")
	manual := p.Tasks[1]
	if s := p.ScheduleOf(manual); s.Mode != Apply || s.Timeout != 90*time.Minute || s.Jitter != 0 || s.CatchUpWithin != 0 {
		t.Errorf("task schedule %+v", s)
	}
	if diff := cmp.Diff(recovery.RetentionRule{Strategy: recovery.Conservative}, manual.RetentionRule()); diff != "" {
		t.Errorf("retention rule (-want +got):\n%s", diff)
	}
	unscheduled, _ := c.Policy("unscheduled")
	if unscheduled.ScheduleOf(unscheduled.Tasks[0]) != nil {
		t.Error("unscheduled policy has a schedule")
	}
}

// Load reads the queue managers, the queue-sharing group and the stores in
// testdata/valid.
func TestLoadTargetsAndStores(t *testing.T) {
	c := loadValid(t)
	orders, _ := c.Target("ORDERS")
	want := mq.Target{Name: "ORDERS", Platform: mq.IBMi, Library: "QMORDERS", Zone: "Europe/Berlin"}
	if diff := cmp.Diff(want, orders.Target); diff != "" {
		t.Errorf("target (-want +got):\n%s", diff)
	}
	s := orders.Connection.Settings
	if orders.Connection.Kind != "ssh" || s.Get("port") != int64(22) || s.Get("strict") != true || s.Get("nothing") != nil ||
		!slices.Equal(s.Get("ciphers").([]string), []string{"aes256-ctr", "aes128-ctr"}) {
		t.Errorf("connection %s: %v", orders.Connection.Kind, s)
	}
	group, _ := c.Target("QSG1")
	if !group.Group || group.Backup != "QMBK" || !slices.Equal(group.Members, []string{"QMA1", "QMBK"}) {
		t.Errorf("group %+v", group.Target)
	}
	vault, _ := c.Store("vault")
	if vault.Kind != "directory" || vault.Path != filepath.Join("testdata", "valid", "vault") || !vault.SameFilesystem {
		t.Errorf("store %+v", vault)
	}
	if tape, _ := c.Store("tape"); tape.Settings.Get("label") != "BRMS" {
		t.Errorf("store tape has settings %v", tape.Settings)
	}
	p, _ := c.Policy("orders")
	if targets := c.TargetsOf(p.Tasks[0]); len(targets) != 1 || targets[0].Name != "ORDERS" {
		t.Errorf("targets of the task: %v", targets)
	}
	if all := c.TargetsOf(p.Tasks[1]); len(all) != len(c.Targets) {
		t.Errorf("*/* matches %d of %d targets", len(all), len(c.Targets))
	}
}

// An empty directory is valid and yields the three policies that are bundled with mqhk.
func TestLoadEmpty(t *testing.T) {
	c, err := Load(Checks{}, t.TempDir())
	if err != nil || len(c.Policies) != 3 {
		t.Fatalf("Load of an empty directory: %d policies, %v", len(c.Policies), err)
	}
	if c, err = Load(Checks{}); err != nil || len(c.Policies) != 3 {
		t.Fatalf("Load without paths: %d policies, %v", len(c.Policies), err)
	}
}

// Load reports a diagnostic for a file that is missing, a directory, not UTF-8, too large
// or nested too deeply.
func TestLoadUnreadable(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	inner := filepath.Join(dir, "d")
	if err := os.MkdirAll(filepath.Join(inner, "sub.hcl"), 0o700); err != nil {
		t.Fatal(err)
	}
	tests := []struct{ path, want string }{
		{filepath.Join(dir, "absent"), "absent: cannot read file"},
		{inner, "sub.hcl is not a regular file"},
		{write("utf16.hcl", "#\x00\n\x00"), "utf16.hcl:1:1: this file is not UTF-8"},
		{write("mac.hcl", "# x\rpolicy \"p\" {}\r"), "mac.hcl:1:1: the lines of this file end with CR"},
		{write("latin1.hcl", "# x\n  # caf\xe9"), "latin1.hcl:2:1: this file is not UTF-8"},
		{write("large.hcl", strings.Repeat("#", maxFileSize+1)), "more than 1048576 bytes"},
		{write("deep.hcl", "a = "+strings.Repeat("[", 100000)), "deep.hcl:1:37: nested too deeply"},
		{write("bangs.hcl", "a = "+strings.Repeat("!", 100000)), "nested too deeply"},
		{write("directives.hcl", `a = "`+strings.Repeat("%{if a}", 10000)), "nested too deeply"},
		{write("closed.hcl", strings.Repeat("}", 1000)+strings.Repeat("(", 1000)), "nested too deeply"},
	}
	for _, test := range tests {
		_, err := Load(Checks{}, test.path)
		var diags Diagnostics
		if !errors.As(err, &diags) || !strings.Contains(err.Error(), test.want) {
			t.Errorf("Load(%s) = %v, want %q", test.path, err, test.want)
		}
	}
}

// A byte order mark (BOM), UTF-16 and CRLF line endings do not change a policy's digest.
func TestLoadIgnoresBOMAndCRLF(t *testing.T) {
	text, err := os.ReadFile("testdata/valid/orders.hcl")
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("MQHK_TEST_PASSWORD", testSecret)
	digests := map[string]bool{}
	unix := string(text) + `store "vault" { kind = "external" }`
	windows := strings.ReplaceAll(unix, "\n", "\r\n")
	utf16, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(windows)
	if err != nil {
		t.Fatal(err)
	}
	for _, variant := range []string{unix, "\ufeff" + unix, windows, "\ufeff" + windows, utf16} {
		path := filepath.Join(t.TempDir(), "orders.hcl")
		if err := os.WriteFile(path, []byte(variant), 0o600); err != nil {
			t.Fatal(err)
		}
		c, err := Load(testChecks(), path)
		if err != nil {
			t.Fatal(err)
		}
		p, _ := c.Policy("orders")
		digests[Digest(p)] = true
	}
	if len(digests) != 1 {
		t.Errorf("one policy has %d digests", len(digests))
	}
}

// A missing time zone, a suspicious cron expression and a misspelled target name are
// warnings, not errors.
func TestLoadWarnings(t *testing.T) {
	path := filepath.Join(t.TempDir(), "w.hcl")
	text := `policy "w" {
  schedule {
    cron = "0 3 13 * 5"
  }
  task "journal" "receivers" {
    targets  = ["ibmi/ORDERS"]
    strategy = "conservative"
    store    = "nowhere" # no store is defined: the caller reports it
  }
}
queue_manager "ORDERS" {
  platform = "ibmi"
  connection "sim" {}
}
`
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	c, err := Load(testChecks(), path)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, d := range c.Warnings {
		got = append(got, strings.TrimPrefix(d.String(), path+":"))
	}
	want := []string{
		`2:3: warning: no timezone: using UTC; set timezone = "Area/City" or "UTC"`,
		`3:12: warning: suspicious schedule: the 13th OR a Friday (cron = "0 3 13 * 5")`,
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("warnings (-want +got):\n%s", diff)
	}
}

// For any input, Load returns a configuration or diagnostics that can be printed.
func FuzzLoad(f *testing.F) {
	for _, pattern := range []string{"testdata/valid/*.hcl", "testdata/invalid/*.hcl", "bundled/*.hcl"} {
		files, _ := filepath.Glob(pattern)
		for _, name := range files {
			text, err := os.ReadFile(name)
			if err != nil {
				f.Fatal(err)
			}
			f.Add(text)
		}
	}
	f.Add([]byte("\ufeffpolicy \"a\" {\r\n}\r\n"))
	f.Add([]byte("a = <<E\n${\"\n"))
	dir := f.TempDir()
	f.Fuzz(func(t *testing.T, text []byte) {
		path := filepath.Join(dir, "fuzz.hcl")
		if err := os.WriteFile(path, text, 0o600); err != nil {
			t.Fatal(err)
		}
		c, err := Load(testChecks(), path)
		if err == nil {
			for _, p := range Variants(c.Policies) {
				if Describe(p) == "" || len(Diff(p, p)) != 0 || len(Digest(p[0])) != 64 {
					t.Errorf("cannot describe policy %q", p[0].Name)
				}
			}
			return
		}
		var diags Diagnostics
		if !errors.As(err, &diags) || len(diags) == 0 {
			t.Fatalf("Load: %v, want diagnostics", err)
		}
		var b strings.Builder
		if err := diags.Write(&b, true); err != nil || b.Len() == 0 {
			t.Errorf("cannot print diagnostics: %v", err)
		}
	})
}

// Each file or directory in testdata/invalid marks its expected errors with "# ERROR:
// text" on the offending lines. No other errors may occur.
func TestInvalidFixtures(t *testing.T) {
	t.Setenv("MQHK_TEST_PASSWORD", testSecret)
	entries, err := os.ReadDir("testdata/invalid")
	if err != nil {
		t.Fatal(err)
	}
	for _, entry := range entries {
		t.Run(entry.Name(), func(t *testing.T) {
			path := filepath.Join("testdata/invalid", entry.Name())
			_, err := Load(testChecks(), path)
			var diags Diagnostics
			if !errors.As(err, &diags) {
				t.Fatalf("Load returned %v, want diagnostics", err)
			}
			if strings.Contains(fmt.Sprint(diags, err), testSecret) {
				t.Error("a secret is in the diagnostics")
			}
			checkErrors(t, expectedErrors(t, path), diags)
		})
	}
}
