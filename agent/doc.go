// Package agent is the daemon that runs the tasks of policies on their schedules.
//
// A scheduled run executes one task on all targets it matches. The work itself is done by
// a [Runner], which claims the run in the ledger by its key, so that it runs once even if
// there are several agents. Missed runs are also recorded in the ledger, which the agent
// reads at startup.
package agent
