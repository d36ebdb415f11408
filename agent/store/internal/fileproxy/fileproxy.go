// Package fileproxy keeps the open files of a network file system in a child process.
//
// On Linux, closing a file waits for its server. Each program that a process starts first closes
// the files that it has inherited, and so does a process that exits. With one open file on a hung
// mount, mqhk could therefore neither start a plugin or a command for any target, nor end.
package fileproxy

import (
	"errors"
	"fmt"
	"io"
	"net/rpc"
	"os/exec"
	"runtime"
	"sync"
	"sync/atomic"

	"github.com/gofrs/flock"

	"github.com/mqhk/mqhk/internal/fsys"
)

// ErrLocked reports that another process has the lock on a file.
var ErrLocked = errors.New("the file is locked")

// Dir is like [fsys.Dir]. On a local file system, it starts no process.
type Dir struct {
	fsys.FS
	root      string
	isNetwork atomic.Bool // stays set, because finding it out asks the server

	mu     sync.Mutex
	client *rpc.Client // nil unless the child is running
}

// dirs has the *Dir of each root, so that a reload of the configuration starts no further child.
var dirs sync.Map

// For returns the Dir of an absolute path. It does not access the file system.
func For(root string) *Dir {
	dir, _ := dirs.LoadOrStore(root, &Dir{FS: fsys.Dir(root), root: root})
	return dir.(*Dir) //nolint:forcetypeassert // see dirs
}

func (d *Dir) needsChild() bool {
	if !d.isNetwork.Load() && runtime.GOOS == "linux" && fsys.KindOf(d.root) != fsys.Local { // closing a file can wait for a server
		d.isNetwork.Store(true)
	}
	return d.isNetwork.Load()
}

// Create implements [fsys.FS].
func (d *Dir) Create(name string) (fsys.File, error) {
	if d.needsChild() {
		return d.openInChild(opCreate, name)
	}
	return d.FS.Create(name)
}

// Open implements [fsys.FS].
func (d *Dir) Open(name string) (fsys.File, error) {
	if d.needsChild() {
		return d.openInChild(opOpen, name)
	}
	return d.FS.Open(name)
}

// OpenWrite implements [fsys.FS].
func (d *Dir) OpenWrite(name string) (fsys.File, error) {
	if d.needsChild() {
		return d.openInChild(opOpenWrite, name)
	}
	return d.FS.OpenWrite(name)
}

// TryLock locks the file at an absolute path in d until the result is closed, or returns [ErrLocked].
func (d *Dir) TryLock(path string) (io.Closer, error) {
	if d.needsChild() {
		return d.openInChild(opLock, path)
	}
	return tryLock(path)
}

func tryLock(path string) (io.Closer, error) {
	lock := flock.New(path, flock.SetPermissions(0o600))
	isLocked, err := lock.TryLock()
	if err == nil && !isLocked {
		err = ErrLocked
	}
	return lock, err
}

func (d *Dir) openInChild(op operation, name string) (fsys.File, error) {
	client, err := d.connect()
	if err != nil {
		return nil, fmt.Errorf("starting the process for the files in %s: %w", d.root, err)
	}
	f := file{client: client}
	result, err := f.call(request{Op: op, Name: name})
	if err != nil {
		return nil, err
	}
	f.handle = result.Number
	return f, nil
}

// connect starts the child if necessary. The child exits when this process does.
func (d *Dir) connect() (*rpc.Client, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.client != nil {
		return d.client, nil
	}
	cmd := &exec.Cmd{Path: "/proc/self/exe", Args: []string{childName, d.root}, Env: []string{}}
	stdin, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	d.client = rpc.NewClient(pipes{stdout, stdin})
	go func() {
		_ = cmd.Wait() // the calls on its files report it
		d.mu.Lock()
		defer d.mu.Unlock()
		d.client = nil
	}()
	return d.client, nil
}

type pipes struct {
	io.Reader
	io.WriteCloser
}

// file is a file that the child has open.
type file struct {
	client *rpc.Client
	handle int64
}

func (f file) call(r request) (reply, error) {
	r.Handle = f.handle
	var result reply
	if err := f.client.Call("files.Do", r, &result); err != nil {
		// An io.EOF must not pass for the end of the file.
		return reply{}, errors.New("the process for the files of the store has ended: " + err.Error())
	}
	return result, result.Err.decode()
}

func (f file) ReadAt(b []byte, off int64) (int, error) {
	result, err := f.call(request{Op: opRead, Offset: off, Size: int64(len(b))})
	return copy(b, result.Data), err
}

func (f file) WriteAt(b []byte, off int64) (int, error) {
	result, err := f.call(request{Op: opWrite, Offset: off, Data: b})
	return int(result.Number), err
}

func (f file) Size() (int64, error) {
	result, err := f.call(request{Op: opSize})
	return result.Number, err
}

func (f file) Truncate(size int64) error {
	_, err := f.call(request{Op: opTruncate, Size: size})
	return err
}

func (f file) Sync() error {
	_, err := f.call(request{Op: opSync})
	return err
}

func (f file) Close() error {
	_, err := f.call(request{Op: opClose})
	return err
}
