package run

import (
	"context"
	"io"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/connect/simconn"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/platform/ibmidriver"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// cutTransport loses the response to one command, and all later commands.
type cutTransport struct {
	connect.CLTransport
	command string // DLTF is not even run
	onCut   func()
	isCut   bool
}

func (c *cutTransport) OpenCLJob(ctx context.Context) (connect.CLJob, error) {
	job, err := c.CLTransport.OpenCLJob(ctx)
	return cutJob{job, c}, err
}

type cutJob struct {
	connect.CLJob
	cut *cutTransport
}

func (j cutJob) Run(ctx context.Context, c sdk.Command) (mq.Response, error) {
	switch {
	case j.cut.isCut:
		return mq.Response{}, connect.ErrNotSent
	case !strings.Contains(c.Text, j.cut.command):
		return j.CLJob.Run(ctx, c)
	case j.cut.command != "DLTF":
		_, _ = j.CLJob.Run(ctx, c)
	}
	j.cut.isCut = true
	j.cut.onCut()
	return mq.Response{}, io.ErrUnexpectedEOF
}

func (s *journalFixture) cutAt(command string, onCut func()) {
	s.wrapDialer = func(connect.Dialer) connect.Dialer {
		s.wrapDialer = nil
		return ibmidriver.Dial(&cutTransport{CLTransport: simconn.NewEstates().Transport(s.dir, "ORDERS"), command: command, onCut: onCut})
	}
}

func (s *journalFixture) wantSaveFiles(when string, want int) {
	s.t.Helper()
	files, err := filepath.Glob(filepath.Join(s.dir, "systems", "*", "QSYS.LIB", "MQVAULT.LIB", "*.SAVF"))
	if err != nil || len(files) != want {
		s.t.Fatalf("%s: save files %v, error %v; want %d", when, files, err, want)
	}
}

func TestApplyDeletesLeftoverSaveFile(t *testing.T) {
	testrun.Integration(t)
	for _, name := range []string{
		"apply cut CRTSAVF", "apply cut SAVOBJ", "apply cut DLTF", "apply killed SAVOBJ",
		"restore cut CRTSAVF", "restore cut RSTOBJ", "restore cut DLTF", "restore killed RSTOBJ",
	} {
		t.Run(name, func(t *testing.T) {
			words := strings.Fields(name)
			fixture := newJournalFixture(t, 1)
			stateDir := newStateDir(t)
			shift := fixture.open(stateDir).shiftableClock()
			fixture.runCommands(changeReceiver, "CRTSAVF FILE(MQVAULT/MQHKAAAAAA)") // as another agent would
			fixture.run(connect.Plan, "aggressive")
			if words[0] == "restore" {
				fixture.run(connect.Apply, "aggressive")
			}
			fixture.cutAt(words[2], func() {
				if words[1] == "killed" { // nothing more is recorded
					_ = fixture.ledger.Close()
				}
			})
			if words[0] == "restore" {
				_, _ = fixture.restoreNamed(connect.Apply, "AMQA000000")
			} else {
				_, _ = Run(t.Context(), fixture.options(connect.Apply, "aggressive"))
			}
			_ = fixture.ledger.Close()
			shift.Add(int64(time.Hour)) // the leases expire
			reopened, err := ledger.Open(t.Context(), stateDir, ledger.Options{Clock: fixture.now})
			fixture.must(err)
			fixture.ledger = reopened

			fixture.run(connect.Plan, "aggressive")
			fixture.wantSaveFiles("after a dry run", 2)
			fixture.cutAt("DLTF", func() {})
			rec, _ := Run(t.Context(), fixture.options(connect.Apply, "aggressive"))
			warnings := finding.Select(rec.Targets[0].Findings, []finding.Subject{{Code: finding.ActionFailed, Object: "MQVAULT"}})
			if len(warnings) != 1 || !warnings[0].NeedsApply() || !strings.Contains(warnings[0].Message, "MQVAULT/MQHK") {
				t.Errorf("the file remains, but the findings are %v", rec.Targets[0].Findings)
			}

			// The store now names a library that does not exist, so no new copy replaces the file.
			options := fixture.options(connect.Apply, "aggressive")
			options.Stores["vault"] = connect.Store{Kind: "directory", Library: "TYPO"}
			_, _ = Run(t.Context(), options)
			fixture.wantSaveFiles("after an apply", 1)
			if watch, err := fixture.ledger.Watch(t.Context(), "ORDERS"); err != nil || len(watch.SaveFiles) > 0 {
				t.Errorf("the ledger still has %v, error %v", watch.SaveFiles, err)
			}
		})
	}
}
