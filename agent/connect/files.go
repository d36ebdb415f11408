package connect

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"io/fs"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/mq"
)

// FileSystem accesses the files of a [Host]. docs/reference/transcript.md specifies the format of
// the responses.
type FileSystem interface {
	// ReadFile returns the content of a regular file of at most [MaxOutput] bytes. Of a larger
	// error log, it returns [mq.OmittedLabel] and about the last [ErrorLogEnd] bytes.
	// Plugins may read files by name, so it follows a symbolic link only to a file whose
	// name begins with that of the link, such as qm.ini.new.
	ReadFile(ctx context.Context, path string) ([]byte, error)
	Directories() Directories
	// Zeroed returns a ZEROED response for a directory. It omits files that it cannot open.
	// On Windows, it does not open the files for which isBusy is true.
	Zeroed(ctx context.Context, path string, isBusy func(name string) bool) ([]byte, error)
	// Disks measures the file system of each path. The entry of one that does not exist has the
	// error [mq.NoDirectory].
	Disks(ctx context.Context, paths ...string) (disk.List, error)
	// WriteFile atomically and durably replaces a file, which every user may read.
	WriteFile(ctx context.Context, path string, content []byte) error
	// OpenDir opens a log directory for changes.
	OpenDir(ctx context.Context, path string) (Dir, error)
}

// Dir is an open log directory. It verifies the identity of files; the caller
// decides whether they may be deleted.
type Dir interface {
	// Verify returns [ErrNotLogDir] unless the path given to OpenDir still refers to this
	// directory, and a file with the name in the marker argument exists in it or in its
	// parent. The caller passes the name of a file that only a log directory has, such as
	// MQ's log control file.
	Verify(ctx context.Context, marker string) error
	// Names returns the names of all entries.
	Names(ctx context.Context) ([]string, error)
	// Remove unlinks one or more regular files in order, and returns the number of
	// confirmed deletes. It stops with [ErrFileChanged] at a file that does not match its
	// [FileFingerprint] or has other hard links. After the first file, it may also stop
	// without an error.
	Remove(ctx context.Context, files ...Removal) (int, error)
	// Sync makes earlier removals durable.
	Sync(ctx context.Context) error
	// Open opens a file for copying. Reading fails if the file changes meanwhile.
	Open(ctx context.Context, name string) (Content, error)
	// Checksum is [ExtentReader.Checksum].
	Checksum(ctx context.Context, name string, pace Pace) (Checksum, error)
	// Restore creates the file name from content, which has size bytes. sibling names an
	// existing extent in the directory: the new file gets that extent's owner and mode,
	// and must have the same size. Restore returns [ErrExists] if name exists.
	Restore(ctx context.Context, name, sibling string, size int64, content io.Reader) error
	// Discard deletes the temporary file of an interrupted Restore, if any.
	Discard(ctx context.Context, name string) error
	io.Closer
}

// TempName returns the name that a file has while it is being restored. MQ does
// not mistake it for an extent.
func TempName(name string) string { return ".mqhk-restore-" + name }

// FileFingerprint returns a text that identifies a version of a file. Package
// core/observe/multi uses the same format for the fingerprints of extents.
func FileFingerprint(size int64, modified time.Time) string {
	return "bytes=" + strconv.FormatInt(size, 10) + " modified=" + modified.UTC().Format(time.RFC3339Nano)
}

// DirEntry is one entry of a directory listing.
type DirEntry struct {
	Name     string
	Size     int64
	Modified time.Time
	Owner    string // user:group; empty if unknown
	Mode     string // as ls prints it; empty if unknown
}

// NewDirEntry returns the entry for a file.
func NewDirEntry(info fs.FileInfo, owner string) DirEntry {
	return DirEntry{Name: info.Name(), Size: info.Size(), Modified: info.ModTime(), Owner: owner, Mode: FormatMode(info.Mode())}
}

// FormatMode formats a mode as ls does, for example drwxrws---.
func FormatMode(mode fs.FileMode) string {
	text := []byte("-rwxrwxrwx")
	for bit := range 9 {
		if mode&(1<<(8-bit)) == 0 {
			text[bit+1] = '-'
		}
	}
	switch {
	case mode&fs.ModeDir != 0:
		text[0] = 'd'
	case mode&fs.ModeSymlink != 0:
		text[0] = 'l'
	case mode&fs.ModeNamedPipe != 0:
		text[0] = 'p'
	case mode&fs.ModeSocket != 0:
		text[0] = 's'
	case mode&fs.ModeCharDevice != 0:
		text[0] = 'c'
	case mode&fs.ModeDevice != 0:
		text[0] = 'b'
	}
	setSpecial := func(bit fs.FileMode, index int, ifExecutable, otherwise byte) {
		if mode&bit == 0 {
			return
		}
		if text[index] == 'x' {
			text[index] = ifExecutable
		} else {
			text[index] = otherwise
		}
	}
	setSpecial(fs.ModeSetuid, 3, 's', 'S')
	setSpecial(fs.ModeSetgid, 6, 's', 'S')
	setSpecial(fs.ModeSticky, 9, 't', 'T')
	return string(text)
}

const maxListedSize = 1<<62 - 1

// AppendLine appends the entry as a line of a LOGDIR response: name, size and
// modification time, then owner and mode if the mode is known. The owner of a file can give it
// a size or time that the format cannot express, which must not make the listing invalid.
func (e DirEntry) AppendLine(out []byte) []byte {
	if IsPlainName(e.Name) {
		out = append(out, e.Name...)
	} else {
		out = strconv.AppendQuote(out, e.Name)
	}
	if year := e.Modified.UTC().Year(); year < 1 || year > 9999 {
		e.Modified = time.Time{}
	}
	out = strconv.AppendInt(append(out, ' '), min(e.Size, maxListedSize), 10)
	out = e.Modified.UTC().AppendFormat(append(out, ' '), time.RFC3339Nano)
	if e.Mode != "" {
		out = append(append(append(append(out, ' '), cmp.Or(e.Owner, "-")...), ' '), e.Mode...)
	}
	return append(out, '\n')
}

// IsPlainName reports whether a name can appear unquoted in a LOGDIR response. In a
// transcript, # starts a comment and >>> starts a header.
func IsPlainName(name string) bool {
	return name != "" && !strings.ContainsFunc(name, func(c rune) bool {
		return c <= ' ' || c > '~' || c == '"' || c == '\\' || c == '#'
	}) && !strings.HasPrefix(name, ">>>")
}

// IsZeroed reports whether the first bytes of a file show that it was overwritten with zeros.
func IsZeroed(head []byte) bool {
	return len(head) > 0 && !slices.ContainsFunc(head, func(b byte) bool { return b != 0 })
}

// ListZeroed returns a ZEROED response. list returns one for a length in bytes, and the number of
// extents that it has examined. No source shows the header of an extent. If all of them begin with
// zeros, that is taken to be their format, and the whole header of each is examined.
func ListZeroed(list func(length int) (names []byte, examined int, err error)) ([]byte, error) {
	names, examined, err := list(mq.ZeroedBytes)
	if err == nil && examined > 1 && bytes.Count(names, []byte("\n")) == examined {
		names, _, err = list(mq.ExtentHeaderBytes)
	}
	return names, err
}

// ContextReader returns a reader that fails once ctx has ended.
func ContextReader(ctx context.Context, r io.Reader) io.Reader { return contextReader{ctx, r} }

type contextReader struct {
	ctx    context.Context
	source io.Reader
}

func (r contextReader) Read(b []byte) (int, error) {
	if err := r.ctx.Err(); err != nil {
		return 0, err
	}
	return r.source.Read(b)
}

// RunCancelable runs do, which cannot be interrupted, in a goroutine, so that a hung file
// system does not block the caller beyond ctx.
func RunCancelable[T any](ctx context.Context, do func() (T, error)) (T, error) {
	type result struct {
		body T
		err  error
	}
	done := make(chan result, 1)
	go func() {
		body, err := do()
		done <- result{body, err}
	}()
	select {
	case r := <-done:
		return r.body, r.err
	case <-ctx.Done():
		var zero T
		return zero, ctx.Err()
	}
}
