package zossim

import (
	"database/sql"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"slices"

	"github.com/mqhk/mqhk/core/sizing"
	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/sqlitedriver"
)

const (
	db2File    = "db2.sqlite"
	db2Journal = db2File + "-journal" // exists while a transaction has changes
)

// Binary columns are stored as hexadecimal text. The MESSAGE column is in the auxiliary
// tables, as in Db2.
const db2Schema = `
CREATE TABLE IF NOT EXISTS "CSQ.ADMIN_B_MESSAGES" (
	LEID TEXT NOT NULL, QSGNAME TEXT NOT NULL, SEGMENTNUM INTEGER NOT NULL, MROWID INTEGER PRIMARY KEY AUTOINCREMENT,
	STRUCNUM INTEGER, LHNUMBER INTEGER, MVERSION INTEGER DEFAULT 1, BASEPART TEXT, DELCOMMIT TEXT DEFAULT 'N',
	RECON_STAMP TEXT DEFAULT '00', PERSISTENT TEXT, MSG_STAMP TEXT, UNIQUE (LEID, QSGNAME, SEGMENTNUM));
CREATE TABLE IF NOT EXISTS "CSQ.ADMIN_MSGS_BAUX1" ` + auxColumns + `;
CREATE TABLE IF NOT EXISTS "CSQ.ADMIN_MSGS_BAUX2" ` + auxColumns + `;
CREATE TABLE IF NOT EXISTS "CSQ.ADMIN_MSGS_BAUX3" ` + auxColumns + `;
CREATE TABLE IF NOT EXISTS "CSQ.ADMIN_MSGS_BAUX4" ` + auxColumns

const auxColumns = `(MROWID INTEGER PRIMARY KEY REFERENCES "CSQ.ADMIN_B_MESSAGES" ON DELETE CASCADE, MESSAGE BLOB)`

// stamp returns the time-of-day clock value of the put. The simulated clock lacks the two
// low-order bytes, so they are a hash of the others.
func (m *message) stamp() uint64 { return m.ID<<16 | m.ID*0x9E3779B97F4A7C15>>48 }

// leid returns the ID of the message's list entry in the structure.
func (m *message) leid() string { return fmt.Sprintf("%024X", m.stamp()) }

// basePart returns the BASEPART column of all segments of the message.
func (m *message) basePart() uint16 { return uint16(m.stamp() & 0xFFFF) }

// auxTable returns the auxiliary table of a partition. Each holds a quarter of the values.
func auxTable(basePart uint16) string { return fmt.Sprintf("CSQ.ADMIN_MSGS_BAUX%d", basePart>>14+1) }

// inDB2Tables reports whether the body is in the SQLite database. It is in memory instead
// if the group's disk is not a real directory.
func (m *message) inDB2Tables() bool { return m.Offload == offloadDB2 && m.Body == nil }

// db2Session is an open database with its transaction.
//
// The bodies of messages that are offloaded to Db2 are stored in a SQLite database with
// the tables of IBM MQ. A body is split into segments. Each segment has a row in
// CSQ.ADMIN_B_MESSAGES, and its data in the auxiliary table of the row's partition.
//
// Db2 does not log this data, and RECOVER CFSTRUCT writes it again from the members' logs.
// One SQLite transaction therefore lasts until [Group.Suspend]: a power failure rolls it
// back, but also empties the structures that refer to the rows.
type db2Session struct {
	*sql.Tx
	db *sql.DB
}

// openDB2 opens the database. Unless the group is resumed, it writes nothing, not even a
// lock; the estate's lock keeps writers out.
func (g *Group) openDB2() (*db2Session, error) {
	path, _ := fsys.Path(g.disk, db2File)
	parameters := url.Values{"mode": {"ro"}, "immutable": {"1"}}
	if g.resumed {
		parameters = url.Values{"mode": {"rw"}, "_pragma": {"foreign_keys(1)"}}
		if !g.fileExists(db2File) {
			if err := fsys.Replace(g.disk, db2File, nil); err != nil { // with the mode of the other files
				return nil, err
			}
		}
	} else if g.fileExists(db2Journal) {
		return nil, errors.New("the Db2 tables need recovery after a power failure; start a member first")
	}
	db, err := sqlitedriver.Open(path, parameters)
	if err != nil {
		return nil, err
	}
	tx, err := db.Begin()
	if err != nil {
		return nil, errors.Join(err, db.Close())
	}
	if g.resumed {
		if _, err := tx.Exec(db2Schema); err != nil {
			return nil, errors.Join(err, tx.Rollback(), db.Close())
		}
	}
	return &db2Session{tx, db}, nil
}

func (g *Group) fileExists(name string) bool {
	f, err := g.disk.Open(name)
	if err == nil {
		_ = f.Close() // nothing was read
	}
	return !errors.Is(err, fs.ErrNotExist)
}

// withDB2 calls fn with the database, which it opens if necessary.
func (g *Group) withDB2(fn func(*sql.Tx) error) (err error) {
	if g.db2 == nil {
		g.db2, err = g.openDB2()
	}
	if err == nil {
		err = fn(g.db2.Tx)
	}
	if !g.resumed { // nothing else would close it
		err = errors.Join(err, g.closeDB2((*sql.Tx).Rollback))
	}
	if err != nil {
		return fmt.Errorf("%s of %s: %w", db2File, g.Spec.Name, err)
	}
	return nil
}

// restartDB2 makes SQLite roll back a transaction that a power failure interrupted, which
// a read-only query cannot do.
func (g *Group) restartDB2() error {
	if !g.fileExists(db2Journal) {
		return nil
	}
	err := g.withDB2(func(*sql.Tx) error { return nil })
	if err := errors.Join(err, g.closeDB2((*sql.Tx).Commit)); err != nil {
		return err
	}
	return removeIfExists(g.disk, db2Journal) // SQLite ignores and leaves a journal that it never synced
}

// closeDB2 ends the transaction with end and closes the database, if it is open.
func (g *Group) closeDB2(end func(*sql.Tx) error) error {
	session := g.db2
	g.db2 = nil
	if session == nil {
		return nil
	}
	return errors.Join(end(session.Tx), session.db.Close())
}

const deleteMessageRows = `DELETE FROM "CSQ.ADMIN_B_MESSAGES" WHERE LEID = ?`

// moveToDB2 moves msg.Body to Db2. It replaces any rows that the message had before its
// structure failed.
func (g *Group) moveToDB2(q *queue, msg *message) error {
	if _, ok := fsys.Path(g.disk, db2File); !ok {
		return nil
	}
	persistent := map[bool]string{true: "Y", false: "N"}[msg.Persistent]
	return g.withDB2(func(tx *sql.Tx) error {
		if _, err := tx.Exec(deleteMessageRows, msg.leid()); err != nil {
			return err
		}
		for i, segment := range slices.Collect(slices.Chunk(msg.Body, sizing.DB2SegmentSize)) {
			var rowID int64 // the driver of AIX resets last_insert_rowid() before each statement
			err := tx.QueryRow(`INSERT INTO "CSQ.ADMIN_B_MESSAGES" (LEID, QSGNAME, SEGMENTNUM, STRUCNUM, LHNUMBER, BASEPART, PERSISTENT, MSG_STAMP)
				VALUES (?, ?, ?, ?, ?, printf('%04X', ?), ?, ?) RETURNING MROWID`,
				msg.leid(), g.Spec.Name, i+1, q.structure.Number, q.ListHeader, msg.basePart(), persistent, fmt.Sprintf("%016X", msg.stamp())).Scan(&rowID)
			if err == nil {
				_, err = tx.Exec(fmt.Sprintf(`INSERT OR REPLACE INTO %q VALUES (?, ?)`, auxTable(msg.basePart())), rowID, segment)
			}
			if err != nil {
				return err
			}
		}
		msg.Body = nil
		return nil
	})
}

// readFromDB2 returns the body of a message. If a segment is missing, the structure fails
// and the error is [ErrStructureFailed].
func (m *member) readFromDB2(msg *message) ([]byte, error) {
	body := make([]byte, 0, msg.Length)
	err := m.group.withDB2(func(tx *sql.Tx) error {
		rows, err := tx.Query(fmt.Sprintf(`SELECT MESSAGE FROM "CSQ.ADMIN_B_MESSAGES" JOIN %q USING (MROWID) WHERE LEID = ? ORDER BY SEGMENTNUM`,
			auxTable(msg.basePart())), msg.leid())
		if err != nil {
			return err
		}
		defer rows.Close()
		for rows.Next() {
			var segment sql.RawBytes
			if err := rows.Scan(&segment); err != nil {
				return err
			}
			body = append(body, segment...)
		}
		return rows.Err()
	})
	if err != nil || len(body) == msg.Length {
		return body, err
	}
	s := msg.queue.structure
	if err := s.fail(); err != nil {
		return nil, err
	}
	m.issue("CSQE006I", "Structure %s connection name %s disconnected", s.Name, m.connectionName())
	return nil, errors.Join(ErrStructureFailed, m.group.save())
}

// deleteFromDB2 deletes the rows of a message that unit u has removed from its queue. If
// that fails, or the unit's member is not connected to Db2, the rows remain as an
// orphaned message.
func (g *Group) deleteFromDB2(u *unit, msg *message) {
	if !msg.inDB2Tables() || g.member(u.Member).noDB2() {
		return
	}
	_ = g.withDB2(func(tx *sql.Tx) error { // the unit's outcome is decided and cannot fail any more
		_, err := tx.Exec(deleteMessageRows, msg.leid())
		return err
	})
}

// DB2Row is a row of CSQ.ADMIN_B_MESSAGES: one segment of a message body.
type DB2Row struct {
	RowID      int64  `json:"mrowid"`
	LEID       string `json:"leid"` // the ID of the message's entry in the structure
	Segment    int    `json:"segmentnum"`
	BasePart   string `json:"basepart"`
	AuxTable   string `json:"aux_table"` // the table that holds the data; empty if none does
	Bytes      int    `json:"bytes"`
	Persistent bool   `json:"persistent"`
	Queue      string `json:"queue"` // empty if the message is orphaned: no structure has an entry for it
}

// DB2Rows returns the rows of CSQ.ADMIN_B_MESSAGES, in the order of their puts.
func (g *Group) DB2Rows() ([]DB2Row, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.db2Rows()
}

func (g *Group) db2Rows() ([]DB2Row, error) {
	all := []DB2Row{}
	if g.db2 == nil && !g.hasDB2Tables() {
		return all, nil
	}
	queues := map[string]string{}
	for _, msg := range g.messages {
		if msg.inDB2Tables() {
			queues[msg.leid()] = msg.queue.Name
		}
	}
	const query = `SELECT MROWID, LEID, SEGMENTNUM, BASEPART, coalesce(AUX, ''), coalesce(BYTES, 0), PERSISTENT = 'Y'
		FROM "CSQ.ADMIN_B_MESSAGES" LEFT JOIN (
			SELECT MROWID, 'CSQ.ADMIN_MSGS_BAUX1' AS AUX, length(MESSAGE) AS BYTES FROM "CSQ.ADMIN_MSGS_BAUX1" UNION ALL
			SELECT MROWID, 'CSQ.ADMIN_MSGS_BAUX2', length(MESSAGE) FROM "CSQ.ADMIN_MSGS_BAUX2" UNION ALL
			SELECT MROWID, 'CSQ.ADMIN_MSGS_BAUX3', length(MESSAGE) FROM "CSQ.ADMIN_MSGS_BAUX3" UNION ALL
			SELECT MROWID, 'CSQ.ADMIN_MSGS_BAUX4', length(MESSAGE) FROM "CSQ.ADMIN_MSGS_BAUX4"
		) USING (MROWID) ORDER BY LEID, SEGMENTNUM`
	err := g.withDB2(func(tx *sql.Tx) error {
		rows, err := tx.Query(query)
		if err != nil {
			return err
		}
		defer rows.Close()
		for rows.Next() {
			var r DB2Row
			if err := rows.Scan(&r.RowID, &r.LEID, &r.Segment, &r.BasePart, &r.AuxTable, &r.Bytes, &r.Persistent); err != nil {
				return err
			}
			r.Queue = queues[r.LEID]
			all = append(all, r)
		}
		return rows.Err()
	})
	return all, err
}

// hasDB2Tables reports whether the database exists. Its file is empty if the first
// transaction was rolled back.
func (g *Group) hasDB2Tables() bool {
	f, err := g.disk.Open(db2File)
	if err != nil {
		return !errors.Is(err, fs.ErrNotExist)
	}
	defer f.Close()
	size, err := f.Size()
	return err != nil || size > 0
}

// DeleteDB2Row deletes the row of CSQ.ADMIN_B_MESSAGES with the given MROWID.
func (g *Group) DeleteDB2Row(rowID string) error {
	return g.update(func() error {
		rows, err := g.db2Rows()
		if err == nil && !slices.ContainsFunc(rows, func(r DB2Row) bool { return fmt.Sprint(r.RowID) == rowID }) {
			err = fmt.Errorf("%w: CSQ.ADMIN_B_MESSAGES has no row %s; mqhk sim db2 %s lists the rows", ErrInvalid, rowID, g.Spec.Name)
		}
		if err != nil {
			return err
		}
		return g.withDB2(func(tx *sql.Tx) error {
			_, err := tx.Exec(`DELETE FROM "CSQ.ADMIN_B_MESSAGES" WHERE MROWID = ?`, rowID)
			return err
		})
	})
}
