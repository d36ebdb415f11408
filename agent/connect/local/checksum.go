package local

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"syscall"

	"github.com/mqhk/mqhk/agent/connect"
)

// Checksum implements [connect.Dir].
func (d *logDir) Checksum(ctx context.Context, name string, pace connect.Pace) (connect.Checksum, error) {
	sum := sha256.New()
	content, err := d.Open(ctx, name)
	if err == nil {
		err = errors.Join(pace.Copy(ctx, sum, content), content.Close())
	}
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return connect.Checksum{}, fmt.Errorf("%w: %w", connect.ErrFileChanged, err)
	case errors.Is(err, syscall.EIO):
		return connect.Checksum{}, fmt.Errorf("%w: %w", connect.ErrUnreadable, err)
	case err != nil:
		return connect.Checksum{}, err
	}
	return connect.Checksum{SHA256: hex.EncodeToString(sum.Sum(nil)), Fingerprint: content.Fingerprint}, nil
}
