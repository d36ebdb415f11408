package pase

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"

	"github.com/pkg/sftp"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/connect/internal/directfs"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
)

func (r reader) queryDirectory(ctx context.Context, q mq.Query) (mq.Response, error) {
	if r.now().IsZero() {
		if _, _, err := r.db2(ctx, ""); err != nil { // reads the clock
			return mq.Response{}, err
		}
	}
	body, err := connect.QueryDirectory(ctx, r.Directories(q.QueueManager), q)
	if err != nil {
		return mq.Response{}, &mq.QueryError{Query: q, Body: fmt.Appendln(nil, err)}
	}
	return mq.Response{Body: body, At: r.now()}, nil
}

// Directories implements [connect.CLJob].
func (t *Transport) Directories(string) connect.Directories {
	return directfs.Opener(func(ctx context.Context, path string) (directfs.Dir, error) {
		client, release, err := t.shell.SFTP(ctx)
		return directory{client, release, path}, err
	})
}

// directory implements [directfs.Dir]. SFTP reports neither inodes nor hard links.
type directory struct {
	client  *sftp.Client
	release func()
	path    string
}

func (d directory) Identify() (observe.DirectoryID, error) {
	info, err := d.client.Stat(d.path)
	if err != nil {
		return observe.DirectoryID{}, err
	}
	if !info.IsDir() {
		return observe.DirectoryID{}, errors.New("not a directory")
	}
	path, err := d.client.RealPath(d.path)
	return observe.DirectoryID{Inode: "-", Path: path}, err
}

func (d directory) Entries(ctx context.Context) ([]connect.DirEntry, error) {
	infos, err := d.client.ReadDirContext(ctx, d.path)
	if errors.Is(err, sftp.ErrSSHFxConnectionLost) && ctx.Err() == nil {
		if cause := d.client.Wait(); errors.Is(cause, connect.ErrOutputTooLong) {
			return nil, cause
		}
	}
	if err == nil {
		_, err = d.client.Stat(d.path) // a lost connection can look like the end of the list
	}
	entries := make([]connect.DirEntry, len(infos))
	for i, info := range infos {
		owner := ""
		if stat, ok := info.Sys().(*sftp.FileStat); ok {
			owner = fmt.Sprintf("%d:%d", stat.UID, stat.GID)
		}
		entries[i] = connect.NewDirEntry(info, owner)
	}
	return entries, err
}

func (d directory) Lstat(name string) (fs.FileInfo, uint64, error) {
	info, err := d.client.Lstat(d.path + "/" + name)
	return info, 0, err
}

func (d directory) Open(info fs.FileInfo) (io.ReadCloser, error) {
	return d.client.Open(d.path + "/" + info.Name())
}

func (d directory) Remove(name string) error { return d.client.Remove(d.path + "/" + name) }

func (d directory) Close() error {
	d.release()
	return nil
}
