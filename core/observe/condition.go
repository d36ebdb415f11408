package observe

import (
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/finding"
)

// ConditionRequest says what earlier watches have found, and how much the next one reads. The zero
// value is valid.
type ConditionRequest struct {
	Journal JournalLocation
	Storage SharedStorage
	Depth   StorageDepth
}

// StorageDepth says how much a watch reads about the [SharedStorage] of a queue-sharing group.
type StorageDepth int

const (
	// SkipStorage sends no command for it.
	SkipStorage StorageDepth = iota
	// AskInTurns sends at most two commands for each member. It suits a watch that is repeated every few minutes.
	AskInTurns
	// AskAboutSuspects reads the usage, and all about the data sets that are nearly full or have an alarm.
	AskAboutSuspects
)

// Condition says whether a target is running and has room for its log. It is cheap to read,
// because no segment is listed.
type Condition struct {
	Observed time.Time // by the target's clock; zero if unknown
	Standby  bool      // another host has the active instance
	Deleted  bool      // MQ knows no queue manager of this name; never set on z/OS
	// SharesLog is set for a standby that will continue with the files of the active instance. A Native
	// HA replica has its own files, and so has a standby on IBM i or at a site for disaster recovery.
	// The passive node of an HA cluster is only stopped, so nothing shows whose files it will get.
	SharesLog bool
	// IsRecoverySite is set for a standby for disaster recovery. It is normal that no instance at its site is active.
	IsRecoverySite bool
	// FollowsActive is set for a Native HA replica that lists an active instance of its group.
	FollowsActive bool
	// Start is the local date and time at which the queue manager was started. It is empty if that is
	// unknown, and on z/OS.
	Start string

	RunningMembers []string       // of a queue-sharing group
	Storage        *SharedStorage // likewise; nil if it was not read

	// Checked lists the problems that were looked for as thoroughly as a run does. Findings lists
	// those that were found. How full a disk may be depends on the site, so that is left to the caller.
	Checked  []finding.Subject
	Findings []finding.Finding
	// HasEnded reports whether a problem that an earlier watch found is over, although it is not
	// in Checked. It says nothing about the findings of runs, which see more. It may be nil.
	HasEnded func(finding.Subject) bool

	Disks disk.List // one for each role on the target's host; empty on z/OS
	JournalLocation
	// DamagedAt is the local time of the newest message that the journal is damaged, could not be
	// written or got no new receiver, if there is one. Only a run can tell what that means for a
	// recovery, and only a run remembers the message.
	DamagedAt string
}

// JournalLocation says where the journal of a queue manager on IBM i is. It takes several queries
// to find, so a watch reuses that of an earlier one. What is unknown is zero.
type JournalLocation struct {
	Library string `json:"library,omitempty"`
	Journal string `json:"journal,omitempty"`
	ASP     int    `json:"asp,omitempty"` // of the attached receiver
}

// OpenFindings returns the findings of c, and those of an earlier watch that c has no evidence
// against. Without evidence, a finding does not become less severe either.
func (c Condition) OpenFindings(earlier []finding.Finding) []finding.Finding {
	open := slices.Clone(c.Findings)
	for _, old := range earlier {
		subject := old.Subject()
		if slices.Contains(c.Checked, subject) || c.HasEnded != nil && c.HasEnded(subject) {
			continue
		}
		i := slices.IndexFunc(open, func(f finding.Finding) bool { return f.Subject() == subject })
		if i < 0 {
			open = append(open, old)
		} else if open[i].Severity < old.Severity {
			open[i] = old
		}
	}
	return open
}
