// Package errlog parses the error logs of IBM MQ on Multiplatforms.
//
// [Scan] iterates over the records of one log. It supports three layouts:
//
//   - text (AMQERR01.LOG), which names the host and queue manager since MQ 7.5, and has a
//     UTC time and inserts since MQ 9.0
//   - JSON with one object per line (AMQERR01.json)
//   - the "basic" console of a container, with or without a log collector's timestamp
//
// Inserts are the values that MQ substituted into the message text. The layout is
// detected per record, so a file may mix layouts. Parsing does not depend on language,
// encoding, line width or name length.
//
// A torn (partly written) record is skipped and reported as [Damage], and scanning
// continues after it. This includes the last record of a log that is still being written.
//
// [Watermarks] reads all logs of a queue manager. It returns the newest "marks": the
// oldest extents that a restart (AMQ7467) and media recovery (AMQ7468) need. It also
// returns the evidence needed to judge whether the marks are stale, and other messages of
// interest to the administrator.
package errlog
