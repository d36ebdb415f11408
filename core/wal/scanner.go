package wal

import (
	"errors"
	"fmt"
	"io"
)

// scanner reads the records of one segment in order. It reads the file in chunks of
// chunkSize bytes. The payloads that it returns point into its buffer. See doc.go for the
// format of segments and records.
type scanner struct {
	src   Source
	head  header       // the header of the segment
	seed  checksumSeed // gives the initial checksum value of each record
	limit int64        // offset after the last byte that can belong to a record

	pool     bufferPool
	prefetch *prefetcher // nil until a second chunk is needed
	backing  []byte      // the buffer that buf is a slice of

	buf  []byte
	base int64 // offset of buf[0] in the file
	pos  int   // index of the next record in buf
	eof  bool
}

// newScanner returns a scanner that starts at offset off of a segment file of the given
// size.
func newScanner(src Source, h header, size, off int64, pool bufferPool) *scanner {
	s := &scanner{src: src, head: h, seed: h.ID.seed(), limit: size, pool: pool, base: off}
	if h.Grow == 0 { // the segment has a fixed size
		s.limit = recordsOffset + h.Size
	}
	return s
}

// close closes the segment and invalidates all returned payloads.
func (s *scanner) close() error {
	if s.prefetch != nil {
		s.prefetch.close()
	}
	s.pool.put(s.backing)
	s.buf, s.backing = nil, nil
	return s.src.Close()
}

// offset returns the file offset of the next record.
func (s *scanner) offset() int64 { return s.base + int64(s.pos) }

// lsn returns the log position (log sequence number) of the next record.
func (s *scanner) lsn() LSN { return s.head.lsn(s.offset()) }

// next returns the next payload, and the position up to which the log was durable when
// that record was written. If there is no valid record, ok is false and the scanner does
// not advance. err reports only I/O errors.
func (s *scanner) next() (payload []byte, durable LSN, ok bool, err error) {
	if len(s.buf)-s.pos < recordHeaderSize {
		if filled, err := s.fill(recordHeaderSize); !filled {
			return nil, 0, false, err
		}
	}
	off := s.offset()
	lsn := s.head.lsn(off)
	seed := s.seed.at(lsn)
	rec := s.buf[s.pos:]
	n := payloadLen(rec)
	// A record header ends with a fixed marker byte.
	if rec[markerOffset] != marker || n > MaxPayload {
		return nil, 0, false, nil
	}
	size := recordSize(off, n)
	if off+size > s.limit {
		return nil, 0, false, nil
	}
	if int64(len(rec)) < size {
		// Do not allocate based on an unverified length.
		if !headerValid(rec, seed) {
			return nil, 0, false, nil
		}
		if filled, err := s.fill(int(size)); !filled {
			return nil, 0, false, err
		}
		rec = s.buf[s.pos:]
	}
	rec = rec[:size]
	if !sumValid(rec, seed) {
		return nil, 0, false, nil
	}
	// On disk, the last byte of each sector within a record is a marker. Put back the
	// payload bytes that those markers replaced.
	unseal(rec, off, n)
	s.pos += int(size)
	return rec[recordHeaderSize : recordHeaderSize+n], durableBefore(rec, lsn), true, nil
}

// fill reads until n unread bytes are buffered and reports whether it succeeded.
func (s *scanner) fill(n int) (bool, error) {
	for len(s.buf)-s.pos < n {
		if s.eof {
			return false, nil
		}
		c := s.read()
		if c.err != nil && !errors.Is(c.err, io.EOF) {
			s.pool.put(c.buf)
			return false, c.err
		}
		s.eof = c.err != nil
		s.appendChunk(c, n)
	}
	return true, nil
}

// read returns the next chunk. Prefetching starts only with the second chunk, because
// some callers need just one record.
func (s *scanner) read() chunk {
	off := s.base + int64(len(s.buf))
	if s.backing == nil {
		return readChunk(s.src, s.pool, off)
	}
	if s.prefetch == nil {
		s.prefetch = newPrefetcher(s.src, s.pool, off, s.limit)
	}
	return s.prefetch.next()
}

// appendChunk adds a chunk to the unread bytes. The unread bytes are copied into the
// chunk's headroom if they fit; otherwise both are joined in a buffer of at least n
// bytes.
func (s *scanner) appendChunk(c chunk, n int) {
	unread := s.buf[s.pos:]
	s.base += int64(s.pos)
	s.pos = 0
	if len(unread) <= headroom && c.buf != nil {
		copy(c.buf[headroom-len(unread):], unread)
		s.pool.put(s.backing)
		s.backing = c.buf
		s.buf = c.buf[headroom-len(unread) : headroom+c.n]
		return
	}
	if cap(unread) < n {
		unread = append(make([]byte, 0, n+chunkSize), unread...)
		s.pool.put(s.backing)
		s.backing = unread
	}
	if c.buf != nil {
		unread = append(unread, c.buf[headroom:headroom+c.n]...)
		s.pool.put(c.buf)
	}
	s.buf = unread
}

const (
	// chunkSize is the size of one read: small enough for the data to stay in the CPU
	// cache until its checksums are verified, and large enough to keep system calls rare.
	chunkSize = 256 << 10
	// headroom is the space reserved in a buffer before a chunk, for the start of a
	// record that began in the previous chunk.
	headroom = 64 << 10
)

// bufferPool reuses read buffers across chunks and segments.
type bufferPool chan []byte

func newBufferPool() bufferPool { return make(bufferPool, 4) }

func (p bufferPool) get() []byte {
	select {
	case b := <-p:
		return b
	default:
		return make([]byte, headroom+chunkSize)
	}
}

func (p bufferPool) put(b []byte) {
	if len(b) != headroom+chunkSize {
		return
	}
	select {
	case p <- b:
	default:
	}
}

// chunk is the result of one read. The data is buf[headroom:headroom+n].
type chunk struct {
	buf []byte
	n   int
	err error // io.EOF if this is the last chunk
}

// readChunk reads one chunk at an offset.
func readChunk(src io.ReaderAt, pool bufferPool, off int64) chunk {
	c := chunk{buf: pool.get()}
	c.n, c.err = src.ReadAt(c.buf[headroom:headroom+chunkSize], off)
	switch {
	case errors.Is(c.err, io.EOF):
		c.err = io.EOF
	case c.err != nil:
		c.err = fmt.Errorf("reading at byte %d: %w", off, c.err)
	}
	return c
}

// prefetcher reads a segment in the background. Reading and checksumming take about
// equally long, so they run in parallel.
type prefetcher struct {
	pool   bufferPool
	chunks chan chunk
	stop   chan struct{}
}

func newPrefetcher(src io.ReaderAt, pool bufferPool, off, limit int64) *prefetcher {
	p := &prefetcher{pool: pool, chunks: make(chan chunk, 2), stop: make(chan struct{})}
	go func() {
		defer close(p.chunks)
		for ; off < limit; off += chunkSize {
			c := readChunk(src, pool, off)
			select {
			case p.chunks <- c:
			case <-p.stop:
				return
			}
			if c.err != nil {
				return
			}
		}
	}()
	return p
}

// next returns the next chunk. After the last one, its err is io.EOF.
func (p *prefetcher) next() chunk {
	c, ok := <-p.chunks
	if !ok {
		return chunk{err: io.EOF}
	}
	return c
}

// close stops the prefetcher and waits for its goroutine.
func (p *prefetcher) close() {
	close(p.stop)
	for c := range p.chunks {
		p.pool.put(c.buf)
	}
}
