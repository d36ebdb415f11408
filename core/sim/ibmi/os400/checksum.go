package os400

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"strconv"
)

// A crash can leave a partly written line in an append-only file. To detect this, each
// line consists of the CRC-32C of its text in eight hexadecimal digits, a space, and the
// text. Where the order of lines matters, each checksum continues from the previous one.

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// addChecksum returns text as a checksummed line, including the newline. prev is the
// checksum to continue from, or zero.
func addChecksum(prev uint32, text []byte) (line []byte, sum uint32) {
	sum = crc32.Update(prev, castagnoli, text)
	return fmt.Appendf(make([]byte, 0, len(text)+10), "%08x %s\n", sum, text), sum
}

// verifyChecksum is the inverse of addChecksum. line must not include the newline. It
// returns the text, its checksum, and whether that checksum matches the stored one.
func verifyChecksum(prev uint32, line []byte) (text []byte, sum uint32, ok bool) {
	digits, text, ok := bytes.Cut(line, []byte(" "))
	if !ok || len(digits) != 8 {
		return nil, 0, false
	}
	want, err := strconv.ParseUint(string(digits), 16, 32)
	sum = crc32.Update(prev, castagnoli, text)
	return text, sum, err == nil && want == uint64(sum)
}
