package multidriver

import (
	"context"
	"errors"
	"slices"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/observe/multi"
	"github.com/mqhk/mqhk/core/queries"
	"github.com/mqhk/mqhk/core/space"
)

var _ platform.UnitReader = Driver{}

// OpenUnits implements [platform.UnitReader].
func (Driver) OpenUnits(ctx context.Context, querier mq.Querier, target mq.Target, write space.LogWrite) ([]observe.OpenUnit, error) {
	return multi.OpenUnits(ctx, querier, target.Unlabelled(), write)
}

// ErrorLogEnd implements [platform.UnitReader].
func (Driver) ErrorLogEnd(ctx context.Context, querier mq.Querier, target mq.Target) (observe.ErrorLogPosition, error) {
	return multi.ErrorLogEnd(ctx, querier, target.Unlabelled())
}

// RollbacksAfter implements [platform.UnitReader].
func (Driver) RollbacksAfter(ctx context.Context, querier mq.Querier, target mq.Target, from observe.ErrorLogPosition) ([]string, error) {
	return multi.RollbacksAfter(ctx, querier, target.Unlabelled(), from)
}

// Exit codes of rcdmqimg (IBM topic "rcdmqimg").
const (
	exitNotRecoverable   = 28
	exitInvalidArguments = 36
	exitNothingProcessed = 128
	exitTemporaryObject  = 135
)

// hasSkipped reports whether rcdmqimg has met an object that needs no image, such as the
// temporary dynamic queue of any connected tool.
func hasSkipped(result connect.ExecResult) bool {
	return result.ExitCode == exitNotRecoverable || result.ExitCode == exitTemporaryObject
}

// OtherImageTypes are the object types of rcdmqimg besides qlocal and qmgr. Their images are small.
var OtherImageTypes = []string{
	"qalias", "qremote", "qmodel", "authinfo", "channel", "clntconn", "comminfo", "listener", "namelist", "process", "service", "topic", "catalog",
}

// recordImages runs rcdmqimg. The sources leave open whether "-t all" is valid, and whether it
// continues after an object that it skips. If not, the remaining objects are recorded in parts.
func (w *writer) recordImages(ctx context.Context, queueManager string, argv []string) (connect.ExecResult, error) {
	start := w.latestStatus(queueManager).current
	if !slices.Equal(argv[len(argv)-2:], []string{"all", "*"}) {
		return w.rcdmqimg(ctx, queueManager, argv)
	}
	ofType := func(args ...string) []string { return append([]string{"rcdmqimg", "-m", queueManager, "-t"}, args...) }
	result, err := w.rcdmqimg(ctx, queueManager, argv)
	switch {
	case result.ExitCode == exitInvalidArguments:
		result, err = w.rcdmqimg(ctx, queueManager, ofType("qlocal", "*"))
	case !hasSkipped(result) || !w.hasOlderImage(ctx, queueManager, start):
		return result, err
	}
	if err != nil {
		return result, err
	}

	var parts [][]string
	for _, queue := range w.queuesLeftOut(ctx, queueManager, start, result) {
		parts = append(parts, ofType("qlocal", queue))
	}
	for _, objectType := range OtherImageTypes {
		parts = append(parts, ofType(objectType, "*"))
	}
	for _, part := range append(parts, ofType("syncfile")) {
		result, err := w.rcdmqimg(ctx, queueManager, part)
		isAbsent := result.ExitCode == exitInvalidArguments || result.ExitCode == exitNothingProcessed // the type or the object
		if err != nil && !isAbsent {
			return result, afterFirstPart(err)
		}
	}
	result, err = w.rcdmqimg(ctx, queueManager, []string{"rcdmqimg", "-m", queueManager, "-l", "-t", "qmgr"})
	return result, afterFirstPart(err)
}

// afterFirstPart keeps a part that was not sent from saying that no image was recorded.
func afterFirstPart(err error) error {
	if errors.Is(err, connect.ErrNotSent) {
		return errors.New("only some images were recorded: " + err.Error())
	}
	return err
}

func (w *writer) rcdmqimg(ctx context.Context, queueManager string, argv []string) (connect.ExecResult, error) {
	result, err := w.runMQCommand(ctx, queueManager, argv, nil)
	if err == nil && result.ExitCode != 0 && !hasSkipped(result) {
		err = connect.NewExitError(result)
	}
	return result, err
}

// hasOlderImage reports whether MEDIALOG is known to precede an extent.
func (w *writer) hasOlderImage(ctx context.Context, queueManager, extent string) bool {
	status, err := w.refreshStatus(ctx, queueManager)
	return err == nil && slices.ContainsFunc(status.Objects, func(o mqsc.Object) bool {
		return mq.ExtentPrecedes(observe.Attribute(o, "MEDIALOG"), extent)
	})
}

// queuesLeftOut returns the queues whose image precedes the extent start, and that rcdmqimg has not
// named in its result. MEDIALOG alone may only wait for a checkpoint, and the disk may lack room
// for a second image.
func (w *writer) queuesLeftOut(ctx context.Context, queueManager, start string, result connect.ExecResult) []string {
	if !hasSkipped(result) || len(result.Stderr) >= connect.MaxStderr {
		return nil
	}
	isNamed := map[string]bool{}
	for _, word := range namePattern.FindAllString(string(result.CombinedOutput()), -1) {
		isNamed[word] = true
	}
	_, status, _ := w.runmqsc(ctx, queueManager, queries.MediaLogs) // the plugin notices if the point stays
	isRecorded := func(queue mqsc.Object) bool {
		return isNamed[observe.Attribute(queue, "QUEUE")] && observe.Attribute(queue, "MEDIALOG") != ""
	}
	if !slices.ContainsFunc(status.Objects, isRecorded) && w.mayHaveFilledExtent(ctx, queueManager, start) {
		return nil // it may have recorded them without a word
	}
	var names []string
	for _, queue := range status.Objects {
		name := observe.Attribute(queue, "QUEUE")
		isValid := validQueueManagerName.MatchString(name) // the same rules apply to queues
		if isValid && !isNamed[name] && mq.ExtentPrecedes(observe.Attribute(queue, "MEDIALOG"), start) {
			names = append(names, name)
		}
	}
	return names
}

// mayHaveFilledExtent reports whether a whole extent may have been written after start.
func (w *writer) mayHaveFilledExtent(ctx context.Context, queueManager, start string) bool {
	if _, err := w.refreshStatus(ctx, queueManager); err != nil {
		return true
	}
	_, number, _ := mq.ParseExtent(start) // if it is invalid, no image precedes it
	next := mq.ExtentName(mq.WrapExtentNumber(number + 1))
	return mq.ExtentPrecedes(next, w.latestStatus(queueManager).current)
}
