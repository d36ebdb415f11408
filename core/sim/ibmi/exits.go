package ibmi

import (
	"fmt"
	"strings"
	"time"

	"golang.org/x/text/encoding/charmap"

	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
)

// ExitPrograms returns the programs that can be registered for exit point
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

// journalMaintenance implements the published jrnmaint logic as an exit program. It keeps
// the newest receiver attached before the time in AMQJRNINF and all later ones. Like the
// original, it ignores receiver names, compares 13-character timestamps, and keeps one
// more receiver on a tie.
//
// Receivers of non-MQ journals may always be deleted. If AMQJRNINF is missing or invalid,
// none may.
func journalMaintenance(s *os400.System, r os400.Receiver) (bool, error) {
	if !strings.HasPrefix(r.Journal.Name, "AMQ") {
		return true, nil
	}
	space := os400.ID{Library: r.Journal.Library, Name: "AMQJRNINF"}
	content, err := s.Space(space)
	if err != nil {
		return false, fmt.Errorf("reading user space %s: %w", space, err)
	}
	cutoff, err := parseCutoff(fromEBCDIC(content))
	if err != nil {
		return false, fmt.Errorf("user space %s: %w", space, err)
	}
	return isDeletable(s.Receivers(r.Journal), r.ID, cutoff), nil
}

// isDeletable reports whether receiver id precedes the oldest one to keep. The cutoff has
// the form CYYMMDDHHMMSS.
func isDeletable(receivers []os400.Receiver, id os400.ID, cutoff string) bool {
	for oldest := len(receivers) - 1; oldest >= 0; oldest-- {
		if formatAttachTime(receivers[oldest].Attach) >= cutoff {
			continue
		}
		for _, older := range receivers[:oldest] {
			if older.ID == id {
				return true
			}
		}
		return false
	}
	return false
}

// parseCutoff converts the 37 characters of AMQJRNINF to the CYYMMDDHHMMSS timestamp that
// jrnmaint compares. C is 0 if the year begins with 1, otherwise 1; milliseconds are
// dropped.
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

// fromEBCDIC decodes CCSID 37, the CCSID of the queue manager's job.
func fromEBCDIC(content []byte) string {
	text, err := charmap.CodePage037.NewDecoder().Bytes(content)
	if err != nil {
		return string(content)
	}
	return string(text)
}
