package sim

import (
	"bytes"
	"context"
	"fmt"
	"time"
)

// amqsget waits for getWait on a temporary queue, and looks at the queue every getPollInterval.
const (
	getWait         = 15 * time.Second
	getPollInterval = 200 * time.Millisecond
)

// Runner runs one control command, as [Host.Run] does. It keeps the estate locked only until
// it returns.
type Runner func(ctx context.Context, argv []string, stdin []byte) (CommandResult, error)

// RunProgram runs a control command or a sample program until it ends.
//
// Most programs end after one call of run. The exception is amqsget on a model queue. It keeps a
// temporary queue open for 15 seconds of real time, so that other commands can see that queue.
// It ends earlier if gets are disabled for the queue, or if the queue manager ends.
func RunProgram(ctx context.Context, run Runner, argv []string, stdin []byte) (CommandResult, error) {
	result, err := run(ctx, argv, stdin)
	if err != nil || result.TemporaryQueue == "" {
		return result, err
	}
	runmqsc := []string{"runmqsc", queueManagerArg(argv)}
	display := fmt.Appendf(nil, "DISPLAY QLOCAL(%s) GET\n", result.TemporaryQueue)
	for deadline := time.Now().Add(getWait); time.Now().Before(deadline); time.Sleep(getPollInterval) {
		shown, err := run(ctx, runmqsc, display)
		if err != nil || ctx.Err() != nil || !bytes.Contains(shown.Stdout, []byte("GET(ENABLED)")) {
			break
		}
	}
	// If the queue manager has ended, the command fails, and the next start deletes the queue.
	_, err = run(context.WithoutCancel(ctx), runmqsc, fmt.Appendf(nil, "DELETE QLOCAL(%s) PURGE\n", result.TemporaryQueue))
	return result, err
}
