package multi

import (
	"errors"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/internal/fsys"
)

var errKilled = errors.New("the process was killed")

// killedFS simulates a process that is killed after a number of changes to the disk. Once
// the remaining changes are used up, every further change fails with errKilled.
type killedFS struct {
	fsys.FS
	remaining *int
}

// countChange uses up one of the remaining changes, or fails if there is none left.
func (k killedFS) countChange() error {
	if *k.remaining--; *k.remaining < 0 {
		return errKilled
	}
	return nil
}

func (k killedFS) Create(name string) (fsys.File, error) {
	if err := k.countChange(); err != nil {
		return nil, err
	}
	return k.wrapFile(k.FS.Create(name))
}

func (k killedFS) OpenWrite(name string) (fsys.File, error) { return k.wrapFile(k.FS.OpenWrite(name)) }

func (k killedFS) wrapFile(f fsys.File, err error) (fsys.File, error) {
	if err != nil {
		return nil, err
	}
	return killedFile{f, k}, nil
}

func (k killedFS) Rename(from, to string) error {
	return errors.Join(k.countChange(), k.ifAlive(func() error { return k.FS.Rename(from, to) }))
}

func (k killedFS) Remove(name string) error {
	return errors.Join(k.countChange(), k.ifAlive(func() error { return k.FS.Remove(name) }))
}

func (k killedFS) MkdirAll(name string) error {
	return errors.Join(k.countChange(), k.ifAlive(func() error { return k.FS.MkdirAll(name) }))
}

func (k killedFS) ifAlive(do func() error) error {
	if *k.remaining < 0 {
		return errKilled
	}
	return do()
}

type killedFile struct {
	fsys.File
	disk killedFS
}

func (f killedFile) WriteAt(b []byte, off int64) (int, error) {
	if err := f.disk.countChange(); err != nil {
		n, _ := f.File.WriteAt(b[:len(b)/2], off) // a torn write: only the first half reaches the disk
		return n, err
	}
	return f.File.WriteAt(b, off)
}

func (f killedFile) Truncate(n int64) error {
	return errors.Join(f.disk.countChange(), f.disk.ifAlive(func() error { return f.File.Truncate(n) }))
}

// runKilled runs a command and kills it after the given number of changes to the disk. It
// reports whether the command was killed, as opposed to finishing first.
func (host *testHost) runKilled(changes int, argv ...string) bool {
	host.Helper()
	opts := host.options()
	opts.Disk = killedFS{opts.Disk, &changes}
	h, err := Open(opts)
	host.must(err)
	_ = h.Run(host.Context(), argv, nil)
	return changes < 0
}

// Wherever crtmqm or dltmqm is killed, mqs.ini either lists a complete queue manager or
// does not list it at all, and the command can be run again.
func TestKilledWhileCreatingOrDeleting(t *testing.T) {
	create := []string{"crtmqm", "-lf", "64", "-ll", "QM1"}
	for n := 0; ; n += 1 + n/2 { // n is the number of changes before the kill; it grows in ever larger steps
		host := newTestHost(t, Settings{})
		if !host.runKilled(n, create...) {
			break
		}
		if out := host.mustRun("dspmq"); strings.Contains(out, "QM1") {
			if !strings.Contains(out, "Ended normally") {
				t.Fatalf("crtmqm killed after %d changes: want a listed QM1 to have ended normally, got %s", n, out)
			}
		} else {
			host.mustRun(create...)
		}
		host.mustRun("strmqm", "QM1")
		host.mqsc("DEFINE QLOCAL(Q)")
	}
	for n := 0; ; n += 1 + n/2 {
		host := newTestHost(t, Settings{})
		host.mustRun(create...)
		if !host.runKilled(n, "dltmqm", "QM1") {
			break
		}
		if out := host.mustRun("dspmq"); !strings.Contains(out, "QM1") {
			host.mustRun(create...)
		}
		host.mustRun("strmqm", "QM1")
	}
}
