package os400

import (
	"context"
	"errors"
	"fmt"
)

// IPL restarts the system (initial program load). It fails with SIM0101 if any journal
// has a writer. All jobs end and release their locks.
//
// Every journal whose receivers the system manages gets a new receiver, and its sequence
// number is reset to 1. A journal with the size option MAXOPT3, which allows the highest
// sequence numbers, is reset only if its sequence number exceeds
// [JournalSpec.resetThreshold]. If the name generated for the new receiver is already in
// use, the journal keeps its receiver and is suspended (CPI70E3).
func (s *System) IPL(ctx context.Context) error {
	if err := s.ipl(ctx); err != nil {
		return fmt.Errorf("IPL of system %s: %w", s.Settings().Name, err)
	}
	return nil
}

func (s *System) ipl(ctx context.Context) error {
	waitingJobs, err := s.endAllJobs()
	if err != nil {
		return err
	}
	for _, job := range waitingJobs {
		err = errors.Join(err, s.recordReply(job.Key, replyCancel))
	}
	for _, j := range sortedValues(s.state().journals) {
		err = errors.Join(err, ctx.Err(), s.switchAtIPL(j))
	}
	return err
}

// endAllJobs ends all jobs and returns those that were waiting for an operator's reply.
// It fails if any journal has a writer.
func (s *System) endAllJobs() (ended []waiter, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for id := range s.logs {
		return nil, Escape("SIM0101", id)
	}
	err = s.updateLocked(func(st *state) error {
		ended = st.endJobs(func(string) bool { return true })
		return nil
	})
	return ended, err
}

// switchAtIPL attaches a new receiver to j if the system manages its receivers.
func (s *System) switchAtIPL(j journal) error {
	if j.Remote || j.UserManaged || j.Suspended {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	reset := j.SizeOption != "MAXOPT3" || j.NextSequence > j.resetThreshold()
	previous, err := s.switchWithoutWriter(j.ID, Change{Receiver: generateName, Reset: reset})
	var escape *Error
	if errors.As(err, &escape) && escape.ID == "CPF7010" {
		return s.suspend(j.ID, escape.Object)
	}
	if err != nil {
		return err
	}
	return errors.Join(s.notifyDetached(j.ID, previous), s.warnAboutSequence(j.ID))
}
