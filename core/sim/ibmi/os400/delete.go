package os400

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

// DeleteReceiver implements DLTJRNRCV (delete journal receiver). It checks these
// conditions in order:
//
//	CPF2105  the receiver does not exist
//	CPF9803  another job holds a lock on it
//	CPF7022  it is attached
//	CPF7021  it is neither first in its chain nor damaged
//	CPF705E  an active remote journal has not received all of it (for
//	         automatic deletion, also an inactive one)
//	CPA705E  inquiry: an inactive remote journal has not received all of it
//	CPF7023  an exit program vetoes the deletion
//	CPA7025  inquiry: it has not been saved since it was detached
//
// An inquiry is a message that needs a reply; see inquiry.go. [Job.Inquiries] determines
// who replies. The reply C (cancel) results in CPF7024. If the operator must reply, the
// error is a *[WaitError], and the job waits, holding a lock on the receiver, until
// [System.Reply] or [System.EndJob].
func (s *System) DeleteReceiver(ctx context.Context, job Job, id ID, opts DeleteOptions) error {
	if err := s.DeleteReceiverNoSync(ctx, job, id, opts); err != nil {
		return err
	}
	return s.Sync()
}

// DeleteReceiverNoSync is like DeleteReceiver but does not sync, so that many deletions
// can share one sync. The receiver disappears at once. The deletion becomes durable, and
// the file is removed, with the next [System.Sync] or any other change. A crash before
// that may bring the receiver back intact.
func (s *System) DeleteReceiverNoSync(ctx context.Context, job Job, id ID, opts DeleteOptions) error {
	return s.resumeDelete(ctx, job, id, opts, nil)
}

// resumeDelete is like DeleteReceiverNoSync but skips the inquiries that were already
// answered with I (ignore).
func (s *System) resumeDelete(ctx context.Context, job Job, id ID, opts DeleteOptions, answered []string) error {
	if err := s.deleteReceiver(ctx, job, id, opts, answered); err != nil {
		return fmt.Errorf("deleting receiver %s: %w", id, err)
	}
	return nil
}

func (s *System) deleteReceiver(ctx context.Context, job Job, id ID, opts DeleteOptions, answered []string) error {
	warnings, err := s.checkDeletable(s.queryWriters(), job, id, opts)
	if err != nil {
		return err
	}
	req := deleteRequest{job, id, opts, answered}
	if err := s.inquire(req, "CPA705E", warnings.inactiveRemoteBehind); err != nil {
		return err
	}
	if err := s.runExitPrograms(ctx, id, opts); err != nil {
		return err
	}
	if err := s.inquire(req, "CPA7025", warnings.unsaved); err != nil {
		return err
	}
	return s.commitDelete(job, id, opts)
}

// deleteWarnings lists the conditions that cause an inquiry before a deletion.
type deleteWarnings struct {
	inactiveRemoteBehind bool
	unsaved              bool
}

// checkDeletable returns an error if the receiver cannot be deleted whatever the reply to
// an inquiry.
func (s *System) checkDeletable(live liveCounts, job Job, id ID, opts DeleteOptions) (deleteWarnings, error) {
	st := s.state()
	r, ok := st.receivers.find(id)
	if !ok {
		return deleteWarnings{}, Escape("CPF2105", id, "JRNRCV")
	}
	if err := st.checkNotLocked(id, job.Name); err != nil {
		return deleteWarnings{}, err
	}
	j := st.journals[r.Journal]
	if r.Status == Attached || st.isPending(id) {
		return deleteWarnings{}, Escape("CPF7022", id)
	}
	if !st.isFirstInChain(&j, &r) && !r.Damaged {
		return deleteWarnings{}, Escape("CPF7021", id)
	}
	warnings := deleteWarnings{unsaved: r.Status == Online || r.Status == Partial}
	end := r.EntriesBefore + s.entryCount(&r, live)
	for _, remote := range j.Remotes {
		switch {
		case opts.IgnoreTargets || !remote.lacks(end):
		case remote.Active, job.Name == autoDeleteJob: // automatic deletion cannot wait for a reply
			return warnings, Escape("CPF705E", id)
		default:
			warnings.inactiveRemoteBehind = true
		}
	}
	return warnings, nil
}

// isFirstInChain reports whether r has no linked predecessor. That includes a receiver
// that is in no directory.
func (st *state) isFirstInChain(j *journal, r *receiver) bool {
	index := slices.Index(j.Directory, r.ID)
	if index <= 0 {
		return true
	}
	before := st.receivers.get(j.Directory[index-1])
	return !isLinked(&before, r)
}

// commitDelete deletes the receiver. The earlier checks ran without s.mu, so it repeats
// them while holding s.mu. It does not repeat exit programs and inquiries.
func (s *System) commitDelete(job Job, id ID, opts DeleteOptions) error {
	live := s.queryWriters()
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, err := s.checkDeletable(live, job, id, opts); err != nil {
		return err
	}
	return s.updateNoSync(func(st *state) error {
		r := st.receivers.get(id)
		st.unlink(&r)
		st.discard(id)
		return nil
	})
}

// unlink clears the links that point to r from its neighbors.
func (st *state) unlink(r *receiver) {
	if before, ok := st.receivers.find(r.Previous); ok && before.Next == r.ID {
		before.Next = ID{}
		st.receivers.put(before)
	}
	if after, ok := st.receivers.find(r.Next); ok && after.Previous == r.ID {
		after.Previous = ID{}
		st.receivers.put(after)
	}
}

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

// deleteDelay is the time that automatic deletion waits after a receiver is detached or
// after an attempt fails. It is the journal attribute DLTRCVDLY; the value has not been
// verified on a real system.
const deleteDelay = 10 * time.Minute

// autoDeleteJob is the system job that deletes receivers automatically.
const autoDeleteJob = "000000/QSYS/QJOURNALDLT"

// Tick runs the system's background work: active remote journals catch up, and journals
// with automatic deletion (DLTRCV(*YES)) delete their detached receivers. The system does
// not consider which receivers the journal's [Writer] needs for recovery.
func (s *System) Tick(ctx context.Context) error {
	for _, j := range sortedValues(s.state().journals) {
		if err := s.replicate(j); err != nil {
			return fmt.Errorf("sending journal %s to its remotes: %w", j.ID, err)
		}
		if err := s.autoDelete(ctx, j.ID); err != nil {
			return fmt.Errorf("deleting receivers of journal %s automatically: %w", j.ID, err)
		}
	}
	return nil
}

// autoDelete deletes the receivers that are due, oldest first, and stops at the first
// that is refused. Unsaved receivers are deleted without an inquiry. A remote journal
// that is behind blocks the deletion, whether it is active or not.
func (s *System) autoDelete(ctx context.Context, id ID) error {
	job := Job{Name: autoDeleteJob, User: "QSYS"}
	for deleted := 0; ; deleted++ {
		j := s.state().journals[id]
		r := s.state().receivers.get(oldestReceiver(j.Directory))
		now := s.Now()
		if !j.DeleteReceivers || j.UserManaged || r.Status == Attached || r.ID == (ID{}) ||
			now.Before(r.Detach.Add(deleteDelay)) || now.Before(j.NextAutoDelete) {
			if deleted == 0 {
				return nil
			}
			return s.Sync()
		}
		err := s.deleteReceiver(ctx, job, r.ID, DeleteOptions{IgnoreInquiry: true}, nil)
		if err != nil {
			return s.deferAutoDelete(id, r.ID, err)
		}
	}
}

func oldestReceiver(directory []ID) ID {
	if len(directory) == 0 {
		return ID{}
	}
	return directory[0]
}

// deferAutoDelete schedules a retry of a failed automatic deletion and notifies the
// journal's message queue. If cause is an escape message (an *[Error]), the system merely
// refused the deletion; any other cause is returned.
func (s *System) deferAutoDelete(journalID, receiverID ID, cause error) error {
	err := s.update(func(st *state) error {
		j := st.journals[journalID]
		j.NextAutoDelete = s.Now().Add(deleteDelay)
		st.journals[journalID] = j
		return nil
	})
	queue := s.state().journals[journalID].MessageQueue
	var refusal *Error
	if errors.As(cause, &refusal) {
		return errors.Join(err, s.notify(queue, "CPI70E6", receiverID, refusal.Error()))
	}
	return errors.Join(cause, err, s.notify(queue, "CPI70E1", receiverID, cause.Error()))
}
