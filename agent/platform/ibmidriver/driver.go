// Package ibmidriver is the platform driver for IBM i, where the log is a chain of
// journal receivers.
package ibmidriver

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/internal/secondopinion"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/format/cl"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/observe/ibmi"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Driver implements [platform.Driver].
type Driver struct{ platform.OpaqueComparer }

var movesPoints = []classify.Verb{"RCDMQMIMG"}

// Traits implements [platform.Driver].
func (Driver) Traits() platform.Traits {
	return platform.Traits{UsesSaveFiles: true, LogInPool: true, HasFiles: true, IgnoresPathCase: true, MovesPoints: movesPoints}
}

// LogSpace implements [platform.SpaceReader].
func (Driver) LogSpace(ctx context.Context, querier mq.Querier, target mq.Target) (disk.Space, error) {
	return ibmi.ReadJournalSpace(ctx, querier, target.Unlabelled())
}

// DiskNoun implements [platform.SpaceReader].
func (Driver) DiskNoun() string { return "ASP" }

// Disks implements [platform.SpaceReader].
func (Driver) Disks(ctx context.Context, querier mq.Querier, target mq.Target) disk.List {
	disks, _ := ibmi.ReadDisks(ctx, querier, target.Unlabelled(), observe.JournalLocation{})
	return disks
}

// Condition implements [platform.Driver].
func (Driver) Condition(ctx context.Context, querier mq.Querier, target mq.Target, request observe.ConditionRequest) (observe.Condition, error) {
	return ibmi.ReadCondition(ctx, querier, target.Unlabelled(), request.Journal)
}

// Observe reads the queue manager's journal.
func (Driver) Observe(ctx context.Context, querier mq.Querier, target mq.Target, _ platform.Retention) (platform.Snapshot, error) {
	recorder := &platform.Recorder{Querier: querier, Selects: func(q mq.Query) bool { return q.Language == mq.UsrSpc }}
	state, err := ibmi.ReadJournal(ctx, recorder, target.Unlabelled())
	if err != nil {
		return platform.Snapshot{}, err
	}
	infos := make(map[recovery.SegmentID]platform.SegmentInfo, len(state.Receivers))
	snapshot := platform.Snapshot{
		Inventories: []recovery.Inventory{state.Inventory},
		Info:        func(id recovery.SegmentID) platform.SegmentInfo { return infos[id] },
		Reverted:    state.Reverted,
		MinReserve:  2,
		MaxReserve:  10,
		Locate:      state.Locate,

		SecondOpinion: secondopinion.IBMi(recorder.Reply),
	}
	for _, r := range state.Receivers {
		infos[r.ID] = platform.SegmentInfo{
			Metadata: store.Metadata{
				Opened: formatTimestamp(r.Attach), Closed: formatTimestamp(r.Detach), First: formatSequence(r.First), Last: formatSequence(r.Last),
				Incarnation: state.Inventory.Incarnation,
			},
			CopiedBy: r.MatchesCopy,
		}
	}
	return snapshot, nil
}

// SameLog implements [platform.IncarnationComparer].
func (Driver) SameLog(a, b, _ string) recovery.Match { return ibmi.SameManager(a, b) }

// ContinuesLog implements [platform.IncarnationComparer]. A transcript may lack the QMID.
func (Driver) ContinuesLog(earlier, later string) bool {
	before, _ := ibmi.ParseIncarnation(earlier)
	after, _ := ibmi.ParseIncarnation(later)
	return ibmi.SameManager(earlier, later) != recovery.Different && before == after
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

// ParseSegment validates a journal receiver name, written as RECEIVER or
// LIBRARY/RECEIVER, and returns it in upper case.
func (Driver) ParseSegment(name string) (string, error) {
	upper := strings.ToUpper(name)
	for part := range strings.SplitSeq(upper, "/") {
		if err := cl.CheckName(part); err != nil {
			return "", fmt.Errorf("%q: %w; write it as RECEIVER or LIBRARY/RECEIVER", name, err)
		}
	}
	return upper, nil
}

// ParseRange converts a receiver name or a range FIRST..LAST to upper case. It does not
// validate the names, because they may end in @TIME to select one of several stored
// receivers with the same name.
func (Driver) ParseRange(text string) (string, error) { return strings.ToUpper(text), nil }

// ResolveNote implements [platform.InputParser].
func (d Driver) ResolveNote(ctx context.Context, source platform.NoteSource, target mq.Target, request platform.NoteRequest) (platform.NoteSet, error) {
	return platform.ResolveSegmentNote(ctx, d, source, target, request, d.backupStart)
}

// backupStart returns the receiver with the older of the startup and media recovery points.
func (d Driver) backupStart(inventory recovery.Inventory) (receiver, position string, err error) {
	oldest := recovery.Position(math.MaxUint64)
	for _, required := range inventory.Required {
		if kind := required.Kind; kind == recovery.Restart || kind == recovery.Media || kind == recovery.Published {
			oldest = min(oldest, required.From)
		}
	}
	i := slices.IndexFunc(inventory.Segments, func(s recovery.Segment) bool { return s.From == oldest })
	if i >= 0 && inventory.HasRecoveryPoints() {
		if name, err := d.ParseSegment(inventory.Segments[i].ID.String()); err == nil { // a lost receiver may have no name
			return name, "", nil
		}
	}
	return "", "", errors.New("the receivers of the startup and media recovery points are not both known (mqhk plan says why)")
}
