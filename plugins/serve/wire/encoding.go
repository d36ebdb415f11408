package wire

import (
	"fmt"
	"math"
	"time"
)

// tableWriter builds the string table of one part.
type tableWriter struct {
	strings []string
	refs    map[string]uint32
}

func (t *tableWriter) reset() {
	t.strings = nil
	if t.refs == nil {
		t.refs = make(map[string]uint32)
	}
	clear(t.refs)
}

// has reports whether text can be referenced without growing the table.
func (t *tableWriter) has(text string) bool {
	if text == "" {
		return true
	}
	_, ok := t.refs[text]
	return ok
}

// ref adds text to the table if needed and returns its 1-based index, or 0 for "".
func (t *tableWriter) ref(text string) uint32 {
	if text == "" {
		return 0
	}
	ref, ok := t.refs[text]
	if !ok {
		t.strings = append(t.strings, text)
		ref = uint32(len(t.strings))
		t.refs[text] = ref
	}
	return ref
}

func (t *tableWriter) refList(texts []string) []uint32 {
	if len(texts) == 0 {
		return nil
	}
	refs := make([]uint32, len(texts))
	for i, text := range texts {
		refs[i] = t.ref(text)
	}
	return refs
}

// tableReader resolves string references. An invalid reference reads as "", and the first
// one is recorded in err.
type tableReader struct {
	strings []string
	err     error
}

func (t *tableReader) text(ref uint32) string {
	switch {
	case ref == 0:
		return ""
	case int64(ref) <= int64(len(t.strings)):
		return t.strings[ref-1]
	case t.err == nil:
		t.err = fmt.Errorf("string reference %d is out of range (table has %d)", ref, len(t.strings))
	}
	return ""
}

func (t *tableReader) list(refs []uint32) []string {
	if len(refs) == 0 {
		return nil
	}
	texts := make([]string, len(refs))
	for i, ref := range refs {
		texts[i] = t.text(ref)
	}
	return texts
}

// decodeEnum converts an enum number to a byte-sized Go type. A number that does not fit
// comes from a newer sender and becomes the zero value.
func decodeEnum[T ~uint8, E ~int32](number E) T {
	if number < 0 || number > math.MaxUint8 {
		return 0
	}
	return T(number)
}

// decodeInt converts number to int. Where int has 32 bits it fails on overflow, so that a
// large limit cannot become a small one.
func decodeInt(name string, number int64) (int, error) {
	if int64(int(number)) != number {
		return 0, fmt.Errorf("%s %d is out of range", name, number)
	}
	return int(number), nil
}

// EncodeTime encodes an instant and its UTC offset. It returns nil for the zero time.
func EncodeTime(t time.Time) *Time {
	if t.IsZero() {
		return nil
	}
	_, offset := t.Zone()
	return &Time{Seconds: t.Unix(), Nanos: int32(t.Nanosecond()), OffsetSeconds: int32(offset)}
}

// DecodeTime is the inverse of [EncodeTime].
func DecodeTime(t *Time) time.Time {
	if t == nil {
		return time.Time{}
	}
	instant := time.Unix(t.Seconds, int64(t.Nanos))
	if t.OffsetSeconds == 0 {
		return instant.UTC()
	}
	return instant.In(time.FixedZone("", int(t.OffsetSeconds)))
}
