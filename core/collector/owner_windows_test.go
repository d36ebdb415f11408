package collector

import "io/fs"

// ownerIDs is a stub, because the tests that call it are skipped on Windows.
func ownerIDs(fs.FileInfo) (user, group string) { return "", "" }
