package ledger

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
)

// WindowPromise says which backups of a target the hosts with one recovery window have reported as
// usable. All hosts of a shared ledger replace the same backup points, so those cannot show it. Only
// the hosts that have made a promise can end it. A ledger of one machine has no promises.
type WindowPromise struct {
	Window time.Duration          `json:"window"`
	Stores []string               `json:"stores"` // the locations of the hosts' stores, sorted
	Task   string                 `json:"task"`   // POLICY/TASK of the last run that renewed it
	Hosts  []PromisingHost        `json:"hosts"`
	Logs   map[string]PromisedLog `json:"logs"` // by queue manager
}

// HostID identifies a user of a shared ledger. Two configurations on one machine have their own state directories.
type HostID struct {
	Name string `json:"name"`
	Dir  string `json:"dir"`
}

// PromisingHost is a host whose last run has made a promise.
type PromisingHost struct {
	HostID
	Renewed time.Time `json:"renewed"` // by the clock of the backup points
}

// PromisedLog is the part of a promise that is about one queue manager.
type PromisedLog struct {
	Since time.Time `json:"since"` // the time of the oldest promised backup point
	// Loss is set while promised log is missing. UsableSince is then the date of the backups that
	// remain, or zero if that is unknown.
	Loss        *finding.Finding `json:"loss,omitempty"`
	UsableSince time.Time        `json:"usable_since,omitzero"`
}

// HostID returns the identity of this host.
func (l *Ledger) HostID() HostID { return l.hostID }

// IsFor reports whether p is the promise of the hosts with this window and these store locations.
func (p WindowPromise) IsFor(window time.Duration, stores []string) bool {
	return p.Window == window && slices.Equal(p.Stores, slices.Sorted(slices.Values(stores)))
}

// Includes reports whether a host has made the promise.
func (p WindowPromise) Includes(host HostID) bool {
	return slices.ContainsFunc(p.Hosts, func(h PromisingHost) bool { return h.HostID == host })
}

// Without returns the promise as it is when a host has withdrawn from it.
func (p WindowPromise) Without(host HostID) WindowPromise {
	p.Hosts = slices.DeleteFunc(slices.Clone(p.Hosts), func(h PromisingHost) bool { return h.HostID == host })
	return p
}

// RenewIn returns the inventories with all the backup points promised that p covers.
func (p WindowPromise) RenewIn(inventories []recovery.Inventory) []recovery.Inventory {
	inventories = slices.Clone(inventories)
	for i, inv := range inventories {
		if log, ok := p.Logs[inv.QueueManager]; ok {
			inventories[i].Backups = inv.Backups.WithPromisesSince(log.Since)
		}
	}
	return inventories
}

// Losses returns the losses of all queue managers, and the date of the backups that have none. That
// is zero if it is unknown.
func (p WindowPromise) Losses() (losses []finding.Finding, usableSince time.Time) {
	var dates []time.Time
	for _, manager := range slices.Sorted(maps.Keys(p.Logs)) {
		log := p.Logs[manager]
		if log.Loss == nil {
			dates = append(dates, log.Since)
			continue
		}
		losses = append(losses, *log.Loss)
		dates = append(dates, log.UsableSince)
	}
	if len(dates) == 0 || slices.ContainsFunc(dates, time.Time.IsZero) {
		return losses, time.Time{}
	}
	return losses, slices.MaxFunc(dates, time.Time.Compare)
}

// LongestPromise returns the longest window of the promises, or 0.
func LongestPromise(promises []WindowPromise) time.Duration {
	var longest time.Duration
	for _, p := range promises {
		longest = max(longest, p.Window)
	}
	return longest
}

const targetPromisesSQL = "SELECT target, body FROM window_promise WHERE target = ?"

// WindowPromises returns the promises on a target. l may be nil.
func (l *Ledger) WindowPromises(ctx context.Context, target string) ([]WindowPromise, error) {
	if l == nil {
		return nil, nil
	}
	byTarget, err := l.readPromises(ctx, l.state, targetPromisesSQL, target)
	return byTarget[target], err
}

// AllWindowPromises returns the promises on all targets, by name.
func (l *Ledger) AllWindowPromises(ctx context.Context) (map[string][]WindowPromise, error) {
	return l.readPromises(ctx, l.state, "SELECT target, body FROM window_promise")
}

func (l *Ledger) readPromises(ctx context.Context, q querier, query string, args ...any) (map[string][]WindowPromise, error) {
	byTarget := map[string][]WindowPromise{}
	if !l.shared {
		return byTarget, nil
	}
	err := forEachRow(ctx, q, func(rows *sql.Rows) error {
		var target string
		var body []byte
		if err := rows.Scan(&target, &body); err != nil {
			return err
		}
		var promises []WindowPromise
		if json.Unmarshal(body, &promises) == nil { // otherwise the next runs make them again
			byTarget[target] = promises
		}
		return nil
	}, query, args...)
	if err != nil {
		return nil, fmt.Errorf("reading the recovery windows: %w", err)
	}
	return byTarget, nil
}

// UpdateWindowPromises reads, changes and writes the promises on a target in one transaction. It
// drops those that no host makes any longer.
func (l *Ledger) UpdateWindowPromises(ctx context.Context, target string, change func([]WindowPromise) []WindowPromise) error {
	if !l.shared {
		return nil
	}
	return l.update(ctx, "recording the recovery windows of "+target, func(w *writeTx) error {
		byTarget, err := l.readPromises(w.ctx, w.tx, targetPromisesSQL, target)
		if err != nil {
			return err
		}
		promises := slices.DeleteFunc(change(byTarget[target]), func(p WindowPromise) bool { return len(p.Hosts) == 0 || len(p.Logs) == 0 })
		if len(promises) == 0 && len(byTarget[target]) == 0 {
			return nil
		}
		body, err := json.Marshal(promises)
		if err != nil {
			return err
		}
		_, err = w.exec("INSERT INTO window_promise (target, body) VALUES (?, ?) ON CONFLICT (target) DO UPDATE SET body = excluded.body", target, string(body))
		return err
	})
}

// shortened returns the promise of one host after its window has become shorter. It keeps only the
// losses inside the new window.
func (p WindowPromise) shortened(host HostID, window time.Duration, now time.Time) WindowPromise {
	begin := now.Add(-window)
	short := WindowPromise{Window: window, Stores: p.Stores, Task: p.Task, Hosts: []PromisingHost{{host, now}}, Logs: map[string]PromisedLog{}}
	for manager, log := range p.Logs {
		if !log.UsableSince.IsZero() && !log.UsableSince.After(begin) {
			log = PromisedLog{Since: log.Since}
		}
		if log.Loss == nil && log.Since.Before(begin) {
			log.Since = begin
		}
		short.Logs[manager] = log
	}
	return short
}

// ShortenPromises limits what this host has promised to the windows that it has now, by target. A
// window of 0 ends its promise. now returns the time by the clock of a target's backup points.
func (l *Ledger) ShortenPromises(ctx context.Context, windows map[string]time.Duration, now func(target string) time.Time) error {
	byTarget, err := l.AllWindowPromises(ctx)
	if err != nil {
		return err
	}
	for target, window := range windows {
		isTooLong := func(p WindowPromise) bool { return p.Includes(l.hostID) && p.Window > window }
		if !slices.ContainsFunc(byTarget[target], isTooLong) {
			continue
		}
		at := now(target)
		err := l.UpdateWindowPromises(ctx, target, func(promises []WindowPromise) []WindowPromise {
			i := slices.IndexFunc(promises, isTooLong)
			if i < 0 {
				return promises
			}
			short := promises[i].shortened(l.hostID, window, at)
			promises[i] = promises[i].Without(l.hostID)
			if same := slices.IndexFunc(promises, func(p WindowPromise) bool { return p.IsFor(window, short.Stores) }); same >= 0 {
				promises[same].Hosts = append(promises[same].Hosts, short.Hosts...)
			} else if window > 0 {
				promises = append(promises, short)
			}
			return promises
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// WithdrawPromises ends the part of a host in all promises, and reports whether it had any.
func (l *Ledger) WithdrawPromises(ctx context.Context, host string) (hadPromises bool, err error) {
	byTarget, err := l.AllWindowPromises(ctx)
	if err != nil {
		return false, err
	}
	isHost := func(h PromisingHost) bool { return h.Name == host }
	for target, promises := range byTarget {
		if !slices.ContainsFunc(promises, func(p WindowPromise) bool { return slices.ContainsFunc(p.Hosts, isHost) }) {
			continue
		}
		hadPromises = true
		err := l.UpdateWindowPromises(ctx, target, func(promises []WindowPromise) []WindowPromise {
			for i, p := range promises {
				promises[i].Hosts = slices.DeleteFunc(p.Hosts, isHost)
			}
			return promises
		})
		if err != nil {
			return true, err
		}
	}
	return hadPromises, nil
}
