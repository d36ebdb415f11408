package dmpmqlog

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strconv"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim/multi/logformat"
	"github.com/mqhk/mqhk/core/wal"
)

// Source describes a log: the values in its control file, and its extents. Positions in
// the log are log sequence numbers (LSNs).
type Source struct {
	// Segments are all extents in the log directory, oldest first, including those that
	// restart does not need.
	Segments []wal.Segment
	Open     wal.Opener
	// Head is the start of the active log, where restart begins.
	Head wal.LSN
	// Circular is false for a linear log.
	Circular                      bool
	Primary, Secondary, FilePages int
}

// Options select what to print.
type Options struct {
	// At most one of Base, Start and Extent may be set. Base (-b) starts the dump at the
	// base, which is the start of the extent that contains the head. Start (-s) starts it
	// at the record with that LSN, and Extent (-n) at the extent with that number. By
	// default the dump starts at the head; see Source.Head.
	Base   bool
	Start  wal.LSN
	Extent string
	// End is the last LSN to print (-e), or 0 for the end of the log.
	End wal.LSN
	// Data includes message contents.
	Data bool
	// Zone is the host's time zone. The default is UTC.
	Zone *time.Location
	// FormatMessage returns a message, including the newline, as the installed release
	// prints it. The default is the wording of the newest release.
	FormatMessage func(id string) string
}

// Errors for invalid dump requests.
var (
	// ErrOptions means that the options conflict or cannot be parsed.
	ErrOptions = errors.New("invalid options")
	// ErrCircular means that the start is before the base of a circular log.
	ErrCircular = errors.New("a circular log cannot be dumped from before its base")
	// ErrExtent means that no extent has the requested number.
	ErrExtent = errors.New("no such extent")
	// ErrStart means that no record has the requested LSN.
	ErrStart = errors.New("no record starts at this LSN")
)

// logBounds are the limits of the active log.
type logBounds struct {
	base       wal.LSN // start of the extent that contains the head
	next       wal.LSN // LSN of the next record to be written
	headExtent string  // name of the extent that contains the head
}

// findBounds reads the last extent to find the end of the log.
func (s *Source) findBounds(ctx context.Context) (logBounds, error) {
	last := -1
	var bounds logBounds
	for i, seg := range s.Segments {
		if seg.Start == 0 {
			continue // not written yet
		}
		last = i
		if seg.Start <= s.Head {
			bounds.base, bounds.headExtent = seg.Start, path.Base(seg.Name)
		}
	}
	if last < 0 || bounds.headExtent == "" {
		return bounds, fmt.Errorf("%w: the head of the log, %s, is not in any extent", ErrExtent, logformat.LSN(s.Head))
	}
	r, err := wal.NewReader(s.Open, s.Segments[last:], wal.ReadOptions{})
	if err != nil {
		return bounds, err
	}
	defer func() { _ = r.Close() }() // read-only
	for i := 0; err == nil; i++ {
		if i%1024 == 0 && ctx.Err() != nil { // check for cancellation now and then
			return bounds, context.Cause(ctx)
		}
		_, err = r.Next()
	}
	if !errors.Is(err, io.EOF) {
		return bounds, err
	}
	tail, _ := r.Tail()
	bounds.next = tail.LSN
	return bounds, nil
}

// startLSN returns the LSN at which the dump starts.
func (s *Source) startLSN(o *Options, bounds logBounds) (wal.LSN, error) {
	starts := 0
	for _, isSet := range []bool{o.Base, o.Start != 0, o.Extent != ""} {
		if isSet {
			starts++
		}
	}
	switch {
	case starts > 1:
		return 0, fmt.Errorf("%w: only one of -b, -s and -n", ErrOptions)
	case o.Base:
		return bounds.base, nil
	case o.Extent != "":
		return s.extentStartLSN(o.Extent)
	case o.Start == 0:
		return s.Head, nil
	case s.Circular && o.Start < bounds.base:
		return 0, fmt.Errorf("%w: the base is %s", ErrCircular, logformat.LSN(bounds.base))
	case o.Start > bounds.next || o.Start%wal.Align != 0:
		return 0, fmt.Errorf("%w: %s", ErrStart, logformat.LSN(o.Start))
	}
	return o.Start, nil
}

// extentStartLSN returns the first LSN of the extent with the given number.
func (s *Source) extentStartLSN(extent string) (wal.LSN, error) {
	number, err := strconv.ParseUint(extent, 10, 32)
	if err != nil || len(extent) > 7 { // an extent number has at most seven digits
		return 0, fmt.Errorf("%w: -n %s", ErrOptions, extent)
	}
	if s.Circular {
		return 0, fmt.Errorf("%w: -n %s", ErrCircular, extent)
	}
	name := mq.ExtentName(int(number))
	i := slices.IndexFunc(s.Segments, func(seg wal.Segment) bool { return path.Base(seg.Name) == name && seg.Start != 0 })
	if i < 0 {
		return 0, fmt.Errorf("%w: %s", ErrExtent, name)
	}
	return s.Segments[i].Start, nil
}
