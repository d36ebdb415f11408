package ledger

import (
	"context"
	"database/sql"
	"fmt"
	"time"

	"github.com/mqhk/mqhk/plugins/sdk"
)

// Provenance is the ledger's evidence of which copies were made for a target. A manifest names
// only the queue manager, and several of one name can share a store.
type Provenance struct {
	Runs map[string]bool // the IDs of the runs that acted on the target
	// Archivers has, by SHA-256, the targets that archived a segment with that content.
	Archivers map[string][]string
	Lineages  []string  // of the logs that were observed on the target
	Expired   time.Time // earlier runs may have left the ledger; zero if none has
}

// Provenance returns the evidence about a target, whose queue manager has the given name.
func (l *Ledger) Provenance(ctx context.Context, target, queueManager string) (Provenance, error) {
	p, err := l.readProvenance(ctx, target, queueManager)
	if err != nil {
		return Provenance{}, fmt.Errorf("reading which copies were made for %s: %w", target, err)
	}
	return p, nil
}

func (l *Ledger) readProvenance(ctx context.Context, target, queueManager string) (Provenance, error) {
	p := Provenance{Runs: map[string]bool{}, Archivers: map[string][]string{}}
	expired, err := lastExpiry(ctx, l.db)
	if err != nil {
		return p, err
	}
	p.Expired = expired.Before
	runs, err := queryAll(ctx, l.db, scanText, "SELECT DISTINCT run FROM audit_log WHERE kind = ? AND target = ?", kindIntent, target)
	if err != nil {
		return p, err
	}
	for _, run := range runs {
		p.Runs[run] = true
	}
	p.Lineages, err = queryAll(ctx, l.db, scanText, "SELECT DISTINCT lineage FROM recovery_point WHERE target = ? AND lineage <> ''", target)
	if err != nil {
		return p, err
	}
	err = l.forEachArchived(ctx, queueManager, func(archiver string, o outcome) {
		if o.SHA256 != "" {
			p.Archivers[o.SHA256] = append(p.Archivers[o.SHA256], archiver)
		}
	})
	return p, err
}

// forEachArchived visits the outcomes of the actions that wrote to a store, on all targets whose
// queue manager has the given name.
func (l *Ledger) forEachArchived(ctx context.Context, queueManager string, visit func(target string, o outcome)) error {
	return forEachRow(ctx, l.db, func(rows *sql.Rows) error {
		r, outcomes, err := scanOutcomes(rows)
		if err != nil {
			return err
		}
		for _, o := range outcomes {
			if o.State == sdk.Done && o.Store != "" {
				visit(r.Target, o)
			}
		}
		return nil
	}, "SELECT "+rowColumns+" FROM audit_log WHERE kind = ? AND target IN (SELECT target FROM used_store WHERE queue_manager = ? AND store NOT LIKE ?) ORDER BY seq",
		kindOutcome, queueManager, "%"+documentsSuffix)
}

func scanText(rows *sql.Rows) (text string, err error) {
	err = rows.Scan(&text)
	return text, err
}

// QueueManagerOf returns the name under which the stores have a target's copies, or "" if no
// action has recorded one.
func (l *Ledger) QueueManagerOf(ctx context.Context, target string) (string, error) {
	var name string
	err := l.db.QueryRowContext(ctx, "SELECT coalesce(max(queue_manager), '') FROM used_store WHERE target = ?", target).Scan(&name)
	if err != nil {
		return "", fmt.Errorf("looking up target %s: %w", target, err)
	}
	return name, nil
}
