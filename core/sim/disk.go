package sim

import (
	"path/filepath"
	"strings"

	"github.com/mqhk/mqhk/core/sim/multisim"
)

// Disk is the file system /var/mqm of a simulated Multiplatforms system.
type Disk struct {
	System     string
	Size, Free int64 // in bytes; both are 0 if there is no limit
}

// DiskOf returns the disk of the estate in dir that an existing path is on, or false if there is none.
// It does not open the estate, so it works while an apply has it open.
func DiskOf(dir, path string) (Disk, bool, error) {
	systems, err := resolvePath(filepath.Join(dir, systemsDir))
	if err != nil {
		return Disk{}, false, nil //nolint:nilerr // no path is in a missing estate, which its connection reports
	}
	path, err = resolvePath(path)
	if err != nil {
		return Disk{}, false, err
	}
	inSystems, isInEstate := strings.CutPrefix(filepath.ToSlash(path), filepath.ToSlash(systems)+"/")
	system, inSystem, _ := strings.Cut(inSystems, "/")
	if !isInEstate || !multisim.IsOnDisk(inSystem) {
		return Disk{}, false, nil
	}
	limited, err := multisim.ReadDisk(filepath.Join(systems, system))
	if err != nil {
		return Disk{}, false, err
	}
	return Disk{System: system, Size: limited.Size, Free: limited.Free()}, true, nil
}

func resolvePath(path string) (string, error) {
	absolute, err := filepath.Abs(path)
	if err != nil {
		return "", err
	}
	return filepath.EvalSymlinks(absolute)
}
