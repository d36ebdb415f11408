package dmpmqlog

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/logformat"
	"github.com/mqhk/mqhk/core/wal"
)

// Messages before and after a dump.
const (
	msgStarting = "AMQ7701I: DMPMQLOG command is starting.\n"
	msgFinished = "AMQ7702I: DMPMQLOG command has finished successfully.\n"
	msgFailed   = "AMQ7716E: DMPMQLOG command has finished unsuccessfully.\n"
)

// Dump prints a log as IBM's dmpmqlog command does. It returns one of this package's
// errors, a *wal.DamageError or a write error. After an error, the partial output ends
// with a failure message.
func Dump(ctx context.Context, w io.Writer, log Source, o Options) error {
	p := newPrinter(w, &o)
	p.printMessage("AMQ7701", msgStarting)
	err := p.dump(ctx, &log)
	if err == nil {
		p.printMessage("AMQ7702", msgFinished)
	} else {
		p.printMessage("AMQ7716", msgFailed)
	}
	return errors.Join(err, p.flush())
}

// printMessage prints the message with the given ID. It prints defaultText unless
// Options.FormatMessage is set.
func (p *printer) printMessage(id, defaultText string) {
	if p.opts.FormatMessage != nil {
		p.write(p.opts.FormatMessage(id))
		return
	}
	p.write(defaultText)
}

func (p *printer) dump(ctx context.Context, log *Source) error {
	bounds, err := log.findBounds(ctx)
	if err != nil {
		return fmt.Errorf("finding the end of the log: %w", err)
	}
	from, err := log.startLSN(p.opts, bounds)
	if err != nil {
		return err
	}
	p.printHeader(log, bounds)
	if from == bounds.next {
		return nil // the dump starts at the end of the log, so there are no records to print
	}
	p.collectXIDs(ctx, log, from)
	isFirstRecord := true
	for e, err := range engine.Entries(ctx, log.Open, log.Segments, from, 0) {
		if err != nil {
			return classifyReadError(err, from, isFirstRecord)
		}
		isFirstRecord = false
		if p.opts.End != 0 && e.LSN > p.opts.End {
			return nil
		}
		p.printRecord(&e)
		if p.err != nil {
			return nil // flush returns the error
		}
	}
	return nil
}

// classifyReadError distinguishes an invalid start position from a damaged log. from is
// the log sequence number (LSN), or position, at which the dump starts. If the very first
// record cannot be decoded there, and there is no underlying error such as a missing
// file, it assumes that from is not the start of a record.
func classifyReadError(err error, from wal.LSN, isFirstRecord bool) error {
	var damage *wal.DamageError
	if isFirstRecord && errors.As(err, &damage) && damage.LSN == from && damage.Err == nil {
		return fmt.Errorf("%w: %s: %w", ErrStart, logformat.LSN(from), err)
	}
	return fmt.Errorf("reading the log: %w", err)
}

// printHeader prints the log file header with IBM's field names. The head is the position
// at which a restart begins, and the tail is the last position written.
func (p *printer) printHeader(log *Source, bounds logBounds) {
	p.write("LOG FILE HEADER\n***************\n\n")
	p.printNumberField("logactive  . . . : ", uint64(log.Primary))
	p.printNumberField("loginactive  . . : ", uint64(log.Secondary))
	p.printNumberField("logsize  . . . . : ", uint64(log.FilePages))
	p.printLSNField("baselsn  . . . . : ", bounds.base)
	p.printLSNField("nextlsn  . . . . : ", bounds.next)
	p.printLSNField("headlsn  . . . . : ", log.Head)
	p.printLSNField("tailsn . . . . . : ", bounds.next-1)
	if log.Circular {
		p.printField("hflag1 . . . . . : ", "0\n  -> CIRCULAR")
	} else {
		p.printField("hflag1 . . . . . : ", "1\n  -> LOG RETAIN")
	}
	_, number, err := mq.ParseExtent(bounds.headExtent)
	if err == nil {
		p.printNumberField("HeadExtentID . . : ", uint64(number))
	}
	p.write("\n")
}

// printer buffers the output. After a write error it discards further text.
type printer struct {
	opts *Options
	w    io.Writer
	buf  []byte
	err  error

	queues map[uint64][]byte // cached QueueName and Qid lines, by object number
	xids   map[uint64][]byte // XIDs (XA transaction IDs) of global units of work, by unit number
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

func (p *printer) write(text string) { p.buf = append(p.buf, text...) }

func (p *printer) writeBytes(text []byte) { p.buf = append(p.buf, text...) }

func (p *printer) writeNumber(n uint64) { p.buf = strconv.AppendUint(p.buf, n, 10) }

func (p *printer) writeLSN(l wal.LSN) { p.buf = logformat.AppendLSN(p.buf, l) }

// printField prints one line. The label includes its dots and colon.
func (p *printer) printField(label, value string) {
	p.buf = append(append(append(p.buf, label...), value...), '\n')
}

func (p *printer) printNumberField(label string, n uint64) {
	p.write(label)
	p.writeNumber(n)
	p.buf = append(p.buf, '\n')
}

func (p *printer) printLSNField(label string, l wal.LSN) {
	p.write(label)
	p.writeLSN(l)
	p.buf = append(p.buf, '\n')
}
