-- +goose Up
CREATE TABLE trail (
	seq    BIGINT PRIMARY KEY,
	at     TEXT COLLATE "C" NOT NULL,
	kind   TEXT COLLATE "C" NOT NULL,
	target TEXT COLLATE "C" NOT NULL,
	task   TEXT COLLATE "C" NOT NULL,
	run    TEXT COLLATE "C" NOT NULL,
	about  BIGINT NOT NULL,
	body   BYTEA NOT NULL,
	sum    BYTEA NOT NULL
);
CREATE INDEX trail_kind ON trail (kind, target, seq);
CREATE UNIQUE INDEX trail_begin ON trail (run) WHERE kind = 'begin';
CREATE UNIQUE INDEX trail_keep ON trail (run) WHERE kind = 'keep';
CREATE UNIQUE INDEX trail_once ON trail (about, kind) WHERE kind IN ('finish', 'lift', 'take');

CREATE TABLE lease (
	target TEXT COLLATE "C" NOT NULL,
	task   TEXT COLLATE "C" NOT NULL,
	epoch  BIGINT NOT NULL,
	holder TEXT COLLATE "C" NOT NULL,
	until  BIGINT NOT NULL,
	PRIMARY KEY (target, task)
);
CREATE TABLE firing (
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

CREATE TABLE run (
	id       TEXT COLLATE "C" PRIMARY KEY,
	begun    BIGINT NOT NULL,
	ended    BIGINT NOT NULL,
	mode     TEXT COLLATE "C" NOT NULL,
	dry      BOOLEAN NOT NULL,
	started  BIGINT NOT NULL,
	finished BIGINT NOT NULL,
	outcome  TEXT COLLATE "C" NOT NULL,
	host     TEXT COLLATE "C" NOT NULL
);
CREATE INDEX run_begun ON run (begun);
CREATE TABLE run_target (
	run      TEXT COLLATE "C" NOT NULL,
	place    BIGINT NOT NULL,
	target   TEXT COLLATE "C" NOT NULL,
	task     TEXT COLLATE "C" NOT NULL,
	policy   TEXT COLLATE "C" NOT NULL,
	observed BIGINT NOT NULL,
	good     BOOLEAN NOT NULL,
	totals   TEXT COLLATE "C" NOT NULL,
	PRIMARY KEY (run, place)
);
CREATE INDEX run_target_target ON run_target (target, task, run);

CREATE TABLE open_intent (
	id     BIGINT PRIMARY KEY,
	target TEXT COLLATE "C" NOT NULL,
	task   TEXT COLLATE "C" NOT NULL,
	epoch  BIGINT NOT NULL,
	action TEXT COLLATE "C" NOT NULL,
	state  TEXT COLLATE "C" NOT NULL,
	UNIQUE (target, task, epoch, action)
);

CREATE TABLE unneeded (
	target  TEXT COLLATE "C" NOT NULL,
	library TEXT COLLATE "C" NOT NULL,
	segment TEXT COLLATE "C" NOT NULL,
	opened  TEXT COLLATE "C" NOT NULL,
	at      BIGINT NOT NULL,
	PRIMARY KEY (target, library, segment)
);
CREATE TABLE point (
	id       BIGINT GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
	target   TEXT COLLATE "C" NOT NULL,
	kind     TEXT COLLATE "C" NOT NULL,
	at       BIGINT NOT NULL,
	library  TEXT COLLATE "C" NOT NULL,
	segment  TEXT COLLATE "C" NOT NULL,
	position TEXT COLLATE "C" NOT NULL,
	lineage  TEXT COLLATE "C" NOT NULL DEFAULT ''
);
CREATE INDEX point_target ON point (target, kind, id);

-- SQLite has this function built in.
CREATE FUNCTION instr(body BYTEA, part BYTEA) RETURNS INTEGER LANGUAGE SQL IMMUTABLE RETURN position(part IN body);
CREATE TABLE sample (
	target  TEXT COLLATE "C" NOT NULL,
	kind    TEXT COLLATE "C" NOT NULL,
	library TEXT COLLATE "C" NOT NULL,
	segment TEXT COLLATE "C" NOT NULL,
	at      BIGINT NOT NULL,
	value   BIGINT NOT NULL,
	PRIMARY KEY (target, kind, library, segment, at)
);
CREATE TABLE sample_day (
	target  TEXT COLLATE "C" NOT NULL,
	kind    TEXT COLLATE "C" NOT NULL,
	library TEXT COLLATE "C" NOT NULL,
	segment TEXT COLLATE "C" NOT NULL,
	day     BIGINT NOT NULL,
	at      BIGINT NOT NULL,
	value   BIGINT NOT NULL,
	PRIMARY KEY (target, kind, library, segment, day)
);
CREATE TABLE notified (
	channel TEXT COLLATE "C" NOT NULL,
	target  TEXT COLLATE "C" NOT NULL,
	task    TEXT COLLATE "C" NOT NULL,
	code    TEXT COLLATE "C" NOT NULL,
	objects TEXT COLLATE "C" NOT NULL,
	since   BIGINT NOT NULL,
	at      BIGINT NOT NULL,
	PRIMARY KEY (channel, target, task, code)
);
CREATE TABLE notify_lock (
	channel TEXT COLLATE "C" PRIMARY KEY,
	holder  TEXT COLLATE "C" NOT NULL,
	until   BIGINT NOT NULL
);
CREATE TABLE agent (
	id           TEXT COLLATE "C" PRIMARY KEY,
	host         TEXT COLLATE "C" NOT NULL,
	pid          BIGINT NOT NULL,
	version      TEXT COLLATE "C" NOT NULL,
	state        TEXT COLLATE "C" NOT NULL,
	started      BIGINT NOT NULL,
	seen         BIGINT NOT NULL,
	config_error TEXT COLLATE "C" NOT NULL
);
