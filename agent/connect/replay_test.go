package connect

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/transcript"
)

// A transcript older than the maximum age, or of unknown age, cannot be read.
func TestWithMaxAge(t *testing.T) {
	for name, test := range map[string]struct {
		written time.Time
		want    error
	}{
		"an hour old": {time.Now().Add(-time.Hour), nil},
		"a week old":  {time.Now().AddDate(0, 0, -7), ErrStaleTranscript},
		"unknown age": {time.Time{}, ErrStaleTranscript},
	} {
		dialer := WithMaxAge(Replay(new(transcript.Transcript)), test.written, 26*time.Hour)
		if _, err := dialer.Reader(t.Context()); !errors.Is(err, test.want) {
			t.Errorf("%s: %v, want %v", name, err, test.want)
		}
	}
}

// A transcript cannot be opened for writing even in apply mode. The gate also rejects a
// target that has no connection.
func TestTranscriptHasNoWriter(t *testing.T) {
	parsed, err := transcript.Parse("t", strings.NewReader(">>> QMGR QM1 ibmi\n"), nil)
	if err != nil {
		t.Fatal(err)
	}
	gate := NewGate(Apply, map[string]Dialer{"QM1": Replay(parsed)})
	if _, err := gate.Writer(t.Context(), mq.Target{Name: "QM1"}, nil); !errors.Is(err, ErrReadOnly) {
		t.Errorf("error %v, want ErrReadOnly", err)
	}
	if _, err := gate.Reader(t.Context(), mq.Target{Name: "QM2"}); err == nil || !strings.Contains(err.Error(), "QM2") {
		t.Errorf("error %v, want one that names QM2", err)
	}
}
