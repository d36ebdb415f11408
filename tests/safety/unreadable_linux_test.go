package safety

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

const unreadablePolicy = `policy "site" {
  extends = "conservative"
  mode    = "apply"

  recovery_window = "0s"
  task "diagnostics" "diagnostics" {
    directories = [%q]
  }
}`

// What cannot be read is not taken for absent. Each file and directory of a site is made
// unreadable in turn, and the plan must never delete more than before.
func TestUnreadableFileNeverDeletesMore(t *testing.T) {
	testrun.Integration(t)
	if testrun.RepeatWithoutPrivileges(t) {
		return
	}
	for platform, site := range map[string]struct {
		flags, oldest string
		images        []string
	}{
		"ibmi":           {"--threshold 64KiB", "AMQA000000", []string{"sim", "cl", "QM1", "RCDMQMIMG OBJ(*ALL) OBJTYPE(*ALL) MQMNAME(QM1) DSPJRNDTA(*YES)"}},
		"multiplatforms": {"--pages 64", "S0000000.LOG", strings.Fields("sim control -- rcdmqimg -m QM1 -t all *")},
	} {
		t.Run(platform, func(t *testing.T) {
			home := t.TempDir()
			t.Chdir(home)
			run := func(line string) { harness.Run(t, strings.Fields(line)...) }
			run("sim init QM1 --no-sync --configure --config mqhk.d --platform " + platform + " " + site.flags)
			run("sim workload QM1 quiet")
			run("sim advance 24h")
			harness.Run(t, site.images...)

			// Only the qm.ini above it protects this file.
			trace := filepath.Join(home, "QM2", "queues", "AMQ1.0.TRC")
			harness.WriteFile(t, trace, "a queue")
			harness.WriteFile(t, "QM2/qm.ini", "")
			if err := os.Chtimes(trace, time.Time{}, time.Unix(1e9, 0)); err != nil {
				t.Fatal(err)
			}
			harness.WriteFile(t, "mqhk.d/policy.hcl", fmt.Sprintf(unreadablePolicy, filepath.Dir(trace)))

			// Only mqhk.json has this note.
			withoutNote := plannedDeletes(t)
			run("note replayed QM1 --state " + filepath.Join(t.TempDir(), "state") + " --segment " + site.oldest)
			permitted := plannedDeletes(t)
			if len(permitted) >= len(withoutNote) {
				t.Fatalf("the plan deletes %q with the note, and %q without", permitted, withoutNote)
			}

			err := filepath.Walk(".", func(path string, info fs.FileInfo, err error) error {
				if err != nil {
					return err
				}
				if err := os.Chmod(path, info.Mode()&^0o444); err != nil {
					return err
				}
				for _, object := range plannedDeletes(t) {
					if !slices.Contains(permitted, object) {
						t.Errorf("if %s is unreadable, the plan deletes %s", path, object)
					}
				}
				return os.Chmod(path, info.Mode())
			})
			if err != nil {
				t.Fatal(err)
			}
		})
	}
}

// plannedDeletes returns what a plan in the current directory deletes. The plan may fail.
func plannedDeletes(t *testing.T) (objects []string) {
	t.Helper()
	var out bytes.Buffer
	harness.Execute(strings.Fields("plan --config mqhk.d --state state --format json"), &out, io.Discard)
	var report record.Record
	if err := json.Unmarshal(out.Bytes(), &report); err != nil && out.Len() > 0 {
		t.Fatal(err)
	}
	for _, target := range report.Targets {
		for _, action := range target.Actions {
			if strings.HasPrefix(string(action.Kind), "delete") {
				objects = append(objects, action.Object)
			}
		}
	}
	return objects
}
