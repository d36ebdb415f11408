package pluginhost

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// disableMemfd simulates a kernel that forbids executable memory files (vm.memfd_noexec =
// 2). The host then makes its private copy of a plugin on disk.
func disableMemfd(t *testing.T) {
	original := newMemfd
	newMemfd = func() (*os.File, error) { return nil, os.NewSyscallError("memfd_create", unix.EACCES) }
	t.Cleanup(func() { newMemfd = original })
}

// While a plugin's file is being overwritten, each start must either run the content that
// has the approved hash or fail.
func TestFileRewrittenInPlace(t *testing.T) {
	t.Run("in memory", testRewrittenInPlace)
	t.Run("on disk", func(t *testing.T) {
		disableMemfd(t)
		testRewrittenInPlace(t)
	})
}

func testRewrittenInPlace(t *testing.T) {
	dir := t.TempDir()
	path, ranFile := filepath.Join(dir, "plugin"), filepath.Join(dir, "proof") // ranFile exists only if the tampered script ran
	tampered := fmt.Appendf(nil, "#!/bin/sh\n: > %s; exit 5\n", ranFile)
	approved := []byte("#!/bin/sh\nexit 4 #")
	approved = append(approved, bytes.Repeat([]byte("."), len(tampered)-len(approved))...) // same length, so one write replaces everything
	if err := os.WriteFile(path, approved, 0o700); err != nil {
		t.Fatal(err)
	}
	hash, err := Hash(path)
	if err != nil {
		t.Fatal(err)
	}
	write := func(content []byte) { // closes the file, which cannot be executed while open for writing
		file, err := os.OpenFile(path, os.O_WRONLY, 0)
		if err != nil {
			t.Error(err)
			return
		}
		defer file.Close()
		if _, err := file.WriteAt(content, 0); err != nil {
			t.Error(err)
		}
	}
	done := make(chan struct{})
	var writing sync.WaitGroup
	writing.Go(func() {
		for {
			write(tampered)
			write(approved)
			time.Sleep(200 * time.Microsecond) // no deadline: only gives Start a chance to see the approved content
			select {
			case <-done:
				return
			default:
			}
		}
	})
	ran, refused := 0, 0
	for range testrun.Pick(8, 200) {
		_, err := Start(context.Background(), Source{Name: "fake", Path: path, SHA256: hash}, Settings{})
		var hashErr *HashError
		var startErr *StartError
		switch {
		case errors.As(err, &hashErr):
			refused++
		case errors.As(err, &startErr) && startErr.Exit == "exit status 4":
			ran++
		default:
			t.Errorf("Start returned %v, want a HashError or the approved script's exit status 4", err)
		}
	}
	close(done)
	testrun.Wait(t, &writing)
	t.Logf("%d ran, %d were refused", ran, refused)
	if _, err := os.Stat(ranFile); err == nil {
		t.Error("the tampered content was executed")
	}
}

// The host runs a private copy of the plugin's file. Writes to the original after hashing
// do not affect the copy, and the copy cannot be written.
func TestCopyIsImmutable(t *testing.T) {
	path := filepath.Join(t.TempDir(), "plugin")
	first := []byte("#!/bin/sh\nexit 4\n")
	if err := os.WriteFile(path, first, 0o700); err != nil {
		t.Fatal(err)
	}
	opened, err := openBinary(path, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer opened.close()
	if err := os.WriteFile(path, []byte("#!/bin/sh\nexit 5\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	var content bytes.Buffer
	if err := copyContents(&content, opened.file); err != nil || !bytes.Equal(content.Bytes(), first) {
		t.Errorf("the copy contains %q (error %v), want the original content", content.Bytes(), err)
	}
	if _, err := opened.file.WriteAt([]byte("x"), 0); !errors.Is(err, unix.EPERM) {
		t.Errorf("writing to the copy: got %v, want EPERM", err)
	}
	if err := opened.file.Truncate(0); !errors.Is(err, unix.EPERM) {
		t.Errorf("truncating the copy: got %v, want EPERM", err)
	}
}

// A plugin file without execute permission is refused, although the host would run a
// private copy of it.
func TestNotExecutable(t *testing.T) {
	path := filepath.Join(t.TempDir(), "plugin")
	if err := os.WriteFile(path, []byte("#!/bin/sh\nexit 4\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	_, err := openBinary(path, t.TempDir())
	if !errors.Is(err, unix.EACCES) || !strings.Contains(err.Error(), path) {
		t.Errorf("got %v, want EACCES with the file's path", err)
	}
}

// If the private copy can be made neither in memory nor on disk, the error gives both
// reasons.
func TestOpenFailsWithoutCopy(t *testing.T) {
	disableMemfd(t)
	path := filepath.Join(t.TempDir(), "plugin")
	if err := os.WriteFile(path, []byte("#!/bin/sh\nexit 4\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	_, err := openBinary(path, filepath.Join(t.TempDir(), "absent"))
	if !errors.Is(err, unix.EACCES) || !errors.Is(err, os.ErrNotExist) {
		t.Errorf("got %v, want both EACCES (memory) and ErrNotExist (disk)", err)
	}
}
