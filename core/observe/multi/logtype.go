package multi

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/humanize"
)

// readLogType determines the log type and the log management mode. They are never
// guessed: if the sources disagree or are silent, deletion is blocked.
func (r *logReader) readLogType() {
	log := &r.facts.Log
	kind, reason := r.resolveLogType()
	if reason != "" {
		r.AddFinding(finding.LogKindUnknown, "%s", reason)
	}
	log.Type = kind
	if kind == Circular {
		return
	}
	management, reason := r.resolveLogManagement()
	if reason != "" {
		r.AddFinding(finding.LogKindUnknown, "%s", reason)
	}
	log.Management = management
	r.setRemover()
	r.readArchiveLog()
	r.readUsage()
}

// resolveLogType compares LOGTYPE, which older MQ versions do not report, with LogType in
// qm.ini. If the type is unknown, it returns the reason.
func (r *logReader) resolveLogType() (LogType, string) {
	value, reported := r.status.attribute("LOGTYPE")
	kind := LogType(strings.ToUpper(value))
	if reported && kind != Circular && kind != Linear && kind != Replicated {
		return "", fmt.Sprintf("DISPLAY QMSTATUS reports an unknown LOGTYPE(%s)", value)
	}
	ini := r.settings.Type
	switch {
	case ini.State == mqini.Unclear:
		return "", fmt.Sprintf("LogType in qm.ini is invalid or ambiguous (line %d)", ini.Line)
	case !reported && !ini.Known():
		return "", "neither DISPLAY QMSTATUS (LOGTYPE) nor qm.ini (LogType) reports the log type" + r.settingsProblem()
	case reported && ini.Known() && string(ini.Value) != string(kind):
		return "", fmt.Sprintf("DISPLAY QMSTATUS reports LOGTYPE(%s), but qm.ini has LogType=%s", value, ini.Value)
	case !reported:
		kind = LogType(ini.Value)
	}
	if kind == Circular && r.status.hasAny("CURRLOG", "RECLOG", "MEDIALOG") {
		return "", "the log type is circular, but DISPLAY QMSTATUS reports extents, which only a linear log has"
	}
	return kind, ""
}

// settingsProblem returns, in parentheses, why qm.ini could not be used, or "" if it
// could.
func (r *logReader) settingsProblem() string {
	switch {
	case r.settings.problem != "":
		return " (" + r.settings.problem + ")"
	case !r.settings.isRead:
		return " (" + r.FailureReasons(mqsIniFile, "dspmqinf "+r.Target.Name, r.settings.path) + ")"
	}
	return ""
}

// resolveLogManagement returns LogManagement, which only qm.ini has, or the reason it is
// unknown. A Log stanza without the setting means Manual, as in all versions before
// 9.0.2. As a cross-check, ARCHLOG (the oldest extent waiting to be archived) may have a
// value only with LogManagement=Archive.
func (r *logReader) resolveLogManagement() (LogManagement, string) {
	s := r.settings
	switch {
	case s.problem != "" || !s.isRead:
		return "", "cannot determine LogManagement" + r.settingsProblem()
	case s.Management.State == mqini.Unclear:
		return "", fmt.Sprintf("LogManagement in qm.ini is invalid or ambiguous (line %d)", s.Management.Line)
	}
	management := Manual
	if s.Management.Known() {
		management = LogManagement(s.Management.Value)
	}
	if waiting, _ := r.status.attribute("ARCHLOG"); waiting != "" && management != Archiving {
		return "", fmt.Sprintf("qm.ini implies LogManagement=%s, but DISPLAY QMSTATUS reports an extent waiting to be archived: ARCHLOG(%s)", management, waiting)
	}
	return management, ""
}

// checkManualManagement verifies LogManagement=Manual. Only a queue manager that manages
// its own log keeps extents for reuse, as R files (Rnnnnnnn.LOG; IBM: "What logs look
// like").
//
// If REUSESZ, the size of those extents, is not zero, then qm.ini was edited without a
// restart or is truncated, and both mqhk and the queue manager would remove extents. R
// files alone may be left over from an earlier setting, so they are only reported as not
// checked.
func (r *logReader) checkManualManagement() {
	log := &r.facts.Log
	if log.Type != Linear || log.Management != Manual {
		return
	}
	reuseSize, _ := r.status.attribute("REUSESZ")
	size, err := strconv.Atoi(reuseSize)
	files := ""
	if len(r.facts.Reuse) > 0 {
		files = fmt.Sprintf(", %s in %s (%s)", humanize.Count(len(r.facts.Reuse), "R file"), log.Directory, joinNames(r.facts.Reuse))
	}
	if reuseSize == "" || err == nil && size == 0 {
		if files != "" {
			r.unchecked = append(r.unchecked, "whether the queue manager removes extents itself: qm.ini implies LogManagement=Manual, but reuse extents exist"+files)
		}
		return
	}
	r.AddFinding(finding.LogKindUnknown, "qm.ini implies LogManagement=Manual, but the queue manager holds extents for "+
		"reuse, as it does when it manages the log itself: DISPLAY QMSTATUS reports "+
		"REUSESZ(%s)%s. If qm.ini was edited, restart the queue manager; if the "+
		"extents are left over, remove them with RESET QMGR TYPE(REDUCELOG)", reuseSize, files)
	log.Management = ""
	r.setRemover()
}

// setRemover records whether mqhk or the queue manager removes extents. If the log type
// is unknown, mqhk removes none.
func (r *logReader) setRemover() {
	log := r.facts.Log
	switch {
	case log.Type == Linear && log.Management == Manual:
		r.Inventory.Remover = recovery.ByHousekeeper
	case log.Type == Linear && log.Management == Archiving:
		r.Inventory.Remover = recovery.ByManagerOnceArchived
	default:
		r.Inventory.Remover = recovery.ByManager
	}
}

// readArchiveLog reads ARCHLOG, the oldest extent waiting to be archived. It is blank if
// there is none.
func (r *logReader) readArchiveLog() {
	if r.Inventory.Remover != recovery.ByManagerOnceArchived || r.status.kind != statusOK {
		return
	}
	value, reported := r.status.attribute("ARCHLOG")
	kind, _, err := mq.ParseExtent(value)
	switch {
	case !reported:
		r.AddFinding(finding.ResponseInvalid, "LogManagement=Archive, but %s does not report ARCHLOG: cannot "+
			"determine which extents are waiting to be archived", r.status.query)
	case value == "":
	case err != nil || kind != mq.LogExtent:
		r.AddFinding(finding.ResponseInvalid, "ARCHLOG(%s) in DISPLAY QMSTATUS is not a log extent name", value)
	default:
		r.facts.Log.OldestUnarchived = value
	}
}

// readUsage reads the log's size and usage. All attributes are optional.
func (r *logReader) readUsage() {
	log := &r.facts.Log
	log.Primary, log.Secondary = int(r.settings.PrimaryFiles.Value), int(r.settings.SecondaryFiles.Value)
	for name, field := range map[string]*int{"LOGPRIM": &log.Primary, "LOGSEC": &log.Secondary, "LOGINUSE": &log.InUse, "LOGUTIL": &log.Utilised} {
		value, _ := r.status.attribute(name)
		if number, err := strconv.Atoi(value); err == nil && number >= 0 {
			*field = number
		}
	}
}

// checkCircular reads the usage of a circular log and reports missing primary files.
// Nothing is deleted from such a log, so missing data is not critical.
func (r *logReader) checkCircular() {
	r.readUsage()
	path, _ := r.logDirectory()
	r.facts.Log.Directory = mqini.ActiveDir(path)
	r.checkPrimaryFiles()
	r.readFileSystem()
	if len(r.unchecked) > 0 { // a missing clock alone does not matter here
		r.reportUnchecked()
	}
}

// maxLogFiles is the limit on LogPrimaryFiles plus LogSecondaryFiles.
const maxLogFiles = 511

func (r *logReader) checkPrimaryFiles() {
	log := r.facts.Log
	body, ok := r.Try(mq.LogDir, log.Directory)
	files, err := observe.ParseListing(body)
	if !ok || err != nil || log.Primary == 0 {
		r.notChecked("whether all primary log files exist (LOGDIR %s, LOGPRIM or LogPrimaryFiles)", log.Directory)
		return
	}
	present, highest := make(map[int]bool), 1 // a log has at least two primary files
	for _, f := range files {
		if kind, number, named := log.parseExtentName(f.Name); named && kind == mq.LogExtent {
			present[number], highest = f.Bytes > 0, max(highest, number)
		}
	}
	expected := min(log.Primary, maxLogFiles)
	if value, _ := r.status.attribute("LOGPRIM"); value != strconv.Itoa(log.Primary) {
		// The value is from qm.ini and may not be in effect yet.
		expected = min(expected, highest+1)
	}
	var missing []Extent
	for number := range expected {
		if !present[number] {
			missing = append(missing, Extent{Name: mq.ExtentName(number)})
		}
	}
	if len(missing) == expected && len(present) >= expected {
		// Numbering from 0 is unconfirmed for a log that migmqlog made circular.
		r.notChecked("whether all primary log files exist: their numbers do not start at %s", mq.ExtentName(0))
	} else if len(missing) > 0 {
		r.AddFinding(finding.LogFileMissing, "the circular log has %d primary files; missing or empty in %s: %s", log.Primary, log.Directory, joinNames(missing))
	}
}
