package service

import (
	"context"
	"errors"
	"fmt"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/platform/drivers"
	"github.com/mqhk/mqhk/core/mq"
)

// usedPercent returns the usage of the file system or ASP that holds a target's log,
// rounded down. It is 0 if there is no limit.
func (d *Daemon) usedPercent(ctx context.Context, target mq.Target) (int, error) {
	driver, ok := drivers.For(target).(platform.SpaceReader)
	if !ok {
		return 0, fmt.Errorf("%s has no log file system or ASP", target)
	}
	loaded := d.loaded.Load()
	if _, ok := loaded.targets.connections[target.Name]; !ok {
		return 0, nil // a reload has just removed it
	}
	reader, err := connect.NewGate(connect.Plan, loaded.targets.only(target, loaded.state).dialers()).Reader(ctx, target)
	if err != nil {
		return 0, err
	}
	space, err := driver.LogSpace(ctx, reader, target)
	if err := errors.Join(err, reader.Close()); err != nil || space.Size == 0 {
		return 0, err
	}
	return int(float64(space.Size-space.Free) * 100 / float64(space.Size)), nil
}
