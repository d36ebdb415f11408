// Package sqlitedriver registers the SQLite driver that builds on this platform, for the
// ledger and for the simulator's Db2.
package sqlitedriver
