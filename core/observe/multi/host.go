package multi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
)

// isRunning reports whether a STATUS of DISPLAY QMSTATUS or dspmq means that the queue manager
// runs on this host. dspmq has other values that begin with "Running".
func isRunning(status string) bool { return strings.EqualFold(status, "running") }

// HostState describes where a queue manager runs, as seen from the queried host.
type HostState uint8

// Host states. mqhk may modify the log only if the state is HostRunning or HostEnded.
const (
	HostUnknown   HostState = iota // no information, or contradictory information
	HostRunning                    // running on this host
	HostEnded                      // ended, and dspmq knows of no other active instance
	HostElsewhere                  // running on another host (standby, secondary, replica, "Running elsewhere")
)

// These are the lower-case prefixes of the states that the dspmq command prints for a
// queue manager that has ended (which includes a failed start) or runs on another host.
// A standby is no alarm, so a state that only resembles one must not match.
var (
	endedPrefixes     = []string{"ended "}
	otherHostPrefixes = []string{"running elsewhere", "running as standby", "running as secondary", "replica", "recovery group"}
)

// sharedLogPrefixes are those of otherHostPrefixes that show a multi-instance queue manager, or an RDQM
// group for high availability. Only dspmq tells them from a replica: runmqsc says AMQ8478 on both.
var sharedLogPrefixes = []string{"running elsewhere", "running as standby"}

// RunningElsewhere returns the queue managers whose log, according to the output of dspmq, is in use by
// an instance on another host.
func RunningElsewhere(dspmq []byte) []string {
	response, _ := mqsc.ParseResponse(dspmq) // output that cannot be read names none
	var names []string
	for _, o := range response.Objects {
		if hasAnyPrefix(observe.Attribute(o, "STATUS"), sharedLogPrefixes) {
			names = append(names, observe.Attribute(o, "QMNAME"))
		}
	}
	return names
}

// notRunningPrefixes are the lower-case prefixes of the dspmq states of a queue manager
// that is not running on this host. A state in another language matches none of them, so
// a failure to match does not prove that the queue manager is running.
var notRunningPrefixes = []string{
	"running ", "replica", "starting", "quiescing", "ending", "ended", "recover", "disaster", "not available", "status not available", "being deleted",
	negotiating,
}

// negotiating is the dspmq state of a Native HA instance while the instances elect the active one.
const negotiating = "negotiating"

// checkRunning blocks deletion unless the queue manager is running on this host, because
// two hosts that prune the same log cannot coordinate.
//
// A response to DISPLAY QMSTATUS comes over a local connection, so it proves that the
// queue manager runs here even if the dspmq state is not recognized. The STANDBY
// attribute is not used: it only says whether standby instances are permitted.
func (r *logReader) checkRunning() {
	dspmqState, dspmqRan, reason := r.readDspmq()
	dspmqText := "dspmq reports STATUS(" + dspmqState + ")"
	qmstatusState, hasQMStatusState := r.status.attribute("STATUS")
	isSecondary := r.isDRSecondary(dspmqState)
	// Each case sets reason, unless the queue manager counts as running here. r.status is
	// the result of DISPLAY QMSTATUS.
	switch {
	case reason != "": // dspmq does not know the queue manager
	case isSecondary:
		reason = "it is the secondary for disaster recovery; dspmq reports DRROLE(Secondary)"
	case hasAnyPrefix(dspmqState, notRunningPrefixes):
		reason = dspmqText + endedHint(dspmqState)
		if r.status.kind == statusDown {
			reason += " (" + r.status.message + ")"
		}
	case r.status.kind == statusDown: // DISPLAY QMSTATUS could not reach the queue manager
		reason = "the queue manager is not available: " + r.status.message
		if dspmqState != "" {
			reason += ", and " + dspmqText
		}
	case hasQMStatusState && !isRunning(qmstatusState):
		reason = "DISPLAY QMSTATUS reports STATUS(" + qmstatusState + ")"
	case r.status.kind == statusOK && !hasQMStatusState && !dspmqRan: // it responded, so it counts as running
		r.notChecked("whether the queue manager is running on this host: DISPLAY " +
			"QMSTATUS reported no STATUS, and dspmq did not respond")
	case r.status.kind == statusOK && !hasQMStatusState && !isRunning(dspmqState):
		failure := r.FailureReasons(r.dspmqCommand())
		reason = "DISPLAY QMSTATUS reports no STATUS, and " + cmp.Or(failure, dspmqText)
	case r.status.kind == statusOK || isRunning(dspmqState): // running
	case dspmqState != "":
		reason = "DISPLAY QMSTATUS reports no state (" + r.noPointsReason() + "), and " + dspmqText + ", which is not recognized"
	default:
		reason = "neither DISPLAY QMSTATUS nor dspmq reports it as running" + colonSuffix(r.FailureReasons(statusQuery, logStatusQuery, r.dspmqCommand()))
	}
	r.isRunning = reason == ""
	r.dspmqState = dspmqState
	r.isSecondary = isSecondary
	r.facts.Log.Host = r.hostState(dspmqState, isSecondary)
	r.facts.Log.NotRunningReason = reason
	if r.isRunning {
		return
	}
	f := finding.New(finding.QueueManagerNotRunning, "the queue manager is not running on this host: %s", reason)
	switch {
	case hasAnyPrefix(dspmqState, []string{negotiating}):
		f = f.WithRemedy("The Native HA instances are electing the active one, which normally takes seconds. " +
			"If the election does not end, check that a majority of the instances are running and can reach each other: `dspmq -m {manager} -o nativeha -x`.")
	case r.isDeleted():
		f = f.WithRemedy("If it was deleted, run `mqhk target retire {target}`, and then remove it from the configuration. Otherwise check its name, the host and mqs.ini.")
	case r.Target.HACluster:
		f = f.WithRemedy("Start it through the HA cluster, unless it was stopped on purpose.")
	case r.lacksData(dspmqState):
		f = f.WithRemedy("Mount or restore the disk that contains %s. "+
			"If this host is a passive node of an HA cluster, set ha_cluster = true in the queue_manager block.", r.settings.path)
	}
	r.Report(f)
}

// isDeleted reports whether MQ denies that the queue manager exists. dspmq still lists one whose
// disks are lost or not mounted.
func (r *logReader) isDeleted() bool {
	messages := r.status.message + r.FailureReasons(r.dspmqCommand())
	return r.status.kind != statusOK && r.dspmqState == "" && mq.UnknownManagerPattern.MatchString(messages)
}

const instancesRemedy = "Start the missing instances; `dspmq -m {manager} -o all -x` shows those that run. Native HA needs a majority of them."

// endedHint returns text that explains an "Ended" state, so that the operator does not
// look for another host. For other states it returns "".
func endedHint(state string) string {
	if strings.HasPrefix(strings.ToLower(state), "ended") {
		return ": it has ended, and deletion is blocked until it is restarted"
	}
	return ""
}

// colonSuffix returns ": " + text, or "" if text is empty.
func colonSuffix(text string) string {
	if text == "" {
		return ""
	}
	return ": " + text
}

func (r *logReader) dspmqCommand() string { return "dspmq -m " + r.Target.Name + " -o status -x" }

// readDspmq returns the STATUS that dspmq prints. ran reports whether dspmq was run, even
// unsuccessfully. reason is set if the output is an error message or describes another queue
// manager.
func (r *logReader) readDspmq() (state string, ran bool, reason string) {
	if reported, _ := r.status.attribute("STATUS"); isRunning(reported) && observe.Omitted(r.Context).Host {
		return "", false, ""
	}
	state, ran, reason = r.runDspmq(r.dspmqCommand())
	isTranslated := state != "" && !isRunning(state) && !hasAnyPrefix(state, notRunningPrefixes)
	if isTranslated && r.status.kind != statusOK {
		untranslated, _, _ := r.runDspmq(r.dspmqCommand() + " -n")
		state = cmp.Or(untranslated, state)
	}
	return state, ran, reason
}

func (r *logReader) runDspmq(command string) (state string, ran bool, reason string) {
	q := mq.Query{Language: mq.CTL, QueueManager: r.Target.Name, Text: command}
	output, err := r.Querier.Query(r.Context, q)
	if err != nil {
		r.RecordFailure(q, err)
		return "", !errors.As(err, new(*mq.NoResponseError)), ""
	}
	response, err := mqsc.ParseResponse(output.Body)
	switch {
	case err != nil || len(response.Objects)+len(response.Messages) == 0:
		r.RecordFailure(q, fmt.Errorf("cannot read the output of dspmq: %q", mq.FirstLine(output.Body)))
		return "", true, ""
	case len(response.Objects) == 0:
		return "", true, "dspmq reports no queue manager: " + mq.FirstLine(output.Body)
	}
	r.instances = response.Objects
	if r.Observed.IsZero() {
		r.SetObserved(output)
	}
	for _, o := range response.Objects {
		if observe.Attribute(o, "QMNAME") == r.Target.Name {
			return observe.Attribute(o, "STATUS"), true, ""
		}
	}
	return "", true, "dspmq reports a different queue manager: " + observe.Attribute(response.Objects[0], "QMNAME")
}

// isDRSecondary reports whether this host has the secondary of an RDQM pair for disaster
// recovery, whose status is that of an ended queue manager. dspmq prints the role only with
// -o dr, which old versions reject, or -o all.
func (r *logReader) isDRSecondary(dspmqState string) bool {
	if r.status.kind == statusOK || dspmqState == "" || isRunning(dspmqState) || hasAnyPrefix(dspmqState, otherHostPrefixes) {
		return false
	}
	body, _ := r.Try(mq.CTL, "dspmq -m "+r.Target.Name+" -o all")
	response, _ := mqsc.ParseResponse(body) // without a role, the status stands
	return slices.ContainsFunc(response.Objects, func(o mqsc.Object) bool {
		return observe.Attribute(o, "QMNAME") == r.Target.Name && HasSecondaryRole(o)
	})
}

// HasSecondaryRole reports whether a line of "dspmq -o all" describes the secondary of an RDQM
// pair for disaster recovery.
func HasSecondaryRole(listing mqsc.Object) bool {
	return strings.EqualFold(observe.Attribute(listing, "DRROLE"), "secondary")
}

// hostState combines the state that dspmq printed with the result of DISPLAY QMSTATUS. It
// returns HostUnknown if the queue manager responds although dspmq reports it as ended.
func (r *logReader) hostState(dspmqState string, isSecondary bool) HostState {
	noResponse := r.status.kind == statusNone || r.status.kind == statusDown || r.status.kind == statusFailed
	switch {
	case r.isRunning:
		return HostRunning
	case isSecondary, hasAnyPrefix(dspmqState, otherHostPrefixes), r.Target.HACluster && r.lacksData(dspmqState),
		dspmqState == "" && strings.Contains(r.status.message, mq.StandbyMessage):
		return HostElsewhere
	case noResponse && hasAnyPrefix(dspmqState, endedPrefixes):
		return HostEnded
	}
	return HostUnknown
}

// lacksData reports whether the queue manager is defined here without its data. A passive node
// of an HA cluster and a single host that has lost a disk look the same.
func (r *logReader) lacksData(dspmqState string) bool {
	hasEnded := hasAnyPrefix(dspmqState, endedPrefixes) && !strings.EqualFold(dspmqState, "ended unexpectedly")
	isInactive := hasEnded || strings.HasSuffix(strings.ToLower(dspmqState), "not available")
	if !r.status.isRejected() || !isInactive {
		return false
	}
	r.readSettings()
	if r.settings.problem != "" || !r.isMissing(r.settings.path) {
		return false
	}
	// One that has really ended here, and has lost only qm.ini, still has its error log.
	return !hasEnded || r.isMissing(mq.JoinPath(mq.JoinPath(r.settings.dataDir, "errors"), "AMQERR01.LOG"))
}

// isMissing reports whether a file does not exist, as opposed to being unreadable.
func (r *logReader) isMissing(path string) bool {
	_, err := r.Querier.Query(r.Context, mq.Query{Language: mq.File, QueueManager: r.Target.Name, Text: path})
	if failed, ok := errors.AsType[*mq.QueryError](err); ok {
		return strings.Contains(strings.ToLower(string(failed.Body)), "no such file")
	}
	return errors.As(err, new(*mq.NoResponseError))
}

// passiveRoles are the lower-case values of MODE and ROLE that dspmq prints for an instance that is not active.
var passiveRoles = []string{"standby", "replica", "unknown"}

// reportStandby replaces the findings about a queue manager that runs on another host. That
// is a problem only if dspmq shows that no instance is active.
func (r *logReader) reportStandby() {
	r.Inventory.Findings = nil
	if r.isReplica() {
		r.readReplica()
	}
	var roles []string
	listsInstances := false
	for _, o := range r.instances {
		if quorum := observe.Attribute(o, "QUORUM"); quorumSeverity(quorum) == finding.Critical {
			r.Report(finding.New(finding.QueueManagerNotRunning, "no instance can be active: dspmq reports QUORUM(%s)", quorum).WithRemedy(instancesRemedy))
			return
		}
		for _, a := range o.Attributes {
			if a.Name == "MODE" || a.Name == "ROLE" {
				roles = append(roles, strings.ToLower(a.Value))
				listsInstances = a.Name == "MODE" || len(roles) > 1 // the first ROLE is that of this instance
			}
		}
	}
	// A recovery group has a leader instead of an active instance, and a later MQ may have further roles.
	mayBeActive := func(role string) bool { return !slices.Contains(passiveRoles, role) }
	if listsInstances && !slices.ContainsFunc(roles, mayBeActive) {
		r.Report(finding.New(finding.QueueManagerNotRunning, "no instance is active: dspmq lists only %s", strings.Join(slices.Compact(roles), ", ")).WithRemedy(instancesRemedy))
		return
	}
	r.AddFinding(finding.Standby, "this host does not have the active instance: %s", r.facts.Log.NotRunningReason)
}

// checkQuorum reports Native HA instances that could not take over from this one.
func (r *logReader) checkQuorum() {
	quorum, _ := r.status.attribute("QUORUM")
	if severity := quorumSeverity(quorum); severity > finding.Info {
		r.Report(finding.New(finding.QuorumReduced, "not all Native HA instances are in sync: QUORUM(%s)", quorum).WithSeverity(severity))
	}
}

// quorumSeverity rates a value such as "2/3": the instances in sync, and all instances.
func quorumSeverity(quorum string) finding.Severity {
	var inSync, total int
	switch _, err := fmt.Sscanf(quorum, "%d/%d", &inSync, &total); {
	case strings.TrimSpace(quorum) == "", err == nil && inSync >= total:
		return finding.Info
	case err != nil, 2*inSync > total:
		return finding.Warning
	}
	return finding.Critical
}

// ReadHost determines where a queue manager runs, as [ReadExtents] does. The reason is
// empty if it is running on this host.
func ReadHost(ctx context.Context, querier mq.Querier, target mq.Target) (state HostState, reason string) {
	reader := &logReader{Observer: observe.NewObserver(ctx, querier, target)}
	reader.Inventory = &reader.facts.Inventory
	reader.SetZone()
	reader.status = reader.readStatus(statusQuery, logStatusQuery)
	reader.checkRunning()
	return reader.facts.Log.Host, reader.facts.Log.NotRunningReason
}

func hasAnyPrefix(state string, prefixes []string) bool {
	state = strings.ToLower(state)
	for _, prefix := range prefixes {
		if strings.HasPrefix(state, prefix) {
			return true
		}
	}
	return false
}
