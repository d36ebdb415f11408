package service

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/policies"
)

// LedgerDirName is the name of the ledger's subdirectory in the state directory. The
// ledger has its own directory so that it can have mode 0700, whatever else the state
// directory contains.
const LedgerDirName = "ledger"

// SimulatorStateDirName is the name of a subdirectory that "mqhk init --simulator" creates
// in a configuration directory. If it exists, it is the default state directory, except
// with --transcript. The ledger identifies targets by name alone, so each estate needs a
// ledger of its own. This is not a setting, because holds must reach the right ledger even
// if the configuration has syntax errors.
const SimulatorStateDirName = "simulator-state"

// forSource returns the service to use for the targets of source. A transcript normally
// comes from a real system, whose holds and notes are not in the simulator's ledger.
func (s *Service) forSource(source Source) *Service {
	if source.Transcript != "" {
		return s.withoutSimulatorState()
	}
	return s
}

func (s *Service) withoutSimulatorState() *Service {
	adjusted := *s
	adjusted.ignoreSimulatorState = true
	return &adjusted
}

// SimulatorStateDir returns the configuration's own state directory, if it is in use.
func (s *Service) SimulatorStateDir() (string, bool) {
	config, ok := s.FindConfig()
	if !ok || s.StateDir != "" || s.ignoreSimulatorState {
		return "", false
	}
	dir := filepath.Join(lockFileDir(config), SimulatorStateDirName)
	info, err := os.Stat(dir)
	return dir, err == nil && info.IsDir()
}

// stateDir returns StateDir, the state directory of a simulator configuration, or the
// user's state directory. Only the second can depend on the working directory, because
// the configuration may be ./mqhk.d.
func (s *Service) stateDir() (string, error) {
	if s.StateDir != "" {
		return s.StateDir, nil
	}
	if dir, ok := s.SimulatorStateDir(); ok {
		return dir, nil
	}
	if s.DefaultStateDir != "" {
		return s.DefaultStateDir, nil
	}
	// The XDG Base Directory Specification says to ignore a relative path.
	if dir := os.Getenv("XDG_STATE_HOME"); filepath.IsAbs(dir) {
		return filepath.Join(dir, "mqhk"), nil
	}
	if dir := os.Getenv("LocalAppData"); runtime.GOOS == "windows" && dir != "" {
		return filepath.Join(dir, "mqhk"), nil
	}
	home, err := os.UserHomeDir()
	if err != nil {
		return "", InvalidErrorf("cannot find a state directory: name one with --state (%w)", err)
	}
	return filepath.Join(home, ".local", "state", "mqhk"), nil
}

// ledgerDir returns the directory of the SQLite ledger, or of this host's head file for a
// PostgreSQL ledger.
func (s *Service) ledgerDir() (string, error) {
	dir, err := s.stateDir()
	return filepath.Join(dir, LedgerDirName), err
}

// ledgerAddress says where the ledger is.
type ledgerAddress struct {
	dir string
	url policies.Secret // empty for SQLite
}

// findLedger reads the configuration's ledger block. It fails instead of selecting SQLite
// if that block cannot be read, because no agent would see a hold in the wrong ledger.
func (s *Service) findLedger() (ledgerAddress, error) {
	dir, err := s.ledgerDir()
	path, found := s.FindConfig()
	if err != nil || !found {
		return ledgerAddress{dir: dir}, err
	}
	block, err := policies.LoadLedger(path)
	if err != nil {
		return ledgerAddress{}, InvalidErrorf("cannot tell which ledger to use: %w", err)
	}
	return ledgerAddress{dir, block.URL}, nil
}

// String returns the directory or the database. Results include it, so that an operator
// notices an entry made in the wrong ledger.
func (a ledgerAddress) String() string { return ledger.Location(a.dir, a.url.Reveal()) }

func (a ledgerAddress) open(ctx context.Context) (*ledger.Ledger, error) {
	l, err := ledger.Open(ctx, a.dir, ledger.Options{URL: a.url.Reveal()})
	return l, ClassifyLedgerError(err)
}

func (a ledgerAddress) openReadOnly(ctx context.Context) (*ledger.Ledger, error) {
	l, err := ledger.OpenReadOnly(ctx, a.dir, ledger.Options{URL: a.url.Reveal()})
	if errors.Is(err, ledger.ErrNotExist) {
		return nil, nil
	}
	return l, ClassifyLedgerError(err)
}

// OpenLedger opens the ledger for writing and creates it if necessary.
func (s *Service) OpenLedger(ctx context.Context) (*ledger.Ledger, error) {
	address, err := s.findLedger()
	if err != nil {
		return nil, err
	}
	return address.open(ctx)
}

// openLedgerReadOnly opens the ledger for reading. It returns nil if there is none.
func (s *Service) openLedgerReadOnly(ctx context.Context) (*ledger.Ledger, error) {
	address, err := s.findLedger()
	if err != nil {
		return nil, err
	}
	return address.openReadOnly(ctx)
}

// requireLedger returns an error if there is no ledger, for an operation that must not
// create one. The ledger may still be unusable.
func (s *Service) requireLedger(ctx context.Context) error {
	address, err := s.findLedger()
	if err != nil {
		return err
	}
	l, err := address.openReadOnly(ctx)
	if l == nil && err == nil {
		return noLedgerError(address.String())
	}
	s.CloseLedger(l)
	return nil
}

// openOptionalLedger opens the ledger read-only for an operation that can work
// without it. It returns nil if there is none or it is unreadable.
func (s *Service) openOptionalLedger(ctx context.Context) *ledger.Ledger {
	l, err := s.openLedgerReadOnly(ctx)
	if err != nil {
		s.Log.Warn("continuing without the ledger", "err", err)
	}
	return l
}

// CloseLedger closes l, which may be nil. An error is only logged, because all
// writes are already durable.
func (s *Service) CloseLedger(l *ledger.Ledger) {
	if l == nil {
		return
	}
	if err := l.Close(); err != nil {
		s.Log.Warn("closing the ledger", "err", err)
	}
}

// updateLedger opens the ledger for writing, calls update with the ledger and its
// location, and closes it.
func (s *Service) updateLedger(ctx context.Context, update func(l *ledger.Ledger, dir string) error) error {
	return s.useLedger(ctx, ledgerAddress.open, update)
}

// readLedger opens the ledger for reading, calls read with the ledger and its location,
// and closes it. If there is no ledger, read is called with nil.
func (s *Service) readLedger(ctx context.Context, read func(l *ledger.Ledger, dir string) error) error {
	return s.useLedger(ctx, ledgerAddress.openReadOnly, read)
}

func (s *Service) useLedger(ctx context.Context, open func(ledgerAddress, context.Context) (*ledger.Ledger, error), use func(*ledger.Ledger, string) error) error {
	address, err := s.findLedger()
	if err != nil {
		return err
	}
	l, err := open(address, ctx)
	if err != nil {
		return err
	}
	defer s.CloseLedger(l)
	return ClassifyLedgerError(use(l, address.String()))
}

// LedgerHead identifies the content of a ledger by the length and the last hash of its
// audit log.
type LedgerHead struct {
	Rows int64  `json:"rows"`
	Sum  string `json:"sum"` // hash over all rows
}

// VerifyLedger reads the whole ledger and checks that it has not been modified.
func (s *Service) VerifyLedger(ctx context.Context) (result LedgerHead, err error) {
	err = s.readLedger(ctx, func(l *ledger.Ledger, dir string) error {
		if l == nil {
			return noLedgerError(dir)
		}
		head, err := l.Verify(ctx)
		result = LedgerHead{Rows: head.Rows, Sum: head.Sum}
		return err
	})
	return result, err
}

// Imported is the result of [Service.ImportLedger].
type Imported struct {
	Entries int    `json:"imported"` // holds and notes
	Ledger  string `json:"ledger"`   // the database
}

// ImportLedger copies the active holds and notes from this host's SQLite ledger to PostgreSQL.
func (s *Service) ImportLedger(ctx context.Context) (Imported, error) {
	address, err := s.findLedger()
	if err != nil {
		return Imported{}, err
	}
	if address.url.Reveal() == "" {
		return Imported{}, InvalidErrorf("the configuration has no ledger block; add one that names the PostgreSQL database")
	}
	entries, err := ledger.Import(ctx, address.dir, ledger.Options{URL: address.url.Reveal()})
	return Imported{entries, address.String()}, ClassifyLedgerError(err)
}

// Acceptance is the result of [Service.AcceptLedger].
type Acceptance struct {
	Accepted bool   `json:"accepted"` // false if there was nothing to accept
	Ledger   string `json:"ledger"`   // the ledger's directory or database
}

// AcceptLedger records that the operator accepts the ledger in its current state,
// after it was lost, moved or restored from a copy. It writes nothing if the ledger
// is consistent, and it never creates one.
func (s *Service) AcceptLedger(ctx context.Context, reason string) (result Acceptance, err error) {
	if err := s.requireLedger(ctx); err != nil {
		return result, err
	}
	err = s.updateLedger(ctx, func(l *ledger.Ledger, location string) error {
		result.Ledger = location
		_, err := l.Verify(ctx)
		if result.Accepted = errors.As(err, new(*ledger.IntegrityError)); !result.Accepted {
			return err
		}
		return classifyEntryError(l.Accept(ctx, CurrentUser(), reason))
	})
	return result, err
}

func noLedgerError(dir string) error {
	return failedError(fmt.Errorf("%w: %s (%s)", ledger.ErrNotExist, dir, wrongLedgerHint(dir)))
}

// wrongLedgerHint names the setting that selected the ledger at a [ledger.Location].
func wrongLedgerHint(location string) string {
	if strings.HasPrefix(location, "PostgreSQL database ") {
		return `is "url" in the ledger block right?`
	}
	return "is --state right?"
}
