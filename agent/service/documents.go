package service

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"

	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/agent/storeadmin"
)

// RestoreDocument writes the files of r.Document to r.To, and returns the version. It needs
// neither the ledger nor the target, which need not be configured any more.
func (s *Service) RestoreDocument(ctx context.Context, r RestoreRequest) (storeadmin.Copy, error) {
	if r.Document == "" || r.To == "" || len(r.Segments) > 0 || r.Needed || r.For != "" || r.Until != "" {
		return storeadmin.Copy{}, InvalidErrorf("use --document and --to together, and without segment names, --needed, --for or --until")
	}
	sess, err := s.openStores(ctx, CopyFilter{Store: r.Store}, emergency|optionalLedger)
	if err != nil {
		return storeadmin.Copy{}, err
	}
	defer sess.close()
	sess.acceptUnauthenticated(ctx, path.Base(r.Target), r.Unauthenticated)
	c, err := sess.stores().FindDocument(ctx, r.Store, path.Base(r.Target), r.Document) // without the platform
	if err != nil {
		if ctx.Err() != nil {
			err = ctx.Err()
		}
		return c, classifyStoredError(err)
	}
	for _, name := range c.Document.Files {
		if _, err := os.Lstat(filepath.Join(r.To, name)); err == nil {
			return c, InvalidErrorf("%q already exists; name another directory with --to", filepath.Join(r.To, name))
		}
	}
	if !r.DryRun {
		err = sess.stores().Extract(ctx, c, r.To)
		if err != nil {
			s.verifyVersion(ctx, c)
		}
	} else if c.Problem != "" {
		err = errors.New(c.Problem)
	}
	if errors.Is(err, store.ErrDamaged) {
		err = fmt.Errorf("%w; find an intact version with mqhk archive verify", err)
	}
	if err != nil {
		return c, failedError(fmt.Errorf("restoring %s of %s: %w", c.Document, c.Document.Target, err))
	}
	return c, nil
}

// verifyVersion raises the alarm of [Service.VerifyCopies] if a version cannot be read. A
// restore that failed because of its destination therefore raises none.
func (s *Service) verifyVersion(ctx context.Context, c storeadmin.Copy) {
	alarms := c.Verify(ctx)
	if len(alarms) > 0 {
		s.recordResult(ctx, commandResult{alarms: alarms})
	}
}
