package ledger

// migrateTo13 adds the tables for [logState] and [ExtentChecksum].
func migrateTo13(m *migrator) error {
	return m.execAll(
		"CREATE TABLE IF NOT EXISTS log_state (target TEXT PRIMARY KEY, body TEXT NOT NULL)",
		"CREATE TABLE IF NOT EXISTS extent_checksum (target TEXT NOT NULL, segment TEXT NOT NULL, body TEXT NOT NULL, PRIMARY KEY (target, segment))",
	)
}
