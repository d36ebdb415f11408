// Package logformat defines the log entries that a Multiplatforms queue manager adds to
// the engine's records, and the text form of log positions. Package qmgr writes them;
// dmpmqlog and the DISPLAY commands read them.
package logformat

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/core/wal"
)

// Kinds of notes that record the start and end of a queue manager.
const (
	Started = "started"
	Stopped = "stopped" // the note's text is the shutdown mode
)

// Key prefixes of the transaction coordinator's log entries: the participants, and the
// commit decisions. Dropping a decision writes a Transaction Forget record.
const (
	Participant = "participant " // followed by the RMID; the value is a Resource in JSON
	Prepared    = "prepared "    // followed by the XID in hex; the value is the RMIDs in JSON
)

// Resource is an XAResourceManager stanza of qm.ini.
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
