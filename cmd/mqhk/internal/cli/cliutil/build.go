package cliutil

import (
	"cmp"
	"fmt"
	"runtime/debug"

	"github.com/mqhk/mqhk/agent/service"
)

// Build describes the program: its version, the plugins compiled into it and its package's directories.
type Build struct {
	Release  string // version of a release build, such as 1.2.3; otherwise empty
	Builtins service.Builtins
	Package  service.Package // empty in tests
}

// latestVersion is the newest version in CHANGELOG.md.
const latestVersion = "0.7.0"

// Version returns release if it is set, or else the version of the source code.
func Version(release string) string { return cmp.Or(release, latestVersion) }

// Commit returns the Git commit that the program was built from, or "" if it is not known.
func Commit() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, setting := range info.Settings {
			if setting.Key == "vcs.revision" {
				return fmt.Sprintf("%.12s", setting.Value)
			}
		}
	}
	return ""
}
