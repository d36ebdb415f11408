package fakemq

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/gofrs/flock"
)

// managersDir has one file for each queue manager, so that the cost of a command does not grow with the host.
const managersDir = "managers"

// state is what the commands of a host share.
type state struct {
	Root       string
	Behaviours map[string]Behaviour // by command

	bin      string
	managers map[string]*Manager // those that were read or added, by file
}

func (s *state) managerFile(name string) string {
	return filepath.Join(s.bin, managersDir, fmt.Sprintf("%x.json", name))
}

func (s *state) add(m *Manager) { s.managers[s.managerFile(m.Name)] = m }

func (s *state) manager(name string) (*Manager, error) {
	m, err := s.load(s.managerFile(name))
	if errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("no queue manager %q", name)
	}
	return m, err
}

func (s *state) load(file string) (*Manager, error) {
	if m, ok := s.managers[file]; ok {
		return m, nil
	}
	var m Manager
	if err := readJSON(file, &m); err != nil {
		return nil, err
	}
	s.managers[file] = &m
	return &m, nil
}

// loadAll reads all queue managers into s.managers.
func (s *state) loadAll() error {
	dir := filepath.Join(s.bin, managersDir)
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		if _, err := s.load(filepath.Join(dir, entry.Name())); err != nil {
			return err
		}
	}
	return nil
}

// updateState reads, modifies and writes the state under a lock.
func updateState(bin string, do func(*state) error) (err error) {
	lock := flock.New(filepath.Join(bin, "state.lock"))
	if err := lock.Lock(); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, lock.Unlock()) }()
	file := filepath.Join(bin, "state.json")
	s := &state{bin: bin, managers: map[string]*Manager{}}
	if err := readJSON(file, s); err != nil && !errors.Is(err, os.ErrNotExist) { // it is empty until [New] writes it
		return err
	}
	if err := do(s); err != nil {
		return err
	}
	for managerFile, m := range s.managers {
		if err := writeJSON(bin, managerFile, m); err != nil {
			return err
		}
	}
	return writeJSON(bin, file, s)
}

func readJSON[T state | Manager](file string, value *T) error {
	body, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	return json.Unmarshal(body, value)
}

// writeJSON replaces a file, unless it is up to date.
func writeJSON[T state | Manager](bin, file string, value *T) error {
	body, err := json.Marshal(value)
	if err != nil {
		return err
	}
	if old, _ := os.ReadFile(file); bytes.Equal(old, body) {
		return nil
	}
	temp := filepath.Join(bin, "state.new")
	if err := os.WriteFile(temp, body, 0o600); err != nil {
		return err
	}
	return os.Rename(temp, file)
}
