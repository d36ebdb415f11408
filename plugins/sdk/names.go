package sdk

import (
	"fmt"

	"github.com/mqhk/mqhk/internal/lazyregexp"
)

const (
	maxNameLength    = 64
	maxVersionLength = 100
)

var (
	// A plugin name becomes part of the name of the plugin's executable file. It must not
	// contain upper-case letters or dots, because some file systems ignore case, and some
	// treat the text after a dot as a file type.
	namePattern    = lazyregexp.New(`^[a-z][a-z0-9_-]*$`)
	versionPattern = lazyregexp.New(`^[!-~]+$`) // printable ASCII
)

// CheckName returns the reason why name is not a valid plugin name, or "" if it is valid.
func CheckName(name string) string {
	switch {
	case name == "":
		return "the name must not be empty"
	case len(name) > maxNameLength:
		return fmt.Sprintf("the name must be at most %d characters long", maxNameLength)
	case !namePattern.MatchString(name):
		return fmt.Sprintf("%q: a plugin name must start with a letter and contain only "+
			"lower-case letters, digits, hyphens and underscores", name)
	}
	return ""
}

// CheckVersion returns the reason why version is not a valid plugin version, or "" if it
// is valid.
func CheckVersion(version string) string {
	switch {
	case version == "":
		return "the version must not be empty"
	case len(version) > maxVersionLength:
		return fmt.Sprintf("the version must be at most %d characters long", maxVersionLength)
	case !versionPattern.MatchString(version):
		return fmt.Sprintf("%q: a version must be printable ASCII without spaces", version)
	}
	return ""
}
