package os400

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/sim/ibmi/msgtable"
)

// An inquiry is an IBM i message that needs a reply before the job that raised it can
// continue. Depending on [Job.Inquiries], the reply is the message's default, comes from
// the system reply list (a table of automatic replies), or must be given by an operator.
// In the last case, the inquiry is sent to the message queue QSYS/QSYSOPR and the job's
// status is MSGW (message wait). A key is the number of a message on that queue.
//
// Only the deletion of a journal receiver makes a job wait here: see validReplies for its
// inquiries, CPA7025 and CPA705E. Escape returns an IBM i error message as a Go error.

// WaitError reports that a job is waiting for the reply to an inquiry. The job holds a
// lock on the receiver.
type WaitError struct {
	Job     Job
	Key     uint64 // key of the inquiry on QSYS/QSYSOPR
	Message string // CPA7025 or CPA705E
	Object  ID     // the receiver
}

// Error names the job and the inquiry.
func (w *WaitError) Error() string {
	return fmt.Sprintf("job %s is waiting for a reply to %s about receiver %s", w.Job.Name, w.Message, w.Object)
}

// deleteRequest is a deletion in progress.
type deleteRequest struct {
	job      Job
	receiver ID
	options  DeleteOptions
	answered []string // IDs of the inquiries that were answered with I (ignore)
}

// inquire raises the inquiry with the given message ID. It does nothing if the condition
// that the inquiry is about does not hold (needed is false), the options suppress
// inquiries, or the inquiry was already answered. It returns nil if the deletion may
// proceed.
func (s *System) inquire(req deleteRequest, message string, needed bool) error {
	if !needed || req.options.IgnoreInquiry || slices.Contains(req.answered, message) {
		return nil
	}
	reply := ""
	switch req.job.Inquiries {
	case ReplyDefault:
		reply = msgtable.Lookup(message).Reply
	case ReplyList:
		reply = s.replyFromList(message)
	}
	switch reply {
	case replyIgnore:
		return nil
	case replyCancel:
		return Escape("CPF7024", req.receiver, message) // the receiver was not deleted
	}
	return s.waitForReply(req, message)
}

// replyFromList returns the reply from the system reply list, or "" if no entry matches.
func (s *System) replyFromList(message string) string {
	for _, e := range s.state().Replies {
		if e.Message == message || e.Message == "*ANY" {
			if e.Reply == "*DFT" {
				return msgtable.Lookup(message).Reply
			}
			return e.Reply // *RQD (reply required) is neither I nor C, so the job waits
		}
	}
	return ""
}

// waitForReply sends the inquiry and durably puts the job in message wait (MSGW).
func (s *System) waitForReply(req deleteRequest, messageID string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, ok := s.state().receivers.find(req.receiver); !ok {
		return Escape("CPF2105", req.receiver, "JRNRCV") // object not found
	}
	if err := s.state().checkNotLocked(req.receiver, req.job.Name); err != nil {
		return err
	}
	m := newMessage(messageID, req.receiver)
	m.Job, m.User = req.job.Name, req.job.User
	key, err := s.Send(operatorQueue, m)
	if err != nil {
		return err
	}
	err = s.updateLocked(func(st *state) error {
		st.lock(req.receiver, req.job.Name)
		w := WaitingJob{Job: req.job, Key: key, Receiver: req.receiver, Options: req.options}
		st.Jobs = append(st.Jobs, waiter{WaitingJob: w, Message: messageID, Answered: req.answered})
		return nil
	})
	if err != nil {
		return err
	}
	return &WaitError{Job: req.job, Key: key, Message: messageID, Object: req.receiver}
}

// WaitingJobs returns the jobs in MSGW, longest waiting first.
func (s *System) WaitingJobs() []WaitingJob {
	var all []WaitingJob
	for _, w := range s.state().Jobs {
		all = append(all, w.WaitingJob)
	}
	return all
}

// EndJob ends a job, releasing its locks and answering its pending inquiries with C
// (cancel).
func (s *System) EndJob(name string) error {
	ended, err := s.endJobs(func(job string) bool { return job == name })
	for _, w := range ended {
		err = errors.Join(err, s.recordReply(w.Key, replyCancel))
	}
	if err != nil {
		return fmt.Errorf("ending job %s: %w", name, err)
	}
	return nil
}

// endJobs ends the matching jobs and returns those that were in MSGW.
func (s *System) endJobs(match func(job string) bool) (ended []waiter, err error) {
	err = s.update(func(st *state) error {
		ended = st.endJobs(match)
		return nil
	})
	return ended, err
}

func (st *state) endJobs(match func(job string) bool) []waiter {
	var ended []waiter
	st.Jobs = slices.DeleteFunc(st.Jobs, func(w waiter) bool {
		if match(w.Job.Name) {
			ended = append(ended, w)
			return true
		}
		return false
	})
	for _, id := range slices.Collect(maps.Keys(st.locks)) {
		st.unlock(id, match)
	}
	return ended
}

// The replies to CPA7025 and CPA705E.
const (
	replyIgnore = "I" // proceed with the deletion
	replyCancel = "C"
)

// validReplies lists the replies that each inquiry accepts. G means go and R means retry.
// Inquiries that are not listed accept any reply.
var validReplies = map[string][]string{
	"CPA4067": {replyCancel, "G"},         // save file already contains data
	"CPA7025": {replyIgnore, replyCancel}, // receiver was never fully saved
	"CPA705E": {replyIgnore, replyCancel}, // receiver was not fully replicated
	"CPA7090": {replyCancel, "R"},         // entry was not journaled
}

// Reply answers the inquiry with the given key on QSYS/QSYSOPR. A job that is waiting for
// it resumes its deletion before Reply returns, and the deletion's error is returned: a
// *[WaitError] means that the job is now waiting for another inquiry. The reply "I"
// (ignore) does not answer later inquiries.
//
// An inquiry that no job is waiting for, such as CPA7090 from a program that retries by
// itself, is only marked as answered.
//
// Reply fails with CPF2410 if the message does not exist, CPF2420 if it was already
// answered, CPF2422 if the reply is invalid, and CPF2432 if the message is not an
// inquiry.
func (s *System) Reply(ctx context.Context, key uint64, text string) error {
	reply := strings.ToUpper(strings.TrimSpace(text))
	if err := s.checkReply(key, reply); err != nil {
		return fmt.Errorf("replying to message %d: %w", key, err)
	}
	w, isWaiting, err := s.resume(key)
	if err == nil {
		err = s.recordReply(key, reply)
	}
	if err != nil {
		return fmt.Errorf("replying to message %d: %w", key, err)
	}
	if !isWaiting || reply == replyCancel {
		return nil
	}
	if err := s.resumeDelete(ctx, w.Job, w.Receiver, w.Options, appended(w.Answered, w.Message)); err != nil {
		return fmt.Errorf("resumed job %s: %w", w.Job.Name, err)
	}
	return s.Sync()
}

// checkReply checks that the inquiry with the given key is unanswered and accepts the
// reply. It looks at the waiting jobs first, because a job may still be waiting for an
// inquiry that was removed from the queue.
func (s *System) checkReply(key uint64, reply string) error {
	id := ""
	if i := s.waiterIndex(key); i >= 0 {
		id = s.state().Jobs[i].Message
	} else {
		all, err := s.Messages(operatorQueue)
		if err != nil {
			return err
		}
		i := slices.IndexFunc(all, func(m Message) bool { return m.Key == key })
		switch {
		case i < 0:
			return Escape("CPF2410", ID{}, key, operatorQueue)
		case all[i].Kind != Inquiry:
			return Escape("CPF2432", ID{}, key)
		case all[i].Answered:
			return Escape("CPF2420", ID{}, key)
		}
		id = all[i].ID
	}
	if allowed := validReplies[id]; allowed != nil && !slices.Contains(allowed, reply) {
		return Escape("CPF2422", ID{}, reply, id, strings.Join(allowed, ", "))
	}
	return nil
}

// waiterIndex returns the index of the job waiting for the inquiry, or -1.
func (s *System) waiterIndex(key uint64) int { return s.state().waiterIndex(key) }

func (st *state) waiterIndex(key uint64) int {
	return slices.IndexFunc(st.Jobs, func(w waiter) bool { return w.Key == key })
}

// resume takes the job waiting for the inquiry, if any, out of MSGW and releases its
// lock. If another job locks the receiver in the meantime, the resumed deletion detects
// it.
func (s *System) resume(key uint64) (w waiter, isWaiting bool, err error) {
	if s.waiterIndex(key) < 0 {
		return w, false, nil
	}
	err = s.update(func(st *state) error {
		i := st.waiterIndex(key)
		if i < 0 {
			return Escape("CPF2420", ID{}, key) // a concurrent reply came first
		}
		w = st.Jobs[i]
		st.unlock(w.Receiver, func(job string) bool { return job == w.Job.Name })
		st.Jobs = slices.Delete(st.Jobs, i, i+1)
		return nil
	})
	return w, err == nil, err
}

// recordReply marks the inquiry as answered, if it is still on the operator queue, and
// adds the reply. It fails with CPF2420 if the inquiry was already answered.
func (s *System) recordReply(key uint64, reply string) error {
	wasAnswered := false
	err := s.queues.edit(operatorQueue, func(all []Message) []Message {
		if i := slices.IndexFunc(all, func(m Message) bool { return m.Key == key }); i >= 0 {
			wasAnswered, all[i].Answered = all[i].Answered, true
		}
		return all
	})
	if err != nil {
		return err
	}
	if wasAnswered {
		return Escape("CPF2420", ID{}, key)
	}
	_, err = s.Send(operatorQueue, Message{Kind: Reply, Text: reply, InquiryKey: key, User: "QSYSOPR"})
	return err
}

// AddReplyEntry implements ADDRPYLE: it adds an entry to the system reply list, which
// answers the inquiries of jobs with INQMSGRPY(*SYSRPYL). e.Message may be *ANY, and
// e.Reply may be *DFT (the default reply) or *RQD (the operator must reply). e.Sequence
// must be 1 to 9999; if it is in use, the error is CPF2555.
func (s *System) AddReplyEntry(e ReplyEntry) error {
	err := s.update(func(st *state) error {
		if e.Sequence < 1 || e.Sequence > 9999 {
			return fmt.Errorf("sequence number %d is out of range 1 to 9999", e.Sequence)
		}
		i, exists := findReplyEntry(st.Replies, e.Sequence)
		if exists {
			return Escape("CPF2555", ID{}, e.Sequence)
		}
		st.Replies = slices.Insert(st.Replies, i, e)
		return nil
	})
	if err != nil {
		return fmt.Errorf("adding reply list entry %d: %w", e.Sequence, err)
	}
	return nil
}

// RemoveReplyEntry implements RMVRPYLE: it removes an entry from the system reply list.
// It fails with CPF2556 if the entry does not exist.
func (s *System) RemoveReplyEntry(sequence int) error {
	err := s.update(func(st *state) error {
		i, found := findReplyEntry(st.Replies, sequence)
		if !found {
			return Escape("CPF2556", ID{}, sequence)
		}
		st.Replies = slices.Delete(st.Replies, i, i+1)
		return nil
	})
	if err != nil {
		return fmt.Errorf("removing reply list entry %d: %w", sequence, err)
	}
	return nil
}

// ReplyEntries returns the system reply list in sequence order.
func (s *System) ReplyEntries() []ReplyEntry { return slices.Clone(s.state().Replies) }

func findReplyEntry(all []ReplyEntry, sequence int) (int, bool) {
	return slices.BinarySearchFunc(all, sequence, func(e ReplyEntry, n int) int { return cmp.Compare(e.Sequence, n) })
}
