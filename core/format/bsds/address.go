package bsds

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// Width is the size of an RBA or LRSN in bytes: six in a version 1 BSDS, eight in a
// version 2 BSDS. The utility CSQJUCNV converts version 1 to version 2.
type Width uint8

// Address widths.
const (
	Width6 Width = 6
	Width8 Width = 8
)

// digits returns the number of hexadecimal digits in an address.
func (w Width) digits() int { return 2 * int(w) }

func (w Width) maxValue() uint64 { return ^uint64(0) >> (64 - 8*w) }

// AddressError reports an invalid RBA or LRSN, or a result that is out of range.
type AddressError struct {
	Kind   string // RBA or LRSN
	Text   string // the invalid input
	Reason string
}

// Error implements the error interface.
func (e *AddressError) Error() string { return fmt.Sprintf("%s %.40q: %s", e.Kind, e.Text, e.Reason) }

// address is the shared representation of RBA and LRSN. The zero value is unknown.
type address struct {
	value uint64
	width Width
}

// Known reports whether the address has a value.
func (a address) Known() bool { return a.width != 0 }

// Width returns the size in bytes, or 0 if the address is unknown.
func (a address) Width() Width { return a.width }

// Value returns the address as a number.
func (a address) Value() uint64 { return a.value }

// Zero reports whether the address is known and all zeros, which means "no position".
func (a address) Zero() bool { return a.width != 0 && a.value == 0 }

// IsOpenEnd reports whether the address is all Fs, which marks the end of a log that is
// still being written.
func (a address) IsOpenEnd() bool {
	return a.width != 0 && a.value == a.width.maxValue()
}

// String returns 12 or 16 hexadecimal digits, or "" if the address is unknown.
func (a address) String() string {
	if a.width == 0 {
		return ""
	}
	return fmt.Sprintf("%0*X", a.width.digits(), a.value)
}

// MarshalText implements [encoding.TextMarshaler].
func (a address) MarshalText() ([]byte, error) { return []byte(a.String()), nil }

// parseAddress parses 12 or 16 hexadecimal digits. Blanks between them are allowed
// because the manuals print them that way. Shorter input is rejected because its width
// would be ambiguous. Here and below, kind is "RBA" or "LRSN" and is only used in errors.
func parseAddress(kind, text string) (address, error) {
	compact := strings.ReplaceAll(strings.TrimSpace(text), " ", "")
	var width Width
	switch len(compact) {
	case Width6.digits():
		width = Width6
	case Width8.digits():
		width = Width8
	default:
		return address{}, &AddressError{kind, text, "must have 12 or 16 hexadecimal digits"}
	}
	var value [8]byte
	_, err := hex.Decode(value[len(value)-len(compact)/2:], []byte(compact))
	if err != nil {
		return address{}, &AddressError{kind, text, "not a hexadecimal number"}
	}
	return address{binary.BigEndian.Uint64(value[:]), width}, nil
}

func newAddress(kind string, value uint64, width Width) (address, error) {
	if width != Width6 && width != Width8 {
		return address{}, &AddressError{kind, strconv.FormatUint(value, 16), "width must be 6 or 8 bytes"}
	}
	if value > width.maxValue() {
		return address{}, &AddressError{kind, strconv.FormatUint(value, 16), "value is too large for its width"}
	}
	return address{value, width}, nil
}

func (a address) add(kind string, n uint64) (address, error) {
	switch {
	case a.width == 0:
		return address{}, &AddressError{kind, "", "value is unknown"}
	case n > a.width.maxValue()-a.value:
		return address{}, &AddressError{kind, a.String(), fmt.Sprintf("adding %d overflows %d bytes", n, a.width)}
	}
	return address{a.value + n, a.width}, nil
}

func (a address) sub(kind string, n uint64) (address, error) {
	switch {
	case a.width == 0:
		return address{}, &AddressError{kind, "", "value is unknown"}
	case n > a.value:
		return address{}, &AddressError{kind, a.String(), fmt.Sprintf("subtracting %d gives a negative value", n)}
	}
	return address{a.value - n, a.width}, nil
}

// compare returns -1, 0 or 1. It returns false if either address is unknown or their
// widths differ.
func (a address) compare(b address) (int, bool) {
	switch {
	case a.width == 0 || a.width != b.width:
		return 0, false
	case a.value < b.value:
		return -1, true
	case a.value > b.value:
		return 1, true
	}
	return 0, true
}

// RBA is a relative byte address: a position in the log of one queue manager. It is
// meaningless in the log of any other queue manager. The zero value is unknown. RBAs can
// be compared with ==.
type RBA struct{ address }

// ParseRBA parses 12 or 16 hexadecimal digits. The error is an [*AddressError].
func ParseRBA(text string) (RBA, error) {
	a, err := parseAddress("RBA", text)
	return RBA{a}, err
}

// NewRBA returns an RBA with the given value and width.
func NewRBA(value uint64, width Width) (RBA, error) {
	a, err := newAddress("RBA", value, width)
	return RBA{a}, err
}

// Add returns r+n, or an error on overflow.
func (r RBA) Add(n uint64) (RBA, error) {
	a, err := r.add("RBA", n)
	return RBA{a}, err
}

// Sub returns r-n, or an error on underflow.
func (r RBA) Sub(n uint64) (RBA, error) {
	a, err := r.sub("RBA", n)
	return RBA{a}, err
}

// Compare returns -1, 0 or 1. It returns false if either RBA is unknown or their widths
// differ.
func (r RBA) Compare(other RBA) (order int, ok bool) { return r.compare(other.address) }

// Before reports whether r is known to be lower than other.
func (r RBA) Before(other RBA) bool {
	order, ok := r.Compare(other)
	return ok && order < 0
}

// Wide returns r as an eight-byte RBA. Converting a BSDS to version 2 only adds leading
// zeros to RBAs, so RBAs recorded before the conversion stay valid. LRSNs cannot be
// converted in this way.
func (r RBA) Wide() RBA {
	if r.width != 0 {
		r.width = Width8
	}
	return r
}

// UnmarshalText implements [encoding.TextUnmarshaler]. Empty text is the unknown RBA.
func (r *RBA) UnmarshalText(text []byte) error {
	if len(text) == 0 {
		*r = RBA{}
		return nil
	}
	parsed, err := ParseRBA(string(text))
	if err == nil {
		*r = parsed
	}
	return err
}

// LRSN is a log record sequence number: a timestamp that is valid in the logs of all
// members of a queue-sharing group. The zero value is unknown. LRSNs can be compared with
// ==.
type LRSN struct{ address }

// lrsnUnit is the resolution of a six-byte LRSN. Such an LRSN is the high 48 bits of the
// store clock, the mainframe's 64-bit hardware clock. That clock counts 4096 per
// microsecond, so dropping its low 16 bits leaves units of 16 microseconds (IBM manual
// topic q116620_).
const lrsnUnit = 16 * time.Microsecond

// ParseLRSN parses 12 or 16 hexadecimal digits, optionally separated by blanks. The error
// is an [*AddressError].
func ParseLRSN(text string) (LRSN, error) {
	a, err := parseAddress("LRSN", text)
	return LRSN{a}.unpadded(), err
}

// unpadded returns a six-byte LRSN that was printed with 16 digits at its true width. The
// first bit of the store clock has been set since 1971.
func (l LRSN) unpadded() LRSN {
	if l.value>>47 == 1 {
		l.width = Width6
	}
	return l
}

// NewLRSN returns an LRSN with the given value and width.
func NewLRSN(value uint64, width Width) (LRSN, error) {
	a, err := newAddress("LRSN", value, width)
	return LRSN{a}, err
}

// LRSNAt returns the six-byte LRSN for t. It returns false if t is outside the range of
// the store clock, 1900 to 2042.
func LRSNAt(t time.Time) (LRSN, bool) {
	since := t.UnixMicro() - epoch.UnixMicro()
	value := uint64(max(since, 0)) / uint64(lrsnUnit.Microseconds())
	if since < 0 || value > Width6.maxValue() {
		return LRSN{}, false
	}
	return LRSN{address{value, Width6}}, true
}

// epoch is time zero of the store clock.
var epoch = time.Date(1900, time.January, 1, 0, 0, 0, 0, time.UTC)

// Time returns the store clock time of l. It includes leap seconds, so it is ahead of UTC
// on machines that count them. It returns false if l is unknown, zero or an open end, and
// for eight-byte LRSNs, whose layout is unconfirmed.
func (l LRSN) Time() (time.Time, bool) {
	if l.width != Width6 || l.Zero() || l.IsOpenEnd() {
		return time.Time{}, false
	}
	return epoch.Add(time.Duration(l.value) * lrsnUnit), true
}

// Add returns l+n, or an error on overflow.
func (l LRSN) Add(n uint64) (LRSN, error) {
	a, err := l.add("LRSN", n)
	return LRSN{a}, err
}

// Sub returns l-n, or an error on underflow.
func (l LRSN) Sub(n uint64) (LRSN, error) {
	a, err := l.sub("LRSN", n)
	return LRSN{a}, err
}

// Compare returns -1, 0 or 1. It returns false if either LRSN is unknown or their widths
// differ.
func (l LRSN) Compare(other LRSN) (order int, ok bool) { return l.compare(other.address) }

// Before reports whether l is known to be lower than other.
func (l LRSN) Before(other LRSN) bool {
	order, ok := l.Compare(other)
	return ok && order < 0
}

// UnmarshalText implements [encoding.TextUnmarshaler]. Empty text is the unknown LRSN.
func (l *LRSN) UnmarshalText(text []byte) error {
	if len(text) == 0 {
		*l = LRSN{}
		return nil
	}
	parsed, err := ParseLRSN(string(text))
	if err == nil {
		*l = parsed
	}
	return err
}
