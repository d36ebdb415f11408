package mqini

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Manager is a queue manager's entry in mqs.ini, the file that lists all queue managers
// of a host, or in the output of the dspmqinf command. Absent attributes are empty.
type Manager struct {
	Name string
	// MQ's data directory, such as /var/mqm
	Prefix           string
	Directory        string // directory name, derived from Name
	DataPath         string // data directory, if one was specified to crtmqm
	InstallationName string // absent from the output of dspmqinf -o command
	Line             int    // first line of the stanza
	Problems         []Problem

	unclearPath bool // Prefix, Directory or DataPath is invalid or has conflicting values
}

// Errors returned by [FindManager].
var (
	ErrNoManager        = errors.New("no stanza for this queue manager")
	ErrDuplicateManager = errors.New("multiple stanzas for this queue manager")
)

// Managers returns the QueueManager stanzas. Queue manager names are case-sensitive.
func Managers(f File) []Manager {
	var managers []Manager
	for _, stanza := range f.All("QueueManager") {
		managers = append(managers, readManager(f, stanza))
	}
	return managers
}

func readManager(f File, stanza Stanza) Manager {
	s := &stanzaSet{stanzas: []Stanza{stanza}, problems: f.problemsIn(stanza)}
	readText := func(name string) Setting[string] { return readSetting(s, name, nonEmpty) }
	prefix := readText("Prefix")
	directory := readText("Directory")
	data := readText("DataPath")
	manager := Manager{
		Name: readText("Name").Value, Prefix: prefix.Value, Directory: directory.Value,
		DataPath: data.Value, InstallationName: readText("InstallationName").Value, Line: stanza.Line,
		unclearPath: prefix.State == Unclear || directory.State == Unclear || data.State == Unclear,
	}
	if manager.Name == "" {
		s.addProblem(stanza.Line, "QueueManager stanza has no Name")
	}
	manager.Problems = s.problems
	return manager
}

// FindManager returns the only queue manager with the given name. The error wraps
// [ErrNoManager] or [ErrDuplicateManager].
func FindManager(f File, name string) (Manager, error) {
	var found Manager
	count := 0
	for _, stanza := range f.All("QueueManager") {
		if !slices.ContainsFunc(stanza.Attributes, func(a Attribute) bool { return a.Value == name }) { // it is cheaper than readManager
			continue
		}
		if manager := readManager(f, stanza); manager.Name == name {
			found = manager
			count++
		}
	}
	switch count {
	case 0:
		return Manager{}, fmt.Errorf("%s: %w", name, ErrNoManager)
	case 1:
		return found, nil
	}
	return Manager{}, fmt.Errorf("%s: %w", name, ErrDuplicateManager)
}

// DataDir returns the directory that holds qm.ini and the error logs: DataPath, or
// Prefix/qmgrs/Directory ("QueueManager stanza of the mqs.ini file"). It returns false if
// these attributes are missing or unclear.
func (m Manager) DataDir() (string, bool) {
	switch {
	case m.unclearPath:
		return "", false
	case m.DataPath != "":
		return trimSeparators(m.DataPath), true
	case m.Prefix != "" && m.Directory != "":
		return joinPath(m.Prefix, "qmgrs", m.Directory), true
	}
	return "", false
}

// MangledName returns the likely directory name of a queue manager: a period becomes !
// and a slash becomes & (IBM topic "IBM MQ file names"). The result is only a guess,
// because crtmqm appends .000 to .009 if the name is taken. Use it to find a queue
// manager that mqs.ini does not list, never to decide where to delete; Directory and
// DataPath are authoritative.
func MangledName(name string) string {
	return strings.NewReplacer(".", "!", "/", "&").Replace(name)
}
