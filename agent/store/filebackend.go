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

	"github.com/klauspost/compress/zstd"
)

// fileBackend is the default [Backend]. It stores the content of a copy in a file next to
// the copy's [Manifest], optionally compressed with zstd and then encrypted with age.
type fileBackend struct {
	storage  storage
	compress bool
	// frameSize is the number of uncompressed bytes per frame (see frames.go). If it is 0,
	// compressed content is one zstd stream.
	frameSize int64
	keys      *Keys // nil disables encryption
	reserve   frameSlots
}

// Write implements [Backend]. It sets the encoding, recipients, sizes and digest in m.
func (b fileBackend) Write(ctx context.Context, m *Manifest, opts WriteOptions, src io.Reader) error {
	if b.compress {
		m.Encoding = Zstd
		m.FrameBytes = b.frameSize
	}
	m.Recipients = b.keys.recipientNames()
	write := func(file io.Writer) error {
		stored := &countingWriter{dst: limitToRoom(ctx, b.storage, file, opts.Reserve, m.Document != nil)}
		err := b.keys.encrypt(stored, func(dst io.Writer) error { return b.encode(ctx, dst, m, opts.LowPriority, src) })
		if err != nil {
			return err
		}
		m.StoredBytes = stored.bytes
		return m.CheckSize(opts.Size)
	}
	return b.storage.writeContent(ctx, m, opts.Size, write, func(name string) error {
		if err := b.verifyFile(ctx, *m, name, opts.LowPriority); err != nil {
			return fmt.Errorf("verifying the written data: %w", err)
		}
		return nil
	})
}

func (b fileBackend) Verify(ctx context.Context, m Manifest, lowPriority bool) error {
	return b.verifyFile(ctx, m, m.contentPath(), lowPriority)
}

// verifyFile reads the named file and compares it with m.
func (b fileBackend) verifyFile(ctx context.Context, m Manifest, name string, lowPriority bool) error {
	content, frames, err := b.openFile(ctx, m, name)
	if err != nil {
		return err
	}
	if frames != nil {
		err = b.verifyFrames(ctx, frames, lowPriority)
	} else {
		_, err = io.CopyBuffer(onlyWriter{io.Discard}, &throttledReader{ctx: ctx, src: content}, make([]byte, min(blockSize, m.Bytes)))
	}
	return errors.Join(err, content.Close())
}

func (b fileBackend) Open(ctx context.Context, m Manifest) (io.ReadCloser, error) {
	content, _, err := b.openFile(ctx, m, m.contentPath())
	if err != nil {
		return nil, err
	}
	return readCloser{&throttledReader{ctx: ctx, src: content}, content}, nil
}

type readCloser struct {
	io.Reader
	io.Closer
}

// checkStoredSize interprets the result of opening the content file of m.
func checkStoredSize(m Manifest, size int64, err error) error {
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("%w: its content is missing: %w", ErrDamaged, err)
	case err == nil && size != m.StoredBytes:
		return fmt.Errorf("%w: its content has %d bytes instead of %d", ErrDamaged, size, m.StoredBytes)
	}
	return err
}

// blockSize is the size of each read and write.
const blockSize = 256 << 10

// maxWindow is the largest zstd window size that the decoder accepts. It limits the
// decoder's memory, whatever a file contains.
const maxWindow = 8 << 20

// encode copies src to dst in the encoding of m, and sets the size and digest in m.
func (b fileBackend) encode(ctx context.Context, dst io.Writer, m *Manifest, lowPriority bool, src io.Reader) error {
	switch {
	case m.Encoding == Uncompressed:
		return copyAndHash(dst, m, src)
	case m.FrameBytes > 0:
		return b.writeFrames(ctx, dst, m, lowPriority, src)
	}
	z, err := newEncoder(dst)
	if err != nil {
		return err
	}
	if err := copyAndHash(z, m, src); err != nil {
		return err
	}
	return z.Close()
}

func copyAndHash(dst io.Writer, m *Manifest, src io.Reader) error {
	sum := &countingHash{hash: sha256.New()}
	_, err := io.CopyBuffer(onlyWriter{dst}, onlyReader{io.TeeReader(src, sum)}, make([]byte, blockSize))
	m.Bytes = sum.bytes
	m.SHA256 = sum.digest()
	return err
}

// These wrappers hide WriteTo and ReadFrom, so that io.CopyBuffer uses the given buffer.
type (
	onlyReader struct{ io.Reader }
	onlyWriter struct{ io.Writer }
)

// openFile opens a content file. It returns ErrDamaged if the file is missing or has the
// wrong size. The reader returns ErrDamaged instead of io.EOF if the content does not
// match m. If frames is not nil, the caller may decode it in parallel instead of reading.
func (b fileBackend) openFile(ctx context.Context, m Manifest, name string) (_ io.ReadCloser, frames *frameFile, err error) {
	if err := b.keys.check(m); err != nil {
		return nil, nil, err
	}
	f, err := b.storage.open(ctx, name)
	if err != nil {
		return nil, nil, checkStoredSize(m, 0, err)
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, f.Close())
		}
	}()
	if err := checkStoredSize(m, f.size, nil); err != nil {
		return nil, nil, err
	}
	if m.FrameBytes > 0 && f.at != nil && !m.encrypted() {
		frames, err = openFrames(f.at, m)
		if err != nil {
			return nil, nil, err
		}
		return NewVerifyingReader(readCloser{&frameReader{frameFile: frames}, f}, m), frames, nil
	}
	// A decoder can skip any amount of input within one Read.
	raw := &rawReader{src: &throttledReader{ctx: ctx, src: io.LimitReader(f, m.StoredBytes+1)}}
	decrypted, err := b.keys.decrypt(m, raw)
	if err != nil {
		return nil, nil, raw.decodingError(err)
	}
	decoded, closeDecoder, err := m.Encoding.newDecoder(decrypted)
	if err != nil {
		return nil, nil, err
	}
	return &verifyingReader{src: decoded, raw: raw, want: m, sum: countingHash{hash: sha256.New()}, close: func() error {
		closeDecoder()
		return f.Close()
	}}, nil, nil
}

// newDecoder returns a reader that decodes raw sequentially, and a function that releases
// the reader.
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
	raw   *rawReader // the file behind src, used to tell I/O errors from corrupt data; may be nil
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
	// The last bytes are withheld, because a receiver that knows the size may not wait for the end.
	case r.sum.bytes == r.want.Bytes && r.sum.digest() != r.want.SHA256:
		return r.checkAtEOF(0)
	// A decoder may report a failed read as the end of the data.
	case err != nil && r.raw != nil && (r.raw.err != nil || err != io.EOF): // a wrapped io.EOF is not the end of the data
		return n, r.raw.decodingError(err)
	case errors.Is(err, io.EOF):
		return r.checkAtEOF(n)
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

// countingWriter counts the bytes written to dst.
type countingWriter struct {
	dst   io.Writer
	bytes int64
}

func (w *countingWriter) Write(b []byte) (int, error) {
	n, err := w.dst.Write(b)
	w.bytes += int64(n)
	return n, err
}

// rawReader reads a content file and records I/O errors, which must not be mistaken for
// damage to the copy.
type rawReader struct {
	src io.Reader
	err error
}

func (r *rawReader) Read(b []byte) (int, error) {
	n, err := r.src.Read(b)
	if err != nil && !errors.Is(err, io.EOF) {
		r.err = err
	}
	return n, err
}

// decodingError returns the cause of a decoder's error: the I/O error if there was one,
// and otherwise damage. The decoder's error is not wrapped, because it may wrap io.EOF.
func (r *rawReader) decodingError(err error) error {
	if r.err != nil {
		return r.err
	}
	return fmt.Errorf("%w: decoding failed: %s", ErrDamaged, shorten(err.Error()))
}
