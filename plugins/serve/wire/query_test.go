package wire

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins"
)

func TestQueryAndCommandRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		query := anyValue[mq.Query]().Draw(t, "query")
		if diff := cmp.Diff(query, DecodeQuery(roundTrip(t, EncodeQuery(7, query)))); diff != "" {
			t.Fatal(diff)
		}
		command := anyValue[plugins.Command]().Draw(t, "command")
		if diff := cmp.Diff(command, DecodeCommand(roundTrip(t, EncodeCommand(command)))); diff != "" {
			t.Fatal(diff)
		}
	})
}

// roundTripResponse encodes a response, checks its parts and decodes it.
func roundTripResponse(t *testing.T, response mq.Response, err error) (mq.Response, error) {
	t.Helper()
	var body []byte
	parts := EncodeResponse(7, response, err)
	for i, message := range parts {
		part := roundTrip(t, message).GetResponse()
		body = append(body, part.GetBody()...)
		if len(part.GetBody()) > PartSize || part.GetId() != 7 || part.GetLast() != (i == len(parts)-1) {
			t.Fatalf("part %d of %d: %d bytes, id %d, last %t", i, len(parts), len(part.GetBody()), part.GetId(), part.GetLast())
		}
		if part.GetLast() {
			return DecodeResponse(part, body)
		}
	}
	t.Fatal("no last part")
	return mq.Response{}, nil
}

func TestResponseRoundTrip(t *testing.T) {
	at := time.Date(2026, 5, 28, 2, 0, 0, 5, time.FixedZone("", 7200))
	for _, size := range []int{0, 1, PartSize - 1, PartSize, PartSize + 1, 5 * PartSize} {
		want := mq.Response{Body: bytes.Repeat([]byte{0x81}, size), At: at}
		got, err := roundTripResponse(t, want, nil)
		if err != nil || !bytes.Equal(want.Body, got.Body) || !cmp.Equal(want.At, got.At, wireEqual) {
			t.Errorf("%d bytes: came back as %d bytes, %s, %v", size, len(got.Body), got.At, err)
		}
	}
}

func TestErrorRoundTrip(t *testing.T) {
	query := mq.Query{Language: mq.MQSC, QueueManager: "QM1", Text: "DISPLAY LOG"}
	long := bytes.Repeat([]byte("AMQ8118E: no such queue manager.\n"), 3*PartSize/32)
	for _, want := range []error{
		&mq.NoResponseError{Query: query},
		&mq.RefusedError{Query: query, Reason: "a release"},
		&mq.QueryError{Query: query, Body: long},
		&mq.TimeoutError{Query: query, After: time.Second},
		context.Canceled,
		context.DeadlineExceeded,
	} {
		if _, got := roundTripResponse(t, mq.Response{}, want); !cmp.Equal(want, got, cmp.Comparer(errors.Is)) && !cmp.Equal(want, got, cmp.Comparer(bytes.Equal)) {
			t.Errorf("%T: got %#v", want, got)
		}
		wrapped := fmt.Errorf("looking at QM1: %w", want)
		_, got := roundTripResponse(t, mq.Response{}, wrapped)
		if got.Error() != wrapped.Error() || !cmp.Equal(errors.Unwrap(got), want, cmp.Comparer(errors.Is)) && !cmp.Equal(errors.Unwrap(got), want, cmp.Comparer(bytes.Equal)) {
			t.Errorf("wrapped %T: got %#v", want, got)
		}
	}
}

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
