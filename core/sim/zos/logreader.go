package zos

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"

	"github.com/mqhk/mqhk/core/wal"
)

// This file reads the logs of a group's members for restart and recovery.
//
// An RBA is a byte position in one member's log. Package wal, which stores the log, calls
// its positions LSNs; an LSN is the RBA plus lsnBase. An LRSN is a time stamp that orders
// the log records of all members.
//
// A record is stored as one or more fragments, each of which is one wal record (see
// log.go). Each range of the log may have copies in several data sets, such as an active
// log and an archive log (see bsds.go).

// readDataSet returns a reader for the fragments in one log data set, which holds the
// range r.
func (l *memberLog) readDataSet(dataSet string, r logRange) (*wal.Reader, error) {
	// Durable tells the reader how far the log must reach; an earlier end is damage.
	opts := wal.ReadOptions{ID: l.id(), Durable: wal.LSN(max(l.DurableRBA, l.bsds.HighestRBA) + lsnBase)}
	if r.End != 0 { // End is 0 in the current active log
		opts.Until = wal.LSN(cmp.Or(r.Cut, r.End) + lsnBase)
		opts.Durable = opts.Until
	}
	open := func(name string) (wal.Source, error) { return openDataSet(l.group.disk, name) }
	return wal.NewReader(open, []wal.Segment{{Name: dataSet, Start: wal.LSN(r.Start + lsnBase)}}, opts)
}

// logReader reads a member's records in order. If a data set is missing or damaged, the
// reader continues at the same RBA in the next copy of that data set.
type logReader struct {
	log    *memberLog
	ranges []locatedRange // the ranges still to read; ranges[0] is being read
	rba    uint64         // position of the next fragment

	reader   *wal.Reader // the open data set, or nil
	failures []string    // one description for each copy of ranges[0] that could not be read
	spanned  []byte      // collects the data of a record that has several fragments

	record record // the current record
	bytes  int64  // bytes of log read so far
}

// next advances to the next record. It returns io.EOF at the end of the log.
func (r *logReader) next() error {
	inRecord := false
	for {
		fragment, err := r.nextFragment()
		if err != nil {
			return err
		}
		flags, data := fragment.Payload[0], fragment.Payload[1:]
		if flags&firstFragment != 0 {
			inRecord, r.spanned = true, r.spanned[:0]
			r.record.rba = uint64(fragment.LSN) - lsnBase
		}
		switch {
		case !inRecord || flags&dataFragment == 0: // skip padding, and the rest of a record that began before the start position
		case flags&firstFragment != 0 && flags&lastFragment != 0:
			return r.record.decode(data)
		case flags&lastFragment != 0:
			r.spanned = append(r.spanned, data...)
			return r.record.decode(r.spanned)
		default:
			r.spanned = append(r.spanned, data...)
		}
	}
}

// nextFragment returns the next fragment, moving on to another copy after a failure and
// to the next range at the end of a range. It returns io.EOF after the last range.
func (r *logReader) nextFragment() (wal.Record, error) {
	for len(r.ranges) > 0 {
		current := &r.ranges[0]
		if r.rba < current.Start {
			return wal.Record{}, fmt.Errorf("RBA %016X is in no log data set in the BSDS", r.rba)
		}
		if len(r.failures) == len(current.dataSets) {
			return wal.Record{}, fmt.Errorf("RBA %016X is not readable: %s", r.rba, strings.Join(r.failures, ", "))
		}
		dataSet := current.dataSets[len(r.failures)] // the first copy that has not failed
		fragment, err := r.read(dataSet, current.logRange)
		if err == nil && current.Cut != 0 && uint64(fragment.Next)-lsnBase > current.Cut {
			err = io.EOF
		}
		switch {
		case err == nil:
			r.rba = uint64(fragment.Next) - lsnBase
			r.bytes += int64(fragment.Next - fragment.LSN)
			return fragment, nil
		case errors.Is(err, fs.ErrNotExist):
			r.failures = append(r.failures, dataSet+" not found")
		case errors.As(err, new(*wal.DamageError)) || !errors.Is(err, io.EOF):
			r.failures = append(r.failures, dataSet+" damaged")
		default: // io.EOF: this range is complete
			r.rba, r.ranges, r.failures = max(r.rba, current.End), r.ranges[1:], nil
		}
		r.close()
	}
	return wal.Record{}, io.EOF
}

// read returns the next fragment of a data set. The first call opens the data set and
// seeks to r.rba.
func (r *logReader) read(dataSet string, dataSetRange logRange) (wal.Record, error) {
	if r.reader == nil {
		reader, err := r.log.readDataSet(dataSet, dataSetRange)
		if err != nil {
			return wal.Record{}, err
		}
		r.reader = reader
		if err := reader.Seek(wal.LSN(r.rba + lsnBase)); err != nil {
			return wal.Record{}, err
		}
	}
	return r.reader.Next()
}

func (r *logReader) close() {
	if r.reader != nil {
		_ = r.reader.Close() // read-only
		r.reader = nil
	}
}

// logError reports that a required part of a member's log cannot be read.
type logError struct {
	member *member
	err    error
}

func (e *logError) Error() string { return "log of " + e.member.Name + ": " + e.err.Error() }
func (e *logError) Unwrap() error { return e.err }

// mergeLogs calls visit for the records of all readers in LRSN order, and closes the
// readers. A record is valid only during its call of visit. Errors are of type *logError.
func mergeLogs(readers []*logReader, visit func(*member, *record)) error {
	defer func() {
		for _, r := range readers {
			r.close()
		}
	}()
	var unfinished []*logReader
	for _, r := range readers {
		if err := r.next(); err == nil {
			unfinished = append(unfinished, r)
		} else if !errors.Is(err, io.EOF) {
			return &logError{r.log.member, err}
		}
	}
	for len(unfinished) > 0 {
		oldest := 0 // a linear search is enough: a group has at most 32 members
		for i, r := range unfinished {
			if r.record.lrsn < unfinished[oldest].record.lrsn {
				oldest = i
			}
		}
		r := unfinished[oldest]
		visit(r.log.member, &r.record)
		if err := r.next(); errors.Is(err, io.EOF) {
			unfinished = append(unfinished[:oldest], unfinished[oldest+1:]...)
		} else if err != nil {
			return &logError{r.log.member, err}
		}
	}
	return nil
}
