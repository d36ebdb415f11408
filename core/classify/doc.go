// Package classify determines what a command would do before it is sent. This is how mqhk
// ensures that a query, and therefore a dry run, changes nothing.
//
// [Classify] parses a command and assigns it a [Class]. It uses an allow-list: a command
// that cannot be parsed or is not listed is [Unknown] and is refused.
//
// To audit it, start with allowlist.go, which has the command tables of all languages.
// Each language has its own file (mqsc.go, cl.go, sql.go, control.go, and zos.go for
// IDCAMS, console commands and utilities) that parses commands, applies the tables, and
// checks individual parameters.
//
// The package also normalizes queries for comparison ([Canonical], [VerbObject]) and
// validates the command names that a policy allows ([ChangeVerb]).
//
// A command is accepted only if it is one of these:
//
//   - a DISPLAY command of MQSC or of the z/OS console;
//   - a query of an allowed SQL schema;
//   - a request for the output of a z/OS utility;
//   - listed in the tables as a display (read-only) or as a change.
//
// The other tables make exceptions to these rules or provide a better error message.
package classify
