package qmgr

import (
	"errors"
	"fmt"
	"path"
	"strings"

	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/sim/multi/mqversion"
	"github.com/mqhk/mqhk/internal/fsys"
)

// This file writes and parses qm.ini, the configuration file of a queue manager.

const configFile = "qm.ini"

// stanza is a section of qm.ini.
type stanza struct {
	name       string
	attributes []attribute
}

type attribute struct{ name, value string }

// formatINI formats stanzas as crtmqm, the command that creates a queue manager, does. It
// indents attributes by three spaces.
func formatINI(stanzas []stanza) []byte {
	var b strings.Builder
	for _, s := range stanzas {
		fmt.Fprintf(&b, "%s:\n", s.name)
		for _, a := range s.attributes {
			fmt.Fprintf(&b, "   %s=%s\n", a.name, a.value)
		}
	}
	return []byte(b.String())
}

// initialINI returns qm.ini as crtmqm writes it.
func (m *Manager) initialINI(spec Spec) []byte {
	log := []attribute{
		{"LogPrimaryFiles", fmt.Sprint(spec.Log.Primary)},
		{"LogSecondaryFiles", fmt.Sprint(spec.Log.Secondary)},
		{"LogFilePages", fmt.Sprint(spec.Log.FilePages)},
		{"LogType", string(spec.Log.Kind)},
		{"LogBufferPages", "0"},
		{"LogPath", m.site.Path(m.currentConfig().logDir) + "/"},
		{"LogWriteIntegrity", string(mqini.TripleWrite)},
	}
	if spec.Log.Kind == extents.Linear && hasLogManagement(m.level) {
		log = append(log, attribute{"LogManagement", string(spec.Log.Management)})
	}
	stanzas := []stanza{
		{"ExitPath", []attribute{
			{"ExitsDefaultPath", m.site.Path(m.site.Data) + "/exits/"},
			{"ExitsDefaultPath64", m.site.Path(m.site.Data) + "/exits64/"},
		}},
		{"Log", log},
		{"Service", []attribute{{"Name", "AuthorizationService"}, {"EntryPoints", "14"}}},
		{"ServiceComponent", []attribute{
			{"Service", "AuthorizationService"}, {"Name", "MQSeries.UNIX.auth.service"},
			{"Module", "amqzfu"}, {"ComponentDataSize", "0"},
		}},
	}
	if spec.ErrorLogSize > 0 {
		stanzas = append(stanzas, stanza{"QMErrorLog", []attribute{{"ErrorLogSize", fmt.Sprint(spec.ErrorLogSize)}}})
	}
	if spec.JSON {
		stanzas = append(stanzas, stanza{"DiagnosticMessages", []attribute{
			{"Name", "JSONLogs"}, {"Service", "File"}, {"Format", "json"}, {"FilePrefix", "AMQERR"},
		}})
	}
	for _, r := range spec.Resources {
		stanzas = append(stanzas, stanza{"XAResourceManager", []attribute{
			{"Name", r.Name}, {"SwitchFile", r.SwitchFile},
			{"XAOpenString", r.OpenString}, {"XACloseString", r.CloseString},
		}})
	}
	return formatINI(stanzas)
}

// config holds the settings from qm.ini.
type config struct {
	log       extents.Settings
	logDir    string // relative to Site.Disk
	services  []mqini.MessageService
	resources []Resource
}

// parseConfig parses qm.ini. Missing log settings and ambiguous values are errors.
func (s Site) parseConfig(content []byte) (config, error) {
	f := mqini.Parse(content)
	log := mqini.Log(f)
	if !log.Type.Known() || !log.PrimaryFiles.Known() || !log.SecondaryFiles.Known() ||
		!log.FilePages.Known() || !log.Path.Known() || len(log.Problems) > 0 {
		return config{}, fmt.Errorf("incomplete or invalid Log stanza: %v", log.Problems)
	}
	dir, ok := s.diskName(log.Path.Value)
	if !ok {
		return config{}, fmt.Errorf("LogPath %s is not on this system's disk", log.Path.Value)
	}
	c := config{logDir: dir, services: mqini.MessageServices(f), log: extents.Settings{
		Kind:      logKind(log.Type.Value),
		Primary:   int(log.PrimaryFiles.Value),
		Secondary: int(log.SecondaryFiles.Value),
		FilePages: int(log.FilePages.Value),
	}}
	if log.Management.Known() {
		c.log.Management = extents.Management(log.Management.Value)
	}
	for _, service := range c.services {
		if len(service.Problems) > 0 {
			return config{}, fmt.Errorf("invalid %s stanza: %v", service.Stanza, service.Problems)
		}
	}
	for _, section := range f.All("XAResourceManager") {
		var r Resource
		for name, field := range map[string]*string{
			"Name": &r.Name, "SwitchFile": &r.SwitchFile, "XAOpenString": &r.OpenString, "XACloseString": &r.CloseString,
		} {
			*field, _ = section.Get(name)
		}
		if r.Name == "" {
			return config{}, errors.New("an XAResourceManager stanza has no Name")
		}
		c.resources = append(c.resources, r)
	}
	return c, nil
}

// logKind converts the LogType value of qm.ini. It treats a replicated log as linear.
func logKind(t mqini.LogType) extents.Kind {
	if t == mqini.Circular {
		return extents.Circular
	}
	return extents.Linear
}

func (m *Manager) isLinear() bool { return m.currentConfig().log.Kind == extents.Linear }

// hasLogManagement reports whether a release supports LogManagement.
func hasLogManagement(l mqversion.Level) bool { return l.AtLeast(9, 0, 2) }

// loadConfig reads the qm.ini in dataDir.
func (s Site) loadConfig(dataDir string) (config, error) {
	name := path.Join(dataDir, configFile)
	content, err := fsys.ReadAll(s.Disk, name)
	var c config
	if err == nil {
		c, err = s.parseConfig(content)
	}
	if err != nil {
		return config{}, fmt.Errorf("reading %s: %w", s.Path(name), err)
	}
	return c, nil
}
