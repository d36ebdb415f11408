package ledger

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
)

// LogLocation says where the extents of a Multiplatforms log really are.
type LogLocation struct {
	Target      string `json:"-"`
	Path        string `json:"path"`      // as the queue manager reports it
	RealPath    string `json:"real_path"` // without symbolic links
	Inode       string `json:"inode"`
	Machine     string `json:"machine"`
	Incarnation string `json:"incarnation"` // identifies the log and the queue manager's start

	AcceptedBy string   `json:"accepted_by,omitempty"` // set if an operator recorded the location
	SharedWith []string `json:"shared_with,omitempty"` // the targets that an operator has accepted in the same directory
}

const latestLocationSQL = "seq IN (SELECT max(seq) FROM audit_log WHERE kind = '" + kindLocation + "' GROUP BY target)"

// LogLocation returns the last recorded location of a target's log, or the zero value.
func (l *Ledger) LogLocation(ctx context.Context, target string) (LogLocation, error) {
	found, err := l.readLocations(ctx, "kind = '"+kindLocation+"' AND target = ? ORDER BY seq DESC LIMIT 1", target)
	if len(found) == 0 {
		return LogLocation{}, err
	}
	return found[0], nil
}

// LogLocationsAt returns the last recorded locations that have the given real path.
func (l *Ledger) LogLocationsAt(ctx context.Context, realPath string) ([]LogLocation, error) {
	return l.readLocations(ctx, latestLocationSQL+" AND task = ? ORDER BY target", realPath)
}

func (l *Ledger) readLocations(ctx context.Context, condition, arg string) ([]LogLocation, error) {
	scan := func(rows *sql.Rows) (LogLocation, error) {
		r, err := scanRow(rows)
		if err != nil {
			return LogLocation{}, err
		}
		location := LogLocation{Target: r.Target}
		err = json.Unmarshal(r.Body, &location)
		return location, err
	}
	found, err := queryAll(ctx, l.db, scan, "SELECT "+rowColumns+" FROM audit_log WHERE "+condition, arg)
	if err != nil {
		return nil, fmt.Errorf("reading the locations of logs: %w", err)
	}
	return found, nil
}

// RecordLogLocation replaces the location of a target's log.
func (l *Ledger) RecordLogLocation(ctx context.Context, location LogLocation) error {
	return l.update(ctx, "recording the location of the log of "+location.Target, func(w *writeTx) error {
		_, err := w.appendJSON(row{Kind: kindLocation, Target: location.Target, Task: location.RealPath}, location)
		return err
	})
}
