package multi

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/logsize"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/sim/multi/qmgr"
	"github.com/mqhk/mqhk/internal/fsys"
)

// mqs.ini is the host-wide configuration file of IBM MQ. It lists the queue managers and
// holds defaults. It consists of stanzas: a heading such as "QueueManager:" followed by
// Name=value lines.

// initialIni returns the mqs.ini of a new installation, with the log defaults of its
// release.
func (h *Host) initialIni() []byte {
	limits := logsize.LimitsOf(h.level.String(), false)
	data := h.absPath(dataDir)
	return fmt.Appendf(nil, `#*******************************************************************#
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
`, data, limits.DefaultPrimary, limits.DefaultSecondary, limits.DefaultPages)
}

// machineIni is the raw and parsed content of mqs.ini.
type machineIni struct {
	content []byte
	file    mqini.File
}

func (h *Host) readIni() (machineIni, error) {
	content, err := fsys.ReadAll(h.disk, mqsIni)
	if err != nil {
		return machineIni{}, fmt.Errorf("reading %s: %w", h.absPath(mqsIni), err)
	}
	return machineIni{content, mqini.Parse(content)}, nil
}

// formatStanza returns the QueueManager stanza of m, as dspmqinf shows it. DataPath is
// present only if crtmqm -md was used; see the IBM topic "QueueManager stanza of the
// mqs.ini file".
func (h *Host) formatStanza(m *qmgr.Manager) string {
	location := fmt.Sprintf("   Prefix=%s\n   Directory=%s\n", h.absPath(dataDir), path.Base(m.DataDir()))
	if path.Dir(m.DataDir()) != dataDir+"/qmgrs" {
		location += fmt.Sprintf("   DataPath=%s\n", m.DataPath())
	}
	return fmt.Sprintf("QueueManager:\n   Name=%s\n%s   InstallationName=%s\n", m.Name(), location, installation)
}

func (i machineIni) appendStanza(stanza string) []byte {
	text := string(i.content)
	if text != "" && !strings.HasSuffix(text, "\n") {
		text += "\n"
	}
	return []byte(text + stanza)
}

var errAmbiguousIni = errors.New("cannot remove the stanza from mqs.ini without affecting others; edit the file manually")

// removeStanza returns the file without the stanzas whose heading is kind and whose Name
// attribute is name. It fails with [errAmbiguousIni] if that would change any other
// stanza.
func (i machineIni) removeStanza(kind, name string) (machineIni, error) {
	lines := strings.SplitAfter(string(i.content), "\n")
	kept := mqini.File{}
	for _, s := range i.file.Stanzas {
		if got, _ := s.Get("Name"); !strings.EqualFold(s.Name, kind) || got != name || len(s.All("Name")) != 1 {
			kept.Stanzas = append(kept.Stanzas, s)
			continue
		}
		for n := s.Line; n <= s.End && n <= len(lines); n++ {
			lines[n-1] = ""
		}
	}
	content := []byte(strings.Join(lines, ""))
	after := machineIni{content, mqini.Parse(content)}
	if !slices.EqualFunc(after.file.Stanzas, kept.Stanzas, sameStanza) {
		return i, errAmbiguousIni
	}
	return after, nil
}

// sameStanza reports whether two stanzas are equal, ignoring their positions.
func sameStanza(a, b mqini.Stanza) bool {
	return a.Name == b.Name && slices.EqualFunc(a.Attributes, b.Attributes, func(x, y mqini.Attribute) bool {
		return x.Name == y.Name && x.Value == y.Value
	})
}

// removeManager returns the file without the stanza of the named queue manager. If that
// queue manager is the default, the DefaultQueueManager stanza is removed too.
func (i machineIni) removeManager(name string) (machineIni, error) {
	after, err := i.removeStanza("QueueManager", name)
	if err != nil {
		return i, err
	}
	return after.removeStanza("DefaultQueueManager", name)
}

// defaultManager returns the name in the DefaultQueueManager stanza, or "".
func (i machineIni) defaultManager() string {
	s, ok := i.file.Get("DefaultQueueManager")
	if !ok {
		return ""
	}
	name, _ := s.Get("Name")
	return name
}

// applyLogDefaults fills unset fields of log from the LogDefaults stanza. Fields that
// remain unset get the defaults of the release later.
func (i machineIni) applyLogDefaults(log *extents.Settings) {
	s, _ := i.file.Get("LogDefaults")
	setIfZero := func(name string, field *int) {
		if text, ok := s.Get(name); ok && *field == 0 {
			*field, _ = strconv.Atoi(text) // an invalid number selects the release's default
		}
	}
	setIfZero("LogPrimaryFiles", &log.Primary)
	setIfZero("LogSecondaryFiles", &log.Secondary)
	setIfZero("LogFilePages", &log.FilePages)
	if kind, ok := s.Get("LogType"); ok && log.Kind == "" {
		log.Kind = extents.Kind(strings.ToUpper(kind))
	}
	if log.Kind == "" {
		log.Kind = extents.Circular
	}
}

// logDefaultPath returns the default parent directory of logs on the disk.
func (h *Host) logDefaultPath(ini machineIni) (string, error) {
	s, _ := ini.file.Get("LogDefaults")
	text, ok := s.Get("LogDefaultPath")
	if !ok {
		return dataDir + "/log", nil
	}
	return h.diskName(text)
}

// diskName converts an absolute path to a name relative to the root of the host's disk,
// or fails with [errOutsideRoot].
func (h *Host) diskName(abs string) (string, error) {
	rel, ok := strings.CutPrefix(path.Clean(abs), strings.TrimSuffix(h.opts.Root, "/")+"/")
	if !ok || rel == "" {
		return "", fmt.Errorf("%w: %s", errOutsideRoot, abs)
	}
	return rel, nil
}

// managerDir is a queue manager in mqs.ini and its data directory.
type managerDir struct{ name, dir string }

func (h *Host) managerDirs() ([]managerDir, error) {
	ini, err := h.readIni()
	if err != nil {
		return nil, err
	}
	var dirs []managerDir
	for _, m := range mqini.Managers(ini.file) {
		dir, ok := m.DataDir()
		if !ok || m.Name == "" {
			return nil, fmt.Errorf("%s, line %d: stanza has no queue manager name or data directory: %v", h.absPath(mqsIni), m.Line, m.Problems)
		}
		name, err := h.diskName(dir)
		if err != nil {
			return nil, fmt.Errorf("%s, line %d: %w", h.absPath(mqsIni), m.Line, err)
		}
		dirs = append(dirs, managerDir{m.Name, name})
	}
	return dirs, nil
}
