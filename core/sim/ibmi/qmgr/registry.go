package qmgr

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
)

// This file reads and writes MQ's file mqs.ini, here called the registry, which lists the
// queue managers of a system. Its sections are called stanzas; see ini.go.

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

// hasMQJournal reports whether the system has a journal that is named like a queue
// manager's: AMQ, one character and JRN, as in AMQAJRN.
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
