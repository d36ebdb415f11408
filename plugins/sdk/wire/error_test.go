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

// roundTripResponse encodes a response or error, checks the size and order of the parts,
// and decodes them.
func roundTripResponse(t *testing.T, response mq.Response, err error) (mq.Response, error) {
	t.Helper()
	var body []byte
	parts := EncodeResponse(7, response, err)
	for i, message := range parts {
		part := message.GetResponse()
		body = append(body, part.GetBody()...)
		if len(part.GetBody()) > PartSize || part.GetId() != 7 || part.GetLast() != (i == len(parts)-1) {
			t.Fatalf("part %d of %d: %d bytes, id %d, last %t", i, len(parts), len(part.GetBody()), part.GetId(), part.GetLast())
		}
	}
	return DecodeResponse(parts[len(parts)-1].GetResponse(), body)
}

// Bodies of sizes around PartSize arrive unchanged. The byte 0x81 is not valid UTF-8.
func TestResponseRoundTrip(t *testing.T) {
	at := time.Date(2026, 5, 28, 2, 0, 0, 5, time.UTC)
	for _, size := range []int{0, 1, PartSize - 1, PartSize, PartSize + 1, 5 * PartSize} {
		want := mq.Response{Body: bytes.Repeat([]byte{0x81}, size), At: at}
		got, err := roundTripResponse(t, want, nil)
		if err != nil || !bytes.Equal(want.Body, got.Body) || !got.At.Equal(at) {
			t.Errorf("%d bytes: came back as %d bytes, %s, %v", size, len(got.Body), got.At, err)
		}
	}
}
