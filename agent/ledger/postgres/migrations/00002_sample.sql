-- +goose Up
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
