// Package runmqsc runs commands in MQSC, IBM MQ's administration language, on a simulated
// queue manager. It produces the output of IBM's runmqsc: a banner, an echo of each
// command, replies in two columns, and a summary.
//
// [Options.Run] accepts handwritten scripts and those that dmpmqcfg generates. A keyword
// that the queue manager's release does not have is a syntax error (AMQ8405). Object
// attributes come from package objects, and messages from package amqerr. Authority
// records are not simulated; commands for them fail with an explanation.
package runmqsc
