package history

import (
	"context"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/plugins/sdk"
)

const (
	// batchSize is the number of runs that [List] reads at a time.
	batchSize = 100
	// maxFolded ends a limited list, which would otherwise read the whole ledger of a group that has only routine runs.
	maxFolded = 1000
)

// Routine is the kind of a routine run. It is empty for any other run.
type Routine string

// The kinds of routine run.
const (
	Backups        Routine = "took structure backups"
	PlannedBackups Routine = "planned structure backups"
	Checks         Routine = "checked structures and data sets"
)

// Row is one run, or several routine runs of one kind. In the second case, Run is the newest of them,
// with the targets and tasks of all.
type Row struct {
	Run
	Count int
	// Since is the start of the oldest run, and SimulatedSince its [Run.SimulatedAt].
	Since, SimulatedSince time.Time
}

// IsFolded reports whether the row stands for several runs.
func (r Row) IsFolded() bool { return r.Count > 1 }

// FoldedText says what the runs of a folded row have done.
func (r Row) FoldedText() string {
	return humanize.Count(r.Count, "routine run") + " only " + string(r.routine)
}

func (r *Row) fold(older Run) {
	r.Count++
	r.Since = older.Started
	r.SimulatedSince = older.SimulatedAt
	r.Simulated = r.Simulated && older.Simulated
	for _, name := range older.Targets {
		r.Targets = appendNew(r.Targets, name)
	}
	for _, name := range older.Tasks {
		r.Tasks = appendNew(r.Tasks, name)
	}
}

// Listing is a list of runs for people, newest first.
type Listing struct {
	Rows []Row
	Idle int // the runs that were left out
	// Before is the value of [ledger.Filter.Before] for the older runs. It is empty if there are none.
	Before string
}

// View says which runs of a [Listing] have a row of their own.
type View int

// The views.
const (
	EveryRun    View = iota
	Folded           // the routine runs of each kind share one row
	WithoutIdle      // likewise, and the idle runs are only counted
)

// List is like [Runs], but the limit of filter is that of the rows.
func List(ctx context.Context, l *ledger.Ledger, filter ledger.Filter, view View) (Listing, error) {
	limit := filter.Limit
	filter.Limit = batchSize
	if view == EveryRun && limit > 0 {
		filter.Limit = limit + 1 // one more shows whether there are older runs
	}
	list := Listing{Rows: []Row{}}
	rowOf := map[Routine]int{}
	folded := 0
	for {
		batch, err := Runs(ctx, l, filter)
		if err != nil {
			return Listing{}, err
		}
		for _, r := range batch {
			if limit > 0 && (len(list.Rows) == limit || folded == maxFolded) {
				list.Before = filter.Before
				return list, nil
			}
			filter.Before = r.ID
			i, hasRow := rowOf[r.routine]
			switch {
			case view == WithoutIdle && r.isIdle:
				list.Idle++
			case view != EveryRun && r.routine != "" && hasRow:
				list.Rows[i].fold(r)
				folded++
			default:
				rowOf[r.routine] = len(list.Rows)
				list.Rows = append(list.Rows, Row{Run: r, Count: 1})
			}
		}
		if len(batch) < filter.Limit {
			return list, nil
		}
	}
}

func routineOf(rec record.Record) Routine {
	isAlarm := func(f finding.Finding) bool { return f.Severity > finding.Info }
	isSpecial := func(t record.Target) bool {
		hasOtherWork := slices.ContainsFunc(t.Actions, func(a record.Action) bool { return !isStructureBackup(a, rec.IsDryRun(t)) })
		return hasOtherWork || removesLog(t) || t.Totals.Afterwards.Removed() > 0 || !rec.IsSuccess(t) || slices.ContainsFunc(t.Findings, isAlarm)
	}
	if !isOrdinary(rec) || rec.Run.Trigger != "" || rec.IsFirstRun() || len(rec.Targets) == 0 || slices.ContainsFunc(rec.Targets, isSpecial) {
		return ""
	}
	hasTaken := func(t record.Target) bool { return len(t.Actions) > 0 && !rec.IsDryRun(t) }
	hasPlanned := func(t record.Target) bool { return len(t.Actions) > 0 }
	checksOther := func(t record.Target) bool {
		isStorage := func(o record.Object) bool { return o.Kind == sdk.ObjectStructure || o.Kind == sdk.ObjectDataSet }
		return !t.HasNoLog() || t.Platform != string(mq.ZOS) || len(t.Objects) > 0 && !slices.ContainsFunc(t.Objects, isStorage)
	}
	switch {
	case slices.ContainsFunc(rec.Targets, hasTaken):
		return Backups
	case slices.ContainsFunc(rec.Targets, hasPlanned):
		return PlannedBackups
	case rec.Run.Key != "" && !slices.ContainsFunc(rec.Targets, checksOther):
		return Checks
	}
	return ""
}

func isStructureBackup(a record.Action, isDryRun bool) bool {
	if a.Kind != sdk.KindCommand || a.Outcome != sdk.Done && !isDryRun {
		return false
	}
	_, verb, _ := classify.Classify(mq.Language(a.Language), a.Command) // the guard has classified it before
	return verb == "BACKUP CFSTRUCT"
}
