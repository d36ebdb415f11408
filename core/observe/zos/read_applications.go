package zos

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/format/mqsc"
)

// Application is who is connected to a member: connections that are alike count
// once.
type Application struct {
	Type    string // BATCH, RRSBATCH, CICS, IMS, CHINIT, USER; empty: not told
	Name    string // APPLTAG: of a batch connection the job, of CICS the region
	Channel string // of a CHINIT connection: by which it comes
	Count   int
}

// UserConnections asks for the connections that are not the queue manager's own. A
// command for one member (CMDSCOPE) is all that DISPLAY CONN takes (manual topic
// q086140_).
const UserConnections = "DISPLAY CONN(*) WHERE(APPLTYPE NE SYSTEM) TYPE(CONN) APPLTYPE APPLTAG CHANNEL"

// systemTypes are the types of connections that the queue manager and its own parts
// have.
var systemTypes = []string{"SYSTEM", "SYSTEMAL", "SYSTEMEXT"}

// readApplications asks who is connected to the member that takes the backups. It is
// a fact beside the others: whoever does not answer leaves it not known, and there
// is no finding for it.
func (r *reader) readApplications() {
	name := r.target.Backup
	m := r.members[name]
	if m == nil || m.Status.Down() {
		return
	}
	found := map[string]mqsc.Reply{}
	if answered, err := r.command(r.target.Name, UserConnections+" CMDSCOPE("+name+")"); err == nil && !answered.Failed {
		r.attribute(found, answered, "")
	}
	if _, ok := found[name]; !ok {
		if own, err := r.command(name, UserConnections); err == nil && !own.Failed {
			r.attribute(found, own, name)
		}
	}
	answer, ok := found[name]
	if _, cut := answer.Message("CSQM298"); !ok || cut { // the console showed a part
		return
	}
	m.Applications, m.HasApplications = applicationsOf(answer.Answer), true
}

// applicationsOf counts the connections that are applications'. Those of the channel
// initiator are where they come by a channel.
func applicationsOf(answer mqsc.Answer) []Application {
	counts := map[Application]int{}
	for _, o := range answer.Objects {
		if text(o, "CONN") == "" {
			continue
		}
		a := Application{Type: strings.ToUpper(text(o, "APPLTYPE")), Name: text(o, "APPLTAG"), Channel: text(o, "CHANNEL")}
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
