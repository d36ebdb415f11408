//go:build integration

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

	"github.com/mqhk/mqhk/tests/internal/harness"
)

// upgradeSite is where version 0.1.0 made the site. It cannot be elsewhere, because the path of
// the log is part of its incarnation.
const upgradeSite = "/tmp/mqhk-upgrade"

func TestUpgrade(t *testing.T) {
	// The same test may run in another checkout. Removing the lock file would let two run at once.
	lock := flock.New(upgradeSite + ".lock")
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	if _, err := lock.TryLockContext(ctx, 100*time.Millisecond); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		os.RemoveAll(upgradeSite)
		lock.Close()
	})
	os.RemoveAll(upgradeSite) // left by a killed test
	if err := os.Mkdir(upgradeSite, 0o700); err != nil {
		t.Fatal(err)
	}
	archive, err := filepath.Abs("testdata/upgrade/site.tar.gz")
	if err != nil {
		t.Fatal(err)
	}
	goVariables := []string{"GOCACHE", "GOMODCACHE", "GOFLAGS", "CGO_ENABLED"}
	goValues, err := exec.Command("go", append([]string{"env"}, goVariables...)...).Output()
	if err != nil {
		t.Fatal(err)
	}

	params := harness.ScriptParams(t)
	params.Dir = "testdata/upgrade"
	setup := params.Setup
	params.Setup = func(env *testscript.Env) error {
		env.Setenv("SITE", upgradeSite)
		env.Setenv("ARCHIVE", archive)
		env.Setenv("GOPROXY", "off")
		for i, value := range strings.Split(string(goValues), "\n")[:len(goVariables)] {
			env.Setenv(goVariables[i], value)
		}
		return setup(env)
	}
	harness.RunScriptsWith(t, params)
}
