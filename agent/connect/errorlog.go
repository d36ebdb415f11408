package connect

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/klauspost/compress/gzip"

	"github.com/mqhk/mqhk/agent/internal/cachefile"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

const (
	// PartBlock divides the offset and the length of each [FilePart].
	PartBlock = 4 << 10

	// minCachedLog is the size below which an error log is not worth a file in the cache.
	minCachedLog = 64 << 10
	// maxCacheFile limits what one error log takes of the agent's disk. Real messages shrink to a
	// small fraction of their size.
	maxCacheFile = 8 << 20
)

// FilePart identifies some bytes of a file by their place and their content.
type FilePart struct {
	Offset, Length int64
	SHA256         string
}

func (p FilePart) end() int64 { return p.Offset + p.Length }

// ErrorLogReply is what a host sends of an error log.
type ErrorLogReply struct {
	// Omitted is the number of bytes at the beginning of a large file that mqhk does not read; see [FileSystem].
	Omitted int64
	// HasPart means that the file has the part that the agent knows, and that Omitted is within it.
	HasPart bool
	// Rest is what follows that part or, without HasPart, the omitted bytes.
	Rest []byte
}

// ReadErrorLog implements [FileSystem.ReadFile] for an error log on another host. It passes to fetch the
// part of the file that is in the [Cache], which may be empty. The host compares that part with the file
// each time, so the result is the same as without a cache, whatever has happened to the file.
func ReadErrorLog(ctx context.Context, fetch func(FilePart) (ErrorLogReply, error)) ([]byte, error) {
	cached, _ := ctx.Value(cachedLogKey{}).(*cachedLog)
	known := cached.part()
	reply, err := fetch(known)
	if err != nil {
		return nil, err
	}
	if reply.HasPart {
		body, err := cached.complete(ctx, known, reply)
		if err == nil {
			cached.save(known, body)
			return body, nil
		}
		if !errors.Is(err, errCacheUnusable) {
			return nil, err
		}
		reply, err = fetch(FilePart{})
		if err != nil {
			return nil, err
		}
	} else if known.Length > 0 {
		cached.rotate()
	}
	body := reply.Rest
	if reply.Omitted > 0 {
		body = append([]byte(omittedLine(reply.Omitted)), body...)
	}
	cached.save(FilePart{}, body)
	return body, nil
}

func omittedLine(omitted int64) string {
	if omitted == 0 {
		return ""
	}
	return fmt.Sprintf("%s%d\n", mq.OmittedLabel, omitted)
}

// cachedLog is the place of one error log in the cache. Its file has a [FilePart] in the comment of
// the gzip header, and that part as its content. A nil cachedLog has nothing and keeps nothing.
type cachedLog struct {
	cache     Cache
	target    string
	number    int // 1 to 3
	extension string
}

type cachedLogKey struct{}

var (
	errCacheUnusable = errors.New("the cached part of the error log is damaged or has been replaced")
	rotatedLogPath   = lazyregexp.New(`/AMQERR0([1-3])\.(LOG|json)$`)
)

// withErrorLog returns the context for a query of a file. It ignores the directory, so that a target has
// at most six error logs in the cache.
func (c Cache) withErrorLog(ctx context.Context, target, path string) context.Context {
	match := rotatedLogPath.FindStringSubmatch(path)
	if match == nil {
		return ctx
	}
	return context.WithValue(ctx, cachedLogKey{}, &cachedLog{cache: c, target: target, number: int(match[1][0] - '0'), extension: match[2]})
}

func (l *cachedLog) name(number int) string {
	return fmt.Sprintf("%s/errors-%.12x-%d.%s.gz", cachefile.Dir, sha256.Sum256([]byte(l.target)), number, l.extension)
}

func (l *cachedLog) open() (*gzip.Reader, io.Closer, error) {
	f, err := os.Open(filepath.Join(l.cache.StateDir, l.name(l.number)))
	if err != nil {
		return nil, nil, err
	}
	content, err := gzip.NewReader(f)
	if err != nil {
		return nil, nil, errors.Join(err, f.Close())
	}
	return content, f, nil
}

// part returns the part that the cache has, or an empty one.
func (l *cachedLog) part() FilePart {
	if l == nil {
		return FilePart{}
	}
	content, f, err := l.open()
	if err != nil {
		return FilePart{}
	}
	defer f.Close()
	var p FilePart
	_, err = fmt.Sscan(content.Comment, &p.Offset, &p.Length, &p.SHA256)
	if err != nil || p.Offset < 0 || p.Length <= 0 || p.Length > MaxOutput || p.Offset%PartBlock != 0 || p.Length%PartBlock != 0 {
		return FilePart{}
	}
	return p
}

// complete returns the response that consists of the cached part and the reply.
func (l *cachedLog) complete(ctx context.Context, known FilePart, reply ErrorLogReply) ([]byte, error) {
	if reply.Omitted < known.Offset || reply.Omitted >= known.end() {
		return nil, errors.New("the host has confirmed a part of the error log that it was not asked about")
	}
	label := omittedLine(reply.Omitted)
	cachedBytes := int(known.end() - reply.Omitted)
	size := len(label) + cachedBytes + len(reply.Rest)
	if err := reservationOf(ctx).grow(size); err != nil {
		return nil, err
	}
	content, f, err := l.open()
	if err != nil {
		return nil, errCacheUnusable
	}
	defer f.Close()

	sum := sha256.New()
	hashed := io.TeeReader(content, sum)
	if _, err := io.CopyN(io.Discard, hashed, reply.Omitted-known.Offset); err != nil {
		return nil, errCacheUnusable
	}
	body := make([]byte, len(label)+cachedBytes, size)
	copy(body, label)
	if _, err := io.ReadFull(hashed, body[len(label):]); err != nil || hex.EncodeToString(sum.Sum(nil)) != known.SHA256 {
		return nil, errCacheUnusable
	}
	return append(body, reply.Rest...), nil
}

// rotate renames the cached logs as MQ probably has renamed the files. A wrong guess only costs a transfer.
func (l *cachedLog) rotate() {
	if l.cache.IsReadOnly {
		return
	}
	dir := fsys.Dir(l.cache.StateDir)
	_ = dir.Remove(l.name(3)) // any of the files may be missing
	for number := 2; number >= l.number; number-- {
		_ = dir.Rename(l.name(number), l.name(number+1))
	}
}

// save puts a response into the cache, unless it adds nothing to the part that the cache has.
func (l *cachedLog) save(known FilePart, body []byte) {
	omitted, content := mq.CutOmitted(body)
	content = content[:len(content)/PartBlock*PartBlock]
	if l == nil || l.cache.IsReadOnly || len(content) < minCachedLog || omitted+int64(len(content)) == known.end() {
		return
	}
	var compressed bytes.Buffer
	w := gzip.NewWriter(&compressed)
	w.Comment = fmt.Sprintf("%d %d %x", omitted, len(content), sha256.Sum256(content))
	_, _ = w.Write(content) // a buffer accepts everything
	_ = w.Close()
	if compressed.Len() > maxCacheFile {
		return
	}
	if err := cachefile.Write(l.cache.StateDir, l.name(l.number), compressed.Bytes()); err != nil {
		l.cache.Log.Warn("cannot remember the error log, so the next run reads it again; check the state directory", "target", l.target, "err", err)
	}
}
