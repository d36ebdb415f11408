// Package errlog parses the error logs of IBM MQ on Multiplatforms.
//
// [Scan] iterates over the records of one log. It supports text (AMQERR01.LOG; with host
// and queue manager since 7.5, and with Time(...Z) and inserts since 9.0), JSON with one
// object per line (AMQERR01.json), and the "basic" console of a container, with or
// without a log collector's timestamp. The layout is detected per record, so a file may
// mix them. Parsing does not depend on language, encoding, line width or name length.
//
// A torn (partly written) record is skipped and reported as [Damage], and scanning
// continues after it. This includes the last record of a log that is still being written.
//
// [Watermarks] reads all logs of a queue manager. It returns the newest restart and media
// recovery points (AMQ7467, AMQ7468), the evidence needed to judge whether they are
// stale, and other messages of interest to the administrator.
package errlog
