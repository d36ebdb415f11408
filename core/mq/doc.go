// Package mq defines the types that all other packages share.
//
// A [Target] is a queue manager or a queue-sharing group. A [Querier] sends it a [Query]
// in one of the [Languages] and returns the raw [Response]. [Table] parses CSV responses
// and [Timestamp] the local times in them. The package also handles log extent names and
// paths of the remote system, whose conventions may differ from the local ones.
//
// The queue manager's host may run Windows while mqhk does not, or the reverse, so
// package filepath cannot be used for its paths.
package mq
