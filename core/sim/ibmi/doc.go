// Package ibmi simulates the external interfaces of an IBM i system with queue managers:
// CL commands and queries.
//
// [Machine.Run] runs one CL command. The files commands_*.go define the commands, their
// parameters and defaults. A command produces a [Result], an *os400.Error for an escape
// message, or an *os400.WaitError if the job waits for a reply.
//
// [Machine.Query] serves the queries of package observe: SQL services as CSV, MQSC
// displays in runmqsc layout, user spaces, stream files, free space in the ASP, and CL
// displays.
//
// Commands, columns and layouts follow IBM's documentation and published output; see
// docs/evidence.md. Unconfirmed message IDs are marked in package msgtable.
package ibmi
