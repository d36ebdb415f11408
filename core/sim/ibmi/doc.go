// Package ibmi simulates the external interfaces of an IBM i system with queue managers:
// commands of the control language (CL) and read-only queries.
//
// [Machine.Run] runs one CL command. The files commands_*.go define the commands, their
// parameters and defaults. A command produces a [Result]. A failed command also returns
// an *os400.Error that holds its escape message, the IBM i equivalent of an exception. If
// the job waits for an operator's reply, the command returns an *os400.WaitError.
//
// [Machine.Query] serves the queries of package observe: SQL services (system views) as
// CSV, MQSC displays in runmqsc layout, user spaces (objects that hold raw bytes), stream
// files (ordinary files), free space in the auxiliary storage pool (ASP), and CL display
// commands.
//
// Commands, columns and layouts follow IBM's documentation and published output; see
// docs/evidence.md. Package msgtable records which message IDs are confirmed.
package ibmi
