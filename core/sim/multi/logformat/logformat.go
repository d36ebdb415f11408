// Package logformat defines the log entries that a Multiplatforms queue manager adds to
// those of the simulator's engine, and the text form of a log position (log sequence
// number, LSN). Package qmgr writes the entries; dmpmqlog and the DISPLAY commands read
// them.
package logformat

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/core/wal"
)

// Keys of the informational log entries (engine.EntryNote) that record the start and end
// of a queue manager.
const (
	Started = "started"
	Stopped = "stopped" // the entry's value is the shutdown mode
)

// Key prefixes of the entries that the queue manager logs when it coordinates a
// transaction with other resource managers, such as databases. A Participant entry
// describes a resource manager, and a Prepared entry records the decision to commit.
// Deleting a Prepared entry appears in a dump as a Transaction Forget record.
const (
	Participant = "participant " // followed by the resource manager ID; the value is a Resource in JSON
	Prepared    = "prepared "    // followed by the transaction ID in hex; the value is the resource manager IDs in JSON
)

// Resource describes a resource manager, as an XAResourceManager stanza of qm.ini does.
type Resource struct {
	Name, SwitchFile, OpenString, CloseString string
}

// LSN formats a log position as MQ does: four decimal 16-bit words, such as
// <0:0:8:65136>.
func LSN(lsn wal.LSN) string { return string(AppendLSN(nil, lsn)) }

// AppendLSN appends the formatted log position to b.
func AppendLSN(b []byte, lsn wal.LSN) []byte {
	b = append(b, '<')
	for shift := 48; shift >= 0; shift -= 16 {
		b = strconv.AppendUint(b, uint64(uint16(lsn>>shift)), 10)
		if shift > 0 {
			b = append(b, ':')
		}
	}
	return append(b, '>')
}

// ParseLSN parses a log position. The angle brackets are optional, as in the arguments of
// dmpmqlog.
func ParseLSN(text string) (wal.LSN, error) {
	words := strings.Split(strings.TrimSuffix(strings.TrimPrefix(text, "<"), ">"), ":")
	var lsn wal.LSN
	for _, word := range words {
		n, err := strconv.ParseUint(word, 10, 16)
		if err != nil || len(words) != 4 {
			return 0, fmt.Errorf("invalid LSN %q: want nnnn:nnnn:nnnn:nnnn", text)
		}
		lsn = lsn<<16 | wal.LSN(n)
	}
	return lsn, nil
}
