package sqlite

import (
	"context"
	"database/sql"
	"fmt"
)

// applicationID is "MQHK" in ASCII. It marks the file as a ledger (PRAGMA
// application_id).
const applicationID = 0x4d51484b

// FirstVersion is the oldest version of a ledger, in SQLite and in PostgreSQL.
const FirstVersion = 9

// FirstSchema creates those tables of [FirstVersion] that a database lacks. It must not change: a new
// ledger begins with it, and the migrations of package ledger add the rest. These are its tables:
//   - audit_log: append-only except for expiry, and authoritative.
//   - run, run_target: a summary of each run and of its result on each target, derived
//     from the audit log.
//   - latest_run: the last run of each task with each kind of result.
//   - used_store: the stores to which each target has archived.
//   - checksum: the checksum of each copy.
//   - verified: the audit log row after which incremental verification continues.
//   - open_intent: actions that were about to be performed and have no final outcome yet,
//     derived from the audit log.
//   - lease: which process may currently run a task on a target. The epoch increases with
//     each new holder.
//   - scheduled_run: the state of each scheduled run.
//   - backup_point: from where the backups of each time need the log.
//   - known_segment: the damaged receivers, and where the log of each hold began.
//   - unneeded_segment: removed by migration 10.
//   - recovery_point: past positions in the log at which a restart or a media recovery would
//     start.
//   - sample, sample_day: recent and daily values of gauges, for forecasts and charts.
//   - notified: the unresolved problems that were sent to each notification channel.
//   - notify_lock: which agent may currently send to a notification channel.
//   - agent: the last heartbeat of each agent process.
//   - agent_config: what the others need to know of its configuration.
//   - window_promise: the recovery windows that applies have promised, and the backups that are given up.
//   - watch: the last watch of each target.
//   - log_location: where the log of each target really is.
//   - console_excerpt: the position in each z/OS console log, and MQ's messages from it.
const FirstSchema = `
CREATE TABLE IF NOT EXISTS audit_log (
	seq     INTEGER PRIMARY KEY,
	at      TEXT    NOT NULL, -- RFC 3339, UTC
	kind    TEXT    NOT NULL,
	target  TEXT    NOT NULL,
	task    TEXT    NOT NULL,
	run     TEXT    NOT NULL,
	ref_seq INTEGER NOT NULL, -- seq of the row that this one refers to, or 0
	open_intents INTEGER NOT NULL,
	holds_sum    BLOB    NOT NULL,
	body    BLOB    NOT NULL,
	sum     BLOB    NOT NULL  -- SHA-256 of this row and the previous sum
) STRICT;
CREATE INDEX IF NOT EXISTS audit_log_kind ON audit_log (kind, target, seq);
CREATE UNIQUE INDEX IF NOT EXISTS audit_log_begin ON audit_log (run) WHERE kind = 'begin';
CREATE UNIQUE INDEX IF NOT EXISTS audit_log_save_plan ON audit_log (run) WHERE kind = 'save-plan';
CREATE UNIQUE INDEX IF NOT EXISTS audit_log_once ON audit_log (ref_seq, kind) WHERE kind IN ('finish', 'lift', 'consume-plan');
CREATE INDEX IF NOT EXISTS audit_log_lift ON audit_log (ref_seq, kind) WHERE kind = 'lift';
CREATE TABLE IF NOT EXISTS verified (seq INTEGER NOT NULL) STRICT;
INSERT INTO verified SELECT 0 WHERE NOT EXISTS (SELECT 1 FROM verified);

CREATE TABLE IF NOT EXISTS lease (
	target TEXT    NOT NULL,
	task   TEXT    NOT NULL,
	epoch  INTEGER NOT NULL,
	holder TEXT    NOT NULL, -- empty: released
	until  INTEGER NOT NULL, -- nanoseconds since 1970
	PRIMARY KEY (target, task)
) STRICT, WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS scheduled_run (
	target   TEXT    NOT NULL,
	task     TEXT    NOT NULL,
	key      TEXT    NOT NULL,
	policy   TEXT    NOT NULL,
	at       INTEGER NOT NULL, -- nanoseconds since 1970
	attempts INTEGER NOT NULL,
	state    TEXT    NOT NULL, -- running or done
	outcome  TEXT    NOT NULL,
	PRIMARY KEY (target, task, key)
) STRICT, WITHOUT ROWID;
CREATE INDEX IF NOT EXISTS scheduled_run_at ON scheduled_run (target, task, at, key);

CREATE TABLE IF NOT EXISTS run (
	id         TEXT    PRIMARY KEY,
	begin_seq  INTEGER NOT NULL, -- audit_log.seq
	finish_seq INTEGER NOT NULL, -- audit_log.seq; 0: not finished
	mode       TEXT    NOT NULL,
	dry_run    INTEGER NOT NULL,
	started    INTEGER NOT NULL, -- nanoseconds since 1970
	finished   INTEGER NOT NULL, -- likewise; 0: not finished
	outcome    TEXT    NOT NULL,
	host       TEXT    NOT NULL
) STRICT, WITHOUT ROWID;
CREATE INDEX IF NOT EXISTS run_begin_seq ON run (begin_seq);
CREATE INDEX IF NOT EXISTS run_started ON run (started);
CREATE TABLE IF NOT EXISTS run_target (
	run       TEXT    NOT NULL,
	begin_seq INTEGER NOT NULL,
	position  INTEGER NOT NULL, -- index in the record
	target    TEXT    NOT NULL,
	task      TEXT    NOT NULL,
	policy    TEXT    NOT NULL,
	plugin    TEXT    NOT NULL,
	observed  INTEGER NOT NULL, -- nanoseconds since 1970, the target's clock; 0: nothing was observed
	succeeded INTEGER NOT NULL,
	totals    TEXT    NOT NULL, -- JSON
	PRIMARY KEY (run, position)
) STRICT, WITHOUT ROWID;
CREATE INDEX IF NOT EXISTS run_target_target ON run_target (target, task, run);
CREATE INDEX IF NOT EXISTS run_target_begin_seq ON run_target (target, begin_seq);
CREATE TABLE IF NOT EXISTS latest_run (
	target     TEXT    NOT NULL,
	policy     TEXT    NOT NULL,
	task       TEXT    NOT NULL,
	state      TEXT    NOT NULL,
	finish_seq INTEGER NOT NULL,
	PRIMARY KEY (target, policy, task, state)
) STRICT, WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS used_store (
	store         TEXT NOT NULL,
	target        TEXT NOT NULL,
	queue_manager TEXT NOT NULL,
	PRIMARY KEY (store, target)
) STRICT, WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS checksum (
	queue_manager TEXT    NOT NULL,
	segment       TEXT    NOT NULL,
	seq           INTEGER NOT NULL, -- the audit log row with which it expires
	body          TEXT    NOT NULL, -- JSON
	PRIMARY KEY (queue_manager, segment, seq, body)
) STRICT, WITHOUT ROWID;

CREATE TABLE IF NOT EXISTS open_intent (
	id     INTEGER PRIMARY KEY, -- audit_log.seq * 256 + index of the action
	target TEXT    NOT NULL,
	task   TEXT    NOT NULL,
	epoch  INTEGER NOT NULL,
	action TEXT    NOT NULL,
	state  TEXT    NOT NULL, -- empty, pending, unknown
	UNIQUE (target, task, epoch, action)
) STRICT;

CREATE TABLE IF NOT EXISTS unneeded_segment (
	target  TEXT    NOT NULL,
	library TEXT    NOT NULL,
	segment TEXT    NOT NULL,
	opened  TEXT    NOT NULL, -- distinguishes reused names
	at      INTEGER NOT NULL, -- nanoseconds since 1970, the target's clock
	PRIMARY KEY (target, library, segment)
) STRICT, WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS recovery_point (
	id       INTEGER PRIMARY KEY,
	target   TEXT    NOT NULL,
	kind     TEXT    NOT NULL,
	at       INTEGER NOT NULL, -- nanoseconds since 1970, the target's clock
	library  TEXT    NOT NULL,
	segment  TEXT    NOT NULL,
	position TEXT    NOT NULL,
	lineage  TEXT    NOT NULL DEFAULT ''
) STRICT;
CREATE INDEX IF NOT EXISTS recovery_point_target ON recovery_point (target, kind, id);
CREATE TABLE IF NOT EXISTS sample (
	target  TEXT    NOT NULL,
	kind    TEXT    NOT NULL,
	library TEXT    NOT NULL, -- the structure
	segment TEXT    NOT NULL, -- the member that owns the data set
	at      INTEGER NOT NULL, -- nanoseconds since 1970, the target's clock
	value   INTEGER NOT NULL,
	PRIMARY KEY (target, kind, library, segment, at)
) STRICT, WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS sample_day (
	target  TEXT    NOT NULL,
	kind    TEXT    NOT NULL,
	library TEXT    NOT NULL,
	segment TEXT    NOT NULL,
	day     INTEGER NOT NULL, -- since 1970, UTC
	at      INTEGER NOT NULL, -- time of the retained sample
	value   INTEGER NOT NULL,
	PRIMARY KEY (target, kind, library, segment, day)
) STRICT, WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS notified (
	channel TEXT    NOT NULL,
	target  TEXT    NOT NULL,
	task    TEXT    NOT NULL,
	code    TEXT    NOT NULL,
	object  TEXT    NOT NULL,
	since   INTEGER NOT NULL, -- nanoseconds since 1970
	at      INTEGER NOT NULL, -- likewise
	event   TEXT    NOT NULL,
	PRIMARY KEY (channel, target, task, code, object)
) STRICT, WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS notify_lock (
	channel TEXT    PRIMARY KEY,
	holder  TEXT    NOT NULL,
	until   INTEGER NOT NULL -- nanoseconds since 1970
) STRICT, WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS agent (
	id           TEXT    PRIMARY KEY,
	host         TEXT    NOT NULL,
	pid          INTEGER NOT NULL,
	version      TEXT    NOT NULL,
	state        TEXT    NOT NULL, -- running, stopped
	started      INTEGER NOT NULL, -- nanoseconds since 1970
	last_seen    INTEGER NOT NULL, -- likewise
	config_error TEXT    NOT NULL
) STRICT, WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS agent_config (
	id   TEXT PRIMARY KEY,
	body TEXT NOT NULL -- JSON
) STRICT;
CREATE TABLE IF NOT EXISTS window_promise (
	target TEXT PRIMARY KEY,
	body   TEXT NOT NULL -- JSON
) STRICT;
CREATE TABLE IF NOT EXISTS log_location (
	target    TEXT PRIMARY KEY,
	real_path TEXT NOT NULL,
	body      TEXT NOT NULL -- JSON
) STRICT;
CREATE TABLE IF NOT EXISTS backup_point (
	target        TEXT NOT NULL,
	queue_manager TEXT NOT NULL,
	body          TEXT NOT NULL, -- JSON
	PRIMARY KEY (target, queue_manager)
) STRICT;
CREATE TABLE IF NOT EXISTS known_segment (
	target        TEXT NOT NULL,
	queue_manager TEXT NOT NULL,
	body          TEXT NOT NULL, -- JSON
	PRIMARY KEY (target, queue_manager)
) STRICT;
CREATE TABLE IF NOT EXISTS console_excerpt (
	name TEXT PRIMARY KEY,
	at   INTEGER NOT NULL,
	body BLOB NOT NULL -- JSON, compressed with gzip
) STRICT;
CREATE TABLE IF NOT EXISTS watch (
	target TEXT PRIMARY KEY,
	body   TEXT NOT NULL -- JSON
) STRICT;
`

// checkVersion returns ErrNotLedger for another application's file and a *VersionError for
// an unknown version.
func checkVersion(ctx context.Context, db *sql.DB, newest int) error {
	var appID, version int
	err := db.QueryRowContext(ctx, "SELECT application_id, user_version FROM pragma_application_id, pragma_user_version").Scan(&appID, &version)
	switch {
	case err != nil:
		return fmt.Errorf("reading the schema version: %w", Classify(err))
	case appID != applicationID:
		return ErrNotLedger
	}
	return CheckVersion(version, newest)
}
