package recovery

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/gofrs/flock"
	"github.com/rogpeppe/go-internal/testscript"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// upgradeSite is where the previous version made its site. It cannot be elsewhere, because the path
// of the log is part of its incarnation.
const upgradeSite = "/tmp/mqhk-upgrade"

// upgradeArchives lists the archives in testdata/upgrade, and the scripts that run with each.
var upgradeArchives = []struct {
	name    string
	scripts []string
}{
	{"site-0.5.0", []string{"site", "window", "previous"}},
	{"transcripts-0.5.0", []string{"transcripts"}},
}

func TestUpgrade(t *testing.T) {
	testrun.Integration(t)
	// The same test may run in another checkout. The lock is on the parent directory, because a
	// lock file would stay, and another user could not open it.
	lock := flock.New(filepath.Dir(upgradeSite), flock.SetFlag(os.O_RDONLY))
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	if _, err := lock.TryLockContext(ctx, 100*time.Millisecond); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { lock.Close() })
	fixtures, err := filepath.Abs("testdata/upgrade")
	if err != nil {
		t.Fatal(err)
	}
	goVariables := []string{"GOCACHE", "GOMODCACHE", "GOFLAGS", "CGO_ENABLED"}
	goValues, err := exec.Command("go", append([]string{"env"}, goVariables...)...).Output()
	if err != nil {
		t.Fatal(err)
	}

	params := harness.ScriptParams(t)
	params.Dir = ""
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
		env.Setenv("GOPROXY", "off")
		for i, value := range strings.Split(string(goValues), "\n")[:len(goVariables)] {
			env.Setenv(goVariables[i], value)
		}
		return setup(env)
	}
	for _, archive := range upgradeArchives {
		t.Run(archive.name, func(t *testing.T) {
			withArchive := params
			for _, script := range archive.scripts {
				withArchive.Files = append(withArchive.Files, filepath.Join(fixtures, script+".txtar"))
			}
			withArchive.Setup = func(env *testscript.Env) error {
				env.Setenv("ARCHIVE", filepath.Join(fixtures, archive.name+".tar.gz"))
				return params.Setup(env)
			}
			harness.RunScriptsWith(t, withArchive)
		})
	}
}
