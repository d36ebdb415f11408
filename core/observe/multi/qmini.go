package multi

import (
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/mq"
)

// These are MQ's default locations. The data directory normally comes from mqs.ini or the
// dspmqinf command. A path built from the queue manager's name is a last resort and is
// treated as a guess.
const (
	mqsIniFile = "/var/mqm/mqs.ini"
	dataRoot   = "/var/mqm/qmgrs/"
	logRoot    = "/var/mqm/log/"
)

// logSettings holds the log-related settings of qm.ini.
type logSettings struct {
	mqini.LogSettings
	dataDir string // queue manager data directory; empty if unknown
	path    string // path of qm.ini; empty if unknown
	isRead  bool   // qm.ini was read and has a Log stanza
	problem string // why qm.ini cannot be used, if it is invalid

	// suppressed and suppressedJSON list the lifecycleMessages that qm.ini keeps out
	// of the text error log and the JSON error logs, respectively.
	suppressed, suppressedJSON []string
}

// readSettings locates and reads qm.ini.
func (r *logReader) readSettings() {
	s := &r.settings
	guessed := false
	s.dataDir, s.problem = r.findDataDir()
	if s.dataDir == "" {
		if s.problem != "" {
			return
		}
		s.dataDir = dataRoot + mqini.MangledName(r.Target.Name)
		guessed = true
	}
	path := mq.JoinPath(s.dataDir, "qm.ini")
	s.path = path
	body, ok := r.Try(mq.File, path)
	if !ok {
		return
	}
	file := mqini.Parse(body)
	s.LogSettings = mqini.Log(file)
	stanza, found := file.Get("Log")
	if !found {
		s.problem = path + " has no Log stanza"
		return
	}
	s.isRead = true
	if line, invalid := findInvalidLine(stanza, s.Problems); invalid {
		s.problem = path + ": " + line
	}
	if guessed {
		r.verifyGuessedIni(path)
	}
	services := mqini.MessageServices(file)
	// A message service is a destination for diagnostic messages. The first one is the
	// text error log, which always exists.
	r.facts.Log.Suppressed = suppressedMessages(services[:1], recoveryLogMessages)
	s.suppressed = suppressedMessages(services[:1], lifecycleMessages)
	s.suppressedJSON = suppressedMessages(slices.DeleteFunc(services[1:], func(m mqini.MessageService) bool { return !m.JSON }), lifecycleMessages)
}

// findDataDir returns the queue manager's data directory from mqs.ini or, if that file
// is unreadable, from the dspmqinf command. Both results are empty if neither is
// available. reason is set if the response does not give the directory.
func (r *logReader) findDataDir() (dir, reason string) {
	source := mqsIniFile
	body, ok := r.Try(mq.File, source)
	file := mqini.Parse(body)
	manager, err := mqini.FindManager(file, r.Target.Name)
	hasDataDir := func(m mqini.Manager) bool { _, ok := m.DataDir(); return ok }
	if !ok || !hasDataDir(manager) && !slices.ContainsFunc(mqini.Managers(file), hasDataDir) {
		source = "dspmqinf " + r.Target.Name
		body, ok = r.Try(mq.CTL, source)
		if !ok {
			return "", ""
		}
		manager, err = mqini.FindManager(mqini.Parse(body), r.Target.Name)
	}
	if err != nil {
		return "", source + ": " + err.Error()
	}
	dir, ok = manager.DataDir()
	if !ok {
		return "", source + " does not contain the queue manager's data directory"
	}
	return dir, ""
}

// verifyGuessedIni checks that a qm.ini found at the default path belongs to this queue
// manager: its LogPath must match the LOGPATH that DISPLAY QMSTATUS reports. If they
// differ, the settings are discarded. If either is unknown, the file is accepted and
// reported as not checked.
func (r *logReader) verifyGuessedIni(path string) {
	fromStatus := r.status.logPath()
	fromIni := r.settings.Path.Value
	switch {
	case fromStatus == "" || fromIni == "":
		r.notChecked("whether %s belongs to this queue manager: it is the default path, "+
			"and no source confirms it (%s, LOGPATH of DISPLAY QMSTATUS)", path, mqsIniFile)
	case !mq.SameLogPath(fromStatus, fromIni):
		r.settings.LogSettings = mqini.LogSettings{}
		r.settings.isRead = false
		r.settings.problem = path + " belongs to another queue manager: LogPath=" + fromIni + ", but LOGPATH(" + fromStatus + ")"
	}
}

// findInvalidLine returns the first problem that is on neither the stanza's header nor
// one of its attributes, such as a line that is not of the form Name=Value. A file with
// such a line may be truncated, and the missing attributes would silently get their
// defaults.
func findInvalidLine(stanza mqini.Stanza, problems []mqini.Problem) (string, bool) {
	for _, p := range problems {
		isAttribute := slices.ContainsFunc(stanza.Attributes, func(a mqini.Attribute) bool { return a.Line == p.Line })
		if p.Line != stanza.Line && !isAttribute {
			return p.String(), true
		}
	}
	return "", false
}

// recoveryLogMessages are the IDs of the messages that report recovery points or a full
// log.
var recoveryLogMessages = []string{"AMQ7463E", "AMQ7465E", "AMQ7466E", "AMQ7467I", "AMQ7468I", "AMQ7469E", "AMQ6709E"}

// lifecycleMessages report that a queue manager was created, started or ended. If the
// error log omits one of them, mqhk cannot tell whether a recovery point in that log
// dates from before the last start.
var lifecycleMessages = []string{"AMQ8001I", "AMQ8003I", "AMQ8004I"}

// suppressedMessages returns the IDs in list that at least one of the services does not
// write. It removes their severity letter: AMQ7467I becomes AMQ7467.
func suppressedMessages(services []mqini.MessageService, list []string) []string {
	var ids []string
	for _, id := range list {
		excludes := func(m mqini.MessageService) bool { _, hides := m.Hides(id); return hides }
		if slices.ContainsFunc(services, excludes) {
			const severityLetters = "IWEST"
			ids = append(ids, strings.TrimRight(id, severityLetters))
		}
	}
	return ids
}

// logPath returns LOGPATH, or "" if it was not reported.
func (s status) logPath() string {
	value, _ := s.attribute("LOGPATH")
	return value
}
