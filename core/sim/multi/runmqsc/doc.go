// Package runmqsc runs MQSC commands on a simulated queue manager and produces the output
// of IBM's runmqsc: banner, echo, replies in two columns, and summary.
//
// [Options.Run] accepts handwritten scripts and those from dmpmqcfg. A keyword that the
// release does not have causes AMQ8405. Object attributes come from package objects, and
// messages from package amqerr. Authority records are not simulated; commands for them
// fail with an explanation.
package runmqsc
