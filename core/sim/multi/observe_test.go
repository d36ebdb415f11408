package multi

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/multi"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
)

// hostQuerier responds to queries like a local connection: it runs commands on the host
// and reads its files.
type hostQuerier struct{ *testHost }

func (a hostQuerier) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	if q.Language.ServedByAgent() {
		return mq.Response{}, nil
	}
	body, err := a.respond(ctx, q)
	if errors.Is(err, fs.ErrNotExist) {
		return mq.Response{}, &mq.NoResponseError{Query: q}
	}
	if err != nil {
		return mq.Response{}, &mq.QueryError{Query: q, Body: []byte(err.Error())}
	}
	return mq.Response{Body: body, At: a.now}, nil
}

func (a hostQuerier) respond(_ context.Context, q mq.Query) ([]byte, error) {
	argv, stdin := []string{"runmqsc", q.QueueManager}, q.Text+"\nend\n"
	switch q.Language {
	case mq.MQSC:
	case mq.CTL:
		args, err := classify.ControlArgs(q.Text)
		if err != nil {
			return nil, err
		}
		argv, stdin = args, ""
	case mq.File:
		return os.ReadFile(strings.Replace(q.Text, "/var/mqm/mqs.ini", a.root+"/var/mqm/mqs.ini", 1))
	case mq.LogDir:
		return listDir(q.Text)
	default:
		return nil, fs.ErrNotExist
	}
	r := a.run(stdin, argv...)
	if r.Code != 0 && r.Code != 10 {
		return nil, fmt.Errorf("exit code %d: %s%s", r.Code, r.Out, r.Err)
	}
	return r.Out, nil
}

func listDir(dir string) ([]byte, error) {
	entries, err := os.ReadDir(dir)
	var b strings.Builder
	for _, e := range entries {
		info, err := e.Info()
		if err != nil {
			return nil, err
		}
		fmt.Fprintf(&b, "%q %d %s mqm -rw-rw----\n", e.Name(), info.Size(), info.ModTime().Format(time.RFC3339Nano))
	}
	return []byte(b.String()), err
}

// The agent's observation of a host matches its log type, management, directory, status
// and oldest required extents.
func TestReadExtents(t *testing.T) {
	for flag, want := range map[string]multi.LogManagement{"-ll": multi.Manual, "-lla": multi.Automatic, "-lln": multi.Archiving} {
		m := newTestHost(t, Settings{})
		m.mustRun("crtmqm", flag, "-lf", "64", "-lp", "8", "QM1")
		m.mustRun("strmqm", "QM1")
		m.mqsc("DEFINE QLOCAL(Q)")
		m.put("Q", numberedMessages(0, 100)...)
		m.mustRun("rcdmqimg", "-m", "QM1", "-t", "all", "*")
		m.put("Q", numberedMessages(100, 150)...)
		observed, err := multi.ReadExtents(t.Context(), hostQuerier{m}, mq.Target{Name: "QM1", Platform: mq.Multiplatforms, Zone: "Europe/Berlin"})
		m.must(err)
		restart, media := m.oldestRequired()
		log := observed.Log
		if log.Type != multi.Linear || log.Management != want || log.Host != multi.HostRunning || log.NotRunningReason != "" ||
			log.Restart != restart || log.Media != media || log.Primary != 8 || log.Directory != path.Dir(filepath.ToSlash(m.extentPath("x"))) {
			t.Errorf("%s: %+v, want %s and %s", flag, log, restart, media)
		}
		for _, f := range observed.Inventory.Findings {
			if f.Severity == finding.Critical && (want == multi.Manual) {
				t.Errorf("%s: %s %s", flag, f.Code, f.Text)
			}
		}
		if len(observed.Inventory.Segments) < 4 {
			t.Errorf("%s: %d segments", flag, len(observed.Inventory.Segments))
		}
		m.mustRun("endmqm", "-i", "QM1")
		if observed, err = multi.ReadExtents(t.Context(), hostQuerier{m}, mq.Target{Name: "QM1", Platform: mq.Multiplatforms, Zone: "Europe/Berlin"}); err != nil || observed.Log.Host != multi.HostEnded {
			t.Errorf("ended: %v, %v", observed.Log.Host, err)
		}
	}
	circular := newRunningHost(t, extents.Circular)
	observed, err := multi.ReadExtents(t.Context(), hostQuerier{circular}, mq.Target{Name: "QM1", Platform: mq.Multiplatforms, Zone: "Europe/Berlin"})
	if err != nil || observed.Log.Type != multi.Circular || len(observed.Inventory.Segments) != 0 {
		t.Errorf("%+v, %v", observed.Log, err)
	}
}
