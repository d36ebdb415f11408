package pluginhost

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"syscall"
)

// binary is a plugin's executable that has been opened and hashed. The plugin must run
// exactly the bytes that were hashed. On Linux the host therefore runs an immutable copy
// of those bytes (see sealedCopy). Elsewhere it runs the file by its path, after checking
// that the path still refers to the same file.
type binary struct {
	path   string
	file   *os.File
	sha256 string // empty for the agent's own executable
	shared bool   // the file is reused by later starts, so it is never closed
}

// ownBinary returns the running executable, which also serves the built-in plugins. The
// file is opened only once, because a replacement on disk would be a different program.
// Its hash is only recorded, not verified, so the hash is computed while the plugin
// starts (see SelfHash).
var ownBinary = sync.OnceValues(func() (binary, error) {
	path, err := os.Executable()
	if err != nil {
		return binary{}, fmt.Errorf("locating the running executable: %w", err)
	}
	var file *os.File
	if runtime.GOOS == "linux" {
		file, _ = os.Open("/proc/self/exe") // valid even if the file was replaced
	}
	if file == nil {
		file, err = os.Open(path)
	}
	if err != nil {
		return binary{}, fmt.Errorf("opening the running executable: %w", err)
	}
	return binary{path: path, file: file, shared: true}, nil
})

// SelfHash returns the SHA-256 of the running executable. Tests that start the executable
// many times replace this function with one that returns a precomputed hash.
var SelfHash = sync.OnceValues(func() (string, error) {
	running, err := ownBinary()
	if err != nil {
		return "", err
	}
	sum, err := hashFile(running.file)
	if err != nil {
		return "", fmt.Errorf("reading the running executable: %w", err)
	}
	return sum, nil
})

// openSource opens the executable of source and verifies its hash. The agent's own executable
// is not copied, because the system prevents writes to a running program. Tests wrap it.
var openSource = func(source Source) (binary, error) {
	if source.Path == "" {
		go func() { _, _ = SelfHash() }() // [Process.SHA256] needs the result later
		return ownBinary()
	}
	path, err := filepath.Abs(source.Path)
	if err != nil {
		return binary{}, fmt.Errorf("finding %s: %w", source.Path, err)
	}
	b, err := openBinary(path, os.TempDir())
	if err == nil && source.SHA256 != "" && source.SHA256 != b.sha256 {
		b.close()
		return binary{}, &HashError{Path: path, Got: b.sha256, Want: source.SHA256}
	}
	return b, err
}

func openBinary(path, tempDir string) (binary, error) {
	file, err := openFile(path)
	if err != nil {
		return binary{}, err
	}
	sealed, err := sealedCopy(file, tempDir)
	if err != nil {
		_ = file.Close()
		return binary{}, fmt.Errorf("reading plugin file %s: %w", path, err)
	}
	if sealed != file {
		_ = file.Close()
	}
	// Hash the copy, which is what will run and can no longer change.
	sum, err := hashFile(sealed)
	if err != nil {
		_ = sealed.Close()
		return binary{}, fmt.Errorf("reading plugin file %s: %w", path, err)
	}
	return binary{path: path, file: sealed, sha256: sum}, nil
}

func openFile(path string) (*os.File, error) {
	// Without O_NONBLOCK, opening a FIFO that has no writer would block forever.
	file, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, fmt.Errorf("opening plugin file: %w", err)
	}
	return file, nil
}

// maxBinarySize limits a plugin file, in bytes. A huge sparse file could take days to
// hash, and the copy is held in memory.
const maxBinarySize = 1 << 30

// hashFile returns the SHA-256 of a regular file in hex.
func hashFile(file *os.File) (string, error) {
	hash := sha256.New()
	if err := copyContents(hash, file); err != nil {
		return "", err
	}
	return hex.EncodeToString(hash.Sum(nil)), nil
}

// copyContents copies a regular file of at most maxBinarySize bytes to w.
func copyContents(w io.Writer, file *os.File) error {
	info, err := file.Stat()
	switch {
	case err != nil:
		return err
	case !info.Mode().IsRegular():
		return errors.New("not a regular file")
	}
	n, err := io.Copy(w, io.NewSectionReader(file, 0, maxBinarySize+1))
	switch {
	case err != nil:
		return err
	case n > maxBinarySize:
		return fmt.Errorf("file is larger than %d bytes", int64(maxBinarySize))
	}
	return nil
}

// close closes the file unless it is shared.
func (b binary) close() {
	if !b.shared && b.file != nil {
		_ = b.file.Close()
	}
}

// verifyPath returns an error if the path no longer refers to the hashed file.
func (b binary) verifyPath() error {
	opened, err := b.file.Stat()
	if err != nil {
		return fmt.Errorf("checking plugin file %s: %w", b.path, err)
	}
	current, err := os.Stat(b.path)
	if err != nil {
		return fmt.Errorf("rechecking plugin file: %w", err)
	}
	if !os.SameFile(opened, current) {
		return fmt.Errorf("plugin file %s was replaced after it was verified", b.path)
	}
	return nil
}

// Hash returns the SHA-256 of a file in lower-case hex, as [Start] compares it with
// Source.SHA256. It fails without blocking if the file is not a regular file.
func Hash(path string) (string, error) {
	file, err := openFile(path)
	if err != nil {
		return "", err
	}
	defer file.Close()
	sum, err := hashFile(file)
	if err != nil {
		return "", fmt.Errorf("reading plugin file %s: %w", path, err)
	}
	return sum, nil
}

// HashError reports that a plugin file does not have the expected hash.
type HashError struct {
	Path string
	Got  string // the file's SHA-256
	Want string // Source.SHA256
}

func (e *HashError) Error() string {
	return fmt.Sprintf("plugin file %s does not match the lock file: its SHA-256 is %s, expected %s", e.Path, e.Got, e.Want)
}
