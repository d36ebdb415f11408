package zos

import (
	"context"
	"iter"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/plaintext"
)

// maxQuotedQuery is the number of characters of a query that a finding quotes.
const maxQuotedQuery = 80

// queryAgent returns the agent's notes, holds or history about the named group or member. If
// the query fails, it adds a finding and returns no rows.
func (r *reader) queryAgent(language mq.Language, name, query string) []byte {
	body, err := r.query(language, name, query)
	if err != nil {
		r.reportInvalid(language, name, query, err)
		return nil
	}
	return body
}

// reportInvalid adds a finding for each problem in the response to a query.
func (r *reader) reportInvalid(language mq.Language, name, query string, problems ...error) {
	for _, problem := range problems {
		r.report(finding.New(finding.ResponseInvalid, "%s %s: %s: %v", language, name, plaintext.Truncate(query, maxQuotedQuery), problem).About(name))
	}
}

// readNotes reads the notes on the group and its members.
func (r *reader) readNotes() {
	for _, name := range r.groupAndMembers(r.memberNames()) {
		notes, problems := agentstate.DecodeNotes(name, r.queryAgent(mq.Note, name, agentstate.NotesQuery))
		r.reportInvalid(mq.Note, name, agentstate.NotesQuery, problems...)
		for _, n := range notes {
			if n.AppliesTo(r.target.Name) {
				r.group.Notes = append(r.group.Notes, n)
			}
		}
	}
}

// readHolds reads the unexpired holds on the group and its members.
func (r *reader) readHolds() {
	for _, name := range r.groupAndMembers(r.memberNames()) {
		holds, problems := agentstate.DecodeHolds(name, r.queryAgent(mq.Hold, name, agentstate.HoldsQuery))
		r.reportInvalid(mq.Hold, name, agentstate.HoldsQuery, problems...)
		for _, h := range holds {
			if !h.Expired(r.observed) {
				r.group.Holds = append(r.group.Holds, h)
			}
		}
	}
}

// readBackupPoints reads the backup points of all members, if a task has a recovery window,
// and where the log of each hold began.
func (r *reader) readBackupPoints() {
	if r.target.RecoveryWindow == 0 && len(r.group.Holds) == 0 {
		return
	}
	history := recovery.BackupHistory{Now: r.observed, Longest: r.target.RecoveryWindow}
	for seen := range r.queryHistory(agentstate.BackupPointsQuery) {
		if known, ok := seen.KnownSegment(); ok {
			r.group.Known = append(r.group.Known, known)
		}
		seen.AddTo(&history)
	}
	if r.target.RecoveryWindow > 0 {
		r.group.BackupPoints = history
	}
}

// readOwners reads what the ledger knows about the owners of data sets that no BSDS lists. That is
// much work, so it is done only if there are such data sets.
func (r *reader) readOwners() {
	hasUnlisted, hasLoneCopy := r.findUnlisted()
	if hasLoneCopy {
		r.group.DeletedLogs = map[string]DeletedLog{}
		for row := range r.queryHistory(agentstate.DeletedLogsQuery) {
			if row.Kind == agentstate.DeletedLogKind {
				r.group.DeletedLogs[row.Segment] = DeletedLog{Member: row.Library, At: row.At}
			}
		}
	}
	if hasUnlisted {
		r.group.OtherPrefixUsers = map[string][]string{}
		for row := range r.queryHistory(agentstate.OtherPrefixesQuery) {
			if row.Kind == agentstate.OtherPrefixKind {
				r.group.OtherPrefixUsers[row.Segment] = append(r.group.OtherPrefixUsers[row.Segment], "target "+row.Library)
			}
		}
	}
}

// Kinds of [Sample] for z/OS. They measure a shared message data set (SMDS),
// which holds large messages for a coupling facility structure and is owned by one
// member.
const (
	UsedBlocks  = "smds-used"    // data blocks that hold messages
	ExtentCount = "smds-extents" // number of extents of the data set
)

// ReadSamples returns the history samples that match the selections, in no particular
// order. Each loop over the result runs the query again. A querier that replays a
// transcript may return other samples too. Problems are added to g.Findings.
func (g *Group) ReadSamples(ctx context.Context, querier mq.Querier, selections ...mq.Selection) iter.Seq[Sample] {
	return func(yield func(Sample) bool) {
		if len(selections) == 0 {
			return
		}
		r := newReader(ctx, querier, mq.Target{Name: g.Name})
		r.group.Findings = g.Findings
		r.querySamples(mq.SamplesQuery(selections...))(yield)
		g.Findings = r.group.Findings
	}
}

// readHistory reads the group's whole history, which can have millions of rows.
func (r *reader) readHistory() {
	r.group.History = slices.SortedStableFunc(r.querySamples(agentstate.SegmentsQuery), func(a, b Sample) int { return a.At.Compare(b.At) })
}

// queryHistory runs a history query and returns its rows. It adds a finding for each invalid one.
func (r *reader) queryHistory(query string) iter.Seq[agentstate.Observation] {
	body := r.queryAgent(mq.History, r.target.Name, query)
	return func(yield func(agentstate.Observation) bool) {
		for row, problem := range agentstate.DecodeHistory(body) {
			if problem != nil {
				r.reportInvalid(mq.History, r.target.Name, query, problem)
			} else if !yield(row) {
				return
			}
		}
	}
}

// querySamples runs a history query and returns its rows as samples.
func (r *reader) querySamples(query string) iter.Seq[Sample] {
	rows := r.queryHistory(query)
	return func(yield func(Sample) bool) {
		for seen := range rows {
			sample := Sample{
				At:        seen.At,
				Kind:      r.intern(seen.Kind),
				Structure: r.intern(strings.ToUpper(seen.Library)),
				Owner:     r.intern(strings.ToUpper(seen.Segment)),
				Value:     parseNumber(seen.Position),
			}
			if !yield(sample) {
				return
			}
		}
	}
}

// Series returns the samples of one kind, oldest first. owner is the member whose data
// set was measured, or empty for samples of the structure itself.
func (g *Group) Series(kind, structure, owner string) []Sample {
	var result []Sample
	for _, s := range g.History {
		if s.Kind == kind && s.Structure == structure && s.Owner == owner && s.Value.Known {
			result = append(result, s)
		}
	}
	return result
}
