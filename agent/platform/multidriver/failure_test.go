package multidriver

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

const (
	linearIni    = "Log:\n LogType=LINEAR\n LogPath=/log/\n"
	linearStatus = "CURRLOG(S0000009.LOG) RECLOG(S0000005.LOG) LOGPATH(/log/active/)"
)

// faultyHost is a host with QM1, and also its log directory. One file operation fails.
type faultyHost struct {
	connect.FileSystem
	files          map[string]string
	status         string
	err            error
	calls, failing int
	changes        []string
}

func newFaultyHost() (*faultyHost, *writer) {
	h := &faultyHost{status: linearStatus, err: fs.ErrPermission, files: map[string]string{
		"/mqs.ini": "QueueManager:\n Name=QM1\n DataPath=/data\n", "/data/qm.ini": linearIni,
	}}
	host := connect.Host{Exec: h, Files: h, MQSIni: "/mqs.ini", Timeout: time.Minute, Now: time.Now}
	return h, newWriter(&session{host: host, isLocal: true, cache: newHostCache()})
}

func (h *faultyHost) fault(changes ...string) error {
	h.calls++
	if h.calls == h.failing {
		return h.err
	}
	h.changes = append(h.changes, changes...)
	return nil
}

func (h *faultyHost) Run(_ context.Context, argv []string, _ io.Reader) (connect.ExecResult, error) {
	if argv[0] == "runmqsc" {
		return runmqscResult("AMQ8705I: Display Queue Manager Status Details.\n QMNAME(QM1) " + h.status), nil
	}
	return connect.ExecResult{Stdout: []byte("QMNAME(QM1) STATUS(Running)\n")}, nil
}

func (h *faultyHost) ReadFile(_ context.Context, name string) ([]byte, error) {
	if text, exists := h.files[name]; exists {
		return append([]byte(nil), text...), h.fault()
	}
	return nil, fs.ErrNotExist
}

func (h *faultyHost) WriteFile(_ context.Context, name string, _ []byte) error { return h.fault(name) }
func (h *faultyHost) Checksum(context.Context, string, connect.Pace) (connect.Checksum, error) {
	return connect.Checksum{}, h.fault()
}
func (h *faultyHost) OpenDir(context.Context, string) (connect.Dir, error) { return h, h.fault() }
func (h *faultyHost) Verify(context.Context, string) error                 { return h.fault() }
func (h *faultyHost) Sync(context.Context) error                           { return h.fault("sync") }
func (h *faultyHost) Discard(context.Context, string) error                { return h.fault() }
func (*faultyHost) Close() error                                           { return nil }

func (h *faultyHost) Open(context.Context, string) (connect.Content, error) {
	return connect.Content{}, h.fault()
}

func (h *faultyHost) Names(context.Context) ([]string, error) {
	return []string{"R0000004.LOG", "S0000000.LOG", "S0000003.LOG", "S0000005.LOG", "S0000009.LOG"}, h.fault()
}

func (h *faultyHost) Restore(_ context.Context, name, sibling string, size int64, _ io.Reader) error {
	return h.fault(fmt.Sprint(name, " like ", sibling, " ", size))
}

func (h *faultyHost) Remove(_ context.Context, files ...connect.Removal) (int, error) {
	for i, f := range files {
		if err := h.fault(f.Segment.Name); err != nil {
			return i, err
		}
	}
	return len(files), nil
}

var third = connect.Removal{Segment: recovery.SegmentID{QueueManager: "QM1", Name: "S0000003.LOG"}, Fingerprint: "1"}

func TestEachFailedCallIsReported(t *testing.T) {
	ctx := t.Context()
	for n := 1; ; n++ {
		h, w := newFaultyHost()
		h.failing = n
		h.files["/log/mqhk.json"] = ""
		_, saveErr := w.Save(ctx, third.Segment, connect.Store{})
		_, _, removeErr := w.Remove(ctx, third)
		_, restoreErr := w.Restore(ctx, recovery.Copy{Segment: third.Segment, Bytes: 7}, connect.Store{}, nil)
		sidecar, readErr := reader{w.session}.Query(ctx, mq.Query{Language: mq.Sidecar, QueueManager: "QM1"})
		err := errors.Join(saveErr, removeErr, restoreErr, readErr, w.Sync(ctx), w.Discard(ctx, third.Segment, connect.Store{}), w.WriteSidecar(ctx, "QM1", nil))
		if (err == nil) != (h.calls < n) {
			t.Fatalf("call %d of %d: got %v", n, h.calls, err)
		}
		if err != nil {
			continue
		}
		if got := strings.Join(h.changes, ", "); got != "S0000003.LOG, S0000003.LOG like S0000005.LOG 7, sync, /log/mqhk.json" || sidecar.Body == nil {
			t.Errorf("changed %s; the empty sidecar is %#v", got, sidecar.Body)
		}
		return
	}
}

// An objection of either qm.ini or the status is enough.
func TestOneSourceRefuses(t *testing.T) {
	for _, test := range []struct {
		from, to   string
		canRestore bool
	}{
		{"LINEAR", "CIRCULAR", false},
		{"CURRLOG", "LOGTYPE(CIRCULAR) CURRLOG", false},
		{"CURRLOG", "LOGTYPE(REPLICATED) CURRLOG", true},
		{"LogType", "Other", true},
		{"LINEAR", "LINEAR\n LogManagement=Automatic", true},
		{"LINEAR", "LINEAR\n LogManagement=Archive", true},
		{"LINEAR", "LINEAR\n LogManagement=Perhaps", true},
		{"S0000009.LOG", "?", false},
		{"=/log/", "=/other/", false},
	} {
		h, w := newFaultyHost()
		h.status = strings.ReplaceAll(linearStatus, test.from, test.to)
		h.files["/data/qm.ini"] = strings.ReplaceAll(linearIni, test.from, test.to)
		removal := third
		removal.Segment.Name = "S9999999.LOG" // before extent 0, for which an unreadable name could be taken
		_, state, _ := w.Remove(t.Context(), removal)
		_, err := w.Restore(t.Context(), recovery.Copy{Segment: removal.Segment}, connect.Store{}, nil)
		if state != sdk.Failed || (err == nil) != test.canRestore {
			t.Errorf("%+v: the delete is %s, the restore returned %v", test, state, err)
		}
	}
}

func TestStatusChangesBetweenDeletes(t *testing.T) {
	for _, status := range []string{strings.ReplaceAll(linearStatus, "/log/", "/moved/"), strings.ReplaceAll(linearStatus, "9.LOG", "3.LOG")} {
		h, w := newFaultyHost()
		_, _, err := w.Remove(t.Context(), third)
		must(t, err)
		for _, h.status = range []string{status, "QMID(1)"} { // the second must not erase the first
			_, err := w.refreshStatus(t.Context(), "QM1")
			must(t, err)
		}
		if _, state, _ := w.Remove(t.Context(), third); state != sdk.Failed {
			t.Errorf("after %s: the delete is %s", status, state)
		}
	}
}

func TestBatchEndsAfterFirst(t *testing.T) {
	foreign := third
	foreign.Segment.QueueManager = "QM2"
	for _, test := range []struct {
		second connect.Removal
		err    error
		want   sdk.State
	}{
		{foreign, nil, sdk.Done}, {connect.Removal{Segment: third.Segment}, nil, sdk.Done},
		{third, connect.ErrFileInUse, sdk.Failed}, {third, connect.ErrNotSent, sdk.Failed},
		{third, io.ErrUnexpectedEOF, sdk.Unknown}, {third, context.DeadlineExceeded, sdk.Unknown},
	} {
		h, w := newFaultyHost()
		must(t, w.Discard(t.Context(), third.Segment, connect.Store{})) // opens the directory
		h.failing = h.calls + 2
		h.err = test.err
		if n, state, err := w.RemoveBatch(t.Context(), []connect.Removal{third, test.second}); len(n) != 1 || state != test.want || !errors.Is(err, test.err) {
			t.Errorf("%+v: got %d, %s, %v", test, len(n), state, err)
		}
	}
}

func TestSidecarLocation(t *testing.T) {
	for _, test := range []struct{ ini, status, want string }{{linearIni, "", "holds"}, {"", linearStatus, "holds"}, {"", "", ""}} {
		h, w := newFaultyHost()
		h.status = test.status
		h.files["/data/qm.ini"] = test.ini
		h.files["/log/mqhk.json"] = "holds"
		got, err := w.readSidecar(t.Context(), "QM1")
		writeErr := w.WriteSidecar(t.Context(), "QM1", nil)
		if string(got) != test.want || (err != nil) != (test.want == "") || (writeErr != nil) != (err != nil) {
			t.Errorf("%+v: got %q, %v, %v", test, got, err, writeErr)
		}
	}
}

func TestDifferentDirectoriesAreNotOneLog(t *testing.T) {
	a := filepath.Join(t.TempDir(), "active")
	b := filepath.Join(t.TempDir(), "active")
	must(t, errors.Join(os.Mkdir(a, 0o700), os.Mkdir(b, 0o700)))
	for _, isLocal := range []bool{false, true} {
		if (&session{isLocal: isLocal}).sameLog(a, b) {
			t.Errorf("local %t: they count as the same", isLocal)
		}
	}
}
