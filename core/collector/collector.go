// Package collector generates scripts that write a transcript on IBM i or z/OS, where mqhk
// itself does not run, for installations that allow no remote connection. A transcript is a
// text file of blocks, each with a query as its header line, followed by the response (see
// docs/reference/transcript.md). An administrator reviews the script, runs it with the system's
// standard tools and sends back the file, from which mqhk then makes a plan.
//
// A script is read-only apart from its output file, which it never overwrites. If an
// older IBM i release lacks an SQL service or a column, the script writes an ERROR block
// or omits the column, and continues. A plan made from the transcript reports the missing
// data.
package collector

import (
	"fmt"
	"time"

	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// Options configures a collector script. The values are embedded in the script, so they
// are restricted to characters that cannot end a string literal.
type Options struct {
	// QueueManager is the case-sensitive queue manager name. It is required on IBM i. On
	// z/OS it is the group member that the job connects to, and empty means any member on
	// the job's system.
	QueueManager string
	// Library is the IBM i queue manager library, as in mqs.ini. The default is QM
	// followed by the queue manager's name, which works only for a valid CL name of at
	// most eight characters.
	Library string
	// Zone is the system's time zone, as Area/City. If it is empty, the transcript has no
	// ZONE line and times in a repeated daylight saving hour are ambiguous. It is
	// required on z/OS.
	Zone string
	// Output is the absolute path of the file to write, which must not exist. The default
	// on IBM i is /home/USER/mqhk-NAME.mqt. On z/OS it is required and names a z/OS UNIX file.
	Output string
	// Group describes the queue-sharing group to query (z/OS).
	Group Group
}

// outputPathPattern matches an absolute path without SQL or shell metacharacters. The
// length is checked separately, because compiling a large repeat count would slow
// down every start of mqhk.
var outputPathPattern = lazyregexp.New(`^/[A-Za-z0-9._/-]+$`)

func validateZone(zone string) error {
	if _, err := time.LoadLocation(zone); err != nil || zone == "Local" || len(zone) > maxZoneLength {
		return fmt.Errorf("invalid zone %q: must be Area/City", zone)
	}
	return nil
}

// maxZoneLength exceeds every real zone name and fits on a line of a z/OS job (JCL).
const maxZoneLength = 48
