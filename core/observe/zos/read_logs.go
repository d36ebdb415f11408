package zos

import (
	"errors"
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/queries"
)

// readLogs reads DISPLAY LOG of every member.
func (r *reader) readLogs() {
	for name, response := range r.queryEach(queries.Log) {
		log := &r.members[name].Log
		log.Parameters = parseParameters(response.Response)
		// the log status report
		message, ok := response.Message("CSQJ370")
		r.expect(logSource, "report CSQJ370I"+failureReason(response.Response), ok)
		r.expect(logSource, "MAXARCH", log.Parameters.Number("MAXARCH").Known)
		if !ok {
			continue
		}
		status := message.LogStatus()
		r.expect(logSource, "the number of full logs", status.Total != "")
		r.expect(logSource, "the current log", len(status.Copies) > 0)
		r.expect(logSource, "the latest RBA", status.LatestRBA != "")
		r.expect(logSource, "the state of the offload task", status.Offload != "")
		log.Known = true
		log.ToOffload = parseNumber(status.ToOffload)
		log.Total = parseNumber(status.Total)
		log.Offload = status.Offload
		log.Latest = parsePosition(status.LatestRBA)
		log.StartedRBA = parsePosition(status.RestartRBA)
		const dateLen = len("2026-01-10")
		if len(status.Restarted) == len("2026-01-10 09:58:41") {
			log.StartedAt = parseDateTime(status.Restarted[:dateLen], status.Restarted[dateLen+1:])
		}
		log.Suspended = No
		if status.Suspended {
			log.Suspended = Yes
		}
		for _, c := range status.Copies {
			log.Copies = append(log.Copies, LogCopy{Copy: int(parseNumber(c.Copy).Value), Full: parseNumber(c.Full), DataSet: c.DataSet})
		}
	}
}

// readArchives reads DISPLAY ARCHIVE of every member.
func (r *reader) readArchives() {
	for name, response := range r.queryEach(queries.Archive) {
		m := r.members[name]
		m.Archive = parseParameters(response.Response)
		r.expect(archiveSource, "ARCRETN"+failureReason(response.Response), m.ArchiveRetention().Known)
		r.expect(archiveSource, "ARCPFX1", m.Archive["ARCPFX1"] != "")
	}
}

// readSystems reads DISPLAY SYSTEM of every member.
func (r *reader) readSystems() {
	for name, response := range r.queryEach(queries.System) {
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
	var lastErr error
	for _, name := range r.memberNames() {
		body, err := r.query(mq.Job, name, printLogMapUtility)
		if err != nil {
			lastErr = err
			r.members[name].LogsError = failureText(err)
			missing = append(missing, mq.Query{Language: mq.Job, QueueManager: name, Text: printLogMapUtility})
			continue
		}
		report, err := bsds.Parse(body)
		switch {
		case err != nil:
		case report.Member != "" && report.Member != name:
			err = fmt.Errorf("the output is for queue manager %s", report.Member)
		case report.Group != "" && (report.Group != r.target.Name || r.group.Standalone):
			err = fmt.Errorf("the output is for a member of group %s", report.Group)
		default:
			r.setBSDS(r.members[name], &report)
			continue
		}
		r.members[name].BSDSError = err.Error()
		if parseErr, ok := errors.AsType[*bsds.Error](err); ok && parseErr.IsLayout {
			r.addUnrecognised(unrecognisedReply{source: bsdsSource, problem: parseErr.Text, blocksDeletion: true})
			continue
		}
		r.report(finding.New(finding.ResponseInvalid, "JOB %s: %s: %v", name, printLogMapUtility, err).About(name))
	}
	r.reportUnanswered(finding.NotChecked, "log inventory (BSDS)", missing, lastErr)
}

// setBSDS uses a report only if it has the values that the parser treats as optional.
func (r *reader) setBSDS(m *Member, report *bsds.Report) {
	missing := r.missingInBSDS(m, report)
	if r.require(bsdsSource, missing, missing == "") {
		m.BSDS = report
	} else {
		m.BSDSError = "cannot find " + missing
	}
}

func (r *reader) missingInBSDS(m *Member, report *bsds.Report) string {
	// Without a status, archive logs may have been taken for active logs.
	if slices.ContainsFunc(slices.Concat(report.Active[:]...), func(log bsds.Log) bool { return log.Status == "" }) {
		return "the STATUS of an active log"
	}
	if r.group.Standalone || len(report.Archive[0]) == 0 { // the current log need not show an LRSN
		return ""
	}
	var width bsds.Width
	for log := range report.Logs {
		if !log.StartLRSN.Zero() {
			width = max(width, log.StartLRSN.Width())
		}
	}
	if width == 0 || !slices.ContainsFunc(report.Archive[0], func(log bsds.Log) bool { return log.StartLRSN.Known() }) {
		return "the LRSNs of the archive logs"
	}
	if lrsn := m.Usage.Structures.From; lrsn.Known() && !lrsn.Zero() && lrsn.Width() != width {
		return "LRSNs as long as those of DISPLAY USAGE"
	}
	return ""
}

// estimateActiveLogs estimates the active logs of each member whose BSDS is missing or
// unreadable, so that structure backups do not depend on it.
func (r *reader) estimateActiveLogs() {
	for _, name := range r.memberNames() {
		m := r.members[name]
		count := m.Log.Total.Value
		size, source := r.estimateLogSize(m)
		if m.BSDS != nil || size == 0 || count <= 0 || count > 1000 {
			continue
		}
		// IBM does not document whether DISPLAY LOG counts both copies, so assume that it does.
		if count >= 4 && count%2 == 0 && slices.ContainsFunc(m.Log.Copies, func(c LogCopy) bool { return c.Copy == 2 && c.DataSet != "" }) {
			count /= 2
		}
		const maxLogSize = 4 << 30
		m.EstimatedLogs = ActiveLogEstimate{Count: count, Bytes: int64(min(size, maxLogSize))}
		if r.group.CanQuery(mq.Job) { // otherwise the notice about z/OSMF says so
			r.addFinding(finding.CheckSkipped, "the size of the active logs, into which a backup must fit, is estimated from %s, because the BSDS was not read", source)
		}
	}
}

// estimateLogSize returns the bytes in an active log, which no MQSC command shows, or 0. IBM
// advises a primary allocation for archive logs (PRIQTY) that holds one, and its defaults
// for the two match (IBM topic "Using CSQ6ARVP").
func (r *reader) estimateLogSize(m *Member) (size uint64, source string) {
	const track = 48 << 10 // bytes of log on a 3390 track
	unit := map[string]int64{"BLK": m.Archive.Number("BLKSIZE").Value, "TRK": track, "CYL": 15 * track}[m.Archive["ALCUNIT"]]
	if quantity := m.Archive.Number("PRIQTY").Value; unit > 0 && unit <= 1<<20 && quantity > 0 && quantity <= 1<<30 {
		return uint64(unit * quantity), "PRIQTY"
	}
	for _, e := range r.group.EventsOf("CSQJ002") { // the end of an active log
		start := parsePosition(e.Values["STARTRBA"])
		end := parsePosition(e.Values["ENDRBA"])
		if e.Member == m.Name && start.Before(end) {
			size = end.Value() - start.Value() + 1
		}
	}
	return size, "CSQJ002I"
}
