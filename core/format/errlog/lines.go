package errlog

import (
	"bufio"
	"bytes"
	"errors"
	"io"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

const (
	// Sizes in bytes.
	readSize       = 128 << 10 // initial size of the read buffer
	maxLine        = 1 << 20   // MQ never writes a longer line
	maxRecord      = 256 << 10 // limit for the header and message of one record in a text log
	longLinePrefix = 256       // how much of a line that exceeds maxLine is returned

	// maxEmptyReads is the number of consecutive reads without data or error after which
	// the reader gives up.
	maxEmptyReads = 100
)

// line is a line of a log. It is cut short if it contains zero bytes or exceeds maxLine.
// A crash can leave a run of zero bytes, a "hole", where a block was never written.
type line struct {
	text          []byte // without the line ending; valid until the next read
	number        int
	offset        int64
	hasLineEnding bool // the line is complete
	isHole        bool // a run of zero bytes instead of a line
	tooLong       bool // exceeds maxLine; the rest was skipped
}

// lineReader splits a log into lines, using bounded memory.
type lineReader struct {
	src   io.Reader
	buf   []byte
	start int // next byte in buf
	end   int // end of the data in buf
	err   error

	hasZeros bool // buf may contain zero bytes

	number     int   // line number of buf[start]
	offset     int64 // file offset of buf[start]
	emptyReads int   // consecutive reads that returned no data
}

func newLineReader(src io.Reader) *lineReader {
	return &lineReader{src: src, buf: make([]byte, readSize), number: 1}
}

// next returns the next line, or io.EOF or a read error.
func (l *lineReader) next() (line, error) {
	searched := 0 // bytes after l.start that are known to contain no newline
	for {
		if l.hasZeros && l.start < l.end && l.buf[l.start] == 0 {
			return l.skipZeros(), nil
		}
		rest := l.buf[l.start:l.end]
		if n := bytes.IndexByte(rest[searched:], '\n'); n >= 0 {
			return l.cut(searched+n, true /* hasLineEnding */), nil
		}
		searched = len(rest)
		if searched >= maxLine {
			return l.skipLongLine(), nil
		}
		if l.err != nil {
			if searched > 0 {
				return l.cut(searched, false /* hasLineEnding */), nil
			}
			return line{}, l.err
		}
		l.fill()
	}
}

// cut returns the next n bytes as a line, stopping early at a zero byte. hasLineEnding
// tells whether a newline follows the n bytes.
func (l *lineReader) cut(n int, hasLineEnding bool) line {
	text := l.buf[l.start : l.start+n]
	if l.hasZeros {
		if zero := bytes.IndexByte(text, 0); zero >= 0 {
			text = text[:zero]
			hasLineEnding = false
		}
	}
	found := line{text: text, number: l.number, offset: l.offset, hasLineEnding: hasLineEnding}
	l.skip(len(text))
	if hasLineEnding {
		l.skip(1)
		l.number++
		found.text = bytes.TrimSuffix(text, []byte{'\r'})
	}
	return found
}

// skipZeros consumes a run of zero bytes and returns it as a hole.
func (l *lineReader) skipZeros() line {
	found := line{number: l.number, offset: l.offset, isHole: true}
	for {
		rest := l.buf[l.start:l.end]
		n := len(rest) - len(bytes.TrimLeft(rest, "\x00"))
		l.skip(n)
		if l.start < l.end || l.err != nil {
			return found
		}
		l.fill()
	}
}

// skipLongLine returns the start of an overlong line and skips the rest.
func (l *lineReader) skipLongLine() line {
	found := line{text: bytes.Clone(l.buf[l.start : l.start+longLinePrefix]), number: l.number, offset: l.offset, tooLong: true}
	for {
		if n := bytes.IndexByte(l.buf[l.start:l.end], '\n'); n >= 0 {
			l.skip(n + 1)
			l.number++
			return found
		}
		l.skip(l.end - l.start)
		if l.err != nil {
			return found
		}
		l.fill()
	}
}

func (l *lineReader) skip(n int) {
	l.start += n
	l.offset += int64(n)
}

// fill reads more data after the unconsumed bytes.
func (l *lineReader) fill() {
	if l.start > 0 {
		l.end = copy(l.buf, l.buf[l.start:l.end])
		l.start = 0
	}
	if l.end == len(l.buf) {
		l.buf = append(l.buf, make([]byte, len(l.buf))...)
	}
	n, err := l.src.Read(l.buf[l.end:])
	l.end += n
	l.hasZeros = bytes.IndexByte(l.buf[:l.end], 0) >= 0
	if n > 0 {
		l.emptyReads = 0
	} else {
		l.emptyReads++
	}
	l.err = err
	if err == nil && l.emptyReads > maxEmptyReads {
		l.err = io.ErrNoProgress
	}
}

func ignoreEOF(err error) error {
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

// decodeBOM removes a byte order mark and, if it indicates UTF-16, converts the
// log to UTF-8. Some Windows tools write UTF-16 when they copy a log. offset is
// the offset of the first byte returned; for UTF-16, offsets count the converted
// bytes.
func decodeBOM(r io.Reader) (log io.Reader, offset int64) {
	buffered := bufio.NewReaderSize(r, 16)
	start, _ := buffered.Peek(3) // the next read returns the error again
	switch {
	case string(start) == "\xef\xbb\xbf":
		n, _ := buffered.Discard(3)
		return buffered, int64(n)
	case bytes.HasPrefix(start, []byte("\xff\xfe")), bytes.HasPrefix(start, []byte("\xfe\xff")):
		decoder := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewDecoder()
		return transform.NewReader(buffered, dropOddByte{decoder}), 0
	}
	return buffered, 0
}

// dropOddByte makes a UTF-16 decoder ignore half a code unit at the end of the
// input. The decoder would produce U+FFFD, which Scan would report as damage.
type dropOddByte struct{ transform.Transformer }

func (d dropOddByte) Transform(dst, src []byte, atEOF bool) (nDst, nSrc int, err error) {
	if !atEOF {
		return d.Transformer.Transform(dst, src, false)
	}
	evenLength := len(src) - len(src)%2
	nDst, nSrc, err = d.Transformer.Transform(dst, src[:evenLength], true)
	if err == nil {
		nSrc = len(src)
	}
	return nDst, nSrc, err
}
