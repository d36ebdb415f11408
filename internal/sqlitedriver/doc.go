// Package sqlitedriver registers the SQLite driver that builds on this platform, for the
// ledger and for the simulator's Db2. On any platform, the build tag sqlite3_dotlk selects the
// driver and the journal mode of AIX, so that they can be tested.
package sqlitedriver
