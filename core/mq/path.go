package mq

import (
	"path"
	"strings"

	"github.com/mqhk/mqhk/core/format/mqini"
)

// IsWindowsPath reports whether a path starts with a drive letter or a UNC prefix.
func IsWindowsPath(text string) bool {
	if len(text) < 2 {
		return false
	}
	isLetter := 'A' <= text[0] && text[0] <= 'Z' || 'a' <= text[0] && text[0] <= 'z'
	return isLetter && text[1] == ':' || strings.HasPrefix(text, `\\`)
}

// CleanPath removes repeated and trailing separators. For a Windows path it removes only
// trailing ones.
func CleanPath(text string) string {
	switch {
	case text == "":
		return ""
	case IsWindowsPath(text):
		return strings.TrimRight(text, `\/`)
	}
	return path.Clean(text)
}

// SameLogPath reports whether two paths refer to the same log directory. Either path may
// include the "active" subdirectory, which holds the extents.
func SameLogPath(a, b string) bool { return mqini.SameLog(CleanPath(a), CleanPath(b)) }

// JoinPath appends name to dir, using the separator of dir's platform.
func JoinPath(dir, name string) string {
	separator := "/"
	if IsWindowsPath(dir) {
		separator = `\`
	}
	return strings.TrimRight(dir, separator) + separator + name
}

// SplitPath splits a path into its parent directory and last element.
func SplitPath(text string) (parent, name string) {
	separators := "/"
	if IsWindowsPath(text) {
		separators = `\/`
	}
	i := strings.LastIndexAny(text, separators)
	switch {
	case i < 0:
		return ".", text
	case i == 0:
		return text[:1], text[1:]
	}
	return text[:i], text[i+1:]
}

// IsSamePath reports whether path spells resolved. Windows ignores case, and accepts slashes.
func IsSamePath(path, resolved string) bool {
	path = CleanPath(path)
	if IsWindowsPath(path) {
		return strings.EqualFold(strings.ReplaceAll(path, "/", `\`), resolved)
	}
	return path == resolved
}
