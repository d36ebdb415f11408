package zossim

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"

	"github.com/mqhk/mqhk/core/internal/wal"
)

// readDataSet opens a log data set that holds the range r, for reading from an RBA. The
// caller closes the file.
func (l *memberLog) readDataSet(dataSet string, r logRange, from uint64) (*wal.Reader, io.Closer, error) {
	file, err := openDataSet(l.group.disk, dataSet)
	if err != nil {
		return nil, nil, err
	}
	required := max(l.DurableRBA, l.bsds.HighestRBA)
	if r.End != 0 { // End is 0 in the current active log
		required = cmp.Or(r.Cut, r.End)
	}
	reader, err := wal.NewReader(file, l.id(), wal.LSN(from))
	if err == nil && (uint64(reader.Start) != r.Start || uint64(reader.End) < required) {
		err = fmt.Errorf("%w: it does not hold RBA %016X to %016X", wal.ErrDamaged, r.Start, required)
	}
	if err != nil {
		return nil, nil, errors.Join(err, file.Close())
	}
	return reader, file, nil
}

// logReader reads a member's records in order. If a data set is missing or damaged, the
// reader continues at the same RBA in the next copy of that data set.
//
// A record is stored as one or more fragments (see package wal).
// Each range of the log may have copies in several data sets, such as an active
// log and an archive log (see bsds.go).
type logReader struct {
	log    *memberLog
	ranges []locatedRange // the ranges still to read; ranges[0] is being read
	rba    uint64         // position of the next fragment

	reader   *wal.Reader // the open data set, or nil
	file     io.Closer   // of reader
	failures []string    // one description for each copy of ranges[0] that could not be read
	spanned  []byte      // collects the data of a record that has several fragments

	record record // the current record
	bytes  int64  // bytes of log read so far
}

// next advances to the next record. It returns io.EOF at the end of the log.
func (r *logReader) next() error {
	inRecord := false
	for {
		fragment, rba, err := r.nextFragment()
		if err != nil {
			return err
		}
		if fragment.First {
			inRecord = true
			r.spanned = r.spanned[:0]
			r.record.rba = rba
		}
		switch {
		case !inRecord: // skip padding, and the rest of a record that began before the start position
		case fragment.First && fragment.Last:
			return r.record.decode(fragment.Data)
		case fragment.Last:
			r.spanned = append(r.spanned, fragment.Data...)
			return r.record.decode(r.spanned)
		default:
			r.spanned = append(r.spanned, fragment.Data...)
		}
	}
}

// nextFragment returns the next fragment and its RBA, moving on to another copy after a
// failure and to the next range at the end of a range. It returns io.EOF after the last range.
func (r *logReader) nextFragment() (wal.Fragment, uint64, error) {
	for len(r.ranges) > 0 {
		current := &r.ranges[0]
		if r.rba < current.Start {
			return wal.Fragment{}, 0, fmt.Errorf("RBA %016X is in no log data set in the BSDS", r.rba)
		}
		if len(r.failures) == len(current.dataSets) {
			return wal.Fragment{}, 0, fmt.Errorf("RBA %016X is not readable: %s", r.rba, strings.Join(r.failures, ", "))
		}
		dataSet := current.dataSets[len(r.failures)] // the first copy that has not failed
		fragment, err := r.read(dataSet, current.logRange)
		if end := cmp.Or(current.Cut, current.End); err == nil && end != 0 && uint64(r.reader.Position) > end {
			err = io.EOF
		}
		switch {
		case err == nil:
			rba := r.rba
			r.rba = uint64(r.reader.Position)
			r.bytes += int64(r.rba - rba)
			return fragment, rba, nil
		case errors.Is(err, fs.ErrNotExist):
			r.failures = append(r.failures, dataSet+" not found")
		case !errors.Is(err, io.EOF):
			r.failures = append(r.failures, dataSet+" damaged")
		default: // io.EOF: this range is complete
			r.rba = max(r.rba, current.End)
			r.ranges = r.ranges[1:]
			r.failures = nil
		}
		r.close()
	}
	return wal.Fragment{}, 0, io.EOF
}

// read returns the next fragment of a data set. The first call opens the data set and
// seeks to r.rba.
func (r *logReader) read(dataSet string, dataSetRange logRange) (wal.Fragment, error) {
	if r.reader == nil {
		reader, file, err := r.log.readDataSet(dataSet, dataSetRange, r.rba)
		if err != nil {
			return wal.Fragment{}, err
		}
		r.reader = reader
		r.file = file
	}
	return r.reader.Next()
}

func (r *logReader) close() {
	if r.reader != nil {
		_ = r.file.Close() // read-only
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
