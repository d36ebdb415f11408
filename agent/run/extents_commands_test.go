package run

import (
	"bytes"
	"context"
	"fmt"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/internal/testutil/fakemq"
)

// fakeCommands runs the fake MQ commands in the test process, which saves
// thousands of process starts.
type fakeCommands struct{ host *fakemq.Host }

func (f fakeCommands) Look(context.Context) (connect.Runner, error)   { return f, nil }
func (f fakeCommands) Change(context.Context) (connect.Runner, error) { return f, nil }
func (f fakeCommands) DataRoot() string                               { return f.host.Root }
func (fakeCommands) Now() time.Time                                   { return time.Now() }
func (fakeCommands) Room() (size, free int64, limited bool)           { return 0, 0, false }
func (fakeCommands) Close() error                                     { return nil }

func (f fakeCommands) Run(ctx context.Context, argv []string, input []byte) (connect.Ended, error) {
	if ctx.Err() != nil {
		return connect.Ended{}, context.Cause(ctx)
	}
	var stdout, stderr bytes.Buffer
	code, ok := fakemq.Run(f.host.Bin, argv, bytes.NewReader(input), &stdout, &stderr)
	if !ok {
		return connect.Ended{}, fmt.Errorf("%w: no fake command %s", connect.ErrNotSent, argv[0])
	}
	return connect.Ended{Output: stdout.Bytes(), Said: stderr.Bytes(), Code: code}, nil
}
