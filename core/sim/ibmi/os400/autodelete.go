package os400

import (
	"context"
	"errors"
	"fmt"
	"time"
)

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
// journal's message queue. If cause is an *[Error], the system merely refused the
// deletion (CPI70E6). Any other cause is a failure (CPI70E1) and is returned.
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
