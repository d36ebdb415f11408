package workload

import "bytes"

// Marker starts every message body and is repeated in long ones, so that a search can
// find message data wherever it ends up.
const Marker = "mqhk-sim-message "

const (
	filler       = Marker + "is what an application had to say, and nobody else's business. "
	numberDigits = 12
)

// bodyGenerator generates message bodies: the marker, the message number, and filler
// text. It reuses one buffer and rewrites only the number.
type bodyGenerator struct{ text []byte }

// generate returns a body that is valid until the next call.
func (b *bodyGenerator) generate(number uint64, size int) []byte {
	if size > len(b.text) {
		b.text = bytes.Repeat([]byte(filler), max(size, 4<<10)/len(filler)+1)
	}
	numberField := b.text[len(Marker) : len(Marker)+numberDigits+1]
	for i := numberDigits - 1; i >= 0; i-- {
		numberField[i] = byte('0' + number%10)
		number /= 10
	}
	numberField[numberDigits] = ' '
	return b.text[:size:size]
}
