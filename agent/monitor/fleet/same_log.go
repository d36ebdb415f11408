package fleet

import (
	"maps"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/mq"
)

// mayShareLog reports whether another target has the log of the named one, or may yet prove to have it.
// Without such a target, the active instance may belong to another ledger, and no run in this ledger
// could end a finding that a standby keeps.
func (f *Fleet) mayShareLog(name string) bool {
	own := f.watches[name]
	if own.Retired != nil {
		return false
	}
	for otherName, peer := range own.Peers {
		other := f.watches[otherName]
		isUnproved := peer == record.Peer{QMID: own.Activity.QMID} && other.Activity.QMID == ""
		if own.HasSameLog(other) || isUnproved && other.Retired == nil {
			return true
		}
	}
	return false
}

// sameLog returns the other targets that have the log of the named one.
func (f *Fleet) sameLog(name string) []string {
	own := f.watches[name]
	names := slices.Sorted(maps.Keys(own.Peers))
	return slices.DeleteFunc(names, func(other string) bool { return !own.HasSameLog(f.watches[other]) })
}

// readsLog reports whether a run on the named target would now read its log. A stopped queue manager
// counts, because an operator who recovers it needs to see the losses.
func (f *Fleet) readsLog(name string) bool {
	watch := f.watches[name]
	return !watch.Standby && watch.Failures == 0 && watch.Retired == nil
}

// successor returns the target that has taken over the log of the named one, or "". The last watch of a
// lost host may still say that it is active, so that counts only if the other has not been active since.
func (f *Fleet) successor(name string) string {
	for _, other := range f.sameLog(name) {
		isActiveSince := f.watches[other].Activity.LastSeen.After(f.watches[name].At)
		if f.readsLog(other) && (isActiveSince || !f.readsLog(name)) {
			return other
		}
	}
	return ""
}

// openLogFindings returns the findings that survive a failover, for a target that may share its log.
// tasks are those that match the target.
//
// The runs of all targets with the same log begin and end these findings together. The run of a standby
// reads no log, so it does neither. Suppose that a run on QM1-0 finds a loss, and QM1-1 then takes over.
// QM1-0 keeps the finding, even as a standby, until a watch finds QM1-1 active. From then on QM1-1 has
// the finding, until one of its runs finds that the log is complete.
func (f *Fleet) openLogFindings(target mq.Target, tasks []expectedTask, e monitor.Evidence, now time.Time) []monitor.OpenFinding {
	if f.successor(target.Name) != "" {
		return nil
	}
	all := f.loggedObservations(target, tasks, e, now)
	for _, name := range f.sameLog(target.Name) {
		other := target
		other.Name = name
		all = append(all, f.loggedObservations(other, tasks, e, now)...)
	}
	all = slices.DeleteFunc(all, func(o logged) bool { return o.isStandby })
	return slices.DeleteFunc(monitor.Open(oldestFirst(all)), func(open monitor.OpenFinding) bool { return !open.SurvivesFailover() })
}
