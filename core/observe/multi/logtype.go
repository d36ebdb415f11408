package multi

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
)

// readLogType determines the log type (circular, linear or replicated) and the log
// management mode (who removes extents). The sources are DISPLAY QMSTATUS, whose
// attributes are in upper case (LOGTYPE), and the file qm.ini, whose settings are in
// mixed case (LogType). Neither value is ever guessed: if the sources disagree or do not
// report it, deletion is blocked.
func (r *logReader) readLogType() {
	log := &r.facts.Log
	kind, reason := r.resolveLogType()
	if reason != "" {
		r.AddFinding(finding.LogNotIdentified, "%s", reason)
	}
	log.Type = kind
	if kind == Circular {
		return
	}
	management, reason := r.resolveLogManagement()
	if reason != "" {
		r.AddFinding(finding.LogNotIdentified, "%s", reason)
	}
	log.Management = management
	r.setRemover()
	r.readOldestUnarchived()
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

// reuseSign returns what shows that a queue manager keeps extents for reuse although its qm.ini
// implies LogManagement=Manual, or "" if nothing does. The names of such extents start with R
// (Rnnnnnnn.LOG; IBM topic "What logs look like"), and REUSESZ is their total size.
//
// That has two possible causes, which mqhk cannot tell apart. MQ may prepare its next extents under
// these names with any setting. Or qm.ini was edited without a restart, so that MQ still manages the
// log itself. In both cases, mqhk cleans the log as usual: what it deletes is either unneeded, or
// has a copy in a store.
func (r *logReader) reuseSign() string {
	if r.facts.Log.Type != Linear || r.facts.Log.Management != Manual {
		return ""
	}
	size, _ := r.status.attribute("REUSESZ")
	switch {
	case size == "":
		return joinNames(r.facts.Reuse)
	case isAboveZero(size):
		return "REUSESZ(" + size + ")"
	}
	return "" // any R files are left over from an earlier setting
}

// isAboveZero reports whether a size in DISPLAY QMSTATUS is neither blank nor 0.
func isAboveZero(size string) bool { return strings.Trim(size, "0") != "" }

// checkManualManagement blocks deletion if the queue manager seems to run with
// LogManagement=Archive, whatever qm.ini says. It then waits for extents to be archived, so somebody
// may rely on their copies. ARCHLOG is the other sign of that; see resolveLogManagement.
func (r *logReader) checkManualManagement() {
	sign := r.reuseSign()
	waiting, _ := r.status.attribute("ARCHSZ")
	if sign == "" || !isAboveZero(waiting) {
		return
	}
	r.Report(finding.New(finding.LogNotIdentified, "qm.ini implies LogManagement=Manual, but the queue manager keeps extents for reuse (%s), "+
		"and DISPLAY QMSTATUS reports extents waiting to be archived: ARCHSZ(%s)", sign, waiting).
		WithRemedy("If qm.ini was edited, restart the queue manager, so that it uses the new setting."))
	r.facts.Log.Management = ""
	r.setRemover()
}

// reportReuse says that the queue manager may still remove extents itself; see reuseSign. That is a
// warning only if a hold, a note or a recovery window keeps log, because MQ knows none of them.
func (r *logReader) reportReuse() {
	sign := r.reuseSign()
	if sign == "" {
		return
	}
	f := finding.New(finding.OthersMayDelete, "qm.ini implies LogManagement=Manual, but the queue manager keeps extents for reuse (%s). "+
		"If it still manages the log itself, it may remove the log that a hold, a note or a recovery window keeps", sign)
	f = f.About(finding.LogManagement).WithRemedy("If LogManagement in qm.ini was changed after the queue manager started, restart the queue manager. " +
		"Otherwise MQ only prepares its next extents under these names, and removes no log.")
	if len(r.Holds) == 0 && len(observe.KeepingNotes(r.notes)) == 0 && r.Target.RecoveryWindow == 0 {
		f = f.WithSeverity(finding.Info)
	}
	r.Report(f)
}

// setRemover records whether mqhk or the queue manager removes extents. If the log type
// is unknown, mqhk removes none.
func (r *logReader) setRemover() {
	log := r.facts.Log
	r.Inventory.IsReplicated = log.Type == Replicated
	switch {
	case log.Type == Linear && log.Management == Manual:
		r.Inventory.Remover = recovery.ByHousekeeper
	case log.Type == Linear && log.Management == Archiving:
		r.Inventory.Remover = recovery.ByManagerOnceArchived
	default:
		r.Inventory.Remover = recovery.ByManager
	}
}

// OldestUnarchived returns ARCHLOG of a DISPLAY QMSTATUS: the oldest extent that waits to be
// archived, or "" if none does. MQ may then show it blank, or omit it. known is false if it is
// omitted although ARCHSZ counts extents, or along with RECSZ, as before IBM MQ 9.0.2.
func OldestUnarchived(status mqsc.Object) (extent string, known bool) {
	if _, ok := status.Get("ARCHLOG"); ok {
		return observe.Attribute(status, "ARCHLOG"), true
	}
	_, hasSizes := status.Get("RECSZ")
	return "", hasSizes && !isAboveZero(observe.Attribute(status, "ARCHSZ"))
}

func (r *logReader) readOldestUnarchived() {
	if r.Inventory.Remover != recovery.ByManagerOnceArchived || r.status.kind != statusOK {
		return
	}
	value, reported := OldestUnarchived(r.status.object)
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
	log.Primary = int(r.settings.PrimaryFiles.Value)
	log.Secondary = int(r.settings.SecondaryFiles.Value)
	for name, field := range map[string]*int{"LOGPRIM": &log.Primary, "LOGSEC": &log.Secondary, "LOGINUSE": &log.InUse, "LOGUTIL": &log.Utilised} {
		value, _ := r.status.attribute(name)
		if number, err := strconv.Atoi(value); err == nil && number >= 0 {
			*field = number
		}
	}
}

// checkCircular reads the usage of a circular log and reports missing primary files,
// which are the files that MQ preallocates. Nothing is deleted from such a log, so
// missing data is not critical.
func (r *logReader) checkCircular() {
	r.readUsage()
	path, _ := r.logDirectory()
	r.facts.Log.Directory = mqini.ActiveDir(path)
	r.checkPrimaryFiles()
	_ = r.readFileSystem() // the free space is optional

	if len(r.unchecked) > 0 { // otherwise reportUnchecked could report only that the observation time is unknown
		r.reportUnchecked()
	}
}

// maxLogFiles is the limit on LogPrimaryFiles plus LogSecondaryFiles.
const maxLogFiles = 511

const circularLossRemedy = "If the file was moved, move it back. Otherwise save the definitions (dmpmqcfg) and messages, and contact IBM support."

// checkPrimaryFiles reports primary files of a circular log that are missing or empty.
func (r *logReader) checkPrimaryFiles() {
	log := r.facts.Log
	body, ok := r.Try(mq.LogDir, log.Directory)
	files, err := observe.ParseListing(body)
	if !ok || err != nil || log.Primary == 0 {
		r.notChecked("whether all primary log files exist (LOGDIR %s, LOGPRIM or LogPrimaryFiles)", log.Directory)
		return
	}
	present := make(map[int]bool)
	highestNumber := 1 // a log has at least two primary files, numbered 0 and 1
	for _, f := range files {
		if kind, number, isExtent := log.parseExtentName(f.Name); isExtent && kind == mq.LogExtent {
			present[number] = f.Bytes > 0
			highestNumber = max(highestNumber, number)
		}
	}
	// After migmqlog has converted a linear log, the numbers may start anywhere. That cannot be
	// mistaken for a loss if even the secondary files would have lower numbers.
	first := 0
	if numbers := slices.Sorted(maps.Keys(present)); len(numbers) > 0 && numbers[0] >= log.Primary+log.Secondary {
		first = numbers[0]
	}
	// A higher number of primary files takes effect gradually, so only a gap proves a loss.
	expected := min(log.Primary, maxLogFiles, highestNumber-first+1)
	var missing []Extent
	for number := first; number < first+expected; number++ {
		if !present[number] {
			missing = append(missing, Extent{Name: mq.ExtentName(number)})
		}
	}
	switch {
	case len(missing) > 0:
		r.Report(finding.New(finding.SegmentMissing, "the circular log has %d primary files; missing or empty in %s: %s",
			log.Primary, log.Directory, joinNames(missing)).
			WithRemedy("Do not stop the queue manager. " + circularLossRemedy))
	case expected < log.Primary && r.status.hasAny("LOGPRIM"):
		r.Report(finding.New(finding.LogGap, "the circular log has %d primary files, but %s has only %d", log.Primary, log.Directory, expected).
			WithRemedy("If LogPrimaryFiles was raised, MQ adds the files as it needs them. Otherwise find the missing files before you stop the queue manager."))
	}
}
