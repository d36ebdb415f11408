package wire

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/core/mq"
)

// Query errors and context errors must keep their type and fields when they are encoded
// and decoded. That also holds if they are wrapped, or if their body is longer than
// PartSize and is therefore sent in several parts.
func TestErrorRoundTrip(t *testing.T) {
	query := mq.Query{Language: mq.MQSC, QueueManager: "QM1", Text: "DISPLAY LOG"}
	long := bytes.Repeat([]byte("AMQ8118E: no such queue manager.\n"), 3*PartSize/32) // about three parts long
	// A context error must be the identical value. A query error must have equal fields.
	sameError := func(a, b error) bool {
		return cmp.Equal(a, b, cmp.Comparer(errors.Is)) || cmp.Equal(a, b, cmp.Comparer(bytes.Equal))
	}
	for _, want := range []error{
		&mq.NoResponseError{Query: query},
		&mq.NoResponseError{Query: query, Needs: mq.NeedsZOSMF},
		&mq.RefusedError{Query: query, Reason: "a release"},
		&mq.QueryError{Query: query, Body: long},
		&mq.TimeoutError{Query: query, After: time.Second},
		context.Canceled,
		context.DeadlineExceeded,
	} {
		if _, got := roundTripResponse(t, mq.Response{}, want); !sameError(want, got) {
			t.Errorf("%T: got %#v", want, got)
		}
		wrapped := fmt.Errorf("looking at QM1: %w", want)
		_, got := roundTripResponse(t, mq.Response{}, wrapped)
		if got.Error() != wrapped.Error() || !sameError(errors.Unwrap(got), want) {
			t.Errorf("wrapped %T: got %#v", want, got)
		}
	}
}

// An error of any other type arrives as an *Error with the same text and panic flag.
func TestUnknownErrorKeepsText(t *testing.T) {
	_, got := roundTripResponse(t, mq.Response{}, errors.New("disk on fire"))
	var remote *Error
	if !errors.As(got, &remote) || remote.Text != "disk on fire" || remote.Cause != nil || remote.Panic {
		t.Errorf("got %#v", got)
	}
	decoded := DecodeError(EncodeError(&Error{Text: "index out of range", Panic: true}), nil)
	if !errors.As(decoded, &remote) || !remote.Panic {
		t.Errorf("a panic came back as %#v", decoded)
	}
}
