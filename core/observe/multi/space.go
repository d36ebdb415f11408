package multi

import (
	"context"
	"fmt"

	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
)

// ReadLogSpace returns the size and free space of the log's file system, without listing
// the log.
func ReadLogSpace(ctx context.Context, querier mq.Querier, target mq.Target) (observe.PoolSpace, error) {
	r := &logReader{Observer: observe.NewObserver(ctx, querier, target)}
	r.Inventory = &r.facts.Inventory
	r.status = r.readStatus(statusQuery, logStatusQuery)
	if r.status.logPath() == "" {
		r.readSettings()
	}
	path, _ := r.logDirectory()
	r.facts.Log.Directory = mqini.ActiveDir(path)
	if err := r.readFileSystem(); err != nil {
		return observe.PoolSpace{}, fmt.Errorf("reading the free space of %s: %w", r.facts.Log.Directory, err)
	}
	return observe.PoolSpace{Size: r.facts.Log.Size, Free: r.facts.Log.Free}, nil
}
