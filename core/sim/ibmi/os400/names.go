package os400

import (
	"fmt"
	"strings"
)

const (
	maxNameLength       = 10 // maximum length of a library or object name
	maxSystemNameLength = 8
	pathRoot            = "QSYS.LIB/"
)

// CheckSystemName validates a system name: 1 to 8 upper-case letters and digits, starting
// with a letter.
func CheckSystemName(name string) error {
	if len(name) > maxSystemNameLength || checkName(name) != nil || strings.ContainsAny(name, "._") {
		return fmt.Errorf("system name %q must be 1 to 8 upper-case letters and digits", name)
	}
	return nil
}

// checkName validates an object or library name. Dots are allowed, as in QMSATURN.Q.
func checkName(name string) error {
	if len(name) < 1 || len(name) > maxNameLength {
		return fmt.Errorf("name %q must have 1 to 10 characters", name)
	}
	for i, c := range []byte(name) {
		letter := c >= 'A' && c <= 'Z' || strings.IndexByte("$#@", c) >= 0
		if !letter && (i == 0 || (c < '0' || c > '9') && c != '_' && c != '.') {
			return fmt.Errorf("name %q: character %q is not allowed at this position", name, c)
		}
	}
	return nil
}

func (id ID) check() error {
	if err := checkName(id.Library); err != nil {
		return fmt.Errorf("library of %s: %w", id, err)
	}
	return checkName(id.Name)
}

// NextName returns the name that the system generates for the successor of a receiver, in
// the same library: AMQA000007 is followed by AMQA000008. The last five digits are the
// counter, so AMQA099999 wraps to AMQA000000. With [Settings.SixDigits], all six are.
func (s *System) NextName(id ID) ID {
	width := 5
	if s.state().Settings.SixDigits {
		width = 6
	}
	return ID{id.Library, incrementName(id.Name, width)}
}

// incrementName increments the number in the last width digits of name, wrapping to zero.
// A name without trailing digits is cut to six characters and gets 0001: RECEIVER becomes
// RECEIV0001.
func incrementName(name string, width int) string {
	first := len(name)
	for first > 0 && len(name)-first < width && name[first-1] >= '0' && name[first-1] <= '9' {
		first--
	}
	if first == len(name) {
		return name[:min(len(name), maxNameLength-4)] + "0001"
	}
	digits := []byte(name[first:])
	for i := len(digits) - 1; i >= 0; i-- {
		if digits[i] != '9' {
			digits[i]++
			break
		}
		digits[i] = '0'
	}
	return name[:first] + string(digits)
}

// restoredName returns the name of the receiver that follows name after its journal is
// restored: AMQA000044 is followed by AMQA100044. It increments the "restore digit",
// which is the sixth digit from the end, or the first digit of a shorter number.
func restoredName(name string) string {
	digits := 0
	for digits < min(6, len(name)) && name[len(name)-1-digits] >= '0' && name[len(name)-1-digits] <= '9' {
		digits++
	}
	if digits == 0 {
		return incrementName(name, 4)
	}
	i := len(name) - digits
	digit := name[i] + 1
	if digit > '9' {
		digit = '0'
	}
	return name[:i] + string(digit) + name[i+1:]
}

func libraryDir(library string) string { return pathRoot + library + ".LIB" }

func objectFile(id ID, kind string) string {
	return libraryDir(id.Library) + "/" + id.Name + "." + kind
}

// FileOf returns the file name of a receiver on [System.Disk], whether or not it exists,
// for example QSYS.LIB/QMTEST.LIB/AMQA000000.JRNRCV.
func (s *System) FileOf(id ID) string { return objectFile(id, "JRNRCV") }

// MatchGeneric reports whether name matches pattern, which is *ALL, a generic name such
// as AMQA*, or an exact name. A lone asterisk is not a generic name.
func MatchGeneric(pattern, name string) bool {
	if prefix, generic := strings.CutSuffix(pattern, "*"); generic && prefix != "" {
		return strings.HasPrefix(name, prefix)
	}
	return pattern == name || pattern == "*ALL"
}

// parseReceiverFile is the inverse of System.FileOf.
func parseReceiverFile(name string) (ID, bool) {
	rest, hasRoot := strings.CutPrefix(name, pathRoot)
	library, object, found := strings.Cut(rest, ".LIB/")
	object, isReceiver := strings.CutSuffix(object, ".JRNRCV")
	return ID{library, object}, hasRoot && found && isReceiver
}

// parseID parses LIBRARY/NAME.
func parseID(text string) ID {
	library, name, _ := strings.Cut(text, "/")
	return ID{library, name}
}
