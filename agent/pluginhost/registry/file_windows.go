package registry

import (
	"io/fs"
	"os"
)

// suffix ends the name of a file that can be run.
const suffix = ".exe"

// executable is told by the name of a file here.
func executable(string) bool { return true }

// exposed is not told here: who owns a file and may write it is in its access
// list, of which the mode shows nothing. The hash alone protects.
func exposed(string) (State, string) { return "", "" }

// own changes nothing: a new file takes the access list of its directory.
func own(*os.File, fs.FileInfo) error { return nil }

// syncDir does nothing: a directory can't be opened to be synced.
func syncDir(string) error { return nil }
