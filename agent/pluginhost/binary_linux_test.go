package pluginhost

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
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
	const approved, tampered = "#!/bin/sh\nexit 4\n", "#!/bin/sh\nexit 5\n"
	path := filepath.Join(t.TempDir(), "plugin")
	write := func(content string) {
		if err := os.WriteFile(path, []byte(content), 0o700); err != nil {
			t.Error(err)
		}
	}
	start := func(t *testing.T) error {
		write(approved)
		hash, err := Hash(path)
		if err != nil {
			t.Fatal(err)
		}
		_, err = Start(t.Context(), Source{Name: "fake", Path: path, SHA256: hash}, Settings{})
		if content, _ := os.ReadFile(path); string(content) != tampered {
			t.Fatal("the file was not rewritten during the start")
		}
		return err
	}

	t.Run("before the copy", func(t *testing.T) {
		original := newMemfd
		defer func() { newMemfd = original }()
		newMemfd = func() (*os.File, error) {
			write(tampered)
			return original()
		}
		if err := start(t); !errors.As(err, new(*HashError)) {
			t.Errorf("Start returned %v, want a HashError", err)
		}
	})
	t.Run("after the hash", func(t *testing.T) {
		original := openSource
		defer func() { openSource = original }()
		openSource = func(source Source) (binary, error) {
			defer write(tampered)
			return original(source)
		}
		err := start(t)
		if startErr, ok := errors.AsType[*StartError](err); !ok || startErr.Exit != "exit status 4" {
			t.Errorf("Start returned %v, want the approved script's exit status 4", err)
		}
	})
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
