package operation

import (
	"context"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

// RecordRemoval records a loss in each promise that needs the log which an operation removes. The
// hosts of that promise then have their alarm at once, even if they never get to run a task.
// lastLost returns the newest segment that is lost to hosts with these store locations, or false.
func (e Env) RecordRemoval(ctx context.Context, target mq.Target, inv recovery.Inventory, lastLost func(stores []string) (recovery.Removal, bool)) error {
	return e.Ledger.UpdateWindowPromises(context.WithoutCancel(ctx), target.Name, func(promises []ledger.WindowPromise) []ledger.WindowPromise {
		for _, promise := range promises {
			log, isPromised := promise.Logs[inv.QueueManager]
			removal, isRemoved := lastLost(promise.Stores)
			if !isPromised || !isRemoved {
				continue
			}
			removal.Host = e.Host
			loss, usableSince, isLost := inv.LossBy(removal, promise.Window, log.Since)
			isNewerGap := log.Loss == nil || usableSince.IsZero() || !log.UsableSince.IsZero() && usableSince.After(log.UsableSince)
			if isLost && isNewerGap {
				promise.Logs[inv.QueueManager] = ledger.PromisedLog{Since: log.Since, Loss: &loss, UsableSince: usableSince}
			}
		}
		return promises
	})
}
