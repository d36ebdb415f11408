// Package multi simulates a host with an installation of IBM MQ for Multiplatforms: its
// queue managers, its configuration file mqs.ini and the control commands.
//
// A [Host] keeps its files under var/mqm on a disk. [Host.Run] runs crtmqm, strmqm,
// rcdmqimg and the other commands and returns their output and exit code. Message IDs and
// exit codes follow IBM's documentation where possible. A comment says so where they have
// not been verified.
package multi
