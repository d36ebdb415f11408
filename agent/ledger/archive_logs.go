package ledger

import (
	"context"
	"database/sql"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// deletedLogs returns the rows of [agentstate.DeletedLogsQuery]. Unlike [Ledger.Deletions], it reads
// no record of a run, because a clean-up asks for them once a minute.
func (l *Ledger) deletedLogs(ctx context.Context, target string) ([]agentstate.Observation, error) {
	trail := newAuditTrail(target)
	err := forEachRow(ctx, l.db, func(rows *sql.Rows) error {
		r, err := scanRow(rows)
		if err != nil {
			return err
		}
		return trail.add(r)
	}, "SELECT "+rowColumns+" FROM audit_log WHERE kind IN (?, ?) AND target = ? ORDER BY seq", kindIntent, kindOutcome, target)
	if err != nil {
		return nil, err
	}
	var deleted []agentstate.Observation
	for _, run := range slices.Sorted(maps.Keys(trail.byRun)) {
		for _, a := range trail.byRun[run] {
			name, ok := bsds.ParseArchiveName(a.Segment.Name)
			if ok && !name.IsBSDSCopy && a.Kind == sdk.KindDelete && a.state == sdk.Done {
				deleted = append(deleted, agentstate.Observation{At: a.at, Kind: agentstate.DeletedLogKind, Library: a.Segment.QueueManager, Segment: a.Segment.Name})
			}
		}
	}
	return deleted, nil
}

// otherPrefixes returns the rows of [agentstate.OtherPrefixesQuery], from the latest runs on the
// other z/OS targets that are not retired.
func (l *Ledger) otherPrefixes(ctx context.Context, target string) ([]agentstate.Observation, error) {
	watches, err := queryWatches(ctx, l.state, "SELECT target, body FROM watch WHERE body LIKE ?", `%"`+string(mq.ZOS)+`"%`)
	if err != nil {
		return nil, err
	}
	var prefixes []agentstate.Observation
	for _, other := range slices.Sorted(maps.Keys(watches)) {
		watch := watches[other]
		if other == target || watch.Platform != mq.ZOS || watch.Retired != nil {
			continue
		}
		seqs, err := l.querySeqs(ctx, "SELECT DISTINCT finish_seq FROM latest_run WHERE target = ? ORDER BY 1", other)
		if err != nil {
			return nil, err
		}
		for _, seq := range seqs {
			rec, err := l.RunAt(ctx, seq)
			if err != nil {
				return nil, err
			}
			started, _ := time.Parse(time.RFC3339, rec.Run.Started) // BeginRun has checked it
			for _, task := range rec.Only(other).Targets {
				for _, s := range task.Segments {
					name, ok := bsds.ParseArchiveName(strings.ToUpper(s.Name))
					row := agentstate.Observation{At: started, Kind: agentstate.OtherPrefixKind, Library: other, Segment: name.Prefix}
					if ok && !recovery.ParseState(s.State).IsExtra() && !slices.Contains(prefixes, row) {
						prefixes = append(prefixes, row)
					}
				}
			}
		}
	}
	return prefixes, nil
}
