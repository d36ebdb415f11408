package postgres

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"

	"github.com/jackc/pgx/v5/pgconn"
)

// ErrUnavailable is wrapped by every error of the server or of the connection to it.
var ErrUnavailable = errors.New("the ledger's database is not available")

// ErrUnreachable is the case of ErrUnavailable in which the server did not respond.
var ErrUnreachable = fmt.Errorf("%w", ErrUnavailable)

// poolerAdvice is for the errors of a pooler that lends one server connection to several clients in turn.
const poolerAdvice = `if "url" in the ledger block names a pooler, use its session mode (in PgBouncer, pool_mode = session); see docs/guides/postgresql.md`

// adviceByCode maps SQLSTATE codes, or their two-character classes, to what the user
// should do. See "PostgreSQL Error Codes" in the PostgreSQL manual.
var adviceByCode = map[string]string{
	"25006": "the server must be a primary; " + poolerAdvice, // read-only transaction
	"26000": poolerAdvice,                                    // a prepared statement does not exist
	"28":    `correct the user or password of "url" in the ledger block, or pg_hba.conf`,
	"3D000": `create the database, or correct "url" in the ledger block`,
	"42501": `grant the privilege, or give the ownership, to the user of "url" in the ledger block; see docs/guides/postgresql.md`,
	"42704": `correct the parameters of "url" in the ledger block`,
	"42P05": poolerAdvice, // a prepared statement already exists
	"42P07": `"url" in the ledger block must name a database or schema that only mqhk uses`,
	"53100": "free some space on the database server",
	"55P03": "another process has a lock; try again",
}

// databaseError is a driver error with a one-line message.
type databaseError struct {
	message string
	cause   error
}

func (e *databaseError) Error() string   { return ErrUnavailable.Error() + ": " + e.message }
func (e *databaseError) Unwrap() []error { return []error{ErrUnavailable, e.cause} }

// outageCounter counts the operations that failed for lack of a connection.
type outageCounter struct{ atomic.Int64 }

// classify calls the function classify, and counts an outage.
func (c *outageCounter) classify(ctx context.Context, err error) error {
	var serverErr *pgconn.PgError
	rejected := errors.As(err, &serverErr) && serverErr.SeverityUnlocalized == "ERROR" // FATAL ends the connection
	if err != nil && ctx.Err() == nil && !rejected {
		c.Add(1)
	}
	return classify(ctx, err)
}

// classify wraps a driver error with ErrUnavailable and advice. ctx is the caller's
// context, whose cancellation is not a failure of the database.
func classify(ctx context.Context, err error) error {
	var serverErr *pgconn.PgError
	var connectErr *pgconn.ConnectError
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return ctx.Err()
	case errors.As(err, &serverErr):
		message := fmt.Sprintf("%s (SQLSTATE %s)", serverErr.Message, serverErr.Code)
		for code, advice := range adviceByCode {
			if strings.HasPrefix(serverErr.Code, code) {
				message += "; " + advice
			}
		}
		if strings.Contains(serverErr.Message, "pooling mode") { // PgBouncer's own errors all have one code
			message += "; " + poolerAdvice
		}
		return &databaseError{message, serverErr}
	case errors.As(err, &connectErr):
		// There is a line for each address and TLS mode that was tried. The cause is
		// dropped, because it holds the password.
		first, _, _ := strings.Cut(connectErr.Unwrap().Error(), "\n")
		return fmt.Errorf(`%w: %s; check the server and "url" in the ledger block`, ErrUnreachable, first)
	case errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf("%w: the server did not respond in time", ErrUnreachable)
	}
	return &databaseError{err.Error(), err}
}
