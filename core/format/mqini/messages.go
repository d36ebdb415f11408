package mqini

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// MessageService is a destination for a queue manager's diagnostic messages, as
// configured in a stanza (section) of qm.ini. It is either the error log (QMErrorLog),
// which is always active, or a destination added by a DiagnosticMessages stanza.
type MessageService struct {
	Stanza           string // QMErrorLog or DiagnosticMessages
	Name             string // empty for QMErrorLog
	Kind             string // the Service attribute in upper case: FILE or SYSLOG; FILE for QMErrorLog
	JSON             bool   // messages are written as JSON instead of text
	FilePath         string // may contain placeholders such as +MQ_Q_MGR_DATA_PATH+; empty means the error log directory
	FilePrefix       string // empty means AMQERR
	FileSize         Setting[int64]
	Exclude          []string // numbers of messages that are never written, such as 7234
	Suppress         []string // numbers of messages that are written once per interval
	SuppressInterval Setting[int64]
	Severities       []string // upper case; empty means all
	Line             int      // first line of the stanza; 0 if there is no QMErrorLog stanza
	Problems         []Problem

	hasInvalidList       bool // Exclude or Suppress has an entry that is not a message number
	isDestinationUnclear bool // the destination or format is invalid or has conflicting values
}

// Limits of ErrorLogSize and FileSize ("QMErrorLog stanza").
const (
	minLogSize = 32768
	maxLogSize = 2147483648
)

// messageNumber matches a message ID such as AMQ7467I, AMQ7467 or 7467, and captures the
// four digits.
var messageNumber = lazyregexp.New(`^(?:AMQ)?([0-9]{4})[A-Z]?$`)

// MessageServices returns the message services in qm.ini. The first is always the error
// log, which cannot be disabled and needs no stanza.
func MessageServices(f File) []MessageService {
	s := findStanzas(f, "QMErrorLog")
	errorLog := readService(s, "ErrorLogSize")
	errorLog.Stanza = "QMErrorLog"
	errorLog.Kind = "FILE"
	errorLog.Problems = s.problems
	services := []MessageService{errorLog}
	for _, stanza := range f.All("DiagnosticMessages") {
		s := &stanzaSet{stanzas: []Stanza{stanza}, problems: f.problemsIn(stanza)}
		service := readService(s, "FileSize")
		service.Stanza = "DiagnosticMessages"
		service.readDiagnosticAttributes(s)
		service.Problems = s.problems
		services = append(services, service)
	}
	return services
}

// readDiagnosticAttributes reads the attributes specific to DiagnosticMessages.
func (m *MessageService) readDiagnosticAttributes(s *stanzaSet) {
	m.Name = readSetting(s, "Name", nonEmpty).Value
	m.Severities = splitList(strings.ToUpper(readSetting(s, "Severities", nonEmpty).Value))
	kind := readSetting(s, "Service", nonEmpty)
	format := readSetting(s, "Format", oneOf("json", "text"))
	path := readSetting(s, "FilePath", nonEmpty)
	prefix := readSetting(s, "FilePrefix", nonEmpty)
	m.Kind = strings.ToUpper(kind.Value)
	m.JSON = format.Value == "json"
	m.FilePath = path.Value
	m.FilePrefix = prefix.Value
	m.isDestinationUnclear = kind.State != Known || format.State == Unclear || path.State == Unclear || prefix.State == Unclear
}

// readService reads the attributes common to both kinds of stanza.
func readService(s *stanzaSet, sizeAttribute string) MessageService {
	service := MessageService{
		FileSize:         readSetting(s, sizeAttribute, intInRange(minLogSize, maxLogSize)),
		SuppressInterval: readSetting(s, "SuppressInterval", intInRange(1, 86400)),
	}
	if len(s.stanzas) > 0 {
		service.Line = s.stanzas[0].Line
	}
	service.Exclude = service.readMessageNumbers(s, "ExcludeMessage")
	service.Suppress = service.readMessageNumbers(s, "SuppressMessage")
	return service
}

// readMessageNumbers returns the message numbers in every occurrence of an attribute,
// because MQ might use any of the occurrences.
func (m *MessageService) readMessageNumbers(s *stanzaSet, name string) []string {
	var found []string
	for _, stanza := range s.stanzas {
		for _, attribute := range stanza.All(name) {
			for _, entry := range splitList(strings.ToUpper(attribute.Value)) {
				match := messageNumber.FindStringSubmatch(entry)
				if match == nil {
					s.addProblem(attribute.Line, "%s: %s is not a message number", attribute.Name, entry)
					m.hasInvalidList = true
					continue
				}
				found = append(found, match[1])
			}
		}
	}
	return found
}

// splitList splits text at commas, semicolons and blanks.
func splitList(text string) []string {
	return strings.FieldsFunc(text, func(c rune) bool { return strings.ContainsRune(",; \t", c) })
}

// Hides reports whether the service may omit a message, and why. id may have a severity
// letter (AMQ7467I) or not (AMQ7467). An invalid configuration is assumed to hide every
// message.
func (m MessageService) Hides(id string) (reason string, hides bool) {
	match := messageNumber.FindStringSubmatch(strings.ToUpper(id))
	if match == nil {
		return fmt.Sprintf("%s is not a message ID", id), true
	}
	severity := strings.TrimLeft(strings.TrimPrefix(strings.ToUpper(id), "AMQ"), "0123456789")
	switch {
	case slices.Contains(m.Exclude, match[1]):
		return m.Stanza + ": ExcludeMessage lists " + match[1], true
	case slices.Contains(m.Suppress, match[1]):
		return m.Stanza + ": SuppressMessage lists " + match[1] + ", which is written only once per interval", true
	case m.hasInvalidList:
		return m.Stanza + ": ExcludeMessage or SuppressMessage is invalid", true
	case len(m.Severities) > 0 && !m.writesSeverity(severity):
		return m.Stanza + ": Severities=" + strings.Join(m.Severities, ",") + " excludes it", true
	}
	return "", false
}

// severityRanks lists the severities from low to high. The words come from IBM's
// documentation of the Severities attribute and have not all been verified.
var severityRanks = []struct{ letter, word string }{
	{"I", "INFORMATION"}, {"W", "WARNING"}, {"E", "ERROR"}, {"S", "SEVERE"}, {"T", "STOP"},
}

// writesSeverity reports whether Severities includes a severity letter. A missing letter
// counts as informational, the most likely to be filtered. An entry with a trailing +,
// such as W+, includes all higher severities.
func (m MessageService) writesSeverity(severity string) bool {
	rank := max(0, rankOf(severity))
	for _, entry := range m.Severities {
		entry, includesHigher := strings.CutSuffix(entry, "+")
		entryRank := rankOf(entry)
		if entry == "ALL" || entryRank == rank || includesHigher && 0 <= entryRank && entryRank < rank {
			return true
		}
	}
	return false
}

// rankOf returns the index in severityRanks of a letter, or of a word that may be
// shortened to three letters. It returns -1 for other text.
func rankOf(text string) int {
	for i, rank := range severityRanks {
		if text == rank.letter || len(text) > 2 && strings.HasPrefix(rank.word, text) {
			return i
		}
	}
	return -1
}

// Files returns the service's log files, newest first, or none if it does not write to
// files. qmData is the queue manager's data directory and mqData is MQ's (/var/mqm). It
// returns false if the destination is unclear or uses an unknown placeholder.
func (m MessageService) Files(qmData, mqData string) ([]string, bool) {
	switch {
	case m.isDestinationUnclear:
		return nil, false
	case m.Kind != "FILE":
		return nil, true
	}
	dir := joinPath(qmData, "errors")
	if m.FilePath != "" {
		dir = strings.NewReplacer("+MQ_Q_MGR_DATA_PATH+", trimSeparators(qmData), "+MQ_DATA_PATH+", trimSeparators(mqData)).Replace(m.FilePath)
	}
	if strings.Contains(dir, "+MQ_") {
		return nil, false
	}
	prefix := m.FilePrefix
	extension := "LOG"
	if prefix == "" {
		prefix = "AMQERR"
	}
	if m.JSON {
		extension = "json"
	}
	var files []string
	// MQ rotates three files, such as AMQERR01.LOG to AMQERR03.LOG.
	for i := 1; i <= 3; i++ {
		files = append(files, joinPath(dir, fmt.Sprintf("%s%02d.%s", prefix, i, extension)))
	}
	return files, true
}
