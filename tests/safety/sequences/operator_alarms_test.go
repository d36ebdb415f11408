package sequences

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

const (
	// The agent ends an alarm within shortDelay of the repair, or within longDelay if the fault
	// has lasted for longFault.
	shortDelay = 30 * time.Minute
	longDelay  = 70 * time.Minute
	longFault  = 3 * time.Hour

	catchUpWithin = 6 * time.Hour // the default
)

// alarm is a finding in the output of mqhk status.
type alarm struct {
	Code, Severity, Task string
	Object               string
	NeedsApply           bool `json:"needs_apply"`
	Related              []alarm
}

// alarms returns the warnings and critical findings of a target and of mqhk itself.
func (h health) alarms(name string) []alarm {
	all := slices.Clone(h.Findings)
	for _, t := range h.Targets {
		if t.Name != name {
			continue
		}
		for _, cause := range t.Findings {
			all = append(all, cause)
			all = append(all, cause.Related...)
		}
	}
	return slices.DeleteFunc(all, func(a alarm) bool { return a.Severity == "info" })
}

// alarmHistory is what checks 4 and 5 remember of a target.
type alarmHistory struct {
	lastOK     time.Time       // no present fault is older
	wasAlarmed bool            // the last status was not ok
	isPending  bool            // the agent has more time to end that alarm
	agentSince time.Time       // only the agent has acted since, and there was no fault; or zero
	reported   map[string]bool // the lasting faults that a status has shown
	// makeUpUntil is when the time to make up the agent's last scheduled apply ends, by policy.
	makeUpUntil map[string]time.Time
}

// checkAlarmsEnd is check 4.
func (o *operator) checkAlarmsEnd(t *target, status health) {
	isOK := status.isOK(t.name)
	wasAlarmed := t.wasAlarmed
	t.wasAlarmed = !isOK
	t.isPending = false
	if isOK && o.fault(t) == "" {
		t.lastOK = o.now
	}
	if o.agentStep != o.step || t.faultAt == o.step {
		t.agentSince = time.Time{}
		return
	}

	elapsed := o.now.Sub(t.agentSince)
	allowed := shortDelay
	if t.agentSince.Sub(t.lastOK) >= longFault {
		allowed = longDelay
	}
	switch {
	case isOK && wasAlarmed && elapsed < longDelay:
		o.counts["check 4: the agent has ended an alarm"]++
	case isOK && wasAlarmed:
		o.counts["check 4: the agent has ended an alarm, given 70 minutes"]++
	case isOK:
	case elapsed < allowed:
		t.isPending = true
	default:
		for _, a := range status.alarms(t.name) {
			reason := o.exemption(t, a)
			if reason == "" {
				o.failStatus("check 4: %s has had no fault for %s of the agent, but still has %s", t.name, elapsed, a.Code)
			}
			o.counts[fmt.Sprintf("check 4: %s stays, because %s", a.Code, reason)]++
		}
	}
}

// exemption returns why the agent cannot end an alarm, or "".
func (o *operator) exemption(t *target, a alarm) string {
	name, _, _ := strings.Cut(a.Task, "/")
	scheduled := slices.DeleteFunc(o.policiesOf(t), func(p policy) bool { return p.period == 0 })
	isFrozen := slices.ContainsFunc(scheduled, func(p policy) bool { return p.isFrozen(t.agentSince) })
	mayMakeUp := slices.ContainsFunc(scheduled, func(p policy) bool {
		return p.name == name && p.mode == "apply" && o.now.Before(t.makeUpUntil[name])
	})
	isUnscheduled := slices.ContainsFunc(o.policiesOf(t), func(p policy) bool { return p.name == name && p.period == 0 })
	isFact := slices.ContainsFunc(lastingFaults, func(f lastingFault) bool { return slices.Contains(f.codes, a.Code) })
	isFact = isFact && a.Code != "segment-missing" // each policy may need other backups
	// Only the task cfbackup checks the recovery of structures, and only the nightly policy has one.
	needsCFBackup := t.name == group && (a.Code == "recover-would-fail" || a.Code == "no-evidence" && a.Object == "recoverable")
	switch {
	case len(scheduled) == 0, isUnscheduled && !isFact, needsCFBackup && o.nightly.period == 0:
		return "no task that can check it has a schedule"
	case a.NeedsApply && (isFrozen || !mayMakeUp):
		return "it needs an apply, and none is allowed"
	}
	return ""
}

// lastingFault is a fault for check 5. Any of the codes reports it.
type lastingFault struct {
	name  string
	codes []string
	lasts func(o *operator, t *target) bool
}

var lastingFaults = []lastingFault{
	{"a stop", []string{"queue-manager-not-running", "no-response"}, func(_ *operator, t *target) bool { return !t.running }},
	{"a full disk", []string{"disk-filling", "log-full"}, func(_ *operator, t *target) bool { return t.fullSince > 0 }},
	{"a damaged object", []string{"object-damaged"}, func(_ *operator, t *target) bool { return t.objectDamaged }},
	{"lost log", []string{"segment-missing", "recover-would-fail", "store-unreadable", "copy-damaged"}, (*operator).lacksLog},
}

// lacksLog reports whether a recovery needs log that the operator has put out of reach.
func (o *operator) lacksLog(t *target) bool {
	return (o.storeDamaged && t.needsStore() || t.archivesLost) && t.lostFor == t.recoveryPoints()
}

// recoveryPoints changes with each backup that may end the need for lost log.
func (t *target) recoveryPoints() string {
	return fmt.Sprint(t.logs[t.name].media, t.structureBackup, t.backedUp)
}

// checkAlarmsStay is check 5.
func (o *operator) checkAlarmsStay(t *target, status health) {
	alarms := status.alarms(t.name)
	for _, fault := range lastingFaults {
		isShown := slices.ContainsFunc(alarms, func(a alarm) bool { return slices.Contains(fault.codes, a.Code) })
		switch {
		case !fault.lasts(o, t) || t.retired:
			delete(t.reported, fault.name)
		case !t.reported[fault.name]:
			t.reported[fault.name] = isShown
		case isShown:
			o.counts["check 5: the alarm stays for "+fault.name]++
		case len(status.Targets) == 0 && !o.canRun():
			o.counts["check 5: status refuses the configuration"]++
		case o.isConfigured(t) && len(o.policiesOf(t)) == 0 && len(alarms) > 0:
			o.counts["check 5: the alarm was released with the last task"]++
		default:
			o.failStatus("check 5: %s still has %s, but its alarm has ended", t.name, fault.name)
		}
	}
}
