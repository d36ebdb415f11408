package zos

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/queries"
)

// Application is a set of connections to a member with the same type, name and channel.
type Application struct {
	Type    string // BATCH, RRSBATCH, CICS, IMS, CHINIT, USER; empty if not reported
	Name    string // APPLTAG: the batch job or CICS region
	Channel string // only for connections of the channel initiator (CHINIT)
	Count   int
}

// systemTypes are the APPLTYPE values of the queue manager's own connections.
var systemTypes = []string{"SYSTEM", "SYSTEMAL", "SYSTEMEXT"}

// readApplications reads the connections to the member that is configured to take the
// structure backups. The data is optional, so a missing response causes no finding.
func (r *reader) readApplications() {
	name := r.target.Backup
	m := r.members[name]
	if m == nil || m.Status.Down() {
		return
	}
	// Route the command through the group. If the member does not reply, query it
	// directly.
	byMember := map[string]mqsc.Reply{}
	if replies, err := r.runMQSC(r.target.Name, queries.Applications, " CMDSCOPE("+name+")"); err == nil && !replies.Failed {
		r.assignReplies(byMember, replies, "")
	}
	if _, ok := byMember[name]; !ok {
		if direct, err := r.runMQSC(name, queries.Applications, ""); err == nil && !direct.Failed {
			r.assignReplies(byMember, direct, name)
		}
	}
	response, ok := byMember[name]
	if _, truncated := response.Message("CSQM298"); !ok || truncated { // CSQM298I: console output limit exceeded
		return
	}
	m.Applications = countApplications(response.Response)
	isConnection := func(o mqsc.Object) bool { return attrText(o, "CONN") != "" }
	m.ApplicationsKnown = response.NotFound() || slices.ContainsFunc(response.Objects, isConnection)
}

// countApplications groups the application connections. Channel initiator connections
// count only if they have a channel.
func countApplications(response mqsc.Response) []Application {
	counts := map[Application]int{}
	for _, o := range response.Objects {
		if attrText(o, "CONN") == "" {
			continue
		}
		a := Application{Type: strings.ToUpper(attrText(o, "APPLTYPE")), Name: attrText(o, "APPLTAG"), Channel: attrText(o, "CHANNEL")}
		if slices.Contains(systemTypes, a.Type) || a.Type == "CHINIT" && a.Channel == "" {
			continue
		}
		counts[a]++
	}
	var all []Application
	for a, n := range counts {
		a.Count = n
		all = append(all, a)
	}
	slices.SortFunc(all, func(a, b Application) int {
		return cmp.Or(cmp.Compare(a.Type, b.Type), cmp.Compare(a.Name, b.Name), cmp.Compare(a.Channel, b.Channel))
	})
	return all
}
