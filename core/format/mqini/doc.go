// A setting is known, not given or unclear; it is never guessed. An attribute with
// conflicting values is unclear. This matters because the log type determines which files
// may be deleted.
package mqini
