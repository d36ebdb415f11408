// Package multidriver is the platform driver for Multiplatforms (Linux, AIX and
// Windows), where the log is a directory of extents.
package multidriver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/internal/secondopinion"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/observe/multi"
	"github.com/mqhk/mqhk/core/queries"
	"github.com/mqhk/mqhk/core/recovery"
)

// Driver implements [platform.Driver].
type Driver struct{}

var planBatches = queries.PlanBatches()

var movesPoints = []classify.Verb{"RCDMQIMG"}

// Traits implements [platform.Driver].
func (Driver) Traits() platform.Traits {
	return platform.Traits{MarksArchived: true, HasFiles: true, PlanBatches: planBatches, MovesPoints: movesPoints}
}

// LogSpace implements [platform.SpaceReader].
func (Driver) LogSpace(ctx context.Context, querier mq.Querier, target mq.Target) (disk.Space, error) {
	return multi.ReadLogSpace(ctx, querier, target.Unlabelled())
}

// DiskNoun implements [platform.SpaceReader].
func (Driver) DiskNoun() string { return "log file system" }

// Disks implements [platform.SpaceReader].
func (Driver) Disks(ctx context.Context, querier mq.Querier, target mq.Target) disk.List {
	return multi.ReadDisks(ctx, querier, target.Unlabelled())
}

// Condition implements [platform.Driver].
func (Driver) Condition(ctx context.Context, querier mq.Querier, target mq.Target, _ observe.ConditionRequest) (observe.Condition, error) {
	return multi.ReadCondition(ctx, querier, target.Unlabelled())
}

// Observe reads the queue manager's status and log directory.
func (Driver) Observe(ctx context.Context, querier mq.Querier, target mq.Target, _ platform.Retention) (platform.Snapshot, error) {
	batches := queries.SnapshotBatches()
	if observe.Omitted(ctx).Damage {
		batches.AfterListing = nil
	}
	ctx = connect.ExpectBatches(ctx, batches)
	recorder := &platform.Recorder{Querier: querier, Selects: isStatusQuery}
	state, err := multi.ReadExtents(ctx, recorder, target.Unlabelled())
	if err != nil {
		return platform.Snapshot{}, err
	}
	// Reverted is set if the log has gone back to an older state. Foreign files are files
	// in the log directory that are not part of the log.
	snapshot := platform.Snapshot{
		Inventories: []recovery.Inventory{state.Inventory},
		Reverted:    state.Reverted,
		Lineage:     state.Lineage,
		Forked:      state.Forked,
		FirstCopy:   state.FirstCopy,
		Directory:   state.Log.Directory,
		Foreign:     make(map[string]bool, len(state.Foreign)),
		Locate:      func(c recovery.Copy) (recovery.Place, bool) { return locateCopy(state.Inventory, c) },

		SecondOpinion: secondopinion.Multiplatforms(recorder.Reply),
	}
	if len(state.Extents) > 0 && !state.Inventory.IsCircular() {
		snapshot.RealDirectory, snapshot.ResolveErr = resolveDirectory(ctx, querier, target, snapshot.Directory)
	}
	// A running queue manager may allocate its secondary extents at any time.
	snapshot.MinReserve = 2
	snapshot.MaxReserve = 2
	if state.Log.Host != multi.HostEnded {
		snapshot.MinReserve += state.Log.Secondary
		snapshot.MaxReserve = max(snapshot.MinReserve, state.Log.Primary+state.Log.Secondary)
	}
	// Unless the queue manager is running or has ended on this host, another host may be
	// writing this log.
	if state.Log.Host != multi.HostRunning && state.Log.Host != multi.HostEnded {
		snapshot.NotLocal = cmp.Or(state.Log.NotRunningReason, "cannot determine where it runs")
	}
	for _, f := range state.Foreign {
		snapshot.Foreign[f.Name] = true
	}
	snapshot.Info = func(id recovery.SegmentID) platform.SegmentInfo {
		e, ok := state.Extent(id.Name)
		if !ok || id.QueueManager != target.ManagerName() || id.Library != "" {
			return platform.SegmentInfo{}
		}
		info := extentInfo(e, state.Inventory.Incarnation)
		info.Metadata.Incarnation = state.IncarnationOfCopy(e.Name)
		if incarnation, ok := state.Damaged[e.Name]; ok {
			// The stored copy of this extent is damaged. The incarnation, the text that
			// identifies a log, is part of a copy's key in the store. Use the damaged
			// copy's, so that a new copy replaces it.
			info.Metadata.Incarnation = incarnation
		}
		return info
	}
	return snapshot, nil
}

func isStatusQuery(q mq.Query) bool {
	return q.Language == mq.MQSC && (q.Text == queries.Status || q.Text == queries.LogStatus)
}

func resolveDirectory(ctx context.Context, querier mq.Querier, target mq.Target, path string) (observe.DirectoryID, error) {
	const maxBytes = 8 << 10 // the ledger keeps the result
	id, err := observe.ReadDirectoryID(ctx, querier, target, path)
	switch {
	case errors.As(err, new(*mq.NoResponseError)):
		return observe.DirectoryID{}, nil
	case err != nil:
		return observe.DirectoryID{}, err
	case id.Path == "" || len(id.Inode)+len(id.Path) > maxBytes:
		return observe.DirectoryID{}, errors.New("the host reports no valid path for it")
	}
	return id, nil
}

// locateCopy places a copy by its number, because each extent counts as one position:
// S0000100.LOG is 15 positions before S0000115.LOG.
func locateCopy(inv recovery.Inventory, c recovery.Copy) (recovery.Place, bool) {
	match := multi.SameLog(c.Incarnation, inv.Incarnation, c.Segment.Name)
	_, number, err := mq.ParseExtent(c.Segment.Name)
	if match == recovery.Different || err != nil || len(inv.Segments) == 0 {
		return recovery.Place{}, false
	}
	newest := inv.Segments[len(inv.Segments)-1]
	_, newestNumber, err := mq.ParseExtent(newest.ID.Name)
	position := int64(newest.From) + int64(mq.ExtentDistance(newestNumber, number))
	return recovery.Place{End: recovery.Position(max(position, 0)), Certain: match == recovery.Same}, err == nil && position > 0
}

// extentInfo returns the metadata of an extent. incarnation identifies its log; see
// [platform.IncarnationComparer].
func extentInfo(e multi.Extent, incarnation string) platform.SegmentInfo {
	number := strconv.Itoa(e.Number)
	owner, group, _ := strings.Cut(e.Owner, ":")
	return platform.SegmentInfo{
		Metadata: store.Metadata{First: number, Last: number, Incarnation: incarnation, Mode: e.Mode, Owner: owner, Group: group, Bytes: e.Bytes},
		Modified: e.Modified,
		CopiedBy: func(c recovery.Copy) bool {
			// The incarnations need not be equal: a stopped queue manager reports less
			// about its log than the copy's manifest records. The content is compared later.
			mayBeSame := multi.SameLog(incarnation, c.Incarnation, e.Name) != recovery.Different
			return c.Segment.Name == e.Name && mayBeSame && (c.Bytes == 0 || c.Bytes == e.Bytes)
		},
	}
}

// SameManager implements [platform.IncarnationComparer].
func (Driver) SameManager(a, b string) recovery.Match { return multi.SameManager(a, b) }

// SameLog implements [platform.IncarnationComparer].
func (Driver) SameLog(a, b, segment string) recovery.Match { return multi.SameLog(a, b, segment) }

// ContinuesLog implements [platform.IncarnationComparer].
func (Driver) ContinuesLog(earlier, later string) bool { return multi.ContinuesLog(earlier, later) }

// SameStart implements [platform.IncarnationComparer].
func (Driver) SameStart(a, b string) bool { return multi.SameStart(a, b) }

// ParseSegment accepts S0000123.LOG and S0000123. It rejects the empty extents
// (Rnnnnnnn.LOG) that the queue manager keeps for reuse.
func (Driver) ParseSegment(name string) (string, error) {
	name = strings.ToUpper(name)
	if !strings.Contains(name, ".") {
		name += ".LOG"
	}
	switch letter, _, err := mq.ParseExtent(name); {
	case err != nil:
		return "", fmt.Errorf("%w: write it as S0000123.LOG", err)
	case letter != mq.LogExtent:
		return "", fmt.Errorf("%s is kept for reuse and contains no log", name)
	}
	return name, nil
}

// ParseRange accepts an extent or a range A..B. Each extent may end in @CHECKSUM, which
// selects one of several copies.
func (d Driver) ParseRange(text string) (string, error) {
	var bounds []string
	for bound := range strings.SplitSeq(strings.ToUpper(text), "..") {
		name, checksum, hasChecksum := strings.Cut(bound, "@")
		name, err := d.ParseSegment(name)
		if err != nil {
			return "", err
		}
		if hasChecksum {
			name += "@" + checksum
		}
		bounds = append(bounds, name)
	}
	return strings.Join(bounds, ".."), nil
}

// ResolveNote implements [platform.InputParser].
func (d Driver) ResolveNote(ctx context.Context, source platform.NoteSource, target mq.Target, request platform.NoteRequest) (platform.NoteSet, error) {
	return platform.ResolveSegmentNote(ctx, d, source, target, request, backupStart)
}

// backupStart returns the first extent that a data backup taken now requires, and both
// recovery points as text. That extent is the older of the restart point and the media
// recovery point (IBM MQ documentation, "Backing up queue manager data").
//
// A recovery point that is known only from the error log is rejected: the backup could
// appear to require less log than it does.
func backupStart(inventory recovery.Inventory) (extent, position string, err error) {
	const unknown = "the restart and media recovery points are not both known"
	restart := oldestRequiredExtent(inventory, recovery.Restart)
	media := oldestRequiredExtent(inventory, recovery.Media)
	if restart == "" || media == "" {
		reasons := []string{unknown}
		for _, f := range inventory.Findings {
			if f.BlocksDeletion {
				reasons = append(reasons, f.Message)
			}
		}
		return "", "", errors.New(strings.Join(reasons, "; "))
	}
	for _, required := range inventory.Required {
		if required.FromErrorLog {
			return "", "", fmt.Errorf("%s; only the error log reports %s (%s)", unknown, required.Name, required.Source)
		}
	}
	return olderExtent(restart, media), "RECLOG=" + restart + " MEDIALOG=" + media, nil
}

// oldestRequiredExtent returns the oldest extent in which a required range of the
// given kind starts, or "" if there is none.
func oldestRequiredExtent(inventory recovery.Inventory, kind recovery.RangeKind) string {
	oldest := ""
	for _, required := range inventory.Required {
		if letter, _, err := mq.ParseExtent(required.Name); required.Kind != kind || err != nil || letter != mq.LogExtent {
			continue
		}
		if oldest == "" {
			oldest = required.Name
		}
		oldest = olderExtent(oldest, required.Name)
	}
	return oldest
}

// olderExtent returns the older of two valid extent names. Extent numbers wrap
// from 9999999 to 0.
func olderExtent(a, b string) string {
	_, first, _ := mq.ParseExtent(a)
	_, second, _ := mq.ParseExtent(b)
	if mq.ExtentDistance(first, second) < 0 {
		return b
	}
	return a
}
