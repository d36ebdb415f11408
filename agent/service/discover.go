package service

import (
	"context"

	"github.com/mqhk/mqhk/agent/connect/local"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/platform/drivers"
)

// Discover returns the queue managers on this machine. bin and dataDir are the settings
// bin and data of a local connection; either may be empty. If IBM MQ is not installed,
// the error wraps [platform.ErrNotInstalled].
func (s *Service) Discover(ctx context.Context, bin, dataDir string) ([]platform.QueueManager, error) {
	found, err := drivers.Discover(ctx, local.New(local.Settings{Bin: bin, DataRoot: dataDir}))
	if err != nil {
		return nil, failedError(err)
	}
	return found, nil
}
