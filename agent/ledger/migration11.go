package ledger

import (
	"database/sql"
	"encoding/json"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/recovery"
)

// migrateTo11 gives the table window_promise its present meaning; see [WindowState]. Each window that the
// last applies have kept becomes a promise, so that an edit during the upgrade takes nothing back.
func migrateTo11(m *migrator) error {
	promises, err := promisesOfApplies(m)
	if err != nil {
		return err
	}
	if err := convertHostPromises(m, promises); err != nil {
		return err
	}
	for target, list := range promises {
		if _, err := m.updateWindowState(target, func(s *WindowState) { s.Promises = recovery.LatestPromises(list) }); err != nil {
			return err
		}
	}
	return nil
}

// promisesOfApplies returns, by target, the window of the last apply of each task. For a target that is
// read from transcripts, the last run of a configured task counts.
func promisesOfApplies(m *migrator) (map[string][]recovery.Promise, error) {
	byTask := map[[3]string]recovery.Promise{}
	err := forEachRow(m.ctx, m.history, func(rows *sql.Rows) error {
		var body []byte
		if err := rows.Scan(&body); err != nil {
			return err
		}
		rec, _ := decodeRecord(body) // the ledger's verification reports damage
		for _, t := range rec.Targets {
			isOfScripts := slices.Contains(rec.Run.Transcripts, t.Name) && t.Mode != "" && t.PolicyFile == ""
			at, err := time.Parse(time.RFC3339, t.Observed)
			if err != nil || t.Error != "" || rec.IsDryRun(t) && !isOfScripts {
				continue
			}
			promise := recovery.Promise{At: at.UTC()}
			if w := t.Recovery.Window; w != nil {
				promise.Seconds = w.Seconds
			}
			byTask[[3]string{t.Name, t.Policy, t.Task}] = promise
		}
		return nil
	}, "SELECT body FROM audit_log WHERE seq IN (SELECT finish_seq FROM latest_run) ORDER BY seq")
	newest := map[string]time.Time{} // by target
	for task, promise := range byTask {
		if promise.At.After(newest[task[0]]) {
			newest[task[0]] = promise.At
		}
	}
	const maxPause = 8 * 24 * time.Hour // a task that has not run for so long beside the others has been removed
	byTarget := map[string][]recovery.Promise{}
	for task, promise := range byTask {
		if promise.Seconds > 0 && newest[task[0]].Sub(promise.At) < maxPause {
			byTarget[task[0]] = append(byTarget[task[0]], promise)
		}
	}
	return byTarget, err
}

// hostPromise is what version 10 has stored for the hosts of a shared ledger that had one recovery window.
type hostPromise struct {
	Window time.Duration `json:"window"`
	Hosts  []struct {
		Renewed time.Time `json:"renewed"`
	} `json:"hosts"`
	Logs map[string]struct {
		Since time.Time `json:"since"`
	} `json:"logs"` // by queue manager
}

// convertHostPromises adds the windows of those hosts to promises, and empties their table.
func convertHostPromises(m *migrator, promises map[string][]recovery.Promise) error {
	scan := func(rows *sql.Rows) (r [2]string, err error) {
		err = rows.Scan(&r[0], &r[1])
		return r, err
	}
	rows, err := queryAll(m.ctx, m.tx, scan, "SELECT target, body FROM window_promise")
	if err != nil {
		return err
	}
	for _, r := range rows {
		target := r[0]
		var old []hostPromise
		_ = json.Unmarshal([]byte(r[1]), &old) // version 10 has ignored an invalid row too
		for _, p := range old {
			for _, host := range p.Hosts {
				promises[target] = append(promises[target], recovery.Promise{Seconds: int64(p.Window / time.Second), At: host.Renewed})
			}
			for manager, log := range p.Logs {
				if err := markPromised(m, target, manager, log.Since); err != nil {
					return err
				}
			}
		}
	}
	return m.execAll("DELETE FROM window_promise")
}

// markPromised marks the backup points from a time on as reported usable. A host with a shorter window may
// have removed that mark, and then their log. With the mark, runs go on reporting that loss.
func markPromised(m *migrator, target, manager string, since time.Time) error {
	bodies, err := queryAll(m.ctx, m.tx, scanText, "SELECT body FROM backup_point WHERE target = ? AND queue_manager = ?", target, manager)
	if err != nil || len(bodies) == 0 {
		return err
	}
	var points []recovery.BackupPoint
	_ = json.Unmarshal([]byte(bodies[0]), &points) // see pointsByManager
	for i, p := range points {
		points[i].Promised = p.Promised || !p.At.Before(since)
	}
	body, err := json.Marshal(points)
	if err != nil {
		return err
	}
	_, err = m.exec("UPDATE backup_point SET body = ? WHERE target = ? AND queue_manager = ?", string(body), target, manager)
	return err
}
