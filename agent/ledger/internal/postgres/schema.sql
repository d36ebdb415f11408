CREATE TABLE IF NOT EXISTS audit_log (
	seq     BIGINT PRIMARY KEY,
	at      TEXT COLLATE "C" NOT NULL,
	kind    TEXT COLLATE "C" NOT NULL,
	target  TEXT COLLATE "C" NOT NULL,
	task    TEXT COLLATE "C" NOT NULL,
	run     TEXT COLLATE "C" NOT NULL,
	ref_seq BIGINT NOT NULL,
	open_intents BIGINT NOT NULL,
	holds_sum    BYTEA NOT NULL,
	body    BYTEA NOT NULL,
	sum     BYTEA NOT NULL
);
CREATE INDEX IF NOT EXISTS audit_log_kind ON audit_log (kind, target, seq);
CREATE UNIQUE INDEX IF NOT EXISTS audit_log_begin ON audit_log (run) WHERE kind = 'begin';
CREATE UNIQUE INDEX IF NOT EXISTS audit_log_save_plan ON audit_log (run) WHERE kind = 'save-plan';
CREATE UNIQUE INDEX IF NOT EXISTS audit_log_once ON audit_log (ref_seq, kind) WHERE kind IN ('finish', 'lift', 'consume-plan');
CREATE INDEX IF NOT EXISTS audit_log_lift ON audit_log (ref_seq, kind) WHERE kind = 'lift';
CREATE TABLE IF NOT EXISTS verified (seq BIGINT NOT NULL);
INSERT INTO verified SELECT 0 WHERE NOT EXISTS (SELECT 1 FROM verified);

CREATE TABLE IF NOT EXISTS lease (
	target TEXT COLLATE "C" NOT NULL,
	task   TEXT COLLATE "C" NOT NULL,
	epoch  BIGINT NOT NULL,
	holder TEXT COLLATE "C" NOT NULL,
	until  BIGINT NOT NULL,
	PRIMARY KEY (target, task)
);
CREATE TABLE IF NOT EXISTS scheduled_run (
	target   TEXT COLLATE "C" NOT NULL,
	task     TEXT COLLATE "C" NOT NULL,
	key      TEXT COLLATE "C" NOT NULL,
	policy   TEXT COLLATE "C" NOT NULL,
	at       BIGINT NOT NULL,
	attempts BIGINT NOT NULL,
	state    TEXT COLLATE "C" NOT NULL,
	outcome  TEXT COLLATE "C" NOT NULL,
	PRIMARY KEY (target, task, key)
);
CREATE INDEX IF NOT EXISTS scheduled_run_at ON scheduled_run (target, task, at, key);

CREATE TABLE IF NOT EXISTS run (
	id         TEXT COLLATE "C" PRIMARY KEY,
	begin_seq  BIGINT NOT NULL,
	finish_seq BIGINT NOT NULL,
	mode       TEXT COLLATE "C" NOT NULL,
	dry_run    BOOLEAN NOT NULL,
	started    BIGINT NOT NULL,
	finished   BIGINT NOT NULL,
	outcome    TEXT COLLATE "C" NOT NULL,
	host       TEXT COLLATE "C" NOT NULL
);
CREATE INDEX IF NOT EXISTS run_begin_seq ON run (begin_seq);
CREATE INDEX IF NOT EXISTS run_started ON run (started);
CREATE TABLE IF NOT EXISTS run_target (
	run       TEXT COLLATE "C" NOT NULL,
	begin_seq BIGINT NOT NULL,
	position  BIGINT NOT NULL,
	target    TEXT COLLATE "C" NOT NULL,
	task      TEXT COLLATE "C" NOT NULL,
	policy    TEXT COLLATE "C" NOT NULL,
	plugin    TEXT COLLATE "C" NOT NULL,
	observed  BIGINT NOT NULL,
	succeeded BOOLEAN NOT NULL,
	totals    TEXT COLLATE "C" NOT NULL,
	PRIMARY KEY (run, position)
);
CREATE INDEX IF NOT EXISTS run_target_target ON run_target (target, task, run);
CREATE INDEX IF NOT EXISTS run_target_begin_seq ON run_target (target, begin_seq);
CREATE TABLE IF NOT EXISTS latest_run (
	target     TEXT COLLATE "C" NOT NULL,
	policy     TEXT COLLATE "C" NOT NULL,
	task       TEXT COLLATE "C" NOT NULL,
	state      TEXT COLLATE "C" NOT NULL,
	finish_seq BIGINT NOT NULL,
	PRIMARY KEY (target, policy, task, state)
);
CREATE TABLE IF NOT EXISTS used_store (
	store         TEXT COLLATE "C" NOT NULL,
	target        TEXT COLLATE "C" NOT NULL,
	queue_manager TEXT COLLATE "C" NOT NULL,
	PRIMARY KEY (store, target)
);

CREATE TABLE IF NOT EXISTS checksum (
	queue_manager TEXT COLLATE "C" NOT NULL,
	segment       TEXT COLLATE "C" NOT NULL,
	seq           BIGINT NOT NULL,
	body          TEXT COLLATE "C" NOT NULL,
	PRIMARY KEY (queue_manager, segment, seq, body)
);
CREATE TABLE IF NOT EXISTS open_intent (
	id     BIGINT PRIMARY KEY,
	target TEXT COLLATE "C" NOT NULL,
	task   TEXT COLLATE "C" NOT NULL,
	epoch  BIGINT NOT NULL,
	action TEXT COLLATE "C" NOT NULL,
	state  TEXT COLLATE "C" NOT NULL,
	UNIQUE (target, task, epoch, action)
);

CREATE TABLE IF NOT EXISTS unneeded_segment (
	target  TEXT COLLATE "C" NOT NULL,
	library TEXT COLLATE "C" NOT NULL,
	segment TEXT COLLATE "C" NOT NULL,
	opened  TEXT COLLATE "C" NOT NULL,
	at      BIGINT NOT NULL,
	PRIMARY KEY (target, library, segment)
);
CREATE TABLE IF NOT EXISTS recovery_point (
	id       BIGINT GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
	target   TEXT COLLATE "C" NOT NULL,
	kind     TEXT COLLATE "C" NOT NULL,
	at       BIGINT NOT NULL,
	library  TEXT COLLATE "C" NOT NULL,
	segment  TEXT COLLATE "C" NOT NULL,
	position TEXT COLLATE "C" NOT NULL,
	lineage  TEXT COLLATE "C" NOT NULL DEFAULT ''
);
CREATE INDEX IF NOT EXISTS recovery_point_target ON recovery_point (target, kind, id);

CREATE TABLE IF NOT EXISTS sample (
	target  TEXT COLLATE "C" NOT NULL,
	kind    TEXT COLLATE "C" NOT NULL,
	library TEXT COLLATE "C" NOT NULL,
	segment TEXT COLLATE "C" NOT NULL,
	at      BIGINT NOT NULL,
	value   BIGINT NOT NULL,
	PRIMARY KEY (target, kind, library, segment, at)
);
CREATE TABLE IF NOT EXISTS sample_day (
	target  TEXT COLLATE "C" NOT NULL,
	kind    TEXT COLLATE "C" NOT NULL,
	library TEXT COLLATE "C" NOT NULL,
	segment TEXT COLLATE "C" NOT NULL,
	day     BIGINT NOT NULL,
	at      BIGINT NOT NULL,
	value   BIGINT NOT NULL,
	PRIMARY KEY (target, kind, library, segment, day)
);
CREATE TABLE IF NOT EXISTS notified (
	channel TEXT COLLATE "C" NOT NULL,
	target  TEXT COLLATE "C" NOT NULL,
	task    TEXT COLLATE "C" NOT NULL,
	code    TEXT COLLATE "C" NOT NULL,
	object  TEXT COLLATE "C" NOT NULL,
	since   BIGINT NOT NULL,
	at      BIGINT NOT NULL,
	event   TEXT COLLATE "C" NOT NULL,
	PRIMARY KEY (channel, target, task, code, object)
);
CREATE TABLE IF NOT EXISTS notify_lock (
	channel TEXT COLLATE "C" PRIMARY KEY,
	holder  TEXT COLLATE "C" NOT NULL,
	until   BIGINT NOT NULL
);
CREATE TABLE IF NOT EXISTS agent (
	id           TEXT COLLATE "C" PRIMARY KEY,
	host         TEXT COLLATE "C" NOT NULL,
	pid          BIGINT NOT NULL,
	version      TEXT COLLATE "C" NOT NULL,
	state        TEXT COLLATE "C" NOT NULL,
	started      BIGINT NOT NULL,
	last_seen    BIGINT NOT NULL,
	config_error TEXT COLLATE "C" NOT NULL
);
CREATE TABLE IF NOT EXISTS agent_config (
	id   TEXT COLLATE "C" PRIMARY KEY,
	body TEXT COLLATE "C" NOT NULL
);
CREATE TABLE IF NOT EXISTS window_promise (
	target TEXT COLLATE "C" PRIMARY KEY,
	body   TEXT COLLATE "C" NOT NULL
);
CREATE TABLE IF NOT EXISTS backup_point (
	target        TEXT COLLATE "C" NOT NULL,
	queue_manager TEXT COLLATE "C" NOT NULL,
	body          TEXT COLLATE "C" NOT NULL,
	PRIMARY KEY (target, queue_manager)
);
CREATE TABLE IF NOT EXISTS known_segment (
	target        TEXT COLLATE "C" NOT NULL,
	queue_manager TEXT COLLATE "C" NOT NULL,
	body          TEXT COLLATE "C" NOT NULL,
	PRIMARY KEY (target, queue_manager)
);
CREATE TABLE IF NOT EXISTS console_excerpt (
	name TEXT COLLATE "C" PRIMARY KEY,
	at   BIGINT NOT NULL,
	body BYTEA NOT NULL
);
CREATE TABLE IF NOT EXISTS watch (
	target TEXT COLLATE "C" PRIMARY KEY,
	body   TEXT COLLATE "C" NOT NULL
);
CREATE TABLE IF NOT EXISTS log_location (
	target    TEXT COLLATE "C" PRIMARY KEY,
	real_path TEXT COLLATE "C" NOT NULL,
	body      TEXT COLLATE "C" NOT NULL
);
