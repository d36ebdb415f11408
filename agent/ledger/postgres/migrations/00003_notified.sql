-- +goose Up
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
