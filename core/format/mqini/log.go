package mqini

import (
	"strings"

	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// LogType is a queue manager's type of logging.
type LogType string

// Log types (IBM topic "Types of logging"). Replicated is the linear log of a Native HA
// queue manager, which replicates its log to other instances.
const (
	Circular   LogType = "CIRCULAR"
	Linear     LogType = "LINEAR"
	Replicated LogType = "REPLICATED"
)

// LogManagement determines who deletes the extents of a linear log.
type LogManagement string

// Log management modes, available since MQ 9.0.2. With Manual, which is how older
// releases behave, the administrator deletes extents. With Automatic and Archive, only
// the queue manager deletes them.
const (
	Manual    LogManagement = "Manual"
	Automatic LogManagement = "Automatic"
	Archive   LogManagement = "Archive"
)

// WriteIntegrity is the method that the logger uses to write a page.
type WriteIntegrity string

// Write integrity methods.
const (
	SingleWrite WriteIntegrity = "SingleWrite"
	DoubleWrite WriteIntegrity = "DoubleWrite"
	TripleWrite WriteIntegrity = "TripleWrite"
)

// These are the limits for AIX and Linux (IBM topic "Log stanza of the qm.ini file"),
// which are the widest of all platforms. The minimum of LogFilePages has not been
// verified, so any positive value is accepted.
const (
	minPrimary, maxPrimary     = 2, 510
	minSecondary, maxSecondary = 1, 509
	maxFiles                   = 511
	maxPages                   = 65535 // 256 MiB
)

// LogSettings holds the Log stanza of qm.ini. Editing LogType there does not change the
// log (only migmqlog does), so prefer the LOGTYPE that the queue manager reports, if its
// release has one.
//
// Management defaults to Manual. The other attributes have no default once the log
// exists.
type LogSettings struct {
	Type           Setting[LogType]
	Management     Setting[LogManagement]
	PrimaryFiles   Setting[int64]
	SecondaryFiles Setting[int64]
	FilePages      Setting[int64]  // in 4 KiB pages
	Path           Setting[string] // as written: without the "active" directory, and possibly with a trailing separator
	WriteIntegrity Setting[WriteIntegrity]
	Problems       []Problem
}

// Log returns the settings in the Log stanza of qm.ini.
//
// It ignores LogDefaults in mqs.ini, which only crtmqm uses.
func Log(f File) LogSettings {
	s := findStanzas(f, "Log")
	settings := LogSettings{
		Type:           readSetting(s, "LogType", oneOf(Circular, Linear, Replicated)),
		Management:     readSetting(s, "LogManagement", oneOf(Manual, Automatic, Archive)),
		PrimaryFiles:   readSetting(s, "LogPrimaryFiles", intInRange(minPrimary, maxPrimary)),
		SecondaryFiles: readSetting(s, "LogSecondaryFiles", intInRange(minSecondary, maxSecondary)),
		FilePages:      readSetting(s, "LogFilePages", intInRange(1, maxPages)),
		Path:           readSetting(s, "LogPath", nonEmpty),
		WriteIntegrity: readSetting(s, "LogWriteIntegrity", oneOf(SingleWrite, DoubleWrite, TripleWrite)),
	}
	primary := settings.PrimaryFiles
	secondary := settings.SecondaryFiles
	if sum := primary.Value + secondary.Value; primary.Known() && secondary.Known() && sum > maxFiles {
		s.addProblem(secondary.Line, "LogPrimaryFiles and LogSecondaryFiles total %d; the maximum is %d", sum, maxFiles)
	}
	settings.Problems = s.problems
	return settings
}

// windowsPath matches a path that starts with a drive letter or a UNC prefix.
var windowsPath = lazyregexp.New(`^([A-Za-z]:|\\\\)`)

// joinPath joins path elements with a backslash if first is a Windows path, and with a
// slash otherwise.
func joinPath(first string, parts ...string) string {
	separator := "/"
	if windowsPath.MatchString(first) {
		separator = `\`
	}
	first = strings.TrimSuffix(trimSeparators(first), separator) // trimSeparators keeps the root's separator
	return strings.Join(append([]string{first}, parts...), separator)
}

// trimSeparators removes trailing separators. A backslash is a separator only in Windows
// paths.
func trimSeparators(path string) string {
	separators := "/"
	if windowsPath.MatchString(path) {
		separators = `\/`
	}
	if trimmed := strings.TrimRight(path, separators); trimmed != "" {
		return trimmed
	}
	return path
}

// LogDir returns a log path without a trailing separator or "active" directory. It gives
// the same result for LogPath in qm.ini, which omits "active", and LOGPATH in DISPLAY
// QMSTATUS, which includes it.
func LogDir(path string) string {
	path = trimSeparators(path)
	for _, end := range []string{"/active", `\active`} {
		if dir, found := strings.CutSuffix(path, end); found && dir != "" && (end[0] == '/' || windowsPath.MatchString(path)) {
			return trimSeparators(dir)
		}
	}
	return path
}

// ActiveDir returns the directory that holds the extents, given either form of log path.
func ActiveDir(path string) string {
	return joinPath(LogDir(path), "active")
}

// SameLog reports whether two log paths, in either form, name the same directory. It does
// not follow links. Windows paths may differ in case and separators.
func SameLog(a, b string) bool {
	if windowsPath.MatchString(a) && windowsPath.MatchString(b) {
		return strings.EqualFold(strings.ReplaceAll(LogDir(strings.ToLower(a)), "/", `\`), strings.ReplaceAll(LogDir(strings.ToLower(b)), "/", `\`))
	}
	return LogDir(a) == LogDir(b)
}
