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

// simQuerier responds to the agent's queries with runmqsc and the files of a simManager
// (see qmgr_test.go).
type simQuerier struct{ *simManager }

func (q simQuerier) Query(_ context.Context, query mq.Query) (mq.Response, error) {
	response := mq.Response{At: q.now}
	var err error
	switch {
	case query.Language == mq.MQSC:
		out, code := Options{}.Run(q.Context(), q.manager, "QM1", []byte(query.Text+"\nend\n"))
		if response.Body = out; code != ExitOK {
			return mq.Response{}, &mq.QueryError{Query: query, Body: out}
		}
		return response, nil
	case query.Language == mq.CTL && strings.HasPrefix(query.Text, "dspmq "):
		response.Body = []byte("QMNAME(QM1)                                               STATUS(Running)\n    INSTANCE(h1) MODE(Active)\n")
		return response, nil
	case query.Language == mq.File && query.Text == "/var/mqm/mqs.ini":
		response.Body = []byte("QueueManager:\n   Name=QM1\n   Prefix=" + q.root + "/var/mqm\n   Directory=QM1\n   InstallationName=Installation1\n")
		return response, nil
	case query.Language == mq.File:
		if response.Body, err = os.ReadFile(query.Text); err == nil {
			return response, nil
		}
	case query.Language == mq.LogDir:
		if response.Body, err = listDir(query.Text); err == nil {
			return response, nil
		}
	case query.Language.ServedByAgent():
		return response, nil
	}
	return mq.Response{}, &mq.NoResponseError{Query: query}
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

// From the simulated runmqsc replies, the agent reads the right log type, log management
// and oldest extents required for restart (RECLOG) and media recovery (MEDIALOG). It
// reports no findings and would delete only extents older than both.
func TestReadExtents(t *testing.T) {
	for _, release := range []string{"9.1.0.0", "9.4.2.0"} {
		sim := newSimManager(t, release, linearLog(extents.Manual))
		sim.mustRun("DEFINE QLOCAL(A)")
		sim.advanceLog("A", 4)
		_, err := sim.manager.Image(t.Context(), qmgr.Selection{Type: "all", Name: "*"})
		sim.must(err)
		sim.must(sim.manager.Checkpoint(t.Context()))
		observed, err := multi.ReadExtents(t.Context(), simQuerier{sim}, mq.Target{Name: "QM1", Platform: mq.Multiplatforms})
		sim.must(err)
		status := sim.manager.Status()
		if log := observed.Log; log.Type != multi.Linear || log.Management != multi.Manual || log.Current != status.CurrLog || log.Restart != status.RecLog || log.Media != status.MediaLog {
			t.Errorf("%s: observed log %+v does not match status %+v", release, log, status)
		}
		for _, finding := range observed.Inventory.Findings {
			t.Errorf("%s: unexpected finding %s: %s", release, finding.Code, finding.Text)
		}
		decision := recovery.Decide([]recovery.Inventory{observed.Inventory}, recovery.RetentionRule{Strategy: recovery.Conservative, Unsaved: recovery.DeleteUnsaved}).Managers[0]
		deleted := 0
		for i, segment := range decision.Inventory.Segments {
			if decision.Verdicts[i].Kind.Deletes() {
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
