package cfbackup

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// This file checks which members (queue managers) of a queue-sharing group can take
// backups of its coupling facility structures. A backup writes a copy of the structure,
// the image, to the log of the member that takes it. The dedicated member is the one
// configured for this work. The fallback members, listed in the fallback_queue_managers setting, are
// used when it cannot take a backup.

// precondition is the result of checking one requirement for taking backups.
type precondition struct {
	name   string
	state  answer // whether the requirement is met: yes, no or notKnown
	detail string
}

// candidate is a member evaluated for taking backups.
type candidate struct {
	name   string
	checks []precondition
	space  logSpace // in the member's active logs
	// whyUnreadable explains, by structure name, why the member cannot read one of the
	// structure's shared message data sets.
	whyUnreadable map[string]string
}

// isEligible reports whether all preconditions are met. An unknown result counts as not
// met, because an image that fills all active logs would stop the member.
func (ca candidate) isEligible() bool {
	return !slices.ContainsFunc(ca.checks, func(c precondition) bool { return c.state != yes })
}

// problems describes the failed checks.
func (ca candidate) problems() string {
	var failed []string
	for _, c := range ca.checks {
		if c.state != yes {
			failed = append(failed, c.name+": "+c.detail)
		}
	}
	return strings.Join(failed, "; ")
}

// evaluateMember checks that a member is in the group, active and connected to Db2, that
// its command server responds, and that its log is not suspended and has free space.
func (pl planner) evaluateMember(name string) candidate {
	c := candidate{name: name, whyUnreadable: map[string]string{}}
	m, ok := pl.group.Member(name)
	// DISPLAY GROUP reports a number or a status for each member that it lists. If no
	// member has either, its output is missing and says nothing about this member.
	isListed := func(m zos.Member) bool { return m.Number.Known || m.Status != zos.MemberUnknown }
	if !ok || !isListed(*m) && slices.ContainsFunc(pl.group.Members, isListed) {
		c.checks = []precondition{{"member", no, fmt.Sprintf("DISPLAY GROUP does not list %s", name)}}
		return c
	}
	c.space = activeLogSpace(m)
	c.checks = []precondition{
		{"state", stateIs(string(m.Status), string(zos.MemberActive), string(zos.MemberUnknown)), string(m.Status)},
		checkCommandServer(m),
		checkDB2Connection(m),
		pl.checkActiveLog(m, c.space),
	}
	for i := range pl.group.DataSets {
		d := &pl.group.DataSets[i]
		if reason := whyUnreadable(d, name); reason != "" && c.whyUnreadable[d.Structure] == "" {
			c.whyUnreadable[d.Structure] = reason
		}
	}
	return c
}

// checkDB2Connection checks that the member can record a backup in Db2.
func checkDB2Connection(m *zos.Member) precondition {
	detail := orNotKnown(m.DB2Connection)
	if m.DB2Connection == "PENDING" {
		detail += " (Db2 is stopped, or SUSPEND QMGR FACILITY(DB2) is in effect)"
	}
	return precondition{"Db2", stateIs(m.DB2Connection, db2Active, ""), detail}
}

// stateIs returns yes if state equals want, notKnown if state is empty or equals
// unknownState, and no otherwise.
func stateIs(state, want, unknownState string) answer {
	switch state {
	case want:
		return yes
	case unknownState, "":
		return notKnown
	}
	return no
}

// checkCommandServer checks that the member's command server responds, which is needed to
// route a command to the member with CMDSCOPE. If the members were queried one by one
// instead of through routed commands, m.CommandServer is unknown. The member's response
// to DISPLAY LOG (m.Log.Known) then proves that the server works.
func checkCommandServer(m *zos.Member) precondition {
	switch {
	case m.CommandServer == zos.Yes, m.CommandServer == zos.FlagUnknown && m.Log.Known:
		return precondition{"command server", yes, "responding"}
	case m.CommandServer == zos.No:
		return precondition{"command server", no, "not responding"}
	}
	return precondition{"command server", notKnown, "not queried"}
}

// orNotKnown returns text, or "not known" if text is empty.
func orNotKnown(text string) string {
	if text == "" {
		return "not known"
	}
	return text
}

// checkActiveLog checks the log that the images would be written to.
func (pl planner) checkActiveLog(m *zos.Member, space logSpace) precondition {
	c := precondition{"log", yes, "free: " + space.String()}
	switch {
	case !m.Log.Known:
		c.state, c.detail = notKnown, "not known"
	case m.Log.Suspended == zos.Yes:
		c.state, c.detail = no, "suspended (SUSPEND QMGR LOG)"
	case onLastLog(m):
		c.state, c.detail = no, fmt.Sprintf("%d of %d active logs are not archived yet", m.Log.ToOffload.Value, m.Log.Total.Value)
	case !space.known:
		c.state, c.detail = notKnown, "free active log space is unknown"
	}
	return c
}

// whyUnreadable returns why a member cannot read a shared message data set, or "". A
// backup reads all data sets of the structure and otherwise fails with reason 00C50D00.
func whyUnreadable(d *zos.DataSet, member string) string {
	if d.Access != "" && d.Access != "ENABLED" {
		return fmt.Sprintf("the data set of %s has ACCESS(%s)", d.Owner, d.Access)
	}
	if d.Status == zos.Failed || d.Status == zos.InRecover {
		return fmt.Sprintf("the data set of %s has STATUS(%s)", d.Owner, d.Status)
	}
	for i := range d.Connections {
		if c := &d.Connections[i]; c.Member == member && c.IsUnusable() {
			return fmt.Sprintf("%s cannot read the data set of %s: STATUS(%s) AVAIL(%s); "+
				"first issue START SMDSCONN(%s) CFSTRUCT(%s) CMDSCOPE(%s)",
				member, d.Owner, c.Status, c.Available, d.Owner, d.Structure, member)
		}
	}
	return ""
}

// describeTraffic describes signs that applications use a member: connections, and
// messages in its own data sets. The dedicated member should have none, so that its log
// holds only images.
func describeTraffic(g *zos.Group, member string) string {
	var signs []string
	if m, ok := g.Member(member); ok && len(m.Applications) > 0 {
		signs = append(signs, "connected to "+member+": "+listApplications(m))
	}
	var messages int64
	for _, d := range g.DataSets {
		if d.Owner == member && d.Usage.Messages.Known {
			messages += d.Usage.Messages.Value
		}
	}
	if messages > 0 {
		signs = append(signs, fmt.Sprintf("%d messages in the shared message data sets were put through %s", messages, member))
	}
	return strings.Join(signs, "; ")
}

// listApplications lists the applications connected to a member, including the job that
// ran the query.
func listApplications(m *zos.Member) string {
	const maxListed = 5
	if !m.HasApplications {
		return "not known"
	}
	var names []string
	for i, a := range m.Applications {
		if i == maxListed {
			names = append(names, fmt.Sprintf("and %d more", len(m.Applications)-maxListed))
			break
		}
		name := strings.TrimSpace(a.Name + " (" + orNotKnown(a.Type) + ")")
		if a.Channel != "" {
			name = a.Channel + " (channel)"
		}
		if a.Count > 1 {
			name += fmt.Sprintf(" %d times", a.Count)
		}
		names = append(names, name)
	}
	if len(names) == 0 {
		return "none"
	}
	return strings.Join(names, ", ")
}

// dedicatedMember returns the name of the dedicated member; see backupMember.
func (pl planner) dedicatedMember() string { return backupMember(pl.request) }

// backupMember returns the name of the dedicated member: the task's setting
// backup_queue_manager or, if that is empty, the member that is configured for the
// target.
func backupMember(request sdk.Request) string {
	if name := request.Config.String("backup_queue_manager"); name != "" {
		return strings.ToUpper(name)
	}
	return request.Target.Backup
}

// candidates evaluates the dedicated member and then the fallback members, in order of
// preference.
func (pl planner) candidates() []candidate {
	var all []candidate
	for _, name := range append([]string{pl.dedicatedMember()}, pl.request.Config.Strings("fallback_queue_managers")...) {
		name = strings.ToUpper(name)
		if name != "" && !slices.ContainsFunc(all, func(c candidate) bool { return c.name == name }) {
			all = append(all, pl.evaluateMember(name))
		}
	}
	return all
}
