//go:build !linux

package pluginhost

import "os"

// sealedCopy returns file itself, because this platform runs plugins by path (see
// docs/limits.md).
func sealedCopy(file *os.File, _ string) (*os.File, error) { return file, nil }
