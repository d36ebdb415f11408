package qmgr

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
)

// This file reads and writes the registry: MQ's file mqs.ini, which lists the queue
// managers of a system. Its sections are called stanzas.

// Locations of MQ's files.
const (
	dataDir     = "/QIBM/UserData/mqm"
	registryIni = dataDir + "/mqs.ini"
	managersDir = dataDir + "/qmgrs"
)

// registryEntry is a QueueManager stanza of mqs.ini.
type registryEntry struct{ name, library, directory string }

// List returns the queue manager names in mqs.ini, in file order. If the file is missing
// although the system has a queue manager journal, the error wraps fs.ErrNotExist.
// Without such a journal, a missing file means that there are no queue managers.
func List(sys *os400.System) ([]string, error) {
	all, _, err := readRegistry(sys)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, e := range all {
		names = append(names, e.name)
	}
	return names, nil
}

// readRegistry returns the queue manager entries and all stanzas of mqs.ini.
func readRegistry(sys *os400.System) ([]registryEntry, []stanza, error) {
	content, err := sys.ReadFile(registryIni)
	if errors.Is(err, fs.ErrNotExist) && !hasMQJournal(sys) {
		return nil, nil, nil
	}
	var all []stanza
	if err == nil {
		all, err = parseIni(content)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("reading %s: %w", registryIni, err)
	}
	var found []registryEntry
	for i := range all {
		if s := &all[i]; strings.EqualFold(s.name, "QueueManager") {
			found = append(found, registryEntry{s.get("Name"), s.get("Library"), s.get("Directory")})
		}
	}
	return found, all, nil
}

func hasMQJournal(sys *os400.System) bool {
	return slices.ContainsFunc(sys.Journals(""), func(j os400.Journal) bool {
		return len(j.Name) == len("AMQAJRN") && strings.HasPrefix(j.Name, "AMQ") && strings.HasSuffix(j.Name, "JRN")
	})
}

func findEntry(sys *os400.System, name string) (registryEntry, error) {
	all, _, err := readRegistry(sys)
	if err != nil {
		return registryEntry{}, err
	}
	if i := slices.IndexFunc(all, func(e registryEntry) bool { return e.name == name }); i >= 0 {
		return all[i], nil
	}
	return registryEntry{}, fmt.Errorf("queue manager %s: %w", name, ErrUnknown)
}

// register adds a queue manager to mqs.ini. If isDefault is set, it replaces the previous
// default queue manager.
func register(sys *os400.System, e registryEntry, isDefault bool) error {
	_, all, err := readRegistry(sys)
	if err != nil {
		return err
	}
	all = append(all, stanza{"QueueManager", []setting{
		{"Name", e.name}, {"Prefix", dataDir}, {"Library", e.library}, {"Directory", e.directory},
	}})
	if isDefault {
		all = slices.DeleteFunc(all, func(s stanza) bool { return strings.EqualFold(s.name, defaultStanza) })
		all = append(all, stanza{defaultStanza, []setting{{"Name", e.name}}})
	}
	return writeRegistry(sys, all)
}

// defaultStanza is the stanza of mqs.ini that names the default queue manager, as on
// other platforms.
const defaultStanza = "DefaultQueueManager"

// Default returns the name of the default queue manager, which is the last one created
// with [Spec.Default], or "" if there is none.
func Default(sys *os400.System) (string, error) {
	_, all, err := readRegistry(sys)
	if err != nil {
		return "", err
	}
	for i := range all {
		if strings.EqualFold(all[i].name, defaultStanza) {
			return all[i].get("Name"), nil
		}
	}
	return "", nil
}

// createRegistry writes the initial mqs.ini, so that a missing file later means it was
// deleted.
func createRegistry(sys *os400.System) error {
	return writeRegistry(sys, []stanza{{"AllQueueManagers", []setting{{"DefaultPrefix", dataDir}}}})
}

func writeRegistry(sys *os400.System, all []stanza) error {
	if err := sys.WriteFile(registryIni, formatIni(all)); err != nil {
		return fmt.Errorf("writing %s: %w", registryIni, err)
	}
	return nil
}

// stanza is a section of mqs.ini or qm.ini, with its keys in order.
type stanza struct {
	name string
	keys []setting
}

type setting struct{ name, value string }

// get returns the value of a key, ignoring the case of its name.
func (s *stanza) get(name string) string {
	for _, key := range s.keys {
		if strings.EqualFold(key.name, name) {
			return key.value
		}
	}
	return ""
}

// parseIni parses stanzas: a "name:" line followed by key=value lines. Indentation,
// spaces around = and CRLF are ignored, and # starts a comment line.
func parseIni(content []byte) ([]stanza, error) {
	var all []stanza
	lines := bufio.NewScanner(bytes.NewReader(content))
	for n := 1; lines.Scan(); n++ {
		line := strings.TrimSpace(lines.Text())
		key, value, isKey := strings.Cut(line, "=")
		switch {
		case line == "" || strings.HasPrefix(line, "#"):
		case !isKey && strings.HasSuffix(line, ":") && len(line) > 1:
			all = append(all, stanza{name: strings.TrimSpace(line[:len(line)-1])})
		case isKey && len(all) > 0 && strings.TrimSpace(key) != "":
			last := &all[len(all)-1]
			last.keys = append(last.keys, setting{strings.TrimSpace(key), strings.TrimSpace(value)})
		default:
			return nil, fmt.Errorf("line %d: expected a stanza name or a key inside a stanza", n)
		}
	}
	if err := lines.Err(); err != nil {
		return nil, err
	}
	return all, nil
}

// formatIni is the inverse of parseIni.
func formatIni(all []stanza) []byte {
	var b bytes.Buffer
	for _, s := range all {
		fmt.Fprintf(&b, "%s:\n", s.name)
		for _, key := range s.keys {
			fmt.Fprintf(&b, "   %s=%s\n", key.name, key.value)
		}
	}
	return b.Bytes()
}
