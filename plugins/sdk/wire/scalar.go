package wire

import (
	"fmt"
	"math"
	"time"
)

// decodeEnum converts a protobuf enum number to a byte-sized Go type. A number that does
// not fit, which can only come from a newer sender, becomes the zero value.
func decodeEnum[T ~uint8, E ~int32](number E) T {
	if number < 0 || number > math.MaxUint8 {
		return 0
	}
	return T(number)
}

// decodeInt converts number to int; name identifies the field in the error. On platforms
// where int has 32 bits it fails on overflow, so that a large limit cannot become a small
// one.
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
