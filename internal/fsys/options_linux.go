package fsys

import (
	"os"
	"path/filepath"
	"strings"
)

// Options returns those of the file system that contains path, such as "rw,noquota", or "" if they
// are unknown. They are not those of the mount, which statfs shows: systemd or a container may
// give this process a read-only view of a file system on which others can write.
func Options(path string) string {
	absolute, err := filepath.Abs(path)
	if err != nil {
		return ""
	}
	resolved, err := filepath.EvalSymlinks(absolute)
	if err != nil {
		return ""
	}
	mounts, err := os.ReadFile("/proc/self/mountinfo")
	if err != nil {
		return ""
	}
	const mountPointField = 4
	var longest, options string
	for line := range strings.Lines(string(mounts)) {
		fields := strings.Fields(line)
		if len(fields) <= mountPointField {
			continue
		}
		prefix := strings.TrimSuffix(strings.ReplaceAll(fields[mountPointField], `\040`, " "), "/") + "/"
		if strings.HasPrefix(resolved+"/", prefix) && len(prefix) >= len(longest) { // a later mount covers an earlier one
			longest = prefix
			options = fields[len(fields)-1]
		}
	}
	return options
}
