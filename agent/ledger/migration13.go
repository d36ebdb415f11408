package ledger

// migrateTo13 prepares the ledger for what mqhk knows about lost log and about the last good backup.
func migrateTo13(*migrator) error { return nil }
