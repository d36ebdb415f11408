package ledger

import (
	"bytes"
	"context"
	"database/sql"
	"database/sql/driver"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/mq"
)

// scenario runs steps on a ledger, and compares what they show with a golden file. On
// SQLite, each step is first tried with a failure of each of its database calls, and must
// report it: an unreadable hold or alarm must never look like none.
type scenario struct {
	*Ledger
	t      *testing.T
	clock  *fakeClock
	faults *faultyDatabase
	output strings.Builder
}

func newScenario(t *testing.T) (*scenario, context.Context) {
	s := &scenario{t: t, clock: newClock()}
	s.Ledger = mustOpen(t, stateDir(t), Options{Clock: s.clock.Now, Retention: 2 * oneDay})
	if !s.shared {
		s.faults = &faultyDatabase{driver: s.db.Driver(), path: s.path}
		must(t, s.db.Close())
		s.db = sql.OpenDB(s.faults)
		s.state.DB = s.db
	}
	t.Cleanup(func() { assertGolden(t, t.Name()+".txt", s.output.String()) })
	return s, t.Context()
}

func (s *scenario) do(step func() error) {
	s.t.Helper()
	for n := 1; s.faults != nil; n++ {
		s.faults.calls = 0
		s.faults.failing = n
		err := step()
		s.faults.failing = 0
		if s.faults.calls < n {
			break
		}
		if !errors.Is(err, errDatabase) {
			s.t.Fatalf("database call %d failed, but the step returned %v", n, err)
		}
	}
	must(s.t, step())
}

// doWithHead is for a change whose loss the head file must reveal.
func (s *scenario) doWithHead(step func() error) {
	s.t.Helper()
	s.do(step)
	head, _, err := s.head.read()
	must(s.t, err)
	if last, _ := s.LastSeq(s.t.Context()); head.Rows != last {
		s.t.Errorf("the head file has row %d of %d", head.Rows, last)
	}
}

var (
	zeroField = regexp.MustCompile(`"\w+":(""|0|false|null|\[\]|"0001-01-01T00:00:00Z")(?:,|(}))`)
	randomKey = regexp.MustCompile(`"[A-Z2-7]{16}"`)
)

func (s *scenario) show(label string, read func() (any, error)) {
	s.t.Helper()
	var result any
	s.do(func() (err error) {
		result, err = read()
		return err
	})
	text, err := json.Marshal(result)
	must(s.t, err)
	if response, ok := result.(mq.Response); ok {
		text = bytes.TrimSpace(response.Body)
	}
	text = zeroField.ReplaceAll(text, []byte("$2"))
	text = randomKey.ReplaceAll(text, []byte("RANDOM"))
	layout := strings.NewReplacer(`"`, "", ",},{", "},\n\t{", "},{", "},\n\t{", ",}", "}", "\n", "\n\t")
	fmt.Fprintf(&s.output, "%s: %s\n", label, layout.Replace(string(text)))
}

func (s *scenario) exec(statement string) {
	s.t.Helper()
	must(s.t, errorOf(s.db.Exec(statement)))
}

func errorOf[T any](_ T, err error) error { return err }

var errDatabase = errors.New("disk I/O error")

// faultyDatabase fails one call. While failing is set, it commits nothing, so that a step
// can be repeated.
type faultyDatabase struct {
	driver         driver.Driver
	path           string
	calls, failing int
}

func (d *faultyDatabase) fails() bool {
	d.calls++
	return d.calls == d.failing
}

func (d *faultyDatabase) Driver() driver.Driver { return d.driver }

func (d *faultyDatabase) Connect(context.Context) (driver.Conn, error) {
	conn, err := d.driver.Open(d.path)
	return faultyConn{conn, d}, err
}

type faultyConn struct {
	driver.Conn
	*faultyDatabase
}

func (c faultyConn) ExecContext(ctx context.Context, query string, args []driver.NamedValue) (driver.Result, error) {
	if c.fails() {
		return nil, errDatabase
	}
	return c.Conn.(driver.ExecerContext).ExecContext(ctx, query, args)
}

// QueryContext fails at once, or while the rows are read.
func (c faultyConn) QueryContext(context.Context, string, []driver.NamedValue) (driver.Rows, error) {
	if c.fails() {
		return nil, errDatabase
	}
	if c.fails() {
		return brokenRows{}, nil
	}
	return nil, driver.ErrSkip
}

func (c faultyConn) BeginTx(ctx context.Context, options driver.TxOptions) (driver.Tx, error) {
	if c.fails() {
		return nil, errDatabase
	}
	tx, err := c.Conn.(driver.ConnBeginTx).BeginTx(ctx, options)
	return faultyTx{tx, c.faultyDatabase}, err
}

type brokenRows struct{}

func (brokenRows) Columns() []string         { return nil }
func (brokenRows) Close() error              { return nil }
func (brokenRows) Next([]driver.Value) error { return errDatabase }

type faultyTx struct {
	driver.Tx
	*faultyDatabase
}

func (tx faultyTx) Commit() error {
	switch {
	case tx.failing == 0:
		return tx.Tx.Commit()
	case tx.fails():
		return errors.Join(errDatabase, tx.Rollback())
	}
	return tx.Rollback()
}
