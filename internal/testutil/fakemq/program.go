package fakemq

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
)

// helper is the separately built program; see [Prepare].
var helper struct {
	once      sync.Once
	isEnabled bool
	dir       string // temporary directory
	file      string // empty if the build failed
}

// Prepare makes the commands use a small separate program, and returns a function that
// deletes it. The test binary is the fallback, but it is slow to start under the race
// detector. The program is built by the first call of [New], so fuzz workers that need no
// host do not build it.
func Prepare() (remove func()) {
	helper.isEnabled = true
	return func() {
		if helper.dir != "" {
			_ = os.RemoveAll(helper.dir) // best effort
		}
	}
}

func build() {
	dir, err := os.MkdirTemp("", "mqhk-fakemq-")
	if err != nil {
		return
	}
	helper.dir = dir
	file := filepath.Join(dir, "mq")
	command := exec.CommandContext(context.Background(), "go", "build", "-ldflags=-w", "-o", file, "github.com/mqhk/mqhk/internal/testutil/fakemq/prog")
	if command.Run() == nil {
		helper.file = file
	}
}

// programPath returns the file that the commands link to.
func programPath() (string, error) {
	if helper.isEnabled {
		helper.once.Do(build)
	}
	if helper.file != "" {
		return helper.file, nil
	}
	return os.Executable()
}
