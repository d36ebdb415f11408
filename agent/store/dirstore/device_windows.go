package dirstore

import (
	"path/filepath"
	"strings"
)

// sameDevice reports whether two existing paths are on the same volume, after resolving
// links and mount points.
func sameDevice(a, b string) (bool, error) {
	var volumes [2]string
	for i, path := range []string{a, b} {
		resolved, err := filepath.EvalSymlinks(path)
		if err == nil {
			resolved, err = filepath.Abs(resolved)
		}
		if err != nil {
			return false, err
		}
		volumes[i] = filepath.VolumeName(resolved)
	}
	return strings.EqualFold(volumes[0], volumes[1]), nil
}
