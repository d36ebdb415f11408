package simconn

import (
	"context"
	"errors"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim"
)

// Targets returns the targets of the estate (the simulated systems) in dir.
func Targets(ctx context.Context, dir string) ([]mq.Target, error) {
	estate, err := sim.OpenReadOnly(ctx, dir)
	if err != nil {
		return nil, err
	}
	return estate.Targets(), estate.Close(ctx)
}

// IsUsageError reports whether err was caused by an invalid request to the
// simulator, such as an unknown estate or queue manager.
func IsUsageError(err error) bool {
	return errors.Is(err, sim.ErrUsage) || errors.Is(err, sim.ErrNoManager) || errors.Is(err, sim.ErrNoEstate)
}
