//go:build !linux

package pluginhost

import (
	"os"
	"os/exec"
)

// sealedCopy returns file itself, because only Linux can execute an anonymous copy.
func sealedCopy(file *os.File, _ string) (*os.File, error) { return file, nil }

// bind checks that cmd, which runs by path, will run the file that was hashed.
func (b binary) bind(*exec.Cmd) error { return b.verifyPath() }
