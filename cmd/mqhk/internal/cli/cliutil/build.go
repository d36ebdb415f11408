package cliutil

import (
	"runtime/debug"

	"github.com/mqhk/mqhk/agent/service"
)

// Build describes the program: its version and the plugins compiled into it.
type Build struct {
	Release  string // version of a release build, such as 1.2.3; otherwise empty
	Builtins service.Builtins
}

// Version returns release if it is set, or else the module version, or else "devel".
func Version(release string) string {
	if release != "" {
		return release
	}
	if info, ok := debug.ReadBuildInfo(); ok && info.Main.Version != "" && info.Main.Version != "(devel)" {
		return info.Main.Version
	}
	return "devel"
}
