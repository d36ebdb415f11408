package recovery

import (
	"context"
	"encoding/json"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gofrs/flock"
	"github.com/rogpeppe/go-internal/testscript"

	"github.com/mqhk/mqhk/agent/history"
	"github.com/mqhk/mqhk/internal/testutil/pgtest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// upgradeSite is where the earlier versions made their sites. It cannot be elsewhere, because the path
// of the log is part of its incarnation.
const upgradeSite = "/tmp/mqhk-upgrade"

// upgradeScripts has the scripts for each archive in testdata/upgrade. A released version has written
// each archive, so none is ever changed or removed. Only the site of the previous version needs the script "plugins".
var upgradeScripts = map[string][]string{
	"site-0.1.0":       {"site", "reading", "adoption", "full_disk"},
	"site-0.1.0-long":  {"site", "reading"},
	"site-0.1.0-0.3.0": {"site", "reading", "checksums"},
	"site-0.2.0":       {"site", "reading", "unneeded"},
	"site-0.2.0-long":  {"site", "reading", "alarm"},
	"site-0.3.0":       {"site", "reading", "alarm", "unneeded"},
	"site-0.4.0":       {"site", "reading", "alarm", "window"},
	"site-0.5.0":       {"site", "reading", "alarm", "window"},
	"site-0.6.0":       {"site", "reading", "alarm", "window", "full_disk", "plugins"},
	"site-0.7.0":       {"site", "reading", "alarm", "window", "promises"},

	"postgresql-0.1.0": {"postgresql"},
	"postgresql-0.2.0": {"postgresql"},
	"postgresql-0.3.0": {"postgresql"},
	"postgresql-0.4.0": {"postgresql"},
	"postgresql-0.5.0": {"postgresql"},
	"postgresql-0.6.0": {"postgresql"},
	"postgresql-0.7.0": {"postgresql"},

	"transcripts-0.1.0": {"transcripts", "collector"},
	"transcripts-0.2.0": {"transcripts"},
	"transcripts-0.3.0": {"transcripts"},
	"transcripts-0.4.0": {"transcripts"},
	"transcripts-0.5.0": {"transcripts"},
	"transcripts-0.6.0": {"transcripts"},
	"transcripts-0.7.0": {"transcripts"},
}

// currentLedgers has the versions whose ledger needs no migration. The others meet the condition "migrates".
var currentLedgers = []string{"0.7.0"}

func TestUpgrade(t *testing.T) {
	testrun.Integration(t)
	lockUpgradeSite(t)
	fixtures, err := filepath.Abs("testdata/upgrade")
	if err != nil {
		t.Fatal(err)
	}
	archives, _ := filepath.Glob(filepath.Join(fixtures, "*.tar.gz")) // the pattern is valid
	if len(archives) != len(upgradeScripts) {
		t.Errorf("testdata/upgrade has %d archives, but upgradeScripts has %d", len(archives), len(upgradeScripts))
	}
	params := upgradeParams(t, fixtures)
	for _, name := range slices.Sorted(maps.Keys(upgradeScripts)) {
		t.Run(name, func(t *testing.T) {
			kind, version, _ := strings.Cut(name, "-")
			if kind == "postgresql" && !slices.Contains([]string{"0.1.0", "0.6.0", "0.7.0"}, version) {
				testrun.NightlyOnly(t, "the site of this version has the same migrations on SQLite")
			}
			withArchive := params
			for _, script := range upgradeScripts[name] {
				withArchive.Files = append(withArchive.Files, filepath.Join(fixtures, script+".txtar"))
			}
			withArchive.Condition = func(condition string) (bool, error) {
				if condition == "migrates" {
					return !slices.Contains(currentLedgers, version), nil
				}
				return params.Condition(condition)
			}
			// The long sites have more log before their hold.
			held := 3
			if strings.HasSuffix(name, "-long") {
				held = 8
			}
			withArchive.Setup = func(env *testscript.Env) error {
				env.Setenv("ARCHIVE", filepath.Join(fixtures, name+".tar.gz"))
				env.Setenv("HELD", "S000000"+strconv.Itoa(held)+".LOG")
				env.Setenv("BEFORE_HELD", "S000000"+strconv.Itoa(held-1)+".LOG")
				return params.Setup(env)
			}
			harness.RunScriptsWith(t, withArchive)
		})
	}
}

// lockUpgradeSite waits for the same test in another checkout. The lock is on the parent directory,
// because a lock file would stay, and another user could not open it.
func lockUpgradeSite(t *testing.T) {
	t.Helper()
	lock := flock.New(filepath.Dir(upgradeSite), flock.SetFlag(os.O_RDONLY))
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	if _, err := lock.TryLockContext(ctx, 100*time.Millisecond); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { lock.Close() })
}

func upgradeParams(t *testing.T, fixtures string) testscript.Params {
	t.Helper()
	goVariables := []string{"GOCACHE", "GOMODCACHE", "GOFLAGS", "CGO_ENABLED"}
	goValues, err := exec.Command("go", append([]string{"env"}, goVariables...)...).Output()
	if err != nil {
		t.Fatal(err)
	}
	server := sync.OnceValue(func() *pgtest.Server { return pgtest.Start(t) })

	params := harness.ScriptParams(t)
	params.Dir = ""
	params.Cmds["figures"] = cmdFigures
	// "loadledger FILE" loads a dump into a new schema, and sets $LEDGER to its URL.
	params.Cmds["loadledger"] = func(ts *testscript.TestScript, _ bool, args []string) {
		ts.Setenv("LEDGER", server().NewSchema(t))
		pgtest.Exec(t, ts.Getenv("LEDGER"), ts.ReadFile(args[0]))
	}
	// "sql STATEMENTS" runs them on $LEDGER.
	params.Cmds["sql"] = func(ts *testscript.TestScript, _ bool, args []string) { pgtest.Exec(t, ts.Getenv("LEDGER"), args[0]) }
	setup := params.Setup
	params.Setup = func(env *testscript.Env) error {
		if err := os.RemoveAll(upgradeSite); err != nil { // left by a killed test
			return err
		}
		if err := os.Mkdir(upgradeSite, 0o700); err != nil {
			return err
		}
		env.Defer(func() { os.RemoveAll(upgradeSite) })
		env.Setenv("SITE", upgradeSite)
		env.Setenv("FIXTURES", fixtures)
		env.Setenv("GOPROXY", "off")
		for i, value := range strings.Split(string(goValues), "\n")[:len(goVariables)] {
			env.Setenv(goVariables[i], value)
		}
		return setup(env)
	}
	return params
}

// cmdFigures implements "figures DIR", after "mqhk history TARGET --format json". It compares the totals
// of the applies with the extents in DIR. Those are numbered from 0, so the oldest says how many are gone.
func cmdFigures(ts *testscript.TestScript, _ bool, args []string) {
	var output struct{ Runs []history.Run }
	ts.Check(json.Unmarshal([]byte(ts.ReadFile("stdout")), &output))
	var deleted, freed int64
	for _, r := range output.Runs {
		if r.Mode == "apply" {
			deleted += int64(r.Totals.Delete)
			freed += r.Totals.BytesFreed
		}
	}
	extents, err := os.ReadDir(ts.MkAbs(args[0]))
	ts.Check(err)
	oldest, err := extents[0].Info()
	ts.Check(err)
	gone, err := strconv.ParseInt(strings.Trim(oldest.Name(), "S.LOG"), 10, 64)
	ts.Check(err)
	if gone == 0 || deleted != gone || freed != gone*oldest.Size() {
		ts.Fatalf("the history has %d deletions and %d bytes, but %d extents of %d bytes are gone", deleted, freed, gone, oldest.Size())
	}
}
