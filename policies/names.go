package policies

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"time"
	_ "time/tzdata" // do not depend on the host having zone data

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

var (
	// plainName matches the names of policies, tasks and stores. They appear in reports,
	// command lines and file names, so few characters are allowed.
	plainName = lazyregexp.New(`^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$`)
	// managerName matches a queue manager name. It follows MQ's naming rules, except
	// that the name cannot begin with a dot or a slash.
	managerName = lazyregexp.New(`^[A-Za-z0-9_%][A-Za-z0-9._%/]{0,47}$`)
	// targetLabel matches a label that differs from the queue manager's name.
	targetLabel = lazyregexp.New(`^[A-Za-z0-9_%][A-Za-z0-9._%-]{0,63}$`)
	// zosName matches the name of a z/OS subsystem or queue-sharing group.
	zosName = lazyregexp.New(`^[A-Z$#@][A-Z0-9$#@]{0,3}$`)
	// libraryName matches the name of an IBM i library. Dots are allowed, because MQ
	// itself creates names such as QMSATURN.Q.
	libraryName = lazyregexp.New(`^[A-Z$#@][A-Z0-9$#@_.]{0,9}$`)
)

// checkName returns why a policy, task or store name is invalid, or "".
func checkName(name string) string {
	switch {
	case !plainName.MatchString(name):
		return fmt.Sprintf("%q: a name must have 1 to 64 letters, digits, dots, hyphens and underscores, and begin with a letter or digit", name)
	case strings.HasSuffix(name, ".hcl"):
		return fmt.Sprintf("%q looks like a file name, which would be ambiguous in --policy", name)
	}
	return ""
}

// checkManagerName returns why a queue manager name is invalid, or "".
func checkManagerName(name string, platform mq.Platform) string {
	switch {
	case platform == mq.ZOS && !zosName.MatchString(name):
		return fmt.Sprintf("%q: on z/OS a queue manager name must have 1 to 4 characters A-Z, 0-9, $, #, @ and not begin with a digit", name)
	case platform != mq.ZOS && !managerName.MatchString(name):
		return fmt.Sprintf("%q: a queue manager name must have 1 to 48 letters, digits, dots, "+
			"underscores and percent signs and not begin with a dot", name)
	case platform != mq.Multiplatforms && strings.Contains(name, "/"):
		return fmt.Sprintf("%q: a slash in a queue manager name is supported only on Multiplatforms", name)
	}
	return ""
}

// LabelFor returns a valid label for a queue manager name. A label has no slash, which would
// make "platform/name" ambiguous.
func LabelFor(name string) string { return strings.ReplaceAll(name, "/", "-") }

// IsLabel reports whether a queue_manager block can have this label beside its name.
func IsLabel(label string) bool { return targetLabel.MatchString(label) }

// IsManagerName reports whether a queue_manager block can have this name.
func IsManagerName(name string, platform mq.Platform) bool {
	return checkManagerName(name, platform) == ""
}

var platformNames = []string{string(mq.IBMi), string(mq.Multiplatforms), string(mq.ZOS)}

// checkPattern returns why a platform/name pattern is invalid, or "". As in
// [mq.Target.Matches], * is the only wildcard.
func checkPattern(pattern string) string {
	if platform, name, ok := strings.Cut(pattern, "/"); !strings.HasPrefix(pattern, "!") && (!ok || platform == "" || name == "") {
		return patternFormHint(pattern)
	}
	return checkOverridePattern(pattern)
}

func patternFormHint(pattern string) string {
	return fmt.Sprintf("%q: a pattern must be platform/name, such as ibmi/* or multiplatforms/QM1", pattern)
}

// checkOverridePattern is like checkPattern, but the platform is optional.
func checkOverridePattern(pattern string) string {
	platform, name, _ := strings.Cut(withPlatform(pattern), "/")
	switch {
	case slices.Contains(platformNames, pattern):
		return fmt.Sprintf("%q is a platform: write %q for all of its targets", pattern, pattern+"/*")
	case platform == "" || name == "":
		return patternFormHint(pattern)
	case strings.HasPrefix(platform, "!") || strings.HasPrefix(name, "!"):
		return fmt.Sprintf("%q: a pattern cannot be negated; to leave targets out of a policy or task, write exclude = [%q]",
			pattern, strings.ReplaceAll(pattern, "!", ""))
	case strings.ContainsAny(pattern, ",;|") && !strings.ContainsAny(pattern, "({"):
		separate := strings.FieldsFunc(pattern, func(r rune) bool { return strings.ContainsRune(",;| ", r) })
		return fmt.Sprintf("%q: write each pattern as a string of its own: %s", pattern, quoteAll(separate))
	case strings.ContainsAny(pattern, " \t\n"):
		return fmt.Sprintf("%q: a pattern has no spaces; write each pattern as a string of its own", pattern)
	case strings.ContainsAny(pattern, `?[]\^+(){}`) || strings.Contains(name, "/") || strings.HasPrefix(name, ".*"):
		return fmt.Sprintf("%q: the only wildcard is *, which matches any characters", pattern)
	}
	platforms := slices.DeleteFunc(slices.Clone(platformNames), func(known string) bool {
		return !mq.Target{Platform: mq.Platform(known)}.Matches([]string{platform + "/"})
	})
	switch {
	case len(platforms) == 0:
		return fmt.Sprintf("%q is not a platform; %s", platform, suggest(platform, platformNames))
	case !slices.ContainsFunc(platforms, func(known string) bool { return canMatchName(name, mq.Platform(known)) }):
		return fmt.Sprintf("%q cannot match a target: a name has letters, digits and . _ %% -; on z/OS, 1 to 4 of A-Z 0-9 $ # @", pattern)
	}
	return ""
}

// canMatchName reports whether a pattern without a platform matches any valid name of a target.
func canMatchName(pattern string, platform mq.Platform) bool {
	valid := targetLabel
	if platform == mq.ZOS {
		valid = zosName
	}
	// Only the first character of a name has a rule of its own.
	shortest := strings.ReplaceAll(pattern, "*", "")
	return valid.MatchString(shortest) || strings.HasPrefix(pattern, "*") && valid.MatchString("A"+shortest)
}

// withPlatform returns a pattern of the form platform/name: "QM1" gives "*/QM1".
func withPlatform(pattern string) string {
	if strings.Contains(pattern, "/") {
		return pattern
	}
	return "*/" + pattern
}

// checkZone accepts only names from the time zone database. Go would treat "" as UTC and
// "Local" as the zone of whichever machine reads the file.
func checkZone(name string) string {
	if _, err := time.LoadLocation(name); err != nil || name == "" || name == "Local" {
		return fmt.Sprintf("%q is not in the time zone database: write Area/City, such as Europe/Berlin, or UTC", name)
	}
	return ""
}

func checkDirectory(dir string) string {
	if !mq.IsWindowsPath(dir) && (!path.IsAbs(dir) || path.Clean(dir) != strings.TrimSuffix(dir, "/")) {
		return `write an absolute path on the target, without "..", such as "/var/mqm/dumps"`
	}
	return ""
}
