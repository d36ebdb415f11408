// Package amqerr writes the error logs of a simulated Multiplatforms queue manager:
// AMQERR01.LOG to AMQERR03.LOG and their .json counterparts. It also holds the catalog of
// messages that appear in these logs and in command output.
//
// A [Writer] uses the layout of its release: 7.0, 7.5 (adds host and queue manager) or
// 9.x (adds UTC time and inserts). Package core/format/errlog parses all of them.
package amqerr
