package store

import (
	"errors"
	"syscall"
)

// Cause is what the errors about several copies have in common, so that output can list them
// as one. It is comparable.
type Cause struct {
	Store string
	Kind  error         // one of errorKinds; nil for any other error
	Errno syscall.Errno // zero unless the operating system reported the error
}

// errorKinds has an error before those that it wraps.
var errorKinds = []error{ErrAltered, ErrUnauthenticated, ErrUntrusted, ErrNoKey, errSchema, ErrBadManifest, ErrDamaged, ErrOffline, ErrNotFound, ErrMissing}

// CauseOf returns the cause of an error of the named store, or the zero Cause if err is nil.
func CauseOf(storeName string, err error) Cause {
	if err == nil {
		return Cause{}
	}
	cause := Cause{Store: storeName}
	cause.Errno, _ = errors.AsType[syscall.Errno](err)
	for _, kind := range errorKinds {
		if errors.Is(err, kind) {
			cause.Kind = kind
			break
		}
	}
	return cause
}
