package multi

import (
	"context"
	"errors"
	"fmt"

	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
)

// ReadLogSpace returns the size and free space of the log's file system, without listing
// the log. The error wraps [errors.ErrUnsupported] if the connection cannot show the file
// system, or if the instance on another host has it.
func ReadLogSpace(ctx context.Context, querier mq.Querier, target mq.Target) (observe.PoolSpace, error) {
	r := &logReader{Observer: observe.NewObserver(ctx, querier, target)}
	r.Inventory = &r.facts.Inventory
	r.status = r.readStatus(statusQuery, logStatusQuery)
	if r.status.logPath() == "" {
		r.readSettings()
	}
	path, _ := r.logDirectory()
	r.facts.Log.Directory = mqini.ActiveDir(path)
	err := r.readFileSystem()
	if err == nil {
		return observe.PoolSpace{Size: r.facts.Log.Size, Free: r.facts.Log.Free}, nil
	}
	r.checkRunning()
	switch isUnanswered := errors.As(err, new(*mq.NoResponseError)); {
	case r.facts.Log.Host == HostElsewhere, isUnanswered && r.status.kind != statusFailed:
		err = errors.ErrUnsupported
	case isUnanswered:
		err = errors.New(r.FailureReasons(statusQuery, logStatusQuery))
	}
	return observe.PoolSpace{}, fmt.Errorf("reading the free space of %s: %w", r.facts.Log.Directory, err)
}
