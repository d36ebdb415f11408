package run

import (
	"context"
	"errors"
	"io"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/connect/local"
	"github.com/mqhk/mqhk/agent/connect/shellfs"
	"github.com/mqhk/mqhk/agent/platform/multidriver"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// runDelete runs the delete command for at most its first n files.
type runDelete func(n int) (connect.ExecResult, error)

// shellHost is a fake host whose files are reached through shell commands.
type shellHost struct {
	fakeCommands
	files connect.FileSystem
}

func (shellHost) IsLocal() bool { return false }

func (h shellHost) OpenHost(ctx context.Context, mode connect.Mode) (connect.Host, error) {
	host, err := h.fakeCommands.OpenHost(ctx, mode)
	host.Files = h.files
	return host, err
}

// interceptingShell calls onDelete instead of each delete command.
type interceptingShell struct {
	shellfs.Shell
	onDelete func(runDelete) (connect.ExecResult, error)
}

func (s interceptingShell) Run(ctx context.Context, argv []string, stdin io.Reader) (connect.ExecResult, error) {
	if !slices.ContainsFunc(argv, func(arg string) bool { return strings.Contains(arg, "printf . ") }) {
		return s.Shell.Run(ctx, argv, stdin)
	}
	return s.onDelete(func(n int) (connect.ExecResult, error) {
		const fixed = 5 // sh -c SCRIPT sh DIRECTORY; two arguments for each file follow
		return s.Shell.Run(ctx, argv[:min(len(argv), fixed+2*n)], stdin)
	})
}

// applyInBatches applies the policy "conservative" on a shellHost.
func (s *extentFixture) applyInBatches(ctx context.Context, onDelete func(runDelete) (connect.ExecResult, error)) record.Target {
	s.t.Helper()
	testrun.Linux(s.t)
	s.run(connect.Plan, "conservative")
	opts := s.options(connect.Apply, "conservative")
	dialer := multidriver.Dial(shellHost{fakeCommands{s.host}, shellfs.New(interceptingShell{local.New(local.Settings{}), onDelete})})
	opts.Gate = connect.NewGate(connect.Apply, map[string]connect.Dialer{s.target.Name: connect.WithAgentState(dialer, AgentState{Ledger: s.ledger, Stores: nil})})
	rec, err := Run(ctx, opts)
	if ctx.Err() == nil {
		s.must(err)
	}
	return rec.Targets[0]
}

func TestBatchContinuesWhereCommandStopped(t *testing.T) {
	fixture := newExtentFixture(t, managerWithOlderMediaPoint())
	commands := 0
	target := fixture.applyInBatches(t.Context(), func(run runDelete) (connect.ExecResult, error) {
		commands++
		return run(3)
	})
	fixture.checkActions(target, forExtents(100, 107, "delete N done"))
	fixture.checkExtents(108, 120)
	if open := fixture.countOpenIntents(); commands >= 8 || open != 0 || target.ReadBack.Deleted != 8 {
		t.Errorf("%d commands, %d open intents, read-back %+v", commands, open, target.ReadBack)
	}
}

func TestBatchStopsAtChangedExtent(t *testing.T) {
	fixture := newExtentFixture(t, managerWithOlderMediaPoint())
	target := fixture.applyInBatches(t.Context(), func(run runDelete) (connect.ExecResult, error) {
		fixture.must(os.Chtimes(fixture.extentPath(103), time.Time{}, time.Unix(1e9, 0)))
		return run(8)
	})
	want := forExtents(100, 102, "delete N done") + ", delete 103 failed, " + forExtents(104, 107, "delete N skipped")
	if got := extentOutcomes(target); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	fixture.checkExtents(103, 120)
}

func TestCancellationStopsAfterBatch(t *testing.T) {
	fixture := newExtentFixture(t, managerWithOlderMediaPoint())
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	target := fixture.applyInBatches(ctx, func(run runDelete) (connect.ExecResult, error) {
		cancel()
		return run(1)
	})
	if got, want := extentOutcomes(target), "delete 100 done, "+forExtents(101, 107, "delete N skipped"); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	fixture.checkExtents(101, 120)
}

// After a lost connection, the command may still delete the extents that exist. Their
// outcome is unknown until the next run.
func TestBatchWithLostConnection(t *testing.T) {
	testrun.Integration(t)
	for name, test := range map[string]struct {
		result connect.ExecResult
		err    error
	}{
		"error":                {err: errors.New("connection lost")},
		"exit code of kubectl": {result: connect.ExecResult{Stdout: []byte("."), ExitCode: 1}},
		"output is missing":    {},
	} {
		t.Run(name, func(t *testing.T) {
			fixture := newExtentFixture(t, managerWithOlderMediaPoint())
			target := fixture.applyInBatches(t.Context(), func(runDelete) (connect.ExecResult, error) {
				fixture.must(errors.Join(os.Remove(fixture.extentPath(100)), os.Remove(fixture.extentPath(101))))
				return test.result, test.err
			})
			if got, want := extentOutcomes(target), forExtents(100, 101, "delete N done")+", "+forExtents(102, 107, "delete N unknown"); got != want {
				t.Errorf("got %s, want %s", got, want)
			}
			if open := fixture.countOpenIntents(); open != 6 {
				t.Errorf("%d open intents, want 6", open)
			}
			fixture.checkActions(fixture.apply("conservative"), forExtents(102, 107, "delete N done"))
			if open := fixture.countOpenIntents(); open != 0 {
				t.Errorf("%d open intents after the next run", open)
			}
		})
	}
}
