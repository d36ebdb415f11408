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

// asked answers questions as connection local does: commands by the host, files
// as they are.
type asked struct{ *machine }

func (a asked) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	if q.Language.ServedByAgent() {
		return mq.Response{}, nil
	}
	body, err := a.answer(ctx, q)
	if errors.Is(err, fs.ErrNotExist) {
		return mq.Response{}, &mq.NoResponseError{Query: q}
	}
	if err != nil {
		return mq.Response{}, &mq.QueryError{Query: q, Body: []byte(err.Error())}
	}
	return mq.Response{Body: body, At: a.now}, nil
}

func (a asked) answer(_ context.Context, q mq.Query) ([]byte, error) {
	argv, stdin := []string{"runmqsc", q.QueueManager}, q.Text+"\nend\n"
	switch q.Language {
	case mq.MQSC:
	case mq.CTL:
		words, err := classify.ControlArgs(q.Text)
		if err != nil {
			return nil, err
		}
		argv, stdin = words, ""
	case mq.File:
		return os.ReadFile(strings.Replace(q.Text, "/var/mqm/mqs.ini", a.root+"/var/mqm/mqs.ini", 1))
	case mq.LogDir:
		return listing(q.Text)
	default:
		return nil, fs.ErrNotExist
	}
	r := a.run(stdin, argv...)
	if r.Code != 0 && r.Code != 10 {
		return nil, fmt.Errorf("exit code %d: %s%s", r.Code, r.Out, r.Err)
	}
	return r.Out, nil
}

func listing(folder string) ([]byte, error) {
	entries, err := os.ReadDir(folder)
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

// What package observe reads from a host by its commands and files is what the
// host has: type, management, where the log is, whether it runs, and the marks.
func TestReadExtents(t *testing.T) {
	for flag, want := range map[string]multi.LogManagement{"-ll": multi.Manual, "-lla": multi.Automatic, "-lln": multi.Archiving} {
		m := newMachine(t, Settings{})
		m.well("crtmqm", flag, "-lf", "64", "-lp", "8", "QM1")
		m.well("strmqm", "QM1")
		m.mqsc("DEFINE QLOCAL(Q)")
		m.put("Q", numbered(0, 100)...)
		m.well("rcdmqimg", "-m", "QM1", "-t", "all", "*")
		m.put("Q", numbered(100, 150)...)
		facts, err := multi.ReadExtents(t.Context(), asked{m}, mq.Target{Name: "QM1", Platform: mq.Multiplatforms, Zone: "Europe/Berlin"})
		m.must(err)
		restart, media := m.marks()
		log := facts.Log
		if log.Type != multi.Linear || log.Management != want || log.Host != multi.HostRunning || log.NotRunningReason != "" ||
			log.Restart != restart || log.Media != media || log.Primary != 8 || log.Directory != path.Dir(filepath.ToSlash(m.extent("x"))) {
			t.Errorf("%s: %+v, wanted %s and %s", flag, log, restart, media)
		}
		for _, f := range facts.Inventory.Findings {
			if f.Severity == finding.Critical && (want == multi.Manual) {
				t.Errorf("%s: %s %s", flag, f.Code, f.Text)
			}
		}
		if len(facts.Inventory.Segments) < 4 {
			t.Errorf("%s: %d segments", flag, len(facts.Inventory.Segments))
		}
		m.well("endmqm", "-i", "QM1")
		if facts, err = multi.ReadExtents(t.Context(), asked{m}, mq.Target{Name: "QM1", Platform: mq.Multiplatforms, Zone: "Europe/Berlin"}); err != nil || facts.Log.Host != multi.HostEnded {
			t.Errorf("ended: %v, %v", facts.Log.Host, err)
		}
	}
	circular := ready(t, extents.Circular)
	facts, err := multi.ReadExtents(t.Context(), asked{circular}, mq.Target{Name: "QM1", Platform: mq.Multiplatforms, Zone: "Europe/Berlin"})
	if err != nil || facts.Log.Type != multi.Circular || len(facts.Inventory.Segments) != 0 {
		t.Errorf("%+v, %v", facts.Log, err)
	}
}
