package local

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/connect/shellfs"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/testutil/hosttools"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// errorLogHost is a dialer and its reader. It reads files through a shell, and counts their bytes.
type errorLogHost struct {
	shellfs.Shell
	t        *testing.T
	dir      string
	cache    connect.Cache
	received int
	records  int
	// sendsAll is set for a host that has no tool for SHA-256, and so cannot compare a file with the cache.
	sendsAll bool
}

func newErrorLogHost(t *testing.T, prefix ...string) *errorLogHost {
	cache := connect.Cache{StateDir: t.TempDir(), Log: slog.New(slog.DiscardHandler)}
	return &errorLogHost{Shell: New(Settings{Prefix: prefix}), t: t, dir: t.TempDir(), cache: cache}
}

func (h *errorLogHost) Reader(context.Context) (connect.Reader, error) { return h, nil }
func (*errorLogHost) Writer(context.Context) (connect.Writer, error)   { return nil, connect.ErrReadOnly }
func (*errorLogHost) Close() error                                     { return nil }

func (h *errorLogHost) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	body, err := shellfs.New(h).ReadFile(connect.ExpectResponse(ctx, q), q.Text)
	return mq.Response{Body: body}, err
}

func (h *errorLogHost) Run(ctx context.Context, argv []string, stdin io.Reader) (connect.ExecResult, error) {
	result, err := h.Shell.Run(ctx, argv, stdin)
	h.received += len(result.Stdout)
	return result, err
}

func (h *errorLogHost) path(number int) string {
	return filepath.Join(h.dir, fmt.Sprintf("AMQERR%02d.LOG", number))
}

// write adds about size bytes to the newest file.
func (h *errorLogHost) write(size int) {
	var text []byte
	for ; len(text) < size; h.records++ {
		text = fmt.Appendf(text, "AMQ9002I: Channel %d is starting.\n", h.records)
	}
	f, err := os.OpenFile(h.path(1), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	must(h.t, err)
	_, err = f.Write(text)
	must(h.t, errors.Join(err, f.Close()))
}

// check reads a file, of which about transferred bytes must cross the connection.
func (h *errorLogHost) check(situation string, number, transferred int) {
	h.t.Helper()
	gate := connect.NewGate(connect.Plan, map[string]connect.Dialer{"QM1": h}).WithCache(h.cache)
	reader, err := gate.Reader(h.t.Context(), mq.Target{Name: "QM1"})
	must(h.t, err)
	defer reader.Close()
	h.received = 0
	response, err := reader.Query(h.t.Context(), mq.Query{Language: mq.File, Text: h.path(number)})
	must(h.t, err)
	want, err := os.ReadFile(h.path(number))
	must(h.t, err)
	if omitted, content := mq.CutOmitted(response.Body); !bytes.Equal(content, want[omitted:]) || (omitted > 0) != (len(want) > connect.MaxOutput) {
		h.t.Errorf("%s: %d bytes after %d that were omitted differ from the file", situation, len(content), omitted)
	}
	if h.sendsAll {
		transferred = len(want)
	}
	if h.received < transferred || h.received > transferred+3*connect.PartBlock {
		h.t.Errorf("%s: %d bytes were transferred, want about %d", situation, h.received, transferred)
	}
}

func TestErrorLogIsTransferredOnce(t *testing.T) {
	testrun.Linux(t)
	for _, kind := range []string{"gnu", hosttools.AIX, hosttools.BusyBox, hosttools.POSIX} {
		t.Run(kind, func(t *testing.T) {
			prefix := []string{"env"}
			if kind != "gnu" {
				prefix = append(prefix, "PATH="+hosttools.Dir(t, kind))
			}
			h := newErrorLogHost(t, prefix...)
			h.sendsAll = kind == hosttools.POSIX
			testErrorLogIsTransferredOnce(h)
		})
	}
}

func testErrorLogIsTransferredOnce(h *errorLogHost) {
	const size, growth = 200_000, 30_000
	t := h.t
	h.write(size)
	h.cache.IsReadOnly = true
	h.check("with a read-only cache", 1, size)
	if files, err := os.ReadDir(h.cache.StateDir); len(files) > 0 || err != nil {
		t.Errorf("a read-only cache has %v, %v", files, err)
	}
	h.cache.IsReadOnly = false
	h.check("at first", 1, size)
	h.check("unchanged", 1, 0)
	h.write(growth)
	h.check("after growth", 1, growth)
	h.check("unchanged after growth", 1, 0)

	h.write(growth)
	must(t, os.Rename(h.path(1), h.path(2)))
	h.write(2 * size)
	h.check("the new file after a rotation", 1, 2*size)
	h.check("the old file after a rotation", 2, growth)

	must(t, errors.Join(os.Rename(h.path(2), h.path(3)), os.Rename(h.path(1), h.path(2))))
	h.write(size)
	h.check("the new file after a second rotation", 1, size)
	h.check("the old file after a second rotation", 2, 0)
	h.check("the oldest file after a second rotation", 3, 0)

	content, err := os.ReadFile(h.path(1))
	must(t, err)
	content[size/2] ^= 1
	must(t, os.WriteFile(h.path(1), content, 0o600))
	h.check("after a change in the middle", 1, size)

	files, err := filepath.Glob(filepath.Join(h.cache.StateDir, "*", "*"))
	must(t, err)
	for _, file := range files {
		must(t, os.Truncate(file, 1000))
	}
	h.check("with a damaged cache", 1, size)
	h.check("with a repaired cache", 1, 0)

	must(t, os.Truncate(h.path(1), 0))
	h.check("emptied", 1, 0)
}

func TestEndOfLargeErrorLogIsTransferredOnce(t *testing.T) {
	testrun.Linux(t)
	testrun.Integration(t)
	h := newErrorLogHost(t, "env")
	h.write(1)
	must(t, os.Truncate(h.path(1), connect.MaxOutput+1000))
	h.check("at first", 1, connect.ErrorLogEnd)
	const growth = 3 << 20
	h.write(growth)
	h.check("after growth", 1, growth)
	h.check("unchanged", 1, 0)
}
