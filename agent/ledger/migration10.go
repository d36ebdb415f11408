package ledger

import (
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

// migrateTo10 gives one form to the ledgers of mqhk 0.1.0 to 0.6.0, which all have version 9. Each of
// these has added tables, and several of them may have used one ledger. So every step looks at what
// the ledger has, and does nothing if it is not needed.
func migrateTo10(m *migrator) error {
	if err := m.execAll(m.dialect.firstSchema); err != nil {
		return err
	}
	steps := []func(*migrator) error{addChecksumsOfOutcomes, convertWatches, addWatchesOfRuns, convertUnneededSegments, refuseOlderClaims}
	for _, step := range steps {
		if err := step(m); err != nil {
			return err
		}
	}
	return nil
}

// refuseOlderClaims stops an agent of up to 0.6.0 that is still running. It checks the version only when it
// opens the ledger, but it needs a lease for every change, and it does not set the new column. The text
// of the refusal appears in its alarm. Later versions check the version in every write.
func refuseOlderClaims(m *migrator) error {
	const refusal = "a newer mqhk has migrated the ledger; upgrade and restart" // a name in PostgreSQL has at most 63 bytes
	column := "checks_version INTEGER"
	check := `CREATE TRIGGER lease_checks_version BEFORE INSERT ON lease WHEN NEW.checks_version IS NULL
		BEGIN SELECT RAISE(ABORT, '` + refusal + `'); END`
	if m.dialect == postgresDialect {
		column = "checks_version BIGINT"
		check = `ALTER TABLE lease ADD CONSTRAINT "` + refusal + `" CHECK (checks_version IS NOT NULL)`
	}
	return m.execAll("ALTER TABLE lease ADD COLUMN "+column, "UPDATE lease SET checks_version = 0", check)
}

// addChecksumsOfOutcomes adds the checksums of the copies that 0.1.0 has made. They are only in the
// evidence of its actions. It recorded none for documents.
func addChecksumsOfOutcomes(m *migrator) error {
	expired, err := lastExpiry(m.ctx, m.history)
	if err != nil {
		return err
	}
	checksums := map[int64]Checksum{} // by the row of the intent
	err = forEachRow(m.ctx, m.history, func(rows *sql.Rows) error {
		var text []byte
		if err := rows.Scan(&text); err != nil {
			return err
		}
		var body outcomeBody
		if mayHaveOldEvidence(text) {
			_ = json.Unmarshal(text, &body) // the ledger's verification reports damage
		}
		for _, o := range body.Outcomes {
			if size, sum, ok := parseOldEvidence(o); ok && intentSeq(o.Intent) > expired.Through {
				checksums[intentSeq(o.Intent)] = Checksum{Store: o.Store, Bytes: size, SHA256: sum, IsMigrated: true}
			}
		}
		return nil
	}, "SELECT body FROM audit_log WHERE kind = ? AND target IN (SELECT target FROM used_store)", kindOutcome)
	if err != nil {
		return err
	}

	var rows [][]any
	lineages := map[[2]string]string{} // by target and run
	for seq, c := range checksums {
		r, intent, err := readIntent(m.ctx, m.history, seq)
		if errors.As(err, new(*IntegrityError)) { // likewise
			continue
		} else if err != nil {
			return err
		}
		key := [2]string{r.Target, r.Run}
		if _, isKnown := lineages[key]; !isKnown {
			lineages[key], err = lineageAt(m, r)
			if err != nil {
				return err
			}
		}
		action := intent.Actions[0] // an archive action has an intent of its own
		c.Incarnation = lineages[key]
		c.Library = action.Segment.Library
		c.Segment = action.Segment.Name
		if times, isReceiver := strings.CutPrefix(action.Fingerprint, "attached "); isReceiver {
			c.Opened, c.Closed, _ = strings.Cut(times, " detached ")
		}
		body, err := json.Marshal(c)
		if err != nil {
			return err
		}
		rows = append(rows, []any{action.Segment.QueueManager, c.Segment, seq, string(body)})
	}
	return m.insertAll("INSERT INTO checksum (queue_manager, segment, seq, body) VALUES %s ON CONFLICT DO NOTHING", rows)
}

// lineageAt returns the lineage of the log in the run of an intent, or else the oldest that is known.
func lineageAt(m *migrator, intent row) (string, error) {
	var observed int64
	err := m.history.QueryRowContext(m.ctx, "SELECT coalesce(max(observed), 0) FROM run_target WHERE run = ? AND target = ?", intent.Run, intent.Target).Scan(&observed)
	if err != nil {
		return "", err
	}
	if observed == 0 { // the run was killed
		observed = toNanos(intent.timestamp())
	}
	var lineage string
	err = m.history.QueryRowContext(m.ctx, `SELECT coalesce(
		(SELECT lineage FROM recovery_point WHERE target = ?1 AND at < ?2 ORDER BY id DESC LIMIT 1),
		(SELECT lineage FROM recovery_point WHERE target = ?1 ORDER BY id LIMIT 1), '')`,
		intent.Target, observed+int64(time.Second)).Scan(&lineage) // a record has whole seconds
	return lineage, err
}

// oldWatch is a watch of version 9, with the keys that only 0.2.0 has written.
type oldWatch struct {
	record.Watch
	Disk            string     `json:"disk"`
	Space           disk.Space `json:"space"`
	SpaceError      string     `json:"space_error"`
	DataDiskPercent int        `json:"data_disk_percent"`
}

// convertWatches converts the watches of 0.2.0 and 0.3.0. Without that, a target with a full disk
// would be ok until its next watch.
func convertWatches(m *migrator) error {
	bodies, err := queryAll(m.ctx, m.tx, scanText, "SELECT body FROM watch")
	if err != nil {
		return err
	}
	for _, body := range bodies {
		var old oldWatch
		if json.Unmarshal([]byte(body), &old) != nil { // see queryWatches
			continue
		}
		// Other watches stay as they are, because a later migration may need keys that record.Watch has lost.
		if watch := old.convert(); !reflect.DeepEqual(watch, old.Watch) {
			if err := m.putWatch(watch); err != nil {
				return err
			}
		}
	}
	return nil
}

func (old oldWatch) convert() record.Watch {
	w := old.Watch
	if old.Disk != "" || old.SpaceError != "" {
		w.Disks = append(w.Disks, disk.Disk{Name: old.Disk, Space: old.Space, Error: old.SpaceError}.As(disk.Log))
	}
	if old.DataDiskPercent >= disk.DefaultWarningPercent {
		w.Disks = append(w.Disks, disk.Disk{Error: fmt.Sprintf("it was %d%% full, and its size is unknown", old.DataDiskPercent)}.As(disk.Data))
	}
	if w.SeenRunning == nil && w.Platform == mq.ZOS { // 0.2.0 has checked the active logs of each running member
		for _, subject := range w.Checked {
			if subject.Code == finding.LogFull {
				w.SeenRunning = append(w.SeenRunning, subject.Object)
			}
		}
	}
	w.FollowUps = maps.Clone(w.FollowUps)
	for task, followUp := range w.FollowUps {
		if followUp.MakeUp.Scheduled.IsZero() { // 0.3.0 has not recorded it
			followUp.MakeUp.Scheduled = followUp.MakeUp.Due
			w.FollowUps[task] = followUp
		}
	}
	return w
}

// addWatchesOfRuns gives a ledger of 0.1.0, which has no watches, a watch without evidence for each target
// on which a policy has run. Without it, a target could leave the configuration unnoticed.
func addWatchesOfRuns(m *migrator) error {
	var hasWatches bool
	if err := m.tx.QueryRowContext(m.ctx, "SELECT EXISTS (SELECT 1 FROM watch)").Scan(&hasWatches); err != nil || hasWatches {
		return err
	}
	scan := func(rows *sql.Rows) (record.Watch, error) {
		watch := record.Watch{Managed: true}
		err := rows.Scan(&watch.Target, &watch.Host)
		return watch, err
	}
	watches, err := queryAll(m.ctx, m.history, scan, `SELECT latest_run.target, run.host FROM latest_run
		JOIN run ON run.finish_seq = latest_run.finish_seq WHERE run.mode IN ('plan', 'apply') ORDER BY run.finish_seq`)
	if err != nil {
		return err
	}
	for _, watch := range watches { // a later one replaces an earlier one
		if err := m.putWatch(watch); err != nil {
			return err
		}
	}
	return nil
}

// convertUnneededSegments makes backup points of the times at which 0.1.0 and 0.2.0 first saw that no
// recovery needed a segment. The recovery points were after that segment then, so it is safe to keep
// the log from there. Without them, a recovery window would begin again, and keep the log twice as long.
// For a transcript, agentstate.Observation.AddTo does the same.
func convertUnneededSegments(m *migrator) error {
	byTarget := map[string][]recovery.BackupPoint{}
	err := forEachRow(m.ctx, m.tx, func(rows *sql.Rows) error {
		var target string
		var at int64
		var point recovery.BackupPoint
		err := rows.Scan(&target, &at, &point.Library, &point.Segment)
		point.At = fromNanos(at)
		byTarget[target] = append(byTarget[target], point)
		return err
	}, `SELECT target, at, library, max(segment) FROM unneeded_segment
		WHERE target NOT IN (SELECT target FROM backup_point) GROUP BY target, at, library ORDER BY at, library`)
	if err != nil {
		return err
	}
	for target, points := range byTarget {
		manager, err := recordedManager(m, target)
		if err != nil {
			return err
		}
		body, err := json.Marshal(slices.CompactFunc(points, func(a, b recovery.BackupPoint) bool { return a.At.Equal(b.At) }))
		if err != nil {
			return err
		}
		if _, err := m.exec("INSERT INTO backup_point (target, queue_manager, body) VALUES (?, ?, ?)", target, manager, string(body)); err != nil {
			return err
		}
	}
	return m.execAll("DROP TABLE unneeded_segment")
}

// recordedManager returns the name of a target's queue manager, which differs if the target has a label.
func recordedManager(m *migrator, target string) (string, error) {
	bodies, err := queryAll(m.ctx, m.history, scanText,
		"SELECT body FROM audit_log WHERE seq IN (SELECT finish_seq FROM latest_run WHERE target = ?) ORDER BY seq DESC", target)
	if err != nil {
		return "", err
	}
	for _, body := range bodies {
		rec, _ := decodeRecord([]byte(body)) // the ledger's verification reports damage
		for _, t := range rec.Targets {
			if t.Name == target && len(t.Segments) > 0 {
				return t.Segments[0].QueueManager, nil
			}
		}
	}
	return target, nil
}
