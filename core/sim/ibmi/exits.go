package ibmi

import (
	"fmt"
	"strings"
	"time"

	"golang.org/x/text/encoding/charmap"

	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
)

// This file holds the simulated exit programs: hooks that IBM i calls before it deletes a
// journal receiver and that can veto the deletion. One of them imitates jrnmaint, a
// published sample program that deletes the receivers that MQ no longer needs. It reads
// AMQJRNINF, the user space (an object that holds raw bytes) in which MQ stores the time
// of the oldest journal entry that it needs.

// ExitPrograms returns the programs that can be registered for the exit point
// QIBM_QJO_DLT_JRNRCV, keyed by LIBRARY/NAME:
//
//	QGPL/VETO           rejects every deletion
//	MQJRNMNT/JRNMAINT   allows the deletions that jrnmaint would make
func ExitPrograms() map[string]os400.ExitProgram {
	return map[string]os400.ExitProgram{
		"QGPL/VETO":         func(*os400.System, os400.Receiver) (bool, error) { return false, nil },
		"MQJRNMNT/JRNMAINT": journalMaintenance,
	}
}

// journalMaintenance reports whether jrnmaint would delete receiver r. It keeps the
// newest receiver that was attached before the time in AMQJRNINF, and all later
// receivers. Like the original, it ignores receiver names and compares timestamps to the
// second. If a receiver was attached in the very second that AMQJRNINF records, the
// receiver before it is kept too.
//
// Receivers of non-MQ journals may always be deleted. If AMQJRNINF is missing or invalid,
// no receiver of the queue manager's journal may be deleted.
func journalMaintenance(s *os400.System, r os400.Receiver) (bool, error) {
	if !strings.HasPrefix(r.Journal.Name, "AMQ") {
		return true, nil
	}
	space := os400.ID{Library: r.Journal.Library, Name: "AMQJRNINF"}
	content, err := s.ReadUserSpace(space)
	if err != nil {
		return false, fmt.Errorf("reading user space %s: %w", space, err)
	}
	cutoff, err := parseCutoff(fromEBCDIC(content))
	if err != nil {
		return false, fmt.Errorf("user space %s: %w", space, err)
	}
	return isDeletable(s.Receivers(r.Journal), r.ID, cutoff), nil
}

// isDeletable reports whether receiver id precedes the oldest receiver to keep, which is
// the newest receiver attached before cutoff. The receivers are sorted oldest first, and
// cutoff has the form CYYMMDDHHMMSS.
func isDeletable(receivers []os400.Receiver, id os400.ID, cutoff string) bool {
	for oldestKept := len(receivers) - 1; oldestKept >= 0; oldestKept-- {
		if formatAttachTime(receivers[oldestKept].Attach) >= cutoff {
			continue
		}
		for _, older := range receivers[:oldestKept] {
			if older.ID == id {
				return true
			}
		}
		return false
	}
	return false
}

// parseCutoff returns the time in AMQJRNINF in the form CYYMMDDHHMMSS that jrnmaint
// compares. The user space has 37 characters: the receiver name (10), its library (10)
// and the time as YYYYMMDDHHMMSSmmm (17). The century digit C is 0 if the year begins
// with 1, otherwise 1; milliseconds are dropped.
func parseCutoff(space string) (string, error) {
	const length, timeOffset = 37, 20
	if len(space) < length {
		return "", fmt.Errorf("content has %d characters, want %d", len(space), length)
	}
	digits := space[timeOffset:length]
	if strings.Trim(digits, "0123456789") != "" {
		return "", fmt.Errorf("invalid entry timestamp %q", digits)
	}
	century := "1"
	if digits[0] == '1' {
		century = "0"
	}
	return century + digits[2:14], nil
}

// formatAttachTime formats an attach time as the journal API does: CYYMMDDHHMMSS.
func formatAttachTime(attach time.Time) string {
	if attach.IsZero() {
		return strings.Repeat("0", 13)
	}
	century := "1"
	if attach.Year() < 2000 {
		century = "0"
	}
	return century + attach.Format("060102150405")
}

// fromEBCDIC decodes EBCDIC code page 37, the character set of the queue manager's job.
func fromEBCDIC(content []byte) string {
	text, err := charmap.CodePage037.NewDecoder().Bytes(content)
	if err != nil {
		return string(content)
	}
	return string(text)
}
