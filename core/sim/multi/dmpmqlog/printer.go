package dmpmqlog

import (
	"io"
	"strconv"
	"time"

	"github.com/mqhk/mqhk/core/sim/multi/logformat"
	"github.com/mqhk/mqhk/core/wal"
)

// printer buffers the output. After a write error it discards further text.
type printer struct {
	opts *Options
	w    io.Writer
	buf  []byte
	err  error

	queues map[uint64][]byte // cached QueueName and Qid lines, by object number
	xids   map[uint64][]byte // XIDs of global units of work, by unit number
}

// flushSize is the buffer size that triggers a write.
const flushSize = 64 << 10

func newPrinter(w io.Writer, o *Options) *printer {
	if o.Zone == nil {
		o.Zone = time.UTC
	}
	return &printer{
		opts: o, w: w, buf: make([]byte, 0, flushSize+4096),
		queues: map[uint64][]byte{}, xids: map[uint64][]byte{},
	}
}

func (p *printer) flush() error {
	if p.err == nil {
		_, p.err = p.w.Write(p.buf)
	}
	p.buf = p.buf[:0]
	return p.err
}

func (p *printer) text(text string) { p.buf = append(p.buf, text...) }

func (p *printer) bytes(text []byte) { p.buf = append(p.buf, text...) }

func (p *printer) number(n uint64) { p.buf = strconv.AppendUint(p.buf, n, 10) }

func (p *printer) lsn(l wal.LSN) { p.buf = logformat.AppendLSN(p.buf, l) }

// field prints one line. The label includes its dots and colon.
func (p *printer) field(label, value string) {
	p.buf = append(append(append(p.buf, label...), value...), '\n')
}

func (p *printer) numberField(label string, n uint64) {
	p.text(label)
	p.number(n)
	p.buf = append(p.buf, '\n')
}

func (p *printer) lsnField(label string, l wal.LSN) {
	p.text(label)
	p.lsn(l)
	p.buf = append(p.buf, '\n')
}
