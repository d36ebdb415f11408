package record

import (
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Watch is the latest knowledge of whether a target is running and has room for its log.
// Every recorded run updates it, and so does the agent every few minutes. The ledger keeps
// one for each target. It is not part of the report.
//
// Its times are those of the agent's host, of the estate for a simulated target, and of the
// recording for a transcript.
type Watch struct {
	Target   string      `json:"target"`
	Platform mq.Platform `json:"platform,omitempty"`
	Manager  string      `json:"manager,omitempty"` // the queue manager's name, if Target is a label
	Estate   string      `json:"estate,omitempty"`  // the directory of a simulated target
	Host     string      `json:"host"`              // that made the last attempt
	// Machine is the target's own host, as its connection names it. Only a run sets it.
	Machine string `json:"machine,omitempty"`
	// Managed is set once the target was in a configuration, not only named with --estate or
	// --transcript.
	Managed bool      `json:"managed,omitempty"`
	Since   time.Time `json:"since,omitzero"` // the first attempt that succeeded
	// Interval is the time until the next attempt, or 0 if no agent made the last one.
	Interval time.Duration `json:"interval,omitempty"`

	// Failures counts the attempts that have failed since At, and Error describes the last.
	Failures int    `json:"failures,omitempty"`
	Error    string `json:"error,omitempty"`

	// These are from the last attempt that succeeded; see observe.Condition.
	At        time.Time         `json:"at,omitzero"`
	Standby   bool              `json:"standby,omitempty"`
	SharesLog bool              `json:"shares_log,omitempty"`
	Checked   []finding.Subject `json:"checked,omitempty"`
	Findings  []finding.Finding `json:"findings,omitempty"`
	Disks     disk.List         `json:"disks,omitempty"` // one for each role
	observe.JournalLocation
	DamagedAt string `json:"damaged_at,omitempty"` // see [observe.Condition]

	// Storage is from the last attempts that have read it.
	Storage observe.SharedStorage `json:"storage,omitzero"`

	// PastChecks keeps a finding that an earlier attempt has ended from coming back.
	PastChecks []PastCheck `json:"past_checks,omitempty"`
	// SeenRunning lists the members of a group that any attempt has found running.
	SeenRunning []string `json:"seen_running,omitempty"`

	Activity Activity        `json:"activity,omitzero"`
	Peers    map[string]Peer `json:"peers,omitempty"` // by target

	// Survey is set if a run has used this target to list the queue managers of its host.
	Survey *HostSurvey `json:"survey,omitempty"`

	// StoppedSince has the first attempt that found each of [Watch.Stopped].
	StoppedSince map[string]time.Time `json:"stopped_since,omitempty"`
	// Improved is when an attempt last saw a change that calls for a recheck, such as a start.
	Improved  time.Time           `json:"improved,omitzero"`
	FollowUps map[string]FollowUp `json:"follow_ups,omitempty"` // by POLICY/TASK

	Growth Growth `json:"growth,omitzero"`
	// History is the growth of the log's disk, hour by hour.
	History disk.History `json:"history,omitzero"`
	// KeptLog is from the last plan of each task (POLICY/TASK) under which log is kept on that disk.
	KeptLog map[string]disk.KeptLog `json:"kept_log,omitempty"`
	// StoreGrowth is that of each store's disk, by its directory. It is measured only after an apply,
	// so it includes compression, prunes and other targets, but not the backlog of the first apply.
	StoreGrowth map[string]Growth `json:"store_growth,omitempty"`
	// Images is what the runs have learned about the size of media images.
	Images sdk.ImageHistory `json:"images,omitzero"`
	// CopiesRead is when a dry run last read all needed copies, which it cannot record in a store.
	CopiesRead time.Time `json:"copies_read,omitzero"`

	// Refusal is the last delete that the system refused.
	Refusal Refusal `json:"refusal,omitzero"`
	// Stalls are changed only by the runs that they describe.
	Stalls []Stall `json:"stalls,omitempty"`
	// SaveFiles may exist on the target, because a copy is in progress or was interrupted.
	SaveFiles []SaveFile `json:"save_files,omitempty"`

	// Retired is set by an operator. It is cleared when the queue manager is found running.
	Retired *Retirement `json:"retired,omitempty"`
	// WasRetired is the At of a retirement that was cleared that way. The running queue manager
	// may be a new one, which leaves the copies of the retired one to be pruned.
	WasRetired time.Time `json:"was_retired,omitzero"`
}

// LastRetired returns when the target was last retired, or zero if it never was.
func (w Watch) LastRetired() time.Time {
	if w.Retired != nil {
		return w.Retired.At
	}
	return w.WasRetired
}

// HostSurvey lists the queue managers of a host. The newest survey that has a target is the one that counts.
type HostSurvey struct {
	At      time.Time `json:"at"` // by the clock of the run's host, even for a simulated target
	Targets []string  `json:"targets"`
	observe.Neighborhood
}

// PastCheck says when a watch last checked a subject that later ones could not.
type PastCheck struct {
	finding.Subject
	At time.Time `json:"at"`
}

// Subjects returns Checked, and the subjects of the disks that were measured.
func (w Watch) Subjects() []finding.Subject {
	subjects := slices.Clone(w.Checked)
	for _, d := range w.Disks {
		if d.Error == "" {
			subjects = append(subjects, d.Subject())
		}
	}
	return subjects
}

// LogDisk returns the disk of the log as a task has forecast it.
func (w Watch) LogDisk(task string) disk.LogDisk {
	return disk.LogDisk{Disk: w.Disks.Merge().Of(disk.Log), Measured: w.At, History: w.History, Kept: w.KeptLog[task]}
}

// WithLogSpace returns w with a measurement in Growth and History. For afterApply, see [Growth.Add].
func (w Watch) WithLogSpace(at time.Time, space disk.Space, afterApply bool) Watch {
	rise := space.Used() - w.Growth.LastUsed
	if afterApply {
		rise = max(rise, 0)
	}
	w.History = w.History.Add(at, rise)
	w.Growth = w.Growth.Add(at, space, afterApply)
	return w
}

// HasChecked reports whether any attempt has had the subject among its [Watch.Subjects].
func (w Watch) HasChecked(subject finding.Subject) bool {
	return slices.Contains(w.Subjects(), subject) || slices.ContainsFunc(w.PastChecks, func(past PastCheck) bool { return past.Subject == subject })
}

// Alarms returns the findings without those that the next attempt has yet to confirm.
func (w Watch) Alarms() []finding.Finding {
	return slices.DeleteFunc(slices.Clone(w.Findings), func(f finding.Finding) bool { return f.Severity == finding.Info })
}

// IsReplicationUnchecked reports whether the target is a standby that has not shown whether it receives the log.
func (w Watch) IsReplicationUnchecked() bool {
	return w.Standby && !slices.Contains(w.Checked, finding.Replication)
}

// IsRunning reports whether the last attempt found the queue manager running, on any host.
func (w Watch) IsRunning() bool { return w.Failures == 0 && !w.At.IsZero() && IsRunning(w.Findings) }

// IsRunning reports whether the findings of a successful watch show no stopped queue manager.
// One with an object is about a member of a group, whose other members have answered.
func IsRunning(findings []finding.Finding) bool {
	return !slices.ContainsFunc(findings, func(f finding.Finding) bool { return f.Code == finding.QueueManagerNotRunning && f.Object == "" })
}

// Refusal says since when the system has refused to delete a segment.
type Refusal struct {
	Segment string    `json:"segment"`
	Since   time.Time `json:"since"`
}

// Stall says that a run in progress is stuck on a host or a store. Like a lease, it expires unless
// the run renews it.
type Stall struct {
	Run    string    `json:"run"`
	By     string    `json:"by"`
	Reason string    `json:"reason"`
	Until  time.Time `json:"until"` // by the clock of the run's host, even for a simulated target
}

// SaveFile is the temporary file through which a receiver is archived or restored on IBM i.
type SaveFile struct {
	Library  string             `json:"library"`
	Receiver recovery.SegmentID `json:"receiver"` // which determines its name
}

// Retirement records that a target is no longer managed.
type Retirement struct {
	At          time.Time `json:"at,omitzero"` // the start of its copies' grace period
	KeepsCopies bool      `json:"keeps_copies,omitempty"`
	NextPrune   time.Time `json:"next_prune,omitzero"` // when a copy can next be deleted; zero if none remains
	Host        string    `json:"host"`                // whose stores have the copies
}

// Growth measures how fast a disk fills when mqhk deletes nothing.
type Growth struct {
	// These are from the last complete period, and 0 before the first.
	BytesPerDay int64         `json:"bytes_per_day"`
	LongestGap  time.Duration `json:"longest_gap"`            // between two measurements
	LargestRise int64         `json:"largest_rise,omitempty"` // in bytes, likewise

	// The current period began at Start. Used is the bytes in use then, less what mqhk has
	// freed since.
	Start time.Time     `json:"start"`
	Used  int64         `json:"used"`
	Gap   time.Duration `json:"gap"`            // the longest so far
	Rise  int64         `json:"rise,omitempty"` // the largest so far

	Last     time.Time `json:"last"` // the last measurement
	LastUsed int64     `json:"last_used"`
}

// growthPeriod is long enough that a burst is not taken for a rate, and ends at each nightly
// run, even if that starts early.
const growthPeriod = 20 * time.Hour

// Add returns g with a measurement. If afterApply is set, a fall since the previous one is
// what mqhk has freed.
func (g Growth) Add(at time.Time, space disk.Space, afterApply bool) Growth {
	used := space.Used()
	elapsed := at.Sub(g.Start)
	if g.Start.IsZero() || elapsed < 0 {
		return Growth{Start: at, Used: used, Last: at, LastUsed: used}
	}
	if afterApply {
		g.Used -= max(g.LastUsed-used, 0)
	}
	g.Gap = max(g.Gap, at.Sub(g.Last))
	g.Rise = max(g.Rise, used-g.LastUsed)
	g.Last = at
	g.LastUsed = used
	if elapsed < growthPeriod {
		return g
	}
	perDay := float64(used-g.Used) / elapsed.Hours() * 24
	return Growth{BytesPerDay: max(int64(perDay), 0), LongestGap: g.Gap, LargestRise: g.Rise, Start: at, Used: used, Last: at, LastUsed: used}
}

// Within returns the bytes by which the disk is expected to fill in the given time. Work is
// not spread evenly over a day, so a part of a day may be as busy as the busiest one measured.
func (g Growth) Within(wait time.Duration) int64 {
	average := int64(float64(g.BytesPerDay) * wait.Hours() / 24)
	if wait < g.LongestGap { // the rise may have taken longer, as during an outage
		return average
	}
	return max(average, min(g.LargestRise, g.BytesPerDay))
}
