package run

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/connect/local"
	"github.com/mqhk/mqhk/internal/testutil/fakemq"
)

// fakeCommands runs the fake MQ commands in the test process, which saves
// thousands of process starts.
type fakeCommands struct{ host *fakemq.Host }

func (fakeCommands) IsLocal() bool { return true }

func (f fakeCommands) OpenHost(context.Context, connect.Mode) (connect.Host, error) {
	return connect.Host{Exec: f, Files: local.FS{}, DataRoot: f.host.Root, Now: time.Now, Close: func() error { return nil }}, nil
}

func (f fakeCommands) Run(ctx context.Context, argv []string, stdin io.Reader) (connect.ExecResult, error) {
	if ctx.Err() != nil {
		return connect.ExecResult{}, context.Cause(ctx)
	}
	var stdout, stderr bytes.Buffer
	code, ok := fakemq.Run(f.host.Bin, argv, stdin, &stdout, &stderr)
	if !ok {
		return connect.ExecResult{}, fmt.Errorf("%w: no fake command %s", connect.ErrNotSent, argv[0])
	}
	return connect.ExecResult{Stdout: stdout.Bytes(), Stderr: stderr.Bytes(), ExitCode: code}, nil
}
