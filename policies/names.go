package policies

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/mq"
)

// maxNameLength applies to the names of policies, tasks and stores.
const maxNameLength = 64

var (
	// Names appear in reports, command lines and file names.
	plainName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]*$`)
	// MQ's object naming rules, except for the slash, which would make platform/name
	// ambiguous.
	managerName = regexp.MustCompile(`^[A-Za-z0-9_%][A-Za-z0-9._%]*$`)
	// A z/OS subsystem or queue-sharing group name.
	zosName = regexp.MustCompile(`^[A-Z$#@][A-Z0-9$#@]{0,3}$`)
	// An IBM i library. MQ itself creates names such as QMSATURN.Q.
	libraryName = regexp.MustCompile(`^[A-Z$#@][A-Z0-9$#@_.]{0,9}$`)
)

// checkName returns why a policy, task or store name is invalid, or "".
func checkName(name string) string {
	switch {
	case name == "":
		return "a name must not be empty"
	case len(name) > maxNameLength:
		return fmt.Sprintf("a name must have at most %d characters", maxNameLength)
	case !plainName.MatchString(name):
		return fmt.Sprintf("%q: a name must consist of letters, digits, dots, hyphens and underscores, and begin with a letter or digit", name)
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
	case platform == mq.ZOS:
		return ""
	case len(name) > 48 || !managerName.MatchString(name):
		return fmt.Sprintf("%q: a queue manager name must have 1 to 48 letters, digits, dots, "+
			"underscores and percent signs and not begin with a dot", name)
	}
	return ""
}

var platformNames = []string{string(mq.IBMi), string(mq.Multiplatforms), string(mq.ZOS)}

// checkPattern returns why a platform/name pattern is invalid, or "". As in
// [mq.Target.Matches], * is the only wildcard.
func checkPattern(pattern string) string {
	platform, name, ok := strings.Cut(pattern, "/")
	if !ok || platform == "" || name == "" {
		return fmt.Sprintf("%q: a pattern must be platform/name, such as ibmi/* or multiplatforms/QM1", pattern)
	}
	if strings.ContainsAny(pattern, `?[]\`) || strings.ContainsAny(name, "/ \t\n") {
		return fmt.Sprintf("%q: the only wildcard is *, which matches any characters", pattern)
	}
	if strings.Contains(platform, "*") {
		for _, known := range platformNames {
			if (mq.Target{Platform: mq.Platform(known)}).Matches([]string{platform + "/"}) {
				return ""
			}
		}
	}
	for _, known := range platformNames {
		if platform == known {
			return ""
		}
	}
	return fmt.Sprintf("%q is not a platform; %s", platform, suggest(platform, platformNames))
}

// suggest returns "did you mean ...?" if word is close to a known word, and otherwise
// lists the known words if there are few.
func suggest(word string, known []string) string {
	if best, ok := nearest(word, known); ok {
		return fmt.Sprintf("did you mean %q?", best)
	}
	switch {
	case len(known) == 0:
		return "none is defined"
	case len(known) <= 12:
		ordered := slices.Sorted(slices.Values(known))
		return "expected one of " + strings.Join(ordered, ", ")
	default:
		return ""
	}
}

// nearest returns the known word with the smallest edit distance, which may be at most a
// third of the length of word.
func nearest(word string, known []string) (string, bool) {
	if len(word) > 100 {
		return "", false
	}
	best, fewest := "", max(1, len(word)/3)+1
	for _, candidate := range known {
		if n := editDistance(strings.ToLower(word), strings.ToLower(candidate)); n < fewest {
			best, fewest = candidate, n
		}
	}
	return best, best != ""
}

// editDistance returns the Levenshtein distance, except that swapping adjacent
// characters, a common typo, counts as one edit.
func editDistance(a, b string) int {
	x, y := []rune(a), []rune(b)
	secondLastRow, lastRow, row := make([]int, len(y)+1), make([]int, len(y)+1), make([]int, len(y)+1)
	for j := range lastRow {
		lastRow[j] = j
	}
	for i := 1; i <= len(x); i++ {
		row[0] = i
		for j := 1; j <= len(y); j++ {
			cost := 1
			if x[i-1] == y[j-1] {
				cost = 0
			}
			row[j] = min(lastRow[j]+1, row[j-1]+1, lastRow[j-1]+cost)
			if i > 1 && j > 1 && x[i-1] == y[j-2] && x[i-2] == y[j-1] {
				row[j] = min(row[j], secondLastRow[j-2]+1)
			}
		}
		secondLastRow, lastRow, row = lastRow, row, secondLastRow
	}
	return lastRow[len(y)]
}
