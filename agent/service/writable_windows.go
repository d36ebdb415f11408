package service

import (
	"github.com/mqhk/mqhk/agent/platform"
)

// checkWritable always returns Unknown, because Windows access control lists cannot be
// evaluated here without writing a file.
func checkWritable(string) platform.Verdict { return platform.Unknown }
