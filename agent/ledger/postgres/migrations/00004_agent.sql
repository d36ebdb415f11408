-- +goose Up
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
