package multisim

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/sizing"
	"github.com/mqhk/mqhk/internal/fsys"
)

// LogSettings are the settings of a log. For a new log, a zero value selects the default
// in mqs.ini.
type LogSettings struct {
	Type       mqini.LogType
	Management mqini.LogManagement // empty for a circular log
	// Primary files are allocated when the log is created. Secondary files are added while
	// a restart needs more.
	Primary, Secondary int
	FilePages          int // 4 KiB pages in each extent
	First              int // number of the first extent of a linear log
}

// ErrSettings is returned for log settings that the release does not allow.
var ErrSettings = errors.New("invalid log settings")

func (h *Host) checkSettings(s LogSettings) error {
	if s.Type != mqini.Linear && s.Type != mqini.Circular {
		return fmt.Errorf("%w: log type %q is not simulated; use CIRCULAR or LINEAR", ErrSettings, s.Type)
	}
	if err := sizing.LogLimitsOf(h.release.String(), false).Check(s.Type == mqini.Linear, s.Primary, s.Secondary, s.FilePages); err != nil {
		return fmt.Errorf("%w: %w", ErrSettings, err)
	}
	return nil
}

// withDefaults fills the unset settings from the LogDefaults stanza of mqs.ini, or else
// from the defaults of the release.
func (h *Host) withDefaults(s LogSettings, ini mqini.File) LogSettings {
	limits := sizing.LogLimitsOf(h.release.String(), false)
	defaults, _ := ini.Get("LogDefaults")
	number := func(name string) int {
		text, _ := defaults.Get(name)
		n, _ := strconv.Atoi(text)
		return n
	}
	logType, _ := defaults.Get("LogType")
	s.Type = cmp.Or(s.Type, mqini.LogType(strings.ToUpper(logType)), mqini.Circular)
	s.Primary = cmp.Or(s.Primary, number("LogPrimaryFiles"), limits.DefaultPrimary)
	s.Secondary = cmp.Or(s.Secondary, number("LogSecondaryFiles"), limits.DefaultSecondary)
	s.FilePages = cmp.Or(s.FilePages, number("LogFilePages"), limits.DefaultPages)
	s.Management = cmp.Or(s.Management, mqini.Manual)
	if s.Type == mqini.Circular {
		s.Management = ""
		s.First = 0
	}
	return s
}

// initialMQSIni returns the mqs.ini of a new installation.
func (h *Host) initialMQSIni() string {
	limits := sizing.LogLimitsOf(h.release.String(), false)
	return fmt.Sprintf(`#*******************************************************************#
#* Module Name: mqs.ini                                            *#
#* Type       : IBM MQ Machine-wide Configuration File             *#
#* Function   : Define IBM MQ resources for an entire machine      *#
#*******************************************************************#
AllQueueManagers:
   DefaultPrefix=%[1]s
ClientExitPath:
   ExitsDefaultPath=%[1]s/exits
   ExitsDefaultPath64=%[1]s/exits64
LogDefaults:
   LogPrimaryFiles=%[2]d
   LogSecondaryFiles=%[3]d
   LogFilePages=%[4]d
   LogType=CIRCULAR
   LogBufferPages=0
   LogDefaultPath=%[1]s/log
`, h.DataRoot(), limits.DefaultPrimary, limits.DefaultSecondary, limits.DefaultPages)
}

// stanza returns the entry of a queue manager in mqs.ini. It has a DataPath only after
// crtmqm -md.
func (m *Manager) stanza() string {
	text := fmt.Sprintf("QueueManager:\n   Name=%s\n   Prefix=%s\n   Directory=%s\n", m.name, m.host.DataRoot(), path.Base(m.dataDir))
	if path.Dir(m.dataDir) != dataRoot+"/qmgrs" {
		text += "   DataPath=" + m.host.abs(m.dataDir) + "\n"
	}
	return text + "   InstallationName=" + installation + "\n"
}

// initialQMIni returns qm.ini as crtmqm writes it.
func (m *Manager) initialQMIni(jsonLog bool) string {
	s := m.settings
	optional := [2]string{}
	if s.Type == mqini.Linear && m.host.release.since(902) {
		optional[0] = fmt.Sprintf("   LogManagement=%s\n", s.Management)
	}
	if jsonLog {
		optional[1] = "DiagnosticMessages:\n   Name=JSONLogs\n   Service=File\n   Format=json\n   FilePrefix=AMQERR\n"
	}
	return fmt.Sprintf(`ExitPath:
   ExitsDefaultPath=%[1]s/exits/
   ExitsDefaultPath64=%[1]s/exits64/
Log:
   LogPrimaryFiles=%d
   LogSecondaryFiles=%d
   LogFilePages=%d
   LogType=%s
   LogBufferPages=0
   LogPath=%s
   LogWriteIntegrity=TripleWrite
%sService:
   Name=AuthorizationService
   EntryPoints=14
ServiceComponent:
   Service=AuthorizationService
   Name=MQSeries.UNIX.auth.service
   Module=amqzfu
   ComponentDataSize=0
%s`, m.host.DataRoot(), s.Primary, s.Secondary, s.FilePages, s.Type, m.host.abs(m.logDir+"/"), optional[0], optional[1])
}

// readQMIni loads the settings in qm.ini.
func (m *Manager) readQMIni() error {
	name := m.dataDir + "/qm.ini"
	_, ini, err := m.host.readIni(name)
	if err != nil {
		return err
	}
	log := mqini.Log(ini)
	if !log.Type.Known() || !log.PrimaryFiles.Known() || !log.SecondaryFiles.Known() || !log.FilePages.Known() || !log.Path.Known() || len(log.Problems) > 0 {
		return fmt.Errorf("reading %s: incomplete or invalid Log stanza: %v", m.host.abs(name), log.Problems)
	}
	logDir, err := m.host.Resolve(log.Path.Value)
	m.logDir = logDir // after an error, the previous directory must not stay in use
	if err != nil {
		return fmt.Errorf("reading %s: LogPath: %w", m.host.abs(name), err)
	}
	m.services = mqini.MessageServices(ini)
	m.settings = LogSettings{
		Type: log.Type.Value, Management: cmp.Or(log.Management.Value, mqini.Manual),
		Primary: int(log.PrimaryFiles.Value), Secondary: int(log.SecondaryFiles.Value), FilePages: int(log.FilePages.Value),
	}
	return nil
}

// readIni reads a configuration file. Its paths are absolute, so they are wrong after the
// estate was copied or moved. readIni corrects them, on disk too unless that is read-only.
// It recognizes them by the last two elements of the host's directory, which never change.
func (h *Host) readIni(name string) (string, mqini.File, error) {
	content, err := fsys.ReadAll(h.disk, name)
	if err != nil {
		return "", mqini.File{}, fmt.Errorf("reading %s: %w", h.abs(name), err)
	}
	if len(content) > 1<<20 {
		return "", mqini.File{}, fmt.Errorf("reading %s: it has more than 1 MiB", h.abs(name))
	}
	if h.anyRoot == nil {
		h.anyRoot = regexp.MustCompile(`=.*` + regexp.QuoteMeta(filepath.FromSlash("/"+path.Base(path.Dir(h.root))+"/"+path.Base(h.root)+"/")))
	}
	text := h.anyRoot.ReplaceAllLiteralString(string(content), "="+h.abs(""))
	if text != string(content) {
		if err := h.write(name, text); err != nil && !errors.Is(err, fsys.ErrReadOnly) {
			return "", mqini.File{}, err
		}
	}
	return text, mqini.Parse([]byte(text)), nil
}

// editMQSIni removes the stanzas of mqs.ini for which remove returns true, given their
// heading and Name attribute, and then appends text.
func (h *Host) editMQSIni(remove func(heading, name string) bool, text string) error {
	content, ini, err := h.readIni(mqsIni)
	if err != nil {
		return err
	}
	lines := strings.SplitAfter(strings.TrimSuffix(content, "\n")+"\n", "\n")
	for _, s := range ini.Stanzas {
		if name, _ := s.Get("Name"); remove(s.Name, name) {
			clear(lines[s.Line-1 : min(s.End, len(lines))])
		}
	}
	return h.write(mqsIni, strings.Join(lines, "")+text)
}

// defaultManager returns the name in the DefaultQueueManager stanza of mqs.ini, or "".
func (h *Host) defaultManager() string {
	_, ini, _ := h.readIni(mqsIni) // Open has read it
	stanza, _ := ini.Get("DefaultQueueManager")
	name, _ := stanza.Get("Name")
	return name
}
