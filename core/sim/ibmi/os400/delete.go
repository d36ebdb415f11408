package os400

import (
	"context"
	"fmt"
	"slices"
)

// DeleteReceiver implements DLTJRNRCV (delete journal receiver). It checks these
// conditions in order:
//
//	CPF2105  the receiver does not exist
//	CPF9803  another job holds a lock on it
//	CPF7022  it is attached
//	CPF7021  it is neither damaged nor first in its chain (an unbroken
//	         run of receivers)
//	CPF705E  an active remote journal has not received all of it (for
//	         automatic deletion, also an inactive one)
//	CPA705E  inquiry: an inactive remote journal has not received all of it
//	CPF7023  an exit program (see exitprogram.go) vetoes the deletion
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
// an inquiry. live holds the current entry counts of the attached receivers.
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
	// A pending receiver is reserved to be attached next.
	if r.Status == Attached || st.isPending(id) {
		return deleteWarnings{}, Escape("CPF7022", id)
	}
	if !st.isFirstInChain(&j, &r) && !r.Damaged {
		return deleteWarnings{}, Escape("CPF7021", id)
	}
	warnings := deleteWarnings{unsaved: r.Status == Online || r.Status == Partial}
	entriesThroughReceiver := r.EntriesBefore + s.entryCount(&r, live)
	for _, remote := range j.Remotes {
		switch {
		case opts.IgnoreTargets || !remote.lacks(entriesThroughReceiver):
		case remote.Active, job.Name == autoDeleteJob: // automatic deletion cannot wait for a reply
			return warnings, Escape("CPF705E", id)
		default:
			warnings.inactiveRemoteBehind = true
		}
	}
	return warnings, nil
}

// isFirstInChain reports whether no receiver directly precedes r in the journal's
// directory (its list of receivers). That is also true if r is not in the directory.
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

// unlink clears the Next and Previous fields that point to r in the receivers before and
// after it.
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
