package ledger

import "fmt"

// migrateTo13 adds the tables for [logState] and [ExtentChecksum].
func migrateTo13(m *migrator) error {
	return m.execAll(
		fmt.Sprintf("CREATE TABLE IF NOT EXISTS log_state (target %[1]s PRIMARY KEY, body %[1]s NOT NULL)", m.dialect.text),
		fmt.Sprintf(`CREATE TABLE IF NOT EXISTS extent_checksum (
			target %[1]s NOT NULL, segment %[1]s NOT NULL, body %[1]s NOT NULL, PRIMARY KEY (target, segment))`, m.dialect.text),
	)
}
