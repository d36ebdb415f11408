package sqlite

import (
	"context"
	"database/sql"
	"fmt"
)

// applicationID is "MQHK" in ASCII. It marks the file as a ledger (PRAGMA
// application_id).
const applicationID = 0x4d51484b

// FirstVersion is the lowest schema version that mqhk reads.
const FirstVersion = 6

func latestVersion() int { return FirstVersion + len(migrations) - 1 }

// migrations[i] produces the schema version FirstVersion+i (PRAGMA user_version). Never
// change a released migration; append a new one.
//
// Some table and column names are older than the terms that the Go code uses. The tables
// are:
//   - trail: the append-only audit log, which is authoritative. Among its kinds of row,
//     'begin' and 'finish' start and end a run, 'keep' records a saved plan, 'take'
//     records its use, and 'lift' ends a hold, note or alarm.
//   - run, run_target: a summary of each run and of its result on each target, derived
//     from the audit log.
//   - open_intent: actions that were about to be performed and have no final outcome yet,
//     derived from the audit log.
//   - lease: which process may currently run a task on a target. The epoch increases with
//     each new holder.
//   - firing: the state of each scheduled run.
//   - unneeded: log segments that no recovery needs, and since when.
//   - point: past positions in the log at which a restart or a media recovery would
//     start.
//   - sample, sample_day: recent and daily measurements of z/OS objects, for forecasts.
//   - notified: the unresolved problems that were sent to each notification channel.
//   - notify_lock: which agent may currently send to a notification channel.
//   - agent: the last heartbeat of each agent process.
var migrations = []string{`
CREATE TABLE trail (
	seq    INTEGER PRIMARY KEY,
	at     TEXT    NOT NULL, -- RFC 3339, UTC
	kind   TEXT    NOT NULL,
	target TEXT    NOT NULL,
	task   TEXT    NOT NULL,
	run    TEXT    NOT NULL,
	about  INTEGER NOT NULL, -- seq of the row that this one refers to, or 0
	body   BLOB    NOT NULL,
	sum    BLOB    NOT NULL  -- SHA-256 of this row and the previous sum
) STRICT;
CREATE INDEX trail_kind ON trail (kind, target, seq);
CREATE UNIQUE INDEX trail_begin ON trail (run) WHERE kind = 'begin';
CREATE UNIQUE INDEX trail_keep ON trail (run) WHERE kind = 'keep';
CREATE UNIQUE INDEX trail_once ON trail (about, kind) WHERE kind IN ('finish', 'lift', 'take');

CREATE TABLE lease (
	target TEXT    NOT NULL,
	task   TEXT    NOT NULL,
	epoch  INTEGER NOT NULL,
	holder TEXT    NOT NULL, -- empty: released
	until  INTEGER NOT NULL, -- nanoseconds since 1970
	PRIMARY KEY (target, task)
) STRICT, WITHOUT ROWID;
CREATE TABLE firing (
	target   TEXT    NOT NULL,
	task     TEXT    NOT NULL,
	key      TEXT    NOT NULL,
	policy   TEXT    NOT NULL,
	at       INTEGER NOT NULL, -- nanoseconds since 1970
	attempts INTEGER NOT NULL,
	state    TEXT    NOT NULL, -- running, missed, done
	outcome  TEXT    NOT NULL,
	PRIMARY KEY (target, task, key)
) STRICT, WITHOUT ROWID;

CREATE TABLE run (
	id       TEXT    PRIMARY KEY,
	begun    INTEGER NOT NULL, -- trail.seq
	ended    INTEGER NOT NULL, -- trail.seq; 0: not finished
	mode     TEXT    NOT NULL,
	dry      INTEGER NOT NULL,
	started  INTEGER NOT NULL, -- nanoseconds since 1970
	finished INTEGER NOT NULL, -- likewise; 0: not finished
	outcome  TEXT    NOT NULL,
	host     TEXT    NOT NULL
) STRICT, WITHOUT ROWID;
CREATE INDEX run_begun ON run (begun);
CREATE TABLE run_target (
	run      TEXT    NOT NULL,
	place    INTEGER NOT NULL, -- index in the record
	target   TEXT    NOT NULL,
	task     TEXT    NOT NULL,
	policy   TEXT    NOT NULL,
	observed INTEGER NOT NULL, -- nanoseconds since 1970, the target's clock; 0: nothing was observed
	good     INTEGER NOT NULL,
	totals   TEXT    NOT NULL, -- JSON
	PRIMARY KEY (run, place)
) STRICT, WITHOUT ROWID;
CREATE INDEX run_target_target ON run_target (target, task, run);

CREATE TABLE open_intent (
	id     INTEGER PRIMARY KEY, -- trail.seq * 256 + index of the action
	target TEXT    NOT NULL,
	task   TEXT    NOT NULL,
	epoch  INTEGER NOT NULL,
	action TEXT    NOT NULL,
	state  TEXT    NOT NULL, -- empty, pending, unknown
	UNIQUE (target, task, epoch, action)
) STRICT;

CREATE TABLE unneeded (
	target  TEXT    NOT NULL,
	library TEXT    NOT NULL,
	segment TEXT    NOT NULL,
	opened  TEXT    NOT NULL, -- distinguishes reused names
	at      INTEGER NOT NULL, -- nanoseconds since 1970, the target's clock
	PRIMARY KEY (target, library, segment)
) STRICT, WITHOUT ROWID;
CREATE TABLE point (
	id       INTEGER PRIMARY KEY,
	target   TEXT    NOT NULL,
	kind     TEXT    NOT NULL,
	at       INTEGER NOT NULL, -- nanoseconds since 1970, the target's clock
	library  TEXT    NOT NULL,
	segment  TEXT    NOT NULL,
	position TEXT    NOT NULL,
	lineage  TEXT    NOT NULL DEFAULT ''
) STRICT;
CREATE INDEX point_target ON point (target, kind, id);
CREATE TABLE sample (
	target  TEXT    NOT NULL,
	kind    TEXT    NOT NULL,
	library TEXT    NOT NULL, -- the structure
	segment TEXT    NOT NULL, -- the member that owns the data set
	at      INTEGER NOT NULL, -- nanoseconds since 1970, the target's clock
	value   INTEGER NOT NULL,
	PRIMARY KEY (target, kind, library, segment, at)
) STRICT, WITHOUT ROWID;
CREATE TABLE sample_day (
	target  TEXT    NOT NULL,
	kind    TEXT    NOT NULL,
	library TEXT    NOT NULL,
	segment TEXT    NOT NULL,
	day     INTEGER NOT NULL, -- since 1970, UTC
	at      INTEGER NOT NULL, -- time of the retained sample
	value   INTEGER NOT NULL,
	PRIMARY KEY (target, kind, library, segment, day)
) STRICT, WITHOUT ROWID;
CREATE TABLE notified (
	channel TEXT    NOT NULL,
	target  TEXT    NOT NULL,
	task    TEXT    NOT NULL,
	code    TEXT    NOT NULL,
	objects TEXT    NOT NULL,
	since   INTEGER NOT NULL, -- nanoseconds since 1970
	at      INTEGER NOT NULL, -- likewise
	PRIMARY KEY (channel, target, task, code)
) STRICT, WITHOUT ROWID;
CREATE TABLE notify_lock (
	channel TEXT    PRIMARY KEY,
	holder  TEXT    NOT NULL,
	until   INTEGER NOT NULL -- nanoseconds since 1970
) STRICT, WITHOUT ROWID;
CREATE TABLE agent (
	id           TEXT    PRIMARY KEY,
	host         TEXT    NOT NULL,
	pid          INTEGER NOT NULL,
	version      TEXT    NOT NULL,
	state        TEXT    NOT NULL, -- running, stopped
	started      INTEGER NOT NULL, -- nanoseconds since 1970
	seen         INTEGER NOT NULL, -- likewise
	config_error TEXT    NOT NULL
) STRICT, WITHOUT ROWID;
`}

// migrate upgrades the database to the current schema. If several processes try at once,
// only one does the work.
func migrate(ctx context.Context, db *sql.DB) error {
	current, err := schemaVersion(ctx, db)
	if err != nil || current == latestVersion() {
		return err
	}
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return fmt.Errorf("migrating the schema: %w", Classify(err))
	}
	defer func() { _ = tx.Rollback() }()
	// Read the version again in the transaction: another process may have migrated
	// meanwhile.
	if current, err = schemaVersion(ctx, tx); err != nil {
		return err
	}
	for version := max(current+1, FirstVersion); version <= latestVersion(); version++ {
		if _, err := tx.ExecContext(ctx, migrations[version-FirstVersion]); err != nil {
			return fmt.Errorf("migrating the schema to version %d: %w", version, Classify(err))
		}
	}
	if _, err := tx.ExecContext(ctx, fmt.Sprintf("PRAGMA user_version = %d", latestVersion())); err != nil {
		return fmt.Errorf("setting the schema version: %w", Classify(err))
	}
	if err := tx.Commit(); err != nil {
		return fmt.Errorf("migrating the schema: %w", Classify(err))
	}
	return nil
}

// querier is a *sql.DB or *sql.Tx.
type querier interface {
	QueryRowContext(ctx context.Context, query string, args ...any) *sql.Row
}

// schemaVersion returns the schema version of the database. It returns ErrNotLedger for
// another application's file and a *VersionError for an unsupported version.
func schemaVersion(ctx context.Context, q querier) (int, error) {
	var appID, version int
	err := q.QueryRowContext(ctx, "SELECT application_id, user_version FROM pragma_application_id, pragma_user_version").Scan(&appID, &version)
	switch {
	case err != nil:
		return 0, fmt.Errorf("reading the schema version: %w", Classify(err))
	case appID != applicationID:
		return 0, ErrNotLedger
	case version != 0 && version < FirstVersion, version > latestVersion():
		return 0, &VersionError{Found: version, Supported: latestVersion()}
	}
	return version, nil
}
