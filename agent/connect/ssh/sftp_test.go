package ssh

import (
	"bytes"
	"errors"
	"io"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
)

func TestSFTPNamesAreLimited(t *testing.T) {
	const typeData, typeName = 103, 104
	for kind, want := range map[byte]error{typeData: io.EOF, typeName: connect.ErrOutputTooLong} {
		packet := []byte{0, 0, 0, 9, kind, 0, 0, 0, 1, 0, 0, 0, 100}
		packets := bytes.Repeat(packet, connect.MaxEntries/100+1)
		if err := copyPackets(t.Context(), io.Discard, bytes.NewReader(packets)); !errors.Is(err, want) {
			t.Errorf("type %d: got %v, want %v", kind, err, want)
		}
	}
}
