package collector

import "io/fs"

func ownerIDs(fs.FileInfo) (user, group string) { return "", "" }
