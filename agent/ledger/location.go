package ledger

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"time"

	"github.com/mqhk/mqhk/agent/ledger/internal/sqlite"
)

// LogLocation says where the extents of a Multiplatforms log really are.
type LogLocation struct {
	Target      string     `json:"target"`
	Path        string     `json:"path"`      // as the queue manager reports it
	RealPath    string     `json:"real_path"` // without symbolic links
	Inode       string     `json:"inode"`
	Machine     string     `json:"machine"`
	Incarnation string     `json:"incarnation"` // identifies the log and the queue manager's start
	Current     ExtentTime `json:"current"`
	Previous    ExtentTime `json:"previous"` // the extent before Current

	AcceptedBy string   `json:"accepted_by,omitempty"` // set if an operator recorded the location
	SharedWith []string `json:"shared_with,omitempty"` // the targets that an operator has accepted in the same directory
	// Standbys has the targets that have said, during this start of the queue manager, that they are
	// its standbys or replicas. The value is the Incarnation in the target's own location at that time.
	Standbys map[string]string `json:"standbys,omitempty"`
}

// ExtentTime says when an extent was last written.
type ExtentTime struct {
	Name     string    `json:"name"`
	Modified time.Time `json:"modified"` // in UTC
}

// LogLocation returns the recorded location of a target's log, or the zero value.
func (l *Ledger) LogLocation(ctx context.Context, target string) (LogLocation, error) {
	found, err := l.readLocations(ctx, "target = ?", target)
	if len(found) == 0 {
		return LogLocation{}, err
	}
	return found[0], nil
}

// LogLocationsAt returns the recorded locations that have the given real path.
func (l *Ledger) LogLocationsAt(ctx context.Context, realPath string) ([]LogLocation, error) {
	return l.readLocations(ctx, "real_path = ?", realPath)
}

// OtherLogLocations returns the recorded locations of all targets but one.
func (l *Ledger) OtherLogLocations(ctx context.Context, target string) ([]LogLocation, error) {
	return l.readLocations(ctx, "target <> ?", target)
}

func (l *Ledger) readLocations(ctx context.Context, condition, arg string) ([]LogLocation, error) {
	found, err := queryAll(ctx, l.state, scanLocation, "SELECT body FROM log_location WHERE "+condition+" ORDER BY target", arg)
	if err != nil {
		return nil, fmt.Errorf("reading the locations of logs: %w", sqlite.Classify(err))
	}
	return found, nil
}

func scanLocation(rows *sql.Rows) (LogLocation, error) {
	var body []byte
	if err := rows.Scan(&body); err != nil {
		return LogLocation{}, err
	}
	var location LogLocation
	err := json.Unmarshal(body, &location)
	return location, err
}

// RecordLogLocation replaces the location of a target's log. One that an operator has accepted
// is also added to the audit log.
func (l *Ledger) RecordLogLocation(ctx context.Context, location LogLocation) error {
	body, err := json.Marshal(location)
	if err != nil {
		return err
	}
	return l.update(ctx, "recording the location of the log of "+location.Target, func(w *writeTx) error {
		if location.AcceptedBy != "" {
			if _, err := w.appendRow(row{Kind: kindLocation, Target: location.Target, Body: body}); err != nil {
				return err
			}
		}
		_, err := w.exec(`INSERT INTO log_location (target, real_path, body) VALUES (?, ?, ?)
			ON CONFLICT (target) DO UPDATE SET real_path = excluded.real_path, body = excluded.body`, location.Target, location.RealPath, string(body))
		return err
	})
}
