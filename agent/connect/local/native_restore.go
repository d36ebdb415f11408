package local

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"github.com/mqhk/mqhk/agent/connect"
)

// Restore writes the copy under a temporary name, and links it to its final name once it
// is complete and durable.
func (d *logDir) Restore(ctx context.Context, name, sibling string, size int64, content io.Reader) error {
	siblingInfo, err := d.root.Lstat(sibling)
	switch {
	case err != nil:
		return err
	case !siblingInfo.Mode().IsRegular() || siblingInfo.Size() != size:
		return fmt.Errorf("the copy has %d bytes but %s has %d: it does not match the extent size of this log", size, sibling, siblingInfo.Size())
	}
	if _, err := d.root.Lstat(name); err == nil {
		return fmt.Errorf("%s: %w", name, connect.ErrExists)
	}
	if err := d.Discard(ctx, name); err != nil {
		return err
	}
	if err := d.writeFile(ctx, connect.TempName(name), siblingInfo, content); err != nil {
		return errors.Join(err, d.Discard(context.WithoutCancel(ctx), name))
	}
	// Unlike a rename, a link does not replace a file that appeared meanwhile.
	err = d.root.Link(connect.TempName(name), name)
	if errors.Is(err, fs.ErrExist) {
		err = fmt.Errorf("%s: %w", name, connect.ErrExists)
	}
	return errors.Join(err, d.Discard(context.WithoutCancel(ctx), name), d.Sync(ctx))
}

// writeFile creates and syncs a file with the size, owner and mode of sibling.
func (d *logDir) writeFile(ctx context.Context, name string, sibling fs.FileInfo, content io.Reader) (err error) {
	f, err := d.root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	if err := copyOwnerAndMode(f, sibling); err != nil {
		return err
	}
	written, err := io.Copy(f, connect.ContextReader(ctx, io.LimitReader(content, sibling.Size()+1)))
	switch {
	case err != nil:
		return err
	case written != sibling.Size():
		return fmt.Errorf("the content is not %d bytes long like the other extents", sibling.Size())
	}
	return f.Sync()
}

func (d *logDir) Discard(_ context.Context, name string) error {
	info, err := d.root.Lstat(connect.TempName(name))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case !info.Mode().IsRegular():
		return fmt.Errorf("%s is not a regular file, so mqhk did not create it", connect.TempName(name))
	}
	return d.root.Remove(connect.TempName(name))
}
