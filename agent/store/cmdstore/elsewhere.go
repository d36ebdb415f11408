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

	"github.com/mqhk/mqhk/agent/store"
)

// keptElsewhere leaves the contents to the site's own archive.
type keptElsewhere struct{ settings Config }

// CanRemove returns false because the archive product applies its own retention.
func (k keptElsewhere) CanRemove() bool { return false }

// present can't tell: only the archive knows.
func (k keptElsewhere) Stat(store.Manifest) error { return nil }

func (k keptElsewhere) RemoveStale(store.Manifest) error { return nil }

// keep hands over a content, all of it, and has it verified.
func (k keptElsewhere) Write(ctx context.Context, m *store.Manifest, how store.WriteOptions, from io.Reader) error {
	source := &source{from: from, hash: sha256.New()}
	err := k.run(ctx, "archive", k.settings.Archive, *m, source)
	ended, failed := source.outcome(m)
	switch {
	case failed != nil:
		return fmt.Errorf("reading it: %w", failed)
	case err != nil:
		return err
	case !ended:
		return fmt.Errorf("%w: command archive said that it has all before it had read all", store.ErrDamaged)
	}
	if err := m.CheckSize(how.Size); err != nil {
		return err
	}
	return k.Verify(ctx, *m, how.LowPriority)
}

// compare has the archive look at its copy; the exit status decides.
func (k keptElsewhere) Verify(ctx context.Context, m store.Manifest, _ bool) error {
	err := k.run(ctx, "verify", k.settings.Verify, m, nil)
	var status *exec.ExitError
	if errors.As(err, &status) && status.Exited() {
		return fmt.Errorf("%w: %w", store.ErrDamaged, err)
	}
	return err
}

// open lets the archive write the content, which is compared while it is read.
func (k keptElsewhere) Open(ctx context.Context, m store.Manifest) (io.ReadCloser, error) {
	process, err := k.start(ctx, "restore", k.settings.Restore, m)
	if err != nil {
		return nil, err
	}
	return store.NewVerifyingReader(process, m), nil
}

// source is what a command reads. It remembers whether that was all. A command
// that was ended may leave a read behind that goes on.
type source struct {
	from io.Reader

	mu    sync.Mutex
	hash  hash.Hash
	size  int64
	ended bool
	err   error
}

func (s *source) Read(b []byte) (int, error) {
	n, err := s.from.Read(b)
	s.mu.Lock()
	defer s.mu.Unlock()
	_, _ = s.hash.Write(b[:n]) // never fails
	s.size += int64(n)
	if errors.Is(err, io.EOF) {
		s.ended = true
	} else if err != nil {
		s.err = err
	}
	return n, err
}

// outcome writes what was read into the manifest, and tells whether it was
// read to its end or why not.
func (s *source) outcome(m *store.Manifest) (ended bool, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	m.Bytes, m.SHA256 = s.size, hex.EncodeToString(s.hash.Sum(nil))
	return s.ended, s.err
}
