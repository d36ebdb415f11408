package ledger

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"
)

// consoleRetention is how long the excerpt of a console log that is no longer read is kept.
const consoleRetention = 35 * 24 * time.Hour

// ConsoleExcerpt returns what was last saved of a z/OS console log, or nil.
func (l *Ledger) ConsoleExcerpt(ctx context.Context, name string) ([]byte, error) {
	var body []byte
	err := l.state.QueryRowContext(ctx, "SELECT body FROM console_excerpt WHERE name = ?", name).Scan(&body)
	if errors.Is(err, sql.ErrNoRows) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("reading the saved console messages: %w", err)
	}
	return decompress(body)
}

// SaveConsoleExcerpt replaces the excerpt of a console log. The position and the messages are
// one value, so they agree whichever agent writes last.
func (l *Ledger) SaveConsoleExcerpt(ctx context.Context, name string, excerpt []byte) error {
	body, err := compress(excerpt)
	if err != nil {
		return err
	}
	return l.update(ctx, "saving console messages", func(w *writeTx) error {
		if _, err := w.exec("DELETE FROM console_excerpt WHERE name = ? OR at < ?", name, toNanos(w.leaseNow.Add(-consoleRetention))); err != nil {
			return err
		}
		_, err := w.exec("INSERT INTO console_excerpt (name, at, body) VALUES (?, ?, ?)", name, toNanos(w.leaseNow), body)
		return err
	})
}
