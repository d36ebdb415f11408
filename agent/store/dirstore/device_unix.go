//go:build unix

package dirstore

import (
	"fmt"
	"os"
	"syscall"
)

// sameDevice reports whether two existing paths are on the same file system.
func sameDevice(a, b string) (bool, error) {
	var devices [2]uint64
	for i, path := range []string{a, b} {
		info, err := os.Stat(path)
		if err != nil {
			return false, err
		}
		stat, ok := info.Sys().(*syscall.Stat_t)
		if !ok {
			return false, fmt.Errorf("cannot determine the device of %s", path)
		}
		devices[i] = uint64(stat.Dev) //nolint:unconvert // its type differs between systems
	}
	return devices[0] == devices[1], nil
}
