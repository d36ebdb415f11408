// Package xarm is a fake XA resource manager, such as a database, for testing the
// two-phase commits that a simulated queue manager coordinates. It keeps account balances
// in one crash-safe file. The changes of a transaction are held in memory until it is
// prepared, and applied when it is committed. An XID identifies a transaction.
package xarm

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"sync"

	"github.com/mqhk/mqhk/internal/fsys"
)

// ErrPrepared reports an attempt to change a prepared transaction.
var ErrPrepared = errors.New("the transaction is prepared")

// Ledger is the resource manager: a set of accounts with balances. It is unrelated to
// mqhk's own ledger, and is safe for concurrent use.
type Ledger struct {
	disk fsys.FS
	file string
	name string

	mu     sync.Mutex
	state  state
	active map[string]amounts // transactions not yet prepared, by XID in hexadecimal
}

// amounts maps account names to balances or to changes in balance.
type amounts map[string]int64

// state is the content of the file.
type state struct {
	Format   int
	Balances amounts
	Prepared map[string]amounts // by XID in hexadecimal
}

const formatVersion = 1

// Open opens the ledger stored in file. A missing file yields an empty ledger.
func Open(d fsys.FS, file, name string) (*Ledger, error) {
	l := &Ledger{disk: d, file: file, name: name, active: map[string]amounts{}}
	content, err := fsys.ReadAll(d, file)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		l.state = state{Format: formatVersion, Balances: amounts{}, Prepared: map[string]amounts{}}
		return l, nil
	case err == nil:
		l.state, err = parse(content)
	}
	if err != nil {
		return nil, fmt.Errorf("opening ledger %s: %w", name, err)
	}
	return l, nil
}

func parse(content []byte) (state, error) {
	s := state{Balances: amounts{}, Prepared: map[string]amounts{}}
	if err := json.Unmarshal(content, &s); err != nil {
		return state{}, err
	}
	if s.Format != formatVersion {
		return state{}, fmt.Errorf("unsupported format %d, want %d", s.Format, formatVersion)
	}
	for xid := range s.Prepared {
		if _, err := hex.DecodeString(xid); err != nil {
			return state{}, fmt.Errorf("transaction %q: %w", xid, err)
		}
	}
	if s.Balances == nil {
		s.Balances = amounts{}
	}
	if s.Prepared == nil {
		s.Prepared = map[string]amounts{}
	}
	return s, nil
}

// Name returns the name passed to [Open].
func (l *Ledger) Name() string { return l.name }

// Add adds amount to an account within a transaction.
func (l *Ledger) Add(xid []byte, account string, amount int64) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	key := hex.EncodeToString(xid)
	if _, prepared := l.state.Prepared[key]; prepared {
		return fmt.Errorf("changing account %s: %w", account, ErrPrepared)
	}
	if l.active[key] == nil {
		l.active[key] = amounts{}
	}
	l.active[key][account] += amount
	return nil
}

// Balance returns the committed balance of an account.
func (l *Ledger) Balance(account string) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.state.Balances[account]
}

// Prepare makes the changes of a transaction durable.
func (l *Ledger) Prepare(_ context.Context, xid []byte) error {
	key := hex.EncodeToString(xid)
	return l.update("preparing", key, func(s *state) {
		s.Prepared[key] = l.active[key]
	})
}

// Commit applies the changes of a prepared transaction. An unknown transaction is treated
// as already committed.
func (l *Ledger) Commit(_ context.Context, xid []byte) error {
	key := hex.EncodeToString(xid)
	return l.update("committing", key, func(s *state) {
		for account, amount := range s.Prepared[key] {
			s.Balances[account] += amount
		}
		delete(s.Prepared, key)
	})
}

// Rollback discards the changes of a transaction, prepared or not.
func (l *Ledger) Rollback(_ context.Context, xid []byte) error {
	key := hex.EncodeToString(xid)
	return l.update("rolling back", key, func(s *state) { delete(s.Prepared, key) })
}

// Recover returns the XIDs of the prepared transactions.
func (l *Ledger) Recover(context.Context) ([][]byte, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var xids [][]byte
	for _, key := range slices.Sorted(maps.Keys(l.state.Prepared)) {
		xid, err := hex.DecodeString(key)
		if err != nil {
			return nil, fmt.Errorf("recovering ledger %s: %w", l.name, err)
		}
		xids = append(xids, xid)
	}
	return xids, nil
}

// update applies fn to a copy of the state, saves the copy atomically, and removes the
// transaction key from the active set. If saving fails, nothing changes. op names the
// operation in errors.
func (l *Ledger) update(op, key string, fn func(*state)) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	next := state{Format: formatVersion, Balances: maps.Clone(l.state.Balances), Prepared: maps.Clone(l.state.Prepared)}
	fn(&next)
	content, err := json.MarshalIndent(&next, "", " ")
	if err == nil {
		err = fsys.Replace(l.disk, l.file, append(content, '\n'))
	}
	if err != nil {
		return fmt.Errorf("%s transaction %s in ledger %s: %w", op, key, l.name, err)
	}
	l.state = next
	delete(l.active, key)
	return nil
}
