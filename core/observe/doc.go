// Package observe holds the code that the platform packages ibmi, multi and zos share.
// They query a queue manager through an [mq.Querier] and build the inventories that
// core/recovery decides from. The same code reads a simulator, a transcript and a real
// queue manager.
//
// [Observer] tracks one observation: it sends queries, turns errors into findings, and
// reads the agent's manifests, holds and history. The remaining functions read or parse
// responses that have the same form on several platforms.
package observe
