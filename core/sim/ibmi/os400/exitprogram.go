package os400

import (
	"context"
	"errors"
	"fmt"
	"slices"
)

// This file implements exit programs: user programs that the system calls before it
// deletes a receiver, and that can veto the deletion.

// runExitPrograms returns CPF7023 if an exit program vetoes the deletion. The programs
// run with no lock held, so they may query the system.
func (s *System) runExitPrograms(ctx context.Context, id ID, opts DeleteOptions) error {
	if opts.IgnoreExits {
		return nil
	}
	r, err := s.Receiver(id)
	if err != nil {
		return err
	}
	for _, name := range s.Exits() {
		if err := ctx.Err(); err != nil {
			return err
		}
		allowed, err := s.callExitProgram(name, r)
		switch {
		case err != nil:
			return Escape("CPF7023", id, fmt.Errorf("%s: %w", name, err))
		case !allowed:
			return Escape("CPF7023", id, name)
		}
	}
	return nil
}

var errNoProgram = errors.New("program not found")

func (s *System) callExitProgram(name string, r Receiver) (bool, error) {
	program := s.opts.Exits[name]
	if program == nil {
		return false, errNoProgram
	}
	return program(s, r)
}

// AddExit registers a program from [Options.Exits], given as LIBRARY/NAME, for the exit
// point QIBM_QJO_DLT_JRNRCV. Registering it twice is not an error. It fails with CPF9801
// if the program does not exist.
func (s *System) AddExit(program string) error {
	if s.opts.Exits[program] == nil {
		return fmt.Errorf("adding exit program %s: %w", program, programNotFound(program))
	}
	err := s.update(func(st *state) error {
		if !slices.Contains(st.Exits, program) {
			st.Exits = append(st.Exits, program)
			slices.Sort(st.Exits)
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("adding exit program %s: %w", program, err)
	}
	return nil
}

// RemoveExit unregisters an exit program. It fails with CPF9801 if the program is not
// registered.
func (s *System) RemoveExit(program string) error {
	err := s.update(func(st *state) error {
		if !slices.Contains(st.Exits, program) {
			return programNotFound(program)
		}
		st.Exits = without(st.Exits, program)
		return nil
	})
	if err != nil {
		return fmt.Errorf("removing exit program %s: %w", program, err)
	}
	return nil
}

// Exits returns the registered exit programs, sorted by name.
func (s *System) Exits() []string { return slices.Clone(s.state().Exits) }

func programNotFound(program string) *Error { return notFound(parseID(program), "PGM") }
