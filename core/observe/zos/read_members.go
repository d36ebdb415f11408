package zos

import (
	"cmp"
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
)

// groupNamePattern matches the group name in the heading of the DISPLAY GROUP report.
var groupNamePattern = regexp.MustCompile(`(?i)\bIN GROUP ([A-Z][A-Z0-9@#$]{0,3})`)

// readMembers reads DISPLAY GROUP. Members configured in the target are always included,
// with an unknown state if the response omits them.
func (r *reader) readMembers() {
	for _, name := range r.target.Members {
		r.members[name] = &Member{Name: name, Status: MemberUnknown}
	}
	response, ok := r.queryAny("members and their states", "DISPLAY GROUP", finding.NoResponse)
	if ok {
		r.checkReportsComplete(r.target.Name, "DISPLAY GROUP", response)
		r.parseGroupReport(response)
	}
	r.indexPrefixes()
}

// readStandalone reads a target that is configured as a stand-alone queue manager, and
// verifies that it is not in a queue-sharing group. In a group, the recovery of a
// structure could need logs that the queue manager's own restart does not need.
func (r *reader) readStandalone() {
	m := &Member{Name: r.target.Name, Status: MemberUnknown}
	r.group.Standalone, r.members[m.Name] = true, m
	r.indexPrefixes()
	response, ok := r.queryAny("queue-sharing group membership", "DISPLAY SYSTEM", finding.NoResponse)
	if !ok {
		return
	}
	m.Status, m.System = MemberActive, parseParameters(response)
	if report, ok := response.Message("CSQJ322"); !ok || !report.Ended() {
		r.addFinding(finding.ResponseInvalid, "DISPLAY SYSTEM: report CSQJ322I is missing or incomplete")
	}
	if group := m.System["QSGNAME"]; group != "" {
		r.addFinding(finding.ResponseInvalid, "DISPLAY SYSTEM shows QSGNAME %s; configure that queue-sharing group as the target", group)
	}
}

// indexPrefixes fills r.prefixes. A command prefix identifies a member in console
// messages.
func (r *reader) indexPrefixes() {
	for _, name := range r.memberNames() {
		if prefix := r.members[name].Prefix; prefix != "" {
			r.prefixes[prefix] = name
		}
	}
	for _, name := range r.memberNames() { // Also accept the usual form of a prefix: the member name preceded by a symbol.
		for _, symbol := range []string{"", "!", "+", "-", "/", "%", "&", "$", "@", "#", "?", "*", "=", ".", "_", "|"} {
			if _, taken := r.prefixes[symbol+name]; !taken {
				r.prefixes[symbol+name] = name
			}
		}
	}
}

// parseGroupReport reads the members from CSQ5102I, the report of DISPLAY GROUP. IBM pads
// short group names with @.
func (r *reader) parseGroupReport(response mqsc.Response) {
	report, ok := response.Message("CSQ5102")
	if !ok {
		r.addFinding(finding.ResponseInvalid, "DISPLAY GROUP: the response has no member report (CSQ5102I)")
		return
	}
	if match := groupNamePattern.FindStringSubmatch(report.Text); len(match) > 1 && strings.TrimRight(match[1], "@") != strings.TrimRight(r.target.Name, "@") {
		r.addFinding(finding.ResponseInvalid, "DISPLAY GROUP: the response is from group %s", match[1])
		return
	}
	table, ok := report.ReadTable()
	if !ok {
		r.addFinding(finding.ResponseInvalid, "DISPLAY GROUP: cannot parse the table of members")
		return
	}
	for _, row := range table.Rows {
		name := table.Get(row, "NAME")
		if name == "" {
			continue
		}
		m := r.members[name]
		if m == nil {
			m = &Member{Name: name}
			r.members[name] = m
		}
		m.Number = parseNumber(table.Get(row, "NUM"))
		m.Prefix = table.Get(row, "PREFIX")
		m.Status = parseMemberStatus(table.Get(row, "STATUS"))
		m.Version = table.Get(row, "VER")
		m.DB2 = table.Get(row, "DB2")
		m.DB2Connection = strings.ToUpper(table.Get(row, "CONNECTION"))
	}
}

func parseMemberStatus(text string) MemberStatus {
	switch s := MemberStatus(strings.ToUpper(text)); s {
	case MemberActive, MemberInactive, MemberFailed, MemberCreated:
		return s
	default:
		return MemberUnknown
	}
}

// readLogs reads DISPLAY LOG of every member.
func (r *reader) readLogs() {
	for name, response := range r.queryEach("log status", "DISPLAY LOG") {
		log := &r.members[name].Log
		log.Parameters = parseParameters(response.Response)
		message, ok := response.Message("CSQJ370")
		if !ok {
			continue
		}
		status := message.LogStatus()
		log.Known = true
		log.ToOffload, log.Total = parseNumber(status.ToOffload), parseNumber(status.Total)
		log.Offload = status.Offload
		log.Latest, log.StartedRBA = parsePosition(status.LatestRBA), parsePosition(status.RestartRBA)
		if len(status.Restarted) == len("2026-01-10 09:58:41") {
			log.StartedAt = parseDateTime(status.Restarted[:10], status.Restarted[11:])
		}
		log.Suspended = No
		if status.Suspended {
			log.Suspended = Yes
		}
		for _, c := range status.Copies {
			log.Copies = append(log.Copies, LogCopy{int(parseNumber(c.Copy).Value), parseNumber(c.Full), c.DataSet})
		}
	}
}

// readArchives reads DISPLAY ARCHIVE of every member.
func (r *reader) readArchives() {
	for name, response := range r.queryEach("archive parameters", "DISPLAY ARCHIVE") {
		r.members[name].Archive = parseParameters(response.Response)
	}
}

// readSystems reads DISPLAY SYSTEM of every member.
func (r *reader) readSystems() {
	for name, response := range r.queryEach("system parameters", "DISPLAY SYSTEM") {
		r.members[name].System = parseParameters(response.Response)
	}
}

// parseParameters parses the parameter report, CSQJ322I, of DISPLAY LOG, ARCHIVE or
// SYSTEM.
func parseParameters(response mqsc.Response) Parameters {
	var parameters Parameters
	for _, message := range response.Messages {
		if !message.Is("CSQJ322") {
			continue
		}
		if parameters == nil {
			parameters = Parameters{}
		}
		for _, setting := range message.Settings() {
			parameters[setting.Name] = setting.Value()
		}
	}
	return parameters
}

// printLogMapUtility is the IBM utility that prints a bootstrap data set (BSDS), a
// member's inventory of its logs.
const printLogMapUtility = "CSQJU004"

// readBSDS reads each member's bootstrap data set. Truncated output is rejected, because
// a partial inventory could allow the deletion of required logs.
func (r *reader) readBSDS() {
	var missing []mq.Query
	var errs error
	for _, name := range r.memberNames() {
		body, err := r.query(mq.Job, name, printLogMapUtility)
		if err != nil {
			errs = errors.Join(errs, err)
			missing = append(missing, mq.Query{Language: mq.Job, QueueManager: name, Text: printLogMapUtility})
			continue
		}
		report, err := bsds.Parse(body)
		switch {
		case err != nil:
			r.addFinding(finding.ResponseInvalid, "JOB %s: %s: %v", name, printLogMapUtility, err)
		case report.Member != "" && report.Member != name:
			r.addFinding(finding.ResponseInvalid, "JOB %s: %s: the output is for queue manager %s", name, printLogMapUtility, report.Member)
		case report.Group != "" && (report.Group != r.target.Name || r.group.Standalone):
			r.addFinding(finding.ResponseInvalid, "JOB %s: %s: the output is for a member of group %s", name, printLogMapUtility, report.Group)
		default:
			r.members[name].BSDS = &report
		}
	}
	// With several failures, the finding lists only the queries and omits their errors.
	if len(missing) > 1 {
		errs = nil
	}
	r.reportUnanswered(finding.NotChecked, "log inventory (BSDS)", missing, errs)
}

// Application is a set of connections to a member with the same type, name and channel.
type Application struct {
	Type    string // BATCH, RRSBATCH, CICS, IMS, CHINIT, USER; empty if not reported
	Name    string // APPLTAG: the batch job or CICS region
	Channel string // only for connections of the channel initiator (CHINIT)
	Count   int
}

// UserConnections is the command that lists connections other than the queue manager's
// own. DISPLAY CONN can be routed (CMDSCOPE) only to a single member (IBM topic
// q086140_).
const UserConnections = "DISPLAY CONN(*) WHERE(APPLTYPE NE SYSTEM) TYPE(CONN) APPLTYPE APPLTAG CHANNEL"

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
	byMember := map[string]mqsc.Reply{}
	if replies, err := r.runMQSC(r.target.Name, UserConnections+" CMDSCOPE("+name+")"); err == nil && !replies.Failed {
		r.assignReplies(byMember, replies, "")
	}
	if _, ok := byMember[name]; !ok {
		if direct, err := r.runMQSC(name, UserConnections); err == nil && !direct.Failed {
			r.assignReplies(byMember, direct, name)
		}
	}
	response, ok := byMember[name]
	if _, truncated := response.Message("CSQM298"); !ok || truncated { // CSQM298I: console output limit exceeded
		return
	}
	m.Applications, m.HasApplications = countApplications(response.Response), true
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
