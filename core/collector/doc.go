// Package collector generates scripts that write a transcript on the target system, for
// installations that allow no remote connection. A transcript is a text file of blocks,
// each with a query as its header line, followed by the response (see
// docs/reference/transcript.md). An administrator reviews the script, runs it with the system's
// standard tools and sends back the file, from which mqhk then makes a plan.
//
// A script is read-only apart from its output file, which it never overwrites. If an
// older IBM i release lacks an SQL service or a column, the script writes an ERROR block
// or omits the column, and continues. A plan made from the transcript reports the missing
// data.
package collector
