package service

import (
	"github.com/mqhk/mqhk/agent/platform"
)

// checkWritable cannot evaluate Windows access control lists without writing.
func checkWritable(string) platform.Verdict { return platform.Unknown }
