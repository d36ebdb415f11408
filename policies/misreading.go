package policies

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// A misreading is a value that has a meaning, but almost surely not the one that its author intended.

// protectiveDurations are the settings that give something up if they are too short.
var protectiveDurations = []string{"recovery_window", "grace_period"}

// minPlainMinutes is the shortest such duration that may be written in minutes alone.
const minPlainMinutes = 30 * time.Minute

var minutesAlone = lazyregexp.New(`^(\d+)m$`)

// CheckNotMonths returns an error for a duration such as "3m", whose author may mean months. It is for the
// durations that protect something.
func CheckNotMonths(text string) error {
	match := minutesAlone.FindStringSubmatch(strings.TrimSpace(text))
	if match == nil {
		return nil
	}
	n, _ := strconv.Atoi(match[1]) // an overflow gives the largest integer
	if n >= int(minPlainMinutes.Minutes()) {
		return nil
	}
	if n == 0 {
		return errors.New(`"0m": write "0s"`)
	}
	return fmt.Errorf(`%q is %s, not %s; write "%dd" for %[3]s, or "%[5]ds" for %[2]s`,
		match[0], humanize.Count(n, "minute"), humanize.Count(n, "month"), n*31, n*60)
}

// checkDuration reports an argument that protects something, and may be meant in months.
func (r *reader) checkDuration(s setting) {
	if !slices.Contains(protectiveDurations, s.name) {
		return
	}
	if err := CheckNotMonths(s.value.text); err != nil {
		r.diags.addMisreading(s.value.at, "ambiguous duration", err.Error())
	}
}

var (
	homeOrVariable = lazyregexp.New(`^~|(?:^|[/\\])(?:\$\w|\$\{|%[^/\\%]+%)`)
	hostOrScheme   = lazyregexp.New(`^(?:[^/\\]{2,}:|\\\\)`) // one letter is a drive of Windows
)

// checkStorePath reports the path of a store that a shell or another program would read differently.
// mqhk would make a folder of that name beside the configuration file.
func (r *reader) checkStorePath(b *block) {
	written := b.text("path")
	var problem string
	switch {
	case filepath.IsAbs(written):
		return
	case strings.HasPrefix(written, " "):
		problem = "remove the space at the start"
	case homeOrVariable.MatchString(written):
		problem = "mqhk expands neither ~ nor variables in the path of a store; write the absolute path"
	case strings.HasPrefix(strings.ToLower(written), "s3://"):
		problem = `a path is a directory on this machine; for a bucket, write kind = "s3" with endpoint and bucket`
	case hostOrScheme.MatchString(written):
		problem = "a path is a directory on this machine; mount the remote directory, and write the absolute path of the mount"
	default:
		return
	}
	folder, _ := filepath.Abs(b.path("path")) // fails only without a working directory
	if entries, _ := os.ReadDir(folder); len(entries) > 0 {
		problem += fmt.Sprintf(". The copies so far are in %s, where a restore still finds them: "+
			"move its contents to the new place, or keep it with path = %s", folder, strings.ReplaceAll(strconv.Quote(folder), "${", "$${"))
	}
	r.diags.addMisreading(b.pos("path"), "invalid path", fmt.Sprintf("%q: %s", written, problem))
}

// addMisreading appends an error that leaves its block usable for emergency commands; see [LoadPartial].
func (diags *Diagnostics) addMisreading(at Position, summary, detail string) {
	d := newDiagnostic(at, summary, detail)
	d.isMisreading = true
	*diags = append(*diags, d)
}

// leaveBlockUsable reports whether a block with these diagnostics has a meaning.
func (diags Diagnostics) leaveBlockUsable() bool {
	return !slices.ContainsFunc(diags, func(d Diagnostic) bool { return !d.Warning && !d.isMisreading })
}
