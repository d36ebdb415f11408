package multi

import (
	"strings"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
)

// syncState is what a Native HA replica says about its own copy of the log.
type syncState uint8

const (
	syncUnknown syncState = iota // it is no replica, or its reply is not understood
	inSync
	outOfSync
)

func (r *logReader) isReplica() bool { return hasAnyPrefix(r.dspmqState, []string{"replica"}) }

// readReplica reads what a Native HA replica knows about itself and its group.
func (r *logReader) readReplica() {
	body, _ := r.Try(mq.CTL, "dspmq -m "+r.Target.Name+" -o nativeha -x")
	response, _ := mqsc.ParseResponse(body) // what it cannot parse is unknown
	r.instances = append(r.instances, response.Objects...)
	for _, o := range response.Objects {
		if observe.Attribute(o, "QMNAME") == r.Target.Name {
			r.replica = firstLine(o)
		}
	}
}

// firstLine returns the attributes that describe the instance which has answered. The parser may have
// added those of the other instances, which repeat the names.
func firstLine(o mqsc.Object) mqsc.Object {
	seen := map[string]bool{}
	for i, a := range o.Attributes {
		if seen[a.Name] {
			o.Attributes = o.Attributes[:i]
			break
		}
		seen[a.Name] = true
	}
	return o
}

func (r *logReader) syncState() syncState {
	switch strings.ToLower(observe.Attribute(r.replica, "INSYNC")) {
	case "yes":
		return inSync
	case "no":
		return outOfSync
	}
	return syncUnknown
}

// checkReplication adds to the condition of a standby whether it is in sync.
func (r *logReader) checkReplication(c *observe.Condition) {
	state := r.syncState()
	// In a recovery group, INSYNC does not show whether the log of the live group arrives.
	if state != syncUnknown && !c.IsRecoverySite {
		c.Checked = append(c.Checked, finding.Replication)
	}
	if state == outOfSync {
		f := finding.ForTarget(r.Target.Name, finding.Replication.Code, "this Native HA replica is not in sync, so it could not take over: dspmq reports INSYNC(no)")
		c.Findings = append(c.Findings, f.About(finding.Replication.Object).WithRemedy(
			"Run `dspmq -m {manager} -o nativeha -x` on the active instance. If the BACKLOG of this replica is falling, wait for it to catch up. "+
				"Otherwise check the network and the disk of the replica, and read its error log."))
	}
}

// hasCaughtUp reports whether an instance that was out of sync no longer is, or now has another role.
func (r *logReader) hasCaughtUp(c observe.Condition) bool {
	if c.Standby {
		hasOtherRole := r.dspmqState != "" && !r.isReplica()
		return hasOtherRole || r.syncState() == inSync
	}
	return !finding.Has(c.Findings, finding.QueueManagerNotRunning)
}
