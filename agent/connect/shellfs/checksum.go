package shellfs

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

const exitNoTool = 66

// checksumScript prints the description of the file $2, its SHA-256, and the description again. If $3
// is not empty, it reads at low priority.
const checksumScript = changeDir + describeFunc + sha256Func + `long=1 low=
test -f "$2" && test ! -h "$2" || exit 62
test -n "$3" && nice -n 19 true 2>/dev/null && low="nice -n 19"
test -n "$3" && ionice -c 3 true 2>/dev/null && low="$low ionice -c 3"
describe "./$2" || exit 62
sha256 < "$2" || exit 1
describe "./$2" || exit 62`

var (
	sha256Pattern = lazyregexp.New(`\b[0-9a-f]{64}\b`)
	diskError     = lazyregexp.New(`Input/output error|I/O error`)
)

// Checksum implements [connect.Dir]. Only the checksum crosses the connection.
func (d *logDir) Checksum(ctx context.Context, name string, pace connect.Pace) (connect.Checksum, error) {
	priority := ""
	if pace.IsLowPriority() {
		priority = "low"
	}
	result, err := d.runScript(ctx, checksumScript, nil, name, priority)
	switch {
	case result.ExitCode == exitNoTool:
		return connect.Checksum{}, fmt.Errorf("the host has none of sha256sum, openssl and perl: %w", errors.ErrUnsupported)
	case err != nil && diskError.MatchString(string(result.Stderr)):
		return connect.Checksum{}, fmt.Errorf("%w: %w", connect.ErrUnreadable, err)
	case err != nil:
		return connect.Checksum{}, err
	}
	lines := strings.SplitAfter(string(result.Stdout), "\n")
	if len(lines) != 4 || !sha256Pattern.MatchString(lines[1]) {
		return connect.Checksum{}, fmt.Errorf("unexpected checksum of %s: %.200q", name, result.Stdout)
	}
	if lines[0] != lines[2] {
		return connect.Checksum{}, fmt.Errorf("%w: %s changed while it was read", connect.ErrFileChanged, name)
	}
	file, _, err := cutEntry(lines[0])
	if err != nil {
		return connect.Checksum{}, err
	}
	sum := connect.Checksum{SHA256: sha256Pattern.FindString(lines[1]), Fingerprint: connect.FileFingerprint(file.Size, file.Modified)}
	return sum, pace.Wait(ctx, file.Size)
}
