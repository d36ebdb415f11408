package platform

import (
	"golang.org/x/sys/windows"

	"github.com/mqhk/mqhk/internal/acl"
)

// checkWritable tests whether this user may change a file, or create subdirectories in a directory.
func checkWritable(path string) Verdict {
	if acl.Probe(path, windows.FILE_APPEND_DATA) == nil {
		return Yes
	}
	return No
}
