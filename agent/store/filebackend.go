package store

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"io/fs"
	"slices"
	"strings"

	"github.com/klauspost/compress/zstd"

	"github.com/mqhk/mqhk/internal/fsys"
)

// fileBackend is the default [Backend]. It stores the content of a copy in a file next to
// the copy's [Manifest]. The file is either uncompressed or a sequence of independently
// compressed zstd frames (see frames.go).
type fileBackend struct {
	files     fsys.FS
	frameSize int64 // uncompressed bytes per frame; 0 disables compression
}

func (fileBackend) CanRemove() bool { return true }

// Write implements [Backend]. It writes a temporary file, syncs it, reads it back,
// renames it and syncs the directory. It sets the encoding, sizes and digest in m.
func (b fileBackend) Write(ctx context.Context, m *Manifest, opts WriteOptions, src io.Reader) error {
	if b.frameSize > 0 {
		m.Encoding, m.FrameBytes = Zstd, b.frameSize
	}
	tmp := queueManagerDir(m.QueueManager) + "/" + m.identity().stem() + ".content" + tempSuffix
	err := writeContentFile(ctx, b.files, tmp, m, opts.LowPriority, src)
	if err == nil {
		err = m.CheckSize(opts.Size)
	}
	if err == nil {
		if err = b.verifyFile(ctx, *m, tmp, opts.LowPriority); err != nil {
			err = fmt.Errorf("verifying the written data: %w", err)
		}
	}
	if err != nil {
		return errors.Join(err, removeIfExists(b.files, tmp))
	}
	return commitTemp(b.files, tmp, m.contentPath())
}

func (b fileBackend) Verify(ctx context.Context, m Manifest, lowPriority bool) error {
	return b.verifyFile(ctx, m, m.contentPath(), lowPriority)
}

// verifyFile reads the named file and compares it with m.
func (b fileBackend) verifyFile(ctx context.Context, m Manifest, name string, lowPriority bool) error {
	if m.FrameBytes > 0 {
		return b.verifyFramedFile(ctx, m, name, lowPriority)
	}
	content, err := openContent(b.files, name, m)
	if err != nil {
		return err
	}
	_, err = io.CopyBuffer(onlyWriter{io.Discard}, &throttledReader{ctx: ctx, src: content}, make([]byte, min(blockSize, m.Bytes)))
	return errors.Join(err, content.Close())
}

// verifyFramedFile is verifyFile for a file that consists of zstd frames.
func (b fileBackend) verifyFramedFile(ctx context.Context, m Manifest, name string, lowPriority bool) error {
	f, err := openAndCheckSize(b.files, name, m)
	if err != nil {
		return err
	}
	frames, err := openFrames(f, m)
	if err == nil {
		err = verifyFrames(ctx, frames, lowPriority)
	}
	return errors.Join(err, f.Close())
}

func (b fileBackend) Open(ctx context.Context, m Manifest) (io.ReadCloser, error) {
	content, err := openContent(b.files, m.contentPath(), m)
	if err != nil {
		return nil, err
	}
	return readCloser{&throttledReader{ctx: ctx, src: content}, content}, nil
}

type readCloser struct {
	io.Reader
	io.Closer
}

func (b fileBackend) Stat(m Manifest) error {
	f, err := openAndCheckSize(b.files, m.contentPath(), m)
	if err != nil {
		return err
	}
	return f.Close()
}

// RemoveStale removes all content files of m's segment except the one that m describes.
// Such files are a damaged copy that was replaced, or content that a crash left without a
// manifest.
func (b fileBackend) RemoveStale(m Manifest) error {
	id := m.identity()
	return removeSegmentFiles(b.files, queueManagerDir(m.QueueManager), id.stem(), m.contentPath(), id.manifestPath())
}

// removeSegmentFiles durably removes the files of one segment from dir, other than the
// paths in except. stem is the common prefix of their names; see [identity.stem].
func removeSegmentFiles(files fsys.FS, dir, stem string, except ...string) error {
	names, err := files.List(dir)
	if err != nil {
		return err
	}
	removed := false
	for _, name := range names {
		path := dir + "/" + name
		if !strings.HasPrefix(name, stem+".") || slices.Contains(except, path) {
			continue
		}
		if err := removeIfExists(files, path); err != nil {
			return err
		}
		removed = true
	}
	if removed {
		return files.SyncDir(dir)
	}
	return nil
}

// blockSize is the size of each read and write.
const blockSize = 256 << 10

// maxWindow is the largest zstd window size that the decoder accepts. It limits the
// decoder's memory, whatever a file contains.
const maxWindow = 8 << 20

// writeContentFile copies src to the temporary file tmp, syncs it, and sets the size and
// digest fields of m.
func writeContentFile(ctx context.Context, files fsys.FS, tmp string, m *Manifest, lowPriority bool, src io.Reader) error {
	f, err := createTemp(files, tmp)
	if err != nil {
		return err
	}
	dst := &fileWriter{file: f}
	if m.Encoding == Zstd {
		err = writeFrames(ctx, dst, m, lowPriority, src)
	} else {
		err = writeUncompressed(dst, m, src)
	}
	if err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

func writeUncompressed(dst *fileWriter, m *Manifest, src io.Reader) error {
	sum := &countingHash{hash: sha256.New()}
	_, err := io.CopyBuffer(dst, onlyReader{io.TeeReader(src, sum)}, make([]byte, blockSize))
	m.Bytes, m.SHA256, m.StoredBytes = sum.bytes, sum.digest(), dst.off
	return err
}

// These wrappers hide WriteTo and ReadFrom, so that io.CopyBuffer uses the given buffer.
type (
	onlyReader struct{ io.Reader }
	onlyWriter struct{ io.Writer }
)

// openContent opens a content file for reading. It returns ErrDamaged if the file is
// missing or has the wrong size. The reader returns ErrDamaged instead of io.EOF if the
// content does not match m.
func openContent(files fsys.FS, name string, m Manifest) (io.ReadCloser, error) {
	f, err := openAndCheckSize(files, name, m)
	if err != nil {
		return nil, err
	}
	if m.FrameBytes > 0 {
		frames, err := openFrames(f, m)
		if err != nil {
			return nil, errors.Join(err, f.Close())
		}
		return &verifyingReader{src: &frameReader{frameFile: frames}, want: m, sum: countingHash{hash: sha256.New()}, close: f.Close}, nil
	}
	raw := &fileReader{file: f}
	decoded, closeDecoder, err := m.Encoding.newDecoder(raw)
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return &verifyingReader{src: decoded, raw: raw, want: m, sum: countingHash{hash: sha256.New()}, close: func() error {
		closeDecoder()
		return f.Close()
	}}, nil
}

// openAndCheckSize opens a content file and checks its size against m.
func openAndCheckSize(files fsys.FS, name string, m Manifest) (fsys.File, error) {
	f, err := files.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w: its content is missing: %w", ErrDamaged, err)
	}
	if err != nil {
		return nil, err
	}
	size, err := f.Size()
	if err == nil && size != m.StoredBytes {
		err = fmt.Errorf("%w: its content has %d bytes instead of %d", ErrDamaged, size, m.StoredBytes)
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// newDecoder returns a reader that decodes raw, and a function that releases the reader.
// It handles content without frames: either uncompressed, or a single zstd stream as
// written by earlier versions of mqhk.
func (e Encoding) newDecoder(raw io.Reader) (io.Reader, func(), error) {
	if e == Uncompressed {
		return raw, func() {}, nil
	}
	z, err := zstd.NewReader(raw, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(maxWindow))
	if err != nil {
		return nil, nil, err
	}
	return z, z.Close, nil
}

// NewVerifyingReader returns a reader that checks the data from src against the size
// and SHA-256 in m. On a mismatch it returns ErrDamaged instead of io.EOF.
func NewVerifyingReader(src io.ReadCloser, m Manifest) io.ReadCloser {
	return &verifyingReader{src: src, want: m, sum: countingHash{hash: sha256.New()}, close: src.Close}
}

// verifyingReader compares content with its manifest as it is read.
type verifyingReader struct {
	src   io.Reader
	raw   *fileReader // the file behind src, used to tell I/O errors from corrupt data; may be nil
	want  Manifest
	sum   countingHash
	close func() error
}

func (r *verifyingReader) Read(b []byte) (int, error) {
	n, err := r.src.Read(b)
	_, _ = r.sum.Write(b[:n]) // never fails
	switch {
	case r.sum.bytes > r.want.Bytes:
		return 0, fmt.Errorf("%w: it has more than %d bytes", ErrDamaged, r.want.Bytes)
	case errors.Is(err, io.EOF):
		return r.checkAtEOF(n)
	case err != nil && r.raw != nil && r.raw.err == nil:
		return n, fmt.Errorf("%w: decoding failed: %w", ErrDamaged, err) // no I/O error occurred, so the data is corrupt
	}
	return n, err
}

// checkAtEOF returns the result of the final Read, which has read n bytes. The error is
// io.EOF only if the size and SHA-256 match the manifest.
func (r *verifyingReader) checkAtEOF(n int) (int, error) {
	if r.sum.bytes < r.want.Bytes {
		return n, fmt.Errorf("%w: it has %d bytes instead of %d", ErrDamaged, r.sum.bytes, r.want.Bytes)
	}
	if got := r.sum.digest(); got != r.want.SHA256 {
		return n, fmt.Errorf("%w: its SHA-256 is %s instead of %s", ErrDamaged, got, r.want.SHA256)
	}
	return n, io.EOF
}

func (r *verifyingReader) Close() error { return r.close() }

// countingHash is a hash that counts the bytes written to it.
type countingHash struct {
	hash  hash.Hash
	bytes int64
}

func (c *countingHash) Write(b []byte) (int, error) {
	c.bytes += int64(len(b))
	return c.hash.Write(b)
}

func (c *countingHash) digest() string { return hex.EncodeToString(c.hash.Sum(nil)) }

// fileWriter appends to a file.
type fileWriter struct {
	file fsys.File
	off  int64
}

func (w *fileWriter) Write(b []byte) (int, error) {
	n, err := w.file.WriteAt(b, w.off)
	w.off += int64(n)
	return n, err
}

// fileReader reads a file sequentially and records I/O errors, which must not be mistaken
// for damage to the copy.
type fileReader struct {
	file fsys.File
	off  int64
	err  error
}

func (r *fileReader) Read(b []byte) (int, error) {
	n, err := r.file.ReadAt(b, r.off)
	r.off += int64(n)
	if err != nil && !errors.Is(err, io.EOF) {
		r.err = err
	}
	return n, err
}
