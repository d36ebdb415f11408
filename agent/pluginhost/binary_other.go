//go:build !linux

package pluginhost

import "os"

// sealedCopy returns file itself. On Linux it returns an immutable copy of a plugin's
// executable, but other platforms cannot execute such a copy and run plugins by path (see
// docs/limits.md).
func sealedCopy(file *os.File, _ string) (*os.File, error) { return file, nil }
