package wire

import (
	"bytes"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
)

func TestQueryAndCommandRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		query := anyValue[mq.Query]().Draw(t, "query")
		if diff := cmp.Diff(query, DecodeQuery(roundTrip(t, EncodeQuery(7, query)))); diff != "" {
			t.Fatal(diff)
		}
		command := anyValue[sdk.Command]().Draw(t, "command")
		if diff := cmp.Diff(command, DecodeCommand(roundTrip(t, EncodeCommand(command)))); diff != "" {
			t.Fatal(diff)
		}
	})
}

// roundTripResponse encodes a response or error under an arbitrary query ID, checks the
// size and order of the resulting parts, and decodes them.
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

// Bodies of sizes around PartSize must arrive unchanged. The byte 0x81 is not valid
// UTF-8.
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
