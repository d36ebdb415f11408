package recovery

import (
	"fmt"
	"slices"
)

// The enumerations are written as their names in JSON. Unlike the Parse functions, decoding
// rejects an unknown name.

var (
	removerNames     = [...]string{"housekeeper", "manager", "manager-once-archived"}
	segmentKindNames = [...]string{"receivers", "extents", "log-data-sets"}
)

func marshalName[T ~uint8](value T, names []string) ([]byte, error) {
	if int(value) >= len(names) {
		return nil, fmt.Errorf("invalid %T %d", value, value)
	}
	return []byte(names[value]), nil
}

func unmarshalName[T ~uint8](value *T, text []byte, names []string) error {
	i := slices.Index(names, string(text))
	if i < 0 {
		return fmt.Errorf("%.40q is not one of %q", text, names)
	}
	*value = T(i)
	return nil
}

// MarshalText implements encoding.TextMarshaler.
func (s State) MarshalText() ([]byte, error) { return marshalName(s, stateNames[:]) }

// UnmarshalText implements encoding.TextUnmarshaler.
func (s *State) UnmarshalText(text []byte) error { return unmarshalName(s, text, stateNames[:]) }

// MarshalText implements encoding.TextMarshaler.
func (k RangeKind) MarshalText() ([]byte, error) { return marshalName(k, rangeKindNames[:]) }

// UnmarshalText implements encoding.TextUnmarshaler.
func (k *RangeKind) UnmarshalText(text []byte) error {
	return unmarshalName(k, text, rangeKindNames[:])
}

// MarshalText implements encoding.TextMarshaler.
func (r Remover) MarshalText() ([]byte, error) { return marshalName(r, removerNames[:]) }

// UnmarshalText implements encoding.TextUnmarshaler.
func (r *Remover) UnmarshalText(text []byte) error { return unmarshalName(r, text, removerNames[:]) }

// MarshalText implements encoding.TextMarshaler.
func (k SegmentKind) MarshalText() ([]byte, error) { return marshalName(k, segmentKindNames[:]) }

// UnmarshalText implements encoding.TextUnmarshaler.
func (k *SegmentKind) UnmarshalText(text []byte) error {
	return unmarshalName(k, text, segmentKindNames[:])
}

// MarshalText implements encoding.TextMarshaler.
func (s Strategy) MarshalText() ([]byte, error) { return marshalName(s, strategyNames[:]) }

// UnmarshalText implements encoding.TextUnmarshaler.
func (s *Strategy) UnmarshalText(text []byte) error { return unmarshalName(s, text, strategyNames[:]) }

// MarshalText implements encoding.TextMarshaler.
func (u Unsaved) MarshalText() ([]byte, error) { return marshalName(u, unsavedNames[:]) }

// UnmarshalText implements encoding.TextUnmarshaler.
func (u *Unsaved) UnmarshalText(text []byte) error { return unmarshalName(u, text, unsavedNames[:]) }

// MarshalText implements encoding.TextMarshaler.
func (k VerdictKind) MarshalText() ([]byte, error) { return marshalName(k, verdictNames[:]) }

// UnmarshalText implements encoding.TextUnmarshaler.
func (k *VerdictKind) UnmarshalText(text []byte) error {
	return unmarshalName(k, text, verdictNames[:])
}

// MarshalText implements encoding.TextMarshaler.
func (r Readiness) MarshalText() ([]byte, error) { return marshalName(r, readinessNames[:]) }

// UnmarshalText implements encoding.TextUnmarshaler.
func (r *Readiness) UnmarshalText(text []byte) error {
	return unmarshalName(r, text, readinessNames[:])
}
