package observe

import (
	"time"

	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/finding"
)

// Condition says whether a target is running and has room for its log. It is cheap to read,
// because no segment is listed.
type Condition struct {
	Observed time.Time // by the target's clock; zero if unknown
	Standby  bool      // another host has the active instance
	Deleted  bool      // MQ knows no queue manager of this name; never set on z/OS

	RunningMembers []string // of a queue-sharing group

	// Checked lists the problems that were looked for, and Findings those that were found.
	// How full a disk may be depends on the site, so that is left to the caller.
	Checked  []finding.Subject
	Findings []finding.Finding
	// Unchecked lists those whose data was missing this time. What was found earlier remains.
	Unchecked []finding.Subject

	Disks disk.List // one for each role on the target's host; empty on z/OS
	ASP   int       // IBM i: the number of the journal's ASP, or 0
}
