package policies

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/recovery"
)

// siteConservative is a user-defined policy with the same name as one of the bundled
// policies, which are built into mqhk.
const siteConservative = `policy "conservative" {
  task "journal" "receivers" {
    targets  = ["ibmi/*"]
    strategy = "conservative"
    margin   = 7
  }
}
`

// Find accepts policy names and file paths, and returns each policy once. A user-defined
// policy replaces the bundled policy of the same name.
func TestFind(t *testing.T) {
	dir := t.TempDir()
	siteFile, externalFile := filepath.Join(dir, "own.hcl"), filepath.Join(t.TempDir(), "other.hcl")
	policyAndStore := siteConservative + `store "vault" {
  kind = "external"
}
`
	for path, text := range map[string]string{siteFile: policyAndStore, externalFile: strings.Replace(siteConservative, `"conservative" {`, `"other" {`, 1)} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	c, err := Load(testChecks(), dir)
	if err != nil {
		t.Fatal(err)
	}
	found, err := c.Find("aggressive", "conservative", "conservative", externalFile, siteFile)
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, p := range found {
		names = append(names, p.Name)
	}
	if !slices.Equal(names, []string{"aggressive", "conservative", "other"}) {
		t.Errorf("Find returned %v, want aggressive, conservative and other", names)
	}
	// The user-defined "conservative" takes the place of the bundled one.
	aggressive, conservative := found[0], found[1]
	if conservative.Bundled || conservative.Tasks[0].Margin != 7 || !aggressive.Bundled {
		t.Errorf("conservative comes from %s and aggressive from %s; want the site's file and the bundled policy", conservative.At, aggressive.At)
	}
}

// Find rejects unknown names and missing files. It also rejects a file that defines a
// store, unless the file is part of the configuration.
func TestFindErrors(t *testing.T) {
	path := filepath.Join(t.TempDir(), "p.hcl")
	if err := os.WriteFile(path, []byte("store \"s\" {\n  kind = \"external\"\n}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	c := loadValid(t)
	for arg, wantMessage := range map[string]string{
		"conservativ":      `unknown policy "conservativ"; did you mean "conservative"?`,
		"nothing like it":  "expected one of aggressive, conservative, fast-startup, orders, structures, unscheduled",
		"./absent.hcl":     "policy file ./absent.hcl",
		path:               "store in a policy file",
		"testdata/valid/x": "cannot read file",
	} {
		if _, err := c.Find(arg); err == nil || !strings.Contains(err.Error(), wantMessage) {
			t.Errorf("Find(%s): %v, want %q", arg, err, wantMessage)
		}
	}
	if _, err := c.Find("x"); !strings.Contains(fmt.Sprint(err), "unknown policy") {
		t.Errorf("Find(x): %v, want unknown policy", err)
	}
	var diags Diagnostics
	if _, err := c.Find(path); !errors.As(err, &diags) {
		t.Errorf("Find(%s): %v, want Diagnostics", path, err)
	}
}

// TestBundled checks the tasks of each bundled policy, and that all are in plan mode,
// which changes nothing. The conservative policy deletes extents that have no saved copy:
// it has no store to copy them to, and a site's regular backups do not include extents.
func TestBundled(t *testing.T) {
	type task struct {
		plugin, name, target string
		store                string
		// what happens to a segment that has no saved copy
		unsaved recovery.Unsaved
	}
	receivers := func(store string, unsaved recovery.Unsaved) task {
		return task{"journal", "receivers", "ibmi/*", store, unsaved}
	}
	extents := func(store string, unsaved recovery.Unsaved) task {
		return task{"archive", "extents", "multiplatforms/*", store, unsaved}
	}
	structures := task{"cfbackup", "structures", "zos/*", "", recovery.DeferUnsaved}
	dataSets := task{"smdsexpand", "data-sets", "zos/*", "", recovery.DeferUnsaved}
	archives := task{"archive", "archives", "zos/*", "", recovery.DeleteUnsaved}
	want := []struct {
		name  string
		tasks []task
	}{
		{"conservative", []task{receivers("", recovery.DeleteUnsaved), extents("", recovery.DeleteUnsaved), structures, dataSets, archives}},
		{"fast-startup", []task{receivers("vault", recovery.SaveUnsaved), extents("vault", recovery.SaveUnsaved), structures, dataSets, archives}},
		{"aggressive", []task{receivers("vault", recovery.SaveUnsaved), extents("vault", recovery.SaveUnsaved), structures, dataSets, archives}},
	}
	bundled := Bundled(bundledChecks())
	if len(bundled) != len(want) {
		t.Fatalf("got %d bundled policies, want 3", len(bundled))
	}
	for i, w := range want {
		p, store := bundled[i], w.tasks[0].store
		w.tasks = append(w.tasks, task{"diagnostics", "diagnostics", "ibmi/* multiplatforms/*", store, recovery.DeferUnsaved},
			task{"configbackup", "configuration", "multiplatforms/*", store, recovery.DeferUnsaved})
		if p.Name != w.name || !p.Bundled || len(p.Tasks) != len(w.tasks) || p.Schedule.Mode != Plan {
			t.Fatalf("bundled policy %d is %q, mode %s, %d tasks", i, p.Name, p.Schedule.Mode, len(p.Tasks))
		}
		for j, got := range p.Tasks {
			rule, strategy := got.RetentionRule(), w.name
			if w.name == "aggressive" && got.Name == "extents" {
				strategy = "fast-startup"
			}
			if actual := (task{got.Plugin, got.Name, strings.Join(got.Targets, " "), got.Store, rule.Unsaved}); actual != w.tasks[j] ||
				(rule.Strategy.String() == strategy) != got.UsesStrategy() || rule.MaxPercent != 0 || rule.TrustErrorLog {
				t.Errorf("%s: %+v, want %+v", w.name, got, w.tasks[j])
			}
			// Tasks for logs and files use the policy's schedule; the others have their own.
			isNightly := got.UsesStrategy() || got.IsForFiles()
			usesPolicySchedule := got.Schedule == nil
			if rule.MaxDeletes != 0 || usesPolicySchedule != isNightly || p.ScheduleOf(got).Mode != Plan {
				t.Errorf("%s: %s deletes %d at most, schedule %v", w.name, got.Name, rule.MaxDeletes, got.Schedule)
			}
		}
		if text, ok := BundledSource(w.name); !ok || !strings.Contains(text, "policy \""+w.name+"\"") {
			t.Errorf("BundledSource(%s) does not return that policy; found: %v", w.name, ok)
		}
	}
}
