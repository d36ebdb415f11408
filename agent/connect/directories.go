package connect

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"time"

	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/runes"
	"golang.org/x/text/transform"

	"github.com/mqhk/mqhk/core/format/fdc"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Directories accesses files that are not part of a log. Only List and Identify accept a
// path with symbolic links. Packages directfs and shellfs implement it.
type Directories interface {
	// List returns a LOGDIR response; see [DirEntry.AppendLine].
	List(ctx context.Context, path string) ([]byte, error)
	// Identify returns an error that wraps fs.ErrNotExist if nothing has the path.
	Identify(ctx context.Context, path string) (observe.DirectoryID, error)
	// Heads calls yield, in order of name and until it returns false, with the first
	// [observe.HeadBytes] of each FDC file whose name is greater than after. It omits links
	// and files that it cannot read, and may shorten runs of blanks.
	Heads(ctx context.Context, path, after string, yield func(name string, head []byte) bool) error
	// Probes reads FDC files to their end, and calls yield for each. It omits links and files
	// that it cannot read. The names must satisfy [IsFDCName].
	Probes(ctx context.Context, path string, names []string, yield func(name string, probes []fdc.Probe) error) error
	// RemoveFiles and ReadFiles are as in [Writer].
	RemoveFiles(ctx context.Context, dir observe.DirectoryID, files []sdk.File) (FileErrors, error)
	ReadFiles(ctx context.Context, dir observe.DirectoryID, files []sdk.File, read func(sdk.File, io.Reader) error) (FileErrors, error)
}

// ErrDirChanged means that a directory does not match its [observe.DirectoryID].
var ErrDirChanged = errors.New("the directory was replaced, or its path has a symbolic link")

var fdcName = lazyregexp.New(`^AMQ[A-Za-z0-9._-]*\.FDC$`)

// IsFDCName reports whether a HEADS query may read a file.
func IsFDCName(name string) bool { return fdcName.MatchString(name) }

// CheckFileNames returns an error that wraps [ErrNotSent] if a file has an unsafe name.
func CheckFileNames(files []sdk.File) error {
	for _, file := range files {
		if err := sdk.CheckFileName(file.Name); err != nil {
			return NotSent(err)
		}
	}
	return nil
}

// IsDirectoryQuery reports whether [QueryDirectory] answers q.
func IsDirectoryQuery(q mq.Query) bool {
	return q.Language == mq.LogDir || q.Language == mq.DirID || q.Language == mq.Heads
}

// QueryDirectory returns the response to a LOGDIR, DIRID or HEADS query.
func QueryDirectory(ctx context.Context, dirs Directories, q mq.Query) ([]byte, error) {
	return RunCancelable(ctx, func() ([]byte, error) {
		switch q.Language {
		case mq.LogDir:
			return dirs.List(ctx, q.Text)
		case mq.Heads:
			if path, versions, ok := strings.Cut(q.Text, observe.HeadsProbes); ok {
				return queryProbes(ctx, dirs, path, strings.Fields(versions))
			}
			return queryHeads(ctx, dirs, q.Text)
		}
		id, err := dirs.Identify(ctx, q.Text)
		if errors.Is(err, fs.ErrNotExist) {
			return nil, nil
		} else if err != nil {
			return nil, err
		}
		return []byte(id.Inode + " " + id.Path + "\n"), nil
	})
}

func queryProbes(ctx context.Context, dirs Directories, path string, versions []string) (body []byte, err error) {
	pending := map[string]string{} // versions by name
	for _, version := range versions {
		name, _, _ := strings.Cut(version, "/")
		if !IsFDCName(name) {
			return nil, fmt.Errorf("%.100q is not the name of an FDC file", name)
		}
		pending[name] = version
	}
	err = dirs.Probes(ctx, path, slices.Sorted(maps.Keys(pending)), func(name string, probes []fdc.Probe) error {
		version, ok := pending[name]
		if !ok {
			return fmt.Errorf("unexpected output about %.100q", name)
		}
		delete(pending, name)
		body = fmt.Appendln(body, version, fdc.FormatProbes(probes))
		return reservationOf(ctx).grow(len(body))
	})
	return body, err
}

// queryHeads returns one page, which ends at half the limit on size or time.
func queryHeads(ctx context.Context, dirs Directories, text string) (page []byte, err error) {
	start := time.Now()
	deadline, hasDeadline := ctx.Deadline()
	path, after, _ := strings.Cut(text, observe.HeadsAfter)
	err = dirs.Heads(ctx, path, after, func(name string, head []byte) bool {
		page = fmt.Appendf(page, "%s %q\n", name, shortenHead(decodeHead(head)))
		if reservationOf(ctx).grow(len(page)) != nil {
			page = append(page, observe.MoreHeads...)
			return false
		}
		isFull := len(page) > MaxOutput/2 || hasDeadline && time.Since(start) > time.Until(deadline)
		if isFull {
			page = append(page, observe.MoreHeads...)
		}
		return !isFull
	})
	return page, err
}

// DecodeFDC converts a file whose box begins with EBCDIC hyphens, as it may on IBM i.
func DecodeFDC(content *bufio.Reader) io.Reader {
	start, _ := content.Peek(16) // an error recurs when the caller reads
	if !bytes.Contains(start, []byte("\x60\x60\x60\x60")) {
		return content
	}
	newlines := runes.Map(func(r rune) rune {
		if r == '\u0085' {
			return '\n'
		}
		return r
	})
	return transform.NewReader(content, transform.Chain(charmap.CodePage037.NewDecoder(), newlines))
}

func decodeHead(head []byte) []byte {
	text, _ := io.ReadAll(DecodeFDC(bufio.NewReader(bytes.NewReader(head)))) // every byte is valid
	return text
}

// shortenHead removes repeated blanks, and the body, which follows the first empty line.
func shortenHead(head []byte) []byte {
	head = bytes.TrimLeft(head, "\n")
	if end := bytes.Index(head, []byte("\n\n")); end >= 0 {
		head = head[:end+1]
	}
	short := make([]byte, 0, len(head))
	for i, c := range head {
		if c != ' ' || i == 0 || head[i-1] != ' ' {
			short = append(short, c)
		}
	}
	return short
}

// ReadExactly passes the next file.Bytes of source to read, and skips what read leaves.
func ReadExactly(file sdk.File, source io.Reader, read func(sdk.File, io.Reader) error) error {
	content := &io.LimitedReader{R: source, N: file.Bytes}
	if err := read(file, content); err != nil {
		return err
	}
	if _, err := io.Copy(io.Discard, content); err != nil || content.N == 0 {
		return err
	}
	return fmt.Errorf("%w: the last %d bytes of %s are missing", ErrFileChanged, content.N, file.Name)
}
