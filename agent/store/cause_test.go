package store

import (
	"errors"
	"fmt"
	"io/fs"
	"syscall"
	"testing"
)

func TestCauseIgnoresOnlyTheSegment(t *testing.T) {
	causes := func(storeName, segment string) (list []Cause) {
		for _, err := range []error{ErrDamaged, ErrAltered, ErrUnauthenticated, syscall.ENOSPC, syscall.EIO, errors.New(segment)} {
			list = append(list, CauseOf(storeName, fmt.Errorf("reading %s: %w", segment, &fs.PathError{Path: segment, Err: err})))
		}
		return list
	}
	seen := map[Cause]bool{CauseOf("vault", nil): true}
	for _, storeName := range []string{"vault", "other"} {
		next := causes(storeName, "S0000002.LOG")
		for i, cause := range causes(storeName, "S0000001.LOG") {
			if seen[cause] || cause != next[i] {
				t.Errorf("%+v is also the cause of another error, or is not that of the next segment, %+v", cause, next[i])
			}
			seen[cause] = true
		}
	}
}
