package runmqsc

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/multi"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/sim/multi/qmgr"
)

// simQuerier responds to the agent's queries with runmqsc and the files of a simManager.
type simQuerier struct{ *simManager }

func (a simQuerier) Query(_ context.Context, q mq.Query) (mq.Response, error) {
	response := mq.Response{At: a.now}
	var err error
	switch {
	case q.Language == mq.MQSC:
		out, code := Options{}.Run(a.Context(), a.m, "QM1", []byte(q.Text+"\nend\n"))
		if response.Body = out; code != ExitOK {
			return mq.Response{}, &mq.QueryError{Query: q, Body: out}
		}
		return response, nil
	case q.Language == mq.CTL && strings.HasPrefix(q.Text, "dspmq "):
		response.Body = []byte("QMNAME(QM1)                                               STATUS(Running)\n    INSTANCE(h1) MODE(Active)\n")
		return response, nil
	case q.Language == mq.File && q.Text == "/var/mqm/mqs.ini":
		response.Body = []byte("QueueManager:\n   Name=QM1\n   Prefix=" + a.root + "/var/mqm\n   Directory=QM1\n   InstallationName=Installation1\n")
		return response, nil
	case q.Language == mq.File:
		if response.Body, err = os.ReadFile(q.Text); err == nil {
			return response, nil
		}
	case q.Language == mq.LogDir:
		if response.Body, err = listDir(q.Text); err == nil {
			return response, nil
		}
	case q.Language.ServedByAgent():
		return response, nil
	}
	return mq.Response{}, &mq.NoResponseError{Query: q}
}

// listDir lists a directory as if its files belonged to mqm.
func listDir(dir string) ([]byte, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	var b strings.Builder
	for _, e := range entries {
		info, err := e.Info()
		if err != nil {
			return nil, err
		}
		mode := "-rw-rw----"
		if e.IsDir() {
			mode = "drwxrws---"
		}
		fmt.Fprintf(&b, "%s %d %s mqm:mqm %s\n", e.Name(), info.Size(), info.ModTime().UTC().Format(time.RFC3339Nano), mode)
	}
	return []byte(b.String()), nil
}

// The agent reads the right log type, management and recovery points from the replies,
// reports no findings, and deletes only extents older than both points.
func TestReadExtents(t *testing.T) {
	for _, release := range []string{"9.1.0.0", "9.4.2.0"} {
		s := newSimManager(t, release, linear(extents.Manual))
		s.mustRun("DEFINE QLOCAL(A)")
		s.fill("A", 4)
		_, err := s.m.Image(t.Context(), qmgr.Selection{Type: "all", Name: "*"})
		s.must(err)
		s.must(s.m.Checkpoint(t.Context()))
		observed, err := multi.ReadExtents(t.Context(), simQuerier{s}, mq.Target{Name: "QM1", Platform: mq.Multiplatforms})
		s.must(err)
		status := s.m.Status()
		if log := observed.Log; log.Type != multi.Linear || log.Management != multi.Manual || log.Current != status.CurrLog || log.Restart != status.RecLog || log.Media != status.MediaLog {
			t.Errorf("%s: %+v", release, log)
		}
		for _, finding := range observed.Inventory.Findings {
			t.Errorf("%s: %s: %s", release, finding.Code, finding.Text)
		}
		manager := recovery.Decide([]recovery.Inventory{observed.Inventory}, recovery.RetentionRule{Strategy: recovery.Conservative, Unsaved: recovery.DeleteUnsaved}).Managers[0]
		deleted := 0
		for i, segment := range manager.Inventory.Segments {
			if manager.Verdicts[i].Kind.Deletes() {
				deleted++
				if segment.ID.Name >= min(status.RecLog, status.MediaLog) {
					t.Errorf("%s: required extent %s would be deleted", release, segment.ID.Name)
				}
			}
		}
		if deleted < 3 {
			t.Errorf("%s: only %d extents would be deleted; current %s, restart %s, media %s", release, deleted, status.CurrLog, status.RecLog, status.MediaLog)
		}
	}
}
