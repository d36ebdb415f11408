// Package cmdstore implements stores of kind "command". Such a store passes segments to
// the user's own archive product by running three configured commands: archive, verify
// and restore. The manifests, which describe the copies, are kept in a local directory.
package cmdstore

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"os/exec"
	"sync"
	"time"

	"github.com/mqhk/mqhk/agent/internal/stall"
	"github.com/mqhk/mqhk/agent/store"
)

// Config configures a command store.
//
// Each command is the absolute path of a program followed by its arguments; no shell is
// involved. Arguments may contain {queue_manager}, {library}, {segment}, {opened},
// {closed} and {key}, a unique name that is safe as a file name. Verify and Restore may
// also use {bytes} and {sha256}.
type Config struct {
	// Name is the name of the store in the configuration.
	Name string
	// Path is the local directory of the manifests.
	Path string
	// Archive reads a segment from standard input. It must exit with status 0 only once
	// the segment is stored durably.
	Archive []string
	// Verify exits with status 0 if the copy is intact. Any other status marks the copy
	// as damaged until it verifies again.
	Verify []string
	// Restore writes a segment to standard output and exits with status 0 if it is
	// complete.
	Restore []string
	// Env names environment variables to pass to the commands, in addition to those of
	// procgroup.Environ.
	Env []string
	// Timeout limits each command. Zero means [DefaultTimeout].
	Timeout time.Duration
	// Rate limits how fast segments are read, in bytes per second. Zero means no limit.
	Rate int64
	// Ledger, if not nil, records and compares the checksums of copies.
	Ledger store.Ledger
	// Now returns the current time. Nil means time.Now.
	Now func() time.Time
}

// DefaultTimeout is the default time limit for a command.
const DefaultTimeout = time.Hour

// New returns a command store. It validates the commands but does not run them.
func New(config Config) (*store.Repository, error) {
	if config.Name == "" || config.Path == "" {
		return nil, errors.New("a command store requires a name and a path for its manifests")
	}
	if err := config.validate(); err != nil {
		return nil, fmt.Errorf("store %s: %w", config.Name, err)
	}
	if config.Timeout <= 0 {
		config.Timeout = DefaultTimeout
	}
	timeout := min(max(config.Timeout, time.Second), store.DefaultTimeout)
	programs := map[string]*stall.Watchdog{}
	for _, args := range [][]string{config.Archive, config.Verify, config.Restore} {
		programs[args[0]] = &stall.Watchdog{Path: args[0], Timeout: timeout}
	}
	return store.NewRepository(store.Config{
		Name: config.Name, Path: config.Path, Backend: backend{config, programs}, Sequential: true,
		Rate: config.Rate, FullSpeed: true, Timeout: timeout, Ledger: config.Ledger, Now: config.Now,
	})
}

func (c Config) validate() error {
	return errors.Join(
		validateArgs("archive", c.Archive, archivePlaceholders),
		validateArgs("verify", c.Verify, allPlaceholders),
		validateArgs("restore", c.Restore, allPlaceholders))
}

// backend implements [store.Backend] by running the configured commands.
type backend struct {
	config   Config
	programs map[string]*stall.Watchdog // by path
}

// Write runs the archive command and then the verify command.
func (b backend) Write(ctx context.Context, m *store.Manifest, opts store.WriteOptions, src io.Reader) error {
	input := &hashingReader{ctx: ctx, src: src, hash: sha256.New()}
	err := b.run(ctx, "archive", b.config.Archive, *m, input)
	complete, readErr := input.finish(m)
	switch {
	case readErr != nil:
		return fmt.Errorf("reading the segment: %w", readErr)
	case err != nil:
		return err
	case !complete:
		return fmt.Errorf("%w: command archive reported success before reading all input", store.ErrDamaged)
	}
	if err := m.CheckSize(opts.Size); err != nil {
		return err
	}
	return b.Verify(ctx, *m, opts.LowPriority)
}

// Verify runs the verify command. Only a non-zero exit status means damage; a timeout or
// signal does not.
func (b backend) Verify(ctx context.Context, m store.Manifest, _ bool) error {
	stall.Expect(ctx, m.Bytes)
	err := b.run(ctx, "verify", b.config.Verify, m, nil)
	var status *exec.ExitError
	if errors.As(err, &status) && status.Exited() {
		return fmt.Errorf("%w: %w", store.ErrDamaged, err)
	}
	return err
}

// Open starts the restore command and returns its output.
func (b backend) Open(ctx context.Context, m store.Manifest) (io.ReadCloser, error) {
	process, err := b.start(ctx, "restore", b.config.Restore, m)
	if err != nil {
		return nil, err
	}
	return store.NewVerifyingReader(process, m), nil
}

// hashingReader is the standard input of the archive command. It hashes the data and
// records whether reading ended with EOF or an error. It needs a mutex because a Read may
// still be in progress after the command is killed.
type hashingReader struct {
	ctx context.Context
	src io.Reader

	mu     sync.Mutex
	hash   hash.Hash
	size   int64
	sawEOF bool
	err    error
}

func (r *hashingReader) Read(b []byte) (int, error) {
	n, err := r.src.Read(b)
	r.mu.Lock()
	defer r.mu.Unlock()
	_, _ = r.hash.Write(b[:n]) // never fails
	r.size += int64(n)
	if errors.Is(err, io.EOF) {
		r.sawEOF = true
		stall.Expect(r.ctx, r.size) // the command may only have written a temporary file
	} else if err != nil {
		r.err = err
	}
	return n, err
}

// finish sets the size and digest in m. It reports whether the input was read to EOF, and
// any read error.
func (r *hashingReader) finish(m *store.Manifest) (complete bool, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	m.Bytes = r.size
	m.SHA256 = hex.EncodeToString(r.hash.Sum(nil))
	return r.sawEOF, r.err
}
