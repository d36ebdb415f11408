//go:build !linux

package harness

import "errors"

// MountTmpfs needs Linux.
func MountTmpfs(string, int64) (unmount func(), err error) { return nil, errors.ErrUnsupported }
