// Package collector generates scripts that write a transcript on the target system, for
// sites that allow no remote connection. An administrator reviews the script, runs it
// with the system's standard tools and sends back the file.
//
// A script is read-only apart from its output file, which it never overwrites. A service
// or column missing from an older release becomes an ERROR block or an absent column, and
// the script continues; a plan made from the transcript reports the missing data.
package collector
