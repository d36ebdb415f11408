package dmpmqlog

import (
	"encoding/binary"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
)

// printPut prints the fields of a record that puts a message. With Options.Data it adds a
// hex dump of the message descriptor (MQMD) and the message data.
func (p *printer) printPut(e *engine.Entry) {
	p.printNumberField("SpcIndex . . . . : ", e.Sequence)
	if !p.opts.Data {
		return
	}
	p.write("Data . . . . . . :\n")
	p.printHexDump(0, p.messageDescriptor(e), e.Body)
}

// printPutPart prints a record that continues the data of a long message.
func (p *printer) printPutPart(e *engine.Entry) {
	if !p.opts.Data {
		return
	}
	p.write("Data . . . . . . :\n")
	p.printHexDump(0, e.Body)
}

// The size of a version 1 message descriptor (MQMD), and the byte offsets of the fields
// that are filled in.
const (
	mdSize        = 324
	mdVersion     = 4
	mdMsgType     = 12
	mdExpiry      = 16
	mdEncoding    = 24
	mdCCSID       = 28
	mdFormat      = 32
	mdPriority    = 40
	mdPersistence = 44
	mdReplyToQ    = 100
	mdAccounting  = 208
	mdIdentity    = 240
	mdPutApplType = 272
	mdPutApplName = 276
	mdPutDate     = 304
	mdPutTime     = 312
)

// messageDescriptor builds the MQMD that precedes the message data. Only the priority and
// put time vary.
func (p *printer) messageDescriptor(e *engine.Entry) []byte {
	md := make([]byte, mdSize)
	fillWithSpaces := func(from, to int) {
		for i := from; i < to; i++ {
			md[i] = ' '
		}
	}
	set := func(offset int, value int32) { binary.LittleEndian.PutUint32(md[offset:], uint32(value)) }
	copy(md, "MD  ")
	set(mdVersion, 1)
	set(mdMsgType, 8)    // a datagram
	set(mdExpiry, -1)    // unlimited
	set(mdEncoding, 546) // little-endian
	set(mdCCSID, 1208)   // UTF-8
	copy(md[mdFormat:], "MQSTR   ")
	set(mdPriority, int32(e.Priority))
	set(mdPersistence, 1)                    // persistent
	fillWithSpaces(mdReplyToQ, mdAccounting) // the text fields between these offsets are blank
	fillWithSpaces(mdIdentity, mdPutApplType)
	set(mdPutApplType, 6) // UNIX
	fillWithSpaces(mdPutApplName, mdSize)
	putTime := e.Time.UTC() // put time, to a hundredth of a second
	copy(md[mdPutDate:], putTime.Format(dateLayout))
	timeOfDay := putTime.Format("150405.00")
	copy(md[mdPutTime:], timeOfDay[:6]+timeOfDay[7:]) // HHMMSS and hundredths, without the dot
	return md
}

const hexDigits = "0123456789ABCDEF"

// writeHex writes bytes in hexadecimal, without spaces.
func (p *printer) writeHex(b []byte) {
	for _, c := range b {
		p.buf = append(p.buf, hexDigits[c>>4], hexDigits[c&15])
	}
}

// printHexDump prints the concatenated chunks in hexadecimal and as text, 16 bytes per
// line. offset is the position shown for the first byte.
func (p *printer) printHexDump(offset int, chunks ...[]byte) {
	var line [16]byte
	n := 0
	for _, chunk := range chunks {
		for len(chunk) > 0 {
			copied := copy(line[n:], chunk)
			chunk, n = chunk[copied:], n+copied
			if n == len(line) {
				p.printHexLine(offset, line[:])
				offset, n = offset+n, 0
			}
		}
	}
	if n > 0 {
		p.printHexLine(offset, line[:n])
	}
}

// printHexLine prints one line of a dump: the decimal offset, up to 16 bytes in
// hexadecimal, and the same bytes as text with a dot for each unprintable one.
func (p *printer) printHexLine(offset int, b []byte) {
	const width = 5 // minimum digits of the offset
	offsetStart := len(p.buf)
	p.writeNumber(uint64(offset))
	// Pad the offset with leading zeros, in place, to avoid an allocation.
	for pad := width - (len(p.buf) - offsetStart); pad > 0; pad-- {
		p.buf = append(p.buf, '0')
		copy(p.buf[offsetStart+1:], p.buf[offsetStart:])
		p.buf[offsetStart] = '0'
	}
	p.buf = append(p.buf, ':', ' ')
	for i := range 16 {
		if i >= len(b) {
			p.buf = append(p.buf, "   "...)
			continue
		}
		p.buf = append(p.buf, ' ', hexDigits[b[i]>>4], hexDigits[b[i]&15])
	}
	p.buf = append(p.buf, "  "...)
	for _, c := range b {
		if c < ' ' || c > '~' {
			c = '.'
		}
		p.buf = append(p.buf, c)
	}
	p.buf = append(p.buf, '\n')
	if len(p.buf) >= flushSize {
		_ = p.flush() // the error is kept in p.err
	}
}
