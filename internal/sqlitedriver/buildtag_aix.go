//go:build !sqlite3_dotlk

package sqlitedriver

// Without the sqlite3_dotlk tag, the AIX driver does not lock files, and two processes
// could write the ledger at once. This undefined name makes such a build fail.
var _ = build_for_AIX_with_the_tag_sqlite3_dotlk
