package zossim

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/internal/wal"
	"github.com/mqhk/mqhk/internal/fsys"
)

// ErrLogFull is returned while every active log waits for offload. IBM MQ would
// suspend the application instead.
var ErrLogFull = errors.New("CSQJ111A OUT OF SPACE IN ACTIVE LOG DATA SETS")

// ErrLogSuspended is returned between SUSPEND QMGR LOG and RESUME QMGR LOG. IBM MQ would
// suspend the application instead.
var ErrLogSuspended = errors.New("CSQJ372I UPDATE ACTIVITY SUSPENDED")

// mustWait reports whether err means that the log accepts no records for now.
func mustWait(err error) bool { return errors.Is(err, ErrLogFull) || errors.Is(err, ErrLogSuspended) }

const (
	// fragmentSize limits the parts in which a record is written, so that it can span data sets.
	fragmentSize = 8 << 10
	// fragmentSlack is the space that must be free in addition to a fragment's data. It
	// covers the wal framing of the fragment and the padding that ends a data set.
	fragmentSlack = 192
	minPadding    = 64 // the fewest bytes of padding with which truncate ends a data set
)

// memberLog is the log of one member: its bootstrap data set (BSDS), active logs and
// archive logs.
//
// Each data set is stored as a segment of package wal, the simulator's write-ahead log.
// That package calls a position an LSN; here it equals the RBA.
type memberLog struct {
	*member
	bsds    bsdsContent
	bsdsErr error       // not nil if neither copy of the BSDS is readable
	writer  *wal.Writer // nil unless the member is active and the group resumed

	encoded []byte // reused buffer
}

// id returns the wal ID of the log, which is derived from the member's name and the
// group's creation time.
func (l *memberLog) id() wal.ID {
	sum := sha256.Sum256(fmt.Append(nil, l.Name, l.group.Created.UnixNano()))
	return wal.ID(sum[:len(wal.ID{})])
}

func (l *memberLog) current() *activeLog { return &l.bsds.Active[l.bsds.Current] }
func (l *memberLog) nextIndex() int      { return (l.bsds.Current + 1) % len(l.bsds.Active) }

// usedBytes returns the number of bytes written to the current active log.
func (l *memberLog) usedBytes() int64 { return int64(l.EndRBA - l.current().Start) }

// create allocates the ring of active logs and starts writing to the first one.
func (l *memberLog) create() error {
	l.bsds.Active = make([]activeLog, l.group.Spec.ActiveLogs)
	for i := range l.bsds.Active {
		l.bsds.Active[i].Names = l.defaultActiveNames(i)
	}
	// startActiveLog allocates the data sets with index 0.
	for i := 1; i < len(l.bsds.Active); i++ {
		for c := 1; c <= bsds.Copies; c++ {
			if err := allocateDataSet(l.group.disk, l.activeName(c, i), nil, wal.HeaderSize+l.group.Spec.LogSize); err != nil {
				return err
			}
		}
	}
	return l.startActiveLog(0)
}

// startActiveLog makes the active log with the given index the current one. The data set
// is formatted before the BSDS refers to it, so a crash in between leaves the previous
// data set current.
func (l *memberLog) startActiveLog(index int) error {
	d := dualDisk{l.group.disk, l.activeName(2, index)}
	name := dataSetPath(l.activeName(1, index))
	if err := d.Remove(name); err != nil {
		return err
	}
	w, err := wal.Create(d, name, wal.Header{ID: l.id(), Start: wal.LSN(l.EndRBA), Size: l.group.Spec.LogSize})
	if err != nil {
		return err
	}
	l.writer = w
	l.bsds.Current = index
	l.bsds.HighestRBA = l.EndRBA
	*l.current() = activeLog{Start: l.EndRBA, StartLRSN: l.group.nextLRSN(), Names: l.current().Names}
	for c := 1; c <= bsds.Copies; c++ {
		l.issue("CSQJ001I", "CURRENT COPY %d ACTIVE LOG DATA SET IS DSNAME=%s, STARTRBA=%016X ENDRBA=%016X",
			c, l.activeName(c, index), l.EndRBA, l.EndRBA+uint64(l.group.Spec.LogSize)-1)
	}
	return l.saveBSDS()
}

// open finds the end of the log and prepares for writing. It uses the longer
// readable copy of the current data set and overwrites the other copy with it.
func (l *memberLog) open() error {
	if l.bsdsErr != nil {
		return l.bsdsErr
	}
	if err := l.bsds.checkActiveLogs(); err != nil {
		return err
	}
	if !l.current().open() {
		return notInLog(l.bsds.HighestRBA)
	}
	longer := l.activeName(1, l.bsds.Current)
	other := l.activeName(2, l.bsds.Current)
	end, err := l.findEnd(longer)
	switch otherEnd, otherErr := l.findEnd(other); {
	case err != nil && otherErr != nil:
		return fmt.Errorf("%w; %w", err, otherErr)
	case err != nil || otherEnd > end:
		longer, other = other, longer
		end = otherEnd
	}
	if err := syncCopy(l.group.disk, longer, other); err != nil {
		return err
	}
	l.EndRBA = end
	l.writer, err = wal.Open(dualDisk{l.group.disk, l.activeName(2, l.bsds.Current)}, dataSetPath(l.activeName(1, l.bsds.Current)))
	return err
}

// findEnd reads one copy of the current data set and returns the RBA at which the log
// ends. It also raises the group's LRSN to the highest LRSN in the data set.
func (l *memberLog) findEnd(dataSet string) (uint64, error) {
	r, file, err := l.readDataSet(dataSet, l.current().logRange, l.current().Start)
	if err != nil {
		return 0, fmt.Errorf("%s: %w", dataSet, err)
	}
	defer func() { _ = file.Close() }() // read-only
	l.group.LRSN = max(l.group.LRSN, l.bsds.LRSN)
	var rec record
	for {
		fragment, err := r.Next()
		if errors.Is(err, io.EOF) {
			return uint64(r.End), nil
		}
		if err != nil {
			return 0, fmt.Errorf("%s: %w", dataSet, err)
		}
		if fragment.First {
			_ = rec.decode(fragment.Data) // the LRSN is decoded even if the record continues
			l.group.LRSN = max(l.group.LRSN, rec.lrsn)
		}
	}
}

// syncCopy makes the data set target identical to the data set source.
func syncCopy(d fsys.FS, source, target string) error {
	content, err := fsys.ReadAll(d, dataSetPath(source))
	if err != nil {
		return err
	}
	if other, err := fsys.ReadAll(d, dataSetPath(target)); err == nil && bytes.Equal(content, other) {
		return nil
	}
	return fsys.Replace(d, dataSetPath(target), content)
}

func (l *memberLog) close() error {
	if l.writer == nil {
		return nil
	}
	w := l.writer
	l.writer = nil
	return w.Close()
}

// abandon closes the log as a crash would: records that are still in the log buffer are
// lost.
func (l *memberLog) abandon() {
	if l.writer != nil {
		l.writer.Abandon()
		l.writer = nil
	}
}

// recoverTail makes the log of a failed member durable as far as it was written, and sets
// EndRBA. It returns false if the log is unreadable; START QMGR or RECOVER CFSTRUCT
// reports that error later.
func (l *memberLog) recoverTail() bool {
	l.abandon()
	l.EndRBA = max(l.DurableRBA, l.bsds.HighestRBA)
	err := l.open()
	_ = l.close() // nothing was appended
	l.DurableRBA = l.EndRBA
	return err == nil
}

// append assigns the record's LRSN and RBA and adds the record to the log buffer. If
// append fails after some fragments, readers ignore those fragments.
func (l *memberLog) append(r *record) error {
	if l.writer == nil {
		return fs.ErrClosed
	}
	if l.LogSuspended {
		return ErrLogSuspended
	}
	if err := l.ensureSpace(fragmentSize); err != nil {
		return err
	}
	r.lrsn = l.group.nextLRSN()
	r.rba = l.EndRBA
	l.encoded = r.encode(l.encoded[:0])
	for rest := l.encoded; len(rest) > 0; {
		n := min(len(rest), fragmentSize)
		if err := l.ensureSpace(n); err != nil {
			return err
		}
		if err := l.writer.Append(wal.Fragment{Data: rest[:n], First: len(rest) == len(l.encoded), Last: n == len(rest)}, 0); err != nil {
			return err
		}
		l.EndRBA = uint64(l.writer.End)
		rest = rest[n:]
	}
	l.LastLRSN = l.group.LRSN // above r.lrsn if the record continues in another data set
	l.Records++
	l.warnLastLog()
	return nil
}

// ensureSpace switches to the next active log unless a fragment of n bytes fits in the
// current one.
func (l *memberLog) ensureSpace(n int) error {
	if l.usedBytes()+int64(n)+fragmentSlack <= l.group.Spec.LogSize {
		return nil
	}
	if l.onLastLog() {
		if !l.LogFull {
			l.issue("CSQJ111A", "OUT OF SPACE IN ACTIVE LOG DATA SETS")
		}
		l.LogFull = true
		return ErrLogFull
	}
	return l.switchLog(l.group.Spec.LogSize)
}

// onLastLog reports whether the current active log is the last one available, because the
// next one still waits for offload.
func (l *memberLog) onLastLog() bool { return !l.bsds.Active[l.nextIndex()].reusable() }

func (l *memberLog) percentFull() int64 {
	if l.LogFull {
		return 100
	}
	return l.usedBytes() * 100 / l.group.Spec.LogSize
}

// warnLastLog issues CSQJ110E each time another 5% of the last available active log is
// filled.
func (l *memberLog) warnLastLog() {
	if percent := l.percentFull() / 5 * 5; l.onLastLog() && percent > l.WarnedPercent {
		l.WarnedPercent = percent
		l.issue("CSQJ110E", "LAST COPY1 ACTIVE LOG DATA SET IS %d PERCENT FULL", percent)
	}
}

// force makes the log durable.
func (l *memberLog) force() error {
	if l.DurableRBA == l.EndRBA {
		return nil
	}
	if l.writer == nil {
		return fs.ErrClosed
	}
	if err := l.writer.Force(); err != nil {
		return err
	}
	l.DurableRBA = l.EndRBA
	return nil
}

// truncate ends the current data set at the next 4 KiB boundary, as ARCHIVE LOG does.
func (l *memberLog) truncate() error {
	size := (l.usedBytes() + minPadding + pageSize - 1) / pageSize * pageSize
	return l.switchLog(min(size, l.group.Spec.LogSize))
}

// switchLog pads the current active log to size bytes, starts the next one and offloads
// the full ones.
func (l *memberLog) switchLog(size int64) error {
	if padding := size - l.usedBytes(); padding > 0 {
		if err := l.writer.Append(wal.Fragment{}, padding); err != nil {
			return err
		}
		l.EndRBA = uint64(l.writer.End)
	}
	if err := l.close(); err != nil {
		return err
	}
	l.DurableRBA = l.EndRBA
	full := l.current()
	full.End = l.EndRBA
	full.EndLRSN = l.group.nextLRSN()
	l.issue("CSQJ002I", "END OF ACTIVE LOG DATA SET DSNAME=%s, STARTRBA=%016X ENDRBA=%016X", l.activeName(1, l.bsds.Current), full.Start, full.End-1)
	if err := l.startActiveLog(l.nextIndex()); err != nil {
		return err
	}
	l.CheckpointDue = true
	return l.offload()
}

// offload archives every full active log, oldest first.
func (l *memberLog) offload() error {
	for i := 1; i < len(l.bsds.Active) && !l.OffloadStopped; i++ {
		index := (l.bsds.Current + i) % len(l.bsds.Active)
		if l.bsds.Active[index].reusable() {
			continue
		}
		content, err := fsys.ReadAll(l.group.disk, dataSetPath(l.activeName(1, index)))
		if err != nil {
			content, err = fsys.ReadAll(l.group.disk, dataSetPath(l.activeName(2, index)))
		}
		if err != nil {
			l.issue("CSQJ128E", "LOG OFFLOAD TASK FAILED FOR ACTIVE LOG %s", l.activeName(1, index))
			break
		}
		if err := l.archive(&l.bsds.Active[index], content); err != nil {
			return err
		}
	}
	return nil
}

// archive writes both copies of an archive log, each with a copy of the BSDS. As in IBM
// MQ, the copied BSDS does not list the new archive log yet; it lists the same range as
// an active log.
func (l *memberLog) archive(from *activeLog, content []byte) error {
	d := l.group.disk
	a := archiveLog{logRange: from.logRange, Number: l.nextArchiveNumber(), OffloadLRSN: lrsnAt(l.group.now())}
	a.Stamp = l.archiveStamp(a.Number)
	bsdsCopy, err := json.Marshal(&l.bsds)
	written := content[:min(len(content), wal.HeaderSize+int(a.End-a.Start))]
	for c := 1; c <= bsds.Copies && err == nil; c++ {
		// The last qualifier of the name starts with B for the BSDS copy, and with A for
		// the log.
		err = errors.Join(
			allocateDataSet(d, l.archiveName(c, a, 'B'), bsdsCopy, int64(len(bsdsCopy))),
			allocateDataSet(d, l.archiveName(c, a, 'A'), written, int64(len(content))))
	}
	if err := errors.Join(err, d.SyncDir(dasdDir)); err != nil {
		return fmt.Errorf("offloading the log of %s: %w", l.Name, err)
	}
	from.Offloaded = true
	l.bsds.Offloads = a.Number
	l.bsds.Archives = lastN(append(l.bsds.Archives, a), l.group.Spec.MaxArchives)
	l.LogFull = false
	l.WarnedPercent = 0

	text := fmt.Sprintf("FULL ARCHIVE LOG VOLUME DSNAME=%s, STARTRBA=%016X ENDRBA=%016X", l.archiveName(1, a, 'A'), a.Start, a.End-1)
	storage := l.archiveStorage(a.Number)
	where := fmt.Sprintf("UNIT=%s, COPY1VOL=%s, VOLSPAN=NO CATLG=%s", storage.unit, storage.volume, flagOf(storage.isCatalogued))
	if l.group.Spec.IsGroup() {
		l.issue("CSQJ033I", "%s, STARTLRSN=%012X ENDLRSN=%012X, %s", text, a.StartLRSN, a.EndLRSN, where)
	} else {
		l.issue("CSQJ003I", "%s, %s", text, where)
	}
	return l.saveBSDS()
}

func lastN[T any](s []T, n int) []T { return s[max(0, len(s)-n):] }
