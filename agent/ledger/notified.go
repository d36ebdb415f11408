package ledger

import (
	"context"
	"database/sql"
	"fmt"
	"time"
)

// NotifiedKey identifies the subject of a notification. Package notify defines the values.
type NotifiedKey struct{ Target, Task, Code, Object string }

// Notified records that a notification channel was told of a problem.
type Notified struct {
	NotifiedKey
	Since time.Time // when the problem was first seen
	At    time.Time // when it was last sent
	Event string    // as what it was last sent, such as "warning"
}

// Notified returns the problems that were sent to a channel and have not been resolved.
func (l *Ledger) Notified(ctx context.Context, channel string) ([]Notified, error) {
	scan := func(rows *sql.Rows) (Notified, error) {
		var n Notified
		var since, at int64
		err := rows.Scan(&n.Target, &n.Task, &n.Code, &n.Object, &since, &at, &n.Event)
		n.Since = fromNanos(since)
		n.At = fromNanos(at)
		return n, err
	}
	list, err := queryAll(ctx, l.db, scan, "SELECT target, task, code, object, since, at, event FROM notified WHERE channel = ?", channel)
	if err != nil {
		return nil, fmt.Errorf("reading the notifications of channel %s: %w", channel, err)
	}
	return list, nil
}

// LockChannel gives holder the exclusive right to send to a channel for the duration ttl,
// so that two agents do not send the same notification. It returns false if another
// holder has the lock.
func (l *Ledger) LockChannel(ctx context.Context, channel, holder string, ttl time.Duration) (locked bool, err error) {
	err = l.update(ctx, "locking notification channel "+channel, func(w *writeTx) error {
		changed, err := w.exec(`INSERT INTO notify_lock (channel, holder, until) VALUES (?, ?, ?)
			ON CONFLICT (channel) DO UPDATE SET holder = excluded.holder, until = excluded.until
			WHERE notify_lock.holder = excluded.holder OR notify_lock.until <= ?`, channel, holder, toNanos(w.leaseNow.Add(ttl)), toNanos(w.leaseNow))
		locked = changed > 0
		return err
	})
	return locked && err == nil, err
}

// UnlockChannel stores the changes to the list that [Ledger.Notified] returns, and
// releases the channel's lock if holder has it. A nil value removes the entry.
func (l *Ledger) UnlockChannel(ctx context.Context, channel, holder string, changes map[NotifiedKey]*Notified) error {
	return l.update(ctx, "recording the notifications of channel "+channel, func(w *writeTx) (err error) {
		for key, n := range changes {
			if n == nil {
				_, err = w.exec("DELETE FROM notified WHERE channel = ? AND target = ? AND task = ? AND code = ? AND object = ?",
					channel, key.Target, key.Task, key.Code, key.Object)
			} else {
				_, err = w.exec(`INSERT INTO notified (channel, target, task, code, object, since, at, event) VALUES (?, ?, ?, ?, ?, ?, ?, ?)
					ON CONFLICT (channel, target, task, code, object) DO UPDATE SET since = excluded.since, at = excluded.at, event = excluded.event`,
					channel, key.Target, key.Task, key.Code, key.Object, toNanos(n.Since), toNanos(n.At), n.Event)
			}
			if err != nil {
				return err
			}
		}
		_, err = w.exec("DELETE FROM notify_lock WHERE channel = ? AND holder = ?", channel, holder)
		return err
	})
}
