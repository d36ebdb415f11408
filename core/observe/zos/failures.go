package zos

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
)

// FailureData selects the parts of a group that must have been read for [Group.Failures].
const FailureData = Messages | Logs | Structures

// recentFailureAge is the age at which the finding for an error message drops from
// warning to info. Old messages are common, because a job log can cover months.
const recentFailureAge = 24 * time.Hour

// Failures returns findings for failures of members, of logging, of offloading (the copying of full
// active logs to archive logs) and of structures. Every z/OS plugin
// reports these findings, so they do not depend on the policy. A repeated message yields
// one finding, for its newest occurrence.
func (g *Group) Failures() []finding.Finding {
	type key struct{ member, id, structure, owner string }
	var keys []key
	newest := map[key]int{} // index in g.Events, the console messages
	for i, e := range g.Events {
		if failureCode(e) == "" {
			continue
		}
		k := key{e.Member, e.ID, e.Structure, e.Owner}
		previous, seen := newest[k]
		if !seen {
			keys = append(keys, k)
		}
		if !seen || g.Follows(i, previous) {
			newest[k] = i
		}
	}
	findings := slices.Concat(g.memberFindings(), g.fullLogFindings(), g.statusFindings(), g.gapFindings())
	for _, k := range keys {
		e := g.Events[newest[k]]
		f := finding.ForTarget(g.Name, failureCode(e), "%s %s: %s %s", e.Member, e.When(), e.ID, e.Text).About(cmp.Or(e.Structure, e.Member))
		if e.Structure != "" && e.Owner != "" { // one of the structure's shared message data sets
			f.Object += "/" + e.Owner
		}
		switch {
		case g.isUnresolved(newest[k]) && f.Code == finding.StructureError:
			f = finding.New(finding.StructureFailed, "%s", f.Message).About(e.Structure).Blocking() // its recovery may read any log
		case g.isUnresolved(newest[k]): // deleting archive logs may be what lets the offload succeed
			f.Severity = finding.Critical
		case g.isOver(e):
			f = f.WithSeverity(finding.Info).WithRemedy("The present status shows that this has ended. Find its cause, so that it does not recur.")
		case g.isOld(e):
			f.Severity = finding.Info
		}
		findings = append(findings, f)
	}
	return findings
}

// gapFindings reports a gap in the console log, which all members share. Its age does not matter:
// after a long stop, it is already old when it is found. The connection decides when it expires.
func (g *Group) gapFindings() []finding.Finding {
	gaps := g.EventsOf(mq.SyslogGap)
	if len(gaps) == 0 {
		return nil
	}
	e := gaps[0]
	f := finding.ForTarget(g.Name, finding.NotChecked, "gap in the console log: messages between %s and %s may be missing", parseLogTime(e.Text), e.At).
		About(finding.ConsoleGap).
		WithRemedy("Look for CSQJ and CSQE errors of that time in the members' job logs. If gaps recur, see docs/platforms/mqweb.md#console-messages.")
	return []finding.Finding{f}
}

// Follows reports whether g.Events[i] is known to be later than g.Events[j]. If their time
// stamps do not decide that, only messages of the same member have an order.
func (g *Group) Follows(i, j int) bool {
	a, b := &g.Events[i], &g.Events[j]
	hasTimes := !a.At.IsZero() && !b.At.IsZero()
	if hasTimes && a.At.IsAfter(b.At, g.Zone()) {
		return true
	}
	if hasTimes && b.At.IsAfter(a.At, g.Zone()) {
		return false
	}
	return a.Member == b.Member && i > j
}

// failureCode returns the finding code for a message, or "" if the message reports no
// failure. For the CSQJ and CSQE messages that are not named here, the last letter of the
// ID decides: I means information, and any other letter means a failure.
func failureCode(e Event) finding.Code {
	switch {
	// Routine: a prompt to allow an offload; an archive log on disk was catalogued despite
	// CATALOG(NO); a reminder that a backup is old.
	case e.Is("CSQJ008", "CSQJ072", "CSQE041"):
		return ""
	case e.Is("CSQJ004", "CSQJ114", "CSQJ151"): // only one active log copy left; only one archive copy made; read error
		return finding.LogError
	case e.isStructureFailure(), e.isLostConnection(), e.Is("CSQI034"), // inconsistent data block
		e.Is("CSQE241") && e.Values["STATUS"] == string(Failed): // a shared message data set has failed
		return finding.StructureError
	case strings.HasSuffix(e.ID, "I"):
		return ""
	case e.Is("CSQJ"): // log manager
		return finding.LogError
	case e.Is("CSQE"): // coupling facility manager
		return finding.StructureError
	}
	return ""
}

func (e Event) isStructureFailure() bool {
	return e.Is("CSQE035") || e.Is("CSQE007") && strings.Contains(e.Text, "EEPLSTRFAILURE")
}

func (e Event) isLostConnection() bool {
	return e.Is("CSQE142", "CSQE143") || e.Is("CSQE007") && strings.Contains(e.Text, "EEPLLOSSCONN")
}

func (g *Group) isOld(e Event) bool {
	_, latest := e.At.PastBounds(g.Observed)
	return !latest.IsZero() && g.Observed.Sub(latest) > recentFailureAge
}

// isOver reports whether a status that is newer than a message shows that its problem has ended.
// No status covers the other messages, so they only age.
func (g *Group) isOver(e Event) bool {
	if _, latest := e.At.PastBounds(g.Observed); latest.After(g.Observed) { // the console log is collected last
		return false
	}
	if e.Is("CSQJ110", "CSQJ111", "CSQJ115", "CSQJ128") { // last active log; out of space; offload failed; offload task failed
		m, ok := g.Member(e.Member)
		return ok && m.Log.ToOffload == KnownNumber(0)
	}
	s, ok := g.Structure(e.Structure)
	if !ok || !slices.Contains([]Status{Active, InBackup, NotFound}, s.Status) {
		return false
	}
	hasFailed := func(c StructureConnection) bool { return c.Status != Active && c.Status != None }
	// A member that has lost a structure may be shown like one that never used it.
	isBack := func(c StructureConnection) bool { return c.Member == e.Member && c.Status == Active }
	return e.isStructureFailure() || e.isLostConnection() && slices.ContainsFunc(s.Connections, isBack) && !slices.ContainsFunc(s.Connections, hasFailed)
}

// isUnresolved reports whether g.Events[i] announces an outage that is still going on:
// neither a later message nor the current status shows that the outage has ended.
func (g *Group) isUnresolved(i int) bool {
	e := g.Events[i]
	if g.isOver(e) {
		return false
	}
	var resolves func(Event) bool
	switch {
	case e.Is("CSQJ111", "CSQJ115", "CSQJ128"): // out of space; offload failed; offload task failed
		// CSQJ003 and CSQJ033 report that an archive log was written.
		resolves = func(later Event) bool { return later.Member == e.Member && later.Is("CSQJ003", "CSQJ033") }
	case e.Is("CSQE035"): // structure in failed state
		if _, ok := g.Structure(e.Structure); !ok {
			return false
		}
		// CSQE131 reports that the recovery of a structure has completed.
		resolves = func(later Event) bool { return later.Structure == e.Structure && later.Is("CSQE131") }
	default:
		return false
	}
	for j, later := range g.Events {
		if resolves(later) && g.Follows(j, i) {
			return false
		}
	}
	return true
}

// Percentages of the active logs that are full and not offloaded. A burst, such as a structure
// backup, can briefly fill two logs of each copy.
const offloadWarningPercent, offloadCriticalPercent = 25, 80

// IsOffloadBehind reports whether more full active logs wait to be archived than a burst explains.
func (l Log) IsOffloadBehind() bool {
	waiting := l.ToOffload.Value
	return waiting > 2*int64(len(l.Copies)) && waiting*100 >= l.Total.Value*offloadWarningPercent
}

// fullLogFindings reports members whose offload, according to DISPLAY LOG, does not keep
// up. This works without a console log.
func (g *Group) fullLogFindings() []finding.Finding {
	var findings []finding.Finding
	for _, m := range g.Members {
		waiting := m.Log.ToOffload.Value
		total := m.Log.Total.Value
		// Each copy of the log has one data set that is being written, which DISPLAY LOG
		// may leave out of the waiting count. With 8 logs in 2 copies, 6 waiting logs
		// therefore already mean that none is free.
		copies := int64(len(m.Log.Copies))
		if waiting == 0 || waiting < total-copies && !m.Log.IsOffloadBehind() {
			continue
		}
		f := finding.ForTarget(g.Name, finding.LogFull, "%s: %d of %d active logs are full and not offloaded", m.Name, waiting, total).
			About(m.Name).WithMeasurement(float64(waiting), finding.Count)
		hasSpace := waiting < total-copies || slices.ContainsFunc(m.Log.Copies, func(c LogCopy) bool { return c.Full.Value < 100 })
		if hasSpace && waiting*100 < total*offloadCriticalPercent {
			f.Severity = finding.Warning
		}
		findings = append(findings, f)
	}
	return findings
}
