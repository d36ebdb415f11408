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
	"github.com/mqhk/mqhk/core/sim/multi/runmqsc"
)

// hostQuerier responds to queries like a local connection: it runs commands on the host
// and reads its files.
type hostQuerier struct{ *testHost }

func (q hostQuerier) Query(ctx context.Context, query mq.Query) (mq.Response, error) {
	if query.Language.ServedByAgent() {
		return mq.Response{}, nil
	}
	body, err := q.respond(ctx, query)
	if errors.Is(err, fs.ErrNotExist) {
		return mq.Response{}, &mq.NoResponseError{Query: query}
	}
	if err != nil {
		return mq.Response{}, &mq.QueryError{Query: query, Body: []byte(err.Error())}
	}
	return mq.Response{Body: body, At: q.now}, nil
}

func (q hostQuerier) respond(_ context.Context, query mq.Query) ([]byte, error) {
	argv, stdin := []string{"runmqsc", query.QueueManager}, query.Text+"\nend\n"
	switch query.Language {
	case mq.MQSC:
	case mq.CTL:
		args, err := classify.ControlArgs(query.Text)
		if err != nil {
			return nil, err
		}
		argv, stdin = args, ""
	case mq.File:
		return os.ReadFile(strings.Replace(query.Text, "/var/mqm/mqs.ini", q.root+"/var/mqm/mqs.ini", 1))
	case mq.LogDir:
		return listDir(query.Text)
	default:
		return nil, fs.ErrNotExist
	}
	result := q.run(stdin, argv...)
	// ExitSomeFailed means that runmqsc ran but an MQSC command failed, which is a valid response.
	if result.Code != 0 && result.Code != runmqsc.ExitSomeFailed {
		return nil, fmt.Errorf("exit code %d: %s%s", result.Code, result.Out, result.Err)
	}
	return result.Out, nil
}

// listDir returns a directory listing in the format of an mq.LogDir response.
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

// When the agent observes a simulated host, it reports the queue manager's actual log
// type, log management, log directory, status and oldest required extents. In this file,
// multi is the agent's observer package, not the package under test.
func TestReadExtents(t *testing.T) {
	// The flags of crtmqm select a linear log with manual, automatic or archive log
	// management.
	for flag, want := range map[string]multi.LogManagement{"-ll": multi.Manual, "-lla": multi.Automatic, "-lln": multi.Archiving} {
		host := newTestHost(t, Settings{})
		host.mustRun("crtmqm", flag, "-lf", "64", "-lp", "8", "QM1")
		host.mustRun("strmqm", "QM1")
		host.mqsc("DEFINE QLOCAL(Q)")
		host.put("Q", numberedMessages(0, 100)...)
		host.mustRun("rcdmqimg", "-m", "QM1", "-t", "all", "*")
		host.put("Q", numberedMessages(100, 150)...)
		observed, err := multi.ReadExtents(t.Context(), hostQuerier{host}, mq.Target{Name: "QM1", Platform: mq.Multiplatforms, Zone: "Europe/Berlin"})
		host.must(err)
		restart, media := host.oldestRequired()
		log := observed.Log
		if log.Type != multi.Linear || log.Management != want || log.Host != multi.HostRunning || log.NotRunningReason != "" ||
			log.Restart != restart || log.Media != media || log.Primary != 8 || log.Directory != path.Dir(filepath.ToSlash(host.extentPath("x"))) {
			t.Errorf("%s: observed log %+v, want a running linear log with restart extent %s and media extent %s", flag, log, restart, media)
		}
		for _, f := range observed.Inventory.Findings {
			if f.Severity == finding.Critical && (want == multi.Manual) {
				t.Errorf("%s: unexpected finding %s: %s", flag, f.Code, f.Text)
			}
		}
		if len(observed.Inventory.Segments) < 4 {
			t.Errorf("%s: observed %d segments, want at least 4", flag, len(observed.Inventory.Segments))
		}
		host.mustRun("endmqm", "-i", "QM1")
		if observed, err = multi.ReadExtents(t.Context(), hostQuerier{host}, mq.Target{Name: "QM1", Platform: mq.Multiplatforms, Zone: "Europe/Berlin"}); err != nil || observed.Log.Host != multi.HostEnded {
			t.Errorf("after endmqm: observed status %v, error %v; want HostEnded", observed.Log.Host, err)
		}
	}
	circular := newRunningHost(t, extents.Circular)
	observed, err := multi.ReadExtents(t.Context(), hostQuerier{circular}, mq.Target{Name: "QM1", Platform: mq.Multiplatforms, Zone: "Europe/Berlin"})
	if err != nil || observed.Log.Type != multi.Circular || len(observed.Inventory.Segments) != 0 {
		t.Errorf("observed log %+v, error %v; want a circular log without segments", observed.Log, err)
	}
}
