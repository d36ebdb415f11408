package multi

import (
	"context"
	"errors"
	"math"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
)

// ReadCondition reads whether a queue manager is running, and how full its active log and its
// disks are. From MQ 9.3.2 on, a healthy queue manager needs two queries, DISPLAY QMSTATUS
// and SPACE. The error means that it is unknown whether the queue manager is running.
func ReadCondition(ctx context.Context, querier mq.Querier, target mq.Target) (observe.Condition, error) {
	r := &logReader{Observer: observe.NewObserver(ctx, querier, target)}
	r.Inventory = &r.facts.Inventory
	r.status = r.readStatus(statusQuery, logStatusQuery)
	if state, _ := r.status.attribute("STATUS"); !isRunning(state) {
		r.checkRunning()
		if r.dspmqState == "" && r.status.kind != statusOK && r.status.kind != statusDown {
			return observe.Condition{}, errors.New(r.facts.Log.NotRunningReason)
		}
	}
	isElsewhere := r.facts.Log.Host == HostElsewhere
	if isElsewhere {
		r.reportStandby()
	}
	r.checkQuorum()

	isStandby := r.Inventory.IsStandby()
	c := observe.Condition{
		Observed: r.Observed,
		Standby:  isStandby,
		Deleted:  r.isDeleted(),
		Checked:  []finding.Subject{{Code: finding.QueueManagerNotRunning}},
	}
	c.Start = r.startTime()
	c.IsRecoverySite = isStandby && r.isRecoverySite()
	c.SharesLog = isStandby && !c.IsRecoverySite && hasAnyPrefix(r.dspmqState, sharedLogPrefixes)
	c.FollowsActive = isStandby && r.listsRole("active")
	if r.showsQuorum() {
		c.Checked = append(c.Checked, finding.Subject{Code: finding.QuorumReduced})
	}
	fullLog := finding.Subject{Code: finding.LogFull, Object: finding.ActiveLog}
	if r.status.hasAny("LOGINUSE") {
		r.checkActiveLog()
		c.Checked = append(c.Checked, fullLog)
	}
	c.Findings = finding.Select(r.Inventory.Findings, c.Checked)
	if isStandby {
		r.checkReplication(&c)
	}
	hasCaughtUp := r.hasCaughtUp(c)
	c.HasEnded = func(s finding.Subject) bool {
		if s == finding.Replication {
			return hasCaughtUp
		}
		return isStandby && s.Code != finding.QuorumReduced // the active instance has the log
	}
	c.Disks = r.readDisks()
	if !isStandby && !c.Disks.Of(disk.Log).Has(disk.Log) { // no other instance has taken them over
		unseen := disk.Disk{Error: disk.NotShown}
		c.Disks = append(disk.List{unseen.As(disk.Log), unseen.As(disk.Data)}, c.Disks...)
	}
	return c, nil
}

// isRecoverySite reports whether a standby is an RDQM secondary for disaster recovery, or belongs
// to a Native HA recovery group.
func (r *logReader) isRecoverySite() bool {
	groupRole := observe.Attribute(r.replica, "GRPROLE")
	return r.isSecondary || hasAnyPrefix(groupRole, []string{"recovery"}) || r.listsRole("leader") || hasAnyPrefix(r.dspmqState, []string{"recovery group"})
}

// listsRole reports whether dspmq has listed a Native HA instance with the role.
func (r *logReader) listsRole(role string) bool {
	isRole := func(a mqsc.Attribute) bool { return a.Name == "ROLE" && strings.EqualFold(a.Value, role) }
	return slices.ContainsFunc(r.instances, func(o mqsc.Object) bool { return slices.ContainsFunc(o.Attributes, isRole) })
}

// showsQuorum reports whether the responses can end an alarm about the quorum. A replica leaves
// new alarms to the active instance, but ends none while dspmq shows that an instance is missing.
func (r *logReader) showsQuorum() bool {
	if r.Inventory.IsStandby() {
		return !slices.ContainsFunc(r.instances, func(o mqsc.Object) bool { return quorumSeverity(observe.Attribute(o, "QUORUM")) > finding.Info })
	}
	return r.status.hasAny("QUORUM") || r.status.isComplete()
}

// minFullPercent is the lowest LOGINUSE of a full active log. The smallest has two primary
// files and one secondary, of which the first and the last may be nearly unused.
const minFullPercent = 50

// checkActiveLog reports an active log that has reached the last of its primary and secondary
// files. However large the disk is, MQ then refuses work.
func (r *logReader) checkActiveLog() {
	log := &r.facts.Log
	r.readUsage()
	if log.InUse < minFullPercent {
		return
	}
	if log.Primary == 0 && r.settings.path == "" { // before MQ 9.3.2, only qm.ini has the numbers
		r.readSettings()
		r.readUsage()
	}
	if log.Primary <= 0 || log.Secondary <= 0 || r.activeFiles() < log.Primary+log.Secondary {
		return
	}
	f := finding.New(finding.LogFull, "the active log spans all %d primary and %d secondary files, so persistent work fails or soon will",
		log.Primary, log.Secondary)
	r.Report(f.About(finding.ActiveLog).WithRemedy("End the oldest unit of work: find it with `DISPLAY CONN(*) UOWLOG` in runmqsc. " +
		"If it is in doubt, use `dspmqtrn -m {manager}` and rsvmqtrn. If the load is expected, raise LogPrimaryFiles and restart."))
}

// activeFiles returns the number of files that a restart would read.
func (r *logReader) activeFiles() int {
	restartName, _ := r.status.attribute("RECLOG")
	currentName, _ := r.status.attribute("CURRLOG")
	_, restart, restartErr := mq.ParseExtent(restartName)
	_, current, currentErr := mq.ParseExtent(currentName)
	if restartErr == nil && currentErr == nil {
		return mq.ExtentDistance(restart, current) + 1
	}
	// A circular log names no extents, so estimate. LOGINUSE has only whole percents, and
	// omits the space that MQ reserves to end units of work.
	const reservedFiles = 0.25
	log := r.facts.Log
	files := float64(log.InUse+1) / 100 * float64(log.Primary)
	if log.InUse >= 100 {
		files += reservedFiles
	}
	return int(math.Ceil(files))
}
