package cliutil

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/mqhk/mqhk/internal/progress"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(b []byte) (int, error) { return f(b) }

// An operation finishes while the terminal accepts no output, and no log line is lost or
// reordered. If the terminal fails instead, stop still returns.
func TestProgressWithStoppedTerminal(t *testing.T) {
	for _, writeErr := range []error{nil, errors.New("hangup")} {
		var out bytes.Buffer
		blocked, resume := make(chan struct{}), make(chan struct{})
		block := sync.OnceFunc(func() { close(blocked); testrun.Receive(t, resume) })
		bars := &progressBars{out: writerFunc(func(b []byte) (int, error) {
			block()
			out.Write(b)
			return len(b), writeErr
		})}
		show := progress.Func(bars.show)
		show.Start("never finished\x1b]", 10, progress.Bytes)
		testrun.Receive(t, blocked)
		for i := range 20 {
			meter := show.Start("archiving", 10, progress.Bytes)
			meter.Add(10)
			fmt.Fprintf(bars, "line %d\n", i)
			meter.Finish()
		}
		close(resume)
		bars.stop()
		rest := out.String()
		if strings.Contains(rest, "\x1b]") {
			t.Errorf("the label was not escaped: %q", rest)
		}
		for i := range 20 {
			var found bool
			if _, rest, found = strings.Cut(rest, fmt.Sprintf("line %d\n", i)); !found {
				t.Fatalf("line %d is missing or out of order: %q", i, &out)
			}
		}
	}
}

func TestFormatWait(t *testing.T) {
	meter := progress.Func(func(*progress.Meter) {}).Wait("QSG1", "BACKUP CFSTRUCT(APP1) CMDSCOPE(QMBK)", time.Hour)
	for width, want := range map[int]string{
		79: "QSG1: waiting for BACKUP CFSTRUCT(APP1) CMDSCOPE(QMBK): 12s (max 1h)",
		45: "QSG1: waiting for BACKUP CFS...: 12s (max 1h)",
	} {
		if got := formatWait(meter, 12500*time.Millisecond, width); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestFormatProgress(t *testing.T) {
	for _, test := range []struct {
		meter *progress.Meter
		done  int64
		want  string
	}{
		{&progress.Meter{Total: 1 << 30}, 0, "0 B / 1.0 GiB - ETA -"},
		{&progress.Meter{Total: 1 << 30}, 100 << 20, "100.0 MiB / 1.0 GiB 10.0 MiB/s ETA 1m32s"},
		{&progress.Meter{Total: 1 << 40}, 10, "10 B / 1.0 TiB 1 B/s ETA 999h0m0s"},
		{&progress.Meter{Total: int64(24 * time.Hour), Unit: progress.Nanoseconds}, int64(6 * time.Hour), "6.0h / 24.0h 0.6h/s ETA 30s"},
	} {
		if got := strings.Join(strings.Fields(formatProgress(test.meter, test.done, 10*time.Second)), " "); got != test.want {
			t.Errorf("got %q, want %q", got, test.want)
		}
	}
}
