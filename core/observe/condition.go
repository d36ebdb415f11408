package observe

import (
	"time"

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

	// Disk names the file system or ASP of the log, as the object of a finding. It is empty
	// for a standby and on z/OS. If it is set, so is Space or SpaceErr.
	Disk     string
	ASP      int // IBM i: the number of the ASP, or 0
	Space    PoolSpace
	SpaceErr error

	// DataDiskPercent is the usage of a separate file system with the queue files, or 0.
	DataDiskPercent int
}
