package dmpmqlog

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/multi/logformat"
	"github.com/mqhk/mqhk/core/wal"
)

// Messages before and after a dump.
const (
	msgStarting = "AMQ7701I: DMPMQLOG command is starting.\n"
	msgFinished = "AMQ7702I: DMPMQLOG command has finished successfully.\n"
	msgFailed   = "AMQ7716E: DMPMQLOG command has finished unsuccessfully.\n"
)

// Dump prints a log. It returns one of this package's errors, a *wal.Damage or a write
// error. After an error, the partial output ends with a failure message.
func Dump(ctx context.Context, w io.Writer, log Source, o Options) error {
	p := newPrinter(w, &o)
	p.message("AMQ7701", msgStarting)
	err := p.dump(ctx, &log)
	if err == nil {
		p.message("AMQ7702", msgFinished)
	} else {
		p.message("AMQ7716", msgFailed)
	}
	return errors.Join(err, p.flush())
}

// message prints the message id, using text unless the options override it.
func (p *printer) message(id, text string) {
	if p.opts.FormatMessage != nil {
		text = p.opts.FormatMessage(id)
	}
	p.text(text)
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
	p.header(log, bounds)
	if from == bounds.next {
		return nil // no new records
	}
	p.collectXIDs(ctx, log, from)
	first := true
	for e, err := range engine.Entries(ctx, log.Open, log.Segments, from, 0) {
		if err != nil {
			return classifyReadError(err, from, first)
		}
		first = false
		if p.opts.End != 0 && e.LSN > p.opts.End {
			return nil
		}
		p.record(&e)
		if p.err != nil {
			return nil // flush returns the error
		}
	}
	return nil
}

// classifyReadError distinguishes an invalid start LSN from a damaged log.
func classifyReadError(err error, from wal.LSN, first bool) error {
	var damage *wal.Damage
	if first && errors.As(err, &damage) && damage.LSN == from && damage.Err == nil {
		return fmt.Errorf("%w: %s: %w", ErrStart, logformat.LSN(from), err)
	}
	return fmt.Errorf("reading the log: %w", err)
}
