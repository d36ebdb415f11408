package perform

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/run/internal/querycache"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/plugins/sdk"
)

const (
	// lookInterval is the time between two looks at the open units of work. Channels and online
	// applications commit sooner.
	lookInterval = 10 * time.Second
	// maxUnitWait is how long a command waits for the units of work that it could roll back.
	maxUnitWait = 3 * time.Minute
)

// sendBesideUnits sends a command that writes much log; see [sdk.Action.LogWrite]. It first waits
// for the units of work that MQ could roll back to make room. A unit can still begin later, so it
// then looks for a rollback in the error log.
func (c *commands) sendBesideUnits(ctx context.Context, action sdk.Action, units platform.UnitReader) ([]Result, error) {
	risk, err := c.waitForUnits(ctx, action, units)
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	if errors.Is(err, connect.ErrUnreachable) {
		return nil, err
	}
	if err != nil {
		return []Result{notAttempted(fmt.Errorf("cannot check the open units of work: %w", err))}, nil
	}
	if risk != "" {
		return []Result{resultf(sdk.Retry, "%s", risk)}, nil
	}

	var end observe.ErrorLogPosition
	logErr := c.query(ctx, func(ctx context.Context, querier mq.Querier) (err error) {
		end, err = units.ErrorLogEnd(ctx, querier, c.Task.Target)
		return err
	})
	if errors.Is(logErr, connect.ErrUnreachable) {
		return nil, logErr
	}
	return c.performCommand(ctx, action, func(ctx context.Context, command sentCommand) (Result, error) {
		result, err := c.sendAndConfirm(ctx, command)
		if err != nil {
			return result, err
		}
		var messages []string
		if logErr == nil {
			logErr = c.query(operation.Finishing(ctx), func(ctx context.Context, querier mq.Querier) (err error) {
				messages, err = units.RollbacksAfter(ctx, querier, c.Task.Target, end)
				return err
			})
		}
		if logErr != nil {
			result.Warnings = append(result.Warnings, fmt.Errorf("cannot look for a rollback (AMQ7469) in the error log: %w", logErr))
		}
		result.Rollback = mq.Shorten(strings.Join(messages, " "))
		return result, nil
	})
}

// waitForUnits returns "" as soon as no unit of work that is at risk has lasted from one look to the
// next. If one still does after maxUnitWait, it says why that unit could be rolled back.
func (c *commands) waitForUnits(ctx context.Context, action sdk.Action, units platform.UnitReader) (risk string, err error) {
	defer c.showWait("open units of work to end", maxUnitWait).Finish()
	look := func() (open []observe.OpenUnit, err error) {
		err = c.query(ctx, func(ctx context.Context, querier mq.Querier) (err error) {
			open, err = units.OpenUnits(ctx, querier, c.Task.Target, action.LogWrite)
			return err
		})
		return open, err
	}
	earlier, err := look()
	isAtRisk := func(unit observe.OpenUnit) bool { return unit.Risk != "" }
	if err != nil || !slices.ContainsFunc(earlier, isAtRisk) {
		return "", err
	}
	for waited := lookInterval; ; waited += lookInterval {
		if err := c.wait(ctx, lookInterval); err != nil {
			return "", err
		}
		later, err := look()
		if err != nil {
			return "", err
		}
		if action.LogWrite.CountsShortUnits {
			earlier = later
		}
		risk := lastingRisk(earlier, later)
		if risk == "" || waited >= maxUnitWait {
			return risk, nil
		}
		if waited == lookInterval {
			c.Env.Log.InfoContext(ctx, "waiting for a unit of work to end", "target", c.name(), "for", maxUnitWait, "reason", risk)
		}
		earlier = later
	}
}

// lastingRisk returns the risk of the oldest unit that two looks have shown, or "" if all such units fit.
func lastingRisk(earlier, later []observe.OpenUnit) string {
	for _, unit := range later {
		wasOpen := slices.ContainsFunc(earlier, func(seen observe.OpenUnit) bool { return seen.ID == unit.ID })
		if wasOpen && unit.Risk != "" {
			return unit.Risk
		}
	}
	return ""
}

// query calls read with a new read-only connection.
func (c *commands) query(ctx context.Context, read func(context.Context, mq.Querier) error) error {
	ctx, cancel := context.WithTimeout(ctx, operation.ObserveTimeout)
	defer cancel()
	return c.Env.Observe(ctx, c.Task.Target, func(cache *querycache.Cache) error { return read(ctx, cache.View()) })
}
