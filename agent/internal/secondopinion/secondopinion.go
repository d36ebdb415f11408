// Package secondopinion is the last check before mqhk deletes a segment of a log, that is, an extent,
// a journal receiver or an archive log. It can only refuse.
//
// The deletion guard uses the same parsers and the same retention rule as the plugins, so it repeats
// any mistake in them. This package shares no code with them: it imports only the standard library,
// and reads MQ's reply itself. It is useful only while an administrator can read all of it in ten
// minutes. Leave every further case to the guard.
//
// A segment is "covered" if the task's strategy is not conservative, and this run has written the
// segment's copy or has read that copy back. A save by the site's own tools covers nothing.
//
// The rules, with an example for each:
//
//   - A segment that a hold keeps is never deleted.
//   - Multiplatforms: MQ reports MEDIALOG(S0000004.LOG) and RECLOG(S0000008.LOG). Extents 0 to 3 may
//     be deleted, extents 4 to 7 only if they are covered, and the later extents not at all.
//   - IBM i: MQ publishes AMQA000004 as the oldest receiver that it needs. Receivers 0 to 3 may be
//     deleted, and the later receivers only if they are covered.
//   - If the reply cannot be read, nothing is deleted.
package secondopinion

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// Delete describes a segment that mqhk is about to delete.
type Delete struct {
	Segment        string // such as S0000004.LOG or AMQA000004
	HasCheckedCopy bool   // this run has written the segment's copy, or has read it back
	IsConservative bool   // the task's strategy is conservative
	TrustsErrorLog bool   // the task sets trust_error_log

	Holds []Hold    // the holds that the ledger has for this log
	Now   time.Time // by the agent's clock for the target
}

// Hold is an operator's order to keep log.
type Hold struct {
	ID      int64
	Segment string    // the first segment to keep; empty for the whole log
	Until   time.Time // zero if the hold does not expire
}

// Log is what MQ has reported about one log. Use [Multiplatforms], [IBMi] or [ZOS] to create it.
type Log interface {
	// checkPoints returns an error if a recovery needs the segment.
	checkPoints(d Delete) error
	// isFrom reports whether a segment is known to be the segment first, or a later one.
	isFrom(segment, first string) bool
}

// ErrNoCopy is wrapped by the refusal of a segment that may be deleted only if it has a copy. The caller
// can read the copy back, and then ask again.
var ErrNoCopy = errors.New("this run has neither written a copy of it nor read one back")

// NameError is a refusal because the segment's name is First, or comes after First. First is empty for
// a hold on the whole log.
type NameError struct {
	First  string
	reason error
}

func (e *NameError) Error() string { return e.reason.Error() }
func (e *NameError) Unwrap() error { return e.reason }

// Check returns the reason why a segment must not be deleted, or nil if it has no objection.
func Check(log Log, d Delete) error {
	for _, hold := range d.Holds {
		hasExpired := !hold.Until.IsZero() && !d.Now.Before(hold.Until)
		if !hasExpired && (hold.Segment == "" || log.isFrom(d.Segment, hold.Segment)) {
			return &NameError{hold.Segment, fmt.Errorf("hold %d keeps it", hold.ID)}
		}
	}
	return log.checkPoints(d)
}

// requireCovered returns an error unless the segment is covered. why says which recovery needs it.
func requireCovered(d Delete, why string) error {
	if d.IsConservative {
		return fmt.Errorf("%s, and the strategy is conservative", why)
	}
	if !d.HasCheckedCopy {
		return fmt.Errorf("%s, and %w", why, ErrNoCopy)
	}
	return nil
}

// isAtOrAfter compares two decimal numbers that wrap around to 0 when they reach limit. A number is
// after first if it is less than half the range ahead: with a limit of 100, 2 is after 98.
func isAtOrAfter(number, first string, limit int) bool {
	n, _ := strconv.Atoi(number) // the callers' patterns match only digits
	f, _ := strconv.Atoi(first)
	return (n-f+limit)%limit < limit/2
}

// extents has the values of CURRLOG, RECLOG and MEDIALOG, by attribute. A blank value is left out.
// Each attribute normally has one value. If the reply repeats an attribute, all its values count.
type extents map[string][]string

var (
	statusAttribute = regexp.MustCompile(`\b(CURRLOG|RECLOG|MEDIALOG)\s*\(([^)]*)\)`)
	extentName      = regexp.MustCompile(`^S([0-9]{7})\.LOG$`)
)

// Multiplatforms reads the output of DISPLAY QMSTATUS, which is nil if MQ has not answered.
func Multiplatforms(status []byte) Log {
	log := extents{}
	for _, match := range statusAttribute.FindAllStringSubmatch(strings.ToUpper(string(status)), -1) {
		attribute := match[1]
		value := strings.Join(strings.Fields(match[2]), "") // it may be padded, or wrapped onto the next line
		value = strings.Trim(value, "'")
		if value != "" {
			log[attribute] = append(log[attribute], value)
		}
	}
	return log
}

func (log extents) checkPoints(d Delete) error {
	if !extentName.MatchString(strings.ToUpper(d.Segment)) {
		return errors.New("it is not a log extent")
	}
	if err := log.checkReadable(d.TrustsErrorLog); err != nil {
		return err
	}
	for _, current := range log["CURRLOG"] {
		if log.isFrom(d.Segment, current) {
			return fmt.Errorf("MQ reports CURRLOG(%s), so this extent is not complete", current)
		}
	}
	for _, restart := range log["RECLOG"] {
		if log.isFrom(d.Segment, restart) {
			return fmt.Errorf("MQ reports RECLOG(%s), so a restart needs this extent", restart)
		}
	}
	for _, media := range log["MEDIALOG"] {
		if log.isFrom(d.Segment, media) {
			return requireCovered(d, fmt.Sprintf("MQ reports MEDIALOG(%s), so a media recovery needs this extent", media))
		}
	}
	return nil
}

// checkReadable returns an error unless each attribute names an extent. With trust_error_log, an
// attribute may be missing: the operator has then chosen to rely on MQ's error log instead, which this
// package does not read.
func (log extents) checkReadable(trustsErrorLog bool) error {
	for _, attribute := range []string{"CURRLOG", "RECLOG", "MEDIALOG"} {
		if len(log[attribute]) == 0 && !trustsErrorLog {
			return fmt.Errorf("the output of DISPLAY QMSTATUS has no %s", attribute)
		}
		for _, value := range log[attribute] {
			if !extentName.MatchString(value) {
				return fmt.Errorf("%s(%.40s) in the output of DISPLAY QMSTATUS names no extent", attribute, value)
			}
		}
	}
	return nil
}

func (extents) isFrom(segment, first string) bool {
	s := extentName.FindStringSubmatch(strings.ToUpper(segment))
	f := extentName.FindStringSubmatch(strings.ToUpper(first))
	return s != nil && f != nil && isAtOrAfter(s[1], f[1], 10_000_000)
}

// receivers has the content of the user space AMQJRNINF, in ASCII. MQ publishes the oldest receiver
// that it needs there, followed by the receiver's library and a time:
//
//	AMQA000008QMORDERS  20260527140535123
type receivers string

var (
	userSpaceLayout = regexp.MustCompile(`^([A-Z0-9$#@_.* ]{10}).{10}[0-9 ]{17}`)
	// receiverName matches the names that MQ generates. They have the journal's letter, a digit that
	// goes up when the journal is restored, and a number that goes up with each receiver.
	receiverName = regexp.MustCompile(`^AMQ([A-Z])([0-9])([0-9]{5})$`)
)

// IBMi reads the user space AMQJRNINF, in ASCII or EBCDIC. It is nil if it could not be read.
func IBMi(userSpace []byte) Log {
	if userSpaceLayout.Match(userSpace) {
		return receivers(userSpace)
	}
	return receivers(fromEBCDIC(userSpace))
}

func (log receivers) checkPoints(d Delete) error {
	match := userSpaceLayout.FindStringSubmatch(string(log))
	if match == nil {
		return errors.New("the user space AMQJRNINF is missing, or has an unknown layout")
	}
	oldest := strings.TrimSpace(match[1])
	switch {
	case oldest == "": // MQ gives only a time, and it takes much more code to find its receiver
		return nil
	case oldest == "**********": // that receiver has left the system, so any other may be needed
		return requireCovered(d, "AMQJRNINF says that the oldest receiver that MQ needs has left the system")
	case log.isFrom(d.Segment, oldest):
		if err := requireCovered(d, fmt.Sprintf("AMQJRNINF says that MQ needs the receivers from %s on", oldest)); err != nil {
			return &NameError{oldest, err}
		}
	}
	return nil
}

func (receivers) isFrom(segment, first string) bool {
	const letter, restoreDigit, number = 1, 2, 3 // the parts of receiverName
	s := receiverName.FindStringSubmatch(segment)
	f := receiverName.FindStringSubmatch(first)
	switch {
	case s == nil || f == nil || s[letter] != f[letter]: // these names have no order
		return segment == first
	case s[restoreDigit] != f[restoreDigit]:
		return isAtOrAfter(s[restoreDigit], f[restoreDigit], 10)
	}
	return isAtOrAfter(s[number], f[number], 100_000)
}

// ZOS returns the log of a queue manager on z/OS, where only a hold without a segment is checked. The
// layout of MQ's reports there is partly a guess, and a second parser would share that guess.
func ZOS() Log { return archiveLogs{} }

type archiveLogs struct{}

func (archiveLogs) checkPoints(Delete) error { return nil }

func (archiveLogs) isFrom(_, _ string) bool { return false }

// fromEBCDIC converts the characters that AMQJRNINF can have from CCSID 37. Any other becomes "?".
func fromEBCDIC(text []byte) string {
	const (
		characters = "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789$#@_.* "
		codes      = "\xC1\xC2\xC3\xC4\xC5\xC6\xC7\xC8\xC9\xD1\xD2\xD3\xD4\xD5\xD6\xD7\xD8\xD9\xE2\xE3\xE4\xE5\xE6\xE7\xE8\xE9" +
			"\xF0\xF1\xF2\xF3\xF4\xF5\xF6\xF7\xF8\xF9\x5B\x7B\x7C\x6D\x4B\x5C\x40"
	)
	ascii := make([]byte, len(text))
	for i, code := range text {
		ascii[i] = '?'
		if n := strings.IndexByte(codes, code); n >= 0 {
			ascii[i] = characters[n]
		}
	}
	return string(ascii)
}
