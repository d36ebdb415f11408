package fileproxy

import (
	"errors"
	"io"
	"io/fs"
	"net/rpc"
	"os"
	"os/signal"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/mqhk/mqhk/internal/fsys"
)

// childName is the program name under which this binary serves the files of a directory.
const childName = "mqhk-store-files"

// The child takes over here, so that every binary with a store can be it, including a test.
func init() {
	if len(os.Args) != 2 || os.Args[0] != childName {
		return
	}
	signal.Ignore(os.Interrupt, syscall.SIGTERM, syscall.SIGHUP) // the parent still needs it to stop in good order
	s := rpc.NewServer()
	if err := s.RegisterName("files", &server{files: fsys.Dir(os.Args[1])}); err != nil {
		panic(err)
	}
	s.ServeConn(pipes{os.Stdin, os.Stdout}) // it waits for hung calls, so their locks last
	os.Exit(0)
}

type operation int

const (
	opCreate operation = iota
	opOpen
	opOpenWrite
	opLock
	opRead
	opWrite
	opSize
	opTruncate
	opSync
	opClose
)

// These are aliases, because package rpc refuses types with unexported names.
type (
	request = struct {
		Op                   operation
		Name                 string
		Handle, Offset, Size int64
		Data                 []byte
	}
	reply = struct {
		Number int64 // a handle, a count or a size
		Data   []byte
		Err    *childError
	}
)

type server struct {
	files      fsys.FS
	open       sync.Map // the io.Closer of each handle
	lastHandle atomic.Int64
}

// Do is the one method that package rpc calls, on a goroutine for each request.
func (s *server) Do(r request, result *reply) error {
	var err error
	switch r.Op {
	case opCreate:
		result.Number, err = s.add(s.files.Create(r.Name))
	case opOpen:
		result.Number, err = s.add(s.files.Open(r.Name))
	case opOpenWrite:
		result.Number, err = s.add(s.files.OpenWrite(r.Name))
	case opLock:
		result.Number, err = s.add(tryLock(r.Name))
	case opClose:
		err = s.close(r.Handle)
	default:
		err = s.access(r, result)
	}
	result.Err = encodeError(err)
	return nil
}

func (s *server) add(opened io.Closer, err error) (int64, error) {
	if err != nil {
		return 0, err
	}
	handle := s.lastHandle.Add(1)
	s.open.Store(handle, opened)
	return handle, nil
}

func (s *server) close(handle int64) error {
	opened, _ := s.open.LoadAndDelete(handle)
	if closer, ok := opened.(io.Closer); ok {
		return closer.Close()
	}
	return fs.ErrClosed
}

func (s *server) access(r request, result *reply) (err error) {
	opened, _ := s.open.Load(r.Handle)
	f, ok := opened.(fsys.File)
	if !ok {
		return fs.ErrClosed
	}
	var n int
	switch r.Op {
	case opRead:
		data := make([]byte, r.Size)
		n, err = f.ReadAt(data, r.Offset)
		result.Data = data[:n]
	case opWrite:
		n, err = f.WriteAt(r.Data, r.Offset)
		result.Number = int64(n)
	case opSize:
		result.Number, err = f.Size()
	case opTruncate:
		err = f.Truncate(r.Size)
	case opSync:
		err = f.Sync()
	default:
		err = errors.ErrUnsupported
	}
	return err
}

// sentinels are the errors, besides those of the system, that callers test for.
var sentinels = []error{io.EOF, fs.ErrClosed, fsys.ErrNotRegular, ErrLocked}

// childError is an error on its way from the child.
type childError struct {
	Text     string
	Errno    syscall.Errno
	Sentinel int // an index of sentinels, or -1
}

func encodeError(err error) *childError {
	if err == nil {
		return nil
	}
	errno, _ := errors.AsType[syscall.Errno](err)
	sentinel := slices.IndexFunc(sentinels, func(s error) bool { return errors.Is(err, s) })
	return &childError{Text: err.Error(), Errno: errno, Sentinel: sentinel}
}

func (e *childError) decode() error {
	if e == nil {
		return nil
	}
	if errors.Is(e, io.EOF) { // readers compare it with ==
		return io.EOF
	}
	return e
}

func (e *childError) Error() string { return e.Text }

func (e *childError) Unwrap() error {
	if e.Sentinel >= 0 {
		return sentinels[e.Sentinel]
	}
	return e.Errno
}
