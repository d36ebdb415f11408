package os400

import (
	"fmt"
	"slices"
)

// CreateLibrary creates a library, which is a container of IBM i objects, as the command
// CRTLIB does. It fails with CPF2111 if the library exists.
func (s *System) CreateLibrary(name string) error {
	if err := checkName(name); err != nil {
		return fmt.Errorf("creating a library: %w", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.HasLibrary(name) {
		return Escape("CPF2111", ID{Name: name})
	}
	if err := s.makeLibraryDir(name); err != nil {
		return fmt.Errorf("creating library %s: %w", name, err)
	}
	err := s.updateLocked(func(st *state) error {
		st.Libraries = append(st.Libraries, name)
		slices.Sort(st.Libraries)
		return nil
	})
	if err != nil {
		return fmt.Errorf("creating library %s: %w", name, err)
	}
	return nil
}

func (s *System) makeLibraryDir(library string) error {
	return s.Disk().MkdirAll(libraryDir(library))
}

// Libraries returns the sorted library names.
func (s *System) Libraries() []string { return slices.Clone(s.state().Libraries) }

// HasLibrary reports whether a library exists.
func (s *System) HasLibrary(name string) bool {
	_, found := slices.BinarySearch(s.state().Libraries, name)
	return found
}

// checkLocation checks that id is a valid object name and that its library exists.
func (s *System) checkLocation(id ID) error {
	if err := id.check(); err != nil {
		return err
	}
	if !s.HasLibrary(id.Library) {
		return Escape("CPF9810", ID{Name: id.Library})
	}
	return nil
}
