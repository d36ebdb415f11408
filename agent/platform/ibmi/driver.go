// Package ibmi is the platform driver for IBM i, where the log is a chain of
// journal receivers.
package ibmi

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/observe/ibmi"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Driver implements [platform.Driver].
type Driver struct{ platform.OpaqueIdentity }

// ManualCheck implements [platform.Driver]. The source is the IBM MQ documentation,
// "Journal management on IBM i".
func (Driver) ManualCheck() string {
	return "see the newest AMQ7460 (restart) and AMQ7462 (media recovery) in message " +
		"queue QMQMMSG in {library}; user space AMQJRNINF in that library holds the older of the two. " +
		"Sources, most reliable first: " + strings.Join(ibmi.RecoveryPointSources(), "; ") +
		". If they disagree, the oldest receiver is used."
}

// LogSpace implements [platform.SpaceReader].
func (Driver) LogSpace(ctx context.Context, querier mq.Querier, target mq.Target) (observe.PoolSpace, error) {
	return ibmi.ReadJournalSpace(ctx, querier, target.Unlabelled())
}

// Observe reads the queue manager's journal.
func (Driver) Observe(ctx context.Context, querier mq.Querier, target mq.Target, _ platform.Retention) (platform.Snapshot, error) {
	state, err := ibmi.ReadJournal(ctx, querier, target.Unlabelled())
	if err != nil {
		return platform.Snapshot{}, err
	}
	snapshot := platform.Snapshot{
		Inventories: []recovery.Inventory{state.Inventory},
		Segments:    make(map[recovery.SegmentID]platform.SegmentInfo, len(state.Receivers)),
		Reverted:    state.Reverted,
		MinReserve:  2,
		MaxReserve:  10,
		Locate:      state.Locate,
	}
	for _, r := range state.Receivers {
		snapshot.Segments[r.ID] = platform.SegmentInfo{
			Metadata: store.Metadata{
				Opened: formatTimestamp(r.Attach), Closed: formatTimestamp(r.Detach), First: formatSequence(r.First), Last: formatSequence(r.Last),
				Incarnation: state.Inventory.Incarnation,
			},
			CopiedBy: r.MatchesCopy,
		}
	}
	return snapshot, nil
}

// SameLog implements [platform.LogIdentity].
func (Driver) SameLog(a, b, _ string) (same, known bool) { return ibmi.SameManager(a, b) }

// ContinuesLog implements [platform.LogIdentity]. A transcript may lack the QMID.
func (Driver) ContinuesLog(earlier, later string) bool {
	before, _ := ibmi.ParseIncarnation(earlier)
	after, _ := ibmi.ParseIncarnation(later)
	same, _ := ibmi.SameManager(earlier, later)
	return same && before == after
}

func formatTimestamp(s mq.Timestamp) string {
	if s.IsZero() {
		return ""
	}
	return s.String()
}

func formatSequence(n uint64) string {
	if n == 0 {
		return ""
	}
	return strconv.FormatUint(n, 10)
}

// Commands returns the CL commands that delete a receiver, or save it to a save file (an
// IBM i archive file). unsaved is set if the receiver was never saved. It returns no save
// commands if the store is external or has no library for save files.
func (Driver) Commands(action sdk.Action, unsaved bool, to connect.Store) ([]sdk.Command, error) {
	switch action.Kind {
	case sdk.KindDelete:
		c, err := deleteReceiverCommand(action.Segment, unsaved)
		if err != nil {
			return nil, err
		}
		return []sdk.Command{c}, nil
	case sdk.KindArchive:
		savf, err := saveFileFor(action.Segment, to)
		if errors.Is(err, connect.ErrNoLibrary) || errors.Is(err, connect.ErrExternalStore) {
			return nil, nil
		}
		if err != nil {
			return nil, err
		}
		return []sdk.Command{savf.create, savf.save}, nil
	default:
		return nil, fmt.Errorf("%s %s: %s has no command for this action", action.Kind, action.Object, mq.IBMi)
	}
}

// RestoreCommands returns the CL commands that restore a receiver: create a save file,
// restore from it, and delete it. mqhk uploads the copy to the save file after the first
// command.
func (Driver) RestoreCommands(id recovery.SegmentID, from connect.Store) ([]sdk.Command, error) {
	savf, err := saveFileFor(id, from)
	if err != nil {
		return nil, fmt.Errorf("restoring receiver %s: %w", id, err)
	}
	return []sdk.Command{savf.create, savf.restore, savf.delete}, nil
}

// Preflight checks that the connection's user profile can run the queries that planning
// needs and has the required authorities to objects.
func (Driver) Preflight(ctx context.Context, querier mq.Querier, target mq.Target, needs platform.Needs) []platform.CheckResult {
	c := &checker{ctx: ctx, target: target, querier: querier, needs: needs}
	return c.run()
}
