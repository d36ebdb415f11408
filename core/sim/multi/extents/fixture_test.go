package extents

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"testing"

	"github.com/mqhk/mqhk/core/logsize"
	"github.com/mqhk/mqhk/core/wal"
	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

// tinyLimits allow one-page extents, which keeps tests fast.
var tinyLimits = logsize.Limits{
	MinPrimary: 2, MaxPrimary: 510, MinSecondary: 1, MaxSecondary: 509, MinSum: 3, MaxSum: 511, SumAppliesToLinear: true,
	MinPages: 1, MaxPages: 65535, DefaultPrimary: 3, DefaultSecondary: 2, DefaultPages: 1,
}

// circularSettings describes a circular log with the given numbers of primary and
// secondary files of one page each.
func circularSettings(primary, secondary int) Settings {
	return Settings{Kind: Circular, Primary: primary, Secondary: secondary, FilePages: 1, Limits: tinyLimits}
}

// linearSettings describes a linear log with the given numbers of primary and secondary
// files of one page each.
func linearSettings(management Management, primary, secondary int) Settings {
	return Settings{Kind: Linear, Management: management, Primary: primary, Secondary: secondary, FilePages: 1, Limits: tinyLimits}
}

const logDir = "var/mqm/log/QM1"

// largeRecordSize is so large that a one-page (4096-byte) extent holds only one such
// record.
const largeRecordSize = 3000

// fixture is a log, its writer and a copy of every record written. Like a queue manager,
// it keeps the restart and media recovery points itself and reports them to the log at a
// checkpoint. Each point is the LSN (log position) of the oldest record that this kind of
// recovery needs. Package wal calls an extent a segment.
type fixture struct {
	disk     fsys.FS
	settings Settings
	log      *Log
	writer   *wal.Writer
	restart  wal.LSN
	media    wal.LSN
	acked    []ackedRecord
}

// ackedRecord is an acknowledged record: it was forced to disk, so it must survive a
// crash.
type ackedRecord struct {
	lsn     wal.LSN
	payload []byte
}

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

// createFixture creates a log with one record.
func createFixture(d fsys.FS, s Settings) (*fixture, error) {
	fx := &fixture{disk: d, settings: s}
	var err error
	if fx.log, err = Create(d, logDir, s); err != nil {
		return fx, err
	}
	first, err := fx.log.NextSegment(context.Background())
	if err != nil {
		return fx, err
	}
	if fx.writer, err = wal.Create(d, first, fx.log.ID(), 0, wal.Options{}); err != nil {
		return fx, err
	}
	if err := fx.recordStart(); err != nil {
		return fx, err
	}
	if err := fx.writeRecord(1500); err != nil {
		return fx, err
	}
	_, err = fx.checkpoint(atLastRecord)
	return fx, err
}

func newFixture(tb testing.TB, s Settings) *fixture {
	tb.Helper()
	fx, err := createFixture(crashtest.New(), s)
	must(tb, err)
	return fx
}

// recordStart tells the log the LSN at which the current extent starts.
func (fx *fixture) recordStart() error {
	s, _ := fx.writer.Current()
	return fx.log.RecordStart(s)
}

// rotate starts the next extent.
func (fx *fixture) rotate() error {
	next, err := fx.log.NextSegment(context.Background())
	if err != nil {
		return err
	}
	if err := fx.writer.Rotate(context.Background(), next); err != nil {
		return err
	}
	return fx.recordStart()
}

// writeRecord writes and forces a record of n bytes.
func (fx *fixture) writeRecord(n int) error {
	// The payload repeats the record's four-digit number, so that records differ.
	payload := bytes.Repeat([]byte(fmt.Sprintf("%04d", len(fx.acked))), (n+3)/4)[:n]
	lsn, err := fx.writer.Append(payload)
	if errors.Is(err, wal.ErrFull) {
		if err := fx.rotate(); err != nil {
			return err
		}
		lsn, err = fx.writer.Append(payload)
	}
	if err != nil {
		return err
	}
	if err := fx.writer.Force(context.Background(), lsn); err != nil {
		return err
	}
	fx.acked = append(fx.acked, ackedRecord{lsn, payload})
	return nil
}

// recordsBack gives the positions of the restart and media recovery points as numbers of
// records before the last record. 0 is the last record itself.
type recordsBack struct{ restart, media int }

// atLastRecord puts both recovery points at the last record, so that no earlier extent is
// required.
var atLastRecord = recordsBack{}

// wholeLog is more records than any test writes. In recordsBack, it leaves a recovery
// point where it is.
const wholeLog = 1000

// checkpoint advances the restart and media recovery points to the given records and
// reports them to the log. A point that is already later stays where it is.
func (fx *fixture) checkpoint(back recordsBack) (FileStats, error) {
	fx.restart = max(fx.restart, fx.lsnFromEnd(back.restart))
	fx.media = max(fx.media, fx.lsnFromEnd(back.media))
	return fx.log.RecordCheckpoint(fx.restart, fx.media)
}

// lsnFromEnd returns the LSN of the record n records before the last one, or of the first
// record if there are not that many.
func (fx *fixture) lsnFromEnd(n int) wal.LSN { return fx.acked[max(0, len(fx.acked)-1-n)].lsn }

// fillExtents writes n large records, each of which starts a new extent. A new fixture is
// writing S0000000, so fillExtents(tb, 2) makes S0000002 the current extent.
func (fx *fixture) fillExtents(tb testing.TB, n int) {
	tb.Helper()
	for range n {
		must(tb, fx.writeRecord(largeRecordSize))
	}
}

// reopen simulates a restart: it reads from the restart point, checks that all
// acknowledged records are present, and resumes writing.
func (fx *fixture) reopen() error {
	var err error
	if fx.log, err = Open(fx.disk, logDir, fx.settings); err != nil {
		return err
	}
	tail, err := fx.read(fx.restart)
	if err != nil {
		return err
	}
	if fx.writer, err = wal.Resume(fx.disk, tail, wal.Options{}); err != nil {
		return err
	}
	current, _ := fx.writer.Current()
	// A Start of 0 means that the log has not been told where its newest extent starts.
	if list := fx.log.Segments(); list[len(list)-1].Name == current.Name && list[len(list)-1].Start == 0 {
		return fx.recordStart()
	}
	return nil
}

// read reads the log from an LSN and checks the acknowledged records. It returns the end
// of the log, where writing can resume.
func (fx *fixture) read(from wal.LSN) (wal.Tail, error) {
	reader, err := wal.NewReader(fx.log.Open, fx.log.Segments(), wal.ReadOptions{ID: fx.log.ID(), Durable: fx.restart})
	if err != nil {
		return wal.Tail{}, err
	}
	if err := reader.Seek(from); err != nil {
		return wal.Tail{}, err
	}
	want := fx.acked[slices.IndexFunc(fx.acked, func(rec ackedRecord) bool { return rec.lsn >= from }):]
	for {
		rec, err := reader.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return wal.Tail{}, err
		}
		if len(want) == 0 || rec.LSN < want[0].lsn {
			continue // the record was written, but not confirmed as forced
		}
		if rec.LSN != want[0].lsn || !bytes.Equal(rec.Payload, want[0].payload) {
			return wal.Tail{}, fmt.Errorf("record at %s does not match the acknowledged record at %s", rec.LSN, want[0].lsn)
		}
		want = want[1:]
	}
	if len(want) > 0 {
		return wal.Tail{}, fmt.Errorf("%d acknowledged records are lost, from %s on", len(want), want[0].lsn)
	}
	tail, _ := reader.Tail()
	return tail, nil
}

// activeFiles lists the files in active/.
func (fx *fixture) activeFiles(tb testing.TB) []string {
	tb.Helper()
	names, err := fx.disk.List(logDir + "/active")
	must(tb, err)
	return names
}

// extentList returns the names of the extents that the log has in its control file, oldest
// first. This can differ from the files on disk.
func (fx *fixture) extentList() []string {
	var names []string
	for _, s := range fx.log.Segments() {
		names = append(names, path.Base(s.Name))
	}
	return names
}

// wantFiles checks the files in the active directory. Names omit ".LOG".
func (fx *fixture) wantFiles(tb testing.TB, want ...string) {
	tb.Helper()
	for i, name := range want {
		want[i] = name + ".LOG"
	}
	if got := fx.activeFiles(tb); !slices.Equal(got, want) {
		tb.Errorf("active/ has %v, want %v", got, want)
	}
}

// wantExtentList checks the result of extentList. Names omit ".LOG".
func (fx *fixture) wantExtentList(tb testing.TB, want ...string) {
	tb.Helper()
	for i, name := range want {
		want[i] = name + ".LOG"
	}
	if got := fx.extentList(); !slices.Equal(got, want) {
		tb.Errorf("the log lists %v, want %v", got, want)
	}
}

// removeExtent deletes the file of an extent without telling the log, as an administrator
// would. The name omits ".LOG".
func (fx *fixture) removeExtent(tb testing.TB, name string) {
	tb.Helper()
	must(tb, fx.disk.Remove(logDir+"/active/"+name+".LOG"))
}
